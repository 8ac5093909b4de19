# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the API address and the systemd unit of each inventory host that has no vault_api_addr.

An address counts only if it resolves to the host itself. The api_addr of a server can name a load balancer. In a
copied configuration, it can name a node of another cluster, which a restore would overwrite.
"""

from __future__ import annotations

import ipaddress
import socket
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from ....base.errors import RecoveryError, VaultConfigError
from ....net.addresses import format_host_port, has_credentials, normalize_address, resolve_name
from ....vault_api.client import VaultClient
from ....vault_api.connection import Connection
from ....vault_api.nodes.health import read_health
from ....vault_api.route import Route
from ...node.server.listeners import is_loopback
from .context import make_connection
from .journal import Journal
from .operations import get_host
from .run import Operation
from .settings import Host, Settings

_DEFAULT_PORT = 8200


@dataclass(frozen=True)
class Report:
    """The answer of a host. `api_addr` and `unit` are empty if its server is stopped."""

    host: str
    hostname: str
    addresses: list[str]
    api_addr: str
    unit: str

    def owns(self, url: str, settings: Settings) -> bool:
        """Return whether the controller reaches only this host at this address."""
        name = urlsplit(url).hostname or ""
        target = _find_mapped_host(settings, url)
        resolved = resolve_name(target or name)
        if resolved and all(map(self._has_address, resolved)):
            return True
        is_tunnel = bool(target) and any(map(is_loopback, resolved))
        if is_loopback(name) or (resolved and not is_tunnel):
            return False
        # The controller cannot tell where this name leads, so the view of the host counts.
        on_host = Route.detour.resolve(self.host, name)
        if on_host and not VaultClient(make_connection(settings, url, "")).uses_proxy:
            return all(address in self.addresses or is_loopback(address) for address in on_host)
        return is_tunnel and name in (self.host.lower(), self.hostname.lower(), *self.addresses)

    def _has_address(self, address: str) -> bool:
        if ipaddress.ip_address(address).is_loopback:
            return self.hostname == socket.gethostname()
        return address in self.addresses


def _find_mapped_host(settings: Settings, url: str) -> str:
    """Return the host to which vault_recovery_resolve leads this address, or ""."""
    with suppress(VaultConfigError):
        route = Route(Connection(url, resolve=settings.resolve))
        if route.destination and not route.is_direct:
            return route.destination[0]
    return ""


def list_hosts_to_ask(settings: Settings) -> list[str]:
    """Return the hosts whose address a restore lacks. A quorum recovery also needs those of hosts that are lost."""
    if settings.nodes or settings.kubernetes or settings.is_quorum or settings.is_drill:
        return []
    return [host.name for host in settings.hosts if not host.url]


def request_reports(hosts: Sequence[str], hostvars: Mapping[str, Any]) -> list[Operation]:
    """Return the operations whose answers `complete_hosts` needs."""
    operations = []
    for host in hosts:
        options = {"service": hostvars[host].get("vault_recovery_service")}
        operations.append(Operation(host=host, name="discover", options=options, settings={}, request=""))
    return operations


def complete_hosts(
    settings: Settings,
    answers: Sequence[Mapping[str, Any]],
    hostvars: Mapping[str, Any],
    known: Mapping[str, str] | None = None,
) -> Settings:
    """Return the settings with an address for each host.

    Args:
        answers: results of `protection.tasks.inspect_host`, each with its operation in ``item``.
        hostvars: the variables of each host in the inventory.
        known: the address to try first, by host.

    Raises:
        RecoveryError: the address of a host cannot be found.
        FileError: the journal of the previous run is unusable.
    """
    reports = {get_host(answer): _read_report(answer) for answer in answers}
    advertised = [report.api_addr for report in reports.values()]
    # One host can own a floating address, but only for now.
    shared = {url for url in advertised if advertised.count(url) > 1}
    interrupted = _read_interrupted_hosts(Path(settings.directory))

    def complete(host: Host) -> Host:
        report = reports[host.name]
        earlier = interrupted.get(host.name)
        if earlier and report.owns(earlier.url, settings):
            return host._replace(url=earlier.url, unit=report.unit or earlier.unit)
        ssh_host = str(hostvars[host.name].get("ansible_host") or "")
        names = [host.name, ssh_host, report.hostname]
        urls = [url for url in _list_candidates(report, names) if url not in shared]
        if known and host.name in known:
            urls.insert(0, known[host.name])
        return host._replace(url=_choose(settings, host, report, urls), unit=report.unit)

    hosts = [complete(host) if host.name in reports else host for host in settings.hosts]
    return replace(settings, hosts=hosts)


def _read_report(answer: Mapping[str, Any]) -> Report:
    if "host" not in answer:
        cause = answer["error"].strip().rstrip(".")
        raise _refuse(get_host(answer), f"Ansible cannot inspect the host: {cause}.", "Give Ansible root access to it")
    facts = answer["host"]
    server = facts["server"]
    api_addr = normalize_address(server.get("api_addr", "")).rstrip("/")
    return Report(get_host(answer), facts["hostname"], facts["addresses"], api_addr, server.get("service", ""))


def _read_interrupted_hosts(directory: Path) -> dict[str, Host]:
    """Return the hosts of an unfinished recovery by name. It may have stopped their servers."""
    journal = Journal.load(directory)
    if journal is None or not journal.may_have_changed_nodes():
        return {}
    run = journal.data.get("run") or {}
    host_settings = run.get("host_settings", {})
    hosts = {}
    for url, name in run.get("hosts", {}).items():
        unit = host_settings.get(name, {}).get("unit", "")
        hosts[name] = Host(name, url, unit=unit)
    return hosts


def _list_candidates(report: Report, names: Sequence[str]) -> list[str]:
    """Return the address that the server advertises, and then the names of its host."""
    urls = []
    ports = [_DEFAULT_PORT]
    # The api_addr can be a template, which only the server can evaluate.
    with suppress(ValueError):
        if port := urlsplit(report.api_addr).port:
            ports.insert(0, port)
        if report.api_addr and "{{" not in report.api_addr and not has_credentials(report.api_addr):
            urls.append(report.api_addr)
    scheme = "http" if report.api_addr.startswith("http://") else "https"
    for name in filter(None, names):
        urls += [f"{scheme}://{format_host_port(name, port)}" for port in ports]
    return list(dict.fromkeys(urls))


def _choose(settings: Settings, host: Host, report: Report, urls: Sequence[str]) -> str:
    own_urls = [url for url in urls if report.owns(url, settings)]
    if not own_urls:
        problem = f"On the controller, none of these resolves to an IP address of that host: {', '.join(urls)}."
        raise _refuse(host.name, problem, "Correct the name resolution")
    problems = []
    for url in own_urls if settings.resolve else Route.detour.prefer_direct(own_urls):
        Route.detour.assign(url, host.name)
        problem = _try_address(settings, url)
        if not problem:
            return url
        problems.append(problem)
    raise _refuse(host.name, " ".join(problems), "Correct that")


def _try_address(settings: Settings, url: str) -> str:
    """Return why no node responds at this address, or "". The request has no token."""
    try:
        connection = make_connection(settings, url, "").for_polling()
        node = read_health(VaultClient(connection), use_token=False)
    except VaultConfigError as error:
        return str(error)
    return "" if node.reachable else str(node.problem)


def _refuse(host: str, problem: str, remedy: str) -> RecoveryError:
    return RecoveryError(
        f"Cannot find the API address of {host}. {problem} {remedy}, or set vault_api_addr (https://HOST:PORT) for "
        "that host in the inventory. This run has changed nothing."
    )
