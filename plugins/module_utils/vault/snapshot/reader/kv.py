# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The secrets of a KV mount in a snapshot. Source: types.proto and backend.go of vault-plugin-secrets-kv."""

from __future__ import annotations

import hashlib
import re
import time
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple, Union

from ....base.errors import UnknownFormatError
from ....base.untrusted import load_json
from ....formats.protobuf import Message, read_field
from .changes import Change
from .mounts import KvMount
from .storage import Storage, naming_format, parse_fields

RESTORE_MARK = "custodes_restore_unfinished"
"""A secret has this key in its custom metadata while a restore writes its versions."""
RECREATED = -2

_KEY, _VERSIONS, _CURRENT_VERSION = 1, 2, 3
_KEY_CREATED, _MAX_VERSIONS, _CAS_REQUIRED, _DELETE_VERSION_AFTER = 5, 7, 8, 9
"""The fields of KeyMetadata."""
_CREATED_TIME, _DELETION_TIME, _DESTROYED = 1, 2, 3
"""The fields of VersionMetadata."""
_DATA = 1
"""The field of Version."""
_UPGRADE_IS_DONE = 2
"""The field of UpgradeInfo."""
_OF_VERSION_2 = re.compile(r"[0-9a-f-]{36}/(versions/|metadata/|archive/|policy/|salt$|upgrading$|config$)")

Secrets = dict[str, Any]
"""The fields of each secret by its name in the mount. None stands for a secret that is listed, but has no value."""


class Version(NamedTuple):
    """A version of a secret. The numbers begin again after a deletion of the metadata, so they need the time."""

    number: int
    created: bytes


Mark = Union[Version, bytes, None]
"""Stands for the current value of a secret: the value itself in KV version 1, and None if there is none."""


def read_secrets(storage: Storage, mount: KvMount, is_wanted: Callable[[str], bool]) -> Secrets:
    """Return the current values, as the server would now. Raises SnapshotError and OSError."""
    with naming_format(f"a secret in {mount.path}"):
        if mount.is_versioned:
            return _read_versioned(storage, mount, is_wanted)
        return {
            name: load_json(storage.decrypt(entry, value), exact=True)
            for entry, value in storage.iter_below(mount.prefix)
            if is_wanted(name := entry.removeprefix(mount.prefix))
        }


def iter_names(storage: Storage, mount: KvMount) -> Iterator[str]:
    """Yield the name of each secret, also of deleted ones. Raises SnapshotError and OSError."""
    with naming_format(f"a secret in {mount.path}"):
        if mount.is_versioned:
            yield from (metadata.get_text(_KEY) for metadata in _iter_metadata(storage, mount))
        else:
            yield from (entry.removeprefix(mount.prefix) for entry, _value in storage.iter_below(mount.prefix))


def iter_values(storage: Storage, mount: KvMount) -> Iterator[tuple[str, str, Any]]:
    """Yield the entry, the name and the fields of each stored value. Only the newest version has a name.

    A deleted one counts, because it can be undeleted. Raises SnapshotError and OSError.
    """
    with naming_format(f"a secret in {mount.path}"):
        if not mount.is_versioned:
            for entry, value in storage.iter_below(mount.prefix):
                yield entry, entry.removeprefix(mount.prefix), parse_fields(storage.decrypt(entry, value))
            return
        versions = [(one.get_text(_KEY), one.get_number(_CURRENT_VERSION)) for one in _iter_metadata(storage, mount)]
        salt = _read_salt(storage, mount)
        names = {_name_version(salt, name, number): name for name, number in versions if number}
        for entry, value in storage.iter_below(f"{mount.prefix}versions/"):
            fields = parse_fields(read_field(storage.decrypt(entry, value), _DATA))
            yield entry, names.get(entry.removeprefix(mount.prefix), ""), fields


def parse_value(name: str, value: bytes) -> Any:
    """Return the fields in an entry, or None if it holds no secret. `name` is below the mount. Raises SnapshotError."""
    part = _OF_VERSION_2.match(name)
    with naming_format("a secret"):
        if part is None:
            return parse_fields(value)
        return parse_fields(read_field(value, _DATA)) if part[1] == "versions/" else None


def compare_secret(change: Change) -> tuple[str, Mark, Mark] | None:
    """Return the path of a secret whose current value has changed, and both marks. Raises SnapshotError."""
    entries = (change.old, change.new)
    sides = [_parse_mark(change.place.name, entry.read()) if entry else None for entry in entries]
    before, after = (side[1] if side else None for side in sides)
    if before == after:
        return None
    return change.place.path + next(side[0] for side in sides if side), before, after


