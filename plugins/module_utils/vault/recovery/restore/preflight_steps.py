# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The steps before a node is changed: choose the snapshot, lock the cluster, plan, and check the risks."""

from __future__ import annotations

import time
from collections.abc import Iterable, Iterator, Sequence
from contextlib import ExitStack, suppress
from dataclasses import fields
from pathlib import Path
from typing import Any, cast

from ....base.errors import CustodesError, RecoveryError, SnapshotError
from ....base.hiding.redaction import hide_url
from ....base.text import count
from ....base.times import format_utc
from ....net.addresses import split_host_port
from ....report.model import Fact, Fix, OpenPoint
from ....report.risks import Risk, load_risk
from ....vault_api.login import generate_root
from ....vault_api.nodes.addresses import spelled_as
from ....vault_api.nodes.cluster import read_cluster
from ....vault_api.products import common_product, has_declarative_audit
from ....vault_api.route import open_socket
from ...catalog import passed_over
from ...catalog.copies import Copy
from ...catalog.fetch import FetchResult
from ...catalog.trials.evidence import read_trials, summarize_found
from ...catalog.trials.proven import judge, list_writable_programs
from ...node.check_results import FAILED
from ...node.new_host.isolation import LIFT_COMMAND
from ...node.origin_query import query_nodes
from ...snapshot.chosen import ChosenSnapshot
from ...snapshot.manifest import Manifest, known_dependencies
from ...snapshot.passport import describe_rotation, get_passport
from ...stores.prefixes import describe_stray_character
from ..api_restore.upload import compare_stanzas
from ..common import lock_steps, one_plan
from ..common.address_check import check_addresses
from ..engine.context import Context
from ..engine.operations import get_host, on_nodes, read_ca
from ..engine.pod_locks import check_pods
from ..engine.procedure_options import RestoreOptions
from ..engine.run import Operation, Question
from ..engine.settings import TARGET_TOKEN
from ..report.record import CHOICE_STEP
from . import newer_state
from .host_steps import note_inspection, refuse_without_restart
from .identity import identify
from .nodes import needs_restart
from .observation import plan_recovery
from .origin import UNSEEN, check_origin, describe_living_source
from .origin_addresses import derive_urls, get_cluster_address, read_node_url
from .plan import NOTHING, REPLACE, VERIFY
from .planning import plan_summary
from .planning.refusals import REPLACE_CLUSTER
from .planning.requirements import SPACE_CHECK, find_missing_stanzas
from .planning.risks import LEASES, UNCHECKED_SHARES, Finding, assess, describe_finding, describe_open_rehearsal
from .pod_steps import check_absent, find_absent
from .progress import RestorePlan, RestoreRun
from .snapshot_choice import describe_found, find_snapshot, forget_unused_pick, is_decided

_QUERY_SECONDS = 3.0


def choose(context: Context) -> None:
    """Download and verify the snapshot, and find the addresses at which its cluster may still run."""
    settings = context.settings
    _check_prefixes(context)
    progress = context.journal.get(RestoreRun)
    if not progress.asks_for_state:
        forget_unused_pick(context)
    try:
        found = find_snapshot(context)
    except SnapshotError as error:
        # The record of the failure lists what was skipped.
        context.state["chosen"] = cast("ChosenSnapshot", context.clean(dict(error.skipped)))
        raise
    _add_notes(context, *map(str, found.list_doubts()), found.tampering)
    _report_evidence(context, found)
    chosen = context.clean(describe_found(context, found))
    manifest = chosen.get("manifest") or Manifest()
    _note_origin_addresses(context, manifest.get("node") or "", get_passport(chosen)["nodes"])
    progress.lacks_login = _lacks_login(context)
    progress.lacks_target_token = _lacks_target_token(context)
    context.record(
        CHOICE_STEP,
        {"chosen": chosen, "dynamic_canaries": settings.dynamic_canaries, "product": _read_product(context)},
        snapshot=chosen["path"],
        raft_index=chosen.get("index", manifest.get("index", "unknown")),
        skipped_snapshots=[one["name"] for one in chosen["rejected"]],
    )
    context.use_manifest()
    has_two_states = bool(passed_over.list_offered(chosen)) and not is_decided(context)
    progress.asks_for_state |= has_two_states
    if has_two_states:
        newer_state.show(context)


