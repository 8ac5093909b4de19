# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Tell lasting storage keys from those that expire by design. Only lasting keys count toward a mass deletion.

The mount table is encrypted, and in KV version 1, users choose the names. A name that they could choose therefore
expires only if the other names in its mount show the engine. Changing these rules changes the meaning of
``lasting_keys`` in the stored passports.

The removal of expiring keys is no loss, and a flood of them must not hide one. A KV version 1 mount that has only
folders named like cubbyholes counts as expiring. The events of the log judge each name alone, so they also omit KV
secrets with a name such as ``certs/SERIAL``.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Sequence
from enum import IntEnum, auto

from ...base.text import find_common_start

EXPIRING_PREFIXES = frozenset({"sys/expire", "sys/counters", "sys/token", "wal", "raftchunking"})
"""The items of ``key_counts`` in which all keys expire, except for the roles and the salt of tokens."""

_MAX_MOUNTS = 20_000
"""Limits the memory. All keys of further mounts count as lasting."""

_NAMESPACE = rb"(?:namespaces/[^/]+/)*"
_SERVER_FOLDERS = (
    rb"sys/(?:expire|counters)/",
    rb"sys/token/(?:id|accessor|parent)/",
    rb"core/(?:leader|login/lockedUsers)/",
    rb"(?:wal|raftchunking)/",
    # AppRole's secret IDs, and the lists that the AWS auth method tidies.
    rb"auth/[^/]+/(?:secret_id|accessor)(?:_local)?/",
    rb"auth/[^/]+/(?:whitelist/identity|blacklist/roletag)/",
)
_SERVER_KEY = re.compile(_NAMESPACE + b"(?:%b)" % b"|".join(_SERVER_FOLDERS))
_MOUNT = re.compile(_NAMESPACE + rb"logical/[^/]+/")


class _Engine(IntEnum):
    """The members are integers, whose hash is faster."""

    ANY = auto()
    CUBBYHOLE = auto()
    PKI = auto()
    SSH = auto()


_SERIAL = re.compile(rb"(?:[0-9a-f]{2}[-:]){7}")
_UUID = rb"[0-9a-f]{8}-[0-9a-f-]{27}"
_ENGINE_FOLDERS = {
    b"certs": (_Engine.PKI, _SERIAL),
    b"revoked": (_Engine.PKI, _SERIAL),
    b"delta-wal": (_Engine.PKI, _SERIAL),
    b"acme": (_Engine.PKI, re.compile(rb"account-thumbprints/|(?:accounts|validations)/" + _UUID)),
    b"otp": (_Engine.SSH, re.compile(rb"[0-9a-f]{64}$")),
    b"wal": (_Engine.ANY, re.compile(_UUID + b"$")),
    b"oidc_tokens": (_Engine.ANY, re.compile(b"public_keys/" + _UUID)),
}
"""The folders of a mount that have expiring keys, each with its engine and the form of the names in it."""
_CUBBYHOLE = re.compile(rb"(?=[^/]*[a-z])(?=[^/]*[A-Z])[0-9A-Za-z]{24}/")
"""The random folder of a token, which can also hold a wrapped response."""
_SALTED_CUBBYHOLE = re.compile(rb"[0-9a-f]{40}/")
"""The folder of a token with a chosen ID. It shows no engine, because a Git commit has the same form."""
_SIGNS = {b"config/legacyMigrationBundleLog": _Engine.PKI, b"crls/config": _Engine.PKI, b"salt": _Engine.SSH}
"""Keys that an engine writes before its first expiring one."""


def looks_expiring(key: bytes) -> bool:
    """Return whether a key has the name of an expiring one. This is for a reader who lacks the other keys."""
    if mount := _MOUNT.match(key):
        return _find_engine(key[mount.end() :]) is not None
    return bool(_SERVER_KEY.match(key))


def _find_engine(name: bytes) -> _Engine | None:
    """Return the engine in whose mounts a key with this name expires."""
    folder, _slash, rest = name.partition(b"/")
    if folder in _ENGINE_FOLDERS:
        engine, form = _ENGINE_FOLDERS[folder]
        return engine if form.match(rest) else None
    return _Engine.CUBBYHOLE if _CUBBYHOLE.match(name) else None


class _Mount:
    """A mount counts as a cubbyhole until it has another name, and as PKI or SSH from that engine's sign on."""

    def __init__(self) -> None:
        self.engines = {_Engine.ANY, _Engine.CUBBYHOLE}
        self._counts: Counter[_Engine | None] = Counter()

    def add(self, name: bytes, change: int) -> int:
        engine = _find_engine(name)
        self._counts[engine] += change
        lasting = 0 if engine in self.engines else change
        is_unexpected = _Engine.CUBBYHOLE in self.engines and engine is not _Engine.CUBBYHOLE
        if is_unexpected and not _SALTED_CUBBYHOLE.match(name):
            self.engines.remove(_Engine.CUBBYHOLE)
            lasting += self._counts[_Engine.CUBBYHOLE]
        shown = _SIGNS.get(name)
        if shown and shown not in self.engines:
            self.engines.add(shown)
            lasting -= self._counts[shown]
        return lasting


class LastingKeys:
    """Count the lasting keys of one cluster, in any order."""

    def __init__(self) -> None:
        self.count = 0
        self._mounts: dict[bytes, _Mount] = {}

    def add(self, key: bytes, change: int = 1) -> int:
        """Take a created key, or with -1 a deleted one. Return the change of `count`."""
        match = _MOUNT.match(key)
        if match is None:
            change = 0 if _SERVER_KEY.match(key) else change
        elif mount := self._open_mount(match[0]):
            change = mount.add(key[match.end() :], change)
        self.count += change
        return change

    def add_all(self, keys: Sequence[bytes]) -> None:
        """Take neighboring keys of a snapshot. It is sorted, so their common start usually decides for all."""
        if keys and self._are_alike(keys):
            self.add(keys[0], len(keys))
            return
        for key in keys:
            self.add(key)

    def _open_mount(self, folder: bytes) -> _Mount | None:
        if folder not in self._mounts and len(self._mounts) < _MAX_MOUNTS:
            self._mounts[folder] = _Mount()
        return self._mounts.get(folder)

    def _are_alike(self, keys: Sequence[bytes]) -> bool:
        start = find_common_start(keys) if keys else b""
        match = _MOUNT.match(start)
        if match is None:
            return bool(_SERVER_KEY.match(start))
        mount, name = self._mounts.get(match[0]), start[match.end() :]
        if mount is None or _Engine.CUBBYHOLE in mount.engines:
            return False
        folder, slash, _rest = name.partition(b"/")
        if slash and folder in _ENGINE_FOLDERS:
            _engine, form = _ENGINE_FOLDERS[folder]
            offset = match.end() + len(folder + slash)
            return all(form.match(key, offset) for key in keys)
        return not any(special.startswith(name) for special in (*_ENGINE_FOLDERS, *_SIGNS))
