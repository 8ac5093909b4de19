# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find out whether the hosts are blank, and choose their addresses. This comes before the run has a journal."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from ....base.errors import RecoveryError
from ....net.addresses import is_address, resolve_name
from ....pki.chain import matches_host
from ....pki.node_certificates import read_leaf
from ....vault_api.nodes.addresses import spelled_as
from ....vault_api.route import Route
from ...node.new_host.blank_host import BUILDABLE_STATES, HostState
from ...node.origin_query import query_nodes
from ...node.server.listeners import is_loopback, list_tcp_listeners
from ...node.server.saved import Footprint, SavedServer, describe_footprint
from ..engine.journal import Journal
from ..engine.operations import get_host, list_problems
from ..engine.procedure_options import RestoreOptions
from ..engine.run import Operation
from ..engine.settings import Host, Settings
from .progress import RebuildRun, Report
from .rewrite import HostPlan, NewHost, find_shared_name, list_old_urls, listens_everywhere, plan_hosts
from .rewrite_config import read_config

Answers = Sequence[Mapping[str, Any]]

PROBE_SECONDS = 2.0


def may_build(settings: Settings) -> bool:
    """Return whether this kind of recovery builds the servers of a kit on blank hosts."""
    is_restore = isinstance(settings.procedure, RestoreOptions)
    uses_inventory = bool(settings.hosts) and not (settings.nodes or settings.kubernetes)
    has_one_site = len(settings.hosts) == len(settings.production)
    return is_restore and uses_inventory and has_one_site


def may_be_blank(settings: Settings) -> bool:
    """Return whether the hosts need a survey. Raises FileError."""
    urls = [host.url for host in settings.hosts]
    previous = Journal.load(Path(settings.directory))
    if "" in urls or (previous and "rebuild" in previous.state):
        return True
    return not all(response["reachable"] for response in query_nodes(urls, None, PROBE_SECONDS))


def request_survey(
    settings: Settings, servers: Mapping[str, SavedServer], hostvars: Mapping[str, Any]
) -> list[Operation]:
    """Return the operations whose answers `accept_hosts` needs. Raises CustodesError."""
    previous = Journal.load(Path(settings.directory))
    names = {host.name: _list_names(host, hostvars) for host in settings.hosts}
    common = {
        "step": "survey",
        "footprint": _describe_needs(list(servers.values())),
        "recovery_id": previous.data.get("lock_id", "") if previous else "",
        "names": [name for own in names.values() for name in own],
        "origin_urls": list_old_urls(servers),
    }
    operations = []
    for host, own in names.items():
        options = {**common, "certificate_names": list(filter(None, [*own, settings.tls_server_name]))}
        operations.append(Operation(host=host, name="rebuild", options=options, settings={}, request=""))
    return operations


def _describe_needs(servers: Sequence[SavedServer]) -> Footprint:
    """A server starts although its cluster port is taken, but no peer can reach it."""
    footprint = describe_footprint(servers)
    listeners = [listener for server in servers for listener in list_tcp_listeners(read_config(server))]
    cluster_ports = {listener.cluster_port for listener in listeners if not is_loopback(listener.host)}
    footprint["ports"] = sorted({*footprint["ports"], *cluster_ports})
    return footprint


def finds_blank_host(settings: Settings, answers: Answers) -> bool:
    """Return whether the recovery must build a server. Raises FileError."""
    states = set(map(_get_state, answers))
    if _has_changed_own_servers(settings):
        # The unfinished recovery may itself have stopped a server, and moved its data.
        states.discard(HostState.UNUSED.value)
    return not states.isdisjoint(BUILDABLE_STATES)


def list_stopped(settings: Settings, answers: Answers) -> list[str]:
    """Return a sentence for each stopped server that the recovery neither replaces nor starts. Raises FileError."""
    if _has_changed_own_servers(settings):
        return []
    stopped = [one for one in answers if _get_state(one) in (HostState.STOPPED.value, HostState.HAS_DATA.value)]
    return [f"{get_host(one)} is not blank: {one['report']['survey']['evidence']}." for one in stopped]


def _has_changed_own_servers(settings: Settings) -> bool:
    previous = Journal.load(Path(settings.directory))
    return bool(previous and previous.may_have_changed_nodes() and "rebuild" not in previous.state)


def accept_hosts(settings: Settings, progress: RebuildRun, answers: Answers, hostvars: Mapping[str, Any]) -> Settings:
    """Add the hosts to the progress, and return the settings with their addresses. Raises CustodesError."""
    if problems := " ".join(_iter_problems(answers)).strip():
        raise _refuse(problems)
    reports = {get_host(answer): answer["report"] for answer in answers}
    progress.reports = {host.name: reports[host.name] for host in settings.hosts}
    return replace(settings, hosts=place_hosts(settings, progress, settings.hosts, hostvars))


def place_hosts(
    settings: Settings, progress: RebuildRun, blank: Sequence[Host], hostvars: Mapping[str, Any]
) -> list[Host]:
    """Return the blank hosts with their addresses and units, and plan the servers. Raises CustodesError."""
    for host in blank:
        given = urlsplit(progress.urls.get(host.name, "")).hostname
        progress.addresses[host.name] = given or _choose_address(settings, progress, host, _list_names(host, hostvars))
    if len(set(progress.addresses.values())) < len(settings.hosts):
        listed = ", ".join(f"{host} has {address}" for host, address in progress.addresses.items())
        raise _refuse(f"Several hosts have the same address: {listed}. List each host once.")
    # The first of vault_recovery_nodes is initialized.
    first = [host.name for host in blank if host.url in spelled_as(settings.nodes[:1], [host.url])]
    progress.order = list(dict.fromkeys([*first, *progress.addresses]))
    progress.plans = plan_servers(progress, is_seal_lost=False)
    return [_complete(host, progress.plans[host.name]) for host in blank]


