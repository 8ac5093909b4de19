# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The fields of the record of a review, ``lost-window.json``."""

from __future__ import annotations

from typing import Any, TypedDict


class Period(TypedDict):
    """The lost window."""

    start: str
    end: str
    seconds: float
    minutes: int


class Withdrawal(TypedDict):
    """Access that was withdrawn in the window. ``name`` is empty if the object is unknown.

    If no repair can repeat it, ``type`` is the kind of the change, and ``name`` is a path. Format 1 lacks these.
    """

    type: str
    scope: str
    name: str
    path: str
    time: str
    actor: str
    status: str
    reason: str
    command: str
    request_id: str
    labels: list[str]
    sources: list[str]


class Withdrawn(TypedDict):
    """The part of the record that a repair uses."""

    withdrawals: list[Withdrawal]
    withdrawal_counts: dict[str, int]


class ReviewRecord(Withdrawn):
    """The record of a review. Before 2.0.0, it lacks ``unmatched_actors`` and ``typed_problems``."""

    format: int
    foreign_changes: int
    review_id: str
    reviewed_at: str
    recovery: str | None
    until: str | None
    operator: dict[str, str | None]
    cluster: dict[str, str | None]
    window: Period
    has_entries: bool
    exclude_actors: list[str]
    unmatched_actors: list[str]
    problems: list[str]
    typed_problems: list[dict[str, str]]
    limits: list[str]
    devices: dict[str, str]
    coverage: dict[str, Any]
    sources: list[dict[str, Any]]
    changes: list[dict[str, Any]]
