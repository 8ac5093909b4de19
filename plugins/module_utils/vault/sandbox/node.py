# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""An ephemeral node. Restore a snapshot on an isolated one, unseal it, hand out a client, and destroy it all.

Like its origin, a restored copy revokes expired leases and writes to its audit devices. Vault has no option to turn
that off, so the copy runs in a sandbox that lets it reach only its KMS.
The seal's configuration is only in memory, and core dumps are off.
"""

from __future__ import annotations

import json
import os
import re
import signal
import socket
import subprocess
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple, Optional, TypeVar

from ...base.disk.files import explain
from ...base.disk.paths import make_directory, open_file, open_for_reading, remove_file
from ...base.errors import (
    Code,
    ContentError,
    CustodesError,
    NodeStartError,
    RestoredNodeError,
    VaultApiError,
    VaultAuthError,
    VaultError,
)
from ...base.host.programs import find_installed
from ...base.waiting import attempts
from ...vault_api import products
from ...vault_api.client import VaultClient
from ...vault_api.configuration import Configuration
from ...vault_api.connection import Connection
from ...vault_api.login import auth
from ...vault_api.login.generate_root import generate_root
from ...vault_api.login.key_shares import check_key_shares, is_refusal, iter_choices
from ...vault_api.nodes import operator
from ...vault_api.nodes.health import NodeHealth, read_health
from ...vault_api.products import OPENBAO
from ...vault_api.seal import Seal
from ...vault_api.server_log import find_cause, hide_in_server_error
from ..backup.download import SNAPSHOT_API
from ..catalog.fetch import FetchResult
from ..snapshot.archive import SnapshotInfo
from ..snapshot.chosen import ChosenSnapshot, describe_content
from ..snapshot.database import Member
from ..snapshot.manifest import Manifest, known_dependencies, known_product
from ..snapshot.passport import Passport, get_passport
from .audit_targets import find_failed_targets
from .bubblewrap import Sandbox, list_needed_paths
from .node_options import SEAL_TYPES, NodeOptions
from .workspace import check_resources, remove_directory
from .written_data import write_data

CLIENT_ADDRESS = "192.0.2.1"
"""The address from which the node sees all requests. No real client has it (RFC 5737), so a login that is bound to
this address works on a restored node, but not on the origin."""
SEAL_FAILURE = "failed to unseal core"
"""A server logs this each time its auto-unseal fails. That includes the time before its initialization."""

_Result = TypeVar("_Result")
_NODE_ID = "restored"
_LOG_BYTES = 2**20
_NEW_TARGET_SECONDS = 15.0
"""Time for the server to use a new audit target. Go reads /etc/hosts again after five seconds."""
_DAMAGED_TABLE = (
    r"\[ERROR\] core: .*failed to (?:read|load|decompress).{0,40}(?:mount|auth|audit) table.*decryption failed"
)
_HOPELESS = rf"{_DAMAGED_TABLE}|{SEAL_FAILURE}|post-unseal setup failed"


class Restored(NamedTuple):
    """A running node: a client, the snapshot, and the duration of each step in seconds.

    The client is logged in if the options have a login or key shares. `restart` takes a program, or "" for the same,
    and the seconds to wait for it. It runs that program on the node's data, and raises RestoredNodeError.
    """

    client: VaultClient
    snapshot: FetchResult
    seconds: dict[str, float]
    restart: Callable[[str, float], None]


class EphemeralNode:
    """The process of a single Vault node on 127.0.0.1. A subclass decides how clients reach it, and words its errors.

    Args:
        directory: existing directory for the log.
        timeout: maximum time to wait for the node to reach a state, in seconds.
        create_socket: returns a socket in the node's network.
    """

    def __init__(self, directory: Path, timeout: float, create_socket: Callable[[], socket.socket]) -> None:
        self.directory, self.timeout, self._log = directory, timeout, directory / "server.log"
        self._process: Optional[subprocess.Popen[bytes]] = None
        self._create_socket = create_socket
        with create_socket() as api, create_socket() as cluster:
            for probe in (api, cluster):
                probe.bind(("127.0.0.1", 0))
            self._port, self._cluster_port = api.getsockname()[1], cluster.getsockname()[1]

    def as_member(self, node_id: str) -> Member:
        """Return the node's entry in the list of Raft members."""
        return Member(node_id, f"127.0.0.1:{self._cluster_port}")

    def wait_active(self) -> None:
        """Wait until the node is active."""
        self._wait("become active", lambda: self._read_health().http_status == 200)

    def _unblock_audit(self, client: VaultClient, sandbox: Sandbox) -> None:
        """Provide the audit targets that the active node misses, until it serves requests."""
        deadline = 0.0
        while _fails_requests(client) and (targets := find_failed_targets(self._read_log())):
            if sandbox.provide(targets):
                deadline = time.monotonic() + _NEW_TARGET_SECONDS
            if sandbox.needs_restart or time.monotonic() > deadline:
                raise self._error("refuses every request")
            time.sleep(0.5)

    def kill(self) -> None:
        """Send SIGKILL to Vault and its child processes."""
        if self._process is None:
            return
        if self._process.poll() is None:
            with suppress(ProcessLookupError):
                os.killpg(self._process.pid, signal.SIGKILL)
            self._process.wait()
        # The kernel ends the processes in a sandbox a moment after bwrap. They must not write to removed files.
        with suppress(OSError):
            for _attempt in attempts(10, 0.02):
                self._open_socket(1).close()

    def _open_socket(self, timeout: float) -> socket.socket:
        connection = self._create_socket()
        try:
            connection.settimeout(timeout)
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            connection.connect(("127.0.0.1", self._port))
        except OSError:
            connection.close()
            raise
        return connection

    def _read_health(self) -> NodeHealth:
        raise NotImplementedError

    def _error(self, problem: str) -> CustodesError:
        """Return the error for a problem such as "exited"."""
        raise NotImplementedError

    def _is_hopeless(self) -> bool:
        return False

    def _build_config(self, node_id: str, data: str, listener: Mapping[str, Any], seal: Mapping[str, Any]) -> bytes:
        """Return the configuration. `data` is the Raft directory, and `seal` is empty for a Shamir seal."""
        address, cluster_address = f"127.0.0.1:{self._port}", f"127.0.0.1:{self._cluster_port}"
        tcp = {"address": address, "cluster_address": cluster_address, **listener}
        config = {
            "api_addr": f"{'http' if listener.get('tls_disable') else 'https'}://{address}",
            "cluster_addr": f"https://{cluster_address}",
            "disable_mlock": True,
            # To generate a root token from key shares, Vault 2 needs this option, and OpenBao 2.5.3 needs the listener
            # option below. Other versions only log that the options are unknown.
            "enable_unauthenticated_access": ["generate-root"],
            "listener": {"tcp": {**tcp, "disable_unauthed_generate_root_endpoints": False}},
            "storage": {"raft": {"path": data, "node_id": node_id, "performance_multiplier": "1"}},
            **({"seal": dict(seal)} if seal else {}),
        }
        return json.dumps(config).encode()

    def _launch(self, command: Sequence[str], **options: Any) -> None:
        """Start the server with these options of Popen. Raises OSError."""
        with os.fdopen(open_file(self._log, os.O_WRONLY | os.O_APPEND | os.O_CREAT), "ab") as log:
            # pylint: disable-next=ansible-bad-function
            self._process = subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True, **options
            )

    def _wait(self, action: str, condition: Callable[[], bool]) -> None:
        for _attempt in attempts(self.timeout, 0.1):
            if self._process is None or self._process.poll() is not None:
                raise self._error("exited")
            with suppress(VaultError):
                if condition():
                    return
            if self._is_hopeless():
                raise self._error(f"cannot {action}")
        raise self._error(f"did not {action} within {self.timeout:g} s")

    def _read_log(self) -> str:
        with suppress(FileNotFoundError), open_for_reading(self._log, own=True) as file:
            return file.read(_LOG_BYTES).decode(errors="replace")
        return ""


