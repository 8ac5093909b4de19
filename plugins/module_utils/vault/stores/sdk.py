# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The errors, the limits and the retention that the SDKs of Google Cloud Storage and Azure have in common."""

from __future__ import annotations

import re
import time
from abc import abstractmethod
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from datetime import datetime, timedelta, timezone
from functools import partial
from itertools import islice
from typing import Any, NamedTuple, Optional, TypeVar

from ...base.errors import CustodesError, InvalidResponseError, RefusedError, StoreError
from ...base.hiding.redaction import Redactor
from ...net.deadline import finish_in_time
from ...net.tls import adapt_session, find_system_trust_store, prepare_ca_file
from ...report.model import Note, Remark
from .base import StoredSnapshot, describe_object, get_proxy_advice, get_retry_delay
from .filesystem import MAX_ENTRIES
from .objects import LOCK_PREFIX, group_date_folders
from .options import RETRIES
from .versions import LIST_ACTION, EarlierVersions, Layer, Version, VersionedStore, select_layers

LOCK_MODES = {"GOVERNANCE": "Unlocked", "COMPLIANCE": "Locked"}
"""The names of both services for the values of object_lock_mode."""
LISTING_SECONDS = 120.0
_Item = TypeVar("_Item")


class Properties(NamedTuple):
    """The size in bytes, the encryption key, the retention and the time that a service reports for an object."""

    size: int
    key: Optional[str]
    lock_mode: Optional[str]
    locked_until: Optional[datetime]
    stored_at: Optional[datetime] = None


