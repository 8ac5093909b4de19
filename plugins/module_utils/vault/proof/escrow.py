# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Create an escrow snapshot: check the isolation of the host, create, verify and store the snapshot, and clean up.

Like the original Vault, a restored copy revokes expired leases. For example, it deletes database users that
applications still use. Vault has no option to disable revocation, so the copy runs only in a sandbox. No other
isolation can be shown: the snapshot is encrypted, so the systems that it manages cannot be listed.
"""

from __future__ import annotations

import re
import socket
import tempfile
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass, replace
from datetime import timezone
from pathlib import Path
from typing import Any, Optional

from ...base.disk.files import new_file
from ...base.disk.paths import remove_file
from ...base.errors import CustodesError, EscrowError, FileError, RestoredNodeError, SnapshotError
from ...base.times import parse_datetime
from ...net.ports import probe_ports
from ...report.model import Note, Remark
from ...report.outcome import REMARKS
from ...vault_api.configuration import Configuration
from ...vault_api.products import OPENBAO
from ..backup.download import file_name
from ..backup.take import verify_copy
from ..catalog.copies import Copy, isolate_store, list_store, may_affect_one_item
from ..catalog.description import describe
from ..catalog.escrows import MARKS
from ..catalog.lineage import describe_source
from ..catalog.request import NEWEST
from ..sandbox.bubblewrap import find_obstacle
from ..sandbox.node_options import NodeOptions
from ..sandbox.place import HERE, Place
from ..sandbox.workspace import check_resources, temporary_directory, workspace
from ..snapshot.archive import verify_file
from ..snapshot.authentication import NO_KEYS, Keyring
from ..snapshot.chosen import ChosenSnapshot
from ..snapshot.manifest import Manifest, Origin, check_fields, known_seal_type
from ..snapshot.names import time_in_name
from ..snapshot.passport import get_passport
from ..state.download import Downloads
from ..stores import open_store
from ..stores.base import MANIFEST_SUFFIX, Store
from ..stores.spec import StoreSpec
from .escrow_migration import Migration

_TARGET = re.compile(r"\[?([^\[\]]+?)\]?:([0-9]{1,5})")
_NOT_AUTHENTIC = (
    "The escrow snapshot is not authentic, because no log_key of this run authenticates its source. It opens "
    "snapshots, but the backup may not count it as current. To change that, run protect_vault."
)


CHUNK = 1024 * 1024
"""Size of the chunks that are written to the store, in bytes."""


def check_isolation(
    targets: Sequence[str], timeout: float, connect: Callable[..., Any] = socket.create_connection
) -> None:
    """Open a TCP connection to all targets in parallel, and fail if one succeeds.

    Args:
        targets: ``host:port``, or ``[address]:port`` for IPv6.
        timeout: Timeout for each connection, in seconds.
        connect: Function that opens a connection.

    Raises:
        EscrowError: A target is reachable or invalid.
    """
    addresses = []
    for target in targets:
        match = _TARGET.fullmatch(target)
        if match is None or not 0 < int(match.group(2)) < 65536:
            raise EscrowError(f"'{target}' in must_not_reach is not HOST:PORT. Nothing was started. Fix that entry.")
        addresses.append((match.group(1), int(match.group(2))))

    reachable_targets = [
        target for target, reachable in zip(targets, probe_ports(addresses, timeout, connect)) if reachable
    ]
    if reachable_targets:
        raise EscrowError(
            f"This host can reach {', '.join(reachable_targets)}: a restored copy of Vault would revoke leases that "
            "are still in use on those systems. Nothing was started. Isolate this host so that it can reach only the "
            "KMS and the stores, or use another host."
        )


@dataclass(frozen=True, repr=False)
class Request:
    """The input of an escrow snapshot.

    Attributes:
        source: a snapshot of a cluster with auto-unseal, or the store whose newest snapshot is meant.
        node: the options of the nodes, with the recovery key shares and the seal of that cluster.
        stores: each of them receives a copy.
        canaries: KV paths that must be readable in the escrow snapshot.
        must_not_reach: ``host:port`` of the systems on which a restored copy of Vault would revoke leases.
        sha256, seal_type: those that the source must have, if the operator has named them.
    """

    source: str | StoreSpec
    node: NodeOptions
    stores: Sequence[Store]
    canaries: Sequence[str] = ()
    must_not_reach: Sequence[str] = ()
    sha256: str | None = None
    seal_type: str | None = None


def run(request: Request, environ: Mapping[str, str], place: Place = HERE, check_mode: bool = False) -> dict[str, Any]:
    """Create the escrow snapshot in every store that does not have it yet, and verify the existing copies.

    Args:
        environ: Environment of this process.
        check_mode: Return what would change, without starting Vault.

    Returns:
        The result of the task.

    Raises:
        RestoredNodeError: This host has no sandbox, or too little disk space or memory. Or a node has failed.
        EscrowError, VaultError, SnapshotError, FileError: At least one store has no verified escrow snapshot.
    """
    if not request.stores:
        raise EscrowError(
            "Cannot store the escrow snapshot: the stores option is empty. Nothing was started. Add at least one store."
        )
    if obstacle := find_obstacle():
        raise RestoredNodeError(
            f"Cannot isolate the restored copy, because {obstacle}. Without a sandbox, it would revoke credentials "
            "that are still in use. Nothing was started. Run this as root on Linux with bubblewrap, or name such a "
            "host in vault_escrow_host."
        )
    # The operator's own seal needs none from a pod.
    report = (lambda _note: None) if request.node.seal_options or request.node.seal_credentials else None
    with place.equip(request.node, environ, report) as lent, _open_directory(lent, place) as directory:
        source = _get_source(request, place, directory)
        seal_type = _check_seal(request, source)
        node = _prefer_own_options(request.node, lent, place)
        _check_audit_stanzas(source, node.extra_config)
        check_resources(directory, source["state_size"])
        check_isolation(request.must_not_reach, 3.0)
        return _fill_stores(request, Migration(node, seal_type, source, directory, environ), check_mode=check_mode)


def _open_directory(node: NodeOptions, place: Place) -> AbstractContextManager[Path]:
    """A host with the agent runs only one node at a time."""
    if place.host:
        return workspace(node.directory)
    return temporary_directory(Path(node.work_directory or tempfile.gettempdir()))


def _prefer_own_options(own: NodeOptions, lent: NodeOptions, place: Place) -> NodeOptions:
    """The operator's credentials come with the operator's seal, and the operator's HCL has its own audit stanzas."""
    if place.host and own.seal_credentials:
        lent = replace(lent, seal_options=own.seal_options, seal_credentials=own.seal_credentials)
    extra_config = own.extra_config or f"{lent.extra_config}\n{lent.audit_config or own.audit_config}".strip()
    return replace(lent, extra_config=extra_config, vault_binary=lent.vault_binary or own.vault_binary)


