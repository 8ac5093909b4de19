# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read and write the trials of a store, which `proven` judges.

The record is one object, so that no retention deletes a failure or the numbers of secrets and tests. The results beside
the snapshots, and the last proof of a kit of version 1.1, are evidence too.
"""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import Any, cast

from ....base.errors import FileError, ManifestError, NewerFormatError, RefusedError
from ....base.times import format_exact_time, format_utc, parse_time, parse_timestamp
from ....base.untrusted import sanitize
from ...snapshot.manifest import Manifest
from ...snapshot.names import format_taken_at, taken_at
from ...snapshot.passport import Passport, get_passport
from ...stores.base import EVIDENCE, MANIFEST_SUFFIX, Store
from ..copies import MAX_COMPARED, Copy, isolate_store, list_store
from ..fetch import FetchResult
from .proven import KEY_MARKS, PROOF, RESTORE, RESTORE_TEST, Trial, make_trial
from .restore_tests import PASSED, read_restore_test
from .tallies import Tally, count_trial

FORMAT = 1
REPEATED = 2
"""This many failures in a row are no accident. The record keeps as many trials with each outcome."""

_MAX_TRIALS = 30
_SNAPSHOT = {
    **dict.fromkeys(("name", "taken_at", "cluster_id", "cluster_name", "site"), str),
    "site_generation": int,
    "former_names": [str],
    "passport": {**dict.fromkeys(KEY_MARKS, str), "newer_key_id": str, "nodes": [str]},
}
_TRIAL = {
    **dict.fromkeys(("by", "ended_at", "problem", "escrow"), str),
    "snapshot": _SNAPSHOT,
    "passed": [str],
    "failed": [str],
    "secrets": {str: int},
    "overdue_at": int,
    "seconds": int,
}
_TALLY = {"quarter": str, "snapshot": _SNAPSHOT, "passed": int, "failed": int}
_LAST_PROOF = {"proven_at": str, "snapshot": str, "keys": {str: str}, "checks": {str: str}}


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


def read_trials(store: Store, copies: Sequence[Copy] | None = None) -> list[Trial]:
    """Return all evidence. An unreadable record may hide a failure, so it counts as one. `copies` saves the listing."""
    try:
        recorded = read_record(store)
        tested = [copy for copy in (list_store(store) if copies is None else copies) if copy.entry.has_restore_test]
    except FileError as error:
        return [make_trial("the reading of the evidence", time.time(), {}, failed=[RESTORE], problem=str(error))]
    beside = [trial for copy in tested[:MAX_COMPARED] for trial in _read_beside(copy)]
    return [*_read_last_proof(store), *(trial for trial in beside if not _is_recorded(trial, recorded)), *recorded]


def _is_recorded(trial: Trial, recorded: Sequence[Trial]) -> bool:
    tests = [one for one in recorded if one["by"] == RESTORE_TEST and one["ended_at"] >= trial["ended_at"]]
    return any(one["snapshot"]["name"] == trial["snapshot"]["name"] for one in tests)


def _read_beside(copy: Copy) -> Iterator[Trial]:
    with suppress(FileError):
        manifest = copy.manifest() or {}
        if result := read_restore_test(copy.store, copy.entry, manifest):
            at = parse_time(result["tested_at"]) or copy.entry.taken_at.timestamp()
            if result["result"] == PASSED:
                yield make_trial(RESTORE_TEST, at, summarize(manifest), passed=[RESTORE])
            else:
                yield make_trial(RESTORE_TEST, at, summarize(manifest), failed=[RESTORE], problem=result["problem"])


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


def read_record(store: Store) -> list[Trial]:
    """Return the trials of the record, oldest first. Raises FileError."""
    return _parse_trials(store, _read_fields(store)["trials"])


def read_tallies(store: Store) -> list[Tally]:
    """Return the numbers of restore tests. Raises FileError."""
    return cast("list[Tally]", _read_fields(store)["tallies"])


def _read_fields(store: Store) -> Any:
    return sanitize(read_if_present(store, EVIDENCE), {"trials": [_TRIAL], "tallies": [_TALLY]})


def _parse_trials(store: Store, trials: Sequence[dict[str, Any]]) -> list[Trial]:
    try:
        return [cast("Trial", {**trial, "ended_at": parse_timestamp(trial["ended_at"])}) for trial in trials]
    except (ValueError, OverflowError):
        raise ManifestError(f"{store.label}/{EVIDENCE}{MANIFEST_SUFFIX} is damaged: it has an invalid time.") from None


def add_trial(store: Store, trial: Trial, *, is_nightly: bool = False) -> None:
    """Add a trial to the record, or replace a damaged record. Only a nightly test is counted. Raises FileError."""
    tallies: list[Tally] = []
    try:
        fields = _read_fields(store)
        tallies = fields["tallies"]
        earlier = _parse_trials(store, fields["trials"])
    except NewerFormatError:
        raise
    except ManifestError:
        earlier = []
    limit = trial["ended_at"]
    for one in reversed(earlier):
        # The record keeps its order, even if the clock of another host is ahead.
        limit = one["ended_at"] = min(one["ended_at"], limit - 0.001)
    if is_nightly:
        tallies = count_trial(tallies, trial)
    write_record(store, _drop_superseded([*earlier, trial]), tallies)


def _drop_superseded(trials: Sequence[Trial]) -> list[Trial]:
    kept = []
    outcomes: Counter[tuple[object, ...]] = Counter()
    for trial in reversed(trials):
        outcome = (trial["by"], trial["snapshot"].get("cluster_name"), tuple(trial["passed"]), tuple(trial["failed"]))
        outcomes[outcome] += 1
        if outcomes[outcome] <= REPEATED:
            kept.append(trial)
    return kept[:_MAX_TRIALS][::-1]


def write_record(store: Store, trials: Sequence[Trial], tallies: Sequence[Tally] = ()) -> None:
    """Replace the record. Raises FileError."""
    record = {"format": FORMAT, "trials": [*map(_format, trials)], "tallies": sanitize([*tallies], [_TALLY])}
    with isolate_store(store):
        store.write_manifest(EVIDENCE, cast("Manifest", record))


def _format(trial: Trial) -> Any:
    return sanitize({**trial, "ended_at": format_exact_time(trial["ended_at"], "microseconds")}, _TRIAL)
