# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide which servers of the monitoring get TLS from the roles' own CA, and tell their clients.

The clients use what each host serves now. module_utils/monitoring/login/clients.py describes the change to TLS.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any
from urllib.parse import urlsplit

from ansible.template import Templar

from ...module_utils.base.door.marks import as_lookup, on_controller
from ...module_utils.base.errors import AlertingError
from ...module_utils.estate.node_exporter import PORT as EXPORTER_PORT
from ...module_utils.monitoring.login import clients, files, order
from ...module_utils.net.addresses import format_host_port
from ...module_utils.report.model import Fix
from ...module_utils.report.risks import Risk
from .. import run_state
from ..ansible_core import Result
from ..door.task import Task
from .certificates import issue
from .hosts import ITEM, LOOPBACK, Estate, Kind, list_kinds, list_results, parse_host, read_hosts

_OWN_CONNECTION = ("scheme", "tls_config", "relabel_configs", "proxy_url", "basic_auth", "authorization", "oauth2")
"""With one of these options for a job, the operator decides how Prometheus reaches its targets."""
_OWN_SECTIONS = ("scrape_configs", "scrape_config_files")
_SECRET_BYTES = 32


def list_endpoints(estate: Estate, host: str, port: int) -> list[str]:
    """Return HOST:PORT for each name in the certificate of a host, except for loopback."""
    return [format_host_port(name, port) for name in _list_names(estate, host)]


def _list_names(estate: Estate, host: str) -> list[str]:
    return sorted({host, estate.inventory.get_address(host)})


def _iter_own_settings(estate: Estate, job: str) -> Iterator[str]:
    """Yield why the role cannot decide how each Prometheus reaches the targets of a job."""
    if not estate.servers["prometheus"]:
        yield "the inventory has no group prometheus"
    for host in estate.servers["prometheus"]:
        config = estate.read_scraping(host, "config") or {}
        options = (estate.read_scraping(host, "scrape_options") or {}).get(job) or {}
        has_own_alerting = job == "alertmanager" and "alertmanagers" in (config.get("alerting") or {})
        if not estate.is_installed(host, "prometheus"):
            yield f"the role has not installed Prometheus on {host}"
        elif has_own_alerting or config.keys() & _OWN_SECTIONS:
            yield "monitoring_rules_config has its own targets"
        elif options.keys() & _OWN_CONNECTION:
            yield f"monitoring_rules_scrape_options sets the connection of the job {job}"


def _iter_listed(estate: Estate, kind: str) -> Iterator[str]:
    """Yield each HOST:PORT at which the variables of a client expect a server of this kind."""
    for host in estate.servers["prometheus"]:
        targets = (estate.read_scraping(host, "targets") or {}).get(kind) or ()
        yield from (one for group in targets.values() for one in group) if isinstance(targets, dict) else targets
        if kind == "alertmanager":
            yield from estate.read_scraping(host, "alertmanagers") or ()
    for host in estate.watchdogs:
        yield from (urlsplit(one["url"]).netloc for one in estate.inventory.read(host, f"watchdog_{kind}") or ())


def _iter_refusals(estate: Estate, kind: str, hosts: Mapping[str, order.Host]) -> Iterator[str]:
    """Yield why the servers of a kind get no TLS. The roles must control them and each of their known clients."""
    for host in estate.servers[kind]:
        has_own_url = estate.read(host, kind, "url") not in (None, files.LOCAL_URLS[kind])
        if (
            not estate.wants_login(host, kind)
            or has_own_url
            or kind in hosts.get(host, order.Host()).with_own_web_config
        ):
            yield f"the server on {host} has your own address, login or arguments"
    if any(kind in host.with_tls for host in hosts.values()):
        return  # A later setting of a client must not turn TLS off.
    yield from _iter_own_settings(estate, kind)
    known = {one for host in estate.servers[kind] for one in list_endpoints(estate, host, files.PORTS[kind])}
    for address in set(_iter_listed(estate, kind)) - known:
        yield f"the target {address:.100} has neither the inventory name nor the ansible_host of a server"


def is_wanted(estate: Estate, kind: str, variables: Mapping[str, Any]) -> bool:
    """Return whether the servers of a kind have TLS, or get it when their clients are ready."""
    hosts = read_hosts(variables)
    has_tls = any(kind in host.with_tls for host in hosts.values())
    return kind in list_kinds(variables) and (has_tls or not any(_iter_refusals(estate, kind, hosts)))


@on_controller
def confirm_clear_text(task: Task, kind: Kind) -> Result:
    """Raise RiskError if another host will send the login to the server of this host, and that gets no TLS."""
    estate, host = Estate(task.templar, task.variables, kind), task.variables["inventory_hostname"]
    senders = {*estate.servers["prometheus"], *estate.watchdogs} - {host}
    is_exposed = senders and estate.wants_login(host, kind) and estate.read(host, kind, "state") != "absent"
    has_own_tls = str(estate.read(host, kind, "url")).startswith("https://")
    if is_exposed and not has_own_tls and not is_wanted(estate, kind, task.variables):
        reason = next(_iter_refusals(estate, kind, read_hosts(task.variables)), "it has no login")
        text = f"{kind.capitalize()} gets no TLS, because {reason}. Its login will cross the network in clear text."
        fix = Fix("Change that, or give the servers TLS of your own. See docs/guides/monitoring.md#tls.")
        task.consent.require(Risk("clear_text_login", text, fix))
    return {"changed": False}