class SdkStore(VersionedStore):
    """An object store whose abstract methods raise the exceptions of their SDK."""

    needs_optional_packages = True
    key_option = ""
    """Name of the option with the customer-managed key."""

    def __init__(self, options: Mapping[str, Any], location: str) -> None:
        super().__init__(options, location)
        self.retries, self.part_size = options.get("retries", RETRIES), options.get("part_size_mib", 8) * 2**20

    @abstractmethod
    def list_items(self, prefix: str, recursive: bool, after: str) -> Iterator[tuple[str, int]]:
        """Yield the key and the size of the objects with the prefix. See `list_sizes`."""

    @abstractmethod
    def iter_versions(self, prefix: str, recursive: bool, after: str) -> Iterator[tuple[str, Version]]:
        """Yield each version with its key, in any order, and `FOLDER` for each folder. See `list_sizes`."""

    @abstractmethod
    def describe(self, key: str) -> Properties:
        """Return the properties of an object."""

    @abstractmethod
    def set_retention(self, key: str, mode: str, until: datetime) -> None:
        """Set the retention of an existing object."""

    @abstractmethod
    def is_protected(self) -> bool:
        """Return whether the bucket or the container has a protection that the credentials cannot remove."""

    @abstractmethod
    def accepts_lock(self) -> bool:
        """Return whether the bucket or the container has the feature that object_lock_mode needs."""

    def read_location(self) -> str:
        """Return the region of the bucket, or "" if the service does not report it."""
        return ""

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
            advice = (
                " Check that the credentials have not expired, and their permissions." if status in (401, 403) else ""
            )
            if not status and "ConnectionPool(" in text:
                advice = " The connection failed. Check the network, and the options endpoint_url, ca_cert and proxies."
                advice += get_proxy_advice(self.options)
            kind = RefusedError if status in (401, 403) else StoreError
            failure = kind(
                f"Cannot {action} in {self.label}: {cause}{' '.join(text.split())[:300].rstrip('.')}.{advice}"
            )
            failure.__dict__.update({"status": status} if status else {})
            raise failure from None

    def get_retention(self, key: str = "") -> Optional[tuple[str, datetime]]:
        """Return the mode and the end of the retention for a new object, or None. A recovery must delete its lock."""
        if "object_lock_mode" not in self.options or key.startswith(self.prefix + LOCK_PREFIX):
            return None
        until = datetime.now(timezone.utc) + timedelta(days=self.options["object_lock_days"])
        return LOCK_MODES[self.options["object_lock_mode"]], until

    def is_missing(self, error: StoreError) -> bool:
        return getattr(error, "status", None) == 404

    def list_sizes(self, prefix: str, action: str, *, recursive: bool = False, after: str = "") -> dict[str, int]:
        return dict(self._collect(self.list_items(prefix, recursive, after), prefix, action))

    def list_originals(self, prefix: str, after: str) -> Layer:
        return {key: versions[-1] for key, versions in self._list_versions(prefix, after).items()}

    def open_earlier(self, since: datetime, start: str) -> list[Any]:
        after = self.prefix + start if start else ""
        # A recursive listing would include the archived log, which can have millions of versions.
        versions = self._list_versions(self.prefix, after)
        for folders in group_date_folders([self._name(key) for key in versions if key > after]):
            versions.update(self._list_versions(self.prefix + folders, after, recursive=True))
        wanted = {key: found for key, found in versions.items() if key > after}
        return [EarlierVersions(self, layer) for layer in select_layers(wanted, self.prefix, since)]

    def _list_versions(self, prefix: str, after: str, *, recursive: bool = False) -> dict[str, list[Version]]:
        """Return the versions of each key, newest first."""
        versions: dict[str, list[Version]] = {}
        for key, version in self._collect(self.iter_versions(prefix, recursive, after), prefix, LIST_ACTION):
            versions.setdefault(key, []).append(version)
        for found in versions.values():
            # Azure's times have whole seconds, but its IDs are exact times.
            found.sort(key=lambda one: (one.is_current, one.stored_at, one.id), reverse=True)
        return versions

    def _collect(self, listing: Iterator[tuple[str, _Item]], prefix: str, action: str) -> list[tuple[str, _Item]]:
        with self.explain(action):
            # A service can send pages without end.
            items = finish_in_time(lambda: list(islice(listing, MAX_ENTRIES + 1)), LISTING_SECONDS)
            if len(items) > MAX_ENTRIES or not all(key.startswith(prefix) for key, _item in items):
                raise InvalidResponseError(
                    f"Cannot {action} in {self.label}: the listing has more than {MAX_ENTRIES} objects, or objects "
                    "from another prefix. Request a snapshot by name."
                )
            return items

    def look_up(self, name: str) -> StoredSnapshot:
        with self.explain(f"read {name}"):
            found = self.describe(self._key(name, reading=True))
        return describe_object(name, found.size, self.read_manifest(name) is not None, stored_at=found.stored_at)

    def checksum_matches(self, name: str, sha256: str) -> Optional[bool]:  # noqa: ARG002 - Store interface
        """Return None, so that the caller reads the copy back."""
        return None

    def check_protection(self, name: str) -> list[Remark]:
        key, retention = self.options.get(self.key_option), self.get_retention()
        if not key and not retention:
            return []
        with self.explain(f"read the properties of {name}"):
            found = self.describe(self._key(name))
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
        return [Note(message)] if missing else []

    def extend_lock(self, name: str, until: datetime) -> None:
        if retention := self.get_retention():
            self._extend_with_manifest(name, partial(self._extend_lock, retention[0], until))

    def _extend_lock(self, mode: str, until: datetime, name: str) -> None:
        with self.explain(f"extend the lock of {name}"):
            found = self.describe(self.prefix + name)
            if found.locked_until and found.locked_until >= until:
                return
            # The backup's key may not change the mode of an existing retention.
            mode = str(found.lock_mode).capitalize() if found.locked_until else mode
            self.set_retention(self.prefix + name, mode, until)

    def clean(self, older_than: timedelta) -> list[str]:  # noqa: ARG002 - Store interface
        """Return nothing, because both services discard an unfinished upload after a week."""
        return []

    def list_weaknesses(self) -> list[str]:
        try:
            with self.explain("read the settings"):
                # The permission to set an unlocked retention usually includes its removal.
                if self.options.get("object_lock_mode") == "COMPLIANCE" or self.is_protected():
                    return []
        except RefusedError:
            return [f"The credentials cannot read the settings of {self.label}. Check its retention policy yourself."]
        problem = f"{self.label} reports no protection against deletion with the backup's own credentials."
        return [f"{problem} Set object_lock_mode to COMPLIANCE, or set a locked retention policy."]


def configure_session(session: Any, options: Mapping[str, Any]) -> Any:
    """Return a `requests` session with the store's TLS and proxy options. The environment does not override them.

    The session retries HTTP 429, because Azure's SDK does not, and Google's ignores Retry-After.
    """

    def send_with_retries(request: Any, **arguments: Any) -> Any:
        for attempt in range(options.get("retries", RETRIES)):
            if (response := send(request, **arguments)).status_code != 429:
                return response
            response.close()
            time.sleep(get_retry_delay(response.headers, attempt + 1))
        return send(request, **arguments)

    send, session.send = session.send, send_with_retries
    session.trust_env, session.max_redirects = False, 0
    adapt_session(session)
    session.verify = prepare_ca_file(options.get("ca_cert")) or find_system_trust_store()
    session.proxies = dict(options.get("proxies") or {})
    return session
