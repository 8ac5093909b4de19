# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The functions that need a sandbox, with their options. A job of the channel to a host has the same options."""

from __future__ import annotations

import os
import tempfile
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Annotated, Any, Literal

from ..base.door.marks import FLAT, FilePath, Flat, Private, Seconds, Secret, on_host
from ..base.door.tasks import HostTask, LoginTask
from ..base.errors import StoreError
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

_Stores = Annotated[list[dict[str, Any]], STORES_SPEC["stores"]]
_JobOptions = Annotated[dict[str, Any], {FLAT: True, "options": JOB_SPEC}]
_NodeOptions = Annotated[dict[str, Any], {FLAT: True, "options": NODE_SPEC}]


@dataclass(frozen=True)
class Comparison:
    """The objects of a snapshot to compare with the live cluster."""

    paths: Sequence[str]
    snapshot: str = LATEST
    since: str | None = None
    only_missing: bool = False
    allow_other_cluster: bool = False
    old_secrets: Sequence[str] = ()
    live_secrets: Sequence[str] = ()


@dataclass(frozen=True, repr=False)
class Restore:
    """The operator's answers to a comparison."""

    comparison_id: str
    confirm: str
    confirm_grants: Sequence[str] = ()
    copy_password: Secret[str] | None = None


@dataclass(frozen=True, repr=False)
class Diff:
    """Two snapshots to compare with each other."""

    stores: _Stores
    old: str = PREVIOUS
    new: str = LATEST
    depth: Literal["storage", "objects"] = "storage"
    paths: Sequence[str] = ("*",)
    namespace: str | None = None


@dataclass(frozen=True, repr=False)
class Escrow:
    """A snapshot, its seal, and the stores for its escrow snapshot."""

    snapshot: FilePath
    key_shares: Secret[Sequence[str]]
    stores: _Stores
    sha256: str | None = None
    seal_type: Literal["awskms", "azurekeyvault", "gcpckms", "static", "transit"] = "awskms"
    seal_options: Mapping[str, Any] = field(default_factory=dict)
    seal_credentials: Private[Mapping[str, Any]] = field(default_factory=dict)
    canaries: Sequence[str] = ()
    must_not_reach: Sequence[str] = ()
    vault_binary: str = "vault"
    extra_config: str = ""
    work_directory: FilePath | None = None
    timeout: Seconds = 600.0


@on_host
def compare_with_cluster(task: LoginTask, comparison: Flat[Comparison], _job: _JobOptions) -> dict[str, Any]:
    """Compare a snapshot with the live cluster. This returns no value, and writes its files in check mode too."""
    if task.consent.is_accepted(OTHER_CLUSTER):
        comparison = replace(comparison, allow_other_cluster=True)
    result = compare_secrets(_open_job(task), comparison)
    task.report(*map(load_remark, result.pop(REMARKS)))
    return result


@on_host
def restore_to_cluster(task: LoginTask, restore: Flat[Restore], _job: _JobOptions) -> dict[str, Any]:
    """Restore the objects of a comparison. One that equals the snapshot stays, so a killed run can be repeated."""
    return restore_secrets(_open_job(task), restore, check_mode=task.check_mode)


@on_host
def diff_snapshots(task: HostTask, request: Flat[Diff], node: _NodeOptions) -> dict[str, Any]:
    """List the changes between two snapshots, without a value. The depth ``storage`` needs no key and no node."""
    sources = open_diff_sources(request)
    if request.depth == "objects":
        task.require_library("hvac", HVAC_IMPORT_ERROR)
        options = NodeOptions.from_options({**node, "namespace": request.namespace})
        return compare_snapshots(sources, options, Selection(request.paths), os.environ)
    with workspace(Path(node["work_directory"] or get_default_directory())) as directory:
        return dict(diff.compare(sources, directory))


@on_host
def create_escrow(task: HostTask, job: Flat[Escrow]) -> dict[str, Any]:
    """Create, verify and store a snapshot that the recovery key shares unseal. Check mode starts no node."""
    task.require_library("hvac", HVAC_IMPORT_ERROR)
    task.require_library("cryptography", CRYPTOGRAPHY_IMPORT_ERROR)
    request, seal_type = build_escrow_request(job), job.seal_type
    environ = resolve_profile(seal_type, request.seal[seal_type], os.environ)
    result = escrow.run(request, environ, check_mode=task.check_mode)
    task.report(*map(load_remark, result.pop(REMARKS, [])))
    return result


def _open_job(task: LoginTask) -> Job:
    return Job.from_options(task.params, task.session, os.environ)


def compare_secrets(job: Job, comparison: Comparison) -> dict[str, Any]:
    """Return the differences to the live cluster. Raises CustodesError."""
    wish = last_state.Wish(
        comparison.paths,
        comparison.since,
        comparison.only_missing,
        comparison.allow_other_cluster,
        comparison.old_secrets,
        comparison.live_secrets,
    )
    return last_state.compare(job, Request.parse(comparison.snapshot), wish)


def restore_secrets(job: Job, restore: Restore, *, check_mode: bool) -> dict[str, Any]:
    """Write the confirmed objects to the live cluster. Raises CustodesError."""
    grants, password = restore.confirm_grants, restore.copy_password or ""
    return run_restore(job, restore.comparison_id, restore.confirm, grants, password, check_mode=check_mode)


def build_escrow_request(job: Escrow) -> escrow.Request:
    """Parse the key shares, and open the stores. Raises CustodesError."""
    return escrow.Request(
        source=Path(job.snapshot),
        shares=parse_key_shares(job.key_shares),
        seal={job.seal_type: {**job.seal_options, **job.seal_credentials}},
        stores=[open_store(store) for store in job.stores],
        canaries=job.canaries,
        must_not_reach=job.must_not_reach,
        timeout=job.timeout,
        extra_config=job.extra_config,
        sha256=job.sha256,
        binary=job.vault_binary,
        work_directory=Path(job.work_directory or tempfile.gettempdir()),
    )


def find_diff_sources(request: Diff) -> list[tuple[list[Any], Request]]:
    """Return the stores' options and the request of both snapshots. Raises CustodesError."""
    before, old = find_source(request.old, "old", request.stores)
    after, new = find_source(request.new, "new", request.stores)
    if not before and not after:
        raise StoreError("Cannot compare snapshots: set vault_store (option stores).")
    return [(list(before or after), Request.parse(old)), (list(after or before), Request.parse(new))]


def open_diff_sources(request: Diff) -> list[tuple[list[Store], Request]]:
    """Return the result of `find_diff_sources` with open stores. Raises CustodesError."""
    return [([*map(open_store, stores)], snapshot) for stores, snapshot in find_diff_sources(request)]