def _report_evidence(context: Context, found: FetchResult) -> None:
    """The evidence never stops a recovery, because a test can fail for a fault of its own host."""
    store, snapshot = found.copy.store, summarize_found(found)
    copies = [Copy(store, entry) for entry in found.copy.listing]
    trials = [] if found.is_earlier_version else read_trials(store, copies, found.keyring)
    standing = judge(trials, snapshot, time.time())
    progress = context.journal.get(RestoreRun)
    progress.proof = ""
    progress.writable_programs = list_writable_programs(trials)
    if standing.proof:
        progress.proof = f"a snapshot with the same keys was restored at {format_utc(standing.proven_at)}"
    elif failure := standing.describe_failure():
        _add_notes(context, f"This snapshot is not proven. {failure}")
    _add_notes(context, describe_rotation(get_passport(found.to_dict())))


def _add_notes(context: Context, *texts: str | None) -> None:
    one_plan.add(context, [Fact(one_plan.NOTE, context.hide(text)) for text in texts if text])


def _check_prefixes(context: Context) -> None:
    for number, store in enumerate(context.settings.stores):
        variable = "vault_recovery_other_stores" if number else "vault_recovery_store"
        if text := describe_stray_character(store, variable):
            context.note(text)


def _note_origin_addresses(context: Context, manifest_node: str, members: Sequence[str]) -> None:
    """Keep the addresses of the manifest, the inventory and the members, without the nodes that are recovered."""
    progress = context.journal.get(RestoreRun)
    node_url = read_node_url(manifest_node)
    urls = [host.url for host in context.settings.production if host.url]
    if node_url and manifest_node.rstrip("/") not in context.nodes:
        urls.insert(0, node_url)
    progress.origin_members = _locate_members(context, members, node_url)
    for derived in progress.origin_members.values():
        urls += spelled_as(derived, urls)
    urls = spelled_as(urls, context.nodes)
    progress.origin_urls = [url for url in dict.fromkeys(urls) if url not in context.nodes]


def _locate_members(context: Context, members: Sequence[str], node_url: str) -> dict[str, list[str]]:
    if len(members) == 1 and node_url:
        # The manifest's address leads to the only member.
        return {}
    if not context.run.kubernetes:
        has_no_tls = all(url.startswith("http://") for url in context.nodes)
        return derive_urls(members, node_url, "http" if has_no_tls else "https")
    # Only the controller could ask, and the members' addresses are valid only inside their Kubernetes cluster.
    pods = {split_host_port(url)[0].partition(".")[0] for url in context.nodes}
    return {member: [] for member in members if get_cluster_address(member).partition(".")[0] not in pods}


def _read_product(context: Context) -> str | None:
    """Return the product of the nodes, which determines the default unit and data directory of the hosts."""
    with suppress(CustodesError):
        if up := [url for url, node in context.observe().items() if node.up]:
            return common_product(node.product for node in read_cluster(context.pollers(up[:1])).nodes)
    return context.state.get("product")


def _lacks_login(context: Context) -> bool:
    """Return whether the plan would fail because nothing can log in. If no node responds, the plan reports that."""
    settings = context.settings
    if settings.login or settings.is_drill:
        return False
    with suppress(CustodesError):
        (first,) = context.pollers(context.nodes[:1])
        node = read_cluster([first]).nodes[0]
        is_allowed = generate_root.is_allowed(first) if node.http_status == 200 else None
        return bool(generate_root.refusal_reason([node.to_dict()], is_allowed, settings.generate_root_enabled))
    return False


