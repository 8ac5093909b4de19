# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The layout of snapshots, manifests and locks in an object storage service: S3, Google Cloud Storage or Azure."""

from __future__ import annotations

import json
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import AbstractContextManager, ExitStack, contextmanager, suppress
from datetime import datetime
from types import SimpleNamespace
from typing import Any, Optional

from ...base.errors import StoreError
from ...base.text import find_common_start
from ...net.deadline import finish_in_time
from ..snapshot.manifest import MAX_LENGTH, Manifest, parse_manifest
from ..snapshot.names import is_date_folder
from .base import (
    LOCK,
    MANIFEST_SUFFIX,
    Listing,
    StoredSnapshot,
    StoreType,
    Writer,
    check_name,
    find_ignored_names,
    is_valid_name,
    make_exists_error,
    sort_newest_first,
)
from .options import TIMEOUT
from .prefixes import describe_stray_character, list_lookalikes

LOCK_PREFIX = LOCK.partition("{")[0]


def get_content_type(key: str) -> str:
    return "application/json" if key.endswith(MANIFEST_SUFFIX) else "application/octet-stream"


def group_date_folders(names: Iterable[str]) -> Iterator[str]:
    """Yield the common start of the date folders with each first digit, so that years of them need few listings."""
    dated = [name for name in names if name.endswith("/") and is_date_folder(name[:-1])]
    for digit in sorted({name[0] for name in dated}):
        yield find_common_start([name for name in dated if name[0] == digit])


