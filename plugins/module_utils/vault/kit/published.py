# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find and read the authentic contents of a kit in its stores, whose writers can forge, repeat and delete objects."""

from __future__ import annotations

import os
import zipfile
from collections.abc import Iterable

from ...base.errors import FileError, InvalidResponseError
from ...base.times import format_time
from ...base.untrusted import MAX_BYTES, DataError, join_chunks
from ..catalog.copies import isolate_store
from ..catalog.kit_content import Revision, open_folder, parse_names
from ..stores.base import Store
from ..stores.spec import StoreSpec
from . import sealing


class Published:
    """The contents that a kit key authenticates. The constructor lists the stores, and raises no error of theirs.

    Attributes:
        revisions: oldest first.
        is_read: whether a store was listed.
        unread: the errors of the stores that are unavailable, or that refuse their key.
        flooded: the errors of the listings that have no end, which a writer of the store can cause.
    """

    def __init__(self, stores: Iterable[StoreSpec], key: str, *, with_hidden: bool = True) -> None:
        """`with_hidden` adds the objects that a deletion or an overwrite has hidden in a versioned bucket."""
        self._key = key
        self._sources: dict[Revision, list[Store]] = {}
        self.is_read = False
        self.unread: list[str] = []
        self.flooded: list[str] = []
        for options in stores:
            # A directory is usually on the nodes.
            if options.is_directory and not os.path.isdir(options["path"]):
                continue
            try:
                folder = open_folder(options.for_record())
                self._add(folder)
                self.is_read = True
                if with_hidden:
                    self._add_hidden(folder)
            except InvalidResponseError as error:
                self.flooded.append(str(error))
            except FileError as error:
                self.unread.append(str(error))
        self.revisions = sorted(self._sources)

    def _add(self, folder: Store) -> None:
        with isolate_store(folder):
            revisions = parse_names(entry.name for entry in folder.list_snapshots())
        for revision in revisions:
            if sealing.is_authentic(self._key, revision):
                self._sources.setdefault(revision, []).append(folder)

    def _add_hidden(self, folder: Store) -> None:
        """No one else can guess a name, so its first version is ours."""
        open_originals = getattr(folder, "open_originals", None)
        try:
            with isolate_store(folder):
                originals = open_originals("") if open_originals else None
        except InvalidResponseError:
            raise
        except FileError:
            # Not every service has versions, and not every key may list them.
            return
        if originals:
            self._add(originals)

    def read(self, revision: Revision) -> zipfile.ZipFile:
        """Return the first copy of a content that is intact. Raises FileError."""
        problems = []
        for folder in self._sources.get(revision, ()):
            try:
                with isolate_store(folder), folder.reader(revision.name) as chunks:
                    try:
                        token = join_chunks(chunks, MAX_BYTES)
                    except DataError:
                        raise FileError("It is larger than any content.") from None
                return sealing.unseal(self._key, token, revision.name)
            except FileError as error:
                problems.append(f"{folder.label}: {error}")
        reasons = " ".join(dict.fromkeys(problems)) or "No store has it."
        raise FileError(f"Cannot use the kit's content of {format_time(revision.time)}. {reasons}")

    def find_at(self, time: float) -> Revision | None:
        """Return the content that the kit had at a Unix time. Before the first one, return that."""
        earlier = [revision for revision in self.revisions if revision.time <= time]
        return earlier[-1] if earlier else next(iter(self.revisions), None)