def _may_replace(context: Context) -> bool:
    """Return whether the operator has named a cluster to replace, or has accepted that risk."""
    has_accepted = any(name.startswith(REPLACE_CLUSTER) for name in context.run.settled_risks)
    return has_accepted or bool(context.settings.restore.confirm)


def _lacks_target_token(context: Context) -> bool:
    """Return whether the operator has confirmed to replace a cluster that the key shares give no access to."""
    settings, state = context.settings, context.state
    has_own_cluster = state.get("temporary_cluster_id") or state.get("restore") == "done"
    if not _may_replace(context) or settings.target_token or has_own_cluster:
        return False
    with suppress(CustodesError):
        active = [node.url for node in read_cluster(context.pollers(context.nodes)).nodes if node.http_status == 200]
        return any(generate_root.is_allowed(leader) is False for leader in context.pollers(active))
    return False


def ask_target_token(_context: Context) -> list[Question]:
    """Return the question for vault_recovery_target_token."""
    text = "Enter a token of the cluster to replace, which may take a snapshot and force a restore"
    return [Question(name=TARGET_TOKEN, text=text, is_secret=True, choices=[])]


def note_started_nodes(context: Context) -> None:
    """Keep the reports of the hosts, and learn what only a running node can tell."""
    note_inspection(context)
    context.journal.get(RestoreRun).lacks_login = _lacks_login(context)


def lock(context: Context) -> None:
    """Fail if another controller is recovering this cluster. Lock the pods and the store."""
    locks_store = context.journal.get(RestoreRun).locks_store
    lock_steps.lock(context, locks_store=locks_store)


def preview(context: Context) -> None:
    """Show the plan before questions on which it depends. It assumes good answers, so only `plan` refuses."""
    progress = context.journal.get(RestoreRun)
    progress.was_previewed = True
    _note_absent_nodes(context)
    chosen = context.state["chosen"].copy()
    if progress.has_escrow:
        chosen["passport"] = {**get_passport(chosen), "seal_type": "shamir", "key_id": ""}
    try:
        result = _make_plan(context, chosen, is_preview=True)
    except RecoveryError as error:
        # Only the answers may identify the cluster that an earlier run has restored.
        is_resumed = context.journal.may_have_changed_nodes()
        finding = "An earlier run has changed the nodes." if is_resumed else " ".join(context.hide(error).split())
        _show_plan(
            context, [Fact(one_plan.NOTE, f"{finding} The playbook checks the nodes again after the questions.")]
        )
        return
    if result["action"] == NOTHING:
        context.run.action = NOTHING
        return
    if not context.run.locks:
        # Pods report their free space with their lock.
        result["checks"] = [check for check in result["checks"] if check["name"] != SPACE_CHECK]
    _show_plan(context, plan_summary.iter_nodes(context, result))
    findings = _assess(context, chosen, _list_node_checks(context), result["action"])
    show_findings(context, [finding for finding in findings if finding != UNCHECKED_SHARES])


def _show_plan(context: Context, facts: Iterable[Fact]) -> None:
    if context.journal.get(RestoreRun).shows_plan:
        target = plan_summary.count_nodes(context, "pod" if context.run.kubernetes else "running node")
        one_plan.show(context, plan_summary.name_recovery(context, target), [*plan_summary.iter_data(context), *facts])


def _note_absent_nodes(context: Context) -> None:
    if context.run.kubernetes:
        context.save({"absent_pods": find_absent(context)})


def forget_emptied_nodes(context: Context) -> None:
    """Forget the nodes that an earlier run has stopped, if they run again and have none of its data."""
    if context.state.get("written") and not context.state.get("restore"):
        cluster = context.observe()
        context.save({"written": [url for url in context.state["written"] if url in cluster and not cluster[url].up]})


