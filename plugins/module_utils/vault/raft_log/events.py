# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the changes in the log that help an operator to choose the second before a mistake."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass

from ...base.text import escape_line
from ..snapshot.expiring import looks_expiring
from .entries import DELETE, PUT, Commands, Entry, Operation, UnknownOperationError

PAUSE = 5.0
"""Changes that are more seconds apart do not belong together."""
_MANY = 100
"""This many deletions of lasting keys in one area within `PAUSE` are an event."""
_NAMESPACE = rb"(?:namespaces/[^/]+/)*"
_AREA = re.compile(_NAMESPACE + rb"(?:(?:logical|auth|sys)/)?(?:[^/]*/)?")
_TABLE = re.compile(_NAMESPACE + rb"core/(?:local-)?(mounts|auth|namespaces)(?:/|$)")
_POLICY = re.compile(_NAMESPACE + rb"sys/policy/(.+)")
_TABLE_KINDS = {b"mounts": "mounts", b"auth": "auth_methods", b"namespaces": "namespaces"}


@dataclass
class Event:
    """A notable change.

    Attributes:
        kind: ``mounts``, ``auth_methods``, ``namespaces``, ``policy`` or ``deletion``.
        index: the index of its first entry.
        time: the Unix time of that entry.
        description: such as "policy admin deleted".
    """

    kind: str
    index: int
    time: float
    description: str


@dataclass
class _Deletions:
    """Deletions in one area. They go on for as long as each `PAUSE` has many."""

    event: Event
    deadline: float
    count: int = 0


def get_area(key: bytes) -> bytes:
    """Return the folder of the mount or the subsystem that a key belongs to."""
    match = _AREA.match(key)
    return match[0] if match else b""


def get_table(key: bytes) -> str | None:
    """Return the kind of event if the key belongs to a table of mounts, auth methods or namespaces."""
    match = _TABLE.match(key)
    return _TABLE_KINDS[match[1]] if match else None


def find_events(entries: Iterable[Entry]) -> list[Event]:
    """Return the events in consecutive entries, oldest first. They end at an unknown operation.

    Without a snapshot, a rejected transaction and the deletion of an absent key count as changes.
    """
    changes: dict[tuple[int, str], Event] = {}
    deletions = []
    runs: dict[bytes, _Deletions] = {}
    for index, time, write in _iter_writes(entries):
        if change := _describe(write):
            kind, description = change
            changes.setdefault((int(time), description), Event(kind, index, time, description))
        if write.kind != DELETE or looks_expiring(write.key):
            continue
        area = get_area(write.key)
        run = runs.get(area)
        if run is None or time > run.deadline:
            run = runs[area] = _Deletions(Event("deletion", index, time, ""), time + PAUSE)
        run.count += 1
        if run.count == _MANY:
            deletions.append((area, run))
        if run.count % _MANY == 0:
            run.deadline = time + PAUSE
    events = list(changes.values())
    for area, run in deletions:
        run.event.description = f"{run.count} entries deleted in {_show(area)}"
        events.append(run.event)
    return sorted(events, key=lambda event: event.index)


def _iter_writes(entries: Iterable[Entry]) -> Iterator[tuple[int, float, Operation]]:
    commands = Commands()
    with suppress(UnknownOperationError):
        for entry in entries:
            for operation in commands.read(entry):
                if operation.kind in (PUT, DELETE):
                    yield entry.index, entry.appended_at, operation


def _describe(write: Operation) -> tuple[str, str] | None:
    if table := get_table(write.key):
        return table, f"{table.replace('_', ' ')} changed"
    if policy := _POLICY.match(write.key):
        verb = "deleted" if write.kind == DELETE else "written"
        return "policy", f"policy {_show(policy[1])} {verb}"
    return None


def _show(name: bytes) -> str:
    return escape_line(name.decode(errors="replace"))
