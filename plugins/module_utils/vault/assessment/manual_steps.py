# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""List the steps that a takeover from a kit would leave to a person. Each of them adds to the outage."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from ..kit.servers import SavedServers


def iter_manual_steps(kit: Mapping[str, Any], saved: SavedServers) -> Iterator[str]:
    """Yield the steps. `kit` has the variables of the kit, whose secrets may be None."""
    has_tls = any(server["tls"] for server in saved.servers.values())
    if has_tls and "vault_certificate_command" not in kit:
        work = "Get a certificate for each new node from your CA, and install it."
        if saved.own_pki:
            work = f"Enter a token with which the mount {saved.own_pki['mount']} signs the nodes' certificates."
        yield f"{work} Otherwise, give protect_vault a vault_certificate_command."
    url = (kit.get("vault_recovery_clients") or {}).get("url")
    if "vault_failover_command" not in kit and (url or saved.servers):
        yield (
            f"Point {url or 'the clients'} to the new nodes. Otherwise, give protect_vault a vault_failover_command."
        )
    if not url:
        yield "Name the clients' address, or no record shows that they work. Give protect_vault a vault_client_addr."
    if saved.servers:
        yield "Put the new nodes into your own inventory, and run the printed command that watches them."