def _fails_requests(client: VaultClient) -> bool:
    """Send a request that needs no token. Unlike the health check, it must pass the audit devices."""
    try:
        client.request("GET", "sys/internal/ui/mounts")
    except VaultError as error:
        return isinstance(error, VaultApiError) and error.status in (429, 500)
    return False


@contextmanager
def restored_node(
    options: NodeOptions, snapshot: FetchResult, environ: Mapping[str, str], directory: Path | None = None
) -> Iterator[Restored]:
    """Run a node during the block. `snapshot` was downloaded into a `workspace`.

    Args:
        directory: an existing directory for the node's files. The default is that of the snapshot.

    Raises:
        ContentError: the snapshot cannot be restored anywhere.
        NodeStartError: even an empty node does not start.
        RestoredNodeError: any other cause. The message ends with the errors in the server's log.
    """
    info, manifest = snapshot.info, snapshot.manifest or {}
    directory = directory or snapshot.path.parent
    if info is None:
        raise RestoredNodeError(f"{snapshot.path} was not verified.")
    _check_seal(info, options, snapshot.copy.entry.name)
    check_resources(directory, info.state_size)
    seal = options.get_seal(info.passport, environ)
    with open_node(options, seal, manifest, directory) as node, ExitStack() as stack:
        # A second attempt needs the disk space.
        stack.callback(node.discard_data)
        node.load(snapshot.path, describe_content(info), snapshot.title)
        node.run_step("log in", node.log_in)
        # The copy would enforce the rate limits of its origin. The login may lack the permission to remove them.
        for quota in info.passport["quotas"]:
            with suppress(VaultError):
                node.client.request("DELETE", f"sys/quotas/rate-limit/{quota}")
        yield Restored(node.client, snapshot, node.seconds, node.restart)


