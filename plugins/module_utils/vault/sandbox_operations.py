# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The functions that need a sandbox, with their options. A job of the channel to a host has the same options."""

from __future__ import annotations

import os
import tempfile
from collections.abc import Mapping
from pathlib import Path
from typing import Annotated, Any

from ..base.durations import SECONDS
from ..base.errors import StoreError
from ..base.hiding.redaction import PRIVATE
from ..door.marks import FLAT, on_host
from ..door.tasks import HostTask, LoginTask
from ..report.model import load_remark
from ..report.outcome import REMARKS
from ..vault_api.client import HVAC_IMPORT_ERROR
from ..vault_api.login.key_shares import parse_key_shares
from .catalog import diff
from .catalog.request import LATEST, PREVIOUS, Request
from .catalog.sources import find_source
from .objects import last_state
from .objects.confirmation import OTHER_CLUSTER
from .objects.secrets_compare import Selection
from .objects.single_secrets import JOB_SPEC, Job, compare_snapshots, run_restore
from .proof import escrow
from .sandbox.aws_profile import resolve_profile
from .sandbox.certificate import CRYPTOGRAPHY_IMPORT_ERROR
from .sandbox.node_options import NODE_SPEC, NodeOptions
from .sandbox.workspace import get_default_directory, workspace
from .stores import STORES_SPEC, open_store
from .stores.base import Store

COMPARE_SPEC: dict[str, dict[str, Any]] = {
    **JOB_SPEC,
    "snapshot": {"type": "str", "default": LATEST},
    "paths": {"type": "list", "elements": "str", "required": True},
    "since": {"type": "str"},
    "only_missing": {"type": "bool", "default": False},
    "allow_other_cluster": {"type": "bool", "default": False},
}
RESTORE_SPEC: dict[str, dict[str, Any]] = {
    **JOB_SPEC,
    "comparison_id": {"type": "str", "required": True},
    "confirm": {"type": "str", "required": True},
    "confirm_grants": {"type": "list", "elements": "str", "default": []},
    "copy_password": {"type": "str", "no_log": True},
}
ESCROW_SPEC: dict[str, dict[str, Any]] = {
    "snapshot": {"type": "path", "required": True},
    "sha256": {"type": "str"},
    "key_shares": {"type": "list", "elements": "str", "required": True, "no_log": True},
    "seal_type": {
        "type": "str",
        "choices": ["awskms", "azurekeyvault", "gcpckms", "static", "transit"],
        "default": "awskms",
    },
    "seal_options": {"type": "dict", "default": {}},
    "seal_credentials": {"type": "dict", "default": {}, **PRIVATE},
    **STORES_SPEC,
    "canaries": {"type": "list", "elements": "str", "default": []},
    "must_not_reach": {"type": "list", "elements": "str", "default": []},
    "vault_binary": {"type": "str", "default": "vault"},
    "extra_config": {"type": "str", "default": ""},
    "work_directory": {"type": "path"},
    "timeout": {"type": SECONDS, "default": 600.0},
}
DIFF_SPEC: dict[str, dict[str, Any]] = {
    **STORES_SPEC,
    **NODE_SPEC,
    "old": {"type": "str", "default": PREVIOUS},
    "new": {"type": "str", "default": LATEST},
    "depth": {"type": "str", "choices": ["storage", "objects"], "default": "storage"},
    "paths": {"type": "list", "elements": "str", "default": ["*"]},
    "namespace": {"type": "str"},
}

_CompareOptions = Annotated[dict[str, Any], {FLAT: True, "options": COMPARE_SPEC}]
_RestoreOptions = Annotated[dict[str, Any], {FLAT: True, "options": RESTORE_SPEC}]
_EscrowOptions = Annotated[dict[str, Any], {FLAT: True, "options": ESCROW_SPEC}]
_DiffOptions = Annotated[dict[str, Any], {FLAT: True, "options": DIFF_SPEC}]


