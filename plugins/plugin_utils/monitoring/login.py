# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find or generate the login of the servers that the roles install, and decide when they demand it.

The hosts of the servers keep the password. playbooks/tasks/read_monitoring_login.yml reads it from them.
"""

from __future__ import annotations

import hashlib
from collections.abc import Mapping, Sequence
from contextlib import suppress
from datetime import datetime, timezone
from typing import Any, Literal
from urllib.parse import urlsplit

from ansible.errors import AnsibleError
from ansible.template import Templar

from ...module_utils.agent.version import VERSION
from ...module_utils.base.door.marks import as_filter, as_lookup, on_controller
from ...module_utils.base.errors import AlertingError
from ...module_utils.estate.inventory import Inventory
from ...module_utils.monitoring.login import files, order
from ...module_utils.net.addresses import normalize_address
from ...module_utils.report.model import Fix, OpenPoint
from ...module_utils.report.risks import Risk
from ...module_utils.settings.parsers import to_bool
from .. import run_state
from ..ansible_core import Result, is_controller, to_plain
from ..door.task import Task
from ..inputs.inventory import open_inventory
from ..inputs.variables import render_optional

Kind = Literal["prometheus", "alertmanager"]

_ITEM = "__monitoring_login_host"
_REGISTERED = "__monitoring_login_hosts"
_PROBE = "__monitoring_login_probe"
_LOOPBACK = ("localhost", "127.0.0.1", "::1")
_ROLES = {"prometheus": "monitoring_rules", "alertmanager": "alertmanager_routes"}
_SERVICES = {"prometheus": "prometheus", "alertmanager": "prometheus-alertmanager"}
_URLS = {"prometheus": "http://127.0.0.1:9090", "alertmanager": "http://127.0.0.1:9093"}
_CREDENTIAL = "monitoring-password"
_UNKNOWN_SENDERS = Risk(
    "unknown_alert_senders",
    "Alertmanager gets alerts from a server that is not in the inventory. It will reject those without the login.",
)
_CLEAR_TEXT = Risk(
    "clear_text_login",
    "The login of Prometheus and Alertmanager will cross the network in clear text. Its reader can silence all alerts.",
    Fix(
        "Keep the ports 9090 and 9093 in a trusted network. Or set monitoring_rules_login and "
        "alertmanager_routes_login to false, and give the servers TLS and a login of your own."
    ),
)


class _Estate:
    """The hosts of the monitoring. Only the play of a role knows the variables that the play itself sets."""

    def __init__(self, templar: Templar, variables: Mapping[str, Any], role_kind: str) -> None:
        self._templar = templar
        self._variables = variables
        self._role_kind = role_kind
        self._inventory: Inventory = open_inventory(templar, variables)
        self.servers = {
            "prometheus": self._inventory.prometheus_hosts,
            "alertmanager": self._inventory.select("monitoring_alertmanager_hosts", "alertmanager"),
        }
        self.watchdogs = self._inventory.select("monitoring_watchdog_hosts", "watchdog")
        if role_kind:
            self.servers[role_kind] = sorted({*self.servers[role_kind], *variables["ansible_play_hosts_all"]})

    def read(self, host: str, kind: str, suffix: str) -> Any:
        """Return a variable of the role that manages this kind of server, or None."""
        name = f"{_ROLES[kind]}_{suffix}"
        own_host = self._variables["inventory_hostname"]
        if kind != self._role_kind or host not in self._variables["ansible_play_hosts_all"]:
            return self._inventory.read(host, name)
        is_in_inventory = any(self._inventory.read(one, name) is not None for one in (host, own_host))
        if is_in_inventory and host != own_host:
            return self._inventory.read(host, name)
        return render_optional(self._templar, name)

    def is_installed(self, host: str, kind: str) -> bool:
        """Return whether a role installs this server. An earlier play leaves the result of `decide`."""
        has_run = "demands" in (self._inventory.read(host, f"__{_ROLES[kind]}_login") or {})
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
        names = [host, self._inventory.get_address(host), *(_parse_host(str(url)) for url in urls if url)]
        return [name.lower() for name in names if name and name not in _LOOPBACK]

    def list_clients(self) -> list[str]:
        """Return the further hosts whose agents query the servers."""
        hosts = list(self.watchdogs)
        for host in self._inventory.machines:
            # The secrets of host detection may not be loaded.
            with suppress(AnsibleError):
                checks = self._inventory.read(host, "host_detection_infrastructure") or {}
                hosts += [host] if any(map(checks.get, _ROLES)) else []
        return hosts

    def describe(self, host: str, *, reads_clients: bool) -> dict[str, Any]:
        """Return the arguments of `observe` for a host."""
        kinds = [kind for kind, hosts in self.servers.items() if host in hosts]
        installed = [kind for kind in kinds if self.is_installed(host, kind)]
        services = {kind: self.read(host, kind, "service") or _SERVICES[kind] for kind in installed}
        if not reads_clients:
            return {"services": services}
        return {"services": services, "version": VERSION, **{kind: self._locate(host, kind) for kind in kinds}}

    def _locate(self, host: str, kind: str) -> dict[str, str]:
        suffixes = {"url": "url", "ca_cert": "ca_cert", "url_username": "username", "url_password": "password"}
        given = {option: self.read(host, kind, suffix) for option, suffix in suffixes.items()}
        return {"url": _URLS[kind], **{option: str(value) for option, value in given.items() if value}}


def _parse_host(url: str) -> str:
    with suppress(ValueError):
        return urlsplit(normalize_address(url, "prometheus")).hostname or ""
    return ""


def locate_servers(task: Task) -> dict[str, str] | None:
    """Return the address of each kind of server on the task's host, or None if a probe from there finds nothing."""
    estate, host = _Estate(task.templar, task.variables, ""), task.variables["inventory_hostname"]
    kinds = [kind for kind, hosts in estate.servers.items() if host in hosts]
    if kinds or (is_controller(task.variables) and any(estate.servers.values())):
        return {kind: estate.read(host, kind, "url") or _URLS[kind] for kind in kinds}
    return None


