# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps before the first change: choose the server, show the plan, and check the answers."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from ....base.errors import RecoveryError
from ....pki.own_pki import check_permission
from ....report.model import Fact
from ....vault_api.products import parse_version
from ...node.server.saved import SavedServer, select
from ..common import one_plan
from ..engine.context import Context
from ..engine.operations import list_problems, on_hosts, on_nodes, read_ca
from ..engine.run import Operation
from ..rebuild import certificate_steps, plan_steps
from ..rebuild.progress import RebuildRun
from ..rebuild.survey import plan_servers
from ..report.watchers import list_companions
from . import key_shares, lost_peers, membership, questions
from .progress import ReplaceRun


def request_checks(context: Context) -> list[Operation]:
    """Ask for the leader's server, whether the new host reaches the leader, and whether the lost peers respond."""
    progress = context.journal.get(ReplaceRun)
    server = context.journal.get(RebuildRun).plans[context.run.hosts[progress.leader]]["server"]
    job = {"service": "", "port": server["port"], "audit_logs": progress.audit_logs, "agent_name": ""}
    capture = on_nodes(context, [progress.leader], "rebuild", step="capture", **job)
    hosts = [progress.host, context.run.hosts[progress.leader]]
    urls = [progress.leader, *lost_peers.list_probes(progress)]
    return capture + on_hosts(context, hosts, "query", urls=urls, ca_certificates=read_ca(context))


def choose_server(context: Context) -> None:
    """Plan the server of the new host, and refuse one that could not take over from the leader."""
    progress, rebuild = context.journal.get(ReplaceRun), context.journal.get(RebuildRun)
    capture, from_new_host, from_leader = context.answers
    lost_peers.note_probes(progress, [from_new_host, from_leader])
    _check_route(progress, from_new_host)
    _follow_leader(context, capture)
    rebuild.plans = {progress.host: plan_servers(rebuild, is_seal_lost=False)[progress.host]}
    rebuild.reports = {progress.host: rebuild.reports[progress.host]}
    if rebuild.installs and rebuild.reports[progress.host]["survey"]["has_log_mount"]:
        raise RecoveryError(
            f"Cannot join {progress.host}: its directory raft/ is on a mount of its own, from which the server cannot "
            "install the leader's snapshot. Put raft/ on the mount of the data directory."
        )
    if questions.signs_certificate(context) and not rebuild.own_pki:
        raise RecoveryError(
            f"Cannot join {progress.host} without a certificate that the clients trust, because it can become the "
            f"leader. Get one for {' and '.join(rebuild.plans[progress.host]['server']['names'])}, and add "
            "-e vault_server_tls_cert=FILE -e vault_server_tls_key=FILE."
        )


def _check_route(progress: ReplaceRun, query: Mapping[str, Any]) -> None:
    if problem := list_problems([query]):
        raise RecoveryError(f"Cannot test the connection to the leader. {problem}")
    response = query["responses"][0]
    if not response["reachable"]:
        raise RecoveryError(
            f"Cannot reach the leader {progress.leader} from {progress.host}: {response['problem']}. The new host must "
            "resolve the names of the living nodes, and reach their API and cluster ports."
        )


def _follow_leader(context: Context, capture: Mapping[str, Any]) -> None:
    """With an earlier seal, plugin or audit directory, the new node would fail only when it becomes the leader."""
    rebuild = context.journal.get(RebuildRun)
    leader = context.run.hosts[context.journal.get(ReplaceRun).leader]
    if problem := list_problems([capture]):
        context.note(f"It is not known whether the kit's servers are current. {problem}")
        return
    # Only the kit knows the lost node, and only the leader knows what was installed after the kit was written.
    companions = list_companions([*rebuild.servers.values(), capture["server"]])
    saved = rebuild.servers.get(leader)
    if not saved or _list_contents(saved) != _list_contents(capture["server"]):
        text = f"The kit does not have today's server of {leader}, so the new host gets a copy of that server."
        one_plan.add(context, [Fact("Hosts", text)])
        current = capture["server"]
        if saved:
            # Only the kit knows the receivers of the audit devices.
            current["gaps"] += [gap for gap in saved["gaps"] if gap not in current["gaps"]]
        rebuild.servers = {leader: current}
    rebuild.servers = {name: {**server, "companions": companions} for name, server in rebuild.servers.items()}


