# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The chosen snapshot, as modules return it and as a recovery passes it on."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, TypedDict

from .archive import SnapshotInfo
from .manifest import Manifest


class RestoreTest(TypedDict):
    """The result of a snapshot's restore test. Unknown values are empty or zero."""

    result: str
    tested_at: str
    seconds: int
    problem: str
    sha256: str


class _Uncertainty(TypedDict, total=False):
    uncertain_at: str
    stored_at: str


class Replay(_Uncertainty):
    """The archived Raft log that was applied to a stored snapshot, which is its *base*.

    Attributes:
        recovered_to: the time up to which the result has all writes.
        index, sha256: those of the result.
        store: the store of the log.
        changes_seal: whether the result has another seal key than the base.
        uncertain_at: the time of a transaction that the server may have decided otherwise than the replay.
        stored_at: see `get_earlier_upload`.
    """

    recovered_to: str
    index: int
    sha256: str
    store: str
    authenticated: bool
    changes_seal: bool
    base_path: str
    base_sha256: str


def describe_uncertainty(replay: Replay) -> str:
    """Return the sentence about `Replay.uncertain_at`, or "" if the replay is certain."""
    if "uncertain_at" not in replay:
        return ""
    return f"The log does not show whether the server accepted the transaction at {replay['uncertain_at']}."


class PassedOver(TypedDict):
    """A state that has, or may have, newer writes than the chosen one. See docs/reference/passed-over.md."""

    name: str
    """Name of the snapshot, or an empty string if it is unknown."""
    store: str
    """Store of the snapshot."""
    is_log: bool
    """``true`` if the state is the archived log after that snapshot."""
    until: str | None
    """Time until which the state has the cluster's writes."""
    index: int | None
    """Raft index of the state, if it is known. For an escrow snapshot, it is that of its source."""
    reason: str
    """One of the reasons. See docs/reference/passed-over.md#reasons."""
    detail: str
    """Explanation of the reason."""
    request: str
    """Name or time that restores the state from its store, or an empty string."""


class DroppedLeases(TypedDict):
    """The leases that a copy of a snapshot lacks.

    Attributes:
        leases: their number by login path or role.
        child_tokens, secret_leases: those that the dropped tokens have created directly. The copy still has them.
        source_path, source_sha256, source_size: the file that has everything.
    """

    leases: dict[str, int]
    tokens: int
    child_tokens: int
    secret_leases: int
    source_path: str
    source_sha256: str
    source_size: int


class ChosenSnapshot(TypedDict, total=False):
    """The result of vault_snapshot_fetch, vault_raft_snapshot_find or vault_raft_snapshot_info."""

    changed: bool
    path: str
    name: str
    store: str
    taken_at: str | None
    stored_at: str
    verified: bool
    problem: str | None
    manifest: Manifest | None
    passport: object
    rekey: str | None
    has_replayed_rekey: bool
    tampering: str
    vouched_by: str
    unauthentic: str
    possible_copy: str
    escrow: str
    replay: Replay
    dropped_leases: DroppedLeases
    log_notes: list[str]
    passed_over: list[PassedOver]
    request: str
    restore_test: RestoreTest | None
    store_clock_offset: int | None
    rejected: list[dict[str, str]]
    ignored: list[str]
    unreachable_stores: list[dict[str, str]]
    size: int
    state_size: int
    sha256: str
    index: int
    term: int
    key_counts: dict[str, int]


def describe_content(info: SnapshotInfo) -> ChosenSnapshot:
    """Return the fields that only a verified snapshot has."""
    return {
        "size": info.size,
        "state_size": info.state_size,
        "sha256": info.sha256,
        "index": info.index,
        "term": info.term,
        "key_counts": info.key_counts,
        "passport": info.passport,
    }


def get_earlier_upload(snapshot: Mapping[str, Any]) -> str | None:
    """Return the time at which the store got a state that a wrong clock has dated later. Its true date is unknown."""
    stored_at: str | None = (snapshot.get("replay") or snapshot).get("stored_at")
    return stored_at


def get_moment(snapshot: Mapping[str, Any]) -> str | None:
    """Return the time after which a chosen or a recorded snapshot has no writes, if it is known."""
    moment: str | None = (snapshot.get("replay") or {}).get("recovered_to") or snapshot.get("taken_at")
    return get_earlier_upload(snapshot) or moment
