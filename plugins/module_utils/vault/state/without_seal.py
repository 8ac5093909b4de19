# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Without the seal key, choose the newest state that the recovery key shares open through an escrow snapshot."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import datetime, timezone
from pathlib import Path
from typing import NamedTuple

from ...base.errors import FileError, RecoveryError, SnapshotError
from ..catalog.choice import Reason, add_replay, fall_back
from ..catalog.clusters import is_same_line, read_keys
from ..catalog.copies import Authenticity, Copy
from ..catalog.escrows import Escrow
from ..catalog.fetch import FetchResult, fetch
from ..catalog.request import Request
from ..catalog.trials.restore_tests import describe_damage
from ..snapshot.authentication import Voucher
from ..snapshot.combination import combine
from ..snapshot.keys import Keys
from ..snapshot.names import get_local_name
from ..snapshot.passport import get_passport
from .download import Downloads
from .escrow_choice import Candidate, Opens, find_newest_opened, find_obstacle, find_source

_OTHER_ROOT_KEY = "it has another root key than the escrow snapshot, so only its seal key opens it"
_UNAUTHENTIC = "the log_key does not authenticate it"
_MAX_LISTED = 5


class Usable(NamedTuple):
    """An escrow snapshot that the operator's key shares unseal."""

    candidate: Candidate
    opens: Opens


def list_usable(candidates: Sequence[Candidate], shares: Sequence[str]) -> list[Usable]:
    """Return the escrow snapshots that some of the key shares unseal."""
    root_keys = [candidate.keys.find_root_key(shares) for candidate in candidates]
    return [Usable(candidate, _opens_with(key)) for candidate, key in zip(candidates, root_keys) if key]


def _opens_with(root_key: bytes) -> Opens:
    return lambda keys: keys.is_opened_by(root_key)


def require_usable(candidates: Sequence[Candidate], shares: Sequence[str]) -> list[Usable]:
    """Return the result of `list_usable`. Raises RecoveryError if there is none."""
    if not candidates:
        raise RecoveryError("The stores have no escrow snapshot of this cluster, so only its seal key opens the data.")
    if usable := list_usable(candidates, shares):
        return usable
    listed = "; ".join(candidate.describe() for candidate in candidates[:_MAX_LISTED])
    raise RecoveryError(
        f"Cannot recover without the seal key: the key shares ({len(shares)} given) unseal no escrow snapshot. "
        f"{listed}. Check each share, and run the playbook again. To pass the shares without a terminal, set "
        "vault_key_shares."
    )


def choose_opened(
    downloads: Downloads, wanted: FetchResult, usable: Sequence[Usable]
) -> tuple[FetchResult, Candidate | None]:
    """Return the state that takes the place of the wanted one, and its escrow snapshot, or None if it is one itself.

    Raises:
        CustodesError: the escrow snapshots open no state that the request allows, or a download has failed.
    """
    found, used = _choose_with_log(downloads, wanted, usable)
    found = _take_place(downloads, found, wanted)
    if not used:
        return found, None
    _refuse_obstacle(found, used.candidate)
    return found, used.candidate


def give_seal(found: FetchResult, escrow: Candidate, directory: Path) -> FetchResult:
    """Write a copy of a state with the seal of its escrow snapshot, so that a node without a KMS unseals it."""
    path = directory / f"combined-{get_local_name(found.copy.entry.name)}"
    return replace(found, path=path, info=combine(found.path, found.to_dict()["sha256"], escrow.keys, path))


def _take_place(downloads: Downloads, found: FetchResult, wanted: FetchResult) -> FetchResult:
    """Return the state that the key shares open, with the choice that it inherits from the wanted state."""
    if found is wanted:
        return found
    opened = replace(found, request=wanted.request, rejected=wanted.rejected)
    if found.state.is_newer_than(wanted.state):
        opened.timeline = add_replay(wanted.timeline, found.state, found.state.time)
        return opened
    downloads.note(f"Skipped {wanted.title}: {_OTHER_ROOT_KEY}. This run uses the older {found.title}.")
    own = [*(state for state in found.choice.passed_over if state.is_log), found.state]
    opened.timeline = fall_back(wanted.timeline, Reason.NEW_ROOT_KEY, _OTHER_ROOT_KEY, own)
    skipped = {"name": wanted.title, "store": wanted.copy.store.label, "problem": _OTHER_ROOT_KEY}
    opened.rejected = [*wanted.rejected, skipped]
    return opened