def _list_contents(server: SavedServer) -> dict[str, str]:
    return {entry["path"]: entry.get("sha256") or entry.get("content", "") for entry in server["entries"]}


def get_programs(context: Context) -> None:
    """Download the program and the plugins. A living cluster needs its own version and all plugins."""
    progress, rebuild = context.journal.get(ReplaceRun), context.journal.get(RebuildRun)
    plan_steps.get_programs(context, "")
    server, available = rebuild.plans[progress.host]["server"], plan_steps.list_available(rebuild, progress.host)
    has_other_version = progress.version and parse_version(server["version"]) != parse_version(progress.version)
    if has_other_version and not context.settings.binary:
        rebuild.program_problem = f"the saved version is {server['version']}, but the leader runs {progress.version}"
    plugins = [entry for entry in select(server["entries"], "large") if entry["path"] != server["program"]]
    if missing := ", ".join(entry["path"] for entry in plugins if entry["sha256"] not in available):
        raise RecoveryError(
            f"Cannot build the server without {missing}, which the store does not provide. Run protect-vault.yml with "
            "an inventory of the living nodes. If it stores no programs, also copy these files to the new host."
        )


def plan(context: Context) -> None:
    """Settle the programs, and show the plan."""
    progress, rebuild = context.journal.get(ReplaceRun), context.journal.get(RebuildRun)
    if rebuild.installs:
        plan_steps.settle_programs(context, rebuild.plans, f"version {progress.version}", 0)
        certificate_steps.check_given(context)
        plan_steps.report_firewalls(context)
    show(context)


def show(context: Context) -> None:
    """Show the plan."""
    progress = context.journal.get(ReplaceRun)
    title = f"Add {progress.host} to the cluster of {', '.join(progress.node_ids)}, whose servers keep running"
    one_plan.show(context, title, _iter_plan(context))


def _iter_plan(context: Context) -> Iterator[Fact]:
    progress, rebuild = context.journal.get(ReplaceRun), context.journal.get(RebuildRun)
    removals = {
        one: Fact("Peers", f"REMOVE the peer {one} ({address}) permanently. {progress.signs_of_life[one]}")
        for one, address in progress.lost.items()
    }
    if rebuild.installs:
        yield from plan_steps.iter_installations(context)
    if rebuild.own_pki and questions.signs_certificate(context):
        mount = rebuild.own_pki["mount"]
        yield Fact("TLS", f"Create a private key there, and let the mount {mount} sign its certificate.")
    yield from (removals.pop(one) for one in progress.blocking)
    yield Fact("Peers", f"Join {progress.host}, and wait until it has the data and a vote.")
    yield from removals.values()
    if not progress.lost:
        yield Fact("Peers", "Remove no peer, because the cluster lists no lost one.")
    yield Fact("Backups", "Install the agents, take a snapshot, and update this kit.")
    if paths := questions.describe_permissions(context):
        yield Fact("Needs", f"A token that may update {paths}.")
    if context.run.key_threshold:
        yield Fact("Needs", f"{context.run.key_threshold} unseal key shares. {key_shares.describe_test(context)}")


def check_answers(context: Context) -> None:
    """Fail if a secret is missing, or if a token lacks a permission."""
    plan_steps.check_secrets(context)
    if context.journal.get(ReplaceRun).lost:
        membership.check_removal(membership.find_leader(context, questions.get_token(context)))
    pki = context.journal.get(RebuildRun).own_pki
    if pki and questions.signs_certificate(context):
        signer = membership.find_leader(context, context.settings.pki_token or questions.get_token(context))
        if refusal := check_permission(signer, pki):
            raise RecoveryError(
                f"Cannot sign the new node's certificate. {refusal.reason} Use another token, or set "
                "vault_server_tls_cert and vault_server_tls_key."
            )