def iter_lost(change: Change, *, has_key: bool) -> Iterator[tuple[str, int]]:
    """Yield the path of a secret with 0 if it has lost its value, and with each version that was deleted.

    A secret that had only metadata, and has lost that, comes with -1. One that was created again has RECREATED.
    Without a key, each change of KV version 2 may be a loss, and its path is "". Raises SnapshotError.
    """
    part = _OF_VERSION_2.match(change.place.name)
    if part is None and not change.new:
        yield change.place.path + change.place.name, 0
    if not (part and part[1] == "metadata/" and change.old):
        return
    if not has_key:
        yield "", 0
        return
    with naming_format("a secret"):
        values = [entry.read() if entry else b"" for entry in (change.old, change.new)]
        old, new = (Message(b"" if RESTORE_MARK.encode() in value else value) for value in values)
        path, versions = change.place.path + old.get_text(_KEY), _read_versions(new)
        if _find_live_version(old) and not _find_live_version(new):
            yield path, 0
        elif old.get_text(_KEY) and not (old.get_number(_CURRENT_VERSION) or new.get_text(_KEY)):
            yield path, -1
        elif _find_live_version(old) and [*old.list_bytes(_KEY_CREATED)] != [*new.list_bytes(_KEY_CREATED)]:
            yield path, RECREATED
        for number, version in _read_versions(old).items():
            later = versions.get(number)
            if later and _is_live(version) and not (_is_live(later) or later.get_number(_DESTROYED)):
                yield path, number


def compare_settings(change: Change) -> str:
    """Return the path of a mount's or a secret's settings if they have changed, or "". Raises SnapshotError."""
    part = _OF_VERSION_2.match(change.place.name)
    if not (change.new and part and part[1] in ("config", "metadata/")):
        return ""
    old, new = (entry.read() if entry else b"" for entry in (change.old, change.new))
    if part[1] == "config":
        return f"{change.place.path}config" if old != new else ""
    with naming_format("a secret"):
        before, after = Message(old), Message(new)
        return change.place.path + after.get_text(_KEY) if _list_settings(before) != _list_settings(after) else ""


def _list_settings(metadata: Message) -> tuple[int, int, bytes]:
    lifetime = b"".join(metadata.list_bytes(_DELETE_VERSION_AFTER))
    return metadata.get_number(_MAX_VERSIONS), metadata.get_number(_CAS_REQUIRED), lifetime


def _parse_mark(name: str, value: bytes) -> tuple[str, Mark] | None:
    """Return the secret that an entry stands for, and the mark of its current value."""
    part = _OF_VERSION_2.match(name)
    if part is None:
        return name, value
    with naming_format("a secret"):
        return (Message(value).get_text(_KEY), _find_live_version(Message(value))) if part[1] == "metadata/" else None


def _read_salt(storage: Storage, mount: KvMount) -> bytes:
    salt = storage.read(f"{mount.prefix}salt") or b""
    upgrade = storage.read(f"{mount.prefix}upgrading")
    if upgrade is not None and not Message(upgrade).get_number(_UPGRADE_IS_DONE):
        raise UnknownFormatError(f"the upgrade of {mount.path} to KV version 2 is not finished")
    return salt


def _iter_metadata(storage: Storage, mount: KvMount) -> Iterator[Message]:
    # The names of these entries are encrypted, but each value repeats its name.
    return (Message(storage.decrypt(*entry)) for entry in storage.iter_below(f"{mount.prefix}metadata/"))


def _read_versioned(storage: Storage, mount: KvMount, is_wanted: Callable[[str], bool]) -> Secrets:
    versions = {
        name: _find_live_version(metadata)
        for metadata in _iter_metadata(storage, mount)
        if is_wanted(name := metadata.get_text(_KEY))
    }
    salt = _read_salt(storage, mount)
    secrets: Secrets = dict.fromkeys(versions)
    numbers = {name: version.number for name, version in versions.items() if version}
    entries = {_name_version(salt, name, number): name for name, number in numbers.items()}
    for entry, name in sorted(entries.items()):
        value = storage.read(mount.prefix + entry)
        if value is None:
            raise UnknownFormatError(f"version {numbers[name]} of {mount.path}{name} is not at its usual place")
        secrets[name] = load_json(Message(value).get_text(_DATA), exact=True)
    return secrets


def _name_version(salt: bytes, name: str, number: int) -> str:
    digest = hashlib.sha256(salt + f"{name}|{number}".encode()).hexdigest()
    return f"versions/{digest[:3]}/{digest[3:]}"


def _find_live_version(metadata: Message) -> Version | None:
    """Return the current version, or None if it is deleted, destroyed or expired, or if there is only metadata."""
    number = metadata.get_number(_CURRENT_VERSION)
    version = _read_versions(metadata).get(number)
    return Version(number, b"".join(version.list_bytes(_CREATED_TIME))) if version and _is_live(version) else None


def _read_versions(metadata: Message) -> dict[int, Message]:
    # Each item of a map is a message with a key and a value.
    items = map(Message, metadata.list_bytes(_VERSIONS))
    return {item.get_number(1): Message(b"".join(item.list_bytes(2))) for item in items}


def _is_live(version: Message) -> bool:
    deletions = map(Message, version.list_bytes(_DELETION_TIME))
    is_deleted = any(one.get_number(1) + one.get_number(2) / 1e9 < time.time() for one in deletions)
    return not (is_deleted or version.get_number(_DESTROYED))
