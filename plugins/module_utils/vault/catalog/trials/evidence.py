# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read and write the trials of a store, which `proven` judges.

The record is one object, so that no retention deletes a failure or the numbers of secrets and tests. The results beside
the snapshots, and the last proof of a kit of version 1.1, are evidence too.

A writer of the store can remove a tag. Evidence without one therefore counts only for the time before the key.
"""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import Any, NamedTuple, cast

from ....base.errors import FileError, ManifestError, NewerFormatError, RefusedError
from ....base.times import format_exact_time, format_utc, parse_time, parse_timestamp
from ....base.untrusted import sanitize
from ...snapshot.authentication import Keyring, Record
from ...snapshot.manifest import Manifest
from ...snapshot.names import format_taken_at, taken_at
from ...snapshot.passport import Passport, get_passport
from ...stores.base import EVIDENCE, MANIFEST_SUFFIX, Store
from ..copies import MAX_COMPARED, Authenticity, Copy, isolate_store, list_store
from ..fetch import FetchResult
from .proven import KEY_MARKS, PROOF, RESTORE, RESTORE_TEST, Trial, make_trial
from .restore_tests import PASSED, read_restore_test
from .tallies import Tally, count_trial, name_quarter

FORMAT = 1
REPEATED = 2
"""This many failures in a row are no accident. The record keeps as many trials with each outcome."""

_MAX_TRIALS = 30
_SNAPSHOT = {
    **dict.fromkeys(("name", "taken_at", "cluster_id", "cluster_name", "site", "vault_version"), str),
    "site_generation": int,
    "former_names": [str],
    "passport": {**dict.fromkeys(KEY_MARKS, str), "newer_key_id": str, "nodes": [str]},
}
_TRIAL = {
    **dict.fromkeys(("by", "ended_at", "problem", "escrow", "program", "server_mark", "method"), str),
    "snapshot": _SNAPSHOT,
    "passed": [str],
    "failed": [str],
    "secrets": {str: int},
    "overdue_at": int,
    "seconds": int,
}
_TALLY = {"quarter": str, "snapshot": _SNAPSHOT, "passed": int, "failed": int}
_LAST_PROOF = {"proven_at": str, "snapshot": str, "keys": {str: str}, "checks": {str: str}}


class _Trusted(NamedTuple):
    """The part of the record that counts. `is_doubted` means that it has further trials, which may be forged."""

    trials: list[Trial]
    tallies: list[Tally]
    is_doubted: bool = False


def summarize(manifest: Manifest) -> Manifest:
    """Return the part of a manifest that a trial keeps."""
    summary = sanitize(manifest, _SNAPSHOT)
    if manifest.get("stored_size"):
        # The record is not encrypted, but this manifest is.
        summary["passport"]["nodes"] = []
    return cast("Manifest", summary)


def summarize_cluster(cluster_id: str | None, name: str | None, keys: Passport, now: float) -> Manifest:
    """Return the summary that a new snapshot of a running cluster would have."""
    return summarize({"cluster_id": cluster_id, "cluster_name": name, "taken_at": format_utc(now), "passport": keys})


def summarize_found(found: FetchResult) -> Manifest:
    """Return the summary of a snapshot, which needs no manifest."""
    chosen, manifest = found.to_dict(), found.manifest or Manifest()
    return summarize(
        {**manifest, "name": chosen["name"], "taken_at": chosen["taken_at"], "passport": get_passport(chosen)}
    )


def read_trials(store: Store, copies: Sequence[Copy] | None = None, keyring: Keyring | None = None) -> list[Trial]:
    """Return all evidence. An unreadable or forged record may hide a failure, so it counts as one.

    Args:
        copies: the listing, if the caller has it. With an empty one, the results beside the snapshots are not read.
        keyring: the keys, in place of that of the store.
    """
    keyring = keyring or Keyring.of([store])
    try:
        record = _read_trusted(store, keyring)
        tested = [copy for copy in (list_store(store) if copies is None else copies) if copy.entry.has_restore_test]
        authentic: list[Trial] = []
        others = list(_read_last_proof(store))
        for trial, is_authentic in (found for copy in tested[:MAX_COMPARED] for found in _read_beside(copy, keyring)):
            if _is_recorded(trial, record.trials):
                continue
            if is_authentic:
                authentic.append(trial)
            else:
                others.append(trial)
        trials = [*_select_before_key(store, others, keyring), *authentic, *record.trials]
    except FileError as error:
        return [_make_failed_reading(str(error))]
    if record.is_doubted:
        problem = (
            f"The log_key does not authenticate {store.label}/{EVIDENCE}{MANIFEST_SUFFIX}. Either it is forged, or a "
            "test has run without that key. Run protect_vault."
        )
        trials.append(_make_failed_reading(problem))
    return trials


def _make_failed_reading(problem: str) -> Trial:
    return make_trial("the reading of the evidence", time.time(), {}, failed=[RESTORE], problem=problem)


def _select_before_key(store: Store, trials: Sequence[Trial], keyring: Keyring) -> list[Trial]:
    """Return those of some unauthentic trials that an earlier release, or the owner of an earlier key, can have run."""
    if not (trials and keyring.keys):
        return list(trials)
    authenticity = Authenticity(list_store(store), keyring)
    for end in sorted((trial["ended_at"] for trial in trials), reverse=True):
        if not authenticity.was_key_in_use(end):
            return [trial for trial in trials if trial["ended_at"] <= end]
    return []


def _is_recorded(trial: Trial, recorded: Sequence[Trial]) -> bool:
    tests = [one for one in recorded if one["by"] == RESTORE_TEST and one["ended_at"] >= trial["ended_at"]]
    return any(one["snapshot"]["name"] == trial["snapshot"]["name"] for one in tests)


def _read_beside(copy: Copy, keyring: Keyring) -> Iterator[tuple[Trial, bool]]:
    """Yield the trial, and whether it is authentic. It has the keys of the manifest, so it needs that one's tag too."""
    with suppress(FileError):
        manifest = copy.manifest() or {}
        if result := read_restore_test(copy.store, copy.entry, manifest, keyring):
            at = parse_time(result["tested_at"]) or copy.entry.taken_at.timestamp()
            if result["result"] == PASSED:
                trial = make_trial(RESTORE_TEST, at, summarize(manifest), passed=[RESTORE])
            else:
                trial = make_trial(RESTORE_TEST, at, summarize(manifest), failed=[RESTORE], problem=result["problem"])
            yield trial, keyring.authenticates(manifest)


