# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The firewall of a host, and our nftables tables: a failover's fence, its block of the clients, and a rehearsal's.

Each has a table of its own, so the rules of the host stay unchanged. A packet that any table drops is dropped.
"""

from __future__ import annotations

import ipaddress
import re
import shutil
import socket
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from ...base.disk import service_paths
from ...base.disk.owned_files import Content
from ...base.errors import RecoveryError
from ...base.host.commands import Runner, require
from ...base.host.systemd import Systemd

CLIENTS = "custodes_clients"
_UNIT_TEXT = """\
# Managed by custodes.security_dr. {purpose}
[Unit]
Description={description}
Before={service}.service
# This unit flushes all tables when it starts, restarts or reloads.
After=nftables.service
PartOf=nftables.service
ReloadPropagatedFrom=nftables.service

[Service]
Type=oneshot
RemainAfterExit=true
ExecStart={nft} -f {rules}
ExecReload={nft} -f {rules}
{commands}
[Install]
WantedBy=multi-user.target nftables.service {service}.service
"""


def find_nft() -> str | None:
    """Return the path of the program nft."""
    return shutil.which("nft") or shutil.which("nft", path="/usr/sbin:/sbin")


def has_table(run: Runner, table: str) -> bool:
    """Return whether the kernel has this table."""
    return run(["nft", "list", "table", "inet", table])[0] == 0


def has_own_firewall(run: Runner) -> bool:
    """Return whether rules other than ours can refuse incoming packets. ufw and firewalld create such rules."""
    tables = re.split(r"(?m)^table ", run(["nft", "list", "ruleset"]).stdout)
    foreign = "".join(table for table in tables if not table.startswith("inet custodes_"))
    # nft ends a chain with a brace after one tab.
    rules = re.findall(r"(?s)hook input .*?\n\t}", foreign)
    rules += re.findall(r"(?m)^(?::|-A )INPUT .*", run(["iptables-save"]).stdout)
    return any(re.search(r"(?i)\b(?:drop|reject|jump|goto)\b|-j (?!ACCEPT|LOG)", text) for text in rules)


def _format_table(table: str, chains: Mapping[str, Sequence[str]]) -> str:
    """Return commands that replace a table in one transaction."""
    hooks = [
        f"chain {hook} {{ type filter hook {hook} priority -10; {''.join(f'{rule}; ' for rule in rules)}}}\n"
        for hook, rules in chains.items()
    ]
    return f"table inet {table}\ndelete table inet {table}\ntable inet {table} {{\n{''.join(hooks)}}}\n"


class LastingTable(NamedTuple):
    """A table that a unit loads before the server starts. Its methods raise RecoveryError and FileError.

    Attributes:
        purpose: the comment of the unit.
        is_required: the server does not run without the table.
    """

    name: str
    description: str
    purpose: str
    is_required: bool = False

    @property
    def table(self) -> str:
        """The name of the table."""
        return f"custodes_{self.name}"

    @property
    def unit(self) -> str:
        """The name of the unit."""
        return f"custodes-{self.name}.service"

    @property
    def rules_file(self) -> str:
        """The file that the unit loads."""
        return f"/etc/custodes/{self.name}.nft"

    def load(self, run: Runner, chains: Mapping[str, Sequence[str]], service: str, commands: str = "") -> str:
        """Replace the rules, and return them as the kernel has them.

        Args:
            commands: further lines of the unit's section ``[Service]``, which a reload does not run.
        """
        systemd = Systemd(run, RecoveryError)
        service_paths.put(self.rules_file, Content(_format_table(self.table, chains).encode(), 0o644))
        text = _UNIT_TEXT.format(
            **self._asdict(), service=service, nft=find_nft(), rules=self.rules_file, commands=commands
        )
        if self.is_required:
            text += f"RequiredBy={service}.service\n"
        service_paths.put(f"/etc/systemd/system/{self.unit}", Content(text.encode(), 0o644))
        systemd.require("enable", self.unit)
        # The rules come from the unit, which shows that they also come at the next boot.
        systemd.require("restart" if commands else "reload-or-restart", self.unit)
        return require(run, ["nft", "list", "table", "inet", self.table], RecoveryError)

    def remove(self, run: Runner) -> None:
        """Delete the table and its files."""
        unit_file = f"/etc/systemd/system/{self.unit}"
        if Path(unit_file).exists():
            Systemd(run, RecoveryError).require("disable --now", self.unit)
        if has_table(run, self.table):
            require(run, ["nft", "delete", "table", "inet", self.table], RecoveryError)
        for path in (unit_file, self.rules_file):
            service_paths.put(path, None)


def set_fence(run: Runner, addresses: Sequence[str], service: str) -> None:
    """Block these IP addresses in both directions, also after a reboot, and verify it. An empty list lifts it.

    Raises:
        RecoveryError, FileError: the fence is not in the requested state.
    """
    fence = LastingTable("fence", "Block the hosts of the lost Vault site", "The failback removes this unit.")
    if not addresses:
        fence.remove(run)
        return
    matches = [("ip6" if ip.version == 6 else "ip", ip) for ip in map(ipaddress.ip_address, addresses)]
    chains = {
        "input": [f"{family} saddr {ip} drop" for family, ip in matches],
        "output": [f"{family} daddr {ip} reject" for family, ip in matches],
    }
    loaded = fence.load(run, chains, service)
    if open_addresses := [str(ip) for _family, ip in matches if "saddr" not in loaded or can_send(ip.compressed)]:
        raise RecoveryError(f"The table {fence.table} is loaded, but packets leave for {', '.join(open_addresses)}")


def can_send(address: str) -> bool:
    """Return whether a packet leaves this host. Unlike a connection, this distinguishes a fence from a dead host."""
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    with suppress(OSError), socket.socket(family, socket.SOCK_DGRAM) as one:
        # Port 9 is the discard service.
        one.sendto(b"", (address, 9))
        return True
    return False


def block_clients(run: Runner, ports: Sequence[int], own_port: int | None = None) -> None:
    """Close these ports, also for this host, until `unblock_clients` or a reboot. Raises RecoveryError.

    Args:
        own_port: the client's port of one local connection, which stays open.
    """
    exceptions = [f"oif lo tcp {end} {own_port} accept" for end in ("sport", "dport")] if own_port else []
    listed = f"{{ {', '.join(map(str, sorted(set(ports))))} }}"
    chains = {
        "input": [f"iif != lo tcp dport {listed} reject with tcp reset"],
        "output": [
            *exceptions,
            # A request that has already arrived must not be acknowledged, because it may miss the last snapshot.
            f"tcp sport {listed} tcp flags & rst == 0 drop",
            f"oif lo tcp dport {listed} reject with tcp reset",
        ],
    }
    require(run, ["nft", _format_table(CLIENTS, chains)], RecoveryError)


def unblock_clients(run: Runner) -> None:
    """Undo `block_clients`. Raises RecoveryError."""
    if has_table(run, CLIENTS):
        require(run, ["nft", "delete", "table", "inet", CLIENTS], RecoveryError)
