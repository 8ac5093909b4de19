# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide what is proven. The newest evidence wins, for and against. This is pure, and all times are Unix times.

A pass also proves the cluster's other snapshots, until a key, the program or the seal changes, or all nodes are
replaced. A failure ends an earlier proof, and a later pass of an older snapshot does not clear it.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from typing import NamedTuple, TypedDict

from ....base.times import format_utc, parse_time
from ...snapshot.manifest import Manifest
from ...snapshot.passport import get_passport
from ..lineage import Relation, identify, relate

SHARES, RESTORE, LOGIN, SECRET, ESCROW = "key_shares", "restore", "login", "secret", "escrow"
COUNTS = "secret_counts"
"""No mount has lost most of its secrets. Only the restore test checks this."""
RESTORE_TEST, PROOF = "the restore test", "prove_vault"
KEY_MARKS = ("cluster_mark", "key_generation", "root_key_mark")
"""The fields of a passport that change with a key."""

_CLOCK_TOLERANCE = 300


class Trial(TypedDict):
    """One attempt to restore a snapshot.

    Attributes:
        by: RESTORE_TEST, PROOF, or another subject of a sentence.
        snapshot: the part of a manifest that identifies the snapshot. It is empty if none could be read.
        passed, failed: the checks. A check that did not run is in neither list.
        secrets: the number of secrets in each mount, if COUNTS has passed.
        overdue_at: the time by which the schedule must have repeated the test, or 0 if there is no schedule.
        escrow: the name of the escrow snapshot with which ESCROW has passed, or "" if that is not recorded.
        seconds: the duration of a restore test, or 0 if that is not recorded.
        program: the product and the version that have restored the snapshot, or "" if that is not recorded.
        server_mark: see `seal.mark_server`. It is "" unless a restore test has borrowed a node's program and seal.
        method: ``write`` if that program has passed the trial of a written data directory, or else ``api`` or "".
    """

    by: str
    ended_at: float
    snapshot: Manifest
    passed: list[str]
    failed: list[str]
    problem: str
    secrets: dict[str, int]
    overdue_at: int
    escrow: str
    seconds: int
    program: str
    server_mark: str
    method: str


class Servers(NamedTuple):
    """The version that a cluster runs today, and the `Trial.server_mark` of its nodes. Unknown values are empty."""

    version: str = ""
    marks: Collection[str] = ()


class Standing(NamedTuple):
    """The newest trial that has passed, and the failures that no pass has ended, oldest first."""

    last_pass: Trial | None = None
    failures: Sequence[Trial] = ()

    @property
    def proof(self) -> Trial | None:
        """The trial that proves the snapshot."""
        return None if self.failures else self.last_pass

    @property
    def proven_at(self) -> float:
        """The time of the proof, or 0."""
        return self.proof["ended_at"] if self.proof else 0

    def describe_failure(self) -> str:
        """Return a sentence about the newest failure, or ""."""
        if not self.failures:
            return ""
        trial = self.failures[-1]
        problem = trial["problem"] or f"Failed checks: {', '.join(trial['failed'])}."
        return f"At {format_utc(trial['ended_at'])}, {trial['by']} has failed. {problem.rstrip('.')}."


def make_trial(
    by: str, at: float, snapshot: Manifest, *, passed: Sequence[str] = (), failed: Sequence[str] = (), problem: str = ""
) -> Trial:
    """Return a trial without numbers of secrets and without a schedule."""
    return Trial(
        by=by,
        ended_at=at,
        snapshot=snapshot,
        passed=[*passed],
        failed=[*failed],
        problem=problem,
        secrets={},
        overdue_at=0,
        escrow="",
        seconds=0,
        program="",
        server_mark="",
        method="",
    )


def judge(
    trials: Sequence[Trial], snapshot: Manifest, now: float, check: str = RESTORE, logins_since: int = 0
) -> Standing:
    """Return what the trials show about one check of a snapshot. A trial of another snapshot counts if its keys fit.

    Args:
        logins_since: a snapshot from before this time lacks the kit's logins, and proves nothing.
    """
    own = [trial for trial in list_own(trials, snapshot) if not _has_other_keys(trial["snapshot"], snapshot)]
    passes = [trial for trial in own if check in trial["passed"] and trial["ended_at"] <= now + _CLOCK_TOLERANCE]
    proofs = [trial for trial in passes if _stands_for(trial["snapshot"], snapshot, logins_since)]
    failures = [trial for trial in own if check in trial["failed"] and not _has_ended(trial, passes, snapshot)]
    return Standing(proofs[-1] if proofs else None, failures)


