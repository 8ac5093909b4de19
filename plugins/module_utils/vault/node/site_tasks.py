# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Stop, start, fence or inspect a node of a cluster with two sites."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Literal, cast
from urllib.parse import urlsplit

from ...base.disk import service_paths
from ...base.disk.files import explain
from ...base.disk.owned_files import Content
from ...base.disk.paths import make_directory
from ...base.door.marks import FilePath, Flat, Secret, on_host
from ...base.door.tasks import HostTask
from ...base.errors import FileError, RecoveryError, VaultConfigError
from ...base.host.commands import Runner
from ...base.host.systemd import Systemd
from ...base.waiting import poll
from ...net.addresses import resolve_name
from ...net.ports import probe_ports
from ...proc.network import list_tcp_sockets
from ...report.model import Note, Remark
from ...vault_api.configuration import Configuration
from ...vault_api.sites.callers import list_callers
from ...vault_api.sites.record import SiteRecord, read_site, write_site
from . import export, firewall
from .lock import RECOVERY_LOCK, lock_node
from .origin_query import query_nodes
from .own_addresses import find_source, is_own
from .peers_json import write_peers
from .raft_data import DATABASE, back_up_data, is_in_use, read_peers, wait_until_closed
from .server.config import read_configuration
from .server.identity import read_generated_id, read_identity
from .server.process import ServerProcess, find_data_directory, find_server, find_unit
from .start.failover import check_standby
from .start.on_disk import HOLD

Action = Literal[
    "inspect",
    "record",
    "stop",
    "start",
    "set_aside",
    "promote",
    "fence",
    "block_clients",
    "unblock_clients",
    "export_staged",
    "export_last",
    "start_agent",
]
"""The methods of `SiteNode`."""
_HOLD_TEXT = """\
# Managed by custodes.security_dr: this site is a standby. A second cluster would revoke the leases of the active one.
[Unit]
AssertPathExists=!{path}
"""
_STOP_SECONDS, _OPEN_SECONDS, _PROBE_SECONDS = 60.0, 10.0, 1.0


@dataclass(frozen=True, repr=False)
class Work:
    """The actions in their order, and their inputs. One task does several, because a slow connection costs seconds.

    Attributes:
        record: the fields that ``record`` merges into /etc/custodes/site.json.
        service: the server's systemd unit, unless the record has it. The same applies to `data_path`.
        discover: whether to prefer the unit and the data directory of the running server.
        url: the API address of this node.
        holder: the identity of the failover, for the lock that ``inspect`` takes.
        force_unlock: the ID of another recovery whose lock is taken over.
        old_nodes: the ``host`` and ``url`` of each node that ``inspect`` tries to reach.
        new_urls: the API addresses of the target site, with which ``inspect`` tests the fence from an old host.
        token: the token for the snapshot of ``export_last``.
        snapshot: the name of the snapshot that ``export_staged`` copies.
        uid: the user who gets the exported files.
        timestamp: the end of the name of the directory that ``set_aside`` creates.
        peers: the content of peers.json for ``promote``.
        addresses: the IP addresses that ``fence`` blocks, also after a reboot. Without any, it removes the fence.
    """

    actions: Sequence[Action] = ()
    record: dict[str, Any] = field(default_factory=dict)
    service: str | None = None
    data_path: FilePath | None = None
    discover: bool = False
    url: str = ""
    holder: dict[str, Any] = field(default_factory=dict)
    lock_path: FilePath = RECOVERY_LOCK
    force_unlock: str = ""
    old_nodes: Sequence[dict[str, Any]] = ()
    new_urls: Sequence[str] = ()
    ca_certificates: str | None = None
    tls_server_name: str | None = None
    token: Secret[str] = ""
    snapshot: str = ""
    uid: int = 0
    timestamp: str = ""
    peers: Sequence[dict[str, Any]] = ()
    addresses: Sequence[str] = ()


@on_host
def manage_site(task: HostTask, work: Flat[Work]) -> dict[str, Any]:
    """Perform the actions. Return their findings, and the host's ``record``, which is None if it has none."""
    return SiteNode(work, task.run_program, not task.check_mode, task.report).perform()