class ObjectStore(StoreType, ABC):
    """A prefix in a bucket or a container. A subclass adds the other methods of `Store`.

    A ``key`` includes the prefix. An ``action`` is the text that follows "Cannot" in an error message.
    """

    def __init__(self, options: Mapping[str, Any], location: str) -> None:
        self.options = options
        prefix = options.get("prefix", "").strip("/")
        self.prefix = f"{prefix}/" if prefix else ""
        self.label = f"{location}/{prefix}".rstrip("/")
        self.log_key = options.get("log_key")
        self.authenticated_since = options.get("authenticated_since")
        self.timeout = options.get("timeout", TIMEOUT)
        self.ignored_names: list[str] = []
        """Snapshots that the last listing left out because of their names."""

    @abstractmethod
    def upload(self, key: str, *, is_manifest: bool) -> AbstractContextManager[Writer]:
        """Create an object when the block succeeds. Only a manifest or another small file may replace an object."""

    @abstractmethod
    def download(self, key: str) -> AbstractContextManager[Iterator[bytes]]:
        """Stream the content of an object."""

    @abstractmethod
    def list_sizes(self, prefix: str, action: str, *, recursive: bool = False, after: str = "") -> dict[str, int]:
        """Return the size in bytes for each key with the prefix. Raise StoreError for a listing without an end.

        Unless `recursive` is set, a folder is one key with a slash at its end. The service may skip the keys up to
        the key `after`.
        """

    @abstractmethod
    def remove(self, key: str) -> None:
        """Delete an object."""

    @abstractmethod
    def is_missing(self, error: StoreError) -> bool:
        """Return whether the error says that an object does not exist."""

    @contextmanager
    def explain(self, action: str) -> Iterator[None]:  # noqa: ARG002 - for subclasses
        """Wrap each use of `upload`, `download` and `remove`. Override this if they raise other than StoreError."""
        yield

    def exists(self, key: str, action: str) -> bool:
        """Return whether an object exists."""
        return key in self.list_sizes(key, action)

    @contextmanager
    def writer(self, name: str) -> Iterator[Writer]:
        key, action = self._key(name), f"upload {name}"
        if self.exists(key, action):
            raise make_exists_error(f"{self.label}/{name}")
        # pylint: disable-next=contextmanager-generator-missing-cleanup
        with self._enter(self.upload(key, is_manifest=False), action) as writer:
            yield SimpleNamespace(write=self.explain(action)(writer.write))

    @contextmanager
    def reader(self, name: str) -> Iterator[Iterator[bytes]]:
        def read() -> Iterator[bytes]:
            with self.explain(action):
                yield from chunks

        action = f"read {name}"
        # pylint: disable-next=contextmanager-generator-missing-cleanup
        with self._enter(self.download(self._key(name, reading=True)), action) as chunks:
            yield read()

    def list_snapshots(self) -> list[StoredSnapshot]:
        entries = Listing(self._list_top()).get_snapshots()
        return sort_newest_first(entry for entry in entries if is_valid_name(entry.name))

    def list_files(self) -> Listing:
        listing, sizes = Listing(), self._list_top()
        for start in group_date_folders(sizes):
            try:
                found = self.list_sizes(self.prefix + start, f"list the date folders {start}*", recursive=True)
            except StoreError as error:
                listing.problems.append(str(error))
            else:
                sizes.update({self._name(key): size for key, size in found.items()})
        skipped = set()
        for name, size in sizes.items():
            *parents, file = name.split("/")
            folders = ("/".join(parents[: depth + 1]) for depth in range(len(parents)))
            if (other := next((folder for folder in folders if not is_date_folder(folder)), None)) is not None:
                skipped.add(f"{other}/")
            elif file:
                listing.sizes[name] = size
        listing.folders = sorted(skipped)
        return listing

    def describe_prefix(self, *, is_empty: bool) -> Optional[str]:
        """Return a sentence if the prefix has a stray character, or if it is empty and a lookalike has files."""
        if problem := describe_stray_character(self.options, "the option prefix"):
            return problem
        # The credentials may be limited to the store's own prefix.
        with suppress(StoreError):
            for other in list_lookalikes(self.prefix.rstrip("/")) if is_empty else ():
                if self.list_sizes(f"{other}/", "list a similar prefix"):
                    return (
                        f"The bucket has files under the prefix {other!r}, which differs only in a blank. To read "
                        f"them, set the store to a dictionary with prefix: {json.dumps(other)}."
                    )
        return None

    def open_earlier(self, since: datetime, start: str) -> list[Any]:  # noqa: ARG002 - Store interface
        return []

    def _list_top(self) -> dict[str, int]:
        sizes = {self._name(key): size for key, size in self.list_sizes(self.prefix, "list the snapshots").items()}
        self.ignored_names = find_ignored_names(sizes)
        return sizes

    def write_manifest(self, name: str, manifest: Mapping[str, Any]) -> None:
        check_name(name)
        self.write_file(name + MANIFEST_SUFFIX, (json.dumps(manifest, indent=2, sort_keys=True) + "\n").encode())

    def write_file(self, name: str, data: bytes) -> None:
        with self.explain(f"write {name}"), self.upload(self.prefix + name, is_manifest=True) as writer:
            writer.write(data)

    def list_folder(self, folder: str, after: str = "") -> list[str]:
        prefix = self.prefix + folder
        keys = self.list_sizes(prefix, f"list {folder}", after=prefix + after if after else "")
        # This also omits a placeholder with the key of the folder itself.
        return [key[len(prefix) :] for key in keys if key > prefix + after]

    def delete_empty_folder(self, folder: str) -> None:
        """Do nothing, because a folder disappears with its last object."""

    def read_file(self, name: str, limit: int) -> bytes:
        def read() -> bytes:
            data = bytearray()
            with download as chunks:
                for chunk in chunks:
                    data += chunk
                    if len(data) > limit:
                        break
            return bytes(data)

        with self.explain(f"read {name}"):
            download = self.download(self.prefix + name)
            # The size limit does not end a response with endless chunk trailers, and they count as progress.
            return finish_in_time(read, self.timeout)

    def read_manifest(self, name: str) -> Optional[Manifest]:
        check_name(name, reading=True)
        try:
            content = self.read_file(name + MANIFEST_SUFFIX, MAX_LENGTH)
        except StoreError as error:
            if self.is_missing(error):
                return None
            raise
        return parse_manifest(content, f"{self.label}/{name}{MANIFEST_SUFFIX}")

    def list_locks(self) -> list[str]:
        keys = self.list_sizes(self.prefix + LOCK_PREFIX, "list the recovery locks")
        return [self._name(key)[: -len(MANIFEST_SUFFIX)] for key in keys if key.endswith(MANIFEST_SUFFIX)]

    def delete(self, name: str) -> None:
        """See `Store`. In a versioned bucket, both objects remain as old versions until a lifecycle rule runs."""
        check_name(name)
        self.delete_file(name + MANIFEST_SUFFIX)
        self.delete_file(name)

    def delete_file(self, name: str) -> None:
        try:
            with self.explain(f"delete {name}"):
                self.remove(self.prefix + name)
        except StoreError as error:
            if not self.is_missing(error):
                raise

    def _extend_with_manifest(self, name: str, extend: Callable[[str], None]) -> None:
        """Without its manifest, a snapshot is neither verified nor authentic."""
        check_name(name)
        extend(name)
        if self.exists(self.prefix + name + MANIFEST_SUFFIX, f"look for the manifest of {name}"):
            extend(name + MANIFEST_SUFFIX)

    @contextmanager
    def _enter(self, manager: AbstractContextManager[Any], action: str) -> Iterator[Any]:
        """Explain the exceptions of a context manager, but not those of its block, which belong to the caller."""
        with ExitStack() as stack:
            with self.explain(action):
                entered = stack.enter_context(manager)
            yield entered
            with self.explain(action):
                stack.close()

    def _key(self, name: str, *, reading: bool = False) -> str:
        check_name(name, reading=reading)
        return self.prefix + name

    def _name(self, key: str) -> str:
        return key[len(self.prefix) :]
