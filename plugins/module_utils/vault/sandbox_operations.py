# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The jobs that need a sandbox, with their options. Each is one function, which takes its `Place` as a value."""

from __future__ import annotations

import os
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, nullcontext
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from typing import Annotated, Any, Literal

from ..base.door.marks import FLAT, FilePath, Flat, Private, Seconds, Secret, on_host
from ..base.door.tasks import HostTask, LoginTask
from ..base.errors import RestoredNodeError, StoreError
from ..report.model import load_remark
from ..report.outcome import REMARKS
from ..vault_api.client import HVAC_IMPORT_ERROR, VaultClient
from ..vault_api.connection import Connection
from ..vault_api.login.key_shares import parse_key_shares
from ..vault_api.nodes.health import read_health
from .catalog import diff
from .catalog.request import LATEST, PREVIOUS, Request
from .catalog.sources import find_source
from .kit.servers import SavedServers
from .objects import last_state
from .objects.confirmation import OTHER_CLUSTER
from .objects.secrets_compare import Selection
from .objects.secrets_objects import Digests
from .objects.single_secrets import JOB_SPEC, Job, compare_snapshots, run_restore
from .proof import bench, escrow
from .proof.run import Record, prove
from .recovery.engine.procedure_options import RestoreOptions
from .recovery.engine.settings import Settings
from .sandbox.certificate import CRYPTOGRAPHY_IMPORT_ERROR
from .sandbox.node_options import NODE_SPEC, NodeOptions
from .sandbox.place import HERE, Place
from .sandbox.workspace import get_default_directory, workspace
from .stores import open_store
from .stores.spec import Stores, StoreSpec

SECRETS_DIRECTORY = "/var/lib/custodes/secrets-recovery"
"""A host that runs the sandbox for the controller keeps the comparison and the record here."""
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

    stores: Stores
    old: str = PREVIOUS
    new: str = LATEST
    depth: Literal["storage", "objects"] = "storage"
    paths: Sequence[str] = ("*",)
    namespace: str | None = None


@dataclass(frozen=True, repr=False)
class Escrow:
    """A snapshot, its seal, and the stores for its escrow snapshot."""

    snapshot: str
    key_shares: Secret[Sequence[str]]
    stores: Stores
    sha256: str | None = None
    seal_type: Literal["awskms", "azurekeyvault", "gcpckms", "static", "transit"] | None = None
    seal_options: Mapping[str, Any] = field(default_factory=dict)
    seal_credentials: Private[Mapping[str, Any]] = field(default_factory=dict)
    canaries: Sequence[str] = ()
    must_not_reach: Sequence[str] = ()
    vault_binary: str = ""
    extra_config: str = ""
    work_directory: FilePath | None = None
    timeout: Seconds = 600.0


@dataclass(frozen=True, repr=False)
class Live:
    """The controller's way to the live cluster, for a host that runs the sandbox. Of the login, it has only the token.

    Attributes:
        identity: the result of `identify_live` on the controller.
        ca_cert: a path on the controller.
    """

    url: str
    token: Secret[str]
    identity: str
    namespace: str = ""
    tls_server_name: str = ""
    ca_cert: str = ""


@on_host
def compare_with_cluster(
    task: LoginTask,
    comparison: Flat[Comparison],
    _job: _JobOptions,
    place: Place | None = None,
    live: Live | None = None,
) -> dict[str, Any]:
    """Compare a snapshot with the live cluster. This returns no value, and writes its files in check mode too."""
    if task.consent.is_accepted(OTHER_CLUSTER):
        comparison = replace(comparison, allow_other_cluster=True)
    with _open_job(task, place or HERE, live) as job:
        result = compare_secrets(job, comparison)
    task.report(*map(load_remark, result.pop(REMARKS)))
    return result


@on_host
def restore_to_cluster(
    task: LoginTask, restore: Flat[Restore], _job: _JobOptions, place: Place | None = None, live: Live | None = None
) -> dict[str, Any]:
    """Restore the objects of a comparison. One that equals the snapshot stays, so a killed run can be repeated."""
    grants, password = restore.confirm_grants, restore.copy_password or ""
    with _open_job(task, place or HERE, live) as job:
        result = run_restore(job, restore.comparison_id, restore.confirm, grants, password, check_mode=task.check_mode)
    if place and place.host:
        result["summary"].append(f"These files are on {place.host.name}.")
    return result


