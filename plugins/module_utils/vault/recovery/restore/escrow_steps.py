# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps after the loss of the seal key: find an escrow snapshot, and let it open the newest snapshot."""

from __future__ import annotations

import os
import time
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import datetime, timezone
from pathlib import Path
from typing import Any, NamedTuple

from ....base.disk.files import write_json
from ....base.errors import FileError, RecoveryError, SnapshotError
from ....report.model import Fact
from ....vault_api.nodes.cluster import read_cluster
from ...catalog.choice import Reason, add_replay, fall_back
from ...catalog.clusters import is_same_line, read_keys
from ...catalog.copies import Authenticity, Copy
from ...catalog.escrows import Escrow, get_marks
from ...catalog.fetch import FetchResult, fetch
from ...catalog.request import Kind, Request
from ...catalog.trials.evidence import read_trials
from ...catalog.trials.proven import Trial
from ...catalog.trials.restore_tests import describe_damage
from ...snapshot import combination
from ...snapshot.archive import SnapshotInfo
from ...snapshot.authentication import Voucher
from ...snapshot.chosen import ChosenSnapshot, describe_content
from ...snapshot.keys import Keys
from ...snapshot.manifest import Manifest, manifest_path
from ...snapshot.names import get_local_name
from ...snapshot.passport import Passport, get_passport
from ...stores import open_store
from ..common import one_plan
from ..engine.context import Context
from .escrow_choice import (
    Candidate,
    Opens,
    find_newest_opened,
    find_obstacle,
    find_source,
    list_candidates,
    predict_by_marks,
)
from .planning.requirements import get_seal_type
from .progress import RestoreRun
from .snapshot_choice import describe_found, find_snapshot, make_downloads, replay_while_opened

_OTHER_ROOT_KEY = "it has another root key than the escrow snapshot, so only its seal key opens it"
_UNAUTHENTIC = "the log_key does not authenticate it"
_MAX_LISTED = 5


class _Usable(NamedTuple):
    """An escrow snapshot that the operator's key shares unseal."""

    candidate: Candidate
    opens: Opens


def find_escrow(context: Context) -> None:
    """If the nodes have no seal, look for an escrow snapshot. Without one, the plan refuses the seal of the nodes."""
    nodes = [node.to_dict() for node in read_cluster(context.pollers(context.running)).nodes if node.reachable]
    if set(map(get_seal_type, nodes)) == {"shamir"}:
        choose_escrow(context)


def choose_escrow(context: Context) -> None:
    """Look for an escrow snapshot, and keep the number of key shares that it needs."""
    candidates = _list_candidates(context)
    if not candidates:
        labels = [open_store(options).label for options in list_escrow_stores(context)]
        context.note(f"The nodes have no seal, and no escrow snapshot of this cluster is in {', '.join(labels)}.")
        return
    context.journal.get(RestoreRun).has_escrow = True
    context.run.key_threshold = candidates[0].keys.passport["threshold"]
    seal_type = get_passport(context.state["chosen"])["seal_type"]
    lines = [
        f"The nodes have no seal stanza, so this recovery does without the key of the {seal_type} seal.",
        "If that key still works, stop here, and add the seal stanza to the nodes.",
        f"The escrow snapshot {candidates[0].describe()}.",
    ]
    one_plan.add(context, [Fact("Seal", " ".join(lines))])


def list_escrow_stores(context: Context) -> list[dict[str, Any]]:
    settings = context.settings
    stores = settings.stores
    if not settings.from_store:
        is_directory = settings.request.kind is Kind.DIRECTORY
        stores = [
            {"type": "filesystem", "path": settings.snapshot if is_directory else os.path.dirname(settings.snapshot)}
        ]
    return settings.list_escrow_stores(stores)


def _list_candidates(context: Context) -> list[Candidate]:
    stores = [open_store(options) for options in list_escrow_stores(context)]
    return list_candidates(stores, context.state["chosen"], context.note)


def unseals_escrow(context: Context, shares: Sequence[str]) -> bool:
    """Return whether the key shares unseal any escrow snapshot."""
    return any(candidate.keys.find_root_key(shares) for candidate in _list_candidates(context))


