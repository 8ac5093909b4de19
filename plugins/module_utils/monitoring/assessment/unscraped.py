# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the Vault nodes of the inventory that no Prometheus scrapes or probes. No series shows such a node."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Optional
from urllib.parse import urlsplit

from ...net.addresses import is_address, resolve_name
from .nodes import View, get_address
from .stack import Stack


@dataclass(frozen=True)
class VaultNode:
    """A host of the inventory, with each name and address that it has there, and the port of its API."""

    name: str
    aliases: Sequence[str]
    port: int


def list_unscraped(stack: Stack, nodes: Sequence[VaultNode]) -> list[str]:
    """Return the names of the nodes without a target. A target that is down counts, because it has its own alert."""
    targets = set(_iter_targets(stack))
    unscraped = []
    for node in nodes:
        hosts = {host for host, port in targets if port in (None, node.port)}
        aliases = {alias.lower() for alias in node.aliases}
        short_names = {host.partition(".")[0] for host in hosts if not is_address(host)}
        if aliases.isdisjoint(hosts | short_names) and _resolve(aliases).isdisjoint(_resolve(hosts)):
            unscraped.append(node.name)
    return unscraped


def _iter_targets(stack: Stack) -> Iterator[tuple[str, Optional[int]]]:
    """Yield the host and the port of each target. One with the metrics of Vault has None, as any port will do."""
    for monitor in stack.monitors:
        of_vault = monitor.systems.instances["vault"] | monitor.systems.instances["vault-health"]
        for key in monitor.targets.keys() | of_vault:
            # The label may name the node behind a proxy, and federated series have nothing else.
            addresses = [key[1]]
            if target := monitor.targets.get(key):
                addresses.append(get_address(View(monitor, target)))
            for address in addresses:
                with suppress(ValueError):
                    parts = urlsplit(address if "://" in address else f"tcp://{address}")
                    if parts.hostname and (parts.port or key in of_vault):
                        yield parts.hostname, None if key in of_vault else parts.port


def _resolve(names: set[str]) -> set[str]:
    return {address for name in names for address in resolve_name(name)}