def _get_source(request: Request, place: Place, directory: Path) -> ChosenSnapshot:
    if isinstance(request.source, StoreSpec):
        path = Downloads([open_store(request.source)], directory).get_snapshot(NEWEST).path
    else:
        path = place.take(request.source, directory)
        place.take(request.source + MANIFEST_SUFFIX, directory)
    source = describe(path)
    if not source["verified"]:
        raise SnapshotError(source["problem"])
    if not source["taken_at"]:
        raise SnapshotError(
            f"Cannot date an escrow snapshot of {path}: no manifest or tar header has its time. Nothing was "
            "started. Use another snapshot."
        )
    if request.sha256 not in (None, source["sha256"]):
        raise SnapshotError(
            f"{path} has the SHA-256 {source['sha256']}, not {request.sha256}. Nothing was started. Find out "
            "who replaced the file."
        )
    return source


def _check_seal(request: Request, source: ChosenSnapshot) -> str:
    """Return the type of the seal. Raises EscrowError."""
    seal_type = get_passport(source)["seal_type"] or known_seal_type(source["manifest"] or {})
    if seal_type == "shamir":
        raise EscrowError(
            f"{source['path']} needs no escrow snapshot: its cluster uses a Shamir seal, so the unseal keys work "
            "without a KMS. Nothing was started."
        )
    if seal_type and request.seal_type not in (None, seal_type):
        raise EscrowError(
            f"{source['path']} was sealed with '{seal_type}', but seal_type is '{request.seal_type}'. Nothing was "
            "started. Set seal_type to the seal type of the source cluster."
        )
    return seal_type or request.seal_type or "awskms"


