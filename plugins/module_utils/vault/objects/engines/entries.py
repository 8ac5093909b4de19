# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""How the stored entries of the live cluster differ from those of a snapshot.

No read returns a bind password, a database's password or a user's. So the playbook takes a snapshot of the live
cluster, and compares its entries. After the writes, another snapshot decides whether an object is restored. Both
snapshots are deleted immediately.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import NamedTuple, Optional

from ....base.disk.files import new_file
from ....base.disk.paths import remove_file
from ....base.errors import CustodesError, SecretsError, VaultPermissionError
from ....vault_api.client import VaultClient
from ...backup.download import SNAPSHOT_API, Source
from ...snapshot.keys import Keys
from ...snapshot.reader.changes import Change, Entry, OpenState, compare_states, open_state
from ...snapshot.reader.objects import Fields
from ...snapshot.reader.places import Kind, Place
from ..description import Description
from ..secrets_objects import Collection
from .sides import OpenStorage


class Values(NamedTuple):
    """An entry that differs. None means that a side lacks it."""

    place: Place
    old: Optional[bytes]
    live: Optional[bytes]


@dataclass(frozen=True, repr=False)
class Stored:
    """The differing entries of settings, of roles and of unknown objects.

    Attributes:
        problem: why the live entries are not known, or "". Each entry of the snapshot then counts as differing.
        differing: the entries by the path and the type of their live mount, and by their name in it.
        others: the number of the other differing entries, which have their own comparison, or are bookkeeping.
    """

    problem: str = ""
    differing: dict[tuple[str, str, str], Values] = field(default_factory=dict)
    others: int = 0

    def find(self, collection: Collection, name: str) -> Optional[Values]:
        """Return the entry of a setting or a role in the live cluster, or None if it has not changed."""
        keys = ((collection.mount_path, collection.type, one) for one in _list_entry_names(collection, name))
        return next((self.differing[key] for key in keys if key in self.differing), None)


@dataclass(frozen=True)
class States:
    """The file of a restored snapshot, and the cluster whose snapshots are compared with it."""

    snapshot: OpenStorage
    path: Path
    live: VaultClient
    timeout: float
    key_shares: Sequence[str] = field(repr=False)

    def compare(self) -> Stored:
        """Take a snapshot of the live cluster, and compare it."""
        try:
            root_key = self.snapshot.read_root_key()
            with ExitStack() as stack:
                old = stack.enter_context(open_state(self.path, root_key, self._namespace))
                try:
                    return _collect(compare_states(old, self._open_live(stack, root_key)))
                except VaultPermissionError:
                    problem = f"The token cannot take a snapshot. Give it the capability read on {SNAPSHOT_API}."
                except (CustodesError, OSError) as error:
                    problem = f"A snapshot of the live cluster cannot be opened. {error}"
                return replace(_collect(compare_states(old, None)), problem=problem, others=0)
        except (CustodesError, OSError) as error:
            return Stored(f"The stored entries of the snapshot cannot be opened: {error}")

    @property
    def _namespace(self) -> str:
        return self.live.connection.namespace or ""

    def _open_live(self, stack: ExitStack, root_key: bytes) -> OpenState:
        leader = VaultClient(replace(self.live.connection, namespace=None), self.live.token)
        path = self.path.with_name("live.snap")
        with Source(leader).download(self.timeout) as download, new_file(path, sync=False) as file:
            download.verify(file.write)
        stack.callback(remove_file, path)
        keys = Keys.read_file(path)
        live_key = root_key if keys.is_opened_by(root_key) else keys.find_root_key(self.key_shares)
        if live_key is None:
            raise SecretsError("It has another root key. After a rekey, add the new shares to vault_key_shares.")
        return stack.enter_context(open_state(path, live_key, self._namespace))


def _collect(changes: Iterable[Change]) -> Stored:
    found: dict[tuple[str, str, str], Values] = {}
    others = 0
    for place, old, live in changes:
        if place.kind is not Kind.OBJECT:
            others += 1
            continue
        key = (*(place.mount[:2] if place.mount else ("", "")), place.name)
        # A mount that was enabled again has one change for each side.
        known = found.get(key, Values(place, None, None))
        found[key] = Values(place, _read(old) or known.old, _read(live) or known.live)
    return Stored("", {key: one for key, one in found.items() if one.old != one.live}, others)


def _read(entry: Optional[Entry]) -> Optional[bytes]:
    return entry.read() if entry else None


def read_object(snapshot: OpenStorage, collection: Collection, name: str) -> Optional[Fields]:
    """Return the snapshot's entry of a setting or a role, or None. Raises CustodesError."""
    return next(
        filter(None, (snapshot.find_entry(collection, one) for one in _list_entry_names(collection, name))), None
    )


def is_described(name: str, description: Description) -> bool:
    """Return whether an entry belongs to a setting or a role of a mount's API."""
    directories = tuple(prefix for path in description.directories for prefix in _list_prefixes(path))
    return name.startswith(directories) or any(name in _list_prefixes(path) for path in description.settings)


def _list_entry_names(collection: Collection, name: str) -> Iterator[str]:
    # Some engines store a name in lower case.
    return iter(
        dict.fromkeys(prefix + one for prefix in _list_prefixes(collection.directory) for one in (name, name.lower()))
    )


def _list_prefixes(path: str) -> list[str]:
    """Return the names under which the engines store a setting or a directory of their API."""
    if path.endswith("/"):
        names = [path, re.sub(r"s/$", "/", path), f"struct/{path}"]
        return list(dict.fromkeys([*names, *(name.replace("-", "_") for name in names)]))
    return [path, path.removeprefix("config/"), f"config/{path.removesuffix('-config')}"]
