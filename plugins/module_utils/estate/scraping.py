# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Derive what a Prometheus that the collection installs must scrape. See derived.py for the rules."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from typing import Any, NamedTuple
from urllib.parse import urlsplit

from ..base.text import join_names
from ..monitoring.alerts import awaited
from ..monitoring.alerts.awaited import Subject
from ..net.addresses import format_host_port
from . import node_exporter, servers
from .derived import Derived, Unset, list_addresses
from .inventory import Backend, Inventory, Server, Trust

BLACKBOX = "127.0.0.1:9115"
_FLUENT_BIT_PORT = 2020
_PROBED_JOBS = ("vault-health", "loki-ready")
_HEALTH_STATUSES = [200, 429, 472, 473, 474, 501, 503, 530]
"""The alert rules interpret the health status, so the probe accepts every status."""
_WITHOUT_TARGETS = ("grafana", "certificates", "host_detection", "dr_drill")
"""These components have alerts only for the series that exist, or wait for them."""
_COMPONENTS = {"vault-health": ("vault", "vault_snapshot"), "fluent-bit": ("fluent_bit",), "loki-ready": ("loki",)}


class Installed(NamedTuple):
    """The host's state: its CA files from earlier runs, and the text of its main rule file."""

    ca_files: Collection[str]
    rules: str


def derive_scraping(
    inventory: Inventory, unset: Unset, targets: Mapping[str, Any], installed: Installed, now: float
) -> Derived:
    """Return the values of the role monitoring_rules. `targets` are those that the operator has set."""
    derived = derive_alertmanagers(inventory, unset)
    if "monitoring_rules_targets" in unset and inventory.prometheus:
        targets = derived.settings["monitoring_rules_targets"] = _list_targets(inventory, derived)
        if options := _describe_vault_job(inventory, derived, installed) if "vault" in targets else {}:
            derived.settings["monitoring_rules_scrape_options"] = {"vault": options}
        if "monitoring_rules_components" in unset:
            derived.settings["monitoring_rules_components"] = _list_components(inventory, targets)
        _await_new_targets(inventory, derived, targets, installed, now)
    if "monitoring_rules_blackbox" in unset and any(map(targets.get, _PROBED_JOBS)):
        derived.settings["monitoring_rules_blackbox"] = BLACKBOX
        derived.private["blackbox"] = {"modules": _describe_probes(inventory, derived, installed)}
    return derived


def derive_alertmanagers(inventory: Inventory, unset: Unset) -> Derived:
    """Return the servers to which Prometheus sends its alerts."""
    if "monitoring_rules_alertmanagers" not in unset or not inventory.alertmanagers:
        return Derived()
    return Derived({"monitoring_rules_alertmanagers": list_addresses(inventory.alertmanagers)})


def _list_targets(inventory: Inventory, derived: Derived) -> dict[str, Any]:
    nodes = inventory.vault_nodes
    has_metrics = all(inventory.is_true(node.name, "vault_server_metrics_unauthenticated") for node in nodes)
    if not has_metrics:
        derived.notes.append(
            "Prometheus only probes the health of Vault, and lacks its metrics. Set "
            "vault_server_metrics_unauthenticated: true, and run deploy_vault or configure the servers so."
        )
    in_cluster = {
        "vault": list_addresses(nodes) if has_metrics else [],
        "vault-health": list(map(_get_health_target, nodes)),
        "node": [_get_node_target(inventory, host) for host in inventory.machines],
        "fluent-bit": list(_iter_shippers(inventory, derived)),
    }
    targets = {
        "prometheus": list_addresses(inventory.prometheus),
        "alertmanager": list_addresses(inventory.alertmanagers),
        "loki-ready": [f"{backend.url}/ready" for backend in _list_probed_backends(inventory)],
        **{job: {inventory.cluster_name: addresses} for job, addresses in in_cluster.items() if addresses},
    }
    if unprobed := [one.url for one in inventory.backends if one not in _list_probed_backends(inventory)]:
        derived.notes.append(f"Only the metrics of Fluent Bit show a failure of {join_names(unprobed)}.")
    return {job: addresses for job, addresses in targets.items() if addresses}


def _get_node_target(inventory: Inventory, host: str) -> str:
    return format_host_port(inventory.get_address(host), node_exporter.PORT)


def _get_health_target(node: Server) -> str:
    return f"{node.url}/v1/sys/health"


def _get_shipper_target(inventory: Inventory, host: str) -> str:
    port = inventory.read(host, "fluent_bit_metrics_port") or _FLUENT_BIT_PORT
    return format_host_port(inventory.get_address(host), int(port))


def _iter_shippers(inventory: Inventory, derived: Derived) -> Iterator[str]:
    hidden = []
    for host in inventory.shippers:
        if inventory.read(host, "fluent_bit_metrics_listen") in ("", "127.0.0.1", "::1"):
            hidden.append(host)
            continue
        yield _get_shipper_target(inventory, host)
    if hidden:
        derived.notes.append(
            f"Prometheus cannot scrape Fluent Bit on {join_names(hidden)}. Remove their fluent_bit_metrics_listen."
        )


