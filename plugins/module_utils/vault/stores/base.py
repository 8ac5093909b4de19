# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The interface of all snapshot stores."""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Container, Iterable, Iterator, Mapping
from contextlib import AbstractContextManager
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import Any, ClassVar, Protocol

from ...base import activity
from ...base.errors import StoreError
from ...base.times import parse_retry_after
from ...report.model import Remark
from ..snapshot.manifest import Manifest
from ..snapshot.names import LOG_FOLDER, SUFFIX, is_snapshot_name, taken_at
from .lifecycle import Lifecycle

MANIFEST_SUFFIX = ".json"
LOCK = "recovery-lock-{}" + SUFFIX
"""Lock name template, filled with the recovery ID. A lock is a manifest without a snapshot, so listings omit it."""
EVIDENCE = "restore-evidence" + SUFFIX
"""The record of the restore tests and the proofs. It is only a manifest too."""
KIT_RECORD = "kit-record" + SUFFIX
"""The record of the cluster that the recovery kit describes. It is only a manifest too."""

MAX_NAME_BYTES = 200
"""Maximum length of a snapshot name in bytes.

A file system allows 255, but manifests and partial files have longer names.
"""

_NAME_PUNCTUATION = " ._-+:,@"
_SIZE_TOLERANCE = 1024 * 1024


@dataclass(frozen=True)
class StoredSnapshot:
    """A snapshot in a listing.

    Attributes:
        name: ``<cluster>-<YYYYmmddTHHMMSSZ>.snap``, or the name from another tool, relative to the store.
        taken_at: Time in UTC, or `names.UNKNOWN_TIME`. A store knows only the time in the name. `catalog` replaces it
            with the time in the manifest or the archive. A modification time never counts, because a copy changes it.
        size: Size of the archive in bytes.
        has_manifest: True if ``<name>.json`` exists. A backup writes it last, after it has verified the copy. A
            snapshot without a manifest was never verified in this store.
        has_restore_test: True if the result of a restore test exists, see `get_restore_test_name`.
        index: Raft index, or 0 if it was not read.
        stored_at: The modification time by the store's clock, or None. Only `Store.look_up` reads it.
    """

    name: str
    taken_at: datetime
    size: int
    has_manifest: bool
    has_restore_test: bool = False
    index: int = 0
    stored_at: datetime | None = field(default=None, compare=False)


@dataclass
class Listing:
    """The files in a store and in its date folders. All names are relative to the store.

    Attributes:
        sizes: size of each file in bytes.
        folders: folders that were not searched, with a slash at the end.
        links: entries that are neither a regular file nor a folder.
        problems: errors for the date folders that could not be listed.
    """

    sizes: dict[str, int] = field(default_factory=dict)
    folders: list[str] = field(default_factory=list)
    links: list[str] = field(default_factory=list)
    problems: list[str] = field(default_factory=list)

    def get_snapshots(self, requested: str | None = None) -> list[StoredSnapshot]:
        """Return the snapshots of all tools. The file with the requested name counts, whatever its extension."""
        return [
            describe_object(name, size, *has_neighbors(name, self.sizes))
            for name, size in self.sizes.items()
            if (is_snapshot_name(name) or name == requested) and is_readable_name(name)
        ]


class StoreType:
    """The declarations of a store's class. All other code learns from them which types exist and what they need.

    Attributes:
        url_forms: patterns of its URLs, with the groups bucket and prefix. One of them must accept the `scheme`.
        default_server: pattern of the endpoint that the SDK uses without endpoint_url.
        questions: the credentials that the playbooks ask for. `temporary_credentials` are those that expire.
        key_variables: the option for each environment variable with a key, or "" if the SDK reads it itself.
        lock_feature: the provider's name for the feature that object_lock_mode needs.
    """

    kind = scheme = default_server = lock_feature = ""
    url_forms: tuple[str, ...] = ()
    option_specs: ClassVar[Mapping[str, dict[str, Any]]] = {}
    required_options: tuple[str, ...] = ()
    backup_only_options: tuple[str, ...] = ()
    questions: tuple[str, ...] = ()
    temporary_credentials: tuple[str, ...] = ()
    other_credentials: tuple[str, ...] = ()
    key_variables: ClassVar[Mapping[str, str]] = {}
    needs_optional_packages = False


