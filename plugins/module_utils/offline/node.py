# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""An ephemeral node: restore a snapshot on an isolated server, unseal it, hand out a client, and destroy it all.

Like its origin, a restored copy revokes expired leases and writes to its audit devices. Vault has no option to turn
that off, so the copy runs in a sandbox that lets it reach only its KMS.
"""

from __future__ import annotations

import json
import os
import re
import shutil
import socket
import subprocess
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from datetime import datetime, timezone
from pathlib import Path
from typing import Any, NamedTuple, Union

from ..backup.download import SNAPSHOT_API
from ..backup.fetch import FetchResult, fetch
from ..base.errors import ContentError, CustodesError, RestoredNodeError, VaultAuthError, VaultError
from ..base.paths import open_file, open_for_reading, remove_file
from ..snapshot.archive import SnapshotInfo
from ..snapshot.manifest import known_dependencies, known_product
from ..snapshot.passport import Passport
from ..stores.base import Store
from ..vault import auth, operator
from ..vault.client import VaultClient
from ..vault.config_changes import read_stanzas
from ..vault.connection import Connection
from ..vault.generate_root import generate_root
from ..vault.health import read_health
from ..vault.products import OPENBAO
from ..vault.server_log import hide_in_server_error
from .node_options import SEAL_TYPES, NodeOptions
from .sandbox import NoSandbox, Sandbox
from .workspace import check_resources

CLIENT_ADDRESS = "192.0.2.1"
"""The address from which the node sees all requests. No real client has it (RFC 5737), so a login that is bound to
this address works on a restored node, but not on the origin."""
CANDIDATES = 3

_INHERITED = ("AWS_", "AZURE_", "GOOGLE_", "VAULT_LICENSE", "VAULT_TRANSIT_SEAL_", "SSL_CERT_")
_LOG_BYTES = 2**20
_DAMAGED_TABLE = (
    r"\[ERROR\] core: .*failed to (?:read|load|decompress).{0,40}(?:mount|auth|audit) table.*decryption failed"
)
_HOPELESS = rf"{_DAMAGED_TABLE}|failed to unseal core|post-unseal setup failed"


class Restored(NamedTuple):
    """A running node: a client that is logged in, the snapshot, and the duration of each step in seconds."""

    client: VaultClient
    snapshot: FetchResult
    seconds: dict[str, float]


def download(stores: Sequence[Store], name: str, directory: Path) -> FetchResult:
    """Download and verify a snapshot. For `name` see `fetch`. Raises SnapshotError and FileError."""
    return fetch(stores, name, directory / "restore.snap", CANDIDATES, datetime.now(timezone.utc))


@contextmanager
def restored_node(options: NodeOptions, snapshot: FetchResult, environ: Mapping[str, str]) -> Iterator[Restored]:
    """Run a node during the block. `snapshot` comes from `download` into a `workspace`, which holds the node's files.

    Raises:
        ContentError: the snapshot cannot be restored anywhere.
        RestoredNodeError: any other cause. The message ends with the errors in the server's log.
    """
    info, manifest, directory = snapshot.info, snapshot.manifest or {}, snapshot.path.parent
    if info is None:
        raise RestoredNodeError(f"{snapshot.path} was not verified.")
    seal_type = _check_seal(info, options, snapshot.copy.entry.name)
    binary = options.vault_binary or ("bao" if known_product(manifest) == OPENBAO else "vault")
    if not (path := shutil.which(binary)):
        raise RestoredNodeError(f"Cannot find {binary}. Nothing was started. Install it, or set vault_binary.")
    check_resources(directory, info.state_size)
    with ExitStack() as stack:
        sandbox: Union[Sandbox, NoSandbox] = (
            NoSandbox(stack, directory)
            if options.isolation_ensured_by
            else Sandbox(stack, directory, options.list_allowed(seal_type), options.read_only_paths)
        )
        devices = known_dependencies(manifest)["audit_devices"] or []
        sandbox.discard_audit_logs([*read_stanzas(options.extra_config).values(), *devices])
        node = _Node(sandbox, directory / "server.log", options)
        seconds: dict[str, float] = {}
        steps: dict[str, Callable[[], None]] = {
            "start": lambda: node.start(stack, os.path.realpath(path), info.passport, environ),
            "restore": lambda: node.restore(snapshot.path, info.index),
            "unseal": lambda: node.unseal(seal_type),
            "log in": node.log_in,
        }
        for step, run in steps.items():
            started = time.monotonic()
            try:
                run()
            except CustodesError as error:
                raise node.explain(
                    f"Cannot use {snapshot.copy.entry.name}: the step '{step}' failed: {error}"
                ) from error
            seconds[step] = round(time.monotonic() - started, 1)
        # The copy would enforce the rate limits of its origin. The login may lack the permission to remove them.
        for quota in info.passport["quotas"]:
            with suppress(VaultError):
                node.client.request("DELETE", f"sys/quotas/rate-limit/{quota}")
        yield Restored(node.client, snapshot, seconds)


def _check_seal(info: SnapshotInfo, options: NodeOptions, name: str) -> str:
    seal_type, threshold = str(info.passport["seal_type"]), info.passport["threshold"]
    problem = ""
    if seal_type == "shamir" and len(options.key_shares) < threshold:
        problem = f"it needs {threshold} unseal key shares, and key_shares has {len(options.key_shares)}"
    elif seal_type not in ("shamir", *SEAL_TYPES):
        problem = f"its seal type is {seal_type or 'unknown'!r:.40}, and only {', '.join(SEAL_TYPES)} are supported"
    elif seal_type != "shamir" and not (options.seal_options or options.seal_credentials):
        problem = (
            f"it has a {seal_type} seal, and seal_options is empty. Recovery key shares cannot unseal it. Set the "
            "options of the cluster's seal stanza, or use an escrow snapshot"
        )
    if problem:
        raise RestoredNodeError(f"Cannot unseal {name}: {problem}. Nothing was started.")
    return seal_type


class _Node:
    def __init__(self, sandbox: Union[Sandbox, NoSandbox], log: Path, options: NodeOptions) -> None:
        self._sandbox, self._log, self._options = sandbox, log, options
        with sandbox.create_socket() as api, sandbox.create_socket() as cluster:
            for probe in (api, cluster):
                probe.bind(("127.0.0.1", 0))
            self._port, self._cluster_port = api.getsockname()[1], cluster.getsockname()[1]
        url = f"http://127.0.0.1:{self._port}"
        self.client = VaultClient(Connection(url, namespace=options.namespace or None, connect=self._connect))
        self._admin = VaultClient(Connection(url, timeout=options.restore_timeout, retries=0, connect=self._connect))
        self._has_exited: Callable[[], bool] = lambda: False

    def _connect(self, timeout: float) -> socket.socket:
        connection = self._sandbox.create_socket()
        try:
            connection.settimeout(timeout)
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            connection.connect(("127.0.0.1", self._port))
            # Source: HAProxy's description of the PROXY protocol, version 1.
            connection.sendall(f"PROXY TCP4 {CLIENT_ADDRESS} 127.0.0.1 1 {self._port}\r\n".encode())
        except OSError:
            connection.close()
            raise
        return connection

    def start(self, stack: ExitStack, binary: str, passport: Passport, environ: Mapping[str, str]) -> None:
        options, seal_type = self._options, passport["seal_type"]
        configs = {"node.json": json.dumps(self._build_config(seal_type)).encode()}
        configs.update({"extra.hcl": options.extra_config.encode()} if options.extra_config else {})
        command, handles = self._sandbox.build_command(binary, configs)
        inherited = {name: value for name, value in environ.items() if name.startswith(_INHERITED)}
        home = self._sandbox.home
        with os.fdopen(open_file(self._log, os.O_WRONLY | os.O_APPEND | os.O_CREAT), "ab") as log:
            try:
                # pylint: disable-next=ansible-bad-function
                process = subprocess.Popen(
                    command,
                    stdin=subprocess.DEVNULL,
                    stdout=log,
                    stderr=log,
                    env={**inherited, "PATH": environ.get("PATH", os.defpath), "HOME": home, "TMPDIR": home},
                    pass_fds=handles,
                    start_new_session=True,
                )
            except OSError as error:
                raise RestoredNodeError(f"Cannot run {command[0]}: {error.strerror}.") from error
        stack.callback(self._kill, process)
        self._has_exited = lambda: process.poll() is not None
        self._wait("respond", lambda: read_health(self._admin).reachable)
        # After the restore, the server still expects the number of key shares with which it was initialized.
        keys = operator.initialize(self._admin, passport["shares"] or 1, passport["threshold"] or 1)
        if seal_type == "shamir":
            operator.unseal(self._admin, keys["unseal_keys_b64"])
        self._admin.token = keys["root_token"]
        self._wait("become active", self._is_active)

    def _kill(self, process: subprocess.Popen[bytes]) -> None:
        process.kill()
        process.wait()
        # The kernel ends the processes in the sandbox a moment after bwrap. They must not write to removed files.
        deadline = time.monotonic() + 10
        with suppress(OSError):
            while time.monotonic() < deadline:
                self._connect(1).close()
                time.sleep(0.02)

    def restore(self, path: Path, index: int) -> None:
        before = read_health(self._admin)
        with open_for_reading(path, own=True) as file:
            self._admin.upload(f"{SNAPSHOT_API}-force", file, self._options.restore_timeout)
        self._admin.token = None
        remove_file(path)

        def has_loaded() -> bool:
            # The request returns before the node loads the snapshot, which gets a Raft index above all others.
            health = read_health(self._admin)
            is_newer = (health.raft_applied_index or 0) > max(before.raft_applied_index or 0, index - 1)
            return bool(health.sealed or (health.http_status == 200 and is_newer and self._has_new_data()))

        self._wait("load the snapshot", has_loaded)

    def _has_new_data(self) -> bool:
        return "post-unseal setup complete" in self._read_log().partition("applying snapshot")[2]

    def unseal(self, seal_type: str) -> None:
        if read_health(self._admin).sealed:
            if seal_type != "shamir":
                raise RestoredNodeError(f"The node sealed itself. Check that the {seal_type} seal has the right key.")
            if operator.unseal(self._admin, self._options.key_shares).get("progress"):
                raise RestoredNodeError("The node needs more key shares.")
        self._wait("become active", self._is_active)

    def log_in(self) -> None:
        options = self._options
        if options.restored_role_id:
            login = {"role_id": options.restored_role_id, "secret_id": options.restored_secret_id}
            try:
                method = {"auth_method": "approle", "mount_point": options.restored_mount_point}
                return auth.authenticate(self.client, {**method, **login}, {})
            except VaultAuthError as error:
                if not options.key_shares:
                    raise VaultAuthError(
                        f"The node refused the AppRole {options.restored_role_id}. Its secret ID must be older than "
                        f"the snapshot, must not have expired, and must accept the address {CLIENT_ADDRESS}. To log in "
                        f"without an AppRole, use key shares. The response was: {error.__cause__ or error}"
                    ) from error
        self.client.token = generate_root(self._admin, options.key_shares)
        return None

    def _is_active(self) -> bool:
        return read_health(self._admin).http_status == 200

    def _wait(self, action: str, condition: Callable[[], bool]) -> None:
        deadline = time.monotonic() + self._options.restore_timeout
        while not self._has_exited():
            with suppress(VaultError):
                if condition():
                    return
            # The server would repeat such a failed attempt forever.
            if re.search(_HOPELESS, self._read_log().partition("applying snapshot")[2]):
                raise RestoredNodeError(f"The node cannot {action}.")
            if time.monotonic() > deadline:
                raise RestoredNodeError(f"The node did not {action} within {self._options.restore_timeout:g} s.")
            time.sleep(0.1)
        raise RestoredNodeError("The server has exited.")

    def _read_log(self) -> str:
        with suppress(FileNotFoundError), open_for_reading(self._log, own=True) as file:
            return file.read(_LOG_BYTES).decode(errors="replace")
        return ""

    def explain(self, message: str) -> RestoredNodeError:
        """Return the error for a failed step, with the end of the log, which is removed with the node."""
        log = self._read_log()
        lines = [line for line in log.splitlines() if re.search(r"\[ERROR\]|^[Ee]rror|^(?:bwrap|nsenter):", line)]
        tail = " / ".join(hide_in_server_error(line)[:400] for line in lines[-3:])
        kind = ContentError if re.search(_DAMAGED_TABLE, log) else RestoredNodeError
        return kind(f"{message} The live cluster was not changed.{tail and f' The node logged: {tail}'}")

    def _build_config(self, seal_type: str) -> dict[str, Any]:
        options, timeout = self._options, f"{self._options.restore_timeout:.0f}s"
        address, cluster_address = f"127.0.0.1:{self._port}", f"127.0.0.1:{self._cluster_port}"
        listener = {
            "address": address,
            "cluster_address": cluster_address,
            "tls_disable": True,
            "proxy_protocol_behavior": "use_always",
            "http_read_timeout": timeout,
            "max_request_duration": timeout,
            # OpenBao needs this option to generate a root token from key shares, and Vault 2 the one below.
            "disable_unauthed_generate_root_endpoints": False,
        }
        seal = {seal_type: {**options.seal_options, **options.seal_credentials}}
        return {
            "api_addr": f"http://{address}",
            "cluster_addr": f"https://{cluster_address}",
            "disable_mlock": True,
            "enable_unauthenticated_access": ["generate-root"],
            "storage": {"raft": {"path": self._sandbox.home, "node_id": "restored", "performance_multiplier": "1"}},
            "listener": {"tcp": listener},
            **({} if seal_type == "shamir" else {"seal": seal}),
        }
