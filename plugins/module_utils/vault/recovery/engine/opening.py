# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Begin a run: lock the recovery directory, and take over the journal of an interrupted recovery, or create one."""

from __future__ import annotations

import math
import re
import secrets
from collections.abc import Mapping, Sequence
from dataclasses import asdict, replace
from datetime import datetime, timedelta, timezone
from pathlib import Path
from typing import Any, NamedTuple

from ....base.disk.service_paths import make_work_directory
from ....base.errors import RecoveryError
from ....base.playbooks import playbook_lock, runner
from ....proc.procfs import Proc
from ....report.model import Fix, Note
from ....vault_api.nodes.addresses import spelled_as
from ....vault_api.pods.statefulset import open_statefulset
from ....vault_api.route import Route
from ....vault_api.sites.record import PLAYBOOKS
from ...catalog.sources import settle_namesake
from .context import Context, Terminal
from .journal import Journal
from .procedure_options import DrillOptions, RestoreOptions
from .run import Run
from .settings import Settings


class Opened(NamedTuple):
    """A journal at the start of a run. See `Run` for `holder` and `lock`. `was_old` is `Journal.is_old`."""

    journal: Journal
    resumed: bool
    was_old: bool
    holder: dict[str, Any]
    lock: dict[str, Any] | None


def prepare(settings: Settings, terminal: Terminal, check_mode: bool = False) -> Context:
    """Return a run that does not know its nodes yet. They decide which journal it continues, so it writes no file."""
    journal = Journal(Path(settings.directory), {}, writes=False)
    journal.put(Run(nodes=[], hosts={}, holder={}, check_mode=check_mode))
    return Context(settings, journal, terminal)


def start(
    settings: Settings, terminal: Terminal, check_mode: bool = False, missing_pods: Sequence[str] = ()
) -> Context:
    """Lock the directory, and start a run of a new or an interrupted recovery. Raises CustodesError.

    `missing_pods` has the addresses of the pods, if the run installs their StatefulSet.
    """
    settings.check()
    kubernetes = None
    members = [host.url for host in settings.hosts]
    if missing_pods:
        kubernetes = {name: value for name, value in settings.kubernetes.items() if value}
        members = list(missing_pods)
    elif settings.kubernetes:
        statefulset = open_statefulset(settings.kubernetes)
        statefulset.check_recoverable(quorum=settings.is_quorum)
        kubernetes = dict(statefulset.options)
        members = list(statefulset.urls.values())
        terminal.say(f"StatefulSet: {', '.join(f'{name} {value}' for name, value in kubernetes.items() if value)}")
    nodes = [url.rstrip("/") for url in settings.nodes or members]
    members = spelled_as(members, nodes)
    # If the nodes are listed, the inventory may describe another cluster.
    names = {} if kubernetes else dict(zip(members, (host.name for host in settings.hosts)))
    directory = Path(settings.directory)
    # A drill never resumes, and its locks do not depend on the journal.
    if not settings.is_drill and (loss := runner.explain_loss(directory)):
        text = (
            f"The journal in {directory} may be lost with this job: {loss}. If the job fails, the next one cannot "
            "resume it, and may find the nodes locked."
        )
        advice = f"Set {settings.directory_variable} to an absolute path on a persistent volume."
        terminal.report(Note(text, Fix(advice)))
    request = settle_namesake(settings.request, settings.namesake, settings.stores, terminal.report)
    lock_id = settings.get(DrillOptions).lock_id if settings.is_drill else ""
    opened = open_journal(directory, nodes, _find_beginning(settings), lock_id, writes=not check_mode)
    run = Run(
        nodes=nodes,
        hosts={url: names[url] for url in nodes if url in names},
        holder=opened.holder,
        lock=opened.lock,
        kubernetes=kubernetes,
        check_mode=check_mode,
        resumed=opened.resumed,
        snapshot_path=request.text if request != settings.request else "",
        wish=[settings.snapshot, settings.restore.confirm],
        host_settings={host.name: {"unit": host.unit} for host in settings.hosts if host.unit},
    )
    opened.journal.put(run)
    _assign_routes(run)
    context = Context(settings, opened.journal, terminal)
    context.use_facts()
    context.save({"nodes": nodes})
    if opened.was_old:
        context.note(
            f"This run resumes the unfinished recovery of {context.state['started_at']}, which may have changed nodes. "
            f"If that incident is over, move journal.json in {directory} to another directory."
        )
    return context


def resume(settings: Settings, terminal: Terminal, previous: Mapping[str, Any]) -> Context:
    """Continue the run that has returned `previous`. Raises CustodesError."""
    directory = Path(settings.directory)
    journal = None
    if "journal" in previous:
        journal = Journal(directory, previous["journal"], writes=False)
    elif previous and playbook_lock.is_held(directory, playbook_lock.current_holder(), "recovery"):
        journal = Journal.load(directory)
    if journal is None or not journal.continue_run():
        raise RecoveryError(
            "Cannot continue the recovery: this run has not started it, because steps were skipped (--tags, "
            "--skip-tags, --start-at-task). Nothing was changed. Run the playbook again without these options."
        )
    _assign_routes(journal.run)
    # Only the first steps of a run ask the hosts for their addresses.
    urls = {name: url for url, name in journal.run.hosts.items()}
    hosts = [host._replace(url=host.url or urls.get(host.name, "")) for host in settings.hosts]
    context = Context(replace(settings, hosts=hosts), journal, terminal)
    if journal.run.is_open:
        context.use_facts()
        context.use_manifest()
    return context


