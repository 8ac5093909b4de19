# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps before a blank host is changed: get the programs, plan the servers, and check the answers."""

from __future__ import annotations

import time
from collections.abc import Iterable, Iterator, Mapping, Sequence

from ....base.errors import RecoveryError, StoreError
from ....report.model import Fact, Fix, OpenPoint
from ....vault_api.route import open_socket
from ...backup.servers.server_files import download
from ...node.check_results import FAILED
from ...node.new_host.blank_host import NEW_STATES
from ...node.origin_query import query_nodes
from ...node.server.program import find_program_problem, read_binary
from ...node.server.saved import Entry, select
from ...snapshot.passport import get_passport
from ..common import one_plan
from ..engine.context import Context
from ..restore import escrow_steps, preflight_steps
from ..restore.origin import check_origin, describe_living_source
from ..restore.planning.method import Method, find_obstacle_of_server
from ..restore.planning.plan_summary import count_nodes, iter_data, name_recovery
from ..restore.planning.requirements import Source, get_needed_bytes
from ..restore.planning.risks import Finding, check_key_shares, describe_open_rehearsal, find_risks
from ..restore.progress import RestoreRun
from ..restore.snapshot_choice import make_downloads
from . import certificate_steps, questions
from .program import choose_programs
from .progress import NamespaceRun, RebuildRun
from .rewrite import HostPlan, describe_plan, list_notes, list_old_urls
from .survey import PROBE_SECONDS, plan_servers

NO_FIREWALL = "The previous nodes had a firewall, and these hosts have none: "
_TAKEOVER = "clients and backups move to the new nodes, and the kit is updated."
_REHEARSAL = "store and kit stay as they are, and the cluster has no backups."


def prepare(context: Context) -> None:
    """Stop at a living source cluster, and download the programs."""
    progress, restore = context.journal.get(RebuildRun), context.journal.get(RestoreRun)
    urls = dict.fromkeys([*restore.origin_urls, *list_old_urls(progress.servers)])
    restore.origin_urls = [url for url in urls if url not in context.nodes]
    if finding := _find_living_source(context):
        context.require(describe_living_source(finding))

    report_firewalls(context)
    progress.installs = _needs_installation(context)
    if progress.installs:
        get_programs(context, Source.of(context.state["chosen"]).manifest.get("vault_version") or "")
    elif context.settings.restore.seal_lost and context.state.get("rebuild", {}).get("has_seal"):
        raise RecoveryError(
            "Cannot leave the seal out: an earlier run has initialized these servers with it. Reinstall the hosts."
        )


def report_firewalls(context: Context) -> None:
    """Report an open point for the new hosts that lack what protected the previous nodes."""
    progress = context.journal.get(RebuildRun)
    exposed = [host for host, report in progress.reports.items() if not report["survey"]["has_firewall"]]
    if any(server.get("has_firewall") for server in progress.servers.values()):
        report_missing_firewall(context, exposed)


def report_missing_firewall(context: Context, hosts: Sequence[str]) -> None:
    """Report the open point, if there are such hosts. A later run reads them from its text."""
    if hosts:
        advice = "Set it up. Allow SSH, the API port for the clients, and the API and cluster ports between the nodes."
        context.report(OpenPoint(f"{NO_FIREWALL}{', '.join(hosts)}.", Fix(advice)))


def _needs_installation(context: Context) -> bool:
    if any(context.journal.data.get(fact) for fact in ("temporary_cluster_id", "written", "restore")):
        reports = context.journal.get(RebuildRun).reports.values()
        return any(report["survey"]["state"] in NEW_STATES for report in reports)
    # An operator may have finished a failed run by hand. The restore judges such a cluster.
    responses = query_nodes(context.nodes, None, PROBE_SECONDS, open_socket)
    return not any(response["cluster_id"] for response in responses)


def _find_living_source(context: Context) -> str:
    urls = context.journal.get(RestoreRun).origin_urls
    responses = []
    for host, report in context.journal.get(RebuildRun).reports.items():
        responses += [{**one, "from": host} for one in report["origin_responses"] if one["url"] in urls]
    cluster_id = Source.of(context.state["chosen"]).manifest.get("cluster_id")
    responses = preflight_steps.omit_own_cluster(context, responses)
    result, explanation = check_origin(responses, urls, cluster_id, isolated=False)
    return explanation if result == FAILED else ""


def _list_missing(progress: RebuildRun, host: str) -> list[Entry]:
    present = progress.reports[host]["survey"]["large_files"]
    entries = select(progress.plans[host]["server"]["entries"], "large")
    return [entry for entry in entries if entry["sha256"] not in present]


def get_programs(context: Context, oldest_version: str) -> None:
    """Download the programs and the plugins, and find out whether the run needs vault_binary."""
    progress = context.journal.get(RebuildRun)
    _download(context)
    progress.program_problem = "" if context.settings.binary else _find_program_problem(progress, oldest_version)


