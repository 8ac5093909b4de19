# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The secrets that could be read in the period, and that are still current under any path.

Values are compared, and not paths, because a rollback, a copy or the change of another field keeps a stolen value.
Only their hashes stay in memory. Python keys those anew for each process, and nothing stores them.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any, NamedTuple
from urllib.parse import unquote

from ...base.untrusted import load_object_at
from ...vault_api.cli import format_command
from ...vault_api.own_objects import CANARY
from ..objects.engines.hidden import is_named_as_secret, iter_leaves
from ..snapshot.reader.objects import Fields
from ..snapshot.reader.places import AUDIT, Kind, Place
from .rows import Part, Row

_MAX_DEPTH = 32
_IN_URL = r"://[^:/@\s]{0,200}:([^\s/]{1,500})@"
_ASSIGNED = r"""(?:pass(?:word)?|pwd|secret|token|key) ?[=:] ?["']?([^\s;&"']+)"""
_EMBEDDED = re.compile(f"(?i){_IN_URL}|{_ASSIGNED}")
_KEY_PARTS = ("key", "ec_d", "rsa_key", "hmac_key")
FIRST_VERSION = "min_decryption_version"
_REWRAP = "REWRAP its ciphertexts after the first command, because the second one makes the old ones unreadable"


class _Value(NamedTuple):
    """`is_readable` means that the API returns it."""

    field: str
    value: object
    is_readable: bool


class Values:
    """Collects the values of the period and the current ones. With `has_keys`, each stored value could be read."""

    def __init__(self, *, has_keys: bool) -> None:
        self._has_keys = has_keys
        self._stolen: set[int] = set()
        self._current: list[tuple[str, tuple[str, ...], tuple[int, ...], tuple[str, ...]]] = []
        self._names: dict[tuple[str, ...], tuple[str, ...]] = {}

    @staticmethod
    def covers(place: Place) -> bool:
        """Return whether an entry outside of KV can hold a secret."""
        if place.kind is Kind.IDENTITY:
            return not place.name.startswith("packer/")
        is_library_password = place.kind is Kind.BOOKKEEPING and place.mount and place.name.startswith("password/")
        is_object = place.kind in (Kind.OBJECT, Kind.KEY) and not place.name.startswith("revoked/")
        return bool(is_library_password) or (is_object and place.path != AUDIT)

    def add_secret(self, path: str, fields: Any, *, is_old: bool) -> None:
        """Add a version of a KV secret. Only a current one has a `path`. `is_old` if it existed in the period."""
        hashes = [(name, hash(part)) for key, value in (fields or {}).items() for name, part in _split(key, value)]
        if is_old:
            self._stolen.update(one for _name, one in hashes)
        if hashes and path and path != CANARY:
            self._add_current(path, hashes, ())

    def add_object(self, place: Place, fields: Fields, *, is_current: bool, is_old: bool) -> None:
        """Add an entry that `covers` accepts. Its hidden password can also be the value of a KV secret."""
        values = list(_iter_values(place, fields))
        hashes = [(one.field, hash(part), one.is_readable) for one in values for part in _list_parts(str(one.value))]
        if is_old:
            self._stolen.update(one for _name, one, is_readable in hashes if is_readable or self._has_keys)
        if is_current and hashes:
            self._add_current(get_path(place), [one[:2] for one in hashes], _list_commands(place, fields))

    def has_lost_secret(self, place: Place, before: Fields, end: Fields | None) -> bool:
        """Return whether a change has taken a secret that could be read from an entry that `covers` accepts."""
        old = list(_iter_values(place, before))
        if "latest_version" in before:
            # An administrator can make any transit key exportable first.
            return not {one.value for one in old} <= {one.value for one in _iter_values(place, end or {})}
        # A changed password has its row as access, unless Vault has rotated it. It rotates only its current account.
        accounts = [(fields.get("static_account") or {}).get("username") for fields in (before, end or {})]
        is_gone = end is None or accounts[0] != accounts[1]
        return is_gone and any(one.is_readable or self._has_keys for one in old)

    def _add_current(self, path: str, hashes: list[tuple[str, int]], commands: tuple[str, ...]) -> None:
        names, values = zip(*hashes)
        # Most secrets have the same names of fields.
        self._current.append((path, self._names.setdefault(names, names), values, commands))

    def count_changed(self) -> int:
        """Return the number of the values of the period that no current secret has."""
        return len(self._stolen.difference(*(hashes for _path, _names, hashes, _commands in self._current)))

    def iter_rows(self) -> Iterator[Row]:
        """Yield a row for each current secret with a value of the period."""
        for path, names, hashes, commands in self._current:
            if fields := tuple(dict.fromkeys(name for name, one in zip(names, hashes) if one in self._stolen)):
                text = _REWRAP if any(FIRST_VERSION in command for command in commands) else ""
                yield Row(Part.SECRETS, path, text, commands, fields=self._names.setdefault(fields, fields))


