# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Observe both sites: the reports of the hosts, and the present state of their nodes."""

from __future__ import annotations

from collections.abc import Collection
from concurrent.futures import ThreadPoolExecutor
from functools import partial

from ....base.waiting import poll
from ....vault_api.client import VaultClient
from ....vault_api.nodes.health import read_health
from ....vault_api.route import Route
from ..engine.context import Context
from ..engine.procedure_options import FailoverOptions
from ..engine.settings import Host
from .progress import get_facts, get_progress
from .sites import Member, Sites

_ELECTION_SECONDS = 60.0
"""With the servers' default timings, an election takes up to 15 s, and a split vote needs another one."""


def observe_sites(context: Context) -> Sites:
    """Return the view of both sites, after the active site has had the time to elect a leader, if it can."""
    sites = _look(context)
    seconds = min(_ELECTION_SECONDS, context.settings.wait_timeout)
    if not sites.may_elect:
        return sites
    context.say([f"A majority of the active site is unsealed. Waiting up to {seconds:g} s for its leader."])
    return poll(lambda: _look(context), seconds, 0.25, until=lambda seen: not seen.may_elect)


def note_silent_hosts(context: Context) -> None:
    """Ask the node of a lost host only directly if the inspection could not log in. A tunnel needs the same login."""
    reports = get_progress(context).reports
    for host in context.settings.production:
        is_lost = host.name in context.settings.get(FailoverOptions).lost
        if is_lost and reports[host.name].get("host_unreachable"):
            Route.detour.note_silence(host.url, host.name)


def list_running(context: Context, names: Collection[str]) -> list[str]:
    """Return those of these hosts whose node answers this controller now."""
    hosts = [host for host in context.settings.production if host.name in names]
    with ThreadPoolExecutor(16) as pool:
        members = pool.map(partial(_read_member, context), hosts)
    return [member.name for member in members if member.health.initialized]


def _look(context: Context) -> Sites:
    settings = context.settings
    with ThreadPoolExecutor(16) as pool:
        members = list(pool.map(partial(_read_member, context), settings.production))
    return Sites(members, settings.get(FailoverOptions).to, settings.get(FailoverOptions).lost, get_facts(context))


def _read_member(context: Context, host: Host) -> Member:
    report = get_progress(context).reports[host.name]
    error = report.get("error") or ""
    # Every second without an answer from a lost host is a second of the outage.
    is_lost = bool(error) and host.name in context.settings.get(FailoverOptions).lost
    connection = context.connection(host.url).for_polling(connect_timeout=0.5 if is_lost else 3.0, timeout=5.0)
    health = read_health(VaultClient(connection))
    return Member(host.name, host.site, health, {} if error else report, error)
