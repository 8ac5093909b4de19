# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The hosts of the monitoring: what their variables say, and what read_monitoring_login.yml has read on them."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from typing import Any, Literal
from urllib.parse import urlsplit

from ansible.errors import AnsibleError
from ansible.template import Templar
from jinja2 import UndefinedError

from ...module_utils.base.errors import AlertingError
from ...module_utils.estate.inventory import Inventory
from ...module_utils.monitoring.login import order
from ...module_utils.monitoring.login.files import LOCAL_URLS
from ...module_utils.net.addresses import normalize_address
from ...module_utils.settings.parsers import to_bool
from ..ansible_core import Result, to_plain
from ..inputs.inventory import open_inventory
from ..inputs.variables import render_optional

Kind = Literal["prometheus", "alertmanager"]

ITEM = "__monitoring_login_host"
LOOPBACK = ("localhost", "127.0.0.1", "::1")
_REGISTERED = "__monitoring_login_hosts"
_UNREADABLE = (AnsibleError, UndefinedError)
"""Within a lookup, ansible-core 2.19 and later raise the error of Jinja."""
_ROLES = {"prometheus": "monitoring_rules", "alertmanager": "alertmanager_routes"}
_SERVICES = {"prometheus": "prometheus", "alertmanager": "prometheus-alertmanager"}


class Estate:
    """The hosts of the monitoring. Only the play of a role knows the variables that the play itself sets."""

    def __init__(self, templar: Templar, variables: Mapping[str, Any], role_kind: str) -> None:
        self._templar = templar
        self._variables = variables
        self._role_kind = role_kind
        self.inventory: Inventory = open_inventory(templar, variables)
        self.servers = {
            "prometheus": self.inventory.prometheus_hosts,
            "alertmanager": self.inventory.select("monitoring_alertmanager_hosts", "alertmanager"),
        }
        self.watchdogs = self.inventory.select("monitoring_watchdog_hosts", "watchdog")
        if role_kind:
            self.servers[role_kind] = sorted({*self.servers[role_kind], *variables["ansible_play_hosts_all"]})

    def read(self, host: str, kind: str, suffix: str) -> Any:
        """Return a variable of the role that manages this kind of server, or None."""
        name = f"{_ROLES[kind]}_{suffix}"
        own_host = self._variables["inventory_hostname"]
        if kind != self._role_kind or host not in self._variables["ansible_play_hosts_all"]:
            return self.inventory.read(host, name)
        is_in_inventory = any(self.inventory.read(one, name) is not None for one in (host, own_host))
        if is_in_inventory and host != own_host:
            return self.inventory.read(host, name)
        return render_optional(self._templar, name)

    def read_scraping(self, host: str, suffix: str) -> Any:
        """Return a variable of Prometheus. One that uses the role's own variables is None outside of that role."""
        try:
            return self.read(host, "prometheus", suffix)
        except _UNREADABLE:
            is_in_role = self._role_kind == "prometheus"
            return render_optional(self._templar, f"monitoring_rules_{suffix}") if is_in_role else None

    def is_installed(self, host: str, kind: str) -> bool:
        """Return whether a role installs this server. An earlier play leaves the result of `decide`."""
        has_run = "demands" in (self.inventory.read(host, f"__{_ROLES[kind]}_login") or {})
        return has_run or to_bool(self.read(host, kind, "install"))

    def wants_login(self, host: str, kind: str) -> bool:
        """Return whether the server is to demand the generated login, and has none of the operator."""
        switch = self.read(host, kind, "login")
        is_on = switch is None or to_bool(switch)
        return is_on and self.is_installed(host, kind) and not self.read(host, kind, "username")

    def list_guarded_kinds(self) -> list[str]:
        """Return the kinds of servers whose clients need the login."""
        return [kind for kind, hosts in self.servers.items() if any(self.wants_login(host, kind) for host in hosts)]

    def list_addresses(self, host: str) -> list[str]:
        """Return the names by which the inventory knows the host of a server."""
        urls = [self.read(host, kind, "url") for kind, hosts in self.servers.items() if host in hosts]
        names = [host, self.inventory.get_address(host), *(parse_host(str(url)) for url in urls if url)]
        return [name.lower() for name in names if name and name not in LOOPBACK]

    def list_clients(self) -> list[str]:
        """Return the further hosts whose agents query the servers."""
        hosts = list(self.watchdogs)
        for host in self.inventory.machines:
            # The secrets of host detection may not be loaded.
            with suppress(*_UNREADABLE):
                checks = self.inventory.read(host, "host_detection_infrastructure") or {}
                hosts += [host] if any(map(checks.get, _ROLES)) else []
        return hosts

    def describe(self, host: str, *, reads_clients: bool) -> dict[str, Any]:
        """Return the arguments of `observe` for a host."""
        kinds = [kind for kind, hosts in self.servers.items() if host in hosts]
        installed = [kind for kind in kinds if self.is_installed(host, kind)]
        services = {kind: self.read(host, kind, "service") or _SERVICES[kind] for kind in installed}
        if not reads_clients:
            return {"services": services}
        return {"services": services, "reads_clients": True, **{kind: self._locate(host, kind) for kind in kinds}}

    def _locate(self, host: str, kind: str) -> dict[str, str]:
        suffixes = {"url": "url", "ca_cert": "ca_cert", "url_username": "username", "url_password": "password"}
        given = {option: self.read(host, kind, suffix) for option, suffix in suffixes.items()}
        return {"url": LOCAL_URLS[kind], **{option: str(value) for option, value in given.items() if value}}


def parse_host(url: str) -> str:
    """Return the host of an address in lower case, or ""."""
    with suppress(ValueError):
        return urlsplit(normalize_address(url, "prometheus")).hostname or ""
    return ""


def list_results(variables: Mapping[str, Any]) -> list[Result]:
    """Return the result of each host that was read. Raises AlertingError."""
    registered = to_plain(variables.get(_REGISTERED) or {})
    if registered.get("failed") and "results" not in registered:
        raise AlertingError(f"Cannot list the hosts with the login of the monitoring: {registered.get('msg')}")
    return list(registered.get("results", ()))


def read_hosts(variables: Mapping[str, Any]) -> dict[str, order.Host]:
    """Return what each of these hosts has. Raises AlertingError."""
    hosts = {}
    for result in list_results(variables):
        fields = result.get("host") or {"problem": f"the host cannot be read: {result.get('msg')!s:.300}"}
        hosts[result[ITEM]["name"]] = order.Host(**fields)
    return hosts


def list_kinds(variables: Mapping[str, Any]) -> list[str]:
    """Return the kinds of servers with the login. A job has none."""
    return next((result[ITEM].get("kinds", []) for result in list_results(variables)), [])