def _list_hosts_of_job(estate: _Estate, variables: Mapping[str, Any]) -> list[dict[str, Any]]:
    """A job may lack the variables of the deployment, so it reads all servers if a probe has met the login."""
    probes = [variables["hostvars"][host].get(_PROBE) or {} for host in variables["ansible_play_hosts"]]
    servers = [(host, kind) for kind, hosts in estate.servers.items() for host in hosts]
    if not any(probe.get("needs_login") for probe in probes):
        servers = [server for server in servers if estate.wants_login(*server)]
    return [
        {"name": name, "addresses": estate.list_addresses(name), "has_alertmanager": (name, "alertmanager") in servers}
        for name in sorted(dict(servers))
    ]


@as_lookup
def list_hosts(
    kind: str, reads_clients: bool, *, templar: Templar, variables: Mapping[str, Any]
) -> list[dict[str, Any]]:
    """Return the ``name`` of each host to read. For a role, each item has the ``kinds`` of servers with the login.

    Args:
        kind: the kind of server that the calling role manages, or "".
        reads_clients: whether the role has to decide if its server may demand the login.
    """
    estate = _Estate(templar, variables, kind)
    if "ansible_role_name" not in variables:
        return _list_hosts_of_job(estate, variables)
    kinds = estate.list_guarded_kinds()
    if not kinds:
        return []
    names = [host for one, hosts in estate.servers.items() for host in hosts if estate.is_installed(host, one)]
    if reads_clients:
        names += [*estate.servers["prometheus"], *estate.list_clients()]
    return [{"name": name, "kinds": kinds} for name in sorted(set(names))]


@as_lookup
def describe_host(
    host: str, kind: str, reads_clients: bool, *, templar: Templar, variables: Mapping[str, Any]
) -> dict[str, Any]:
    """Return the arguments of `observe` for a host of `list_hosts`. They can contain the operator's own login."""
    return _Estate(templar, variables, kind).describe(host, reads_clients=reads_clients)


def _list_results(variables: Mapping[str, Any]) -> list[Result]:
    registered = to_plain(variables.get(_REGISTERED) or {})
    if registered.get("failed") and "results" not in registered:
        raise AlertingError(f"Cannot list the hosts with the login of the monitoring: {registered.get('msg')}")
    return list(registered.get("results", ()))


