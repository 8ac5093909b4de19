# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The progress of one run of a failover, and the facts that the steps read and write."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Any

from ....vault_api.sites.record import SiteRecord
from ..engine.context import Context
from ..engine.facts import Failover
from ..engine.stored import Stored
from .plan import SitePlan


@dataclass
class FailoverRun(Stored):
    """What the steps of this run have found out. The plan is a part of its own.

    Attributes:
        reports: the answers to the action ``inspect``, by host. The report of an unreachable host has ``error``.
        is_in_order: the target is the active site, and nothing needs a repair.
        needs_age_key: the snapshot may be encrypted, and the run asks for its private key.
        leader: the host that led when a step last looked.
        record: the shared fields of the hosts' record, as the next operation writes them.
        to_promote: the host that this run restarts as the leader, or "" if an earlier run has done that.
    """

    reports: dict[str, dict[str, Any]] = field(default_factory=dict)
    is_in_order: bool = False
    needs_age_key: bool = False
    leader: str = ""
    record: SiteRecord = field(default_factory=SiteRecord)
    to_promote: str = ""

    @property
    def blocking_clients(self) -> list[str]:
        """The hosts on which a killed run has blocked the clients."""
        return [host for host, report in self.reports.items() if report.get("blocks_clients")]


def get_progress(context: Context) -> FailoverRun:
    """Return the progress of this run."""
    return context.journal.get(FailoverRun)


def get_plan(context: Context) -> SitePlan:
    """Return the plan of this run, which exists after the step PLAN_SITES."""
    return context.journal.get(SitePlan)


def get_facts(context: Context) -> Failover:
    """Return the facts that outlive this run. They are empty until a run has confirmed its plan."""
    return context.state.get("failover") or {}


def save_facts(context: Context, facts: Failover) -> None:
    """Add to the facts, and write the journal."""
    context.save({"failover": {**get_facts(context), **facts}})


def change_record(context: Context, changes: SiteRecord) -> None:
    """Change the record that the next operations write to the hosts."""
    progress = get_progress(context)
    record: SiteRecord = {**progress.record, **changes, "follows": get_plan(context).follows}
    if record != progress.record:
        record["generation"] += 1
    progress.record = record


def list_target(context: Context) -> list[str]:
    """Return the hosts of the target site."""
    return list(context.run.hosts.values())


def list_others(context: Context) -> list[str]:
    """Return the hosts that are not in the target site."""
    target = list_target(context)
    return [host.name for host in context.settings.production if host.name not in target]


def list_reachable_others(context: Context) -> list[str]:
    """Return those of them that have answered the inspection."""
    reports = get_progress(context).reports
    return [host for host in list_others(context) if not reports[host].get("error")]


def get_node_ids(context: Context) -> dict[str, str]:
    """Return the Raft node ID of each host of the target site."""
    reports = get_progress(context).reports
    return {host: reports[host]["node_id"] for host in list_target(context)}


def get_urls(context: Context, hosts: Iterable[str]) -> list[str]:
    """Return the API addresses of these hosts."""
    urls = {host.name: host.url for host in context.settings.production}
    return [urls[name] for name in hosts]


def get_leader_url(context: Context) -> str:
    """Return the API address of `FailoverRun.leader`."""
    return get_urls(context, [get_progress(context).leader])[0]


def get_snapshot_directory(context: Context) -> str:
    """Return the directory on the controller for the snapshots of this failover."""
    return str(context.directory / get_facts(context)["timestamp"])
