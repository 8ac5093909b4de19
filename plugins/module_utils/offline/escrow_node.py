# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ephemeral Vault nodes for an escrow snapshot: child processes on loopback that are removed with their data."""

from __future__ import annotations

import contextlib
import ctypes
import fcntl
import json
import os
import signal
import socket
import subprocess
import time
from collections.abc import Callable, Iterator, Mapping
from datetime import datetime, timezone
from pathlib import Path
from types import FrameType
from typing import Any, Optional

from ..base.directories import Directory, open_path
from ..base.errors import EscrowError, FileError, VaultError, VaultUnreachableError
from ..base.files import explain, new_file
from ..base.paths import discard_tree, make_directory, make_temporary_directory, open_file, remove_tree
from ..vault.client import VaultClient
from ..vault.connection import Connection
from ..vault.health import read_health
from ..vault.server_log import find_cause, hide_in_server_error
from .certificate import LOOPBACK, loopback_certificate

PREFIX = "custodes-escrow-"
STOP_GRACE_SECONDS = 30.0
"""Seconds to wait for Vault to stop after SIGTERM."""

_PR_SET_PDEATHSIG = 1
"""From linux/prctl.h: send this process a signal when its parent thread ends."""


@contextlib.contextmanager
def temporary_directory(parent: Path) -> Iterator[Path]:
    """Create a directory of mode 0700, and remove it when the block ends. After a SIGKILL, the next run removes it.

    During the block, SIGTERM and SIGHUP raise an exception, as Ctrl-C does.

    Raises:
        FileError: The directory cannot be created or removed.
    """
    try:
        with open_path(parent, protected=True) as parent_directory:
            for name in parent_directory.names():
                if name.startswith(PREFIX):
                    _remove_unless_in_use(parent_directory, name)
        directory = Path(make_temporary_directory(parent, PREFIX))
        lock = open_file(directory / "lock", os.O_RDWR | os.O_CREAT)
    except OSError as error:
        raise FileError(
            f"Cannot create a work directory in {parent}: {explain(error)}. Choose another directory."
        ) from error
    exit_signals = (signal.SIGTERM, signal.SIGHUP)
    previous_handlers = {number: signal.signal(number, _exit_on_signal) for number in exit_signals}
    try:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield directory
    finally:
        for number in exit_signals:
            signal.signal(number, signal.SIG_IGN)
        try:
            remove_tree(directory)
        except OSError as error:
            raise FileError(
                f"Cannot remove {directory}: {explain(error)}. It contains a copy of Vault's data: remove it now."
            ) from error
        finally:
            os.close(lock)
            for number, handler in previous_handlers.items():
                signal.signal(number, handler)


def _exit_on_signal(number: int, _frame: Optional[FrameType]) -> None:
    raise SystemExit(128 + number)


def _remove_unless_in_use(parent: Directory, name: str) -> None:
    """Remove a directory left by a killed run. Skip directories owned by other users, who control their content."""
    with contextlib.suppress(OSError), parent.open_subdirectory(name) as leftover:
        if leftover.status.st_uid == os.geteuid():
            with leftover.read("lock") as lock:
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
                parent.remove(name)