def _split(name: str, value: object, depth: int = 0) -> Iterator[tuple[str, str]]:
    """Yield each text in a value with the name of its field, also from lists, and from JSON in a text."""
    if isinstance(value, str) and value.lstrip().startswith("{"):
        value = load_object_at(value.lstrip(), 0) or value
    if depth < _MAX_DEPTH and isinstance(value, (dict, list)):
        for key, item in value.items() if isinstance(value, dict) else (("", one) for one in value):
            yield from _split(f"{name}.{key}" if key else name, item, depth + 1)
    elif value and value is not True:
        yield from ((name, part) for part in _list_parts(str(value)))


def _list_parts(text: str) -> list[str]:
    """Return a text, and the passwords in it if it is a URL, a connection string or a file of settings."""
    embedded = _EMBEDDED.findall(text) if ":" in text or "=" in text else ()
    return [text.strip(), *(unquote(in_url) or assigned for in_url, assigned in embedded)]


def get_path(place: Place) -> str:
    """Return the path of an entry's row."""
    is_bookkeeping = place.kind is Kind.BOOKKEEPING
    return place.path + place.name if is_bookkeeping else place.path


def _iter_values(place: Place, fields: Fields) -> Iterator[_Value]:
    mount_type = place.mount.type if place.mount else ""
    if mount_type == "transit" and place.kind is Kind.KEY:
        is_exportable = bool(fields.get("exportable") or fields.get("allow_plaintext_backup"))
        for number, key in (fields.get("keys") or {}).items():
            if int(number) >= fields.get(FIRST_VERSION, 0):
                yield _Value(f"version {number}", repr([key.get(part) for part in _KEY_PARTS]), is_exportable)
    elif mount_type == "identity":
        if fields.get("client_secret"):
            yield _Value("client_secret", fields["client_secret"], is_readable=True)
        for name in ("signing_key", "next_signing_key"):
            if fields.get(name):
                yield _Value(name, fields[name].get("kid"), is_readable=False)
    elif mount_type == "approle":
        if fields.get("bind_secret_id") is False:
            yield _Value("role_id", fields.get("role_id"), is_readable=True)
    else:
        # The API returns the password of a static role, and that of an account in a library.
        is_readable = "static_account" in fields or place.kind is Kind.BOOKKEEPING
        leaves = ((leaf, value) for leaf, value in iter_leaves(fields) if value and is_named_as_secret(leaf, value))
        yield from (_Value(leaf[-1], value, is_readable) for leaf, value in leaves)


def _list_commands(place: Place, fields: Fields) -> tuple[str, ...]:
    """Return the commands with which Vault itself changes a secret."""
    # The name of a static role for LDAP can have slashes.
    mount, name = place.mount, place.name.partition("/")[2]
    if mount is None:
        return ()
    if "static_account" in fields:
        return (format_command("write -f", f"{mount.path}rotate-role/{name}"),)
    if "latest_version" in fields:
        first_new = {FIRST_VERSION: str(fields["latest_version"] + 1)}
        rotation = format_command("write -f", f"{place.path}/rotate")
        return rotation, format_command("write", f"{place.path}/config", fields=first_new)
    if "signing_key" in fields:
        return (format_command("write", f"{place.path}/rotate", fields={"verification_ttl": "1s"}),) * 2
    return ()