TYPES: dict[str, type[StoreType]] = {}
"""The class of each type of store. This package's __init__.py adds them, because they import this file."""


def get_type(kind: object) -> type[StoreType]:
    """Return the class of a type of store. For an unknown type, return a class that declares nothing."""
    return TYPES.get(str(kind), StoreType)


class Writer(Protocol):
    """Receive the data of a snapshot during the upload."""

    def write(self, data: bytes) -> None:
        """Write the next bytes. Raise StoreError if that fails."""


class Store(Protocol):
    """A snapshot store. Every method raises StoreError if the store is unreachable or refuses the operation.

    Attributes:
        label: Name of the store in messages, metrics and results: ``/var/backups/vault``, ``s3://bucket/prefix``.
    """

    label: str

    def writer(self, name: str) -> AbstractContextManager[Writer]:
        """Return a context manager that stores the complete snapshot when its block succeeds, and nothing otherwise.

        It fails at the start of the block if the name exists, because no snapshot is ever overwritten.
        """

    def list_snapshots(self) -> list[StoredSnapshot]:
        """Return the snapshots with a name that a backup may write and delete, newest first."""

    def list_files(self) -> Listing:
        """Return all files, including those in date folders."""

    def look_up(self, name: str) -> StoredSnapshot:
        """Return one snapshot without listing the store. Raise StoreError if the snapshot does not exist."""

    def reader(self, name: str) -> AbstractContextManager[Iterator[bytes]]:
        """Return a context manager that streams the bytes of a snapshot."""

    def open_earlier(self, since: datetime, start: str) -> list[Store]:
        """Return read-only stores with the snapshots that were deleted or overwritten. A directory has none.

        Args:
            since: leave out the snapshots that were stored before this time.
            start: leave out the names that sort before this text.
        """

    def checksum_matches(self, name: str, sha256: str) -> bool | None:
        """Return whether the store's checksum matches the written data, or None if the store reports no checksum."""

    def check_protection(self, name: str) -> list[Remark]:
        """Compare the encryption and the object lock of a new snapshot with the options, and return remarks.

        Raise StoreError if a protection is missing and the options require it.
        """

    def extend_lock(self, name: str, until: datetime) -> None:
        """Keep a snapshot and its manifest locked at least until this time, if the store locks its snapshots."""

    def write_manifest(self, name: str, manifest: Mapping[str, Any]) -> None:
        """Write ``<name>.json``."""

    def read_manifest(self, name: str) -> Manifest | None:
        """Return the content of ``<name>.json``, or None if the file does not exist."""

    def write_file(self, name: str, data: bytes) -> None:
        """Write a small file, without age. It can be in a folder. For these files, the caller checks the name."""

    def read_file(self, name: str, limit: int) -> bytes:
        """Return a small file, without age. Stop reading after more than `limit` bytes."""

    def list_folder(self, folder: str, after: str = "") -> list[str]:
        """Return the names in a folder that sort after `after`. Both are relative to it. Folders end with a slash."""

    def delete_empty_folder(self, folder: str) -> None:
        """Delete a folder if it exists and is empty. In most buckets, a folder disappears with its last object."""

    def delete_file(self, name: str) -> None:
        """Delete a small file if it exists."""

    def list_locks(self) -> list[str]:
        """Return the names of the manifests that are recovery locks."""

    def delete(self, name: str) -> None:
        """Delete the manifest, then the snapshot. If this is interrupted, the snapshot counts as not verified."""

    def clean(self, older_than: timedelta) -> list[str]:
        """Remove the incomplete data left by killed runs, and return a description of each removed item."""

    def list_weaknesses(self) -> list[str]:
        """Return a sentence for each recommended setting that this store does not have."""

    def read_lifecycle(self) -> Lifecycle:
        """Return the settings that decide how long the service keeps an object."""


def get_restore_test_name(name: str) -> str:
    """Return the name under which a snapshot's restore test is stored. Like a lock, it is only a manifest."""
    return f"{name[: -len(SUFFIX)]}.restore-test{SUFFIX}"


def is_valid_name(name: str) -> bool:
    """Return True if a snapshot with this name may be written or deleted."""
    return name.endswith(SUFFIX) and _is_safe(name)


def is_readable_name(name: str) -> bool:
    """Return True if a file with this name may be read. It can have any extension, and can be in a folder."""
    return all(map(_is_safe, name.split("/")))