class EphemeralNode:
    """A single Vault node on 127.0.0.1, with mutual TLS.

    Args:
        directory: New directory for the files of this node. The constructor creates it.
        binary: Path or name of the vault binary.
        environ: Complete environment of the Vault process.
        timeout: Maximum time to wait for the node to reach a state, in seconds.
        extra_config: HCL for a second configuration file.
    """

    def __init__(
        self,
        directory: Path,
        binary: str,
        environ: Mapping[str, str],
        timeout: float,
        sleep: Callable[[float], None] = time.sleep,
        monotonic: Callable[[], float] = time.monotonic,
        extra_config: str = "",
    ) -> None:
        self._extra_config = extra_config
        self.directory, self.timeout = directory, timeout
        self._binary, self._environ = binary, {**environ, "HOME": str(directory)}
        self._sleep, self._monotonic = sleep, monotonic
        self._process: Optional[subprocess.Popen[bytes]] = None
        self._log = directory / "vault.log"
        make_directory(directory / "data")
        certificate, key = loopback_certificate(datetime.now(timezone.utc))
        self._write("ca.pem", certificate)
        self._write("key.pem", key)
        self._ports = _find_free_ports(2)

    def __enter__(self) -> EphemeralNode:
        return self

    def __exit__(self, _kind: object, error: Optional[BaseException], _trace: object) -> None:
        self.kill()
        # The log is deleted with the node, so add the cause from the log to the error message.
        if isinstance(error, (EscrowError, VaultError)) and self._log.exists():
            found = find_cause(self._log.read_text(errors="replace"))
            if found["cause"]:
                error.args = (f"{error} {found['cause']} Log of the ephemeral node on this host: '{found['line']}'.",)
        discard_tree(self.directory)

    @property
    def address(self) -> str:
        """Address of the node's API."""
        return f"https://{LOOPBACK}:{self._ports[0]}"

    def client(self, token: Optional[str] = None) -> VaultClient:
        """Return a client for this node."""
        certificate, key = str(self.directory / "ca.pem"), str(self.directory / "key.pem")
        # Proxies set in the environment must not be used for loopback.
        connection = Connection(self.address, certificate, client_cert=(certificate, key), proxies={}, retries=0)
        return VaultClient(connection, token)

    def start(self, seal: Mapping[str, Mapping[str, Any]]) -> None:
        """Start Vault with this seal stanza (none if empty) and wait for its API. Raise EscrowError if it fails."""
        self._write("vault.json", json.dumps(self._config(seal)).encode())
        command = [self._binary, "server", "-config", str(self.directory / "vault.json")]
        if self._extra_config:
            self._write("extra.hcl", self._extra_config.encode())
            command += ["-config", str(self.directory / "extra.hcl")]
        parent = os.getpid()

        def die_with_parent() -> None:
            ctypes.CDLL(None).prctl(_PR_SET_PDEATHSIG, int(signal.SIGKILL))
            if os.getppid() != parent:
                os._exit(1)

        with os.fdopen(open_file(self._log, os.O_WRONLY | os.O_APPEND | os.O_CREAT), "ab") as log:
            try:
                # pylint: disable-next=ansible-bad-function
                self._process = subprocess.Popen(
                    command,
                    stdin=subprocess.DEVNULL,
                    stdout=log,
                    stderr=subprocess.STDOUT,
                    env=self._environ,
                    cwd=self.directory,
                    start_new_session=True,
                    preexec_fn=die_with_parent,  # noqa: PLW1509
                )
            except OSError as error:
                raise EscrowError(
                    f"Cannot run {self._binary}: {explain(error)}. Install Vault on this host, or set vault_binary to "
                    "the path of the binary (playbook variable vault_escrow_binary)."
                ) from error
        self.wait("respond", lambda: read_health(self.client()).reachable)

    def wait_active(self) -> None:
        """Wait until the node is active. Raise EscrowError after the timeout."""
        self.wait("become active", lambda: read_health(self.client()).http_status == 200)

    def wait(self, expected_action: str, condition: Callable[[], bool]) -> None:
        """Wait until the condition is true. On timeout, raise EscrowError with the end of Vault's log."""
        deadline = self._monotonic() + self.timeout
        while True:
            exited = self._process is None or self._process.poll() is not None
            with contextlib.suppress(VaultUnreachableError):
                if not exited and condition():
                    return
            if exited or self._monotonic() >= deadline:
                reason = "exited" if exited else f"did not {expected_action} within {self.timeout:g} s"
                raise EscrowError(f"The ephemeral Vault node {reason}. Its log ends with: {self.log_tail()}")
            self._sleep(0.1)

    def stop(self) -> None:
        """Stop Vault and wait until the process has ended."""
        if self._process is not None:
            self._process.terminate()
            try:
                self._process.wait(STOP_GRACE_SECONDS)
            except subprocess.TimeoutExpired:
                self.kill()

    def kill(self) -> None:
        """Send SIGKILL to Vault and its child processes."""
        if self._process is not None and self._process.poll() is None:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self._process.pid, signal.SIGKILL)
            self._process.wait()

    def log_tail(self) -> str:
        """Return the last warnings and errors of Vault's log, without recognized secrets."""
        lines = self._log.read_text(errors="replace").splitlines() if self._log.exists() else []
        problem_lines = [
            line for line in lines if "[ERROR]" in line or "[WARN]" in line or line.lower().startswith("error")
        ]
        return " / ".join(map(hide_in_server_error, (problem_lines or lines)[-4:])) or "(nothing)"

    def _write(self, name: str, content: bytes) -> None:
        with new_file(self.directory / name, sync=False) as file:
            file.write(content)

    def _config(self, seal: Mapping[str, Mapping[str, Any]]) -> dict[str, Any]:
        port, cluster_port = self._ports
        return {
            "api_addr": self.address,
            "cluster_addr": f"https://{LOOPBACK}:{cluster_port}",
            "disable_mlock": True,
            # To generate a root token from key shares, Vault 2 needs this option, and OpenBao 2.5.3 needs the listener
            # option below. Other versions only log that the options are unknown. Allowing unauthenticated access is
            # safe, because the listener requires our client certificate.
            "enable_unauthenticated_access": ["generate-root"],
            "storage": {
                "raft": {"path": str(self.directory / "data"), "node_id": "escrow", "performance_multiplier": "1"}
            },
            "listener": {
                "tcp": {
                    "address": f"{LOOPBACK}:{port}",
                    "cluster_address": f"{LOOPBACK}:{cluster_port}",
                    "tls_cert_file": str(self.directory / "ca.pem"),
                    "tls_key_file": str(self.directory / "key.pem"),
                    # Otherwise, any local user could initialize the node, and use its root token to write our files.
                    "tls_require_and_verify_client_cert": True,
                    "tls_client_ca_file": str(self.directory / "ca.pem"),
                    "disable_unauthed_generate_root_endpoints": False,
                }
            },
            **({"seal": dict(seal)} if seal else {}),
        }


def _find_free_ports(count: int) -> list[int]:
    with contextlib.ExitStack() as stack:
        probes = [stack.enter_context(socket.socket()) for _unused in range(count)]
        for probe in probes:
            probe.bind((LOOPBACK, 0))
        return [probe.getsockname()[1] for probe in probes]
