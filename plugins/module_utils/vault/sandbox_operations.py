# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""From the options of the modules that need a sandbox to their cores. A job on a host has the same options."""

from __future__ import annotations

import tempfile
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from ..base.durations import SECONDS
from ..base.errors import StoreError
from ..base.hiding.redaction import PRIVATE
from ..vault_api.login.key_shares import parse_key_shares
from .catalog.request import LATEST, PREVIOUS, Request
from .catalog.sources import find_source
from .objects import last_state
from .objects.single_secrets import JOB_SPEC, Job, run_restore
from .proof import escrow
from .sandbox.node_options import NODE_SPEC
from .stores import STORES_SPEC, open_store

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
