# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keep the published contents of a recovery kit in a store. This needs no kit key, so an agent can do it.

kit/sealing.py makes and opens the objects. They get no age, because a pipeline may lack the private key.
"""

from __future__ import annotations

import re
import time
from bisect import bisect_left
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from typing import Any, NamedTuple

from ...base.errors import StoreError
from ..snapshot.names import KIT_FOLDER, SUFFIX
from ..stores import open_store
from ..stores.base import Store
from ..stores.spec import AGE_OPTIONS, StoreSpec

FOLDER = f"{KIT_FOLDER}/"
_KEPT_SECONDS = 30 * 24 * 3600
"""The archived log reaches times without a snapshot of their own."""
_MAX_DELETIONS = 100
# 1799553600-1799553600-5d41402abc4b2a76-0cc175b9c0f1b6a831c399e269772661.snap
_NAME = re.compile(rf"([1-9][0-9]{{0,10}})-([1-9][0-9]{{0,10}})-([0-9a-f]{{16}})-([0-9a-f]{{32}}){re.escape(SUFFIX)}")


class Revision(NamedTuple):
    """The name of one content.

    Attributes:
        number: orders the contents. It is the time, but always greater than the number of the previous content.
        time: the Unix time at which the kit got this content.
        digest: the start of a SHA-256 of the kit's files.
        tag: authenticates the other fields with the kit key.
    """

    number: int
    time: int
    digest: str
    tag: str

    @classmethod
    def parse(cls, name: str) -> Revision | None:
        """Return the revision, or None for any other text, such as a revision from before 3.0.0."""
        match = _NAME.fullmatch(name)
        return cls(int(match[1]), int(match[2]), match[3], match[4]) if match else None

    @property
    def name(self) -> str:
        """The name of the object in the store's folder."""
        return f"{self.number}-{self.time}-{self.digest}-{self.tag}{SUFFIX}"


def parse_names(names: Iterable[str]) -> list[Revision]:
    """Return the revisions among the names in the folder, oldest first. Any of them may be forged."""
    return sorted(filter(None, map(Revision.parse, names)))


def open_folder(options: StoreSpec) -> Store:
    """Return the folder of the contents as a store. Raises StoreError."""
    return open_store(options.without(AGE_OPTIONS).in_folder(KIT_FOLDER))


def is_stored(store: Store, revision: str) -> bool:
    """Return whether a store lists this content, or True if the revision is none. Raises StoreError."""
    return not Revision.parse(revision) or revision in store.list_folder(FOLDER)


def put(options: StoreSpec, request: Mapping[str, Any]) -> bool:
    """Store a content, and delete those that no snapshot needs. Return whether the store lacked it. Raises StoreError.

    Args:
        request: the ``name``, and the sealed content as ``token``. Without that, this only answers the question.
            With ``replaces``, an object of this name is damaged. With ``known``, the store's newest content must
            be one of these.
    """
    store, revision = open_store(options.without(AGE_OPTIONS)), Revision.parse(request["name"])
    if revision is None:
        raise StoreError(f"Cannot store the kit's content in {store.label}: its name is invalid.")
    names = store.list_folder(FOLDER)
    is_lacking = revision.name not in names or bool(request.get("replaces"))
    if is_lacking and request.get("token"):
        if request.get("known") and any(one.name not in request["known"] for one in parse_names(names)[-1:]):
            raise StoreError(f"{store.label} has a content that this copy has not fetched, and would lose it.")
        store.write_file(FOLDER + revision.name, request["token"].encode())
        # The next content tries again.
        with suppress(StoreError):
            _prune(store, [*(one for one in parse_names(names) if one < revision), revision])
    return is_lacking


def _prune(store: Store, revisions: Sequence[Revision]) -> None:
    """A content is needed for the snapshots that were taken before the next one. A locked version stays anyway."""
    times = sorted(snapshot.taken_at.timestamp() for snapshot in store.list_snapshots())
    recent = time.time() - _KEPT_SECONDS
    unneeded = []
    for revision, successor in zip(revisions, revisions[1:]):
        has_snapshot = bisect_left(times, revision.time) < bisect_left(times, successor.time)
        if successor.time < recent and not has_snapshot:
            unneeded.append(revision)
    for revision in unneeded[:_MAX_DELETIONS]:
        store.delete_file(FOLDER + revision.name)
