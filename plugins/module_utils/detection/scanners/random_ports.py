# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Recognize a listener of the baseline that has another random port since its restart.

Each closed random port of the baseline explains one new port, so an additional listener is still a finding.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Sequence

from ...proc.sockets import Socket

DETAIL = "\t"
"""Separates the identity of a listener from its detail in a record of the baseline. No identity has this character."""

_IDENTITY = r"(tcp|udp) (loopback|\*):([0-9]{1,5}) (.*) \(user ([0-9]+)\)"
_RPC_PROGRAM = r"/(?:rpc\.\w+|rpcbind|ypbind|ypserv)\Z"


def format_detail(application: str, *, is_wildcard: bool) -> str:
    """Return the facts that must stay the same when the port changes. For `application` see applications.identify."""
    addresses = "all addresses" if is_wildcard else "one address"
    return f"{addresses} {application}".rstrip()


def list_covering_details(application: str, *, is_wildcard: bool) -> list[str]:
    """Return the details that allow such a listener: its own, and that of a listener on all addresses."""
    return [format_detail(application, is_wildcard=is_wildcard), format_detail(application, is_wildcard=True)]


class VacatedPorts:
    """The random ports of the baseline that are closed now. `ephemeral` is the kernel's first and last random port."""

    def __init__(self, known: Collection[str], sockets: Iterable[Socket], ephemeral: tuple[int, int]) -> None:
        self._ephemeral = ephemeral
        self._details_by_owner: dict[tuple[str, ...], list[str]] = {}
        details = dict(record.split(DETAIL, 1) for record in known if DETAIL in record)
        open_ports = {(socket.protocol, socket.port, socket.uid) for socket in sockets}
        for record in {*known, *details}:
            if match := re.fullmatch(_IDENTITY, record):
                protocol, scope, port, program, uid = match.groups()
                is_closed = (protocol, int(port), int(uid)) not in open_ports
                if is_closed and self.is_random(int(port), program):
                    vacated = self._details_by_owner.setdefault((protocol, scope, program, uid), [])
                    vacated.append(details.get(record, ""))

    def is_random(self, port: int, program: str) -> bool:
        """Return whether a program may get another port at its next start."""
        first, last = self._ephemeral
        if first <= port <= last:
            return True
        # The RPC library chooses a reserved or a dynamic port itself. Sources: bindresvport(3), RFC 6335.
        is_rpc_port = 512 <= port < 1024 or port >= 49152
        return is_rpc_port and bool(re.search(_RPC_PROGRAM, program))

    def claim(self, key: Sequence[str], application: str, *, is_wildcard: bool) -> bool:
        """Use up a vacated port for the listener with this finding key. Return whether there was one."""
        protocol, scope, port, program, uid = key
        vacated = self._details_by_owner.get((protocol, scope, program, uid))
        if not vacated or not self.is_random(int(port), program):
            return False
        # A baseline of release 1.2.0 or earlier has no details.
        for detail in (*list_covering_details(application, is_wildcard=is_wildcard), ""):
            if detail in vacated:
                vacated.remove(detail)
                return True
        return False