def _provide_secret(variables: Mapping[str, Any]) -> str:
    hosts = read_hosts(variables)
    if secret := order.choose_authority(hosts).ca_secret:
        return secret
    if hosts and all(host.problem for host in hosts.values()):
        raise AlertingError("Cannot tell whether the monitoring has a CA, because none of its servers can be read.")
    return run_state.get_secret("monitoring-ca", _SECRET_BYTES)


@as_lookup
def issue_for_server(*, templar: Templar, variables: Mapping[str, Any]) -> dict[str, str]:
    """Return the keys and the certificates for the host of a server, by their paths. Raises AlertingError."""
    secret = _provide_secret(variables)
    names = [*_list_names(Estate(templar, variables, ""), variables["inventory_hostname"]), *LOOPBACK]
    return {
        files.CA_SECRET_FILE: f"{secret}\n",
        files.CA_FILE: issue(secret, "ca"),
        files.SERVER_FILE: issue(secret, "server", list(dict.fromkeys(names))),
        files.SCRAPER_FILE: issue(secret, "scraper"),
    }


@on_controller
def secure_exporter(task: Task) -> Result:
    """Give TLS to the host's node_exporter if each Prometheus can scrape it so. Return whether it ``has_tls``."""
    estate = Estate(task.templar, task.variables, "")
    arguments = {}
    if list_kinds(task.variables) and not any(_iter_own_settings(estate, "node")):
        secret, names = _provide_secret(task.variables), _list_names(estate, task.variables["inventory_hostname"])
        arguments = {"ca": issue(secret, "ca"), "identity": issue(secret, "exporter", names)}
    return task.call("monitoring.login.exporter.secure", arguments)


@as_lookup
def describe_clients(*, templar: Templar, variables: Mapping[str, Any]) -> dict[str, Any]:
    """Return the options with which Prometheus reaches each kind of server that has the login, and the job node."""
    estate, hosts = Estate(templar, variables, "prometheus"), read_hosts(variables)
    own_name = variables["inventory_hostname"]
    options: dict[str, Any] = dict.fromkeys(list_kinds(variables), files.CLIENT_OPTIONS)
    for kind in [kind for kind in options if is_wanted(estate, kind, variables)]:
        plain = {*order.list_plain_servers(kind, hosts)} & {*estate.servers[kind]}
        if kind == "prometheus" and kind not in hosts[own_name].with_tls:
            plain.add(own_name)  # A new server scrapes itself until its first restart.
        endpoints = [one for host in sorted(plain) for one in list_endpoints(estate, host, files.PORTS[kind])]
        rule = _set_scheme("http", clients.WITHOUT_TLS[kind], list(map(re.escape, endpoints)))
        options[kind] = {**options[kind], "scheme": "https", "tls_config": {"ca_file": files.CA_FILE}, **rule}
    if options and (exporters := _list_tls_exporters(estate, hosts[own_name])):
        tls = {"ca_file": files.CA_FILE, "cert_file": files.SCRAPER_FILE, "key_file": files.SCRAPER_FILE}
        options["node"] = {"tls_config": tls, **_set_scheme("https", clients.EXPORTERS_WITH_TLS, exporters)}
    return options


def _list_tls_exporters(estate: Estate, server: order.Host) -> list[str]:
    """Return the patterns of the exporters with TLS. The `server` remembers the hosts that this run has not read."""
    patterns = []
    for host in estate.inventory.machines:
        pattern = re.escape(format_host_port(estate.inventory.get_address(host), EXPORTER_PORT))
        secured = estate.inventory.read(host, "__monitoring_rules_secured_exporter") or {}
        is_of_team = secured.get("skipped")
        if not is_of_team and secured.get("has_tls", pattern in server.tls_exporters):
            patterns.append(pattern)
    return patterns


def _set_scheme(scheme: str, marker: str, patterns: Sequence[str]) -> dict[str, Any]:
    rule = {"source_labels": ["__address__"], "regex": "|".join([marker, *patterns])}
    return {"relabel_configs": [{**rule, "target_label": "__scheme__", "replacement": scheme}]}


def _list_with_tls(kind: str, variables: Mapping[str, Any]) -> list[str]:
    """Return the hosts at which a client must expect TLS for this kind of server."""
    hosts = read_hosts(variables)
    with_tls = [name for name, host in hosts.items() if kind in host.with_tls]
    lost = {name for name, host in hosts.items() if host.problem} - {*order.list_plain_servers(kind, hosts)}
    return [*with_tls, *lost] if with_tls else []


@as_lookup
def find_ca(kind: str = "", *, variables: Mapping[str, Any]) -> str:
    """Return the certificate of the CA that the hosts have, or "". With a `kind`, only if those servers have TLS."""
    has_tls = not kind or _list_with_tls(kind, variables)
    return order.choose_authority(read_hosts(variables)).ca_pem if has_tls else ""


def secure_url(url: str, variables: Mapping[str, Any]) -> str:
    """Return an address with HTTPS if its server has TLS from the roles."""
    return url.replace("http://", "https://", 1) if is_own(url, variables) else url


def is_own(url: str, variables: Mapping[str, Any]) -> bool:
    """Return whether an address leads to a server that has TLS from the roles, as seen from the task's host."""
    names = {result[ITEM]["name"]: result[ITEM]["addresses"] for result in list_results(variables)}
    for kind, port in files.PORTS.items():
        for host in _list_with_tls(kind, variables):
            known = [*names[host], *(LOOPBACK if host == variables["inventory_hostname"] else ())]
            if parse_host(url) in known and re.match(rf"https?://[^/]+:{port}(/|$)", url):
                return True
    return False
