# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Real Vault or OpenBao clusters on loopback, with raft storage, TLS, and a Shamir, KMS or static seal."""

from __future__ import annotations

import base64
import hashlib
import http.client
import json
import os
import shlex
import shutil
import ssl
import threading
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, closing, contextmanager, nullcontext
from functools import cached_property
from pathlib import Path
from typing import Any

import hvac
import requests
from requests.adapters import HTTPAdapter
from urllib3.util import create_urllib3_context

from .binaries import server
from .cloud import Moto
from .pki import FAST_CURVE, Authority, write_private
from .processes import LabError, Server, free_ports, wait_for

# The sys/health status codes of an available node: active, standby, performance standby.
_SERVING = (200, 429, 473)
_FAST_TIMINGS = {
    "performance_multiplier": "1",
    # By default, autopilot promotes new nodes only every 10 s.
    "autopilot_reconcile_interval": "1s",
    "autopilot_update_interval": "500ms",
}


def _autopilot_every(interval: str) -> dict[str, str]:
    """Return the settings that make both timers of autopilot expire together.

    Vault deadlocks if either timer expires while a restore stops autopilot (docs/reference/limitations.md). A single
    node needs no timer. A cluster needs them to promote its nodes, so there the deadlock only becomes unlikely.
    """
    return {"autopilot_reconcile_interval": interval, "autopilot_update_interval": interval}


class _FastAdapter(HTTPAdapter):
    """The default adapter with a cheap key exchange."""

    def init_poolmanager(self, *args: Any, **kwargs: Any) -> None:
        context = create_urllib3_context()
        context.set_ecdh_curve(FAST_CURVE)
        super().init_poolmanager(*args, **kwargs, ssl_context=context)


class VaultNode(Server):
    """One Vault server. It is ready when its API answers, sealed or not."""

    def __init__(self, name: str, directory: Path, binary: Path, ca_file: Path, env: dict[str, str]) -> None:
        # A recovery derives the API address of a member from this default distance.
        self.port, self.cluster_port = free_ports(2)
        self.address = f"https://127.0.0.1:{self.port}"
        self.data = directory / "data"
        self.config_file = directory / "vault.json"
        self.ca_file = ca_file
        command = [str(binary), "server", "-config", str(self.config_file)]
        super().__init__(name, command, directory, ready=lambda: self.health() is not None, env=env)

    def request(self, method: str, path: str, *, token: str = "", timeout: float = 30.0, **kwargs: Any) -> Any:
        """Send a request to this node without following redirects. Return the requests.Response with any status."""
        with self._create_session() as session:
            headers = {"X-Vault-Request": "true", **({"X-Vault-Token": token} if token else {})}
            return session.request(
                method,
                f"{self.address}/v1/{path}",
                headers=headers,
                allow_redirects=False,
                timeout=timeout,
                **kwargs,
            )

    def forwards(self) -> bool:
        """Return whether this standby is connected to the leader that it knows. Until then, it redirects requests."""
        return self.request("GET", "sys/internal/ui/mounts").status_code != 307

    def health(self) -> int | None:
        """Return the status of sys/health, or None if the node does not answer."""
        # Tests poll this, and `requests` would cost more CPU time than the handshake. Each call opens a new connection,
        # because a node can still answer on an old connection after it has closed its listener.
        address = self.address.removeprefix("https://")
        connection = http.client.HTTPSConnection(address, timeout=30, context=self._tls_context)
        try:
            with closing(connection):
                connection.request("GET", "/v1/sys/health", headers={"X-Vault-Request": "true"})
                response = connection.getresponse()
                response.read()
        except (OSError, http.client.HTTPException):
            return None
        return response.status

    def client(self, token: str | None = None) -> hvac.Client:
        """Return an hvac client of this node."""
        return hvac.Client(url=self.address, token=token or "", session=self._create_session())

    def _create_session(self) -> requests.Session:
        session = requests.Session()
        session.trust_env = False
        session.verify = str(self.ca_file)
        session.mount("https://", _FastAdapter())
        return session

    @cached_property
    def _tls_context(self) -> ssl.SSLContext:
        context = ssl.create_default_context(cafile=self.ca_file)
        context.set_ecdh_curve(FAST_CURVE)
        return context


