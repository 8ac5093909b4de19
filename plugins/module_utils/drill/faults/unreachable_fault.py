# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The built-in fault: this host cannot reach an address. No server stops, so the fault needs no access to one."""

from __future__ import annotations

import shutil
import sys
from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import ClassVar

from ...base.errors import DrillError
from ...base.host.commands import Runner
from ...net.addresses import format_host_port, resolve_name, split_host_port
from .fault_commands import REPAIR_FIRST, Fault

_SYSTEM_PROGRAMS = "/usr/sbin:/sbin:/usr/bin:/usr/local/sbin"
_BEFORE_NAT = -150
"""At this priority, a packet still has the address that its program has chosen."""
_CONNECT_SCRIPT = """\
import socket, sys
for host, port in zip(sys.argv[1::2], sys.argv[2::2]):
    try:
        socket.create_connection((host, int(port)), 3).close()
        sys.exit(0)
    except OSError as error:
        print(host, port, error, file=sys.stderr)
sys.exit(1)
"""


@dataclass(frozen=True)
class UnreachableFault(Fault):
    """A table of nftables that resets all connections to the `addresses`."""

    addresses: Sequence[tuple[str, int]] = ()

    NOT_IN_EFFECT: ClassVar[str] = "The host still reaches the address, so the fault had no effect"

    def prepare(self, run: Runner, _like_timer: Sequence[str]) -> Fault:
        """Return the fault with the rules for today's IP addresses. Raises DrillError."""
        nft = find_nft()
        if not nft:
            raise DrillError("this host has no nft. Install nftables, or choose another type of fault.")
        if problem := self.why_unhealthy(run):
            raise DrillError(f"{problem} {REPAIR_FIRST}")
        rules = self._format_rules()
        if problem := self.execute(run, [nft, "--check", rules]):
            raise DrillError(f"nftables refuses the rule that blocks the address: {problem}")
        return replace(self, inject=[nft, rules])

    def show(self, argv: Sequence[str]) -> str:
        """Return a command for a message. None of them has a secret."""
        if list(argv) == list(self.check):
            return f"connect to {_describe(self.addresses)}"
        return " ".join(argv) if list(argv) == list(self.rollback) else super().show(argv)

    def _format_rules(self) -> str:
        table = f"inet {_name_table(self.name)}"
        statements = [
            f"add table {table}",
            f"add chain {table} output {{ type filter hook output priority {_BEFORE_NAT}; }}",
        ]
        for host, port in self.addresses:
            for address in resolve_name(host):
                family = "ip6" if ":" in address else "ip"
                statements.append(
                    f"add rule {table} output {family} daddr {address} tcp dport {port} reject with tcp reset"
                )
        return "; ".join(statements)


def find_nft() -> str:
    """Return the path of nft, or ""."""
    return shutil.which("nft") or shutil.which("nft", path=_SYSTEM_PROGRAMS) or ""


def unreachable_fault(name: str, texts: Sequence[str]) -> UnreachableFault:
    """Return the fault that blocks these addresses. Raises DrillError."""
    try:
        addresses = [split_host_port(text) for text in texts]
    except ValueError:
        addresses = []
    if not addresses:
        raise DrillError("Cannot use the unreachable option: it needs addresses as HOST:PORT. Nothing was changed.")
    rollback = [find_nft() or "nft", "delete", "table", "inet", _name_table(name)]
    check = [sys.executable, "-IS", "-c", _CONNECT_SCRIPT, *(str(word) for address in addresses for word in address)]
    return UnreachableFault(name, f"no connection to {_describe(addresses)}", (), rollback, check, addresses)


def _name_table(name: str) -> str:
    return f"custodes_drill_{name.replace('-', '_')}"


def _describe(addresses: Sequence[tuple[str, int]]) -> str:
    return " or ".join(format_host_port(*address) for address in addresses)