def _is_safe(name: str) -> bool:
    # Ansible expands $NAME in every path, and an operator may paste a name into a shell or into a variable.
    # File managers add a number such as (1). zsh can run other text in parentheses as a command.
    characters = set(re.sub(r"\([0-9]+\)", "", name))
    return (
        bool(name)
        and not name.startswith(".")
        # In an unquoted name, this would be a command-line option.
        and not re.search(" -[^ ]", name)
        # The categories are letters, marks such as accents, and numbers.
        and all(char in _NAME_PUNCTUATION or unicodedata.category(char)[0] in "LMN" for char in characters)
    )


def find_ignored_names(names: Iterable[str]) -> list[str]:
    """Return the names that end like a snapshot, but are not valid. Keys below another prefix are left out."""
    return [name for name in names if name.endswith(SUFFIX) and "/" not in name and not is_valid_name(name)]


def check_name(name: str, *, reading: bool = False) -> None:
    """Raise StoreError if the name of a snapshot is invalid, points outside the store, or is hidden."""
    if not (is_readable_name(name) if reading else is_valid_name(name)):
        raise StoreError(
            f"{name!r} is not a valid snapshot name. It must end in {SUFFIX}, and may contain only letters, digits, "
            f"spaces, numbers in parentheses and the characters {_NAME_PUNCTUATION.strip()}. It must not start with a "
            "dot, and no word after a space may start with a hyphen. Rename the snapshot and its manifest."
        )
    # The path of a segment grows with its Raft index, and it has no manifest.
    if len(name.encode()) > MAX_NAME_BYTES and not name.startswith(f"{LOG_FOLDER}/"):
        raise StoreError(
            f"{name!r} is too long for a snapshot name: the limit is {MAX_NAME_BYTES} bytes, to leave room for the "
            "manifest suffix. Rename it, or use another snapshot."
        )


def make_exists_error(location: object) -> StoreError:
    """Return the error for a write to the name of an existing snapshot."""
    return StoreError(
        f"{location} already exists and was not overwritten. Check the clock of this host, and run this again."
    )


def make_import_error(kind: str, packages: str, error: ImportError) -> StoreError:
    """Return the error for a missing optional package."""
    return StoreError(f"A store with {kind} needs a Python package: {error}. Install it: pip install {packages}")


def get_proxy_advice(options: Mapping[str, Any]) -> str:
    """Return the sentences to append to the error for a failed connection."""
    if options.get("proxies"):
        return ""
    return (
        " A store ignores HTTPS_PROXY. If it needs a proxy, set its option proxies, or add ?proxy=http://HOST:PORT to "
        "its URL. For the agents alone, use agent_proxies or agent_proxy."
    )


def get_retry_delay(headers: Mapping[str, str], attempts: int) -> float:
    """Return the seconds to wait after a service has asked for a later try."""
    return float(min(max(1, parse_retry_after(headers.get("Retry-After", "")) or 2**attempts), 90))


def describe_object(
    name: str, size: int, has_manifest: bool, has_test: bool = False, stored_at: datetime | None = None
) -> StoredSnapshot:
    """Return the snapshot for an object in a bucket. The size in bytes comes from the service, and may be absurd."""
    size = min(max(size, 0), 2**63 - 1)
    return StoredSnapshot(name, taken_at(name), size, has_manifest, has_test, stored_at=stored_at)


def has_neighbors(name: str, names: Container[str]) -> tuple[bool, bool]:
    """Return whether a listing has the manifest of a snapshot, and the result of its restore test."""
    return name + MANIFEST_SUFFIX in names, get_restore_test_name(name) + MANIFEST_SUFFIX in names


def limit_size(chunks: Iterable[bytes], name: str, size: int) -> Iterator[bytes]:
    """Yield the chunks of a snapshot. Raise StoreError if they clearly exceed its expected size in bytes."""
    received = 0
    for chunk in activity.count_chunks(chunks, size):
        received += len(chunk)
        if received > size + _SIZE_TOLERANCE:
            raise StoreError(f"Cannot read {name}: the store sends more than the expected {size} bytes.")
        yield chunk


def sort_newest_first(entries: Iterable[StoredSnapshot]) -> list[StoredSnapshot]:
    """Return the snapshots, newest first. Snapshots taken in the same second are ordered by name."""
    return sorted(entries, key=lambda stored: (stored.taken_at, stored.name), reverse=True)