def _choose(downloads: Downloads, wanted: FetchResult, usable: Sequence[Usable]) -> tuple[FetchResult, Usable | None]:
    """Return the snapshot to restore, and the escrow snapshot that opens it. None means that it is one itself."""
    wanted_at = wanted.copy.entry.taken_at
    # The escrow snapshot of a copy may lend its keys, but not its data.
    own = [one for one in usable if is_same_line(wanted.manifest or {}, one.candidate.escrow.manifest)]
    newer = [one.candidate.escrow for one in own if one.candidate.escrow.state.is_newer_than(wanted.state)]
    for escrow in newer if wanted.request.wants_newest else ():
        if not _may_be_forged(escrow, wanted):
            return _download_escrow(downloads, escrow, wanted), None
        refused = escrow.state.reject(Reason.UNAUTHENTIC, f"it may be forged: {_UNAUTHENTIC}")
        if refused not in wanted.timeline:
            wanted.pass_over(refused)
    keys = _read_keys(wanted)
    for one in usable:
        if one.opens(keys):
            return wanted, one
    if wanted.base:
        return _choose(downloads, wanted.base, usable)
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
    if found := _find_older(downloads, older, earlier[0], Authenticity(wanted.alternatives, wanted.keyring)):
        return found, earlier[0]
    return _download_escrow(downloads, earlier[0].candidate.escrow, wanted), None


def _may_be_forged(escrow: Escrow, wanted: FetchResult) -> bool:
    """Return whether the data of an escrow snapshot must be authentic to take the place of a state, but is not."""
    keyring = wanted.keyring
    if not keyring.keys or ("escrow_of" in escrow.manifest and keyring.authenticates(escrow.manifest)):
        return False
    return escrow.is_doubted or wanted.vouched_by is Voucher.KEY or wanted.state.time >= keyring.since


def _download_escrow(downloads: Downloads, escrow: Escrow, wanted: FetchResult) -> FetchResult:
    """The store may answer differently than for the listing, so judge the manifest of the download."""
    found = _download(downloads, escrow.copy)
    if wanted.keyring.authenticates(found.manifest):
        found.vouched_by = Voucher.KEY
    if _may_be_forged(escrow._replace(manifest=found.manifest or {}), wanted):
        found.unauthentic = f"The escrow snapshot {found.title} may be forged: {_UNAUTHENTIC}."
    return found


def _choose_with_log(
    downloads: Downloads, wanted: FetchResult, usable: Sequence[Usable]
) -> tuple[FetchResult, Usable | None]:
    """Return the result of `_choose`, with the log up to the change of the root key."""
    found, used = _choose(downloads, wanted, usable)
    if found.moment == wanted.moment or found.state.is_newer_than(wanted.state):
        return found, used
    opener = used or next(one for one in usable if one.candidate.escrow.copy.entry.name == found.copy.entry.name)
    base = found if used else _download_source(downloads, wanted, opener)
    if base is None:
        return found, used
    alone = replace(base, timeline=[base.state], alternatives=[], rejected=[], rejected_copies=[])
    replayed = downloads.add_log(replace(alone, request=wanted.request), opens=opener.opens)
    for note in replayed.log_notes:
        downloads.note(note)
    return (replayed, opener) if replayed.moment > found.moment else (found, used)


def _download_source(downloads: Downloads, wanted: FetchResult, usable: Usable) -> FetchResult | None:
    with suppress(FileError, SnapshotError):
        if copy := find_source(usable.candidate.escrow.copy, wanted.alternatives, usable.opens):
            source = _download(downloads, copy)
            passport = get_passport(source.to_dict())
            obstacle = find_obstacle(source.manifest or {}, passport, usable.candidate.keys.passport)
            objection = Authenticity(wanted.alternatives, wanted.keyring).find_objection(copy, source.manifest)
            return None if obstacle or objection or describe_damage(source.restore_test) else source
    return None


def _find_older(
    downloads: Downloads, copies: list[Copy], usable: Usable, authenticity: Authenticity
) -> FetchResult | None:
    """Return the newest intact snapshot that an escrow snapshot opens."""
    for _attempt in range(downloads.candidates):
        copy = find_newest_opened(usable.candidate.escrow.copy, copies, usable.opens)
        if copy is None:
            break
        problem = "is damaged"
        with suppress(SnapshotError):
            found = _download(downloads, copy)
            if objection := authenticity.find_objection(copy, found.manifest):
                problem = f"may be forged: {objection}"
            elif not describe_damage(found.restore_test):
                return found
        downloads.note(f"Skipped {copy.entry.name} in {copy.store.label}, which {problem}.")
        copies.remove(copy)
    return None


def _download(downloads: Downloads, copy: Copy) -> FetchResult:
    now = datetime.now(timezone.utc)
    return fetch([copy.store], Request.named(copy.entry.name), downloads.dest, 1, now, downloads.check_mode)


def _read_keys(found: FetchResult) -> Keys:
    if found.keys:
        return found.keys
    is_local = found.info is not None and found.path.is_file()
    return Keys.read_file(found.path) if is_local else read_keys(found.copy)


def _refuse_obstacle(found: FetchResult, candidate: Candidate) -> None:
    if obstacle := find_obstacle(found.manifest or {}, get_passport(found.to_dict()), candidate.keys.passport):
        raise RecoveryError(
            f"Cannot open {found.copy.entry.name} with an escrow snapshot: {obstacle}. To restore the escrow snapshot "
            f"itself, and lose all later data, set vault_recovery_snapshot to {candidate.escrow.location}."
        )