def combine(context: Context) -> None:
    """Replace the chosen snapshot with the newest one that the key shares open, in a form that they unseal."""
    wanted = find_snapshot(context)
    usable = _unseal(context, _list_candidates(context), wanted)
    found, used = _choose_with_log(context, wanted, usable)
    found = _take_place(context, found, wanted)
    chosen = found.to_dict()
    if used:
        chosen = _apply_escrow(context, found, used.candidate)
    chosen["escrow"] = used.candidate.escrow.location if used else f"{chosen['store']}/{chosen['name']}"
    context.record(
        "Open the snapshot with an escrow snapshot",
        {"chosen": context.clean(chosen)},
        snapshot=found.copy.entry.name,
        sha256=found.to_dict().get("sha256"),
        escrow=chosen["escrow"],
    )


def is_opened(context: Context, wanted: FetchResult) -> bool:
    """Return whether the key shares open this very state. Raises RecoveryError if they are known to be wrong."""
    candidates, keys = _list_candidates(context), _read_keys(wanted)
    try:
        usable = _unseal(context, candidates, wanted)
    except RecoveryError:
        # After a rekey, the right shares unseal no earlier escrow snapshot.
        if any(one.keys.passport["recovery_key_mark"] == keys.passport["recovery_key_mark"] for one in candidates):
            raise
        return False
    fitting = [one.candidate.keys.passport for one in usable if one.opens(keys)]
    return bool(fitting) and not find_obstacle(wanted.manifest or {}, keys.passport, fitting[0])


def choose_opened(context: Context, wanted: FetchResult) -> tuple[FetchResult, Candidate | None]:
    """Return the choice of `combine`, and its escrow snapshot, or None if it is one itself. Raises RecoveryError."""
    candidates = _list_candidates(context)
    if not candidates:
        raise RecoveryError("The stores have no escrow snapshot of this cluster, so only its seal key opens the data.")
    found, used = _choose_with_log(context, wanted, _unseal(context, candidates, wanted))
    found = _take_place(context, found, wanted)
    if not used:
        return found, None
    _refuse_obstacle(found, used.candidate)
    return found, used.candidate


def give_seal(context: Context, found: FetchResult, escrow: Candidate) -> FetchResult:
    """Return a result of `choose_opened` in a form that an isolated node unseals."""
    path, info = _write_combined(context, found, escrow)
    return replace(found, path=path, info=info)


def _take_place(context: Context, found: FetchResult, wanted: FetchResult) -> FetchResult:
    """Return the state that the key shares open, with the choice that it inherits from the wanted state."""
    if found is wanted:
        return found
    opened = replace(found, request=wanted.request, rejected=wanted.rejected)
    if found.state.is_newer_than(wanted.state):
        opened.timeline = add_replay(wanted.timeline, found.state, found.state.time)
        return opened
    context.note(f"Skipped {wanted.title}: {_OTHER_ROOT_KEY}. This run uses the older {found.title}.")
    own = [*(state for state in found.choice.passed_over if state.is_log), found.state]
    opened.timeline = fall_back(wanted.timeline, Reason.NEW_ROOT_KEY, _OTHER_ROOT_KEY, own)
    skipped = {"name": wanted.title, "store": wanted.copy.store.label, "problem": _OTHER_ROOT_KEY}
    opened.rejected = [*wanted.rejected, skipped]
    return opened


def _unseal(context: Context, candidates: Sequence[Candidate], wanted: FetchResult) -> list[_Usable]:
    """Return the escrow snapshots that the key shares unseal. Raises RecoveryError if there is none."""
    shares = context.settings.shares
    if context.run.check_mode and not shares:
        context.say(["Not checked: whether the escrow snapshot opens the snapshot. That needs the key shares."])
        trials = read_trials(wanted.copy.store, [], wanted.keyring)
        return [_assume(candidate, trials) for candidate in candidates]
    context.settings.check_shares()
    root_keys = [candidate.keys.find_root_key(shares) for candidate in candidates]
    usable = [_Usable(candidate, _opens_with(key)) for candidate, key in zip(candidates, root_keys) if key]
    if not usable:
        listed = "; ".join(candidate.describe() for candidate in candidates[:_MAX_LISTED])
        raise RecoveryError(
            f"Cannot recover without the seal key: the key shares ({len(shares)} given) unseal no escrow snapshot. "
            f"{listed}. Check each share, and run the playbook again. To pass the shares without a terminal, set "
            "vault_key_shares."
        )
    return usable


