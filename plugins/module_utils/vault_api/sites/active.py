# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide from the answers of the hosts on which site a playbook acts."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from typing import Any, TypedDict

from ...base.errors import ConfigError, FileError
from ...base.untrusted import load_json
from ...report.model import Note
from ..nodes.health import NodeHealth
from .copies import list_indexes, recommend_copy
from .record import (
    GROUPS,
    PLAYBOOKS,
    RECORD_FILE,
    SiteRecord,
    check_record,
    choose_newest,
    get_other,
    must_stay_stopped,
)

_ANSWER = re.compile(r"@server ([^\n]*)\n(?:@record(.*))?@end", re.DOTALL)
"""The output of the command in playbooks/tasks/read_sites.yml."""
_RUNNING = {"active", "activating", "reloading"}


class Sites(TypedDict):
    """See the return value of the module vault_active_site."""

    active: str
    group: str
    hosts: list[str]
    standby_hosts: list[str]
    record: SiteRecord
    records: dict[str, SiteRecord | None]
    running: list[str]
    deployed: list[str]


def get_active_hosts(variables: Mapping[str, Any]) -> list[str]:
    """Return the hosts of the active site from the variables of a task. With one site, they are the group ``vault``."""
    groups = variables["groups"]
    sites = variables["hostvars"]["localhost"].get("__vault_sites") if groups.get(GROUPS["b"]) else None
    return list(groups.get(sites["group"] if sites else GROUPS["a"], ()))


def get_all_hosts(variables: Mapping[str, Any]) -> list[str]:
    """Return the hosts of both sites from the variables of a task."""
    return [host for group in GROUPS.values() for host in variables["groups"].get(group, ())]


def find_active_site(
    hosts: Mapping[str, list[str]],
    outputs: Mapping[str, str],
    chosen: str | None = None,
    *,
    strict: bool = False,
    alone: bool = False,
    read_nodes: Callable[[Sequence[str]], Mapping[str, NodeHealth]] = lambda _hosts: {},
) -> tuple[Sites, list[Note]]:
    """Return the sites, and a note for each doubt.

    Args:
        hosts: the hosts of the sites ``a`` and ``b``.
        outputs: the output of each host that has answered.
        chosen: the site that the operator declares active.
        strict: whether a doubt is an error instead of a note.
        alone: whether the playbook gives the active site a new Raft history, which the other site cannot follow.
        read_nodes: returns the state of the nodes on these hosts. Only a refusal needs it.

    Raises:
        ConfigError: the inventory is invalid, or the state of the sites does not allow `strict` or `alone`.
    """
    if both := ", ".join(host for host in hosts["a"] if host in hosts["b"]):
        raise ConfigError(
            f"Cannot tell the sites apart: {both} is in both groups, vault and vault_site_b. Nothing was changed. "
            "Put each host into only one of them, and do not make one group a child of the other."
        )
    answers = {host: answer for host, output in outputs.items() if (answer := _ANSWER.search(output))}
    running = [host for host, answer in answers.items() if _RUNNING & set(answer[1].split())]
    records, doubts = _read_records({host: answer[2] for host, answer in answers.items()})
    record = choose_newest(records.values())
    active = chosen or record["active"]
    standby = get_other(active)
    if not chosen and (doubt := _find_doubt(record, hosts[standby], records)):
        if strict:
            raise ConfigError(
                f"Cannot tell which site is active: {doubt} Nothing was changed. If you know that site "
                f"{active.upper()} is active, run this again with -e vault_active_site={active}."
            )
        doubts.append(f"Assuming that site {active.upper()} is active, but {doubt}")
    if alone and (names := ", ".join(host for host in hosts[standby] if host in running)):
        # A follower may have applied writes that the recovered site lacks, so it must not stay in the cluster.
        has_copy = record.get("follows") and not record["outdated"]
        advice = _advise(read_nodes(hosts[active]), read_nodes(hosts[standby]), standby) if has_copy else ""
        raise ConfigError(
            f"Cannot recover site {active.upper()} while the server of the other site is running on {names}. Nothing "
            f"was changed. {advice}To recover site "
            f"{active.upper()}, stop those servers first. A quorum recovery then needs the node IDs of that site's "
            "non-voters in vault_quorum_lost. Afterward, move their data aside, and run deploy_vault to join them."
        )
    if active != record["active"] and any(records.values()):
        doubts.append(f"Acting on site {active.upper()}, although the newest record names site {standby.upper()}.")
    if returned := ", ".join(
        host
        for site, names in hosts.items()
        for host in names
        if host in running and "follows" in record and must_stay_stopped(record, site, host)
    ):
        doubts.append(
            f"The server is running on {returned}, where it must stay stopped. It may accept writes that the active "
            f"site never gets. Run {PLAYBOOKS[record['active']]} again to stop it."
        )
    sites = Sites(
        active=active,
        group=GROUPS[active],
        hosts=hosts[active],
        standby_hosts=hosts[standby],
        record=record,
        records=records,
        running=running,
        deployed=[host for host, answer in answers.items() if "deployed" in answer[1].split()],
    )
    return sites, list(map(Note, doubts))


def _advise(own: Mapping[str, NodeHealth], other: Mapping[str, NodeHealth], standby: str) -> str:
    """Return the sentences that compare a recovery of the active site with a failover."""
    if any(node.http_status == 200 for node in own.values()):
        return ""
    if any(node.initialized for node in own.values()):
        return f"{recommend_copy(list_indexes(own), list_indexes(other), standby)} "
    site = get_other(standby).upper()
    return f"No node of site {site} with data answers this controller. If that site is lost, run {PLAYBOOKS[standby]}. "


def _read_records(texts: Mapping[str, str | None]) -> tuple[dict[str, SiteRecord | None], list[str]]:
    """Return the records, and the doubts. An unreadable record is no answer."""
    records: dict[str, SiteRecord | None] = {}
    doubts = []
    for host, text in texts.items():
        try:
            records[host] = None if text is None else check_record(load_json(text, dict), RECORD_FILE)
        except ValueError:
            doubts.append(f"Ignoring {host}: {RECORD_FILE} is not readable for the remote user, or is not JSON.")
        except FileError as error:
            doubts.append(f"Ignoring {host}: {error}")
    return records, doubts


def _find_doubt(record: SiteRecord, standby: list[str], records: Mapping[str, object]) -> str:
    """Return why the record may not be the last word. A failover always reaches the hosts of its target."""
    if not record["complete"]:
        return f"the switch to site {record['active'].upper()} is unfinished. Run {PLAYBOOKS[record['active']]} again."
    if standby and not any(host in records for host in standby) and not set(standby) <= set(record["outdated"]):
        return f"no host of the other site answers ({', '.join(standby)}), and a failover may have made it active."
    return ""
