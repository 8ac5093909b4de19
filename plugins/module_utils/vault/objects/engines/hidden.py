# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the secrets that no read returns in the entry of a setting or a role, and decide which ones it gets."""

from __future__ import annotations

import copy
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any, NamedTuple

from ..secrets_objects import State

Leaf = tuple[str, ...]
"""The keys on the way to a value in an entry, or in the body of a request."""

_SECRET = re.compile(r".*(pass|password|secret|jwt|key|token|credentials|hash)")
_PUBLIC = re.compile(r"public|accesskey|hmackey|^last")
_ACCOUNT = re.compile(r"binddn|user(name)?|accesskey|.*(client|tenant|role)id|tlscertificate|algorithm|digits|period")
"""The fields that say whose secret it is, or how a TOTP key makes codes. Old ones with a new secret would not work."""
_BOOKKEEPING = re.compile(r"(last|next).*|.*version|hmackey|roleid|rotationid|name|issuer|verifyconnection")
"""The server sets these itself. A read-back judges those of them that a read returns."""
_DEPRECATED = re.compile(r"policies|((explicit)?max)?ttl|period|numuses|boundcidr(s|list.*)")
"""A write of a field that starts with ``token_`` empties its deprecated twin."""
_SUFFIX = re.compile(r"raw$")
_PASSWORD_IN_URL = re.compile(r"[^@]*://[^:/@]*:(.*)@[^@]*")


class Side(NamedTuple):
    """An object: its stored entry, and the response to a read."""

    entry: Mapping[str, Any]
    shown: Mapping[str, Any]


class Secret(NamedTuple):
    """A hidden value, and its place in the body of a request."""

    field: Leaf
    value: str


def list_secret_fields(fields: frozenset[str], shown: Mapping[str, Any]) -> list[str]:
    """Return the fields that may hold a secret, judged by their names, for an object whose entry is not known."""
    unread = {field for field in fields - shown.keys() if _SECRET.fullmatch(_squash(field))}
    # The description of a database connection lacks the fields of its plugin.
    return sorted(unread | {"password"} if "connection_details" in shown else unread)


def find_secrets(side: Side, fields: frozenset[str]) -> dict[Leaf, Secret]:
    """Return each stored text that a read omits or masks, if a write accepts it or its name suggests a secret."""
    shown = set(map(_squash, side.shown))
    writable = {_squash(field): field for field in fields}
    secrets: dict[Leaf, Secret] = {}
    for leaf, value in iter_leaves(side.entry):
        if not value or not isinstance(value, str) or is_bookkeeping(leaf, side.entry):
            continue
        name = _SUFFIX.sub("", _squash(leaf[-1]))
        parent = side.shown.get(leaf[0])
        if len(leaf) == 2 and isinstance(parent, dict):
            if parent.get(leaf[1]) != value:
                secrets[leaf] = Secret(leaf, value)
        elif name not in shown and (name in writable or _SECRET.fullmatch(name)):
            secrets[leaf] = Secret((writable.get(name, leaf[-1]),), value)
    return secrets


@dataclass(frozen=True, repr=False)
class Intent:
    """An object as a restore leaves it.

    Attributes:
        shown: what a read returns.
        leaves: what its entry holds.
        secrets: the hidden ones among those.
        verdicts: what happens to each secret, as a part of a sentence.
        keeps_live: a live secret differs from the snapshot's, and stays.
    """

    shown: State
    leaves: Mapping[Leaf, Any]
    secrets: Mapping[Leaf, Secret]
    verdicts: list[str]
    keeps_live: bool

    def list_deviations(self, entry: Mapping[str, Any]) -> list[str]:
        """Return the fields in which an entry lacks the intended value. A later version may add fields."""
        actual = dict(iter_leaves(entry))
        differing = [leaf for leaf, value in self.leaves.items() if normalize(value) != normalize(actual.get(leaf))]
        names = (self.secrets[leaf].field[-1] if leaf in self.secrets else leaf[-1] for leaf in differing)
        return sorted(set(names))