def _download(context: Context) -> None:
    progress = context.journal.get(RebuildRun)
    replaced = [server["program"] for server in progress.servers.values() if context.settings.binary]
    wanted = {entry["sha256"]: entry for host in progress.plans for entry in _list_missing(progress, host)}
    for sha256, entry in wanted.items():
        if sha256 not in progress.stored or entry["path"] in replaced:
            continue
        directory = None if context.run.check_mode else make_downloads(context)
        try:
            progress.files[sha256] = str(download(context.settings.stores, sha256, entry["size"], directory))
        except StoreError as error:
            context.note(f"The saved {entry['path']} is unusable. {error}")


def list_available(progress: RebuildRun, host: str) -> list[str]:
    """Return the checksums of the large files that the controller or the host has."""
    return [*progress.files, *progress.reports[host]["survey"]["large_files"]]


def _find_program_problem(progress: RebuildRun, version: str) -> str:
    for host, planned in progress.plans.items():
        machine = progress.reports[host]["survey"]["machine"]
        if problem := find_program_problem(planned["server"], machine, version, list_available(progress, host)):
            return problem
    return ""


def preview(context: Context) -> None:
    """Show the plan before the questions about the seal and the program. Their answers add to it."""
    progress = context.journal.get(RebuildRun)
    if progress.program_problem:
        progress.plans = plan_servers(progress, is_seal_lost=questions.is_seal_lost(context))
        show(context, count_nodes(context, "blank host"), _iter_plan(context))
    else:
        plan(context)


def preview_nodes(context: Context) -> None:
    """Show the plan for servers that already run, before the questions of a takeover."""
    preflight_steps.preview(context)
    one_plan.add(context, _iter_purposes(context))


def plan(context: Context) -> None:
    """Plan the server of each host, and show the plan."""
    progress = context.journal.get(RebuildRun)
    is_seal_lost = questions.is_seal_lost(context)
    plans = plan_servers(progress, is_seal_lost=is_seal_lost)
    data_bytes = get_needed_bytes(context.state["chosen"].get("state_size") or 0)
    settle_programs(context, plans, "the snapshot's version or a newer one", data_bytes)

    if questions.get_seal_type(context) == "shamir":
        context.run.seal_type = "shamir"
        context.run.key_threshold = get_passport(context.state["chosen"])["threshold"]
    elif is_seal_lost:
        _find_escrow(context)
    show(context, count_nodes(context, "blank host"), _iter_plan(context))


def show(context: Context, target: str, facts: Iterable[Fact]) -> None:
    """Show the plan of a run that builds its servers."""
    one_plan.show(context, name_recovery(context, target), [*iter_data(context), *facts])
    one_plan.add_key_shares(context)
    preflight_steps.show_findings(context, _find_risks(context))
    one_plan.add(context, _iter_purposes(context))


def _find_risks(context: Context) -> list[Finding]:
    """The restore checks the isolation on the hosts, before they get the data."""
    progress = context.journal.get(RebuildRun)
    exposed = progress.list_exposed()
    is_rehearsal = bool(progress.reports) and context.takes_over is False
    findings = find_risks(context.state["chosen"], {}, {}, time.time(), is_isolated=is_rehearsal and not exposed)
    return [*findings, describe_open_rehearsal(exposed)] if is_rehearsal and exposed else findings


def settle_programs(context: Context, plans: Mapping[str, HostPlan], wanted_version: str, data_bytes: int) -> None:
    """Keep these plans with the programs that are available, if those and the data fit on the hosts."""
    progress, binary = context.journal.get(RebuildRun), _read_binary(context, wanted_version)
    for host, planned in plans.items():
        machine = progress.reports[host]["survey"]["machine"]
        planned["notes"] += progress.reports[host]["survey"].get("notes", ())
        progress.plans[host] = choose_programs(planned, machine, list_available(progress, host), binary)
        _check_space(progress, host, data_bytes)


def _read_binary(context: Context, wanted_version: str) -> Entry | None:
    progress = context.journal.get(RebuildRun)
    if path := questions.get_binary(context):
        binary = read_binary(path)
        progress.files[binary["sha256"]] = binary["path"]
        return binary
    if progress.program_problem:
        raise RecoveryError(
            f"Cannot build the servers: {progress.program_problem}. Set vault_binary to the path of that program on "
            f"the controller, in {wanted_version}."
        )
    return None


def _check_space(progress: RebuildRun, host: str, data: int) -> None:
    programs = sum(entry["size"] for entry in _list_missing(progress, host))
    # The uploaded copy of the programs is deleted before the restore.
    needed, free = programs + max(programs, data), progress.reports[host]["survey"]["free_bytes"]
    if free < needed:
        raise RecoveryError(
            f"Cannot build a server on {host}: it needs {needed >> 20} MiB, but /var/tmp, the program's directory or "
            f"the data directory has only {free >> 20} MiB free. Free up disk space."
        )


def _find_escrow(context: Context) -> None:
    context.run.seal_type = "shamir"
    escrow_steps.choose_escrow(context)
    if not context.journal.get(RestoreRun).has_escrow:
        raise RecoveryError(
            f"Cannot recover without the key of the {questions.get_seal_type(context)} seal: there is no escrow "
            "snapshot. If one is in another store, set vault_escrow_stores. See the runbook vault-kms-lost.md."
        )


