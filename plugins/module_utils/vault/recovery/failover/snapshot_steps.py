# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of a failover of Vault around the restore: its snapshot, and the way back before the old site stops."""

from __future__ import annotations

from concurrent.futures import wait
from contextlib import suppress
from dataclasses import replace
from datetime import datetime, timezone
from pathlib import Path
from typing import Any, cast

from ....base.disk.files import write_json
from ....base.disk.paths import remove_file
from ....base.errors import CustodesError, RecoveryError, SnapshotError
from ....base.times import parse_datetime
from ....net.deadline import start_in_thread
from ...backup.download import take_snapshot
from ...catalog.description import describe as describe_snapshot
from ...catalog.request import Kind
from ...catalog.trials.evidence import read_record
from ...catalog.trials.proven import list_writable_programs
from ...node.export import LAST_SNAPSHOT
from ...snapshot.authentication import Voucher
from ...snapshot.manifest import Manifest, manifest_path
from ...stores import open_store
from ...stores.options import lend_key
from ...stores.spec import StoreSpec
from ..common.failure_steps import get_failure
from ..engine.context import Context
from ..engine.facts import NEW_NODES
from ..engine.journal import INIT_FILE
from ..engine.operations import list_problems, make_timestamp, read_ca
from ..engine.procedure_options import FailoverOptions
from ..engine.run import Operation
from ..engine.settings import AGE_KEY, Settings
from ..restore import preflight_steps as restore_preflight
from ..restore.observation import archive_keys
from ..restore.progress import RestoreRun
from .cases import HandOver, RestoreStaged
from .leader_checks import log_in
from .progress import (
    get_plan,
    get_progress,
    get_snapshot_directory,
    get_urls,
    list_reachable_others,
    list_target,
    save_facts,
)
from .site_requests import on_host, require

_SNAPSHOT_SECONDS = 600.0
_EVIDENCE_SECONDS = 3.0


def _get_staged(context: Context) -> dict[str, Any]:
    case = get_plan(context).case
    return case.staged if isinstance(case, RestoreStaged) else {}


def get_staged_age(context: Context) -> float | None:
    """Return the age in seconds of the staged snapshot that the plan restores, if there is one."""
    with suppress(ValueError, TypeError):
        taken_at = parse_datetime(_get_staged(context).get("taken_at", ""))
        return (datetime.now(timezone.utc) - taken_at).total_seconds()
    return None


def _list_better_stores(context: Context) -> list[StoreSpec]:
    """Return the stores if they may have more than the staged snapshot: a newer one, or an archived log."""
    settings = context.settings
    if not isinstance(get_plan(context).case, RestoreStaged) or not settings.store:
        return []
    return [] if _is_staged_recent(context) and not _has_log(context) else settings.stores


def _is_staged_recent(context: Context) -> bool:
    age = get_staged_age(context)
    return age is not None and age <= context.settings.rpo


def _has_log(context: Context) -> bool:
    """The agents of earlier releases do not record it, but they have had a key only for a log."""
    return bool(lend_key(context.settings.stores)) and not _get_staged(context).get("lacks_log")


def _is_store_optional(context: Context) -> bool:
    """Return whether the staged snapshot will do, because it is recent, or nobody has chosen a store for this run."""
    settings = context.settings
    may_skip = settings.has_default_store or _is_staged_recent(context)
    return may_skip and settings.request.kind is Kind.LATEST and bool(_get_staged(context))


def _get_age_identity(settings: Settings) -> str:
    """Return the private key for an encrypted staged snapshot, or ""."""
    identities = [settings.age_identity, settings.typed.get(AGE_KEY)]
    identities += [store.get("age_identity") for store in settings.stores]
    return next(filter(None, identities), "")


def asks_for_age_key(context: Context) -> bool:
    """Return whether to prompt for a private key. A run that is confirmed in advance waits only for a needed one."""
    if _get_age_identity(context.settings):
        return False
    if _get_staged(context).get("encrypted"):
        return True
    can_do_without = _is_store_optional(context) and bool(context.settings.get(FailoverOptions).confirm)
    return any(store.lacks_age_identity for store in _list_better_stores(context)) and not can_do_without


def describe_choice(context: Context) -> list[str]:
    """Return a line for the plan if a store may have a better snapshot than the staged one that the plan names."""
    stores = _list_better_stores(context)
    if not stores or not _get_staged(context) or context.settings.request.kind is not Kind.LATEST:
        return []
    if _has_log(context):
        reason = "The staged snapshot is a state without the archived log."
    elif get_staged_age(context) is None:
        reason = "The age of the staged snapshot is unknown."
    else:
        reason = "The staged snapshot is older than the RPO objective."
    if any(store.lacks_age_identity for store in stores) and not asks_for_age_key(context):
        return [f"vault_store is encrypted. {reason} For a newer one, set vault_recovery_age_identity."]
    return [f"{reason} If the store has a newer one, the failover restores that."]


def choose(context: Context) -> None:
    """Begin the restore that this failover contains: choose its snapshot, and say what it need not do."""
    settings = _point_to_snapshot(context, _list_better_stores(context))
    try:
        _choose_or_use_staged(context, settings)
    except SnapshotError as error:
        raise SnapshotError(
            f"{error} To use another snapshot, set vault_recovery_snapshot to its name or path."
        ) from error
    if isinstance(get_plan(context).case, HandOver):
        context.state["chosen"]["vouched_by"] = Voucher.LEADER.value
    restore = context.journal.get(RestoreRun)
    restore.writable_programs = restore.writable_programs or _ask_for_writable_programs(context.settings.store)
    # The fence replaces the search for the source cluster, which would wait for every lost host.
    restore.origin_urls = []
    restore.origin_members = {}
    # The store may be lost with the old site.
    restore.locks_store = False
    # The plan of a restore announces the loss of writes.
    restore.shows_plan = not get_plan(context).case.is_planned