def decide(old: Side, live: Side | None, fields: frozenset[str], *, replaces: bool) -> Intent:
    """Return the snapshot's object. If a live secret differs, it has the live credential instead, unless it `replaces`.

    After a rotation by the server, only the live cluster has the valid secret. The secrets and the account of an object
    are one credential, so they all come from the same side.
    """
    old_secrets, live_secrets = find_secrets(old, fields), find_secrets(live, fields) if live else {}
    differing = [leaf for leaf, secret in live_secrets.items() if not _is_same(secret, old_secrets.get(leaf))]
    keeps_live = bool(differing) and not replaces
    verdicts = []
    for leaf, secret in {**old_secrets, **live_secrets}.items():
        if leaf in differing:
            verdict = "differs, and stays" if keeps_live else "differs, and is REPLACED"
        else:
            verdict = "is the same" if leaf in live_secrets else "stays unset" if keeps_live else "returns"
        verdicts.append(f"{secret.field[-1]} {verdict}")
    leaves = {leaf: value for leaf, value in iter_leaves(old.entry) if _is_judged(leaf, value, old)}
    if live is None or not keeps_live:
        # An empty value removes a secret that only the live object has.
        secrets = {**{leaf: Secret(one.field, "") for leaf, one in live_secrets.items()}, **old_secrets}
        values = {leaf: secret.value for leaf, secret in secrets.items()}
        return Intent(dict(old.shown), {**leaves, **values}, secrets, verdicts, keeps_live=False)

    def is_credential(leaf: Leaf) -> bool:
        return leaf in old_secrets or leaf in live_secrets or bool(_ACCOUNT.fullmatch(_squash(leaf[-1])))

    leaves = {leaf: value for leaf, value in leaves.items() if not is_credential(leaf)}
    leaves.update({leaf: value for leaf, value in iter_leaves(live.entry) if is_credential(leaf)})
    shown = copy.deepcopy(dict(old.shown))
    for leaf, _value in iter_leaves(old.shown):
        if is_credential(leaf):
            del get_parent(shown, leaf)[leaf[-1]]
    for leaf, value in iter_leaves(live.shown):
        if is_credential(leaf):
            get_parent(shown, leaf)[leaf[-1]] = value
    return Intent(shown, leaves, live_secrets, verdicts, keeps_live=True)


def get_parent(fields: dict[str, Any], leaf: Leaf) -> dict[str, Any]:
    """Return the dictionary that holds a leaf. This creates the missing ones."""
    for key in leaf[:-1]:
        fields[key] = fields.get(key) or {}
        fields = fields[key]
    return fields


def _is_same(live: Secret, old: Secret | None) -> bool:
    """Of a URL, only the password is hidden."""
    return old is not None and _PASSWORD_IN_URL.sub(r"\1", old.value) == _PASSWORD_IN_URL.sub(r"\1", live.value)


def _is_judged(leaf: Leaf, value: object, side: Side) -> bool:
    """For a field that is not set, a read returns the default, and a write then stores that."""
    is_default = value is None and leaf[-1] in side.shown
    return not (is_default or is_bookkeeping(leaf, side.entry))


def is_named_as_secret(leaf: Leaf, value: object) -> bool:
    """Return whether a value is a secret, as far as an entry shows that without a read."""
    name = _SUFFIX.sub("", _squash(leaf[-1]))
    is_secret = _SECRET.fullmatch(name) and not _PUBLIC.search(name)
    return isinstance(value, str) and bool(
        is_secret or (name.endswith("url") and re.search("://[^/{]*:[^/{]*@", value))
    )


def is_bookkeeping(leaf: Leaf, entry: Mapping[str, Any]) -> bool:
    """Return whether the server sets a value itself."""
    name = _squash(leaf[-1])
    if leaf[0] == "static_account":
        # The server rotates the credential of a static role itself, and no write sets it.
        return bool(_SECRET.fullmatch(name) or _BOOKKEEPING.fullmatch(name))
    return bool(_BOOKKEEPING.fullmatch(name) or ("token_type" in entry and _DEPRECATED.fullmatch(name)))


def iter_leaves(fields: Mapping[str, Any], above: Leaf = ()) -> Iterator[tuple[Leaf, Any]]:
    """Yield each value that is not a dictionary, with the keys on its way."""
    for key, value in fields.items():
        if isinstance(value, dict):
            yield from iter_leaves(value, (*above, key))
        else:
            yield (*above, key), value


def normalize(value: object) -> object:
    """Return a value for a comparison. A missing one equals an empty one, and the server sorts some lists."""
    return (sorted(value, key=repr) if isinstance(value, list) else value) or None


def _squash(name: str) -> str:
    """An entry has ClientTLSKey for the field client_tls_key."""
    return name.replace("_", "").lower()
