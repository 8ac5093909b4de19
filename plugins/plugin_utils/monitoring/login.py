# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find or generate the login of the servers that the roles install, and decide when they demand it.

The hosts of the servers keep the password. playbooks/tasks/read_monitoring_login.yml reads it from them.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from ansible.template import Templar

from ...module_utils.base.door.marks import as_filter, as_lookup, on_controller
from ...module_utils.base.errors import AlertingError
from ...module_utils.monitoring.login import files, order
from ...module_utils.report.model import OpenPoint
from ...module_utils.report.risks import Risk
from .. import run_state
from ..ansible_core import Result, is_controller, to_plain
from ..door.task import Task
from . import tls
from .hosts import ITEM, LOOPBACK, Estate, Kind, list_kinds, list_results, parse_host, read_hosts

_PROBE = "__monitoring_login_probe"
_CREDENTIAL = "monitoring-password"
_UNKNOWN_SENDERS = Risk(
    "unknown_alert_senders",
    "Alertmanager gets alerts from a server that is not in the inventory. It will reject those without the login.",
)


def locate_servers(task: Task) -> dict[str, str] | None:
    """Return the address of each kind of server on the task's host, or None if a probe from there finds nothing."""
    estate, host = Estate(task.templar, task.variables, ""), task.variables["inventory_hostname"]
    kinds = [kind for kind, hosts in estate.servers.items() if host in hosts]
    if kinds or (is_controller(task.variables) and any(estate.servers.values())):
        return {kind: estate.read(host, kind, "url") or files.LOCAL_URLS[kind] for kind in kinds}
    return None


def _list_hosts_of_job(estate: Estate, variables: Mapping[str, Any]) -> list[dict[str, Any]]:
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
    estate = Estate(templar, variables, kind)
    if "ansible_role_name" not in variables:
        return _list_hosts_of_job(estate, variables)
    kinds = estate.list_guarded_kinds()
    if not kinds:
        return []
    names = [host for one, hosts in estate.servers.items() for host in hosts if estate.is_installed(host, one)]
    if reads_clients:
        names += [*estate.servers["prometheus"], *estate.list_clients()]
    return [{"name": name, "addresses": estate.list_addresses(name), "kinds": kinds} for name in sorted(set(names))]


@as_lookup
def describe_host(
    host: str, kind: str, reads_clients: bool, *, templar: Templar, variables: Mapping[str, Any]
) -> dict[str, Any]:
    """Return the arguments of `observe` for a host of `list_hosts`. They can contain the operator's own login."""
    return Estate(templar, variables, kind).describe(host, reads_clients=reads_clients)


@as_lookup
def find_password(kind: str = "", *, variables: Mapping[str, Any]) -> str:
    """Return the password that the hosts have, or "". With a `kind`, only if those servers have the login."""
    return order.choose_password(read_hosts(variables)) if not kind or kind in list_kinds(variables) else ""


def _find_holders(variables: Mapping[str, Any]) -> dict[str, list[str]]:
    """Return the addresses of each host on which a job has read the estate's password."""
    hosts = read_hosts(variables)
    password = order.choose_password(hosts)
    items = [result[ITEM] for result in list_results(variables)] if password else []
    return {item["name"]: item.get("addresses", []) for item in items if hosts[item["name"]].password == password}


def is_holder(variables: Mapping[str, Any]) -> bool:
    """Return whether the task's host has the estate's password."""
    return variables["inventory_hostname"] in _find_holders(variables)


def list_holders(urls: Sequence[str], variables: Mapping[str, Any]) -> list[str]:
    """Return the `urls` that lead to a host with the estate's password, as seen from the task's host."""
    known = {address for addresses in _find_holders(variables).values() for address in addresses}
    known.update(LOOPBACK if is_holder(variables) else ())
    return [url for url in urls if parse_host(url) in known]


def find_drill_password(urls: Sequence[str], variables: Mapping[str, Any]) -> str:
    """Return the password if all Alertmanagers have it, or "". A drill sends one login to all of them.

    A lost host does not count.
    """
    hosts = read_hosts(variables)
    items = [result[ITEM] for result in list_results(variables) if result[ITEM].get("has_alertmanager")]
    read = {item["name"] for item in items if not hosts[item["name"]].problem}
    if not read or not read <= _find_holders(variables).keys():
        return ""
    known = {address for item in items for address in item["addresses"]}
    are_known = all(parse_host(url) in known or list_holders([url], variables) for url in urls)
    return order.choose_password(hosts) if are_known else ""


def list_lenders(variables: Mapping[str, Any]) -> list[str]:
    """Return the hosts whose Alertmanager has the estate's password, and so can accept a login for a drill."""
    items = [result[ITEM] for result in list_results(variables) if result[ITEM].get("has_alertmanager")]
    return sorted({item["name"] for item in items} & _find_holders(variables).keys())