def _fill_stores(request: Request, migration: Migration, *, check_mode: bool) -> dict[str, Any]:
    source = migration.source
    result: dict[str, Any] = {"stores": [store.label for store in request.stores]}
    # The time comes from the source's manifest, so a forged one must not become authentic here.
    keyring = Keyring.of(request.stores)
    if not keyring.authenticates(source["manifest"]):
        keyring = NO_KEYS
    missing: list[Store] = []
    failures: list[CustodesError] = []
    verified: set[tuple[Optional[str], Optional[int]]] = set()
    for store in request.stores:
        with _collect_failure(store, failures):
            manifest = _find_existing(store, source["sha256"], keyring)
            if manifest is None:
                missing.append(store)
                continue
            result.update(name=manifest["name"], manifest=manifest)
            if not check_mode and (manifest["sha256"], manifest.get("index")) not in verified:
                result["canaries"] = _verify_existing(migration, store, manifest, request.canaries)
                verified.add((manifest["sha256"], manifest.get("index")))
    if missing and not check_mode:
        try:
            result.update(_create(migration, missing, request.canaries, keyring, failures))
        except CustodesError as error:
            error.args = (" ".join(map(str, (error, *failures))),)
            raise
    if failures:
        has_copies = len(failures) < len(request.stores) and not check_mode
        failures[0].args = (" ".join(map(str, failures)) + (" The other stores have a verified copy." * has_copies),)
        raise failures[0]
    return {**result, "changed": bool(missing)}


@contextmanager
def _collect_failure(store: Store, failures: list[CustodesError]) -> Iterator[None]:
    """Add the error of one store to `failures`, so that the other stores still get their copy."""
    try:
        with isolate_store(store):
            yield
    except CustodesError as error:
        failures.append(error)


def _check_audit_stanzas(source: ChosenSnapshot, extra_config: str) -> None:
    """Raise EscrowError if the ephemeral OpenBao node would remove audit devices from the copy."""
    manifest, stanzas = source["manifest"] or {}, Configuration.parse(extra_config).audit_devices
    expected = manifest.get("audit_stanzas")
    missing = ", ".join(stanza for stanza in expected or () if stanza not in stanzas)
    if expected is None and manifest.get("product") == OPENBAO and "audit" in source["key_counts"] and not stanzas:
        missing = "their names are unknown because the backup token cannot read sys/config/state/sanitized"
    if missing:
        raise EscrowError(
            "Cannot create the escrow snapshot: OpenBao would remove the audit devices that have no stanza "
            f"({missing}). Nothing was started. Copy the source cluster's audit stanzas unchanged to "
            "vault_escrow_extra_config (module option extra_config)."
        )


def _create(
    migration: Migration,
    stores: Sequence[Store],
    canaries: Sequence[str],
    keyring: Keyring,
    failures: list[CustodesError],
) -> dict[str, Any]:
    source, escrow_file = migration.source, migration.directory / "escrow.snap"
    remarks: list[Remark] = []
    if "authentication" in (source["manifest"] or {}) and not keyring.keys:
        remarks.append(Note(_NOT_AUTHENTIC))
    manifest = migration.convert(escrow_file)
    secrets = migration.verify(escrow_file, verify_file(escrow_file), canaries)
    marks = {name: value for name, value in get_passport(source).items() if name in MARKS}
    names = describe_source(source["manifest"] or {})
    # The name and taken_at come from the source snapshot, because the escrow snapshot has no newer data.
    recorded = parse_datetime(str(source["taken_at"])).astimezone(timezone.utc)
    named = time_in_name(Path(source["path"]).name) if source["manifest"] else None
    taken_at = min(recorded, named or recorded)
    manifest = {
        **manifest,
        # The name must differ from the source name, because `_store` deletes an unverified file of this name.
        "name": file_name(Origin(f"{manifest['cluster_name'] or 'vault'}-escrow"), taken_at),
        "taken_at": taken_at.isoformat(timespec="seconds"),
        "node": None,
        "escrow_of": {"sha256": source["sha256"], "index": source["index"], **marks, **names},
    }
    check_fields(manifest, str(manifest["name"]))
    for store in stores:
        with _collect_failure(store, failures):
            remarks += _store(escrow_file, store, keyring.authenticate(manifest))
    result = {"name": manifest["name"], "manifest": manifest, "canaries": secrets}
    return {**result, REMARKS: [remark.to_dict() for remark in remarks]}


