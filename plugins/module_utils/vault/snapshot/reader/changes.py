# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare the stored entries of two opened states. They have everything, also what no read of the API returns."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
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


@dataclass(frozen=True)
class Entry:
    """A stored entry. It stays encrypted until it is needed, also after its state is closed."""

    storage: Storage
    name: str
    ciphertext: bytes = field(repr=False)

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
        if before and after and before[0] == after[0]:
            if before[1].ciphertext != after[1].ciphertext:
                yield Change(locate(before[0], mounts), before[1], after[1])
            before, after = next(olds, None), next(news, None)
        elif before and (not after or before[0] < after[0]):
            yield Change(locate(before[0], mounts), before[1], None)
            before = next(olds, None)
        elif after:
            yield Change(locate(after[0], mounts), None, after[1])
            after = next(news, None)


def _iter_entries(state: OpenState | None) -> Iterator[tuple[str, Entry]]:
    if state:
        for name, ciphertext in state.storage.iter_below(state.root):
            yield name.removeprefix(state.root), Entry(state.storage, name, ciphertext)
