# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the state that the settings ask for: a snapshot in the stores or at a path, and its archived Raft log."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime, timezone
from pathlib import Path

from ....base.disk.files import explain
from ....base.disk.paths import make_directory
from ....base.errors import ConfigError, FileError, RecoveryError
from ....base.playbooks.module_options import empty_options
from ....vault_api.nodes.cluster import read_cluster
from ...catalog import passed_over
from ...catalog.choice import BY_REQUEST, NEEDS_DECISION
from ...catalog.fetch import FetchResult, find
from ...catalog.request import Kind, Request
from ...catalog.retrieval import require_one_cluster
from ...catalog.roll_forward import ACCEPT_VARIABLE
from ...catalog.wrong_dates import find_earlier_upload
from ...snapshot.authentication import Keyring, Voucher
from ...snapshot.chosen import ChosenSnapshot
from ...snapshot.passport import get_passport
from ...state.download import Downloads, pass_over_escrows
from ...stores import open_store
from ...stores.base import Store
from ...stores.options import lend_authentication
from ...stores.spec import STORES_SPEC, StoreSpec
from ..engine.context import Context
from ..engine.journal import DOWNLOADS
from ..engine.settings import Settings


def find_snapshot(context: Context) -> FetchResult:
    """Return the snapshot that the settings select. A download is repeated only if its file has changed."""
    first = _get_first_choice(context)
    picked = _get_picked(context)
    if context.settings.from_store or picked:
        request = Request.named(first["name"]) if first else picked or context.settings.request
        found = _fetch(context, request, first)
    else:
        found = _find(context, first)
    if first:
        found.rejected, found.log_notes = first["rejected"], first.get("log_notes", [])
        found.timeline = [*passed_over.read(first), found.state]
    elif picked:
        _keep_obstacles(context.state["chosen"], found)
    elif context.settings.from_store:
        pass_over_escrows(found, context.settings.stores)
    return found


def _keep_obstacles(earlier: ChosenSnapshot, found: FetchResult) -> None:
    """The operator who has chosen the newer state has not excluded the unusable ones after it."""
    own = found.choice.passed_over
    known = {(state.store, state.reason) for state in own}
    unusable = [state for state in passed_over.read(earlier) if state.reason not in (*BY_REQUEST, *NEEDS_DECISION)]
    later = [state for state in unusable if not state.time or state.is_newer_than(found.state)]
    if kept := [state for state in later if (state.store, state.reason) not in known]:
        found.timeline = [*kept, *(state for state in own if state.reason not in BY_REQUEST), found.state]


def describe_found(context: Context, found: FetchResult) -> ChosenSnapshot:
    """Return the description for the journal. An archive grows, so a later run needs the request to recognize it."""
    chosen = found.to_dict()
    if found.vouched_by is Voucher.STORE and context.settings.request.is_exact:
        chosen["vouched_by"] = Voucher.OPERATOR.value
    if found.possible_copy:
        chosen["possible_copy"] = found.possible_copy
    # Other tools may set any modification time, and a replay has checked its own date.
    needs_check = found.manifest and not found.replay
    if needs_check and (time := find_earlier_upload(found.copy.store, chosen["name"], found.moment.timestamp())):
        chosen["stored_at"] = time
    # The restored cluster may store a newer snapshot, which has no leases to drop.
    may_lose_flood = context.settings.restore.drop_leases and context.settings.request.kind is not Kind.FILE
    unusable = passed_over.list_needing_key(chosen) + passed_over.list_unauthentic(chosen)
    has_two_states = passed_over.list_offered(chosen) or unusable or _get_picked(context)
    if found.replay or found.log_notes or may_lose_flood or has_two_states:
        chosen["request"] = context.settings.snapshot
    if found.base and found.rekey != found.base.rekey:
        chosen["has_replayed_rekey"] = True
    return chosen


def _get_picked(context: Context) -> Request | None:
    """Return the request that the operator has chosen in place of the one in the settings."""
    text = context.state.get("picked", {}).get(context.settings.snapshot)
    return Request.parse(text) if text else None