def _read_hosts(variables: Mapping[str, Any]) -> dict[str, order.Host]:
    hosts = {}
    for result in _list_results(variables):
        fields = result.get("host") or {"problem": f"the host cannot be read: {result.get('msg')!s:.300}"}
        hosts[result[_ITEM]["name"]] = order.Host(**fields)
    return hosts


def _list_kinds(variables: Mapping[str, Any]) -> list[str]:
    return next((result[_ITEM].get("kinds", []) for result in _list_results(variables)), [])


@as_lookup
def find_password(kind: str = "", *, variables: Mapping[str, Any]) -> str:
    """Return the password that the hosts have, or "". With a `kind`, only if those servers have the login."""
    return order.choose_password(_read_hosts(variables)) if not kind or kind in _list_kinds(variables) else ""


def _find_holders(variables: Mapping[str, Any]) -> dict[str, list[str]]:
    """Return the addresses of each host on which a job has read the estate's password."""
    hosts = _read_hosts(variables)
    password = order.choose_password(hosts)
    items = [result[_ITEM] for result in _list_results(variables)] if password else []
    return {item["name"]: item.get("addresses", []) for item in items if hosts[item["name"]].password == password}


def is_holder(variables: Mapping[str, Any]) -> bool:
    """Return whether the task's host has the estate's password."""
    return variables["inventory_hostname"] in _find_holders(variables)


def list_holders(urls: Sequence[str], variables: Mapping[str, Any]) -> list[str]:
    """Return the `urls` that lead to a host with the estate's password, as seen from the task's host."""
    known = {address for addresses in _find_holders(variables).values() for address in addresses}
    known.update(_LOOPBACK if is_holder(variables) else ())
    return [url for url in urls if _parse_host(url) in known]


def find_drill_password(urls: Sequence[str], variables: Mapping[str, Any]) -> str:
    """Return the password if all Alertmanagers have it, or "". A drill sends one login to all of them.

    A lost host does not count.
    """
    hosts = _read_hosts(variables)
    items = [result[_ITEM] for result in _list_results(variables) if result[_ITEM].get("has_alertmanager")]
    read = {item["name"] for item in items if not hosts[item["name"]].problem}
    if not read or not read <= _find_holders(variables).keys():
        return ""
    known = {address for item in items for address in item["addresses"]}
    are_known = all(_parse_host(url) in known or list_holders([url], variables) for url in urls)
    return order.choose_password(hosts) if are_known else ""


def list_lenders(variables: Mapping[str, Any]) -> list[str]:
    """Return the hosts whose Alertmanager has the estate's password, and so can accept a login for a drill."""
    items = [result[_ITEM] for result in _list_results(variables) if result[_ITEM].get("has_alertmanager")]
    return sorted({item["name"] for item in items} & _find_holders(variables).keys())


@as_lookup
def provide_password(*, variables: Mapping[str, Any]) -> str:
    """Return the password for the host of a server, which is new if no host has one. Raises AlertingError."""
    if not _list_kinds(variables):
        return ""
    own = _read_hosts(variables).get(variables["inventory_hostname"])
    if own and own.problem and not own.is_guarded:
        raise AlertingError(f"Cannot tell whether the monitoring has a password, because {own.problem}")
    return find_password(variables=variables) or run_state.get_secret("monitoring", files.PASSWORD_BYTES)


@as_lookup
def describe_clients(*, variables: Mapping[str, Any]) -> dict[str, Any]:
    """Return the options with which Prometheus reaches each kind of server that has the login."""
    return dict.fromkeys(_list_kinds(variables), files.CLIENT_OPTIONS)


@as_filter
def derive_cluster_key(password: str) -> str:
    """Return the private key and the certificate that all Alertmanagers with this password share, or "".

    Ed25519 signs without randomness, so each run gets the same text, and the hosts need no second secret.
    """
    if not password:
        return ""
    # ansible-test lacks this dependency of Ansible.
    from cryptography import x509  # noqa: PLC0415
    from cryptography.hazmat.primitives import serialization  # noqa: PLC0415
    from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey  # noqa: PLC0415

    key = Ed25519PrivateKey.from_private_bytes(hashlib.sha256(f"cluster {password}".encode()).digest())
    name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, files.GOSSIP_NAME)])
    # RFC 5280 reserves the last date for a certificate that does not expire.
    begin, end = datetime(2020, 1, 1, tzinfo=timezone.utc), datetime(9999, 12, 31, 23, 59, 59, tzinfo=timezone.utc)
    builder = x509.CertificateBuilder(name, name, key.public_key(), 1, begin, end)
    builder = builder.add_extension(x509.SubjectAlternativeName([x509.DNSName(files.GOSSIP_NAME)]), critical=False)
    pem = serialization.Encoding.PEM
    private = key.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    return (private + builder.sign(key, None).public_bytes(pem)).decode()