class VaultCluster:
    """A cluster of Vault nodes. If `kms` is set, they unseal automatically. Otherwise, call `unseal_all`.

    Clusters with the same Moto share its key, like the old and the new cluster of a recovery, unless `key_id` is set.
    If the server does not support the `awskms` seal, it uses the `static` seal with the same key ID.
    """

    def __init__(
        self,
        directory: Path,
        authority: Authority,
        *,
        nodes: int = 3,
        kms: Moto | None = None,
        key_id: str | None = None,
        name: str = "vault",
    ) -> None:
        self.name = name
        self.directory = directory
        self.ca_file = authority.ca_file
        self.root_token = ""
        self.root_token_file = directory / "root-token"
        self.keys: list[str] = []
        self.threshold = 0
        self.auto_unseal = kms is not None
        self.server = server()
        env = kms.environment if kms else {}
        self.nodes = [
            VaultNode(f"{name}-{number}", directory / f"{name}-{number}", self.server.path, self.ca_file, env)
            for number in range(1, nodes + 1)
        ]
        self.seal = self._seal(kms, key_id or kms.key_id) if kms else {}
        for node in self.nodes:
            cert_file, key_file = authority.issue(node.name)
            node.directory.mkdir(mode=0o700, parents=True)
            config = self._config(node, cert_file, key_file, self.seal)
            write_private(node.config_file, json.dumps(config, indent=2).encode())

    @property
    def opens_generate_root(self):
        """Whether the configuration has to allow a root token from key shares, as Vault 1 does by default."""
        return self.server.product == "Vault" and not self.server.version.startswith("1.")

    @property
    def addresses(self) -> list[str]:
        """The API address of every node."""
        return [node.address for node in self.nodes]

    @property
    def seal_type(self) -> str:
        """The type of the seal that the cluster was created with."""
        return next(iter(self.seal), "shamir")

    def configure(self, **settings: Any) -> None:
        """Change top-level settings on every node, for its next start. None removes a setting."""
        for node in self.nodes:
            config = {**json.loads(node.config_file.read_text()), **settings}
            node.config_file.write_text(
                json.dumps({name: value for name, value in config.items() if value is not None})
            )

    def wipe_and_start_with_defaults(self) -> None:
        """Like `wipe_and_start`, with the server's default timings and standby reads, and retry_join on every node."""
        self.destroy()
        self.configure(disable_standby_reads=None)
        for node in self.nodes:
            config = json.loads(node.config_file.read_text())
            raft = config["storage"]["raft"]
            config["storage"]["raft"] = {name: raft[name] for name in raft if name not in _FAST_TIMINGS}
            node.config_file.write_text(json.dumps(config))
            node.data.mkdir(mode=0o700)
            node.launch()
        _run_in_parallel(self.nodes, VaultNode.wait_ready)

    def restart(self) -> None:
        """Stop all nodes, start them, and wait until they serve requests. This needs an auto-unseal."""
        self.stop()
        self.start()
        self.wait_ready_all()
        standbys = [node for node in self.nodes if node.health() != 200]
        wait_for("each standby forwards requests", lambda: all(node.forwards() for node in standbys))

    def start(self) -> None:
        """Start all stopped nodes simultaneously, and wait until their APIs answer."""
        with self._avoid_init_deadlock():
            for node in self.nodes:
                node.data.mkdir(mode=0o700, exist_ok=True)
                node.launch()
            _run_in_parallel(self.nodes, VaultNode.wait_ready)

    def start_for_manual_join(self) -> None:
        """Start the nodes without retry_join, which waits twice for 2 s. Then call `initialize` with `join`."""
        with _without_retry_join(self.nodes):
            self.start()

    def _avoid_init_deadlock(self) -> AbstractContextManager[None]:
        """Let the first node of an empty OpenBao cluster start without retry_join (docs/reference/limitations.md)."""
        if self.server.product == "Vault" or len(self.nodes) == 1 or any(node.data.exists() for node in self.nodes):
            return nullcontext()
        return _without_retry_join(self.nodes[:1])

    def command(self, node: VaultNode, verb: str) -> str:
        """Return a shell command that replaces ``systemctl stop vault`` (or ``start``) on the host of the node."""
        request_file = shlex.quote(str(node.directory / f"{verb}-order"))
        pipe = shlex.quote(str(self._wake_up_pipe))
        return f"touch {request_file}; echo >{pipe}; while [ -e {request_file} ]; do sleep 0.1; done"

    @cached_property
    def _wake_up_pipe(self) -> Path:
        """A named pipe that wakes up the thread that handles the requests from `command`."""
        pipe = self.directory / "orders"
        os.mkfifo(pipe, 0o600)
        # Because it is also open for writing, the pipe never reports an end of file.
        threading.Thread(target=self._take_orders, args=(os.open(pipe, os.O_RDWR),), daemon=True).start()
        return pipe

    def _take_orders(self, pipe: int) -> None:
        """Handle the requests from `command`. Only this process can start and stop the nodes: it is their parent."""
        while os.read(pipe, 64):
            for node in self.nodes:
                for verb, action in (("stop", node.stop), ("start", node.launch)):
                    request_file = node.directory / f"{verb}-order"
                    if request_file.exists():
                        action()
                        request_file.unlink()

    def stop(self) -> None:
        """Stop all nodes gracefully. Their data is kept."""
        _run_in_parallel(self.nodes, VaultNode.stop)

    def initialize(self, *, shares: int = 3, threshold: int = 2, wait_voters: bool = True, join: bool = False) -> None:
        """Initialize the first node, unseal all nodes, and store the root token and the unseal or recovery keys.

        If `wait_voters` is true, wait until every node is a raft voter, which takes about 10 s for a new node. Before
        that, the cluster does not tolerate the loss of a node. With `join`, the other nodes get a request to join.
        """
        kind = "recovery" if self.auto_unseal else "secret"
        numbers = {f"{kind}_shares": shares, f"{kind}_threshold": threshold}
        response = self.nodes[0].client().adapter.put("/v1/sys/init", json=numbers)
        self.root_token = response["root_token"]
        self.keys = response.get("recovery_keys" if self.auto_unseal else "keys") or []
        self.threshold = threshold
        write_private(self.root_token_file, self.root_token.encode())
        if join:
            self._join_first_node()
        if not self.auto_unseal:
            self.unseal_all()
        self.wait_ready_all()
        if wait_voters:
            self.wait_voters()

    def _join_first_node(self) -> None:
        first, *others = self.nodes
        if not self.auto_unseal:
            first.client().sys.submit_unseal_keys(self.keys)
        self.wait_active()
        for node in others:
            node.client().sys.join_raft_cluster(first.address, leader_ca_cert=self.ca_file.read_text())

    def unseal_all(self, keys: Sequence[str] = ()) -> None:
        """Unseal all sealed nodes with these keys, or with the keys of the cluster."""

        def unseal(node: VaultNode) -> None:
            # A new node accepts no key before it has joined the leader.
            wait_for(f"{node.name} is initialised", lambda: _seal_status(node)["initialized"])
            for key in keys or self.keys[: self.threshold]:
                if not _seal_status(node)["sealed"]:
                    break
                node.client().sys.submit_unseal_key(key)

        unseal(self.nodes[0])
        # The last key of a new node waits for its next attempt to join.
        with ThreadPoolExecutor() as pool:
            list(pool.map(unseal, self.nodes[1:]))

    def leader(self) -> VaultNode:
        """Return the active node. Raises LabError if there is none at the moment."""
        for node in self.nodes:
            if node.health() == 200:
                return node
        raise LabError(f"{self.name} has no active node; sys/health answers {[node.health() for node in self.nodes]}")

    def wait_active(self, timeout: float = 60.0) -> VaultNode:
        """Wait until a node is active, and return it."""
        active_nodes: list[VaultNode] = []

        def find_active() -> bool:
            active_nodes.extend(node for node in self.nodes if node.health() == 200)
            return bool(active_nodes)

        wait_for(f"{self.name} has an active node", find_active, timeout)
        return active_nodes[0]

    def wait_ready_all(self, timeout: float = 60.0) -> None:
        """Wait until all nodes are unsealed and agree on one active node."""
        wait_for(f"every node of {self.name} serves under one leader", self._all_ready, timeout)

    def wait_voters(self, timeout: float = 90.0) -> None:
        """Wait until raft counts every node as a voter."""
        wait_for(f"every node of {self.name} is a raft voter", lambda: self.voters() == len(self.nodes), timeout)

    def voters(self) -> int:
        """Return the number of raft voters, 0 if there is no active node."""
        try:
            response = self.leader().request("GET", "sys/storage/raft/configuration", token=self.root_token)
        except (LabError, requests.RequestException):
            return 0
        servers = response.json()["data"]["config"]["servers"] if response.ok else []
        return sum(1 for server in servers if server["voter"])

    def client(self, node: VaultNode | None = None, token: str | None = None) -> hvac.Client:
        """Return an hvac client of `node` (default: the active node) with `token` (default: the root token)."""
        return (node or self.leader()).client(token or self.root_token)

    def destroy(self) -> None:
        """Kill all nodes and delete their data. Configuration and certificates are kept.

        A restore usually follows, so autopilot is slower from now on if the server is Vault.
        """
        _run_in_parallel(self.nodes, VaultNode.kill)
        for node in self.nodes:
            shutil.rmtree(node.data, ignore_errors=True)
            if self.server.product == "Vault" and len(self.nodes) > 1:
                config = json.loads(node.config_file.read_text())
                config["storage"]["raft"].update(_autopilot_every("5s"))
                node.config_file.write_text(json.dumps(config))
        self.root_token, self.keys, self.threshold = "", [], 0
        self.root_token_file.unlink(missing_ok=True)

    def wipe_and_start(self) -> None:
        """Destroy the cluster, and start empty, uninitialized nodes with the same addresses and certificates."""
        self.destroy()
        self.start()

    def _all_ready(self) -> bool:
        if any(node.health() not in _SERVING for node in self.nodes):
            return False
        leaders = {node.request("GET", "sys/leader").json().get("leader_address") for node in self.nodes}
        return len(leaders) == 1 and leaders <= set(self.addresses)

    def _config(self, node: VaultNode, cert_file: Path, key_file: Path, seal: dict[str, Any] | None) -> dict[str, Any]:
        join = [
            {
                "leader_api_addr": peer.address,
                "leader_ca_cert_file": str(self.ca_file),
                "leader_tls_servername": "localhost",
            }
            for peer in self.nodes
            if peer is not node
        ]
        return {
            "cluster_name": self.name,
            "api_addr": node.address,
            "cluster_addr": f"https://127.0.0.1:{node.cluster_port}",
            # OpenBao has no mlock, and 2.7 warns about the field. Its standbys answer reads, and after a restore they
            # still use the old mounts (docs/reference/limitations.md).
            **({"disable_mlock": True} if self.server.product == "Vault" else {"disable_standby_reads": True}),
            **({"enable_unauthenticated_access": ["generate-root"]} if self.opens_generate_root else {}),
            "log_level": "info",
            "storage": {
                "raft": {
                    "path": str(node.data),
                    "node_id": node.name,
                    **_FAST_TIMINGS,
                    **(_autopilot_every("1h") if self.server.product == "Vault" and not join else {}),
                    # Vault does not start with an empty list.
                    **({"retry_join": join} if join else {}),
                }
            },
            "listener": {
                "tcp": {
                    "address": f"127.0.0.1:{node.port}",
                    "cluster_address": f"127.0.0.1:{node.cluster_port}",
                    "tls_cert_file": str(cert_file),
                    "tls_key_file": str(key_file),
                    "telemetry": {"unauthenticated_metrics_access": True},
                }
            },
            "telemetry": {"prometheus_retention_time": "30s", "disable_hostname": True},
            **({"seal": seal} if seal else {}),
        }

    def _seal(self, kms: Moto, key_id: str) -> dict[str, Any]:
        if self.server.has_awskms:
            return {"awskms": {"region": kms.region, "endpoint": kms.endpoint, "kms_key_id": key_id}}
        # The old and the new cluster of a recovery derive the same 32-byte key from the ID, which is random.
        key = base64.b64encode(hashlib.sha256(key_id.encode()).digest()).decode()
        return {"static": {"current_key_id": key_id, "current_key": key}}


def audit_stanza(directory: Path) -> list[dict[str, Any]]:
    """Return OpenBao's `audit` setting for a device that writes audit.log in this directory."""
    return [{"file": {"main": {"description": "lab", "options": {"file_path": str(directory / "audit.log")}}}}]


@contextmanager
def _without_retry_join(nodes: Sequence[VaultNode]) -> Iterator[None]:
    originals = {node.config_file: node.config_file.read_text() for node in nodes}
    for file, original in originals.items():
        config = json.loads(original)
        config["storage"]["raft"].pop("retry_join", None)
        file.write_text(json.dumps(config))
    try:
        yield
    finally:
        for file, original in originals.items():
            file.write_text(original)


def _seal_status(node: VaultNode) -> dict[str, Any]:
    status: dict[str, Any] = node.request("GET", "sys/seal-status").json()
    return status


def _run_in_parallel(nodes: Sequence[VaultNode], action: Callable[[VaultNode], None]) -> None:
    with ThreadPoolExecutor(max_workers=max(1, len(nodes))) as pool:
        for _unused in pool.map(action, nodes):
            pass