class SiteNode:
    """A host. Each action is a method, which returns whether it has changed the host, and may add to `result`."""

    def __init__(self, work: Work, run: Runner, writes: bool, report: Callable[[Remark], None]) -> None:
        self.work, self.run, self.writes, self.report = work, run, writes, report
        self.systemd = Systemd(run, RecoveryError)
        self.result: dict[str, Any] = {}
        known: SiteRecord = {**(read_site() or {}), **cast(SiteRecord, work.record)}
        names = [
            known.get("service"),
            work.service,
            *(("vault", "openbao", "bao") if work.discover else ()),
        ]
        self.units = [name for name in dict.fromkeys(names) if name]
        server = self._find_server() if work.discover else None
        self.service: str = (server and find_unit(server, run)) or self._choose_unit()
        path = (server and find_data_directory(server)) or known.get("data_path") or work.data_path
        self.data_path = Path(path or f"/opt/{self.service}/data")

    def _find_server(self) -> ServerProcess | None:
        pid = next(filter(None, (self.systemd.find(unit).main_pid for unit in self.units)), 0)
        with suppress(RecoveryError):
            return find_server(pid, urlsplit(self.work.url).port or 8200)
        return None

    def _choose_unit(self) -> str:
        if not self.work.discover:
            return next(iter(self.units), "")
        return next((unit for unit in self.units if self.systemd.find(unit).load_state == "loaded"), "")

    @property
    def _hold_file(self) -> Path:
        return Path(f"/etc/systemd/system/{self.service.removesuffix('.service')}.service.d/{HOLD}")

    def perform(self) -> dict[str, Any]:
        """Perform the actions, and return the result of the task. Raises CustodesError."""
        changed = False
        for action in self.work.actions:
            try:
                changed |= getattr(self, action)()
            except OSError as error:
                raise FileError(f"Cannot use {error.filename or 'a file'}: {explain(error)}.") from error
        return {"changed": changed, "record": read_site(), **self.result}

    def inspect(self) -> bool:
        """Lock the host, and report its server, its data, and what it sees of the old site."""
        work, server, staged = self.work, self._find_server(), export.find_staged()
        lock = lock_node(work.lock_path, work.holder, work.force_unlock, self.data_path, self.writes)
        peers = self._read_peers()
        self.result |= {
            "lock": lock,
            "service": self.service,
            "data_path": str(self.data_path) if self.data_path.is_dir() else "",
            "running": server is not None,
            "held": self._hold_file.exists(),
            **self._read_place(server),
            "peers": peers,
            "has_nft": bool(firewall.find_nft()),
            "blocks_clients": firewall.has_table(self.run, firewall.CLIENTS),
            "staged": staged,
        }
        if old := work.old_nodes:
            others = [peer for peer in peers if peer["id"] != self.result["node_id"]]
            with ThreadPoolExecutor() as pool:
                urls = [node["url"] for node in old]
                responses = pool.submit(query_nodes, urls, work.ca_certificates, _PROBE_SECONDS)
                ports = pool.submit(probe_ports, [_split(peer["address"]) for peer in others], _PROBE_SECONDS)
                addresses = pool.map(resolve_name, [urlsplit(url).hostname or "" for url in urls])
                peer_addresses = pool.map(resolve_name, [_split(peer["address"])[0] for peer in others])
                self.result["seal"] = check_standby(self.run, self.service, staged)
            self.result |= {
                "unsealed": [node["host"] for node, one in zip(old, responses.result()) if one["cluster_id"]],
                "open_peers": [peer["id"] for peer, is_open in zip(others, ports.result()) if is_open],
                "addresses": {node["host"]: found for node, found in zip(old, addresses)},
                "peer_addresses": {peer["id"]: found for peer, found in zip(others, peer_addresses)},
            }
            found = [*self.result["addresses"].values(), *self.result["peer_addresses"].values()]
            every = {address for one in found for address in one}
            self.result["own_addresses"] = [address for address in every if is_own(address)]
            self.result["callers"] = [one for one in list_callers(self.result["cluster_address"]) if not is_own(one)]
        if new := [(url.hostname or "", url.port or 443) for url in map(urlsplit, work.new_urls)]:
            self.result["reaches_target"] = any(probe_ports(new, _PROBE_SECONDS))
            sources = {find_source(address) for name, _port in new for address in resolve_name(name)}
            self.result["sources"] = sorted(sources - {""})
        return bool(lock["changed"])

    def _read_peers(self) -> list[dict[str, Any]]:
        return read_peers(self.data_path / DATABASE)[1] if (self.data_path / DATABASE).exists() else []

    def _read_place(self, server: ServerProcess | None) -> dict[str, str]:
        """Return ``node_id`` and ``cluster_address``. An unknown value is ""."""
        if server is None:
            return {"node_id": read_generated_id(str(self.data_path)), "cluster_address": ""}
        config = Configuration([])
        try:
            config = read_configuration(server)
        except VaultConfigError as error:
            self.report(Note(f"{error} The setting node_id is unknown."))
        identity = read_identity(server, config)
        node_id = identity.node_id or read_generated_id(str(self.data_path))
        return {"node_id": node_id, "cluster_address": identity.cluster_address}

    def record(self) -> bool:
        """Update the record of the active site."""
        own: SiteRecord = {"service": self.service, "data_path": str(self.data_path)} if self.service else {}
        return write_site({**own, **cast(SiteRecord, self.work.record)}, writes=self.writes)

    def stop(self) -> bool:
        """Stop the server, and keep it from starting, also by a reboot or by configuration management."""
        unit = self.systemd.find(self.service)
        is_held = self._hold_file.exists() and not unit.is_enabled
        changed = not (is_held and unit.has_ended)
        if self.writes:
            if changed:
                make_directory(self._hold_file.parent, 0o755)
                service_paths.put(
                    str(self._hold_file), Content(_HOLD_TEXT.format(path=self._hold_file).encode(), 0o644)
                )
                # This also makes systemd read the drop-in.
                self.systemd.require("disable --now", self.service)
            if self.data_path.is_dir():
                wait_until_closed(self.data_path, _STOP_SECONDS)
        return changed

    def start(self) -> bool:
        """Undo `stop`, and report the node ID and the cluster address."""
        unit = self.systemd.find(self.service)
        is_free = not self._hold_file.exists() and unit.file_state != "disabled"
        changed = not (is_free and unit.is_active)
        if self.writes and changed:
            service_paths.put(str(self._hold_file), None)
            self.systemd.lift_start_limit(self.service)
            self.systemd.require("enable --now", self.service)
            poll(lambda: is_in_use(self.data_path / DATABASE), _OPEN_SECONDS, 0.05)
        self.result |= self._read_place(self._find_server())
        return changed

    def set_aside(self) -> bool:
        """Move the data of the stopped server to a subdirectory."""
        wait_until_closed(self.data_path, _STOP_SECONDS)
        changed, path = back_up_data(self.data_path, self.work.timestamp, move=True, writes=self.writes)
        self.result["backup_path"] = str(path) if path.exists() else None
        return changed

    def promote(self) -> bool:
        """Restart the server with a new list of peers."""
        if self.writes:
            self.systemd.require("stop", self.service)
            wait_until_closed(self.data_path, _STOP_SECONDS)
            write_peers(self.data_path, self.work.peers)
            self.systemd.lift_start_limit(self.service)
            self.systemd.require("start", self.service)
        return True

    def fence(self) -> bool:
        """Block exactly the given addresses."""
        if self.writes:
            firewall.set_fence(self.run, self.work.addresses, self.service.removesuffix(".service"))
        return True

    def block_clients(self, own_port: int | None = None) -> bool:
        """Close every port of the server but that of Raft. The local connection from `own_port` stays open."""
        server, url = self._find_server(), urlsplit(self.work.url)
        listening = {one.port for one in list_tcp_sockets([server.pid] if server else [])}
        raft = {_split(peer["address"])[1] for peer in self._read_peers()}
        ports = (listening - raft) | {url.port or (80 if url.scheme == "http" else 443)}
        if self.writes:
            firewall.block_clients(self.run, list(ports), own_port)
        return True

    def unblock_clients(self) -> bool:
        """Undo `block_clients`."""
        changed = firewall.has_table(self.run, firewall.CLIENTS)
        if self.writes:
            firewall.unblock_clients(self.run)
        return changed

    def export_staged(self) -> bool:
        """Copy a staged snapshot for the controller."""
        if self.writes:
            self.result["files"] = export.export_staged(self.work.snapshot, self.work.uid)
        return True

    def export_last(self) -> bool:
        """Block the clients, and then take a snapshot for the controller."""
        work = self.work
        if self.writes:
            self.result["files"] = export.export_last(
                work.url, work.token, work.ca_certificates, work.tls_server_name, work.uid, self.block_clients
            )
        return True

    def start_agent(self) -> bool:
        """Let the snapshot agent act on the record now, if the host has one."""
        units = ("custodes-standby.service", "custodes-snapshot.service") if self.writes else ()
        return 0 in [self.systemd.attempt("start --no-block", unit).status for unit in units]


def _split(address: str) -> tuple[str, int]:
    parts = urlsplit(f"//{address}")
    return parts.hostname or "", parts.port or 8201
