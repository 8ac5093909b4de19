# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps that install and start the servers. plugin_utils/recovery/rebuild_host.py adds the secrets."""

from __future__ import annotations

import re

from ....base.disk.paths import remove_file
from ....base.errors import RecoveryError, VaultError
from ....report.model import Fix, OpenPoint
from ....vault_api.nodes.cluster import wait_for
from ...node.server.credentials import DECRYPTED
from ...node.server.saved import select
from ...snapshot.manifest import known_dependencies
from ..common import lock_steps
from ..engine.context import Context
from ..engine.operations import get_host, list_problems, on_hosts, read_ca
from ..engine.procedure_options import RestoreOptions
from ..engine.run import Operation
from ..report.watchers import list_companions
from ..restore.host_steps import START_SECONDS
from ..restore.progress import RestoreRun
from ..restore.snapshot_choice import make_downloads
from . import certificate_steps
from .progress import RebuildRun
from .rewrite import get_raft_address, list_todo

_SEAL_ADVICE = (
    " The new hosts must reach the seal, trust its CA, and have its credentials. Only if the seal key no longer "
    "exists, add -e vault_recovery_seal_lost=true."
)


def intend_install(context: Context) -> None:
    """Make the next run survey the hosts, even if their servers respond."""
    progress = context.journal.get(RebuildRun)
    todo, companions = list_todo(progress.plans.values()), list_companions(progress.servers.values())
    context.save({"rebuild": {"has_seal": not context.run.is_shamir, "todo": todo, "companions": companions}})


def request_install(context: Context) -> list[Operation]:
    """Ask each host to lock itself, to install its server, and to create its private key."""
    progress = context.journal.get(RebuildRun)
    is_rehearsal = context.takes_over is False and isinstance(context.settings.procedure, RestoreOptions)
    operations = []
    for host, plan in progress.plans.items():
        survey = progress.reports[host]["survey"]
        checksums = {entry["sha256"] for entry in select(plan["server"]["entries"], "large")}
        options = {
            "lock": {"holder": context.run.holder, "force_unlock": context.settings.force_unlock},
            "plan": plan,
            "secret_files": survey["secret_files"],
            "files": {sha256: progress.files[sha256] for sha256 in checksums.difference(survey["large_files"])},
            "key": certificate_steps.describe_key(context, host),
            "reachable": _list_reachable(context) if is_rehearsal and host not in progress.list_exposed() else [],
        }
        operations += on_hosts(context, [host], "rebuild", step="install", **options)
    return operations


def _list_reachable(context: Context) -> list[str]:
    """Return what the servers of a rehearsal need. Without the receiver of its audit log, a server serves nothing."""
    plans = context.journal.get(RebuildRun).plans.values()
    devices = known_dependencies(context.state["chosen"].get("manifest") or {})["audit_devices"]
    receivers = [one["address"] for one in devices if re.fullmatch(r"[^/]+:\d{1,5}", one["address"])]
    peers = [address for plan in plans for address in (plan["api_url"], get_raft_address(plan))]
    return [*peers, *receivers, *context.settings.restore.reachable]


def note_install(context: Context) -> None:
    """Check the answers, and issue the temporary certificates."""
    certificate_steps.issue(context, accept_install(context))


def accept_install(context: Context) -> dict[str, list[str]]:
    """Check the answers. Return the signing requests of each host that has created a key."""
    answers = {get_host(answer): answer for answer in context.answers}
    locks = [{"item": host, **answer["lock"]} for host, answer in answers.items() if "lock" in answer]
    lock_steps.note_host_locks(context, locks)
    if begun := ", ".join(lock["item"] for lock in locks if not lock["other_holder"]):
        context.run.preparations.append(
            f"This run has begun to build servers on {begun}. The same command in the same directory continues there."
        )
    if locks:
        lock_steps.lock(context)
    if problems := list_problems(context.answers):
        raise RecoveryError(f"Cannot install the servers. {problems}")
    for host, answer in answers.items():
        if copies := ", ".join(context.clean(answer.get("plain_copies", []))):
            text = f"{host} has unencrypted secrets in {copies}, because its systemd-creds is missing or fails."
            advice = "Set up the service that provided these secrets, and then delete the copies."
            context.report(OpenPoint(text, Fix(advice)))
    _report_decrypted_credentials(context)
    context.record("Install the servers", hosts=list(answers))
    return {host: one["requests"] for host, one in answers.items() if one["requests"]}


def _report_decrypted_credentials(context: Context) -> None:
    needs = [need for plan in context.journal.get(RebuildRun).plans.values() for need in plan["server"]["needs"]]
    if paths := sorted({need["name"] for need in needs if need["description"].startswith(DECRYPTED)}):
        text = f"Each new host has plain credentials that the previous nodes had encrypted: {', '.join(paths)}."
        advice = "Encrypt each with systemd-creds, load it with LoadCredentialEncrypted, and delete the plain file."
        context.report(OpenPoint(text, Fix(advice)))


def request_start(context: Context) -> list[Operation]:
    """Ask each host to write its certificate, and to start its server. Meanwhile, it looks for the source cluster."""
    packages = None
    if context.takes_over:
        packages = {"needs_optional": any(store.needs_optional_packages for store in context.settings.stores)}
    origin = {"origin_urls": context.journal.get(RestoreRun).origin_urls, "origin_ca": read_ca(context)}
    operations = []
    for host, plan in context.journal.get(RebuildRun).plans.items():
        certificate = certificate_steps.describe_certificate(context, host)
        operations += on_hosts(
            context, [host], "rebuild", step="start", plan=plan, early_packages=packages, origin=origin, **certificate
        )
    return operations


def note_start(context: Context) -> None:
    """Wait for the nodes of a recovery, which can also do without the seal."""
    advice = "" if context.run.is_shamir else _SEAL_ADVICE
    if advice and context.takes_over is False:
        advice += " In a rehearsal, list a proxy or an HSM that the seal needs in vault_recovery_reachable."
    await_start(context, advice)
    responses = {get_host(answer): answer["origin_responses"] for answer in context.answers}
    context.journal.get(RestoreRun).origin_responses = responses


def await_start(context: Context, advice: str = "") -> None:
    """Wait until the controller reaches each node. `advice` follows the error of a server that has not started."""
    if problems := list_problems(context.answers):
        raise RecoveryError(f"{problems}{advice}")
    try:
        wait_for(context.pollers(context.nodes), "reachable", START_SECONDS)
    except VaultError as error:
        raise RecoveryError(
            f"The new servers run, but the controller cannot reach them. {error} Open their API port to the "
            "controller, and their API and cluster ports to each other, or set vault_recovery_resolve."
        ) from error
    progress = context.journal.get(RebuildRun)
    # The recovery directory is in the kit, whose copies must not grow by the programs.
    for sha256 in progress.files:
        remove_file(make_downloads(context) / sha256)
    first, *_others = progress.plans.values()
    context.record("Start the servers", {"product": first["server"]["product"]})
