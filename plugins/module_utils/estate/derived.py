# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Derive the variables that an operator has not set from the groups of the inventory."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from ..logs.config.outputs import PRIMARY
from ..net.addresses import format_host_port
from ..vault_api.sites.record import GROUPS
from .host import get_ca_path
from .inventory import Inventory, Server, Trust

Unset = Collection[str]
"""The variables of a role that have their default."""

_PEER_PORT = 9094


@dataclass
class Derived:
    """The result for one role on one host.

    Attributes:
        settings: the values of public variables. The plan shows them.
        private: what only the role's own tasks read.
        certificates: the CA files that the values name, by their paths on the host.
        notes: what was not derived, and what the operator can do about it.
        has_written: whether a CA file on the host has changed.
        missing_files: the new CA files that check mode has not written.
    """

    settings: dict[str, Any] = field(default_factory=dict)
    private: dict[str, Any] = field(default_factory=dict)
    certificates: dict[str, str] = field(default_factory=dict)
    notes: list[str] = field(default_factory=list)
    has_written: bool = False
    missing_files: list[str] = field(default_factory=list)

    def place(self, name: str, trust: Trust, present: Collection[str] = ()) -> str:
        """Return the path of a CA on the host, or "". The host has the files in `present` from an earlier run."""
        path = get_ca_path(name)
        if trust.pem:
            self.certificates[path] = trust.pem
        # VAULT_CACERT may have been set only in the shell of that run.
        return path if trust.pem or path in present else trust.path


def derive_peers(inventory: Inventory, unset: Unset) -> Derived:
    """Return the values of the role alertmanager_routes."""
    if "alertmanager_routes_peers" not in unset or len(inventory.alertmanagers) < 2:
        return Derived()
    peers = [format_host_port(inventory.get_address(one.name), _PEER_PORT) for one in inventory.alertmanagers]
    return Derived({"alertmanager_routes_peers": peers})


def derive_watchdog(inventory: Inventory, unset: Unset) -> Derived:
    """Return the values of the role watchdog. A list of Alertmanagers without Prometheus servers is a choice."""
    if "watchdog_alertmanager" not in unset or not inventory.alertmanagers:
        return Derived()
    servers = {"watchdog_prometheus": inventory.prometheus, "watchdog_alertmanager": inventory.alertmanagers}
    return Derived({name: [one._asdict() for one in servers[name]] for name in servers if name in unset})


def derive_canary(inventory: Inventory, unset: Unset, present: Collection[str]) -> Derived:
    """Return the values of the role vault_canary."""
    if "vault_canary_vault" not in unset or not inventory.vault_nodes:
        return Derived()
    derived, node = Derived(), inventory.vault_nodes[0]
    ca_file = derived.place("vault", inventory.vault_trust, present)
    derived.settings["vault_canary_vault"] = {"url": node.url, **({"ca_cert": ca_file} if ca_file else {})}
    if "vault_canary_name" in unset:
        derived.settings["vault_canary_name"] = inventory.cluster_name
    if len(inventory.vault_nodes) > 1:
        derived.notes.append(
            f"The canary fails whenever {node.name} is down. If applications use a load balancer, set its url in "
            "vault_canary_vault."
        )
    return derived


def derive_metrics_address(inventory: Inventory, unset: Unset, host: str) -> Derived:
    """Return the values of the role fluent_bit."""
    if "fluent_bit_metrics_listen" not in unset or not inventory.derives_targets:
        return Derived()
    is_ipv6 = ":" in inventory.get_address(host)
    return Derived({"fluent_bit_metrics_listen": "::" if is_ipv6 else "0.0.0.0"})  # noqa: S104 - Prometheus scrapes it


def propose_checks(inventory: Inventory, host: str) -> Derived:
    """Return the checks that host detection could run. `host.choose_checks` decides on the host."""
    derived = Derived()
    checks: dict[str, Any] = {"vault": []}
    # The servers of a standby site can be stopped.
    if inventory.vault_nodes and not inventory.groups.get(GROUPS["b"]):
        ca_file = derived.place("vault", inventory.vault_trust)
        checks["vault"] = [_with_ca(node._asdict(), ca_file) for node in inventory.vault_nodes]
    if inventory.has_pipeline(host) and (backend := inventory.find_backend(host, PRIMARY)):
        store = {"url": backend.url, "type": "loki" if backend.type == "loki" else "http"}
        checks["log_store"] = _with_ca(store, derived.place("log-store", backend.trust))
    if any(checks.values()):
        derived.settings["host_detection_infrastructure"] = checks
    return derived


def _with_ca(server: Mapping[str, str], ca_file: str) -> dict[str, str]:
    return {**server, "ca_cert": ca_file} if ca_file else dict(server)


def omit_ca_files(value: Any, paths: Sequence[str]) -> Any:
    """Return settings without each option ``ca_cert`` that names one of these files, at any depth."""
    if isinstance(value, dict):
        omitted = {"ca_cert"} if value.get("ca_cert") in paths else set()
        return {name: omit_ca_files(item, paths) for name, item in value.items() if name not in omitted}
    return [omit_ca_files(item, paths) for item in value] if isinstance(value, list) else value


def list_addresses(servers: Collection[Server]) -> list[str]:
    """Return the servers as targets of Prometheus."""
    return [server.address for server in servers]