def is_decided(context: Context) -> bool:
    """Return whether the operator has chosen a state, or the nodes already have one from this recovery."""
    return bool(_get_picked(context) or _get_first_choice(context))


def forget_unused_pick(context: Context) -> None:
    """Let the operator choose again if no node has anything from the earlier run."""
    if not context.state.get("picked"):
        return
    has_lost_restore = context.state.get("snapshot") and starts_over(context)
    if has_lost_restore or not context.journal.may_have_changed_nodes():
        context.state["picked"] = {}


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
    downloads = context.directory / DOWNLOADS
    try:
        if not context.run.check_mode:
            make_directory(downloads)
    except OSError as error:
        raise FileError(f"Cannot create {downloads}: {explain(error)}.") from error
    return downloads


def _fetch(context: Context, request: Request, first: ChosenSnapshot) -> FetchResult:
    settings = context.settings
    if settings.from_store and (empty := empty_options(STORES_SPEC, {"stores": settings.stores})):
        raise ConfigError(f"{empty} The first store is vault_recovery_store.")
    make_downloads(context)
    return open_downloads(context, open_stores(context)).get_state(request, first.get("replay"))


def _find(context: Context, first: ChosenSnapshot) -> FetchResult:
    settings = context.settings
    path, candidates = Path(settings.snapshot), settings.snapshot_candidates
    directory, now = _open_directory(context), datetime.now(timezone.utc)
    found = find(path / first.get("name", ""), candidates, now, settings.seal or None, Keyring.of([directory]))
    require_one_cluster(found, candidates)
    _refuse_unchecked_replay(context, found)
    if settings.request.kind is Kind.FILE:
        return found
    return open_downloads(context, [directory]).add_log(found, first.get("replay"))


def _open_directory(context: Context) -> Store:
    """The directory may be a copy of a store, such as one on the nodes."""
    settings = context.settings
    directory = StoreSpec.of_directory(Path(settings.snapshot).absolute())
    return open_store(directory | lend_authentication([*settings.stores, *settings.key_stores], directory))


def repeat_replay(context: Context, found: FetchResult, directory: Path) -> FetchResult:
    """Return the chosen snapshot with as much log as was chosen. Even check mode writes it to the directory."""
    downloads = describe_downloads(context.settings, open_stores(context), directory)
    return downloads.add_log(found, context.state["chosen"].get("replay"))


def open_stores(context: Context) -> list[Store]:
    """Return the stores, or the directory that takes their place."""
    if context.settings.request.kind is Kind.DIRECTORY:
        return [_open_directory(context)]
    return [open_store(store) for store in context.settings.stores]


def open_downloads(context: Context, stores: Sequence[Store]) -> Downloads:
    """Return the way from these stores to the directory of `make_downloads`."""
    downloads = describe_downloads(context.settings, stores, context.directory / DOWNLOADS)
    return replace(downloads, check_mode=context.run.check_mode, note=context.note)


def describe_downloads(settings: Settings, stores: Sequence[Store], directory: Path) -> Downloads:
    """Return the way from these stores to a directory, with the rules by which a recovery chooses."""
    accepts = settings.accept_unauthenticated_log
    return Downloads(
        stores, directory, settings.snapshot_candidates, settings.seal, accepts_unauthenticated_log=accepts
    )


def _refuse_unchecked_replay(context: Context, found: FetchResult) -> None:
    is_replayed = bool((found.manifest or {}).get("replayed_to"))
    has_auto_unseal = get_passport(found.to_dict())["seal_type"] != "shamir"
    is_trusted = found.vouched_by is Voucher.KEY or context.settings.accept_unauthenticated_log
    if is_replayed and has_auto_unseal and not is_trusted:
        raise RecoveryError(
            f"Cannot restore {found.path}: it includes a replayed log, so the seal cannot check it. Nothing was "
            f"changed. Recover from its store instead. If you trust the file, set {ACCEPT_VARIABLE} to true."
        )
