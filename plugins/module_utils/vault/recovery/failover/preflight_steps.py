# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of a failover before its first change: inspect both sites, plan, and have the plan confirmed."""

from __future__ import annotations

import shlex
from typing import Any

from ....base.disk.paths import make_directory
from ....base.errors import RecoveryError
from ....report.model import Fact, Fix, OpenPoint
from ....report.risks import Risk
from ....vault_api.nodes.health import read_autopilot
from ....vault_api.products import OPENBAO, VAULT
from ....vault_api.sites import voters
from ...catalog.request import Kind
from ...node.check_results import PASSED
from ..common import lock_steps, one_plan
from ..common.login_check import login_problems
from ..engine.context import Context
from ..engine.facts import Failover
from ..engine.operations import get_host, make_timestamp, read_ca
from ..engine.procedure_options import FailoverOptions
from ..engine.run import Operation
from ..report.summary import describe_age
from . import leader_checks
from .cases import AlreadyActive, MoveVotes, Promote, promotes_copy, takes_last_snapshot
from .observation import note_silent_hosts, observe_sites
from .plan import SitePlan, make_plan
from .plan_summary import describe
from .progress import get_facts, get_node_ids, get_plan, get_progress, get_urls, list_others, list_target
from .refusals import find_fence_risks, find_seal_risks, list_unfenced
from .site_requests import on_host
from .sites import Sites, name_site
from .snapshot_steps import asks_for_age_key, describe_choice, get_staged_age


def request_inspection(context: Context) -> list[Operation]:
    """Ask every host to lock itself and to report. Each site also tries to reach the other one."""
    settings = context.settings
    others = list_others(context)
    options: dict[str, Any] = {"discover": True, "holder": context.run.holder, "force_unlock": settings.force_unlock}
    lost, new_urls = settings.get(FailoverOptions).lost, get_urls(context, list_target(context))
    operations = [on_host(context, one, ["inspect"], lost=one in lost, new_urls=new_urls, **options) for one in others]
    options["old_nodes"] = [{"host": host.name, "url": host.url} for host in settings.production if host.name in others]
    options["ca_certificates"] = read_ca(context)
    return operations + [on_host(context, host, ["inspect"], **options) for host in list_target(context)]


def note_inspection(context: Context) -> None:
    """Keep the reports of the hosts, and fail if another recovery has locked one."""
    progress = get_progress(context)
    for answer in context.answers:
        report = {name: value for name, value in answer.items() if name != "item"}
        progress.reports[get_host(answer)] = context.clean(report)
    note_silent_hosts(context)
    locks = [{"item": host, **report["lock"]} for host, report in progress.reports.items() if report.get("lock")]
    lock_steps.note_host_locks(context, locks)
    if locks:
        # The store gets no lock, because it may be lost with the old site.
        lock_steps.lock(context)
    if progress.blocking_clients and context.run.check_mode and not get_facts(context).get("stopping"):
        hosts = ", ".join(progress.blocking_clients)
        raise RecoveryError(f"A killed run has blocked the clients on {hosts}. Run it again without --check.")


def request_unblock(context: Context) -> list[Operation]:
    """Ask to let the clients back in, after a run was killed before it stopped the old site."""
    return [on_host(context, host, ["unblock_clients"]) for host in get_progress(context).blocking_clients]


def _make_plan(context: Context, sites: Sites) -> SitePlan:
    settings = context.settings
    has_other_snapshot = bool(settings.store) or settings.request.kind is not Kind.LATEST
    return make_plan(sites, has_other_snapshot=has_other_snapshot)


def plan(context: Context) -> None:
    """Choose the case, check both sites and the login, and show the plan."""
    settings = context.settings
    progress = get_progress(context)
    sites = observe_sites(context)
    found = _make_plan(context, sites)
    context.journal.put(found)
    progress.record = found.record
    progress.leader = sites.leader.name if sites.leader else ""
    if settings.get(FailoverOptions).planned_only and not found.case.is_planned:
        raise RecoveryError(f"Cannot make {sites.site} active as planned: the other site has no leader.")
    if problems := login_problems(settings.auth.get("auth_method") or "token", settings.login):
        raise RecoveryError(" ".join(problems))
    context.save({"product": OPENBAO if found.follows else VAULT})
    if unfenced := ", ".join(list_unfenced(sites)):
        text = f"The fence does not hold: {sites.site} accepts connections from {unfenced}, for example through NAT."
        context.report(OpenPoint(text, Fix("Keep the old hosts stopped or switched off, and check the data.")))
    has_votes = _check_cluster(context)
    if has_votes and _needs_no_repair(sites, found):
        progress.is_in_order = True
        context.say([f"The active site is already {sites.site}. There is nothing to do."])
        return
    context.run.action = "failover"
    context.run.seal_type = found.seal_type
    context.run.key_threshold = found.key_threshold if _unseals_nodes(sites, found) else 0
    progress.needs_age_key = asks_for_age_key(context)
    facts = describe(found, settings.get(FailoverOptions).to, describe_age(get_staged_age(context)))
    facts += one_plan.label("Data", describe_choice(context))
    for member in sites.target:
        seal = member.report["seal"]
        label = one_plan.DETAIL if seal["result"] == PASSED else "Seal"
        facts.append(Fact(label, f"Seal key on {member.name}: {seal['result']}. {seal['detail']}"))
    one_plan.show(context, f"Make {sites.site} the active site", facts)
    one_plan.add_key_shares(context)
    context.require(*find_seal_risks(sites, found.case), *find_fence_risks(sites, found.case))