def _ask_for_writable_programs(store: StoreSpec) -> list[str]:
    """A staged snapshot has no evidence beside it. The store may be lost, and the server's API works without it."""
    if not store:
        return []
    reading = start_in_thread(lambda: read_record(open_store(store)))
    wait([reading], _EVIDENCE_SECONDS)
    return list_writable_programs(reading.result()) if reading.done() and not reading.exception() else []


def _choose_or_use_staged(context: Context, settings: Settings) -> None:
    try:
        restore_preflight.choose(replace(context, settings=settings))
    except CustodesError as error:
        if not settings.other_stores or not _is_store_optional(context):
            raise
        context.note(f"The failover uses the staged snapshot, although vault_store may have a newer one. {error}")
        restore_preflight.choose(replace(context, settings=_point_to_snapshot(context, [])))


def _point_to_snapshot(context: Context, stores: list[StoreSpec]) -> Settings:
    """Return settings with which a restore chooses the right snapshot. A handover first takes a trial snapshot."""
    settings = context.settings
    case = get_plan(context).case
    directory = Path(get_snapshot_directory(context))
    if isinstance(case, HandOver):
        path = directory / LAST_SNAPSHOT if case.has_last_snapshot else _take_trial_snapshot(context, directory)
        return replace(settings, snapshot=str(path), store=StoreSpec(), other_stores=[])
    if settings.request.kind is not Kind.LATEST:
        return settings
    key = lend_key(settings.stores)
    staged_copy = StoreSpec.of_directory(directory) | key
    if _get_staged(context).get("encrypted"):
        staged_copy |= {"age_identity": _get_age_identity(settings)}
    elif not stores:
        return replace(settings, snapshot=str(directory), store=staged_copy if key else StoreSpec(), other_stores=[])
    return replace(settings, store=staged_copy, other_stores=stores)


def _take_trial_snapshot(context: Context, directory: Path) -> Path:
    with log_in(context) as client:
        return take_snapshot(client, directory / "trial.snap", _SNAPSHOT_SECONDS).path


def find_old_leader(context: Context) -> None:
    """Find out which host of the old site leads now. The preparation of the restore has taken a while."""
    hosts = list_reachable_others(context)
    urls = get_urls(context, hosts)
    leader = context.client(urls[0]).for_listed_leader(urls, 30)
    get_progress(context).leader = hosts[urls.index(leader.connection.url)]


def request_block_clients(context: Context) -> list[Operation]:
    """Ask the standby nodes of the old site to block the clients, because they forward writes to the leader."""
    leader = get_progress(context).leader
    return [on_host(context, host, ["block_clients"]) for host in list_reachable_others(context) if host != leader]


def request_last_snapshot(context: Context) -> list[Operation]:
    """Ask the leader to block the clients, and then to take a snapshot of itself."""
    operation = on_host(
        context,
        get_progress(context).leader,
        ["export_last"],
        destination=get_snapshot_directory(context),
        ca_certificates=read_ca(context),
        tls_server_name=context.settings.tls_server_name,
    )
    return [operation]


def note_last_snapshot(context: Context) -> None:
    """Verify the last snapshot, and let it replace the trial snapshot. From here on, the old site stops."""
    require("block the clients, and take the last snapshot")(context)
    trial = context.state["chosen"]
    path = Path(get_snapshot_directory(context), LAST_SNAPSHOT)
    remove_file(manifest_path(path))
    last = describe_snapshot(path)
    if not last["verified"]:
        raise RecoveryError(f"Cannot use the last snapshot: {last['problem']}")
    # The trial snapshot's manifest describes the cluster. Only the facts about the file differ.
    names = ("taken_at", "index", "term", "size", "sha256", "key_counts", "passport")
    content = {name: last.get(name) for name in names}
    manifest = cast(Manifest, {**(trial.get("manifest") or {}), **content, "name": LAST_SNAPSHOT})
    write_json(manifest_path(path), manifest)
    context.state["chosen"] = context.clean(trial | last | {"name": LAST_SNAPSHOT, "manifest": manifest})
    save_facts(context, {"stopping": True})
    trial_path = Path(trial["path"])
    remove_file(trial_path)
    remove_file(manifest_path(trial_path))


def request_roll_back(context: Context) -> list[Operation]:
    """Ask to let the clients back into the old site, and to make the target site an empty standby again."""
    timestamp = make_timestamp()
    unblocks = [on_host(context, host, ["unblock_clients"]) for host in list_reachable_others(context)]
    stops = [on_host(context, host, ["stop", "set_aside"], timestamp=timestamp) for host in list_target(context)]
    return unblocks + stops


def note_roll_back(context: Context) -> None:
    """Forget the attempt, or say that the clients are still blocked."""
    failure = get_failure(context)
    failure.was_rolled_back = True
    if problems := list_problems(context.answers):
        failure.message += f" The rollback failed, too, so the clients may still be blocked: {context.hide(problems)}"
        return
    if (context.directory / INIT_FILE).exists():
        archive_keys(context.directory / INIT_FILE)
    failure.message += " The old site is still active and serves its clients. The other site is stopped again."
    for host, path in context.state.get("outdated_data", {}).items():
        failure.message += f" The outdated data of {host} is in {path}."
    failure.needs_logs = False
    context.record("Roll back", {**NEW_NODES, "failover": None})