def _verify_existing(
    migration: Migration, store: Store, manifest: Manifest, canaries: Sequence[str]
) -> list[dict[str, Any]]:
    """Verify an existing escrow snapshot in full, because its manifest alone is not proof. Raise EscrowError."""
    name, source_index, copy = str(manifest["name"]), migration.source["index"], migration.directory / "existing.snap"
    with store.reader(name) as chunks, new_file(copy, sync=False) as file:
        for chunk in chunks:
            file.write(chunk)
    try:
        info = verify_file(copy)
        # The key shares also unseal an older escrow snapshot whose manifest was edited to name this source.
        if info.index < source_index:
            raise EscrowError(f"its Raft index is {info.index}, but the source snapshot has {source_index}")
        if manifest.get("index") not in (None, info.index):
            raise EscrowError(f"its Raft index is {info.index}, but its manifest has {manifest['index']}")
        return migration.verify(copy, info, canaries)
    except CustodesError as error:
        raise EscrowError(
            f"Cannot verify the existing escrow snapshot {name} in {store.label}: {str(error).rstrip('.')}. "
            "The store was not changed. Check that the key shares and canaries are correct, and that Vault can run "
            "on this host. If you are certain that the escrow snapshot itself is the cause, move it and its "
            "manifest aside, and run this again to create a new one."
        ) from error
    finally:
        remove_file(copy)


def _store(escrow_file: Path, store: Store, manifest: Manifest) -> Sequence[Remark]:
    """Write the escrow snapshot to the store, read it back, and only then write its manifest."""
    name = str(manifest["name"])
    if any(entry.name == name and not entry.has_manifest for entry in store.list_snapshots()):
        # A killed run left this unverified file behind.
        store.delete(name)
    with escrow_file.open("rb") as file, store.writer(name) as writer:
        while chunk := file.read(CHUNK):
            writer.write(chunk)
    verify_copy(store, name, str(manifest["sha256"]), read_back=True)
    remarks = store.check_protection(name)
    store.write_manifest(name, manifest)
    return remarks


def _find_existing(store: Store, sha256: str, keyring: Keyring) -> Optional[Manifest]:
    """Return the manifest of an intact escrow snapshot whose source snapshot has this SHA-256, or None."""

    def escrow_manifest(copy: Copy) -> Optional[Manifest]:
        try:
            manifest = (copy.manifest() if copy.entry.has_manifest else None) or {}
        except FileError as error:
            if not may_affect_one_item(error):
                raise
            # The damaged manifest of another snapshot must not prevent an escrow snapshot.
            return None
        is_match = manifest.get("sha256") and (manifest.get("escrow_of") or {}).get("sha256") == sha256
        if not is_match:
            return None
        # A recovery makes this comparison too, and skips a copy that fails it.
        repetition = copy.describe_repetition(manifest["sha256"], manifest.get("index") or 0)
        return {**manifest, "name": copy.entry.name, **({"flagged": repetition} if repetition else {})}

    for manifest in filter(None, map(escrow_manifest, list_store(store))):
        if manifest["sha256"] == sha256:
            raise FileError(
                f"{manifest['name']} in {store.label} is not an escrow snapshot, although its manifest says so. It is "
                "a copy of the source snapshot, and only the KMS can unseal it. Nothing was changed. Find out who "
                "wrote that manifest, move both files aside, and run this again."
            )
        if manifest.get("flagged"):
            raise FileError(
                f"A recovery would skip the escrow snapshot {manifest['name']} in {store.label}. It is flagged: "
                f"{manifest['flagged']}. Find out who changed its manifest, move both files aside, and run this again."
            )
        if keyring.keys and not keyring.authenticates(manifest):
            raise FileError(
                f"The log_key does not authenticate the escrow snapshot {manifest['name']} in {store.label}. Nothing "
                "was changed. Find out who has stored it, move it and its manifest aside, and run this again."
            )
        try:
            verify_copy(store, str(manifest["name"]), str(manifest["sha256"]), read_back=True)
        except FileError as error:
            raise FileError(
                f"Cannot verify the existing escrow snapshot {manifest['name']} in {store.label}: {error} If the store "
                "is readable, the snapshot is damaged. In that case, move the snapshot and its manifest aside, and run "
                "this again."
            ) from error
        return manifest
    return None
