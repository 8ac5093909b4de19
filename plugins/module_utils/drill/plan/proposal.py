# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the search proposes for one part of a drill."""

from __future__ import annotations

import hashlib
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path

from ...net.addresses import resolve_name, split_host_port
from .hosts import Host, Json

MAX_HOSTS = 10
"""The hosts take turns, and all must be done before the rollback timer ends the fault."""
NFT = "nftables on its hosts"

_WEB_PORTS = (80, 443)


@dataclass
class Proposal:
    """The entry of a part in drill.yml, or the one thing that it `lacks`. With neither, no host has the part.

    Attributes:
        found: the hosts, endpoints or servers that the part could cover.
        covers: the share of them that `values` has, such as "2 of 3 hosts".
        notes: sentences for the operator's review.
        defects: by host, a reason why the part would fail there.
        to_type: a variable that only the operator knows, with an example of its value.
    """

    values: Json = field(default_factory=dict)
    lacks: str = ""
    found: list[str] = field(default_factory=list)
    covers: str = ""
    notes: list[str] = field(default_factory=list)
    defects: dict[str, str] = field(default_factory=dict)
    to_type: tuple[str, str] | None = None

    @property
    def is_absent(self) -> bool:
        """Whether the search has found no trace of the part."""
        return not self.values and not self.lacks


class CaFiles:
    """The CA files that a plan names, by their paths in `directory`, which may be relative."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory
        self.contents: dict[Path, str] = {}

    def add(self, pem: str) -> str:
        """Return the path that a file with these certificates will have."""
        path = self._directory / f"drill-ca-{hashlib.sha256(pem.encode()).hexdigest()[:12]}.pem"
        self.contents[path] = pem
        return str(path)


def choose_hosts(hosts: Sequence[Host], defective: Collection[str] = ()) -> list[Host]:
    """Return the hosts for a part. One with a known defect is never left out in favor of another."""
    return sorted(hosts, key=lambda host: host.name not in defective)[:MAX_HOSTS]


def list_names(hosts: Sequence[Host]) -> list[str]:
    """Return the names in the inventory."""
    return [host.name for host in hosts]


def describe_fault(addresses: Sequence[str], hosts: Sequence[Host], uses: Mapping[str, Sequence[str]]) -> list[str]:
    """Return sentences that say who loses which address, and what else that address serves.

    Args:
        uses: the addresses of the other known systems, by the name of the system.
    """
    sentences = [f"The fault: {', '.join(list_names(hosts))} cannot reach {' or '.join(addresses)}. No server stops."]
    others = [name for name, known in uses.items() if is_shared(addresses, known, hosts)]
    if any(split_host_port(address)[1] in _WEB_PORTS for address in addresses):
        others.append("every other site with the same IP address and port")
    if others:
        sentences.append(f"That address also serves {', '.join(others)}.")
    clients = list(_iter_clients(addresses, hosts))
    if clients:
        sentences.append(f"These programs are connected to it now, and lose it too: {', '.join(clients)}.")
    if not others and not clients:
        sentences.append("The search has found no other use of that address.")
    return sentences


def is_shared(addresses: Sequence[str], others: Sequence[str], hosts: Sequence[Host]) -> bool:
    """Return whether a fault that blocks the `addresses` on the hosts also blocks one of the `others`."""
    return bool(_list_sockets(addresses, hosts) & _list_sockets(others, hosts))


def _list_sockets(addresses: Sequence[str], hosts: Sequence[Host]) -> set[tuple[str, int]]:
    sockets: set[tuple[str, int]] = set()
    for address in addresses:
        with suppress(ValueError):
            name, port = split_host_port(address)
            ips = [ip for host in hosts for ip in host.resolve(address)] or resolve_name(name)
            sockets.update((one, port) for one in (name, *ips))
    return sockets


def _iter_clients(addresses: Sequence[str], hosts: Sequence[Host]) -> Iterator[str]:
    for host in hosts:
        programs = {name for address in addresses for name in host.peers.get(address, {}).get("programs", ())}
        yield from (f"{program} on {host.name}" for program in sorted(programs))