@on_host
def compare_with_cluster(task: LoginTask, options: _CompareOptions) -> dict[str, Any]:
    """Compare a snapshot with the live cluster. This returns no value, and writes its files in check mode too."""
    options["allow_other_cluster"] |= task.consent.is_accepted(OTHER_CLUSTER)
    result = compare_secrets(_open_job(task), options)
    task.report(*map(load_remark, result.pop(REMARKS)))
    return result


@on_host
def restore_to_cluster(task: LoginTask, options: _RestoreOptions) -> dict[str, Any]:
    """Restore the objects of a comparison. One that equals the snapshot stays, so a killed run can be repeated."""
    return restore_secrets(_open_job(task), options, check_mode=task.check_mode)


@on_host
def diff_snapshots(task: HostTask, options: _DiffOptions) -> dict[str, Any]:
    """List the changes between two snapshots, without a value. The depth ``storage`` needs no key and no node."""
    sources = open_diff_sources(options)
    if options["depth"] == "objects":
        task.require_library("hvac", HVAC_IMPORT_ERROR)
        return compare_snapshots(sources, NodeOptions.from_options(options), Selection(options["paths"]), os.environ)
    with workspace(Path(options["work_directory"] or get_default_directory())) as directory:
        return dict(diff.compare(sources, directory))


@on_host
def create_escrow(task: HostTask, options: _EscrowOptions) -> dict[str, Any]:
    """Create, verify and store a snapshot that the recovery key shares unseal. Check mode starts no node."""
    task.require_library("hvac", HVAC_IMPORT_ERROR)
    task.require_library("cryptography", CRYPTOGRAPHY_IMPORT_ERROR)
    request, seal_type = build_escrow_request(options), options["seal_type"]
    environ = resolve_profile(seal_type, request.seal[seal_type], os.environ)
    result = escrow.run(request, environ, check_mode=task.check_mode)
    task.report(*map(load_remark, result.pop(REMARKS, [])))
    return result


def _open_job(task: LoginTask) -> Job:
    return Job.from_options(task.params, task.session, os.environ)


def compare_secrets(job: Job, options: Mapping[str, Any]) -> dict[str, Any]:
    """Return the result for COMPARE_SPEC. Raises CustodesError."""
    wish = last_state.Wish(options["paths"], options["since"], options["only_missing"], options["allow_other_cluster"])
    return last_state.compare(job, Request.parse(options["snapshot"]), wish)


def restore_secrets(job: Job, options: Mapping[str, Any], *, check_mode: bool) -> dict[str, Any]:
    """Return the result for RESTORE_SPEC. Raises CustodesError."""
    grants, password = options["confirm_grants"], options["copy_password"] or ""
    return run_restore(job, options["comparison_id"], options["confirm"], grants, password, check_mode=check_mode)


def build_escrow_request(options: Mapping[str, Any]) -> escrow.Request:
    """Return the request for ESCROW_SPEC. Raises CustodesError."""
    return escrow.Request(
        source=Path(options["snapshot"]),
        shares=parse_key_shares(options["key_shares"]),
        seal={options["seal_type"]: {**options["seal_options"], **options["seal_credentials"]}},
        stores=[open_store(store) for store in options["stores"]],
        **{name: options[name] for name in ("canaries", "must_not_reach", "timeout", "extra_config", "sha256")},
        binary=options["vault_binary"],
        work_directory=Path(options["work_directory"] or tempfile.gettempdir()),
    )


def find_diff_sources(options: Mapping[str, Any]) -> list[tuple[list[Any], Request]]:
    """Return the stores' options and the request of both snapshots of DIFF_SPEC. Raises CustodesError."""
    (before, old), (after, new) = (find_source(options[name], name, options["stores"]) for name in ("old", "new"))
    if not before and not after:
        raise StoreError("Cannot compare snapshots: set vault_store (option stores).")
    return [(list(before or after), Request.parse(old)), (list(after or before), Request.parse(new))]


def open_diff_sources(options: Mapping[str, Any]) -> list[tuple[list[Store], Request]]:
    """Return the result of `find_diff_sources` with open stores. Raises CustodesError."""
    return [([*map(open_store, stores)], request) for stores, request in find_diff_sources(options)]