@as_lookup
def provide_password(*, variables: Mapping[str, Any]) -> str:
    """Return the password for the host of a server, which is new if no host has one. Raises AlertingError."""
    if not list_kinds(variables):
        return ""
    own = read_hosts(variables).get(variables["inventory_hostname"])
    if own and own.problem and not own.is_guarded:
        raise AlertingError(f"Cannot tell whether the monitoring has a password, because {own.problem}")
    return find_password(variables=variables) or run_state.get_secret("monitoring", files.PASSWORD_BYTES)


@as_lookup
def is_unfinished(kind: str, *, templar: Templar, variables: Mapping[str, Any]) -> bool:
    """Return whether the server of this host lacks the login or the TLS of its kind, so that its clients are read."""
    own = read_hosts(variables).get(variables["inventory_hostname"], order.Host())
    lacks_tls = kind not in own.with_tls and tls.is_wanted(Estate(templar, variables, kind), kind, variables)
    return lacks_tls or (kind in list_kinds(variables) and not own.is_guarded.get(kind))


@on_controller
def decide(task: Task, kind: Kind, may_wait: bool = False) -> Result:
    """Return whether the server of this host ``demands`` the login, has ``tls``, or ``awaits_tls``. Raises RiskError.

    If it gets TLS now, ``switches`` has the ``host`` and the ``arguments`` of each call of `switch_clients`.

    Args:
        may_wait: a later play decides again, after the clients have got the login and the CA.
    """
    variables, host = task.variables, task.variables["inventory_hostname"]
    estate, hosts = Estate(task.templar, variables, kind), read_hosts(variables)
    own = hosts.get(host, order.Host())
    demands = estate.wants_login(host, kind) and _may_demand(task, estate, kind, may_wait=may_wait)
    result = {"demands": demands, "tls": demands and kind in own.with_tls, "awaits_tls": False, "switches": []}
    is_settled = result["tls"] or kind in own.with_own_web_config or estate.read(host, kind, "state") == "absent"
    if not demands or is_settled or not tls.is_wanted(estate, kind, variables):
        return result
    if _report_obstacles(task, f"{kind.capitalize()} has no TLS yet", order.list_tls_obstacles(kind, hosts), may_wait):
        return {**result, "awaits_tls": True}
    addresses = tls.list_endpoints(estate, host, files.PORTS[kind])
    switches = []
    for name in sorted({*estate.servers["prometheus"], *estate.watchdogs} & hosts.keys()):
        if hosts[name].is_guarded or not hosts[name].problem:
            service = estate.read(name, "prometheus", "service") or "prometheus"
            switches.append({"host": name, "arguments": {"addresses": addresses, "service": service}})
    return {**result, "tls": True, "switches": switches}


def _may_demand(task: Task, estate: Estate, kind: str, *, may_wait: bool) -> bool:
    variables, host = task.variables, task.variables["inventory_hostname"]
    hosts = read_hosts(variables)
    if hosts.get(host, order.Host()).is_guarded.get(kind):
        return True
    if estate.read(host, kind, "state") == "absent":
        return False
    password = provide_password(variables=variables)
    obstacles = order.list_obstacles(kind, hosts, password, variables["ansible_play_hosts_all"])
    if _report_obstacles(task, f"{kind.capitalize()} demands no login yet", obstacles, may_wait):
        return False
    if kind == "alertmanager" and order.has_unknown_senders(hosts):
        task.consent.require(_UNKNOWN_SENDERS)
    return True


def _report_obstacles(task: Task, effect: str, obstacles: Sequence[order.Obstacle], may_wait: bool) -> bool:
    """Return whether the server must wait. In check mode, the clients have not got what a real run gives them."""
    if task.check_mode:
        return False
    points = [] if may_wait else [OpenPoint(f"{effect}: {text}.", fix) for text, fix in obstacles]
    run_state.report(*points, host=task.variables["inventory_hostname"])
    return bool(obstacles)


@as_filter
def add_to_watchdog(settings: Mapping[str, Any], ca_file: str, *, variables: Mapping[str, Any]) -> dict[str, Any]:
    """Return the watchdog's ``config`` and ``credentials`` with the login for each server that has none.

    Args:
        ca_file: the path of the servers' CA on the watchdog's host, or "".
    """
    config, credentials = to_plain(settings["config"]), to_plain(settings["credentials"])
    password = find_password(variables=variables)
    if not password:
        # Without its login, the watchdog would report servers that work.
        for name, host in read_hosts(variables).items():
            if host.problem:
                raise AlertingError(f"Cannot get the watchdog's login from {name}, because {host.problem}")
        return {"config": config, "credentials": credentials}
    login = {"username": files.USERNAME, "password_credential": _CREDENTIAL}
    for kind in list_kinds(variables):
        config[kind] = [server if server.get("username") else {**server, **login} for server in config[kind]]
        for server in config[kind]:
            is_plain = server["url"].startswith("http://")
            server["url"] = tls.secure_url(server["url"], variables)
            if ca_file and (is_plain or tls.is_own(server["url"], variables)):
                server["ca_cert"] = ca_file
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