def plan_servers(progress: RebuildRun, *, is_seal_lost: bool) -> dict[str, HostPlan]:
    """Return the server of each host. Raises VaultConfigError."""
    hosts = []
    for name in progress.order:
        address, survey = progress.addresses[name], progress.reports[name]["survey"]
        own = [ip for ip in survey["resolved"].get(address, ()) if ip in survey["addresses"]]
        ip = own[0] if own else survey["ip"]
        host = NewHost(name, address, ip)
        if name in progress.node_ids:
            # Only the options of the role still have the values of these stanzas. A rehearsal's server is isolated.
            chosen = progress.node_ids[name], progress.urls[name], progress.tls_names[name]
            host = NewHost(name, address, ip, *chosen, registrations=("service_registration", "cloud"))
        hosts.append(host)
    return plan_hosts(progress.servers, hosts, is_seal_lost=is_seal_lost)


def _complete(host: Host, plan: HostPlan) -> Host:
    return host._replace(url=plan["api_url"], unit=plan["server"]["service"])


def _get_state(answer: Mapping[str, Any]) -> str:
    return str(answer["report"]["survey"]["state"]) if "report" in answer else ""


def _iter_problems(answers: Answers) -> Iterator[str]:
    yield list_problems(answers)
    surveys = {get_host(answer): answer["report"]["survey"] for answer in answers if "report" in answer}
    for host, survey in surveys.items():
        yield from (f"{host}: {problem}." for problem in survey["problems"])
    occupied = [
        f"on {host}, {one['evidence']}" for host, one in surveys.items() if one["state"] not in BUILDABLE_STATES
    ]
    if occupied:
        yield (
            f"Only some hosts are blank: {'; '.join(occupied)}. If the other nodes have a leader, use "
            "replace-vault-node.yml. If they only have their data, use recover-vault-quorum.yml. "
            "Otherwise, list only blank hosts, or only hosts with a running, empty server."
        )


def _list_names(host: Host, hostvars: Mapping[str, Any]) -> list[str]:
    names = [urlsplit(host.url).hostname, host.name, hostvars[host.name].get("ansible_host")]
    return list(dict.fromkeys(str(name) for name in names if name))


def _choose_address(settings: Settings, progress: RebuildRun, host: Host, names: Sequence[str]) -> str:
    """An address counts only if it leads to this host. That of an old inventory may lead to the old cluster."""
    report = progress.reports[host.name]
    usable = [name for name in names if _leads_to(progress, name, report, _list_own_views(settings, name))]
    usable += filter(None, [report["survey"]["ip"]])
    if Route.detour.has_host(host.name):
        # These names work only through SSH.
        unknown = [name for name in names if not resolve_name(name)]
        usable += [name for name in unknown if _leads_to(progress, name, report, [])]
    if not usable:
        raise _refuse(
            f"None of {', '.join(names)} resolves to {host.name} on the controller and on all hosts. Set "
            f"vault_api_addr for that host, with one of its addresses: {', '.join(report['survey']['addresses'])}."
        )
    if not report["chain"]:
        return usable[0]

    leaf = read_leaf(report["chain"])
    peer_name = progress.tls_names.get(host.name) or find_shared_name(progress.servers)
    # The controller verifies the first name of a pair, and the other nodes verify the second one.
    pairs = {address: {settings.tls_server_name or address, peer_name or address} for address in usable}
    for address, verified in pairs.items():
        if all(matches_host(name, leaf) for name in verified):
            return address
    raise _refuse(
        f"vault_server_tls_cert of {host.name} must be valid for {' and '.join(sorted(pairs[usable[0]]))}. A name "
        "counts only if it resolves to that host on the controller and on all hosts. Correct the name resolution, "
        "or use another certificate."
    )


def _list_own_views(settings: Settings, name: str) -> list[list[str]]:
    is_mapped = any(target.rpartition(":")[0] == name for target in settings.resolve)
    return [] if is_mapped else [resolve_name(name)]


def _leads_to(progress: RebuildRun, name: str, report: Report, on_controller: Sequence[list[str]]) -> bool:
    own = set(report["survey"]["addresses"])
    if is_address(name):
        return name in own
    views = list(on_controller)
    for other in progress.reports.values():
        resolved = other["survey"]["resolved"][name]
        # Debian resolves a host's own name to 127.0.1.1.
        is_local = other is report and any(map(is_loopback, resolved))
        if not (is_local and listens_everywhere(progress.servers)):
            views.append(resolved)
    return all(own.intersection(resolved) and _names_no_other_host(resolved, own) for resolved in views)


def _names_no_other_host(resolved: Sequence[str], own: set[str]) -> bool:
    return all(address in own or address.startswith("fe80:") for address in resolved)


def _refuse(problem: str) -> RecoveryError:
    return RecoveryError(f"Cannot build the servers. {problem} No server was set up.")