@on_host
def diff_snapshots(
    task: HostTask, request: Flat[Diff], node: _NodeOptions, place: Place | None = None
) -> dict[str, Any]:
    """List the changes between two snapshots, without a value. The depth ``storage`` needs no key and no node."""
    place = place or HERE
    sources = [([*map(open_store, place.adapt_stores(stores))], state) for stores, state in find_diff_sources(request)]
    if request.depth == "objects":
        task.require_library("hvac", HVAC_IMPORT_ERROR)
        given = NodeOptions.from_options({**node, "namespace": request.namespace})
        with place.equip(given, os.environ, task.report) as options:
            return compare_snapshots(sources, options, Selection(request.paths), os.environ)
    with workspace(Path(node["work_directory"] or get_default_directory())) as directory:
        return dict(diff.compare(sources, directory))


@on_host
def create_escrow(task: HostTask, job: Flat[Escrow], place: Place | None = None) -> dict[str, Any]:
    """Create, verify and store a snapshot that the recovery key shares unseal. Check mode starts no node."""
    task.require_library("hvac", HVAC_IMPORT_ERROR)
    task.require_library("cryptography", CRYPTOGRAPHY_IMPORT_ERROR)
    place = place or HERE
    node = NodeOptions(
        key_shares=parse_key_shares(job.key_shares),
        seal_options=job.seal_options,
        seal_credentials=job.seal_credentials,
        vault_binary=job.vault_binary,
        extra_config=job.extra_config,
        work_directory=job.work_directory or "",
        restore_timeout=job.timeout,
    )
    stores = [*map(open_store, place.adapt_stores(job.stores))]
    request = escrow.Request(job.snapshot, node, stores, job.canaries, job.must_not_reach, job.sha256, job.seal_type)
    result = escrow.run(request, os.environ, place, task.check_mode)
    task.report(*map(load_remark, result.pop(REMARKS, [])))
    return result


@on_host
def prove_recovery(task: HostTask, request: dict[str, Any], place: Place) -> dict[str, Record]:
    """Return the record of a proof. `request` has the fields of a `bench.Request`, whose secrets the caller masks."""
    task.require_library("cryptography", CRYPTOGRAPHY_IMPORT_ERROR)
    given = request["recovery"]
    stores = {name: [*map(StoreSpec, given[name])] for name in ("other_stores", "escrow_stores")}
    recovery = Settings(**{**given, **stores, "store": StoreSpec(given["store"]), "procedure": RestoreOptions()})
    node, servers = NodeOptions(**request["node"]), SavedServers(**request["servers"])
    loaded = bench.Request(**{**request, "recovery": recovery, "node": node, "servers": servers})
    return {"record": prove(loaded, os.environ, place, stores_result=not task.check_mode)}


@contextmanager
def _open_job(task: LoginTask, place: Place, live: Live | None) -> Iterator[Job]:
    options = {**task.params, "stores": place.adapt_stores([*map(StoreSpec, task.params["stores"])])}
    if live:
        options.update(directory=SECRETS_DIRECTORY, namespace=live.namespace)
    log_in = partial(nullcontext, _join(live, place)) if live else task.session
    Digests.run_key = (options.get("digest_key") or "").encode()
    job = Job.from_options(options, log_in, os.environ)
    with place.equip(job.node, os.environ, task.report) as node:
        yield replace(job, node=node)


def _join(live: Live, place: Place) -> VaultClient:
    """Return a client with the operator's token. A node reaches the cluster through its own server."""
    route = {"url": live.url, "tls_server_name": live.tls_server_name, "ca_cert": place.uploads.get(live.ca_cert)}
    server = place.host.server if place.host else None
    connection = Connection.from_options(
        {"proxies": {}, **(server.vault if server else route), "namespace": live.namespace}
    )
    if (found := identify_live(VaultClient(connection))) != live.identity:
        raise RestoredNodeError(
            f"The controller has found {live.identity}, but this host has found {found}. Nothing was changed. "
            "Check that the address and the inventory belong to the same cluster, and run this again."
        )
    return VaultClient(connection, live.token)


def identify_live(client: VaultClient) -> str:
    """Return a text that tells clusters apart. A restored copy has the ID of its origin, but another leader."""
    health = read_health(client, use_token=False)
    if not health.reachable:
        raise RestoredNodeError(f"Cannot reach the live cluster: {health.problem} Nothing was changed.")
    return f"the cluster {health.cluster_id} with the leader {health.leader_address}"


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


def find_diff_sources(request: Diff) -> list[tuple[list[Any], Request]]:
    """Return the stores' options and the request of both snapshots. Raises CustodesError."""
    before, old = find_source(request.old, "old", request.stores)
    after, new = find_source(request.new, "new", request.stores)
    if not before and not after:
        raise StoreError("Cannot compare snapshots: set vault_store (option stores).")
    return [(list(before or after), Request.parse(old)), (list(after or before), Request.parse(new))]
