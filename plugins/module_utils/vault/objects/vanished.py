# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find what an earlier state has and the newest one lacks, in their files and without a node.

The names of the entries need no key, but KV version 2 encrypts the names of its secrets. The keyring of the newest
state decrypts each earlier state too, also after a rekey. The result only decides which states a node compares.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import closing
from pathlib import Path
from typing import NamedTuple

from ..snapshot.reader import kv
from ..snapshot.reader.changes import Change, OpenState, compare_states
from ..snapshot.reader.mounts import Mount
from ..snapshot.reader.objects import parse_objects
from ..snapshot.reader.places import Kind
from ..snapshot.reader.storage import Storage
from .secrets_compare import Selection
from .secrets_objects import State, describe_mount


class Clue(NamedTuple):
    """Something that has vanished.

    Attributes:
        path: the object, or "" if only a node can tell which one it is, and whether it is selected.
        part: the number from `kv.iter_lost`, or else the entry of an object without a path.
    """

    path: str
    part: str = ""


class Newest:
    """The newest state, with which the earlier ones are compared. Every method raises SnapshotError and OSError.

    Args:
        mounts: the result of `Cluster.read_mounts` for this state.
        root_key: opens this state, or is empty.
    """

    def __init__(self, storage: Storage, mounts: Mapping[str, State], root_key: bytes, *, in_namespace: bool) -> None:
        described = (describe_mount(key, state) for key, state in mounts.items())
        known = [Mount(one.path, one.type.removeprefix("ns_"), one.uuid, {}) for one in described]
        names = (name for name, _value in storage.iter_below("namespaces/")) if in_namespace else ()
        root = next((name.partition(one.prefix)[0] for name in names for one in known if one.prefix in name), "")
        if root_key:
            storage.unseal(root_key)
        self._state, self._has_key = OpenState(storage, root, known), bool(root_key)

    def find_vanished(self, earlier: Path, selection: Selection) -> set[Clue]:
        """Return the clues for the selected objects."""
        clues: set[Clue] = set()
        with closing(Storage(earlier)) as storage:
            for change in compare_states(self._state._replace(storage=storage), self._state):
                mount = change.place.mount
                if change.old and (mount is None or selection.may_contain(mount.path)):
                    readable = change._replace(old=change.old._replace(storage=self._state.storage))
                    clues.update(one for one in self._judge(readable) if not one.path or selection.matches(one.path))
        return clues

    def _judge(self, change: Change) -> Iterator[Clue]:
        place = change.place
        if place.kind is Kind.KV:
            for path, version in kv.iter_lost(change, has_key=self._has_key):
                yield Clue(path, str(version or "") if path else place.name)
        elif place.kind is Kind.IDENTITY and self._has_key:
            old, new = (parse_objects(place, entry and entry.read()) for entry in (change.old, change.new))
            yield from (Clue("", path) for path in old.keys() - new.keys())
        elif place.kind is Kind.IDENTITY or (place.mount and place.kind in (Kind.OBJECT, Kind.KEY) and not change.new):
            yield Clue("", place.path + place.name)
        elif place.kind is Kind.POLICY and not change.new:
            yield Clue(place.path)
        elif place.mount is None and place.name.startswith(("auth/", "logical/")):
            # The newest state lacks the whole mount.
            yield Clue("", place.name.split("/")[1])
