# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps that end a replacement."""

from __future__ import annotations

from ....base.errors import RecoveryError
from ....report.commands import format_playbook
from ....report.model import Fact, Fix, Level, Note, OpenPoint, Report, Verdict
from ....report.outcome import judge
from ....report.terminal import render_brief
from ....vault_api.nodes.health import read_health, read_peers
from ....vault_api.products import parse_version
from ..common.end_steps import conclude
from ..common.failure_steps import get_failure
from ..engine.context import Context
from ..rebuild.progress import RebuildRun
from ..report.watchers import advise_on_watchers, list_companions
from . import membership
from .progress import ReplaceRun


def finish(context: Context) -> None:
    """Show the result. A voter without an agent is a failure, because the backups stop when it becomes the leader."""
    progress, takeover = context.journal.get(ReplaceRun), context.journal.get(ReplaceRun).takeover
    if takeover["problem"]:
        raise RecoveryError(f"{progress.host} is a voter, but its agent or the kit is not ready. {takeover['problem']}")
    todo = [*context.journal.get(RebuildRun).plans[progress.host]["todo"], *takeover["notes"]]
    todo.append(f"Add {progress.host} to DNS or the load balancer.")
    if context.journal.get(RebuildRun).plans[progress.host]["server"]["tls"]:
        todo.append("Set up the renewal of its certificate.")
    version = read_health(context.client(context.nodes[-1])).version
    if parse_version(version) != parse_version(progress.version):
        todo.append(f"Install one version on all nodes: {progress.host} has {version}, the leader {progress.version}.")
    protect = format_playbook("protect_vault", is_in_kit=True)
    companions = list_companions(context.journal.get(RebuildRun).servers.values())
    watchers = advise_on_watchers(companions, [progress.host], context.inventory.kit)
    steps = [
        *map(Fix, context.clean(todo)),
        *watchers,
        Fix("Destroy the backup login of a lost host, in the kit:", protect),
    ]
    facts = [
        Fact("Peers", f"New: {context.nodes[-1]}. Removed: {', '.join(progress.lost) or 'none in this run'}."),
        Fact("Backups", f"The store has the new snapshot {takeover['snapshot']}, and the kit has today's nodes."),
    ]
    headline = _check_voters(context, progress.host)
    remarks = [*map(Note.from_step, steps), *context.end_job()]
    report = Report("Replacement of a node", headline, facts=facts, remarks=remarks)
    context.show(render_brief(report))
    context.journal.archive()
    conclude(context, judge(report))


def _check_voters(context: Context, host: str) -> Verdict:
    with membership.reading(context) as leader:
        voters = [peer["node_id"] for peer in read_peers(leader) if peer["voter"]]
        servers = membership.read_servers(leader)
    healthy = [one for one in voters if one in servers and membership.is_healthy_voter(servers[one])]
    quorum = len(voters) // 2 + 1
    tolerance = max(0, len(healthy) - quorum)
    health = f"Healthy voters: {len(healthy)} of {len(voters)}. Failure tolerance: {tolerance}."
    if unhealthy := ", ".join(one for one in voters if one not in healthy):
        context.report(OpenPoint(f"These voters are not healthy: {unhealthy}."))
    return Verdict(f"JOINED. {host} is a voter. {health}", Level.GOOD)


def fail(context: Context) -> None:
    """Report the error and the changes. The journal stays, because the new host knows this run by its ID."""
    failure = get_failure(context)
    problem = failure.message.replace(" Nothing was changed.", "")
    changes = context.run.preparations or ["This run has installed no server, and removed no peer."]
    message = " ".join([problem, *changes])
    context.outcome.update(ended=True, failed=True, msg=message, error_type=failure.error_type)