def judge_servers(trials: Sequence[Trial], snapshot: Manifest, now: float, today: Servers, since: int = 0) -> Standing:
    """Return `judge` for the restore, without a pass that has used an earlier program or seal of the servers."""
    current = [trial for trial in trials if RESTORE not in trial["passed"] or _has_version(trial, today.version)]
    # Only a restore test shows the seal, so its last one also speaks for the proofs of prove_vault.
    last_test = find_last_passed_test(trials, snapshot)
    mark = last_test.get("server_mark") if last_test else ""
    has_other_seal = bool(mark and today.marks) and mark not in today.marks
    proof = None if has_other_seal else judge(current, snapshot, now, RESTORE, since).last_pass
    return Standing(proof, judge(trials, snapshot, now).failures)


def _has_version(trial: Trial, version: str) -> bool:
    """A pass counts for the version that has restored its snapshot, and for the version that has taken it."""
    versions = {trial.get("program", "").partition(" ")[2], trial["snapshot"].get("vault_version")} - {"", None}
    return not (version and versions) or version in versions


def list_writable_programs(trials: Sequence[Trial]) -> list[str]:
    """Return the programs whose newest passed restore test has proven a written data directory."""
    passes = sorted((trial for trial in trials if trial.get("program")), key=lambda trial: trial["ended_at"])
    newest = {trial["program"]: trial["method"] for trial in passes}
    return [program for program, method in newest.items() if method == "write"]


def find_escrow_proofs(trials: Sequence[Trial], snapshot: Manifest, now: float) -> dict[str, Trial]:
    """Return the name of each escrow snapshot that is proven to open a snapshot with these keys, and its proof."""
    proofs = {}
    for name in {trial["escrow"] for trial in trials if trial.get("escrow")}:
        # A pass counts only for the escrow snapshot that it has used. A failure counts for all.
        relevant = [trial for trial in trials if trial.get("escrow") == name or ESCROW in trial["failed"]]
        if proof := judge(relevant, snapshot, now, ESCROW).proof:
            proofs[name] = proof
    return proofs


def find_last_passed_test(trials: Sequence[Trial], snapshot: Manifest) -> Trial | None:
    """Return the newest restore test of a snapshot's cluster that has passed, on any host."""
    passes = [trial for trial in list_own(trials, snapshot) if trial["by"] == RESTORE_TEST and trial["passed"]]
    return passes[-1] if passes else None


def list_own(trials: Sequence[Trial], snapshot: Manifest) -> list[Trial]:
    """Return the trials of a snapshot's cluster and of its predecessors, oldest first."""
    own = [trial for trial in trials if _relate(trial["snapshot"], snapshot).is_one_line]
    return sorted(own, key=lambda trial: trial["ended_at"])


def _relate(tried: Manifest, snapshot: Manifest) -> Relation:
    return relate(identify(tried), identify(snapshot))


def _has_other_keys(tried: Manifest, snapshot: Manifest) -> bool:
    then, today = get_passport(tried), get_passport(snapshot)
    pairs = [(then.get(name), today.get(name)) for name in KEY_MARKS]
    return any(one and other and one != other for one, other in pairs)


def _stands_for(tried: Manifest, snapshot: Manifest, logins_since: int) -> bool:
    then, today = get_passport(tried), get_passport(snapshot)
    has_same_keys = then["key_generation"] == today["key_generation"]
    is_after_rotation = today["newer_key_id"] in ("", then["newer_key_id"])
    has_logins = _get_time(tried) >= logins_since
    return has_same_keys and is_after_rotation and has_logins and _relate(tried, snapshot) is Relation.SAME


def _has_ended(failure: Trial, passes: Sequence[Trial], snapshot: Manifest) -> bool:
    later = [trial for trial in passes if trial["ended_at"] > failure["ended_at"]]
    if COUNTS in failure["failed"]:
        later = [trial for trial in later if COUNTS in trial["passed"]]
    # The restore of an older snapshot says nothing about the one that has failed, or about its successors.
    oldest = min(_get_time(failure["snapshot"]), _get_time(snapshot))
    return any(_get_time(trial["snapshot"]) >= oldest for trial in later)


def _get_time(snapshot: Manifest) -> int:
    return parse_time(snapshot.get("taken_at"))