def plan(context: Context) -> None:
    """Check every node, and show the plan."""
    run = context.run
    progress = context.journal.get(RestoreRun)
    _note_absent_nodes(context)
    forget_emptied_nodes(context)
    _check_transit(context)
    check_addresses(context, context.running)
    _identify(context)
    result = context.clean(_make_plan(context, context.state["chosen"]))
    run.action = result["action"]
    run.seal_type = result["seal_type"]
    run.key_threshold = result["key_threshold"]
    progress.plan = RestorePlan(**{field.name: result[field.name] for field in fields(RestorePlan)})
    check_absent(context)
    if run.action == NOTHING:
        context.say(result["summary"])
        if result["open_points"]:
            text = (
                f"That recovery has left {count(result['open_points'], 'open point')}, which this run has not checked."
            )
            context.report(OpenPoint(text, Fix(f"See its record in {context.directory}.")))
    else:
        details = one_plan.label(one_plan.DETAIL, result["summary"])
        _show_plan(context, [*plan_summary.iter_nodes(context, result), *details])
        one_plan.add_key_shares(context)
    if run.action not in (VERIFY, NOTHING):
        _check_restart(context)
    is_new_replacement = run.action == REPLACE and not _may_replace(context)
    _require(context, list(map(load_risk, result["risks"])))
    if is_new_replacement:
        # The login to that cluster is checked only now, so that no advice leads to an unintended replacement.
        context.ask(ask_target_token(context) if _lacks_target_token(context) else [])
        plan(context)
        return
    context.record(
        "Preflight",
        {"checks": result["checks"], "product": result["product"], "server_versions": result["versions"]},
        action=run.action,
    )


def _require(context: Context, risks: Sequence[Risk]) -> None:
    context.require(*risks)
    if risks and not context.run.check_mode:
        context.journal.get(RestoreRun).has_asked_about_risks = True


def _make_plan(context: Context, chosen: ChosenSnapshot, *, is_preview: bool = False) -> dict[str, Any]:
    settings, run, state = context.settings, context.run, context.state
    progress = context.journal.get(RestoreRun)
    reports = [{"item": host, **report} for host, report in progress.reports.items()]
    responses = omit_own_cluster(context, _ask_origin(context, reports))
    recovered = _list_recovered_members(context)
    unasked = [member for member, urls in progress.origin_members.items() if not urls and member not in recovered]
    origin_urls = [url for url in progress.origin_urls if url not in _list_own_urls(context)]
    origin = check_origin(responses, origin_urls, _get_origin_id(context), settings.is_drill, unasked)
    if run.kubernetes and progress.living_pods:
        origin = FAILED, progress.living_pods
    elif run.kubernetes and progress.unseen_pods and origin[0] != FAILED and not settings.origin_isolated:
        origin = UNSEEN, progress.unseen_pods
    free_bytes = {lock["item"]: lock["free_bytes"] for lock in run.locks if lock.get("free_bytes", -1) >= 0}
    with_directory = {url for url, host in run.hosts.items() if progress.reports[host]["data_directory"]}
    return plan_recovery(
        [context.client(url) for url in context.running],
        context.directory,
        context.journal,
        chosen,
        settings.restore.confirm,
        free_bytes,
        settle_timeout=30.0,
        writes=not (run.check_mode or is_preview),
        origin=origin,
        login_options=settings.login,
        login_method=settings.auth.get("auth_method") or "token",
        verify_with_key_shares=not (settings.login or is_preview),
        replace_with_key_shares=_may_replace(context) and not (settings.target_token or is_preview),
        generate_root_enabled=settings.generate_root_enabled,
        offers_replacement=isinstance(settings.procedure, RestoreOptions),
        method=settings.method,
        writable_programs=progress.writable_programs,
        members={url: member for url, host in run.hosts.items() if (member := progress.reports[host]["membership"])},
        is_in_pods=bool(context.run.kubernetes),
        absent_pods=state.get("absent_pods", []),
        controls=progress.controls,
        movable=with_directory if progress.controls else set(),
    )