def _list_probed_backends(inventory: Inventory) -> list[Backend]:
    """The probes have no login, and share one CA file."""
    lokis = [one for one in inventory.backends if one.type == "loki" and not one.needs_login]
    with_tls = [one.trust for one in lokis if one.url.startswith("https:")]

    def has_common_ca(trust: Trust) -> bool:
        return bool(trust.pem and with_tls[0].pem) or trust == with_tls[0]

    return [one for one in lokis if not one.url.startswith("https:") or has_common_ca(one.trust)]


def _describe_vault_job(inventory: Inventory, derived: Derived, installed: Installed) -> dict[str, Any]:
    if urlsplit(inventory.vault_nodes[0].url).scheme == "http":
        return {"scheme": "http"}
    tls = _describe_vault_tls(inventory, derived, installed)
    return {"tls_config": tls} if tls else {}


def _describe_vault_tls(inventory: Inventory, derived: Derived, installed: Installed) -> dict[str, str]:
    ca_file = derived.place("vault", inventory.vault_trust, installed.ca_files)
    names = {inventory.read(node.name, "vault_server_tls_name") for node in inventory.vault_nodes}
    options = {"ca_file": ca_file, "server_name": names.pop() if len(names) == 1 else ""}
    return {option: value for option, value in options.items() if value}


def _describe_probes(inventory: Inventory, derived: Derived, installed: Installed) -> dict[str, Any]:
    """Return the modules of blackbox_exporter."""
    trusts = [one.trust for one in _list_probed_backends(inventory) if one.url.startswith("https:")]
    pem = "".join(dict.fromkeys(trust.pem for trust in trusts))
    logs_ca = derived.place("log-backends", Trust(pem, trusts[0].path)) if trusts else ""
    vault = {"valid_status_codes": _HEALTH_STATUSES, "tls_config": _describe_vault_tls(inventory, derived, installed)}
    logs = {"tls_config": {"ca_file": logs_ca} if logs_ca else {}}
    # The exporter would try only the IPv6 address of a name that has both.
    common = {"preferred_ip_protocol": "ip4"}
    return {
        "vault_health": {"prober": "http", "http": {**common, **vault}},
        "http_2xx": {"prober": "http", "http": {**common, **logs}},
    }


def _list_components(inventory: Inventory, targets: Mapping[str, Any]) -> list[str]:
    components = ["alertmanager", *(name for job in targets for name in _COMPONENTS.get(job, ())), *_WITHOUT_TARGETS]
    if inventory.select("monitoring_canary_hosts", "vault_canary"):
        components.append("vault_canary")
    return components


def _await_new_targets(
    inventory: Inventory, derived: Derived, targets: Mapping[str, Any], installed: Installed, now: float
) -> None:
    scanned = inventory.select("host_detection_hosts", "all")
    # deploy_host_detection needs no variable, so only a host with a webhook is known to get a scanner.
    expected = {host for host in scanned if inventory.read(host, "host_detection_delivery")}
    scanners = {
        host: Subject(awaited.SCANNER, "node", _get_node_target(inventory, host)) for host in inventory.machines
    }
    subjects = [
        *(Subject(awaited.TARGET, job, address) for job in targets for address in _flatten(targets[job])),
        *(subject for host, subject in scanners.items() if host in expected),
        Subject(awaited.BACKUP),
        Subject(awaited.CANARY),
    ]
    optional = [subject for host, subject in scanners.items() if host not in expected]
    existing = set(_iter_existing_targets(inventory, targets))
    deadlines = awaited.plan(subjects, optional, awaited.read_record(installed.rules), now, existing)
    derived.private["plan"] = {"awaited": deadlines, "record": awaited.format_record(deadlines)}


def _iter_existing_targets(inventory: Inventory, targets: Mapping[str, Any]) -> Iterator[Subject]:
    # No playbook installs a log backend.
    yield from (Subject(awaited.TARGET, "loki-ready", url) for url in targets.get("loki-ready", ()))
    for host, job, address in _iter_hosted_targets(inventory):
        if not servers.may_await(job, inventory.read(host, "__monitoring_rules_exporter")):
            yield Subject(awaited.TARGET, job, address)


def _iter_hosted_targets(inventory: Inventory) -> Iterator[tuple[str, str, str]]:
    """Yield the host, the job and the address."""
    for node in inventory.vault_nodes:
        yield node.name, "vault", node.address
        yield node.name, "vault-health", _get_health_target(node)
    for host, server in zip(inventory.prometheus_hosts, inventory.prometheus):
        yield host, "prometheus", server.address
    yield from ((server.name, "alertmanager", server.address) for server in inventory.alertmanagers)
    yield from ((host, "node", _get_node_target(inventory, host)) for host in inventory.machines)
    yield from ((host, "fluent-bit", _get_shipper_target(inventory, host)) for host in inventory.shippers)


def _flatten(addresses: Any) -> list[str]:
    return [one for group in addresses.values() for one in group] if isinstance(addresses, dict) else list(addresses)
