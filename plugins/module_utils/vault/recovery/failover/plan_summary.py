# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Describe the plan of a failover to the operator."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from ....report.model import Fact
from ....vault_api.sites.record import get_other
from ..common.one_plan import RISK, label
from .cases import AlreadyActive, RestoreStaged, promotes_copy, takes_last_snapshot
from .plan import SitePlan
from .sites import name_site


def describe(plan: SitePlan, to: str, age: str) -> list[Fact]:
    """Return the facts of the plan. `age` is that of the staged snapshot."""
    site = name_site(to)
    old_site = name_site(get_other(to))
    steps = _list_steps(plan, site, old_site, age)
    numbered = [Fact(f"Step {number}", step) for number, step in enumerate(steps, 1)]
    return [
        Fact("Data", _describe_kind(plan, site, old_site)),
        *numbered,
        *label(RISK, _list_harms(plan, site, old_site)),
    ]


def _describe_kind(plan: SitePlan, site: str, old_site: str) -> str:
    if isinstance(plan.case, AlreadyActive):
        return f"The active site stays {site}."
    if not plan.case.is_planned:
        loss = "that had not reached it" if plan.follows else "since the snapshot"
        return f"UNPLANNED, because {old_site} has no leader. The writes {loss} are lost."
    promise = f"{site} gets every write of {old_site}" if plan.returned else "no acknowledged write is lost"
    pause = "one election" if plan.follows else "the restore"
    return f"PLANNED: {promise}, and the clients wait for {pause}."


def _list_steps(plan: SitePlan, site: str, old_site: str, age: str) -> Iterator[str]:
    case = plan.case
    start = f"start the server on {', '.join(plan.to_start)}"
    if plan.to_reset:
        yield f"set the outdated data aside on {', '.join(plan.to_reset)}, and stop blocking them"
    if plan.to_start and case.is_planned:
        yield start
    if takes_last_snapshot(case):
        yield f"check {site} with a trial snapshot, and prepare the restore"
        yield f"block the clients of {old_site}, and take a last snapshot"
    if plan.to_stop:
        yield f"stop and disable the server on {', '.join(plan.to_stop)}"
    if plan.to_block:
        yield f"block {', '.join(plan.to_block)} on {site} with nftables, until the failback"
    if plan.to_start and not case.is_planned:
        yield start
    if isinstance(case, RestoreStaged) and case.staged:
        yield f"restore {case.staged['name']} (taken {age}, staged on {case.staged['host']}) on {site}"
    elif case.restores:
        yield f"restore the snapshot on {site}"
    if promotes_copy(case):
        yield f"restart the node of {site} that has the most advanced copy as the leader"
        yield "set the copies of the other nodes aside, and let them join it"
    if plan.follows:
        yield f"ensure that only the nodes of {site} vote, and that one of them leads"
    yield "read the canaries, run vault_failover_command if it is set, and write the record"


def _list_harms(plan: SitePlan, site: str, old_site: str) -> Iterator[str]:
    count = len(plan.voters)
    if plan.left_out or count < 3:
        without = f"without {', '.join(plan.left_out)}, " if plan.left_out else ""
        voters = "1 voter" if count == 1 else f"{count} voters"
        tolerance = "" if count > 2 else " It will not tolerate the loss of a node."
        yield f"{without}{site} will have {voters}.{tolerance}"
    if plan.advice:
        yield f"a node of {old_site} is alive. {plan.advice}"
    if plan.to_block:
        yield (
            f"while {old_site} is unreachable, it can still accept writes and rotate database passwords. The fence "
            "protects only the data of the new site. Have those hosts switched off."
        )
    if plan.returned:
        yield f"{describe_returned(plan.returned)} If clients used it, take its snapshot first."


def describe_returned(hosts: Sequence[str]) -> str:
    """Return the finding about outdated hosts whose server may have run."""
    return (
        f"The failover has left outdated data on {', '.join(hosts)}, and the server there was not kept stopped. It may "
        "have accepted writes that the active site lacks, and rotated database passwords."
    )