def iter_installations(context: Context) -> Iterator[Fact]:
    """Yield the facts about the new servers. Hosts with the same program share a line."""
    progress = context.journal.get(RebuildRun)
    by_program: dict[str, list[HostPlan]] = {}
    for planned in progress.plans.values():
        saved = f"{planned['server']['product']} {planned['server']['version']}".strip()
        by_program.setdefault("the program that you name" if progress.program_problem else saved, []).append(planned)
    for program, plans in by_program.items():
        hosts = ", ".join(planned["node_id"] for planned in plans)
        sources = ", ".join(dict.fromkeys(planned["source"] for planned in plans))
        model = "as it was saved" if sources == hosts else f"as on {sources}"
        yield Fact("Hosts", f"Install {program} on {hosts}, {model}.")
    for planned in progress.plans.values():
        yield from one_plan.label("Hosts", list_notes(planned))
        yield from one_plan.label("Later", planned["todo"])
        yield from one_plan.label(one_plan.DETAIL, describe_plan(planned))
    if needs := [need["description"] for need in questions.list_open_needs(progress)]:
        yield Fact("Needs", f"You must enter {'; '.join(needs)}.")


def _iter_plan(context: Context) -> Iterator[Fact]:
    progress = context.journal.get(RebuildRun)
    yield from iter_installations(context)
    if context.run.check_mode:
        yield Fact("Method", _predict_method(context))
    if uncertified := ", ".join(progress.list_uncertified()):
        text = f"Create private keys on {uncertified}, and start behind a temporary CA."
        if progress.own_pki and context.takes_over is not False:
            text += f" In a takeover, the mount {progress.own_pki['mount']} can sign their certificates."
        yield Fact("TLS", text)
    if context.takes_over is not True:
        yield Fact("Network", "In a rehearsal, the servers reach only each other, DNS, the seal and the audit log.")


def _predict_method(context: Context) -> str:
    """A real run adds the method to its plan when the empty servers run."""
    server = next(iter(context.journal.get(RebuildRun).plans.values()))["server"]
    writable = context.journal.get(RestoreRun).writable_programs
    if reason := find_obstacle_of_server(context.settings.method, server["product"], server["version"], writable):
        return Method([], reason).describe()
    return "write the data directories, if the configuration of the new servers allows that"


def _iter_purposes(context: Context) -> Iterator[Fact]:
    if context.takes_over is None:
        yield Fact("Purpose", f"In a takeover, {_TAKEOVER}")
        yield Fact("Purpose", f"In a rehearsal, {_REHEARSAL}")
    else:
        yield Fact("Purpose", f"TAKEOVER: {_TAKEOVER}" if context.takes_over else f"REHEARSAL: {_REHEARSAL}")


def note_purpose(context: Context) -> None:
    """Keep and show whether this run replaces production."""
    if context.takes_over is None and context.run.check_mode:
        return
    context.run.is_takeover = questions.is_takeover(context)
    if context.takes_over and (source := context.journal.get(NamespaceRun).living_source):
        raise RecoveryError(f"Cannot take over. {source} Stop the source cluster, or choose a rehearsal.")
    if context.takes_over and _find_living_source(context):
        raise RecoveryError(
            "Cannot take over: the new hosts reach the source cluster, which still runs. Two clusters must not write "
            "to one store. Stop the source cluster, or choose a rehearsal."
        )
    if context.takes_over is not None:
        one_plan.add(context, [fact._replace(label=one_plan.DETAIL) for fact in _iter_purposes(context)])
    elif context.run.kubernetes or questions.is_converted(context):
        # Existing pods and rebuild_vault keep the checks of production.
        text = "This run does not start the backups, because vault_recovery_takeover is not set."
        one_plan.add(context, [Fact("Purpose", text)])
    else:
        raise RecoveryError(
            "Cannot recover onto these hosts: there is no terminal to ask for their purpose. If they replace "
            "production, add -e vault_recovery_takeover=true. For a rehearsal, add -e vault_recovery_takeover=false."
        )


def check_secrets(context: Context) -> None:
    """Fail if a withheld value is missing, because the server would silently run without that setting."""
    needs = questions.list_open_needs(context.journal.get(RebuildRun))
    answered = questions.read_typed_secrets(needs, context.settings.typed)
    if missing := [f"{need['name']} ({need['description']})" for need in needs if need["name"] not in answered]:
        raise RecoveryError(
            f"Cannot build the servers: there is no terminal to ask for {', '.join(missing)}. Set these names in the "
            f"dictionary {questions.SECRETS}. An empty value omits the setting."
        )


def check_risks(context: Context) -> None:
    """Judge the risks that need no node. The restore shows the others."""
    if context.takes_over:
        certificate_steps.check_given(context)
    chosen = context.state["chosen"]
    # The key shares may have selected an escrow snapshot, and with it an older state.
    one_plan.add(context, iter_data(context))
    preflight_steps.count_key_shares(context)
    risks = [*_find_risks(context), *check_key_shares(chosen, context.settings.shares)]
    preflight_steps.judge_risks(context, risks)
