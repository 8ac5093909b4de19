# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Convert a KMS-sealed snapshot to an escrow snapshot, which key shares can unseal without the KMS.

Recovery keys cannot unseal a Vault with a KMS seal. While the KMS is available, Vault can migrate a copy of its data
to a Shamir seal. The recovery keys then become the unseal keys (Vault's documentation, "Seal migration").
"""

from __future__ import annotations

import ctypes
import errno
import os
import signal
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any, Optional

from ...base.disk.files import explain
from ...base.disk.paths import discard_tree
from ...base.errors import CustodesError, EscrowError, VaultError, VaultUnreachableError
from ...base.host.programs import find_installed
from ...vault_api.client import VaultClient
from ...vault_api.connection import Connection
from ...vault_api.login.generate_root import generate_root
from ...vault_api.mounts.secrets import check_secret
from ...vault_api.nodes import operator
from ...vault_api.nodes.health import NodeHealth, read_health
from ...vault_api.products import seal_type
from ...vault_api.server_log import find_cause, hide_in_server_error
from ..backup.download import take_snapshot
from ..backup.upload import restore
from ..sandbox.bubblewrap import Sandbox
from ..sandbox.certificate import LOOPBACK
from ..sandbox.node import SEAL_FAILURE, EphemeralNode
from ..sandbox.written_data import accepts_written_data, write_data
from ..snapshot.archive import SnapshotInfo, verify_file
from ..snapshot.manifest import Manifest

TOKEN_TTL = "1h"  # noqa: S105
"""Lifetime of the token that takes the snapshot. The snapshot inevitably contains this token."""

_PR_SET_PDEATHSIG = 1
"""From linux/prctl.h: send this process a signal when its parent thread ends."""

_NODE_ID = "escrow"
_FATAL = ("error", "bwrap:", "nsenter:")

Stanza = Mapping[str, Mapping[str, Any]]
"""The value of ``seal`` in a configuration."""


class EscrowNode(EphemeralNode):
    """A node that can restart with another seal.

    Args:
        directory: Directory for the files of this node.
        binary: Path or name of the vault binary.
        environ: Complete environment of the Vault process.
        timeout: Maximum time to wait for the node to reach a state, in seconds.
        extra_config: HCL for a second configuration file.
        sandbox: A sandbox in `directory`.
    """

    _transient = VaultUnreachableError

    def __init__(
        self,
        directory: Path,
        binary: str,
        environ: Mapping[str, str],
        timeout: float,
        extra_config: str,
        sandbox: Sandbox,
    ) -> None:
        super().__init__(directory, timeout, sandbox.create_socket)
        self._binary, self._extra_config, self._sandbox = binary, extra_config, sandbox
        self._environ = {**environ, "HOME": sandbox.home, "TMPDIR": sandbox.home}
        # Proxies set in the environment must not be used for loopback.
        self._connection = Connection(
            f"http://{LOOPBACK}:{self._port}", proxies={}, retries=0, connect=self._open_socket
        )

    def __enter__(self) -> EscrowNode:
        return self

    def __exit__(self, _kind: object, error: Optional[BaseException], _trace: object) -> None:
        self.kill()
        # The log is deleted with the node, so add the cause from the log to the error message.
        if isinstance(error, (EscrowError, VaultError)) and (found := find_cause(self._read_log()))["cause"]:
            error.args = (f"{error} {found['cause']} Log of the ephemeral node on this host: '{found['line']}'.",)
        discard_tree(self.directory)

    def client(self, token: Optional[str] = None) -> VaultClient:
        """Return a client for this node."""
        return VaultClient(self._connection, token)

    def start(self, seal: Stanza) -> None:
        """Start Vault with this seal stanza (none if empty) and wait for its API. Raise EscrowError if it fails."""
        listener = {"tls_disable": True, "http_read_timeout": f"{self.timeout:.0f}s"}
        configs = {"vault.json": self._build_config(_NODE_ID, self._sandbox.home, listener, seal)}
        if self._extra_config:
            configs["extra.hcl"] = self._extra_config.encode()
        parent = os.getpid()

        def die_with_parent() -> None:
            ctypes.CDLL(None).prctl(_PR_SET_PDEATHSIG, int(signal.SIGKILL))
            if os.getppid() != parent:
                os._exit(1)

        try:
            command, handles = self._sandbox.build_command(self._find_binary(), configs)
            self._launch(command, env=self._environ, cwd=self.directory, preexec_fn=die_with_parent, pass_fds=handles)
        except OSError as error:
            raise self._make_binary_error(explain(error)) from error
        self._wait("respond", lambda: self._read_health().reachable)

    def load(self, snapshot: Path, sha256: str, seal: Stanza, timeout: float) -> None:
        """Give the new node the data of a verified snapshot, and leave the node stopped. `timeout` is for an upload."""
        if accepts_written_data(self._sandbox, self._find_binary()):
            write_data(self._sandbox, snapshot, sha256, self.as_member(_NODE_ID))
            if seal:
                self._check_seal(seal)
        else:
            self._upload(snapshot, sha256, seal, timeout)
        self.stop()

    def _check_seal(self, seal: Stanza) -> None:
        """Start with the KMS, because a migration would report its failure as a wrong key share."""
        self.start(seal)
        self._wait("unseal", lambda: not self._read_health().sealed or SEAL_FAILURE in self._read_log())
        if self._read_health().sealed:
            raise self._error("cannot decrypt the snapshot with its seal")
        self.wait_active()

    def _upload(self, snapshot: Path, sha256: str, seal: Stanza, timeout: float) -> None:
        self.start(seal)
        keys = operator.initialize(self.client(), 1, 1)
        if not seal:
            operator.unseal(self.client(), keys["unseal_keys_b64"])
        self.wait_active()
        restore(self.client(str(keys["root_token"])), snapshot, True, timeout, timeout, sha256=sha256)
        if seal:
            self.wait_active()

    def _find_binary(self) -> str:
        if not (path := find_installed(self._binary, path=self._environ.get("PATH"))):
            raise self._make_binary_error(os.strerror(errno.ENOENT))
        return os.path.realpath(path)

    def _make_binary_error(self, reason: str) -> EscrowError:
        return EscrowError(
            f"Cannot run {self._binary}: {reason}. Install Vault on this host, or set vault_binary to the path of the "
            "binary (playbook variable vault_escrow_binary)."
        )

    def wait_active(self) -> None:
        """Wait until the node is active, and until its audit devices can log."""
        super().wait_active()
        self._unblock_audit(self.client(), self._sandbox)

    def log_tail(self) -> str:
        """Return the last warnings and errors of Vault's log, without recognized secrets."""
        lines = self._read_log().splitlines()
        problems = [line for line in lines if "[ERROR]" in line or "[WARN]" in line or line.lower().startswith(_FATAL)]
        return " / ".join(map(hide_in_server_error, (problems or lines)[-4:])) or "(nothing)"

    def _read_health(self) -> NodeHealth:
        return read_health(self.client())

    def _error(self, problem: str) -> CustodesError:
        return EscrowError(f"The ephemeral Vault node {problem}. Its log ends with: {self.log_tail()}")


@dataclass
class Steps:
    """The completed steps and their durations in seconds."""

    completed: list[dict[str, Any]] = field(default_factory=list)
    monotonic: Callable[[], float] = time.monotonic

    @contextmanager
    def step(self, name: str) -> Iterator[None]:
        """Measure a step. Prefix the message of an EscrowError with the name of the step."""
        start_time = self.monotonic()
        try:
            yield
        except EscrowError as error:
            error.args = (f"{name}: {error}",)
            raise
        self.completed.append({"name": name, "seconds": round(self.monotonic() - start_time, 1)})


def migrate(
    node: EscrowNode,
    seal: Stanza,
    source: Path,
    shares: Sequence[str],
    dest: Path,
    timeout: float,
    steps: Steps,
    sha256: str,
) -> tuple[SnapshotInfo, Manifest]:
    """Restore `source` on the node, migrate the seal to Shamir, and write a new snapshot to `dest`.

    Args:
        node: New node without data.
        seal: Seal stanza of the source cluster, as in Vault's configuration.
        source: Snapshot to restore.
        shares: Recovery key shares of the source cluster.
        dest: File for the new snapshot.
        timeout: Timeout for a restore or a snapshot, in seconds.
        steps: Completed steps. This function appends the steps that it runs.
        sha256: Checksum of the verified `source`.

    Returns:
        The metadata of the new snapshot, and its manifest.

    Raises:
        EscrowError, VaultError, SnapshotError, FileError: A step has failed.
    """
    with steps.step("Restore the snapshot on an ephemeral node"):
        node.load(source, sha256, seal, timeout)
    with steps.step("Migrate the seal to Shamir"):
        node.start({name: {**stanza, "disabled": "true"} for name, stanza in seal.items()})
        _unseal(node, shares, migrate_seal=True)
        kind = seal_type(operator.seal_status(node.client()))
        if kind != "shamir":
            raise EscrowError(
                f"Vault accepted the recovery keys, but its seal type is still '{kind or 'auto-unseal'}'. Its log ends "
                f"with: {node.log_tail()}"
            )
    with steps.step("Take the escrow snapshot"):
        client = node.client(generate_root(node.client(), shares))
        client = node.client(_create_short_lived_token(client))
        snapshot = take_snapshot(client, dest, timeout)
    return snapshot.info, snapshot.manifest


def _create_short_lived_token(root: VaultClient) -> str:
    """Return a root token that expires (even in copies of the snapshot), and revoke the current root token."""
    response = root.request("POST", "auth/token/create-orphan", json={"policies": ["root"], "ttl": TOKEN_TTL})
    operator.revoke(root)
    return str(response["auth"]["client_token"])


def verify_escrow(
    node: EscrowNode, snapshot: Path, shares: Sequence[str], canaries: Sequence[str], timeout: float, steps: Steps
) -> list[dict[str, Any]]:
    """Restore the escrow snapshot on a node without a seal stanza, unseal the node, and read the canaries.

    Args:
        node: New node without data. Its environment has no KMS credentials.
        snapshot: The escrow snapshot.
        shares: Recovery key shares of the source cluster.
        canaries: KV paths to read.
        timeout: Timeout for the restore, in seconds.
        steps: Completed steps. This function appends the steps that it runs.

    Returns:
        ``path``, ``readable`` and ``fields`` of every canary.

    Raises:
        EscrowError: The node does not unseal, or a canary is not readable.
        VaultError, SnapshotError: The restore has failed.
    """
    with steps.step("Restore the escrow snapshot on a second node without the KMS"):
        node.load(snapshot, verify_file(snapshot).sha256, {}, timeout)
        node.start({})
        _unseal(node, shares, migrate_seal=False)
    with steps.step("Read the canaries of the escrow snapshot"):
        client = node.client(generate_root(node.client(), shares))
        results = [check_secret(client, path) for path in canaries]
        operator.revoke(client)
    unreadable = [str(result.problem) for result in results if not result.readable]
    if unreadable:
        raise EscrowError(f"The escrow snapshot was unsealed, but not every canary is readable: {' '.join(unreadable)}")
    return [{name: asdict(result)[name] for name in ("path", "readable", "fields")} for result in results]


def _unseal(node: EscrowNode, shares: Sequence[str], migrate_seal: bool) -> None:
    status = operator.unseal(node.client(), shares, migrate=migrate_seal)
    if status.get("sealed") and status.get("progress"):
        raise EscrowError(
            f"{len(shares)} key shares were given, but {status.get('t')} are needed. Provide enough of the source "
            "cluster's recovery key shares to meet its threshold."
        )
    node.wait_active()
