# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the state that the settings ask for: a snapshot in the stores or at a path, and its archived Raft log."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime, timezone
from pathlib import Path

from ...base.errors import ConfigError, FileError, RecoveryError
from ...base.files import explain
from ...base.module_options import empty_options
from ...base.paths import make_directory
from ...catalog.choice import choose_in_stores, require_one_cluster
from ...catalog.fetch import FetchResult, fetch, find
from ...catalog.request import LATEST, Kind
from ...catalog.roll_forward import ACCEPT_VARIABLE, Goal, roll_forward
from ...snapshot.chosen import ChosenSnapshot
from ...snapshot.passport import get_passport
from ...stores import open_store
from ...stores.base import Store
from ...stores.options import STORES_SPEC
from ...vault.cluster import read_cluster
from ..engine.context import Context
from .escrow_choice import Opens


def find_snapshot(context: Context) -> FetchResult:
    """Return the snapshot that the settings select. A download is repeated only if its file has changed."""
    first = _get_first_choice(context)
    found = _fetch(context, first) if context.settings.from_store else _find(context, first)
    if first:
        found.rejected, found.log_notes = first["rejected"], first.get("log_notes", [])
    return found


def describe_found(context: Context, found: FetchResult) -> ChosenSnapshot:
    """Return the description for the journal. An archive grows, so a later run needs the request to recognize it."""
    chosen = found.to_dict()
    # The restored cluster may store a newer snapshot, which has no leases to drop.
    may_lose_flood = context.settings.drop_leases and context.settings.request.kind is not Kind.FILE
    if found.replay or found.log_notes or may_lose_flood:
        chosen["request"] = context.settings.snapshot
    return chosen


def _get_first_choice(context: Context) -> ChosenSnapshot:
    """Return the choice that an earlier run has sent to the nodes, if this run continues it."""
    settings, sent = context.settings, context.state.get("snapshot") or ChosenSnapshot()
    if "request" not in sent or settings.snapshot not in (sent["request"], context.state.get("taken_over_from")):
        return {}
    wants_more = settings.accept_unauthenticated_log and any(ACCEPT_VARIABLE in x for x in sent.get("log_notes", ()))
    return {} if wants_more or starts_over(context) else sent


def starts_over(context: Context) -> bool:
    """Return whether the nodes have lost that restore. An interrupted restart also leaves them all unreachable."""
    nodes = read_cluster(context.pollers(context.nodes)).nodes
    if any(node.initialized for node in nodes):
        return False
    return all(node.reachable for node in nodes) or "woken_at" in context.journal.data


def make_downloads(context: Context) -> Path:
    """Return the directory for the snapshots from a store. Check mode does not create it."""
    # The store determines the file names. In their own directory, they cannot replace a safety snapshot or a record.
    downloads = context.directory / "downloads"
    try:
        if not context.run.check_mode:
            make_directory(downloads)
    except OSError as error:
        raise FileError(f"Cannot create {downloads}: {explain(error)}.") from error
    return downloads


def _fetch(context: Context, first: ChosenSnapshot) -> FetchResult:
    settings, check_mode = context.settings, context.run.check_mode
    if empty := empty_options(STORES_SPEC, {"stores": settings.stores}):
        raise ConfigError(f"{empty} The first store is vault_recovery_store.")
    downloads = make_downloads(context)
    stores, now = [open_store(store) for store in settings.stores], datetime.now(timezone.utc)
    name, candidates = first.get("name", settings.snapshot), settings.snapshot_candidates

    def fetch_from(sources: Sequence[Store]) -> FetchResult:
        return fetch(sources, name, downloads, candidates, now, check_mode, settings.seal or None)

    return roll_forward(choose_in_stores(stores, candidates, fetch_from), stores, _make_goal(context, name, first))


def _find(context: Context, first: ChosenSnapshot) -> FetchResult:
    settings = context.settings
    path, candidates = Path(settings.snapshot), settings.snapshot_candidates
    found = find(path / first.get("name", ""), candidates, datetime.now(timezone.utc), settings.seal or None)
    require_one_cluster(found, candidates)
    _refuse_unchecked_replay(context, found)
    if settings.request.kind is Kind.FILE:
        return found
    return roll_forward(found, [_open_directory(context)], _make_goal(context, first.get("name", LATEST), first))


def _open_directory(context: Context) -> Store:
    """The directory may be a copy of a store, such as one on the nodes."""
    settings = context.settings
    log_key = next(filter(None, (store.get("log_key") for store in settings.stores)), None)
    return open_store({"type": "filesystem", "path": str(Path(settings.snapshot).absolute()), "log_key": log_key})


def replay_while_opened(context: Context, found: FetchResult, opens: Opens) -> FetchResult:
    """Return this very snapshot with its log, up to the requested time or to a root key that the operator lacks."""
    settings = context.settings
    name = LATEST if settings.request.kind is Kind.DIRECTORY else settings.snapshot
    alone = replace(found, alternatives=[], rejected=[])
    return roll_forward(alone, open_stores(context), replace(_make_goal(context, name, {}), opens=opens))


def repeat_replay(context: Context, found: FetchResult, directory: Path) -> FetchResult:
    """Return the chosen snapshot with as much log as was chosen. Even check mode writes it to the directory."""
    chosen = context.state["chosen"]
    goal = replace(_make_goal(context, chosen["name"], chosen), directory=directory, check=False)
    return roll_forward(found, open_stores(context), goal)


def open_stores(context: Context) -> list[Store]:
    """Return the stores, or the directory that takes their place."""
    if context.settings.request.kind is Kind.DIRECTORY:
        return [_open_directory(context)]
    return [open_store(store) for store in context.settings.stores]


def _make_goal(context: Context, name: str, first: ChosenSnapshot) -> Goal:
    return Goal(
        name,
        directory=context.directory / "downloads",
        check=context.run.check_mode,
        accepts_unauthenticated=context.settings.accept_unauthenticated_log,
        repeats=first.get("replay"),
    )


def _refuse_unchecked_replay(context: Context, found: FetchResult) -> None:
    is_replayed = bool((found.manifest or {}).get("replayed_to"))
    has_auto_unseal = get_passport(found.to_dict())["seal_type"] != "shamir"
    if is_replayed and has_auto_unseal and not context.settings.accept_unauthenticated_log:
        raise RecoveryError(
            f"Cannot restore {found.path}: it includes a replayed log, so the seal cannot check it. Nothing was "
            f"changed. Recover from its store instead. If you trust the file, set {ACCEPT_VARIABLE} to true."
        )