@contextmanager
def open_node(options: NodeOptions, seal: Seal, manifest: Manifest, directory: Path) -> Iterator[IsolatedNode]:
    """Yield a node for the snapshot with this manifest, which is not started yet. Raises RestoredNodeError."""
    binary = find_program(choose_binary(options, manifest))
    paths = [*options.read_only_paths, *list_needed_paths(seal, options.extra_config)]
    with ExitStack() as stack:
        sandbox = Sandbox(stack, directory, options.list_allowed(seal), paths, seal.get_proxy)
        devices = known_dependencies(manifest)["audit_devices"] or []
        sandbox.discard_audit_logs([*Configuration.parse(options.extra_config).audit_devices.values(), *devices])
        node = IsolatedNode(sandbox, directory, options, seal, binary)
        stack.callback(node.kill)
        yield node


def generate_node_root(client: VaultClient, shares: Sequence[str]) -> str:
    """Return a root token of an isolated node. Shares from before or after a rekey may be among these."""
    return _use_fitting_shares(generate_root, client, shares)


def _use_fitting_shares(
    use: Callable[[VaultClient, Sequence[str]], _Result], client: VaultClient, shares: Sequence[str]
) -> _Result:
    """A server combines the first shares that it gets, and only it can test recovery key shares."""
    threshold = operator.seal_status(client).get("t") or len(shares)
    *earlier, last = list(iter_choices(shares, threshold)) or [shares]
    for choice in earlier:
        try:
            return use(client, choice)
        except CustodesError as error:
            if not is_refusal(error):
                raise
    return use(client, last)


def find_program(name: str) -> str:
    """Return the real path of a server's program. Raises RestoredNodeError."""
    if not (path := find_installed(name)):
        raise RestoredNodeError(f"Cannot find {name}. Nothing was started. Install it, or set vault_binary.")
    return os.path.realpath(path)


def choose_binary(options: NodeOptions, manifest: Manifest) -> str:
    """Return the path or the name of the server's program for a snapshot."""
    if options.vault_binary:
        return options.vault_binary
    has_only_openbao = not find_installed("vault") and find_installed("bao")
    return "bao" if known_product(manifest) == OPENBAO or (has_only_openbao and not manifest) else "vault"


def _check_seal(info: SnapshotInfo, options: NodeOptions, name: str) -> None:
    seal_type, threshold = str(info.passport["seal_type"]), info.passport["threshold"]
    if seal_type == "shamir" or not options.restored_role_id:
        check_key_shares(options.key_shares)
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


