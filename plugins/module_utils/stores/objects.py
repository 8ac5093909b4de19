# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The part of a store that Google Cloud Storage and Azure Blob Storage have in common."""

from __future__ import annotations

import json
import re
from abc import ABC, abstractmethod
from collections.abc import Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager
from datetime import datetime, timedelta, timezone
from itertools import islice
from typing import Any, NamedTuple, Optional

from ..base.errors import CustodesError, InvalidResponseError, RefusedError, StoreError
from ..base.redaction import Redactor
from ..net.ca_file import find_system_trust_store
from ..net.deadline import finish_in_time
from ..snapshot.manifest import MAX_LENGTH, Manifest, parse_manifest
from .base import (
    LOCK,
    MANIFEST_SUFFIX,
    StoredSnapshot,
    Writer,
    check_name,
    describe_object,
    find_ignored_names,
    has_neighbors,
    is_valid_name,
    make_exists_error,
    sort_newest_first,
)
from .filesystem import MAX_ENTRIES

LOCK_MODES = {"GOVERNANCE": "Unlocked", "COMPLIANCE": "Locked"}
"""The names of both services for the values of object_lock_mode."""
LISTING_SECONDS = 120.0


class Item(NamedTuple):
    """An object. `key` includes the prefix, and `size` is in bytes."""

    key: str
    size: int


class Protection(NamedTuple):
    """The encryption key and the retention that a service reports for an object."""

    key: Optional[str]
    lock_mode: Optional[str]
    locked_until: Optional[datetime]


class _Writer:
    def __init__(self, store: ObjectStore, action: str, writer: Writer) -> None:
        self._store, self._action, self._writer = store, action, writer

    def write(self, data: bytes) -> None:
        with self._store.explain(self._action):
            self._writer.write(data)


