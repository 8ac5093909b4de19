# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Create an escrow snapshot: check the isolation of the host, create, verify and store the snapshot, and clean up.

Like the original Vault, a restored copy revokes expired leases. For example, it deletes database users that
applications still use. Vault has no option to disable revocation, so the copy runs only in a sandbox. No other
isolation can be shown: the snapshot is encrypted, so the systems that it manages cannot be listed.
"""

from __future__ import annotations

import os
import re
import socket
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from datetime import timezone
from pathlib import Path
from typing import Any, Optional

from ...base.disk.files import new_file
from ...base.errors import CustodesError, EscrowError, FileError, RestoredNodeError, SnapshotError
from ...base.times import parse_datetime
from ...net.ports import probe_ports
from ...report.model import Note, Remark
from ...report.outcome import REMARKS
from ...vault_api.configuration import Configuration
from ...vault_api.login.key_shares import marking_refused_shares
from ...vault_api.products import OPENBAO
from ...vault_api.seal import Seal
from ..backup.download import file_name
from ..backup.take import verify_copy
from ..catalog.copies import Copy, isolate_store, list_store, may_affect_one_item
from ..catalog.description import describe
from ..catalog.escrows import MARKS
from ..catalog.lineage import describe_source
from ..sandbox.bubblewrap import Sandbox, find_obstacle, list_needed_paths
from ..sandbox.network import parse_address
from ..sandbox.workspace import temporary_directory
from ..snapshot.archive import verify_file
from ..snapshot.authentication import NO_KEYS, Keyring
from ..snapshot.chosen import ChosenSnapshot
from ..snapshot.manifest import Manifest, Origin, check_fields, known_dependencies, known_seal_type
from ..snapshot.names import time_in_name
from ..snapshot.passport import get_passport
from ..stores.base import Store
from .escrow_migration import EscrowNode, Stanza, Steps, migrate, verify_escrow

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


@dataclass(frozen=True)
class Request:
    """The options of a run.

    Attributes:
        source: Snapshot of a cluster that uses a KMS seal.
        shares: Recovery key shares of the source cluster.
        seal: Seal stanza of the source cluster. It includes credentials unless the environment provides them.
        stores: Stores for the escrow snapshot. Each store receives a copy.
        canaries: KV paths that must be readable in the escrow snapshot.
        must_not_reach: ``host:port`` of the systems on which a restored copy of Vault would revoke leases.
        binary: Path or name of the vault binary.
        work_directory: Parent directory for the data of the ephemeral nodes.
        timeout: Timeout for a single operation, in seconds.
        extra_config: HCL for both ephemeral nodes.
        sha256: Expected checksum of `source`, if it is known.
        allowed_hosts, read_only_paths: Further things that the sandbox lets the nodes use, as in `NodeOptions`.
    """

    source: Path
    shares: Sequence[str] = field(repr=False)
    seal: Stanza = field(repr=False)
    stores: Sequence[Store]
    canaries: Sequence[str]
    must_not_reach: Sequence[str]
    binary: str
    work_directory: Path
    timeout: float
    extra_config: str = ""
    sha256: Optional[str] = None
    allowed_hosts: Sequence[str] = ()
    read_only_paths: Sequence[str] = ()


@dataclass(frozen=True)
class _Nodes:
    """Creates the ephemeral nodes of one run."""

    request: Request
    environ: Mapping[str, str]
    source: ChosenSnapshot

    @property
    def kms_seal(self) -> Seal:
        [(kind, stanza)] = self.request.seal.items()
        return Seal.resolve(kind, stanza, kms_node_environment(self.environ), get_passport(self.source)["key_id"])

    @property
    def no_seal(self) -> Seal:
        return Seal("shamir", {}, shamir_node_environment(self.environ))

    @contextmanager
    def open(self, directory: Path, seal: Seal) -> Iterator[EscrowNode]:
        """Yield a node that is not started yet."""
        request = self.request
        with ExitStack() as stack:
            sandbox = self._open_sandbox(stack, directory, seal)
            environ = {**seal.node_environment, "PATH": self.environ.get("PATH", os.defpath)}
            node = EscrowNode(directory, request.binary, environ, request.timeout, request.extra_config, sandbox)
            yield stack.enter_context(node)

    def _open_sandbox(self, stack: ExitStack, directory: Path, seal: Seal) -> Sandbox:
        extra_config = self.request.extra_config
        hosts = [*seal.list_hosts(), *seal.list_metadata_hosts()]
        if seal.type != "shamir":
            hosts += self.request.allowed_hosts
        paths = [*self.request.read_only_paths, *list_needed_paths(seal, extra_config)]
        sandbox = Sandbox(stack, directory, set(filter(None, map(parse_address, hosts))), paths, seal.get_proxy)
        sandbox.discard_audit_logs(_list_audit_devices(self.source, extra_config))
        return sandbox


def kms_node_environment(environ: Mapping[str, str]) -> dict[str, str]:
    """Return the environment for the node that uses the KMS. Omit variables that would reconfigure it."""
    return {
        name: value for name, value in environ.items() if not name.startswith(("VAULT_", "BAO_")) or "LICENSE" in name
    }


def shamir_node_environment(environ: Mapping[str, str]) -> dict[str, str]:
    """Return the environment for the node that has no KMS access. It contains no credentials."""
    return {name: value for name, value in environ.items() if name == "PATH" or name.startswith("VAULT_LICENSE")}


@marking_refused_shares()
def run(request: Request, environ: Mapping[str, str], check_mode: bool = False) -> dict[str, Any]:
    """Create the escrow snapshot in every store that does not have it yet, and verify the existing copies.

    Args:
        request: The options of the run.
        environ: Environment of this process.
        check_mode: Return what would change, without starting Vault.

    Returns:
        The result of the module.

    Raises:
        RestoredNodeError: This host has no sandbox.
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
    source = describe(request.source)
    if not source["verified"]:
        raise SnapshotError(source["problem"])
    if not source["taken_at"]:
        raise SnapshotError(
            f"Cannot date an escrow snapshot of {request.source}: no manifest or tar header has its time. Nothing was "
            "started. Use another snapshot."
        )
    if request.sha256 not in (None, source["sha256"]):
        raise SnapshotError(
            f"{request.source} has the SHA-256 {source['sha256']}, not {request.sha256}. Nothing was started. Find out "
            "who replaced the file."
        )
    seal_type = get_passport(source)["seal_type"] or known_seal_type(source["manifest"] or {})
    if seal_type == "shamir":
        raise EscrowError(
            f"{request.source} needs no escrow snapshot: its cluster uses a Shamir seal, so the unseal keys work "
            "without a KMS. Nothing was started."
        )
    if seal_type not in (None, *request.seal):
        raise EscrowError(
            f"{request.source} was sealed with '{seal_type}', but seal_type is '{next(iter(request.seal))}'. Nothing "
            "was started. Set seal_type to the seal type of the source cluster."
        )
    _check_audit_stanzas(source, request.extra_config)
    check_isolation(request.must_not_reach, 3.0)
    nodes = _Nodes(request, environ, source)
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
                result.update(_verify_existing(nodes, store, manifest))
                verified.add((manifest["sha256"], manifest.get("index")))
    if missing and not check_mode:
        try:
            result.update(_create(nodes, missing, keyring, failures))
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