@as_lookup
def is_open(kind: str, *, variables: Mapping[str, Any]) -> bool:
    """Return whether the server of this host lacks the login that its kind has, so that its clients must be read."""
    own = _read_hosts(variables).get(variables["inventory_hostname"], order.Host())
    return kind in _list_kinds(variables) and not own.is_guarded.get(kind)


@on_controller
def confirm_clear_text(task: Task, kind: Kind) -> Result:
    """Raise RiskError if another host will send the login to the server of this host, which has no TLS."""
    estate, host = _Estate(task.templar, task.variables, kind), task.variables["inventory_hostname"]
    senders = {*estate.servers["prometheus"], *estate.watchdogs} - {host}
    if senders and estate.wants_login(host, kind) and estate.read(host, kind, "state") != "absent":
        task.consent.require(_CLEAR_TEXT)
    return {"changed": False}


@on_controller
def decide(task: Task, kind: Kind, may_wait: bool = False) -> Result:
    """Return whether the server of this host ``demands`` the login. Raises RiskError.

    Args:
        may_wait: a later play decides again, after the clients have got the login.
    """
    variables, host = task.variables, task.variables["inventory_hostname"]
    estate = _Estate(task.templar, variables, kind)
    if not estate.wants_login(host, kind):
        return {"demands": False}
    if not is_open(kind, variables=variables):
        return {"demands": True}
    if estate.read(host, kind, "state") == "absent":
        return {"demands": False}
    hosts = _read_hosts(variables)
    password = provide_password(variables=variables)
    obstacles = order.list_obstacles(kind, hosts, password, variables["ansible_play_hosts_all"])
    # In check mode, the clients have not got the login that a real run gives them.
    if obstacles and not task.check_mode:
        points = [OpenPoint(f"{kind.capitalize()} demands no login yet: {text}.", fix) for text, fix in obstacles]
        run_state.report(*([] if may_wait else points), host=host)
        return {"demands": False}
    if kind == "alertmanager" and order.has_unknown_senders(hosts):
        task.consent.require(_UNKNOWN_SENDERS)
    return {"demands": True}


@as_filter
def add_to_watchdog(settings: Mapping[str, Any], *, variables: Mapping[str, Any]) -> dict[str, Any]:
    """Return the watchdog's ``config`` and ``credentials`` with the login for each server that has none."""
    config, credentials = to_plain(settings["config"]), to_plain(settings["credentials"])
    password = find_password(variables=variables)
    if not password:
        # Without its login, the watchdog would report servers that work.
        for name, host in _read_hosts(variables).items():
            if host.problem:
                raise AlertingError(f"Cannot get the watchdog's login from {name}, because {host.problem}")
        return {"config": config, "credentials": credentials}
    login = {"username": files.USERNAME, "password_credential": _CREDENTIAL}
    for kind in _list_kinds(variables):
        config[kind] = [server if server.get("username") else {**server, **login} for server in config[kind]]
    return {"config": config, "credentials": {**credentials, _CREDENTIAL: password}}


@as_filter
def choose_for_delivery_test(
    url: str, found: Mapping[str, Any], username: str, password: str, *, variables: Mapping[str, Any]
) -> dict[str, str]:
    """Return ``url_username`` and ``url_password`` for an Alertmanager, or neither.

    Args:
        found: the result of `assessment.list_alertmanagers`, or nothing for the Alertmanager of the task's host.
        username, password: the operator's login.
    """
    own = {"url_username": username, "url_password": password} if username else {}
    if found.get("username"):
        return {"url_username": found["username"], "url_password": password}
    generated = password if username == files.USERNAME and password else find_password(variables=variables)
    login = {"url_username": files.USERNAME, "url_password": generated} if generated else {}
    if "urls" in found:
        return login if url in found.get("holders", ()) else {}
    return login if is_holder(variables) else own
