# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Tell the blank host from the living nodes, and find their addresses. This comes before the run has a journal."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any, NamedTuple
from urllib.parse import urlsplit

from ....base.errors import RecoveryError
from ...node.new_host.blank_host import NEW_STATES, HostState, Survey
from ..engine import discovery
from ..engine.loop import Answers
from ..engine.operations import get_host, list_problems
from ..engine.run import Operation
from ..engine.settings import Settings
from ..rebuild import survey
from ..rebuild.progress import RebuildRun
from .progress import ReplaceRun

_INVENTORY = (
    "Name an inventory (-i) in the kit's directory whose group 'vault' has the living nodes and one blank host."
)
_BY_HAND = "See 'Without a blank host' in the runbook vault-node-lost.md."


class Kit(NamedTuple):
    """The cluster as the kit describes it. `urls` has the API address of each host."""

    cluster_id: str
    urls: Mapping[str, str]
    has_second_site: bool


def request_survey(settings: Settings, kit: Kit, rebuild: RebuildRun, hostvars: Mapping[str, Any]) -> list[Operation]:
    """Return the operations whose answers `accept_hosts` needs. Raises CustodesError."""
    has_second_site = kit.has_second_site or len(settings.production) > len(settings.hosts)
    if settings.kubernetes or has_second_site:
        raise refuse(f"This playbook covers neither pods nor a cluster with a second site. {_BY_HAND}")
    if not rebuild.servers:
        raise refuse("The kit has no saved server. Run protect_vault with the living nodes, and read its result.")
    if not settings.login:
        raise refuse("Ansible reads the kit's login only for an inventory file in the kit. Move your inventory there.")
    if len(settings.hosts) < 2:
        raise refuse(_INVENTORY)
    operations = survey.request_survey(settings, rebuild.servers, hostvars)
    first, *_others = rebuild.servers.values()
    for operation in discovery.request_reports([host.name for host in settings.hosts], hostvars):
        operation["options"]["port"] = rebuild.servers.get(operation["host"], first)["port"]
        operations.append(operation)
    return operations


def accept_hosts(
    settings: Settings, kit: Kit, rebuild: RebuildRun, answers: Answers, hostvars: Mapping[str, Any]
) -> tuple[Settings, ReplaceRun]:
    """Add the hosts to `rebuild`. Return the settings, in which the new host is the last one. Raises CustodesError."""
    if problems := list_problems({get_host(one): one for one in answers if one.get("error")}.values()):
        raise refuse(f"{problems} The inventory must not list the lost host. {_INVENTORY}")
    rebuild.reports = {get_host(answer): answer["report"] for answer in answers if "report" in answer}
    name = _choose_new_host({host: report["survey"] for host, report in rebuild.reports.items()})
    inspections = {get_host(answer): answer for answer in answers if "host" in answer}
    del inspections[name]
    node_ids = {host: _get_node_id(answer) for host, answer in inspections.items()}

    unknown = [inspections[host.name] for host in settings.hosts if host.name != name and not host.url]
    settings = discovery.complete_hosts(settings, unknown, hostvars, kit.urls)
    living = [host for host in settings.hosts if host.name != name]
    rebuild.addresses = {host.name: urlsplit(host.url).hostname or "" for host in living}
    blank = [host for host in settings.hosts if host.name == name]
    hosts = living + survey.place_hosts(settings, rebuild, blank, hostvars)
    return replace(settings, hosts=hosts, nodes=[]), ReplaceRun(name, kit.cluster_id, node_ids)


def _choose_new_host(surveys: Mapping[str, Survey]) -> str:
    blank = [host for host, found in surveys.items() if found["state"] in NEW_STATES]
    begun = [host for host, found in surveys.items() if found["state"] == HostState.BUILDING.value]
    # The host of an unfinished run can be a living node by now.
    candidates = blank or begun
    if not candidates:
        evidence = "; ".join(f"on {host}, {found['evidence']}" for host, found in surveys.items())
        raise refuse(
            f"No host is blank: {evidence}. If 'operator raft autopilot state' lists only healthy voters, and all of "
            "these hosts, nothing is left to replace. Otherwise, see the runbook vault-node-lost.md."
        )
    if len(blank) == len(surveys):
        raise refuse("All hosts are blank. Add the living nodes. If no node has its data, use recover-vault.yml.")
    if len(candidates) > 1:
        raise refuse(f"Several hosts are new: {', '.join(candidates)}. List one of them in each run.")
    (name,) = candidates
    if problems := "; ".join(surveys[name]["problems"]):
        raise refuse(f"{name}: {problems}.")
    return name


def _get_node_id(inspection: Mapping[str, Any]) -> str:
    host, server = get_host(inspection), inspection["host"]["server"]
    if not server:
        raise refuse(
            f"{host} is not blank, and no running server was found on it. Start that server. If too few nodes can "
            "start to elect a leader, use recover-vault-quorum.yml."
        )
    return str(server["node_id"])


def refuse(problem: str) -> RecoveryError:
    """Return the error of a run that has not begun."""
    return RecoveryError(f"Cannot replace a node. {problem} This run has changed nothing.")