def _opens_with(root_key: bytes) -> Opens:
    return lambda keys: keys.is_opened_by(root_key)


def _assume(candidate: Candidate, trials: Sequence[Trial]) -> _Usable:
    manifest = candidate.escrow.manifest
    has_marks = bool(get_marks(manifest)["root_key_mark"])
    opens = predict_by_marks(candidate.escrow, trials, time.time())
    return _Usable(candidate, opens if has_marks else lambda _keys: True)


def _choose(context: Context, wanted: FetchResult, usable: Sequence[_Usable]) -> tuple[FetchResult, _Usable | None]:
    """Return the snapshot to restore, and the escrow snapshot that opens it. None means that it is one itself."""
    wanted_at = wanted.copy.entry.taken_at
    # The escrow snapshot of a copy may lend its keys, but not its data.
    own = [one for one in usable if is_same_line(wanted.manifest or {}, one.candidate.escrow.manifest)]
    newer = [one.candidate.escrow for one in own if one.candidate.escrow.state.is_newer_than(wanted.state)]
    for escrow in newer if wanted.request.wants_newest else ():
        if not _may_be_forged(escrow, wanted):
            return _download_escrow(context, escrow, wanted), None
        refused = escrow.state.reject(Reason.UNAUTHENTIC, f"it may be forged: {_UNAUTHENTIC}")
        if refused not in wanted.timeline:
            wanted.pass_over(refused)
    keys = _read_keys(wanted)
    for one in usable:
        if one.opens(keys):
            return wanted, one
    if wanted.base:
        return _choose(context, wanted.base, usable)
    # The operator who names a snapshot has asked for no other. Nor may a choice by time end at a later time.
    earlier = [one for one in own if one.candidate.taken_at <= wanted_at]
    if not (wanted.alternatives and earlier):
        raise RecoveryError(
            f"Cannot restore {wanted.copy.entry.name}: {_OTHER_ROOT_KEY}. For the newest snapshot that "
            f"{usable[0].candidate.escrow.location} opens, set vault_recovery_snapshot to latest, or to the directory."
        )
    # A forged date must not hide the snapshots that the escrow snapshot opens.
    earlier.sort(key=lambda one: not one.candidate.escrow.is_authentic)
    older = [copy for copy in wanted.alternatives if copy.entry.taken_at < wanted_at]
    if found := _find_older(context, older, earlier[0], Authenticity(wanted.alternatives, wanted.keyring)):
        return found, earlier[0]
    return _download_escrow(context, earlier[0].candidate.escrow, wanted), None


def _may_be_forged(escrow: Escrow, wanted: FetchResult) -> bool:
    """Return whether the data of an escrow snapshot must be authentic to take the place of a state, but is not."""
    keyring = wanted.keyring
    if not keyring.keys or ("escrow_of" in escrow.manifest and keyring.authenticates(escrow.manifest)):
        return False
    return escrow.is_doubted or wanted.vouched_by is Voucher.KEY or wanted.state.time >= keyring.since


def _download_escrow(context: Context, escrow: Escrow, wanted: FetchResult) -> FetchResult:
    """The store may answer differently than for the listing, so judge the manifest of the download."""
    found = _download(context, escrow.copy)
    if wanted.keyring.authenticates(found.manifest):
        found.vouched_by = Voucher.KEY
    if _may_be_forged(escrow._replace(manifest=found.manifest or {}), wanted):
        found.unauthentic = f"The escrow snapshot {found.title} may be forged: {_UNAUTHENTIC}."
    return found


def _choose_with_log(
    context: Context, wanted: FetchResult, usable: Sequence[_Usable]
) -> tuple[FetchResult, _Usable | None]:
    """Return the result of `_choose`, with the log up to the change of the root key."""
    found, used = _choose(context, wanted, usable)
    if found.moment == wanted.moment or found.state.is_newer_than(wanted.state):
        return found, used
    opener = used or next(one for one in usable if one.candidate.escrow.copy.entry.name == found.copy.entry.name)
    base = found if used else _download_source(context, wanted, opener)
    if base is None:
        return found, used
    replayed = replay_while_opened(context, base, wanted.request, opener.opens)
    for note in replayed.log_notes:
        context.note(note)
    return (replayed, opener) if replayed.moment > found.moment else (found, used)