def _check_restart(context: Context) -> None:
    """Fail if the plan needs a restart, and the stop command of an inventory host cannot work."""
    reports = context.journal.get(RestoreRun).reports
    problems = [f"{host}: {report['stop_problem']}" for host, report in reports.items() if report["stop_problem"]]
    are_all_hosts = len(reports) == len(context.nodes)
    if problems and are_all_hosts and needs_restart(context.journal):
        raise refuse_without_restart(" ".join(problems))


def _get_origin_id(context: Context) -> str | None:
    return _get_manifest(context).get("cluster_id")


def _ask_origin(context: Context, reports: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """Return the responses that the hosts got. They may reach the source cluster even if the controller does not."""
    if answered := [report for report in reports if report.get("origin_responses") is not None]:
        responses = [{**one, "from": report["item"]} for report in answered for one in report["origin_responses"]]
        return [response for response in responses if not _is_from_own_node(context, response)]
    responses = query_nodes(context.journal.get(RestoreRun).origin_urls, read_ca(context), _QUERY_SECONDS)
    return [{**response, "from": "the controller"} for response in responses]


def omit_own_cluster(context: Context, responses: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """Without a manifest, leave out the cluster on this run's nodes, which may have an old address as a second name."""
    if _get_origin_id(context) or not any(response["cluster_id"] for response in responses):
        return responses
    own_ids: set[str] = set()
    with suppress(CustodesError):
        own_ids = {node.cluster_id for node in read_cluster(context.pollers(context.nodes)).nodes if node.cluster_id}
    return [response for response in responses if response["cluster_id"] not in own_ids]


def _list_recovered_members(context: Context) -> list[str]:
    """Return the members whose cluster address belongs to a node of this run. Its API address may have another name."""
    progress = context.journal.get(RestoreRun)
    addresses = [report["membership"]["address"] for report in progress.reports.values() if report.get("membership")]
    return [member for member in progress.origin_members if get_cluster_address(member) in addresses]


def _list_own_urls(context: Context) -> list[str]:
    members = context.journal.get(RestoreRun).origin_members
    return [url for member in _list_recovered_members(context) for url in members[member]]


def _is_from_own_node(context: Context, response: dict[str, Any]) -> bool:
    """A cloned node may be configured with a living member's address, so the source's ID counts until the restore."""
    is_source = response["cluster_id"] == _get_origin_id(context) and not context.state.get("restore")
    return response["url"] in _list_own_urls(context) and not is_source


def _check_transit(context: Context) -> None:
    url, names = context.settings.transit_url, context.run.hosts.values()
    if url is None:
        url = next((host.transit_url for host in context.settings.hosts if host.name in names and host.transit_url), "")
    # Only an unsealed node reports its cluster ID.
    if url and not (response := query_nodes([url], read_ca(context), _QUERY_SECONDS, open_socket)[0])["cluster_id"]:
        raise RecoveryError(
            f"Cannot recover this cluster yet: its seal needs the transit cluster at {hide_url(url)} "
            f"({response['problem'] or 'it is sealed or not initialized'}). Nothing was changed. Recover or unseal the "
            "transit cluster first. Then start these nodes, and run the playbook again. If the nodes can reach the "
            "transit cluster but this controller cannot, set vault_recovery_transit_url to an empty string."
        )


def _identify(context: Context) -> None:
    """Recognize the restored cluster if neither a manifest nor the journal has its ID."""
    state, settings = context.state, context.settings
    is_same = (state.get("snapshot") or ChosenSnapshot()).get("sha256") == state["chosen"].get("sha256")
    is_unknown = not _get_origin_id(context) and not state.get("restored_cluster_id")
    can_log_in = (settings.login or settings.shares) and not context.run.check_mode
    if state.get("restore") and is_same and is_unknown and can_log_in:
        # If this fails, the cluster stays unknown, and the plan refuses it.
        with suppress(CustodesError), ExitStack() as stack:
            login = None
            if not settings.login:
                login = {"token": stack.enter_context(context.root_token(settings.shares, False))}
            if cluster_id := identify(stack.enter_context(context.session(login)), Path(state["chosen"]["path"])):
                context.record("Identify the restored cluster", {"restored_cluster_id": cluster_id})


def request_origin(context: Context) -> list[Operation]:
    """Ask the hosts to query the source cluster again."""
    urls, ca_certificates = context.journal.get(RestoreRun).origin_urls, read_ca(context)
    return on_nodes(context, context.run.hosts, "query", urls=urls, ca_certificates=ca_certificates)


def has_leader(context: Context) -> bool:
    """Return whether one of the nodes is active now."""
    return any(node.http_status == 200 for node in read_cluster(context.pollers(context.nodes)).nodes)


def guard_start(context: Context) -> None:
    """Stop before a node with written data starts beside the source cluster. The plan comes only after that start."""
    # Once the restored cluster serves, it is the one that answers behind the source's load balancer.
    if context.state.get("written") and context.state.get("restore") and not has_leader(context):
        reports = context.journal.get(RestoreRun).reports
        _check_origin_again(context, [{"item": host, **report} for host, report in reports.items()])


def note_origin(context: Context) -> None:
    """Stop if the source cluster responds again. A cluster that is restored from its own snapshot may respond."""
    reports = [{"item": get_host(one), "origin_responses": one.get("responses")} for one in context.answers]
    _check_origin_again(context, reports)


def _check_origin_again(context: Context, reports: list[dict[str, Any]]) -> None:
    origin_id = _get_origin_id(context)
    if context.settings.origin_isolated or origin_id in (None, "", context.journal.get(RestoreRun).plan.cluster_id):
        return
    if live := sorted({one["url"] for one in _ask_origin(context, reports) if one["cluster_id"] == origin_id}):
        context.require(describe_living_source(f"The source cluster responds again at {', '.join(live)}."))


def check_risks(context: Context) -> None:
    """Fail if the key shares are too few, or if the operator does not accept a risk."""
    count_key_shares(context)
    judge_risks(context, _find_risks(context))


def check_risks_without_shares(context: Context) -> None:
    """Complete the plan with the risks, or fail, before the key holders enter their shares."""
    judge_risks(context, [risk for risk in _find_risks(context) if risk != UNCHECKED_SHARES])


def _find_risks(context: Context) -> list[Finding]:
    checks = _list_node_checks(context)
    findings = _assess(context, context.state["chosen"], checks, context.run.action)
    findings += _check_isolation(context, checks)
    return findings if context.run.action == VERIFY else [*_check_audit_stanzas(context, checks), *findings]


def _check_isolation(context: Context, checks: list[dict[str, Any]]) -> Iterator[Finding]:
    """The servers of a rehearsal must be isolated if the recovery has built them, and no others may be."""
    isolated = [check["item"] for check in checks if check.get("is_isolated")]
    exposed = [host for host in context.run.hosts.values() if host not in isolated]
    is_rehearsal = context.takes_over is False
    if is_rehearsal and exposed and "rebuild" in context.state and context.run.action != VERIFY:
        yield describe_open_rehearsal(exposed)
    if isolated and not is_rehearsal:
        yield OpenPoint(
            f"A rehearsal has isolated the servers on {', '.join(isolated)}, so they reach no database. If they "
            f"replace production, run this there as root: {LIFT_COMMAND}"
        )


def _assess(
    context: Context, chosen: ChosenSnapshot, checks: list[dict[str, Any]], action: str | None
) -> list[Finding]:
    clients = [context.client(url) for url in context.running]
    are_all_isolated = sum(bool(check.get("is_isolated")) for check in checks) == len(context.nodes)
    is_isolated = are_all_isolated and context.takes_over is False
    return assess(chosen, clients, checks, context.settings.shares, action == VERIFY, is_isolated)


def show_findings(context: Context, findings: Iterable[Finding]) -> None:
    """Add the findings to the plan."""
    facts = [Fact(one_plan.RISK if isinstance(one, Risk) else one_plan.NOTE, one.text) for one in findings]
    one_plan.add(context, facts)


def judge_risks(context: Context, findings: Sequence[Finding]) -> None:
    """Show and keep the findings. Raises RiskError unless the operator accepts the risks among them."""
    risks = [finding for finding in findings if isinstance(finding, Risk)]
    if context.settings.is_drill:
        # The nodes of a drill cannot reach the databases, so they revoke nothing.
        risks = [risk for risk in risks if risk.kind.name != LEASES]
    if context.run.action != VERIFY:
        risks += newer_state.find_obstacles(context)
    # The question shows the risks.
    asked = [risk.text for risk in risks]
    show_findings(context, [finding for finding in findings if finding.text not in asked])
    _require(context, risks)
    faults = [finding.text for finding in findings if isinstance(finding, OpenPoint)]
    context.save(
        {"risks": context.clean(list(map(describe_finding, findings))), "node_problems": context.clean(faults)}
    )


def count_key_shares(context: Context) -> None:
    """Raise RecoveryError if the key shares are invalid or too few."""
    settings, run = context.settings, context.run
    if run.key_threshold:
        settings.check_shares()
    if run.action == REPLACE and not settings.target_token:
        settings.check_shares(of_target=True)
    given = len(settings.shares)
    was_not_asked = run.check_mode and not given
    # With too few key shares, the temporary cluster would get a lower threshold, and keep it until a restart.
    if given < run.key_threshold and not was_not_asked:
        alternative = "" if run.is_shamir else " If you set vault_recovery_auth, you need no key shares."
        raise RecoveryError(
            f"Cannot recover with {count(given, 'distinct key share')}: the snapshot needs at least "
            f"{run.key_threshold}. Run the playbook again and enter enough key shares, or set "
            f"vault_key_shares.{alternative}"
        )


def _get_manifest(context: Context) -> Manifest:
    return context.state["chosen"].get("manifest") or Manifest()


def _list_node_checks(context: Context) -> list[dict[str, Any]]:
    """Return what each running node has of the snapshot's dependencies."""
    if context.run.kubernetes:
        absent = [context.statefulset.find_pod(url) for url in context.state.get("absent_pods", ())]
        checks = check_pods(context.statefulset, known_dependencies(_get_manifest(context)))
        return [check for check in checks if check["item"] not in absent]
    reports = context.journal.get(RestoreRun).reports
    hosts = [context.run.hosts[url] for url in context.running if url in context.run.hosts]
    return [{"item": host, **(reports[host]["server"] or {"msg": reports[host]["error"]})} for host in hosts]


def _check_audit_stanzas(context: Context, checks: list[dict[str, Any]]) -> Iterator[Risk]:
    missing = find_missing_stanzas(checks, _get_manifest(context).get("audit_stanzas"))
    if not missing and context.journal.get(RestoreRun).plan.written_nodes:
        # Before an upload, the temporary cluster answers this question.
        missing = _compare_stanzas_with_source(context, checks)
    if missing:
        yield Risk(
            "audit_removal",
            f"The nodes lack audit stanzas. {' '.join(missing)} As the leader, OpenBao removes any audit "
            "device that has no stanza.",
        )


def _compare_stanzas_with_source(context: Context, checks: list[dict[str, Any]]) -> list[str]:
    state, manifest = context.state, _get_manifest(context)
    versions = state["server_versions"]
    if not any(has_declarative_audit(state["product"], version) for version in versions):
        return []
    key_counts = state["chosen"].get("key_counts") or manifest.get("key_counts") or {}
    known = {one["item"]: one["audit_stanzas"] for one in checks if one.get("audit_stanzas") is not None}
    problems = {host: compare_stanzas(names, manifest, key_counts) for host, names in known.items()}
    return [f"{host} {problem}." for host, problem in problems.items() if problem]
