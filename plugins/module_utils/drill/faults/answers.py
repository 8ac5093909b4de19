# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Note how the services that a fault stops answer before the fault, and compare that after the rollback."""

from __future__ import annotations

import ipaddress
import socket
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Any, Optional

from ...base.errors import DrillError
from ...base.host.commands import Runner
from ...base.host.systemd import Systemd
from ...base.host.units import Unit
from ...net import transport
from ...net.addresses import format_host_port, to_connectable
from ...proc.network import list_tcp_sockets
from ...proc.procfs import Proc
from . import vault_servers
from .affected import Affected
from .units import has_process

_TIMEOUT = 3
_READINESS_PATHS = ("/ready", "/-/ready", "/health")
"""Loki, Prometheus and Alertmanager, and step-ca report there whether they have finished starting."""


def note_answers(affected: Affected) -> dict[str, Any]:
    """Return the active ``units``, the ``vault_servers`` and the ``ports``, for the state of the fault."""
    vault_pids = {server.pid for server in affected.servers}
    ports = [_note_port(host, port) for host, port in _list_listeners(_list_pids(affected.units) - vault_pids)]
    return {
        "units": affected.active_units,
        "vault_servers": [server.identity for server in affected.servers],
        "ports": [port for port in ports if port],
    }


def why_different(run: Runner, answers: Mapping[str, Any]) -> str:
    """Return the first difference from a result of `note_answers`, or an empty string. Raises DrillError."""
    return next(filter(None, _list_differences(run, answers)), "")


def _list_differences(run: Runner, answers: Mapping[str, Any]) -> Iterator[str]:
    units = list(Systemd(run, DrillError).read_all(answers.get("units", ())).values())
    for unit in units:
        if not unit.is_active:
            yield f"{unit.name} is not active."
    for identity in answers.get("vault_servers", ()):
        yield _compare_vault(identity)
    listeners = _list_listeners(_list_pids(units))
    for noted in answers.get("ports", ()):
        # If the kernel has chosen a port, the service has another one after its restart.
        is_given_up = _may_be_random(noted["port"]) and (noted["host"], noted["port"]) not in listeners
        if not is_given_up:
            yield _compare_port(noted["host"], noted["port"], noted["statuses"])


def _list_pids(units: Sequence[Unit]) -> set[int]:
    return {pid for pid in map(int, Proc().pids()) if any(has_process(unit, pid) for unit in units)}


def _may_be_random(port: int) -> bool:
    first, last = Proc().network.ephemeral_ports()
    return first <= port <= last


def _compare_vault(identity: Sequence[str]) -> str:
    servers = [server for server in vault_servers.find_servers() if server.identity == identity]
    if not servers:
        return f"no Vault or OpenBao server runs with the configuration {', '.join(identity)}."
    return next(filter(None, map(vault_servers.why_not_serving, servers)), "")


def _compare_port(host: str, port: int, statuses: Mapping[str, int]) -> str:
    address = format_host_port(host, port)
    if not _accepts_connection(host, port):
        return f"{address} accepted connections before the fault, and accepts none now."
    for path, before in statuses.items():
        now = _get_status(host, port, path)
        if now != before:
            answer = f"HTTP {now}" if now else "no HTTP response"
            return f"{address} returns {answer} for {path}, and returned HTTP {before} before the fault."
    return ""


def _note_port(host: str, port: int) -> Optional[dict[str, Any]]:
    if not _accepts_connection(host, port):
        return None
    statuses = {"/": _get_status(host, port, "/")}
    if statuses["/"]:
        statuses.update({path: _get_status(host, port, path) for path in _READINESS_PATHS})
    # A service need not repeat an error.
    working = {path: status for path, status in statuses.items() if status and status < 500}
    return {"host": host, "port": port, "statuses": working}


def _accepts_connection(host: str, port: int) -> bool:
    with suppress(OSError), socket.create_connection((host, port), _TIMEOUT):
        return True
    return False


def _get_status(host: str, port: int, path: str) -> Optional[int]:
    """Most HTTPS servers answer plain HTTP with status 400, which shows that they serve requests."""
    address = format_host_port(host, port)
    with suppress(transport.HttpError):
        return transport.get(f"http://{address}{path}", None, _TIMEOUT).status
    return None


def _list_listeners(pids: set[int]) -> list[tuple[str, int]]:
    """Return a local address for each TCP socket on which the processes listen."""
    listeners = [(str(ipaddress.ip_address(one.address)), one.port) for one in list_tcp_sockets(pids)]
    return sorted({(to_connectable(address), port) for address, port in listeners})