def _list_audit_devices(source: ChosenSnapshot, extra_config: str) -> list[dict[str, str]]:
    devices = known_dependencies(source["manifest"] or {})["audit_devices"] or ()
    return [*Configuration.parse(extra_config).audit_devices.values(), *devices]


def _create(nodes: _Nodes, stores: Sequence[Store], keyring: Keyring, failures: list[CustodesError]) -> dict[str, Any]:
    request, source, steps = nodes.request, nodes.source, Steps()
    remarks: list[Remark] = []
    if "authentication" in (source["manifest"] or {}) and not keyring.keys:
        remarks.append(Note(_NOT_AUTHENTIC))
    marks = {name: value for name, value in get_passport(source).items() if name in MARKS}
    names = describe_source(source["manifest"] or {})
    with temporary_directory(request.work_directory) as directory:
        escrow_file = directory / "escrow.snap"
        with nodes.open(directory / "kms", nodes.kms_seal) as node:
            _unused, manifest = migrate(
                node,
                nodes.kms_seal.stanza,
                request.source,
                request.shares,
                escrow_file,
                request.timeout,
                steps,
                source["sha256"],
            )
        with nodes.open(directory / "shamir", nodes.no_seal) as node:
            secrets = verify_escrow(node, escrow_file, request.shares, request.canaries, request.timeout, steps)
        with steps.step("Store the escrow snapshot and verify every copy"):
            # The name and taken_at come from the source snapshot, because the escrow snapshot has no newer data.
            recorded = parse_datetime(str(source["taken_at"])).astimezone(timezone.utc)
            taken_at = min(recorded, time_in_name(request.source.name) or recorded) if source["manifest"] else recorded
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
    result = {"name": manifest["name"], "manifest": manifest, "canaries": secrets, "steps": steps.completed}
    return {**result, REMARKS: [remark.to_dict() for remark in remarks]}


def _verify_existing(nodes: _Nodes, store: Store, manifest: Manifest) -> dict[str, Any]:
    """Verify an existing escrow snapshot in full, because its manifest alone is not proof. Raise EscrowError."""
    request, source_index = nodes.request, nodes.source["index"]
    steps, name = Steps(), str(manifest["name"])
    with temporary_directory(request.work_directory) as directory:
        copy = directory / "escrow.snap"
        with store.reader(name) as chunks, new_file(copy, sync=False) as file:
            for chunk in chunks:
                file.write(chunk)
        try:
            # The key shares also unseal an older escrow snapshot whose manifest was edited to name this source.
            if (index := verify_file(copy).index) < source_index:
                raise EscrowError(f"its Raft index is {index}, but the source snapshot has {source_index}")
            if manifest.get("index") not in (None, index):
                raise EscrowError(f"its Raft index is {index}, but its manifest has {manifest['index']}")
            with nodes.open(directory / "shamir", nodes.no_seal) as node:
                secrets = verify_escrow(node, copy, request.shares, request.canaries, request.timeout, steps)
        except CustodesError as error:
            raise EscrowError(
                f"Cannot verify the existing escrow snapshot {name} in {store.label}: {str(error).rstrip('.')}. "
                "The store was not changed. Check that the key shares and canaries are correct, and that Vault can run "
                "on this host. If you are certain that the escrow snapshot itself is the cause, move it and its "
                "manifest aside, and run this again to create a new one."
            ) from error
    return {"canaries": secrets, "steps": steps.completed}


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