class ObjectStore(ABC):
    """A prefix in a bucket or a container. See `Store`. The abstract methods raise the exceptions of their SDK."""

    key_option = ""
    """Name of the option with the customer-managed key."""

    def __init__(self, options: Mapping[str, Any], location: str) -> None:
        self.options = options
        prefix = options.get("prefix", "").strip("/")
        self.prefix = f"{prefix}/" if prefix else ""
        self.label = f"{location}/{prefix}".rstrip("/")
        self.timeout, self.retries = options.get("timeout", 60), options.get("retries", 3)
        self.part_size = options.get("part_size_mib", 8) * 2**20
        self.ignored_names: list[str] = []

    @abstractmethod
    def upload(self, key: str, *, is_manifest: bool) -> AbstractContextManager[Writer]:
        """Create an object when the block succeeds. Only a manifest may replace an object."""

    @abstractmethod
    def download(self, key: str) -> Iterator[bytes]:
        """Yield the content of one version of an object."""

    @abstractmethod
    def list_items(self, prefix: str) -> Iterator[Item]:
        """Yield the objects whose keys start with the prefix, without those in a subdirectory."""

    @abstractmethod
    def describe(self, key: str) -> tuple[Item, Protection]:
        """Return the properties of an object."""

    @abstractmethod
    def remove(self, key: str) -> None:
        """Delete an object."""

    @abstractmethod
    def is_protected(self) -> bool:
        """Return whether the bucket or the container keeps an object that a client deletes."""

    @abstractmethod
    def get_status(self, error: BaseException) -> Optional[int]:
        """Return the HTTP status of an SDK's exception, or None if there was no response."""

    @contextmanager
    def explain(self, action: str) -> Iterator[None]:
        """Convert the exceptions of the SDK to StoreError, with the attribute ``status`` if there was a response."""
        try:
            yield
        except CustodesError:
            raise
        except Exception as error:  # noqa: BLE001 - the SDKs raise many types for a malformed response
            status = self.get_status(error)
            # The URL in an error can have the signature of a SAS token, or the ID that authorizes an upload.
            text = re.sub(
                r"(\?|\bsig=)[^\s'\"]+", "", Redactor(dict(self.options)).text(str(error) or type(error).__name__)
            )
            cause = f"HTTP {status}: " if status else ""
            advice = " Check the credentials and their permissions." if status in (401, 403) else ""
            if not status and "ConnectionPool(" in text:
                advice = " The connection failed. Check the network, and the options endpoint_url, ca_cert and proxies."
            kind = RefusedError if status in (401, 403) else StoreError
            failure = kind(
                f"Cannot {action} in {self.label}: {cause}{' '.join(text.split())[:300].rstrip('.')}.{advice}"
            )
            failure.__dict__.update({"status": status} if status else {})
            raise failure from None

    def get_retention(self, key: str = "") -> Optional[tuple[str, datetime]]:
        """Return the mode and the end of the retention for a new object, or None. A recovery must delete its lock."""
        if "object_lock_mode" not in self.options or key.startswith(self.prefix + LOCK.partition("{")[0]):
            return None
        until = datetime.now(timezone.utc) + timedelta(days=self.options["object_lock_days"])
        return LOCK_MODES[self.options["object_lock_mode"]], until

    @contextmanager
    def writer(self, name: str) -> Iterator[Writer]:
        key, action = self._key(name), f"upload {name}"
        if any(item.key == key for item in self._list(key, action)):
            raise make_exists_error(f"{self.label}/{name}")
        interruption: Optional[BaseException] = None
        try:
            with self.explain(action), self.upload(key, is_manifest=False) as writer:
                try:
                    yield _Writer(self, action, writer)
                except BaseException as error:
                    interruption = error
                    raise
        except StoreError:
            # An exception of the caller is not an error of the store.
            if interruption is not None:
                raise interruption from None
            raise

    def _list(self, prefix: str, action: str) -> list[Item]:
        with self.explain(action):
            # A service can send pages without end.
            items = finish_in_time(lambda: list(islice(self.list_items(prefix), MAX_ENTRIES + 1)), LISTING_SECONDS)
            if len(items) > MAX_ENTRIES or not all(item.key.startswith(prefix) for item in items):
                raise InvalidResponseError(
                    f"Cannot {action} in {self.label}: the listing has more than {MAX_ENTRIES} objects, or objects "
                    "from another prefix. Request a snapshot by name."
                )
            return items

    def list_snapshots(self) -> list[StoredSnapshot]:
        items = {item.key[len(self.prefix) :]: item for item in self._list(self.prefix, "list the snapshots")}
        self.ignored_names = find_ignored_names(items)
        return sort_newest_first(
            describe_object(name, item.size, *has_neighbors(name, items))
            for name, item in items.items()
            if is_valid_name(name)
        )

    def look_up(self, name: str) -> StoredSnapshot:
        with self.explain(f"read {name}"):
            item = self.describe(self._key(name))[0]
        return describe_object(name, item.size, self.read_manifest(name) is not None)

    @contextmanager
    def reader(self, name: str) -> Iterator[Iterator[bytes]]:
        def read() -> Iterator[bytes]:
            with self.explain(f"read {name}"):
                yield from self.download(key)

        key = self._key(name)
        yield read()

    def checksum_matches(self, name: str, sha256: str) -> Optional[bool]:  # noqa: ARG002 - Store interface
        """Return None, so that the caller reads the copy back."""
        return None

    def check_protection(self, name: str) -> list[str]:
        key, retention = self.options.get(self.key_option), self.get_retention()
        if not key and not retention:
            return []
        with self.explain(f"read the properties of {name}"):
            found = self.describe(self._key(name))[1]
        # Google appends the version of the key.
        missing = [f"the key {key}"] if key and not f"{found.key}/".startswith(f"{key}/") else []
        if retention and not (
            str(found.lock_mode).lower() == retention[0].lower()
            and found.locked_until
            and found.locked_until > retention[1] - timedelta(hours=12)
        ):
            missing.append(f"the {retention[0].lower()} retention for {self.options['object_lock_days']} days")
        message = f"{self.label} has accepted {name}, but does not report {' or '.join(missing)}."
        if missing and self.options.get("on_missing_protection") != "warn":
            raise StoreError(
                f"{message} The copy is not used. Enable that feature, or set on_missing_protection: warn."
            )
        return [message] if missing else []

    def write_manifest(self, name: str, manifest: Mapping[str, Any]) -> None:
        key = self._key(name) + MANIFEST_SUFFIX
        with self.explain(f"write {name}{MANIFEST_SUFFIX}"), self.upload(key, is_manifest=True) as writer:
            writer.write((json.dumps(manifest, indent=2, sort_keys=True) + "\n").encode())

    def read_manifest(self, name: str) -> Optional[Manifest]:
        def read() -> bytes:
            data = b""
            for chunk in self.download(key):
                if len(data := data + chunk) > MAX_LENGTH:
                    break
            return data

        key = self._key(name) + MANIFEST_SUFFIX
        try:
            with self.explain(f"read {name}{MANIFEST_SUFFIX}"):
                content = finish_in_time(read, self.timeout)
        except StoreError as error:
            if getattr(error, "status", None) == 404:
                return None
            raise
        return parse_manifest(content, f"{self.label}/{name}{MANIFEST_SUFFIX}")

    def list_locks(self) -> list[str]:
        keys = (item.key for item in self._list(self.prefix + LOCK.partition("{")[0], "list the recovery locks"))
        return [key[len(self.prefix) : -len(MANIFEST_SUFFIX)] for key in keys if key.endswith(MANIFEST_SUFFIX)]

    def delete(self, name: str) -> None:
        for suffix in (MANIFEST_SUFFIX, ""):
            try:
                with self.explain(f"delete {name}{suffix}"):
                    self.remove(self._key(name) + suffix)
            except StoreError as error:
                if getattr(error, "status", None) != 404:
                    raise

    def clean(self, older_than: timedelta) -> list[str]:  # noqa: ARG002 - Store interface
        """Return nothing, because both services discard an unfinished upload after a week."""
        return []

    def warnings(self) -> list[str]:
        try:
            with self.explain("read the settings"):
                if self.get_retention() or self.is_protected():
                    return []
        except RefusedError:
            return [f"The credentials cannot read the settings of {self.label}. Check its retention policy yourself."]
        return [f"{self.label} reports no protection against deletion. Set object_lock_mode, or a retention policy."]

    def _key(self, name: str) -> str:
        check_name(name)
        return self.prefix + name


def configure_session(session: Any, options: Mapping[str, Any]) -> Any:
    """Return a `requests` session with the store's TLS and proxy options. The environment does not override them."""
    session.trust_env, session.max_redirects = False, 0
    session.verify = options.get("ca_cert") or find_system_trust_store()
    session.proxies = dict(options.get("proxies") or {})
    return session


def make_import_error(kind: str, packages: str, error: ImportError) -> StoreError:
    """Return the error for a missing optional package."""
    return StoreError(f"A store with {kind} needs a Python package: {error}. Install it: pip install {packages}")