def _find_beginning(settings: Settings) -> datetime:
    """In a kit, a recovery begins with the operator's command. Elsewhere, that command may have done other work."""
    now = datetime.now(timezone.utc)
    if not (settings.is_in_kit and isinstance(settings.procedure, RestoreOptions)):
        return now
    age = Proc().read_age(str(playbook_lock.current_holder().pid))
    return now - timedelta(seconds=age) if math.isfinite(age) else now


def _assign_routes(run: Run) -> None:
    for url, host in run.hosts.items():
        Route.detour.assign(url, host)


def open_journal(directory: Path, nodes: Sequence[str], now: datetime, lock_id: str, *, writes: bool) -> Opened:
    """Lock the directory, and return the journal of the previous recovery if it can be resumed, or else a new one.

    Args:
        nodes: addresses of the nodes.
        lock_id: ID of the node locks. Set it if each run uses a new directory. Defaults to the ID in the journal.
        writes: False for check mode, which changes no file.

    Raises:
        RecoveryError: another recovery is running, or the directory has an unfinished recovery of another cluster.
        FileError: the directory cannot be used.
    """
    make_work_directory(directory, check_mode=not writes)
    process = playbook_lock.current_holder()
    if writes:
        playbook_lock.acquire(directory, process, "recovery")
    previous = Journal.load(directory)
    lock_id = _choose_lock_id(lock_id, previous, directory)
    if previous and not _can_resume(previous, nodes, now):
        if writes:
            previous.archive()
        previous = None
    journal = previous or Journal.new(directory, nodes, now)
    was_old = journal.is_old(now)
    journal.writes = writes
    journal.data["lock_id"] = lock_id
    holder = {
        "id": lock_id,
        "user": process.user,
        "host": process.host,
        "since": now.isoformat(timespec="seconds"),
        "directory": str(directory),
    }
    lock = None
    if writes:
        journal.data["nodes"] = list(nodes)
        journal.begin_run(now)
        lock = {"path": str(playbook_lock.lock_file(directory, "recovery")), "holder": asdict(process)}
    return Opened(journal, previous is not None, was_old, holder, lock)


def _choose_lock_id(given: str, previous: Journal | None, directory: Path) -> str:
    # The locks of a killed run still exist, and would block a new ID, even if its journal is not resumed.
    earlier = previous.data.get("lock_id") if previous else None
    lock_id = given or earlier or secrets.token_hex(4)
    # Root uses the ID as a file name on every node.
    if not re.fullmatch(r"[\w-]{0,64}", str(lock_id)):
        raise RecoveryError(
            f"Cannot start: {lock_id!r:.80} is not a valid lock ID. Nothing was changed. Find out who changed the "
            f"files in {directory}, and use another directory."
        )
    return lock_id


def _can_resume(previous: Journal, nodes: Sequence[str], now: datetime) -> bool:
    """Return whether the run continues this journal. Raises RecoveryError if it can neither continue nor replace it."""
    previous_nodes = previous.data.get("nodes", [])
    if previous.is_abandoned(now):
        return False
    if previous_nodes == list(nodes):
        return True
    if not previous.may_have_changed_nodes():
        return False
    # The hosts have the result of this failover. A command that keeps failing must not block the way back.
    is_marked = (previous.data.get("failover") or {}).get("marked")
    if is_marked and set(nodes).isdisjoint(previous_nodes):
        return False
    # A node that has failed since the previous run can join later. The plan of a quorum recovery needs all nodes.
    has_fewer_nodes = bool(nodes) and set(nodes) < set(previous_nodes)
    if has_fewer_nodes and not previous.data.get("quorum"):
        return True
    raise RecoveryError(
        f"{previous.directory} has an unfinished recovery of {', '.join(previous_nodes)}, but this recovery is for "
        f"{', '.join(nodes)}. Nothing was changed. To finish the previous recovery, {_advise(previous)}"
    )


def _advise(previous: Journal) -> str:
    if failover := previous.data.get("failover"):
        return f"run {PLAYBOOKS[failover['to']]} with the same hosts. To undo it, see the runbook vault-site-lost.md."
    if previous.data.get("quorum"):
        return (
            "use the same hosts and vault_api_addr in the inventory group 'vault'. To recover another cluster, use "
            "another vault_quorum_directory."
        )
    return (
        "list its nodes in vault_recovery_nodes. You may leave out nodes that have failed since then: they can join "
        "later. To recover another cluster, use another vault_recovery_directory."
    )
