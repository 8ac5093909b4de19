# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plan a failover: its case, and what happens to each host. No function here has a side effect."""

from __future__ import annotations

from dataclasses import dataclass

from ....base.errors import RecoveryError
from ....vault_api.nodes.health import Seal
from ....vault_api.sites.copies import recommend_copy
from ....vault_api.sites.record import SiteRecord
from ..engine.stored import Stored
from .cases import AlreadyActive, Case, RestoreStaged, choose_case
from .refusals import find_problems
from .sites import Member, Sites, list_names, read_indexes


@dataclass
class SitePlan(Stored):
    """The plan of one run. Its lists contain host names.

    Attributes:
        follows, record: see `Sites`.
        voters, left_out: the hosts of the target site that will vote, and those that are declared lost.
        to_reset: outdated hosts of the target site, whose data is set aside.
        to_stop, to_block: the other hosts that are reachable and must not run, and those that are unreachable.
        returned: outdated hosts whose server may have accepted writes since the failover.
        addresses: see `Sites.find_addresses`.
        key_threshold: the number of key shares that unseal a node, or 0 with auto-unseal.
        advice: whether a quorum recovery or this failover keeps more data. Empty if the old site has no survivor.
    """

    case: Case
    follows: bool
    record: SiteRecord
    voters: list[str]
    left_out: list[str]
    to_reset: list[str]
    to_start: list[str]
    to_stop: list[str]
    to_block: list[str]
    returned: list[str]
    addresses: dict[str, list[str]]
    seal_type: str | None
    key_threshold: int
    advice: str

    def changes_the_same(self, other: SitePlan) -> bool:
        """Return whether a confirmation of the other plan also holds for this one."""
        is_same_case = type(self.case) is type(other.case) and self.case.fences == other.case.fences
        fields = ("record", "to_reset", "to_stop", "to_block", "returned")
        return is_same_case and all(getattr(self, name) == getattr(other, name) for name in fields)


def make_plan(sites: Sites, *, has_other_snapshot: bool) -> SitePlan:
    """Return the plan. Raises RecoveryError with every reason against it. See `find_problems` for the arguments."""
    case = choose_case(sites)
    if problems := find_problems(sites, case, has_other_snapshot=has_other_snapshot):
        raise RecoveryError(f"Cannot make {sites.site} active:\n- " + "\n- ".join(problems))
    to_reset = [member for member in sites.target if sites.is_outdated(member)]
    to_start = [member for member in sites.target if member in to_reset or not member.report["running"]]
    seals = _list_seals(sites)
    thresholds = [seal["threshold"] or 0 for seal in seals if seal["type"] == "shamir"]
    return SitePlan(
        case=case,
        follows=sites.follows,
        record=sites.record,
        voters=list_names(sites.target),
        left_out=[member.name for member in sites.others if member.site == sites.to],
        to_reset=list_names(to_reset),
        to_start=list_names(to_start),
        to_stop=list_names(_list_to_stop(sites, case)),
        to_block=list_names(sites.unreachable) if case.fences else [],
        returned=[member.name for member in sites.members if _has_returned(sites, case, member)],
        addresses=sites.find_addresses(),
        seal_type=seals[0]["type"] if seals else None,
        key_threshold=thresholds[0] if thresholds else 0,
        advice=_advise(sites, case),
    )


def _list_seals(sites: Sites) -> list[Seal]:
    nodes = [member.health for member in sites.members]
    return [node.seal for node in nodes if node.seal and node.initialized]


def _list_to_stop(sites: Sites, case: Case) -> list[Member]:
    reachable = [member for member in sites.others if member.report]
    if case.fences:
        return reachable
    outdated = [member for member in reachable if sites.is_outdated(member)]
    return [member for member in outdated if member.report["running"] or not member.report["held"]]


def _has_returned(sites: Sites, case: Case, member: Member) -> bool:
    """Return whether this run stops an outdated host whose server may have accepted writes."""
    if not sites.is_outdated(member):
        return False
    if member in sites.others:
        return bool(member.report.get("running")) and not case.fences
    # A host that the active site has left out was never more than a follower.
    if isinstance(case, AlreadyActive) or not member.report["peers"]:
        return False
    # A blocked host was not stopped at the fence. Nobody knows for how long its server has run since then.
    return member.name in sites.record["blocked"] or not member.report["held"]


def _advise(sites: Sites, case: Case) -> str:
    """Return which copy is newer, if the old site has lost its quorum but not all of its nodes."""
    has_survivor = any(member.health.initialized for member in sites.old_voters)
    if case.is_planned or sites.is_committed or not has_survivor:
        return ""
    if not isinstance(case, RestoreStaged):
        copies = read_indexes(sites.select_current(sites.target))
    elif case.staged.get("index"):
        copies = {case.staged["host"]: case.staged["index"]}
    else:
        copies = {}
    return recommend_copy(read_indexes(sites.old_voters), copies, sites.to)
