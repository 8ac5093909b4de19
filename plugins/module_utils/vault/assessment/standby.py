# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide whether a failover to the second site would work.

OpenBao's standby is ready if a healthy non-voter had recent contact, and reaches the leader's Raft index within
MAX_LAG_SECONDS. Vault's standby is ready if a host has staged a snapshot of this cluster that has today's keys, and is
younger than the limit of the alert VaultStandbySiteLagging.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import replace

from ...report.charts import duration
from ...vault_api.products import OPENBAO
from ..backup.objective import Objective
from ..backup.sites.standby import MAX_LAG_SECONDS
from ..catalog.lineage import identify, relate
from .estate import ALL, CLOCK_TOLERANCE, FAILS, SOME, SURVIVES, UNKNOWN, Estate, Verdict, rank
from .facts import Follower, Staged, Unknown

MAX_CONTACT = 60
"""A non-voter without a heartbeat for more seconds does not count, even if autopilot's own limit is wider."""


def judge_standby(estate: Estate) -> Verdict | None:
    """Return the outcome of a failover, or None if there is no sign of a second site."""
    standby, voters = estate.standby, estate.cluster.voters
    followers = () if isinstance(voters, Unknown) else voters.followers
    if standby is None:
        return _judge_unlocated(estate, followers) if followers and estate.cluster.product == OPENBAO else None
    site = f"Site {standby.site}"
    if standby.rivals:
        return Verdict(FAILS, ALL, f"{site} runs on its own, not as a standby.")
    if standby.is_outdated:
        why = f"{site} is outdated, and gets no data until you switch back to it."
        return Verdict(FAILS, ALL, why, estate.fixes.switch_to(standby.site))
    if standby.follows is None:
        return Verdict(UNKNOWN, UNKNOWN, f"No host shows that site {standby.site} is deployed.")
    if not standby.follows:
        verdicts = [_judge_staged(estate, site, staged) for staged in standby.staged]
        return min(verdicts, key=rank)
    if isinstance(voters, Unknown):
        return estate.unknown(voters, f"The lag of site {standby.site} is not known.")
    return _judge_followers(
        estate, site, [one for one in followers if not {one.id, one.host} & {*standby.active_hosts}]
    )


def _judge_unlocated(estate: Estate, followers: Sequence[Follower]) -> Verdict:
    verdict = _judge_followers(estate, "A possible second site", followers)
    why = f"{verdict.why} To show that they are at another site, list them in the inventory group vault_site_b."
    unknown = replace(verdict, verdict=UNKNOWN, why=why, fix=estate.fixes.assess_sites())
    return unknown if verdict.verdict == SURVIVES else verdict


def _judge_followers(estate: Estate, subject: str, followers: Sequence[Follower]) -> Verdict:
    """A failover keeps the most advanced copy, so that one decides."""
    fix = estate.fixes.cli("operator raft autopilot state")
    if not followers:
        return Verdict(FAILS, ALL, f"{subject} has no permanent non-voter in this cluster.", fix)
    reachable = [one for one in followers if one.is_healthy and one.last_contact <= MAX_CONTACT]
    best = min(reachable or followers, key=lambda one: (one.entries_behind, one.last_contact))
    if not reachable:
        # The last contact only shows when the node stopped to answer, not how old its data is.
        contact = duration(math.ceil(best.last_contact))
        lag = f"{best.id} is {best.entries_behind} entries behind, and its last contact was {contact} ago."
        return Verdict(FAILS, ALL, f"{subject} is unreachable or far behind: {lag}", fix)
    current = [
        (one.caught_up_after, one.entries_behind, one.id)
        for one in reachable
        if isinstance(one.caught_up_after, (int, float))
    ]
    if current:
        delay, entries, name = min(current)
        seconds = max(math.ceil(delay), 1)
        why = f"{subject} replicates the cluster, with {len(current)} of {len(followers)} non-voters up to date: "
        why += f"{name} reached the leader's Raft index within {seconds} s."
        return Verdict(SURVIVES, SOME, why, seconds_at_risk=seconds, entries_at_risk=entries)
    for one in reachable:
        if isinstance(one.caught_up_after, Unknown):
            return estate.unknown(one.caught_up_after, f"{subject} has an unknown lag.", fix)
    why = (
        f"{subject} is not up to date: {best.id} was {best.entries_behind} entries behind, and no non-voter "
        f"reached the leader's Raft index within {MAX_LAG_SECONDS} s. "
        "Check that the leader reaches their cluster port."
    )
    return Verdict(FAILS, UNKNOWN, why, fix, entries_at_risk=best.entries_behind)


def _judge_staged(estate: Estate, site: str, staged: Staged | Unknown) -> Verdict:
    is_directory = bool(estate.stores) and estate.stores[0].options["type"] == "filesystem"
    protect = estate.fixes.protect_elsewhere() if is_directory else estate.fixes.protect()
    if isinstance(staged, Unknown):
        return Verdict(UNKNOWN, UNKNOWN, f"{site} is a stopped standby. {staged.reason}")
    if not estate.cluster.id:
        return Verdict(UNKNOWN, UNKNOWN, f"{site} is a stopped standby, but the ID of the cluster is not known.")
    source = identify({"cluster_id": staged.cluster_id, "name": staged.name})
    if not (staged.name and staged.cluster_id and relate(source, estate.cluster.identity).is_one_line):
        return Verdict(FAILS, ALL, f"{site} has downloaded no snapshot of this cluster.", protect)
    age, why = round(estate.now - staged.taken_at), f"{site} has downloaded {staged.name} to {staged.host}"
    if age < -CLOCK_TOLERANCE:
        return Verdict(UNKNOWN, UNKNOWN, f"{why}, which has a time in the future.", protect)
    # A standby stages only snapshots, also if the log is archived.
    limit = Objective.from_seconds(estate.objective).snapshots or estate.objective
    if age > limit:
        why += f", which is {duration(age)} old, and the limit is {duration(limit)}."
        return Verdict(FAILS, SOME, why, protect, age)
    today = estate.cluster.keys
    if isinstance(today, Unknown):
        return estate.unknown(today, f"{why}. Its keys were not compared with the cluster's.")
    if staged.key_generation != today["key_generation"]:
        return Verdict(UNKNOWN, UNKNOWN, f"{why}, which needs the cluster's previous keys.", protect)
    return Verdict(SURVIVES, SOME, f"{why}, and verified it then.", seconds_at_risk=max(age, 0))
