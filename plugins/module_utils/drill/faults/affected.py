# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the units and the Vault servers that a fault stops on this host, and refuse a fault that would seal one."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import NamedTuple

from ...base.errors import DrillError
from ...base.host.commands import Runner
from ...base.host.units import Unit
from .command_effects import CONTAINER_PROGRAMS, Effects, list_statements, read_effects
from .fault_commands import Fault
from .seal_safety import make_refusal
from .units import has_process, list_stopping_units
from .vault_servers import Server, find_servers, list_api_ports, why_unsafe_to_stop

_CONTAINER_RUNTIMES = {*CONTAINER_PROGRAMS, "dockerd", "containerd", "crio", "k3s"}
_ASKS_VAULT = re.compile(r"/v1/sys/(health|seal-status|leader)|\b(vault|bao) status\b")
_UNREADABLE = (
    "The drill cannot tell what the commands of this fault do. It reads only shell scripts, and programs such as "
    "systemctl, nft and ip."
)


class Affected(NamedTuple):
    """The units and the servers that a fault stops or restarts."""

    units: Sequence[Unit] = ()
    servers: Sequence[Server] = ()

    @property
    def active_units(self) -> list[str]:
        """The units that must be active again after the rollback. systemd cannot start a scope."""
        return [unit.name for unit in self.units if unit.is_active and not unit.name.endswith(".scope")]


def find_affected(fault: Fault, run: Runner) -> Affected:
    """Return what the fault stops, and change nothing. Raises DrillError if a server could stay sealed."""
    effects = read_effects(fault.inject, fault.rollback)
    if effects.stops_remote_vault:
        raise _refuse_remote_server()
    units = list_stopping_units(run, effects.units)
    running = find_servers()
    servers = [server for server in running if _is_stopped(server, effects, units)]
    _require_auto_unseal(servers)
    if effects.units or effects.blocks_network:
        return Affected(units, servers)
    # The commands do not show how the fault works. It ends the service that its check asks, and may end any other.
    try:
        suspects = _find_checked(fault.check, running, run)
        if not effects.stops_containers:
            suspects += [server for server in running if server.is_service_of_host]
        _require_auto_unseal(suspects)
    except DrillError as error:
        raise DrillError(f"{_UNREADABLE} {error}") from None
    return Affected(units, [server for server in running if server in servers or server in suspects])


def _require_auto_unseal(servers: Sequence[Server]) -> None:
    for server in servers:
        if reason := why_unsafe_to_stop(server):
            raise make_refusal(server.label, reason)


def _is_stopped(server: Server, effects: Effects, units: Sequence[Unit]) -> bool:
    if effects.stops_unknown or any(has_process(unit, server.pid) for unit in units):
        return True
    # A container is outside of the control group of the unit that runs it.
    stops_containers = effects.stops_containers or any(map(_runs_containers, units))
    return stops_containers and server.is_in_container


def _runs_containers(unit: Unit) -> bool:
    commands = " ".join(map(unit.get, ("ExecStart", "ExecStop", "ExecStopPost")))
    return not _CONTAINER_RUNTIMES.isdisjoint(re.findall(r"[\w-]+", commands))


def _find_checked(check: Sequence[str], servers: Sequence[Server], run: Runner) -> list[Server]:
    """Return the servers that a check command asks. Raises DrillError if it asks one that is not on this host."""
    statements = list(list_statements(check))
    text = "\n".join(" ".join(statement) for statement in statements)
    ports = {int(port) for port in re.findall(r"[:/ ](\d{2,5})\b", text)}
    names = [statement[-1] for statement in statements if "is-active" in statement]
    units = list_stopping_units(run, names)
    checked = [server for server in servers if any(has_process(unit, server.pid) for unit in units)]
    if ports:
        checked += [server for server in servers if ports.intersection(list_api_ports(server))]
    if checked or not _ASKS_VAULT.search(text):
        return checked
    if ports or not servers:
        raise _refuse_remote_server()
    # The address is in the environment, so it can be that of any server.
    return list(servers)


def _refuse_remote_server() -> DrillError:
    return make_refusal(
        "a Vault or OpenBao server that was not found on this host",
        "its seal cannot be read from here. If the server has auto-unseal, run the fault on the server's own host, or "
        "use the type kubernetes",
    )