def _read_last_proof(store: Store) -> Iterator[Trial]:
    with suppress(FileError), isolate_store(store):
        if stored := store.read_manifest("last-proof.snap"):
            proof = sanitize(stored, _LAST_PROOF)
            name = proof["snapshot"]
            snapshot = summarize({"name": name, "taken_at": format_taken_at(taken_at(name)), "passport": proof["keys"]})
            passed = [check for check, result in proof["checks"].items() if result == "proven"]
            failed = [check for check, result in proof["checks"].items() if result == "failed"]
            yield make_trial(PROOF, parse_time(proof["proven_at"]), snapshot, passed=passed, failed=failed)


def read_if_present(store: Store, name: str) -> Manifest | None:
    """Return a manifest that a store may lack. Raises FileError."""
    with isolate_store(store):
        try:
            return store.read_manifest(name)
        except RefusedError:
            # If a key may list only its prefix, S3 refuses a missing object too.
            if name + MANIFEST_SUFFIX in store.list_files().sizes:
                raise
            return None


def read_record(store: Store, keyring: Keyring | None = None) -> list[Trial]:
    """Return the trusted trials of the record, oldest first. Raises FileError."""
    return _read_trusted(store, keyring or Keyring.of([store])).trials


def read_tallies(store: Store) -> list[Tally]:
    """Return the trusted numbers of restore tests. Raises FileError."""
    return _read_trusted(store, Keyring.of([store])).tallies


def _read_trusted(store: Store, keyring: Keyring) -> _Trusted:
    stored = read_if_present(store, EVIDENCE)
    fields = sanitize(stored, {"trials": [_TRIAL], "tallies": [_TALLY]})
    trials, tallies = _parse_trials(store, fields["trials"]), fields["tallies"]
    if not keyring.keys or keyring.authenticates(stored, Record.EVIDENCE):
        return _Trusted(trials, tallies)
    earlier = _select_before_key(store, trials, keyring)
    last_quarter = max((name_quarter(format_exact_time(trial["ended_at"])) for trial in earlier), default="")
    earlier_tallies = [tally for tally in tallies if tally["quarter"] <= last_quarter]
    return _Trusted(earlier, earlier_tallies, is_doubted=len(earlier) < len(trials))


def _parse_trials(store: Store, trials: Sequence[dict[str, Any]]) -> list[Trial]:
    try:
        return [cast("Trial", {**trial, "ended_at": parse_timestamp(trial["ended_at"])}) for trial in trials]
    except (ValueError, OverflowError):
        raise ManifestError(f"{store.label}/{EVIDENCE}{MANIFEST_SUFFIX} is damaged: it has an invalid time.") from None


def add_trial(store: Store, trial: Trial, keyring: Keyring | None = None, *, is_nightly: bool = False) -> None:
    """Add a trial to the record, or replace a damaged record. Only a nightly test is counted. Raises FileError."""
    keyring = keyring or Keyring.of([store])
    try:
        earlier, tallies, _is_doubted = _read_trusted(store, keyring)
    except NewerFormatError:
        raise
    except ManifestError:
        earlier, tallies = [], []
    limit = trial["ended_at"]
    for one in reversed(earlier):
        # The record keeps its order, even if the clock of another host is ahead.
        limit = one["ended_at"] = min(one["ended_at"], limit - 0.001)
    if is_nightly:
        tallies = count_trial(tallies, trial)
    write_record(store, _drop_superseded([*earlier, trial]), tallies, keyring)


def _drop_superseded(trials: Sequence[Trial]) -> list[Trial]:
    kept = []
    outcomes: Counter[tuple[object, ...]] = Counter()
    for trial in reversed(trials):
        outcome = (trial["by"], trial["snapshot"].get("cluster_name"), tuple(trial["passed"]), tuple(trial["failed"]))
        outcomes[outcome] += 1
        if outcomes[outcome] <= REPEATED:
            kept.append(trial)
    return kept[:_MAX_TRIALS][::-1]


def write_record(
    store: Store, trials: Sequence[Trial], tallies: Sequence[Tally] = (), keyring: Keyring | None = None
) -> None:
    """Replace the record. Raises FileError."""
    keyring = keyring or Keyring.of([store])
    record = {"format": FORMAT, "trials": [*map(_format, trials)], "tallies": sanitize([*tallies], [_TALLY])}
    with isolate_store(store):
        store.write_manifest(EVIDENCE, keyring.authenticate(cast("Manifest", record), Record.EVIDENCE))


def _format(trial: Trial) -> Any:
    return sanitize({**trial, "ended_at": format_exact_time(trial["ended_at"], "microseconds")}, _TRIAL)