class IsolatedNode(EphemeralNode):
    """A node in a sandbox, from `open_node`. Its methods raise CustodesError.

    Attributes:
        client: for the namespace of the options.
        admin: for the root namespace.
        seconds: the duration of each step.
    """

    _started_on_data = False
    _is_migrating = False
    _title = "the snapshot"

    def __init__(self, sandbox: Sandbox, directory: Path, options: NodeOptions, seal: Seal, binary: str) -> None:
        super().__init__(directory, options.restore_timeout, sandbox.create_socket)
        self._sandbox, self._options, self._seal, self._binary = sandbox, options, seal, binary
        self.seconds: dict[str, float] = {}
        url = f"http://127.0.0.1:{self._port}"
        self.client = VaultClient(Connection(url, namespace=options.namespace or None, connect=self._connect))
        self.admin = VaultClient(Connection(url, timeout=options.restore_timeout, retries=0, connect=self._connect))

    def _connect(self, timeout: float) -> socket.socket:
        connection = self._open_socket(timeout)
        try:
            # Source: HAProxy's description of the PROXY protocol, version 1.
            connection.sendall(f"PROXY TCP4 {CLIENT_ADDRESS} 127.0.0.1 1 {self._port}\r\n".encode())
        except OSError:
            connection.close()
            raise
        return connection

    def load(self, path: Path, content: ChosenSnapshot, title: str) -> None:
        """Start the node with the data of a verified snapshot, and unseal it. For the errors, see `restored_node`."""
        self._title = title
        method, member = self._options.method, self.as_member(_NODE_ID)
        if method != "api":
            self.run_step("restore", lambda: write_data(self._sandbox, path, content["sha256"], member))
            try:
                self.run_step("unseal", self._start_on_data)
                return
            except RestoredNodeError as error:
                if method == "write" or is_refusal(error):
                    raise
            # The format of the written file is internal, so only the server's own restore can judge the snapshot.
            self.discard_data()
        self.run_step("start", partial(self.start_empty, get_passport(content)))
        self.run_step("restore", lambda: self._upload(path, content["index"]))
        self.run_step("unseal", self._unseal)

    def migrate_to_shamir(self) -> None:
        """Replace the auto-unseal of a loaded node. Its recovery key shares become the unseal key shares."""
        self.kill()
        remove_file(self._log)
        self._is_migrating = True
        self._run({name: {**stanza, "disabled": "true"} for name, stanza in self._seal.stanza.items()})
        self._send_shares()
        self.wait_active()
        self._unblock_audit(self.admin, self._sandbox)
        if (kind := products.seal_type(operator.seal_status(self.admin))) != "shamir":
            raise RestoredNodeError(f"The node accepted the shares, but its seal is still {kind or 'an auto-unseal'}.")

    def _run(self, stanza: Mapping[str, Any]) -> None:
        options, seal = self._options, self._seal
        home, timeout = self._sandbox.home, f"{options.restore_timeout:.0f}s"
        listener = {
            "tls_disable": True,
            "proxy_protocol_behavior": "use_always",
            "http_read_timeout": timeout,
            "max_request_duration": timeout,
        }
        configs = {"node.json": self._build_config(_NODE_ID, home, listener, stanza)}
        configs.update({"raw.json": b'{"raw_storage_endpoint": true}'} if options.opens_storage else {})
        configs.update({"extra.hcl": options.extra_config.encode()} if options.extra_config else {})
        command, handles = self._sandbox.build_command(self._binary, configs)
        inherited = {**seal.node_environment, "PATH": os.environ.get("PATH", os.defpath), "HOME": home, "TMPDIR": home}
        try:
            self._launch(command, env=inherited, pass_fds=handles)
        except OSError as error:
            raise RestoredNodeError(f"Cannot run {command[0]}: {explain(error)}.") from error
        self._wait("respond", lambda: self._read_health().reachable)

    def restart(self, program: str, timeout: float) -> None:
        """Run a program on the data of the node, and wait for it for this many seconds."""
        # In a sandbox, SIGTERM reaches only bubblewrap. Raft survives a kill.
        self.kill()
        remove_file(self._log)
        self.timeout = timeout
        try:
            self._binary = find_program(program or self._binary)
            self._start_on_data()
        except CustodesError as error:
            raise self.explain(str(error)) from error

    def run_step(self, name: str, action: Callable[[], object]) -> None:
        """Run a step, and add the end of the log to its error."""
        started = time.monotonic()
        try:
            self._run_with_audit_targets(action)
        except CustodesError as error:
            failure = self.explain(f"Cannot use {self._title}: the step '{name}' failed: {error}")
            raise (NodeStartError(str(failure)) if name == "start" else failure) from error
        self.seconds[name] = round(time.monotonic() - started, 1)

    def _run_with_audit_targets(self, action: Callable[[], object]) -> None:
        """If the action fails for lack of an audit target that needs a new mount, restart the node with that mount."""
        try:
            action()
        except CustodesError:
            self._sandbox.provide(find_failed_targets(self._read_log()))
            if not self._sandbox.needs_restart or self._is_migrating:
                raise
            self.restart(self._binary, self.timeout)

    def _start_on_data(self) -> None:
        self._started_on_data = True
        self._run(self._seal.stanza)
        if self._seal.type != "shamir":
            self.wait_active()
        elif self._read_health().initialized is False:
            # Otherwise, the key shares would get the blame.
            raise RestoredNodeError("The node does not find its data.")
        self._unseal()

    def discard_data(self) -> None:
        """Stop the node, and delete its data and its log."""
        self.kill()
        remove_file(self._log)
        remove_directory(self._sandbox.data_directory)
        make_directory(self._sandbox.data_directory)

    def start_empty(self, passport: Passport) -> dict[str, Any]:
        """Start and initialize a node without data. Return its keys."""
        self._started_on_data = False
        self._run(self._seal.stanza)
        # After the restore, the server still expects the number of key shares with which it was initialized.
        keys = operator.initialize(self.admin, passport["shares"] or 1, passport["threshold"] or 1)
        if self._seal.type == "shamir":
            operator.unseal(self.admin, keys["unseal_keys_b64"])
        self.admin.token = keys["root_token"]
        self.wait_active()
        return keys

    def _upload(self, path: Path, index: int) -> None:
        before = self._read_health()
        with open_for_reading(path, own=True) as file:
            self.admin.upload(f"{SNAPSHOT_API}-force", file, self._options.restore_timeout)
        self.admin.token = None

        def has_loaded() -> bool:
            # The request returns before the node loads the snapshot, which gets a Raft index above all others.
            health = self._read_health()
            is_newer = (health.raft_applied_index or 0) > max(before.raft_applied_index or 0, index - 1)
            return bool(health.sealed or (health.http_status == 200 and is_newer and self._has_new_data()))

        self._wait("load the snapshot", has_loaded)

    def _has_new_data(self) -> bool:
        return "post-unseal setup complete" in self._read_log().partition("applying snapshot")[2]

    def _unseal(self) -> None:
        if self._read_health().sealed:
            if (kind := self._seal.type) != "shamir":
                raise RestoredNodeError(f"The node sealed itself. Check that the {kind} seal has the right key.")
            self._send_shares()
        self.wait_active()
        self._unblock_audit(self.admin, self._sandbox)

    def _send_shares(self) -> None:
        shares, unseal = self._options.key_shares, partial(operator.unseal, migrate=self._is_migrating, reset=True)
        status = _use_fitting_shares(unseal, self.admin, shares)
        if status.get("sealed") and status.get("progress"):
            raise RestoredNodeError(f"The node needs {status.get('t')} key shares, and got {len(shares)}.")

    def log_in(self) -> None:
        """Give `client` the token of the AppRole, or else a root token from the key shares, if there are any."""
        options = self._options
        if options.restored_role_id:
            login = {"role_id": options.restored_role_id, "secret_id": options.restored_secret_id}
            try:
                method = {"auth_method": "approle", "mount_point": options.restored_mount_point}
                return auth.authenticate(self.client, {**method, **login}, {})
            except VaultAuthError as error:
                if not options.key_shares and error.cause is Code.ADDRESS_REFUSED:
                    raise VaultAuthError(
                        f"The node refused the AppRole {options.restored_role_id}, which must accept the address "
                        f"{CLIENT_ADDRESS}. To log in without an AppRole, use key shares. {error}"
                    ) from error
                if not options.key_shares:
                    raise VaultAuthError(
                        f"The node refused the AppRole {options.restored_role_id}. Its secret ID must be older than "
                        f"the snapshot, must not have expired, and must accept the address {CLIENT_ADDRESS}. To log in "
                        f"without an AppRole, use key shares. The response was: {error.__cause__ or error}"
                    ) from error
        if options.key_shares:
            self.client.token = generate_node_root(self.admin, options.key_shares)
        return None

    def _read_health(self) -> NodeHealth:
        return read_health(self.admin)

    def _error(self, problem: str) -> CustodesError:
        message = f"The node {problem}."
        if SEAL_FAILURE in self._read_log_of_data() and not self._is_migrating:
            message += " Check that the seal has the right key, and may decrypt with it."
        if targets := ", ".join(map(str, find_failed_targets(self._read_log()))):
            message += (
                f" An audit device of the snapshot could not log to {targets:.400}. Give the cluster an audit device "
                "that logs to an ordinary file, and use a later snapshot."
            )
        return RestoredNodeError(message)

    def _is_hopeless(self) -> bool:
        # The server would repeat such a failed attempt forever.
        # Before a migration, it logs SEAL_FAILURE although nothing is wrong.
        return not self._is_migrating and bool(re.search(_HOPELESS, self._read_log_of_data()))

    def _read_log_of_data(self) -> str:
        """Return the log since the node has the data of the snapshot."""
        log = self._read_log()
        return log if self._started_on_data else log.partition("applying snapshot")[2]

    def explain(self, message: str) -> RestoredNodeError:
        """Return the error for a failed step, with the end of the log, which is removed with the node."""
        log = self._read_log()
        lines = [line for line in log.splitlines() if re.search(r"\[ERROR\]|^[Ee]rror|^(?:bwrap|nsenter):", line)]
        lines += [line for line in self._read_log_of_data().splitlines() if SEAL_FAILURE in line][-1:]
        tail = " / ".join(hide_in_server_error(line)[:400] for line in lines[-3:])
        if advice := find_cause(log)["cause"]:
            message += f" {advice}"
        kind = ContentError if re.search(_DAMAGED_TABLE, log) else RestoredNodeError
        return kind(f"{message} The live cluster was not changed.{tail and f' The node logged: {tail}'}")
