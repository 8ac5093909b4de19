# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""List the objects that differ between two opened states."""

from __future__ import annotations

from collections.abc import Iterator

from ..snapshot.reader import kv
from ..snapshot.reader.changes import Change, OpenState, compare_states
from ..snapshot.reader.objects import Fields, parse_objects
from ..snapshot.reader.places import Kind
from .engines.hidden import iter_leaves, normalize
from .secrets_compare import CHANGED, MISSING, NEWER, Difference, Selection
from .secrets_objects import KV1, KV2, MOUNT

_LISTED = (Kind.OBJECT, Kind.POLICY, Kind.IDENTITY, Kind.KEY)


def compare(old: OpenState, new: OpenState, selection: Selection) -> Iterator[Difference]:
    """Yield each selected difference. Raises SnapshotError and OSError."""
    return (one for one in _compare_all(old, new) if selection.matches(one.path))


def _compare_all(old: OpenState, new: OpenState) -> Iterator[Difference]:
    tables = [
        {one.key: {"type": one.type, "uuid": one.uuid, **one.tuning} for one in side.mounts} for side in (old, new)
    ]
    yield from _compare_objects(MOUNT, *tables)
    for change in compare_states(old, new):
        if change.place.kind is Kind.KV:
            yield from _compare_secret(change)
        elif change.place.kind in _LISTED:
            sides = (parse_objects(change.place, entry and entry.read()) for entry in (change.old, change.new))
            yield from _compare_objects(change.place.kind.value, *sides)


def _compare_objects(kind: str, old: dict[str, Fields], new: dict[str, Fields]) -> Iterator[Difference]:
    for path in sorted({*old, *new}):
        if path not in new:
            yield Difference(path, kind, MISSING, "deleted")
        elif path not in old:
            yield Difference(path, kind, NEWER, "created after the snapshot")
        else:
            before, after = dict(iter_leaves(old[path])), dict(iter_leaves(new[path]))
            leaves = [leaf for leaf in {*before, *after} if normalize(before.get(leaf)) != normalize(after.get(leaf))]
            if names := ", ".join(sorted({leaf[0] for leaf in leaves})):
                yield Difference(path, kind, CHANGED, f"differs in {names}")


def _compare_secret(change: Change) -> Iterator[Difference]:
    if change.old and (tuned := kv.compare_settings(change)):
        yield Difference(tuned, KV2, CHANGED, "differs in its settings")
    if not (changed := kv.compare_secret(change)):
        return
    path, before, after = changed
    kind = KV1 if isinstance(before or after, bytes) else KV2
    if not after:
        yield Difference(path, kind, MISSING, "deleted")
    elif not before:
        yield Difference(path, kind, NEWER, "created after the snapshot")
    elif isinstance(before, bytes) or isinstance(after, bytes):
        yield Difference(path, kind, CHANGED, "differs in value")
    elif after.number <= before.number:
        yield Difference(path, kind, CHANGED, "was deleted with all versions, and created again")
    else:
        yield Difference(path, kind, NEWER, f"has version {after.number}; the snapshot has version {before.number}")
