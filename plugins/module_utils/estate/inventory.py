# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What an inventory says about the estate: the hosts of each job, and their addresses."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any, NamedTuple, Optional
from urllib.parse import urlsplit

from ..logs.backends.access import ALIASES, Access
from ..logs.host.ca_files import read_certificates
from ..net.addresses import format_host_port, normalize_address
from ..settings.parsers import to_bool
from ..vault_api.sites.record import GROUPS

_LOOPBACK = ("localhost", "127.0.0.1", "::1")


class Server(NamedTuple):
    """A server, with its base URL as other hosts reach it."""

    name: str
    url: str

    @property
    def address(self) -> str:
        """HOST:PORT, or only the host if the URL has no port."""
        return urlsplit(self.url).netloc


class Trust(NamedTuple):
    """The CA of a server: certificates from the controller, or a file on the hosts. Without both, the system's."""

    pem: str = ""
    path: str = ""


class Backend(NamedTuple):
    """A log backend. `type` is loki, elasticsearch or opensearch."""

    type: str
    url: str
    trust: Trust
    needs_login: bool


@dataclass
class Inventory:
    """Reads only what is asked for, because the secrets of other jobs may not be loaded. Raises CustodesError.

    Hosts are sorted by name, because Ansible's order of a group with children changes from run to run.

    Args:
        groups: the hosts of each group.
        read: returns a variable of a host, or None.
        match: returns the hosts of a pattern.
        resolve: returns a path on the controller as an absolute path.
        read_ca: returns the certificates of a file on the controller, given its path and its variable.
        shell_ca: the file in VAULT_CACERT, or "".
    """

    groups: Mapping[str, Sequence[str]]
    read: Callable[[str, str], Any]
    match: Callable[[str], list[str]]
    resolve: Callable[[str], str]
    read_ca: Callable[[str, str], str]
    shell_ca: str = ""

    def select(self, variable: str, group: str) -> list[str]:
        """Return the hosts of a playbook's pattern, which is that group by default."""
        pattern = self.read("localhost", variable)
        if pattern is None:
            # Ansible warns about a pattern that names no group and no host. A host can have the name of the group.
            namesakes = [host for host in self.groups.get("all", ()) if host == group]
            return sorted(self.groups.get(group, namesakes))
        return sorted(self.match(",".join(pattern) if isinstance(pattern, list) else pattern)) if pattern else []

    def is_true(self, host: str, variable: str) -> bool:
        """Return whether a host has this switch on."""
        return to_bool(self.read(host, variable))

    def get_address(self, host: str) -> str:
        """Return the name or the IP address at which other hosts reach a host."""
        address = self.read(host, "ansible_host")
        # A loopback address is a tunnel of the controller.
        return str(address) if address and address not in _LOOPBACK else host

    @cached_property
    def machines(self) -> list[str]:
        """All hosts but the controller."""
        return sorted(host for host in self.groups["all"] if host not in _LOOPBACK)

    @cached_property
    def prometheus_hosts(self) -> list[str]:
        """The hosts with a Prometheus."""
        return self.select("monitoring_hosts", "prometheus")

    @cached_property
    def prometheus(self) -> list[Server]:
        """The Prometheus servers, with the names in their heartbeats."""
        servers = [self._locate(host, "monitoring_rules_url", 9090) for host in self.prometheus_hosts]
        return [one._replace(name=self.read(one.name, "monitoring_rules_name") or one.name) for one in servers]

    @cached_property
    def alertmanagers(self) -> list[Server]:
        """The Alertmanagers."""
        hosts = self.select("monitoring_alertmanager_hosts", "alertmanager")
        return [self._locate(host, "alertmanager_routes_url", 9093) for host in hosts]

    def _locate(self, host: str, variable: str, port: int) -> Server:
        """The variable has the URL as seen from the host itself."""
        url = urlsplit(self.read(host, variable) or f"http://127.0.0.1:{port}")
        name = self.get_address(host) if url.hostname in _LOOPBACK else str(url.hostname)
        address = format_host_port(name, url.port) if url.port else name
        return Server(host, f"{url.scheme}://{address}{url.path.rstrip('/')}")

    @cached_property
    def derives_targets(self) -> bool:
        """Whether the collection installs a Prometheus without a list of targets."""
        installed = [host for host in self.prometheus_hosts if self.is_true(host, "monitoring_rules_install")]
        present = [host for host in installed if self.read(host, "monitoring_rules_state") != "absent"]
        return any(self.read(host, "monitoring_rules_targets") is None for host in present)

    @cached_property
    def vault_nodes(self) -> list[Server]:
        """The nodes of both sites."""
        hosts = [host for group in GROUPS.values() for host in sorted(self.groups.get(group, ()))]
        return [Server(host, self._get_vault_url(host)) for host in hosts]

    def _get_vault_url(self, host: str) -> str:
        address = self.read(host, "vault_api_addr") or format_host_port(self.get_address(host), 8200)
        return normalize_address(address).rstrip("/")

    @property
    def cluster_name(self) -> str:
        """The value of the label ``cluster``."""
        return str(self.read_of_vault("vault_server_cluster_name") or "vault")

    def read_of_vault(self, variable: str) -> Any:
        """Return a variable of the first node, or None."""
        return self.read(self.vault_nodes[0].name, variable) if self.vault_nodes else None

    @cached_property
    def vault_ca_file(self) -> str:
        """The file on the controller with Vault's CA, or "". The role vault_server has the same default."""
        path = self.read_of_vault("vault_server_ca_cert") or self.read_of_vault("vault_recovery_ca_cert")
        return self.resolve(path) if path else self.shell_ca

    @cached_property
    def vault_trust(self) -> Trust:
        """Vault's CA."""
        return Trust(self.read_ca(self.vault_ca_file, "vault_server_ca_cert"))

    @cached_property
    def shippers(self) -> list[str]:
        """The hosts that have a log pipeline."""
        hosts = [host for host in self.select("log_pipeline_hosts", "all") if host not in _LOOPBACK]
        return [host for host in hosts if self.has_pipeline(host)]

    def has_pipeline(self, host: str) -> bool:
        """Return whether a host's variables describe a log pipeline on that host."""
        is_in_pods = self.read(host, "fluent_bit_kubernetes") or self.read(host, "fluent_bit_manifest")
        is_absent = self.read(host, "fluent_bit_state") == "absent"
        return bool(self.read(host, "fluent_bit_primary")) and not (is_in_pods or is_absent)

    def find_backend(self, host: str, alias: str) -> Optional[Backend]:
        """Return the backend of an output, or None if the output does not show its address."""
        variable = f"fluent_bit_{alias}"
        output = self.read(host, variable)
        addresses = Access({variable: output}.get, self.resolve).list_addresses()
        # Fluent Bit fills in a variable.
        if not addresses or "$" in addresses[0]["url"]:
            return None
        pem = read_certificates({alias: output}, self.resolve).get(alias, "")
        trust = Trust(pem) if pem else Trust(path=str(output.get("ca_file") or ""))
        return Backend(addresses[0]["type"], addresses[0]["url"], trust, bool(output.get("token_env")))

    @cached_property
    def backends(self) -> list[Backend]:
        """The log backends of all hosts."""
        found = (self.find_backend(host, alias) for host in self.shippers for alias in ALIASES)
        return list({backend.url: backend for backend in found if backend}.values())