def _download_source(context: Context, wanted: FetchResult, usable: _Usable) -> FetchResult | None:
    with suppress(FileError, SnapshotError):
        if copy := find_source(usable.candidate.escrow.copy, wanted.alternatives, usable.opens):
            source = _download(context, copy)
            passport = get_passport(source.to_dict())
            obstacle = find_obstacle(source.manifest or {}, passport, usable.candidate.keys.passport)
            objection = Authenticity(wanted.alternatives, wanted.keyring).find_objection(copy, source.manifest)
            return None if obstacle or objection or describe_damage(source.restore_test) else source
    return None


def _find_older(
    context: Context, copies: list[Copy], usable: _Usable, authenticity: Authenticity
) -> FetchResult | None:
    """Return the newest intact snapshot that an escrow snapshot opens."""
    for _attempt in range(context.settings.snapshot_candidates):
        copy = find_newest_opened(usable.candidate.escrow.copy, copies, usable.opens)
        if copy is None:
            break
        problem = "is damaged"
        with suppress(SnapshotError):
            found = _download(context, copy)
            if objection := authenticity.find_objection(copy, found.manifest):
                problem = f"may be forged: {objection}"
            elif not describe_damage(found.restore_test):
                return found
        context.note(f"Skipped {copy.entry.name} in {copy.store.label}, which {problem}.")
        copies.remove(copy)
    return None


def _download(context: Context, copy: Copy) -> FetchResult:
    now = datetime.now(timezone.utc)
    return fetch([copy.store], Request.named(copy.entry.name), make_downloads(context), 1, now, context.run.check_mode)


def _read_keys(found: FetchResult) -> Keys:
    if found.keys:
        return found.keys
    is_local = found.info is not None and found.path.is_file()
    return Keys.read_file(found.path) if is_local else read_keys(found.copy)


def _apply_escrow(context: Context, found: FetchResult, candidate: Candidate) -> ChosenSnapshot:
    """Return the description of the combined snapshot. Check mode writes no file."""
    chosen = describe_found(context, found)
    _refuse_obstacle(found, candidate)
    # The key shares of the escrow snapshot's day apply, whatever rekey came later.
    chosen["rekey"] = None
    if context.run.check_mode:
        chosen["passport"] = _replace_seal(get_passport(chosen), candidate.keys.passport)
        return chosen
    path, info = _write_combined(context, found, candidate)
    chosen.update(describe_content(info))
    chosen["path"] = str(path)
    if found.manifest:
        manifest: Manifest = {**found.manifest, "seal_type": "shamir", "seal_key_id": None, "sha256": info.sha256}
        manifest.update({"size": info.size, "key_counts": info.key_counts, "passport": info.passport})
        chosen["manifest"] = manifest
        write_json(manifest_path(path), manifest)
    return chosen


def _refuse_obstacle(found: FetchResult, candidate: Candidate) -> None:
    if obstacle := find_obstacle(found.manifest or {}, get_passport(found.to_dict()), candidate.keys.passport):
        raise RecoveryError(
            f"Cannot open {found.copy.entry.name} with an escrow snapshot: {obstacle}. To restore the escrow snapshot "
            f"itself, and lose all later data, set vault_recovery_snapshot to {candidate.escrow.location}."
        )


def _write_combined(context: Context, found: FetchResult, candidate: Candidate) -> tuple[Path, SnapshotInfo]:
    path = Path(make_downloads(context), f"combined-{get_local_name(found.copy.entry.name)}")
    return path, combination.combine(found.path, found.to_dict()["sha256"], candidate.keys, path)


def _replace_seal(passport: Passport, escrow: Passport) -> Passport:
    seal = {name: escrow[name] for name in ("seal_type", "shares", "threshold", "key_id", "key_check")}
    return get_passport({"passport": {**passport, **seal}})