def _check_cluster(context: Context) -> bool:
    """Fail unless a cluster that this run relies on works. Return whether no vote has to move to the target."""
    found = get_plan(context)
    if not found.follows:
        if takes_last_snapshot(found.case):
            with leader_checks.log_in(context) as client:
                leader_checks.check_login(context, client)
        return True
    if not get_progress(context).leader:
        return False
    with leader_checks.log_in(context) as client:
        leader_checks.check_login(context, client)
        # An interrupted run may have left nodes that only this run brings back.
        if found.record["complete"] and not get_facts(context):
            followers = leader_checks.list_followers(context)
            leader_checks.check_health(context, client, followers)
            if isinstance(found.case, MoveVotes):
                leader_checks.check_replication(context, followers)
        autopilot = read_autopilot(client)
    node_ids = list(get_node_ids(context).values())
    return autopilot is not None and not voters.find_next_change(autopilot, node_ids)


def _needs_no_repair(sites: Sites, found: SitePlan) -> bool:
    if not isinstance(found.case, AlreadyActive) or sites.earlier:
        return False
    is_serving = all(member.health.serving for member in sites.target)
    return is_serving and not found.to_stop and not found.to_reset


def _unseals_nodes(sites: Sites, found: SitePlan) -> bool:
    """Return whether the failover itself unseals a node. A restore asks for the key shares of its snapshot."""
    if found.case.restores:
        return False
    is_sealed = any(member.health.sealed for member in sites.target)
    return is_sealed or bool(found.to_start) or promotes_copy(found.case)


def confirm(context: Context) -> None:
    """Fail unless the operator has confirmed the plan, and the sites still match it. Then write it to the journal."""
    _check_answers(context)
    sites = observe_sites(context)
    found = _make_plan(context, sites)
    if not found.changes_the_same(get_plan(context)):
        raise RecoveryError("The sites have changed since the plan. Run the playbook again to see the new plan.")
    context.require(*find_seal_risks(sites, found.case), *find_fence_risks(sites, found.case))
    get_progress(context).leader = sites.leader.name if sites.leader else ""
    context.run.host_settings = {member.name: _describe_host(dict(member.report)) for member in sites.target}
    facts = _collect_facts(context, sites, found)
    if found.case.restores:
        make_directory(context.directory / facts["timestamp"])
    context.record(
        "Plan the change of the site",
        {"failover": facts, "dynamic_canaries": context.settings.dynamic_canaries},
        blocked=found.to_block,
    )


def ask_consent(context: Context) -> None:
    """Raise RiskError unless the operator confirms the plan, with the harms that it lists."""
    to = context.settings.get(FailoverOptions).to
    text = f"The run makes {name_site(to)} the active site, as the plan describes."
    context.require(Risk(f"change_site:site-{to}", text))


def _check_answers(context: Context) -> None:
    ask_consent(context)
    settings = context.settings
    threshold = context.run.key_threshold
    if threshold:
        settings.check_shares()
    if len(settings.shares) < threshold:
        raise RecoveryError(
            f"Cannot unseal the nodes with {len(settings.shares)} distinct key shares: they need {threshold}. Enter "
            "enough key shares, or set vault_key_shares."
        )


def _describe_host(report: dict[str, Any]) -> dict[str, str]:
    """Return the settings with which the steps of a restore control a host, as its inspection has found them."""
    unit = shlex.quote(report["service"])
    return {
        "service": report["service"],
        "data_path": report["data_path"],
        "stop_command": f"systemctl stop {unit}",
        "start_command": f"systemctl start {unit}",
    }


def _collect_facts(context: Context, sites: Sites, found: SitePlan) -> Failover:
    """Return the facts of the interrupted run, if any, with those of this plan."""
    earlier = sites.earlier
    returned = {*earlier.get("returned", ()), *found.returned, *context.state.get("outdated_data", ())}
    checks = [{"name": f"the seal key is usable on {one.name}", **one.report["seal"]} for one in sites.target]
    facts: Failover = {
        **earlier,
        "to": sites.to,
        "planned": found.case.is_planned,
        "follows": found.follows,
        "lost": sorted({*earlier.get("lost", ()), *found.to_block}),
        "returned": sorted(returned),
        "moves": earlier.get("moves") or not isinstance(found.case, AlreadyActive),
        "timestamp": earlier.get("timestamp") or make_timestamp(),
        "checks": checks,
    }
    if not isinstance(found.case, AlreadyActive):
        facts["marked"] = False
    # After the fence, the old nodes are stopped and report nothing.
    if isinstance(found.case, Promote) and not sites.is_committed:
        facts["old_indexes"] = found.case.old_indexes
        facts["knows_last_write"] = found.case.knows_last_write
    return facts
