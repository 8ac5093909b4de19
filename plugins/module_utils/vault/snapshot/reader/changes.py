# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare the stored entries of two opened states. They have everything, also what no read of the API returns."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

from .mounts import Mount, find_namespace, list_mounts
from .places import Place, locate
from .storage import Storage, open_storage


class OpenState(NamedTuple):
    """One namespace of a snapshot. `root` begins the names of its entries."""

    storage: Storage
    root: str
    mounts: list[Mount]


class Entry(NamedTuple):
    """A stored entry. It stays encrypted until it is needed, also after its state is closed."""

    storage: Storage
    name: str
    ciphertext: bytes

    def read(self) -> bytes:
        """Return the value, which may be a secret. Raises UnknownFormatError."""
        return self.storage.decrypt(self.name, self.ciphertext)


class Change(NamedTuple):
    """An entry that was added, removed or written again. A write of the same value changes its ciphertext too."""

    place: Place
    old: Entry | None
    new: Entry | None


@contextmanager
def open_state(path: Path, root_key: bytes, namespace: str) -> Iterator[OpenState]:
    """Open a verified snapshot. Raises SnapshotError and OSError."""
    with open_storage(path, root_key) as storage:
        root = find_namespace(storage, namespace)
        yield OpenState(storage, root, list_mounts(storage, root))


def compare_states(old: OpenState, new: OpenState | None) -> Iterator[Change]:
    """Yield each change, in one pass and in bounded memory. Raises SnapshotError and OSError.

    A mount that was moved has its new path. One that was enabled again has other entries at the same places, so its
    old entries are removed, and its new ones are added. Without a new state, all entries are removed.
    """
    mounts = {mount.uuid: mount for mount in (*old.mounts, *(new.mounts if new else ()))}
    olds, news = _iter_entries(old), _iter_entries(new)
    before, after = next(olds, None), next(news, None)
    while before or after:
        if before and before == after:
            before, after = next(olds, None), next(news, None)
            continue
        name = min(one[0] for one in (before, after) if one)
        change = Change(locate(name, mounts), None, None)
        if before and before[0] == name:
            change = change._replace(old=Entry(old.storage, old.root + name, before[1]))
            before = next(olds, None)
        if new and after and after[0] == name:
            change = change._replace(new=Entry(new.storage, new.root + name, after[1]))
            after = next(news, None)
        yield change


def _iter_entries(state: OpenState | None) -> Iterator[tuple[str, bytes]]:
    if state and state.root:
        return ((name.removeprefix(state.root), value) for name, value in state.storage.iter_below(state.root))
    return state.storage.iter_below("") if state else iter(())
