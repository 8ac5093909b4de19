# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Name the object that a stored entry belongs to. Sources: the storage paths in the source of both products."""

from __future__ import annotations

import re
from collections.abc import Mapping
from enum import Enum
from typing import NamedTuple

from .mounts import KV_TYPES, Mount

AUDIT = "sys/audit"


class Kind(Enum):
    """What an entry holds. An entry that no rule knows is an OBJECT, so that no comparison can overlook it."""

    OBJECT = "object"
    KV = "secret"
    POLICY = "policy"
    IDENTITY = "identity"
    KEY = "key"
    MOUNTS = "mounts"
    TOKEN = "token"  # noqa: S105 - the name of a kind
    LEASE = "lease"
    SECRET_ID = "secret ID"  # noqa: S105 - the name of a kind
    CERTIFICATE = "certificate"
    BOOKKEEPING = "bookkeeping"


class Place(NamedTuple):
    """An entry. `path` names its object as an operator would, and `name` is the entry's name below its `mount`."""

    kind: Kind
    path: str
    mount: Mount | None
    name: str


_Rule = tuple[str, Kind, str]
"""A pattern for the whole name, the kind, and the template of the object's path."""
_OUTSIDE_OF_MOUNTS: tuple[_Rule, ...] = (
    (r"sys/token/id/.*", Kind.TOKEN, "auth/token/"),
    (r"sys/token/roles/(.+)", Kind.POLICY, r"auth/token/roles/\1"),
    (r"sys/expire/id/(.+)/[^/]*", Kind.LEASE, r"\1"),
    (r"sys/policy/(.+)", Kind.POLICY, r"sys/policies/acl/\1"),
    (r"sys/password_policy/(.+)", Kind.POLICY, r"sys/policies/password/\1"),
    (r"sys/login-mfa/(.+)", Kind.OBJECT, r"identity/mfa/\1"),
    (r"core/(local-)?(mounts|auth)(/.*)?", Kind.MOUNTS, "sys/mounts"),
    (r"core/(local-)?audit", Kind.OBJECT, AUDIT),
    (r"core/namespaces/(.+)", Kind.OBJECT, r"sys/namespaces/\1"),
    (r"core/plugin-catalog/(.+)", Kind.OBJECT, r"sys/plugins/catalog/\1"),
    (r"sys/(token|expire|counters|billing|utilization|wal)/.*", Kind.BOOKKEEPING, ""),
    (r"(audit|auth|core|index|logical|namespaces|raftchunking|wal)/.*", Kind.BOOKKEEPING, ""),
)
_BY_TYPE: Mapping[str, tuple[_Rule, ...]] = {
    "cubbyhole": ((r".*", Kind.BOOKKEEPING, ""),),
    "identity": (
        (r"packer/.*", Kind.IDENTITY, ""),
        (r"oidc_tokens/named_keys/(.+)", Kind.IDENTITY, r"oidc/key/\1"),
        (r"oidc_tokens/roles/(.+)", Kind.IDENTITY, r"oidc/role/\1"),
        (r"oidc_provider/(.+)", Kind.IDENTITY, r"oidc/\1"),
        (r"oidc_tokens/config/?", Kind.IDENTITY, "oidc/config"),
        (r"oidc_tokens/public_keys/.*|casesensitivity", Kind.BOOKKEEPING, ""),
    ),
    "approle": (
        (r"secret_id(_local)?/.*", Kind.SECRET_ID, ""),
        (r"(accessor(_local)?|role_id)/.*", Kind.BOOKKEEPING, ""),
    ),
    "aws": ((r"config/version|whitelist/.*", Kind.BOOKKEEPING, ""),),
    "database": ((r"(static-)?role/(.+)", Kind.OBJECT, r"\1roles/\2"),),
    **dict.fromkeys(("ldap", "openldap"), ((r"(checkout|password)/.*|managed-users", Kind.BOOKKEEPING, ""),)),
    "pki": (
        (r"certs/(.+)", Kind.CERTIFICATE, r"cert/\1"),
        (r"role/(.+)", Kind.OBJECT, r"roles/\1"),
        (r"urls", Kind.OBJECT, "config/urls"),
        (r"config/((issuer|key)/.+)", Kind.KEY, r"\1"),
        (r"config/(issuers|keys)|revoked/.*", Kind.KEY, r"\g<0>"),
        (r"(acme|(unified-)?(crls?|delta-wal))(/.*)?|ca", Kind.BOOKKEEPING, ""),
        (r"config/(legacyMigrationBundleLog|ca_bundle|auto-tidy-last-run)", Kind.BOOKKEEPING, ""),
    ),
    "ssh": (
        (r"config/ca_p\w+_key", Kind.KEY, "config/ca"),
        (r"config/(issuer/.+)", Kind.KEY, r"\1"),
        (r"config/issuers", Kind.KEY, r"\g<0>"),
        (r"otp/.*|config/migrationLog", Kind.BOOKKEEPING, ""),
    ),
    "totp": ((r"key/(.+)", Kind.OBJECT, r"keys/\1"),),
    "transit": ((r"policy/(.+)", Kind.KEY, r"keys/\1"), (r"(archive|import)/.*", Kind.BOOKKEEPING, "")),
}
_IN_ANY_MOUNT: tuple[_Rule, ...] = (
    (r"salt|wal/.*", Kind.BOOKKEEPING, ""),
    (r"(user|group|cert)/(.+)", Kind.OBJECT, r"\1s/\2"),
)


def locate(name: str, mounts: Mapping[str, Mount]) -> Place:
    """Return the place of an entry. Its name is relative to its namespace, and `mounts` has each mount by its UUID."""
    _table, _slash, rest = name.partition("/")
    uuid, _slash, below = rest.partition("/")
    mount = mounts.get(uuid)
    if mount is None:
        return Place(*_apply(_OUTSIDE_OF_MOUNTS, name), None, name)
    if mount.type in KV_TYPES:
        return Place(Kind.KV, mount.path, mount, below)
    kind, path = _apply((*_BY_TYPE.get(mount.type, ()), *_IN_ANY_MOUNT), below)
    return Place(kind, mount.path + path, mount, below)


def _apply(rules: tuple[_Rule, ...], name: str) -> tuple[Kind, str]:
    for pattern, kind, template in rules:
        if match := re.fullmatch(pattern, name, re.DOTALL):
            return kind, template and match.expand(template)
    return Kind.OBJECT, name
