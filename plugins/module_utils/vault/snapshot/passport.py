# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The passport of a snapshot: the metadata that can be read from it without a token, a key or a manifest.

The names of all storage entries, the seal configuration and the ID of the seal key are not encrypted (tested with
Vault 1.21, OpenBao 2.6 and 2.7). docs/reference/snapshot-manifest.md describes the fields.
"""

from __future__ import annotations

import hashlib
import re
from collections.abc import Mapping
from contextlib import suppress
from typing import Any, TypedDict

from ...base.untrusted import MAX_ITEMS, load_json, sanitize
from ...formats.protobuf import read_field
from ...vault_api.products import OPENBAO, VAULT
from .key_check import key_check_value
from .lease_tokens import LEASES

SCHEMA = {
    "seal_type": str,
    "shares": int,
    "threshold": int,
    "key_id": str,
    "newer_key_id": str,
    "key_generation": str,
    "key_check": str,
    "recovery_key_mark": str,
    "root_key_mark": str,
    "cluster_mark": str,
    "leader_mark": str,
    "audit_mark": str,
    "product": str,
    "nodes": [str],
    "versions": [str],
    "plugins": [str],
    "quotas": [str],
    "leases": {str: int},
    "sealed_namespaces": int,
    "lasting_keys": int,
}

SEAL, RECOVERY, STORED_KEYS = b"core/seal-config", b"core/recovery-config", b"core/hsm/barrier-unseal-keys"
KEYRING = b"core/keyring"
_SHAMIR_KEY, _RECOVERY_KEY = b"core/shamir-kek", b"core/recovery-key"
_WRAPPING_KEY = b"core/wrapping/jwtkey"
"""A cluster writes this entry once. It sorts after all other entries that describe the seal and the product."""
KEY_ENTRIES = frozenset({SEAL, RECOVERY, STORED_KEYS, KEYRING, _SHAMIR_KEY, _RECOVERY_KEY, _WRAPPING_KEY})
"""Entries whose values the passport or `keys.Keys` needs."""

LEADERS = b"core/leader/"
"""A leader writes an entry in this folder after its election, and again after a restore."""

AUDIT_TABLES = frozenset({b"core/audit", b"core/local-audit"})
"""The server writes these entries when an audit device is enabled or disabled."""

MAX_KEY_ENTRY_BYTES = 2**20
"""Larger entries are ignored. This is Vault's default limit."""

PREFIXES = frozenset({b"core", b"namespaces", b"sys/expire", b"sys/quotas"})
"""Prefixes of the entries whose names the passport needs."""

OTHER = "other"
_MAX_NAME_BYTES = 160
_LISTS = {b"core/versions/": "versions", b"core/plugin-catalog/": "plugins", b"sys/quotas/rate-limit/": "quotas"}
_NAMESPACE = re.compile(rb"(?:namespaces/[^/]+/)*")
_MOUNTS = b"core/mounts"
"""Vault keeps its mounts in this entry. OpenBao keeps each mount in an entry below it."""
_TOKEN_HASH = re.compile(rb"h[0-9a-f]{64}")


class Passport(TypedDict):
    """The fields of SCHEMA. Unknown values are empty or zero."""

    seal_type: str
    """Seal type."""
    shares: int
    """Number of unseal key shares (Shamir) or recovery key shares."""
    threshold: int
    """Number of key shares that are required."""
    key_id: str
    """ID of the auto-unseal key."""
    newer_key_id: str
    """The key with which the seal encrypts, if a rotation has made it differ from ``key_id``."""
    key_generation: str
    """Hash of the encrypted keys. The hash changes after a rekey or a change of the seal key, but not after ``operator
    rotate``.
    """
    key_check: str
    """(Internal) Value that the recovery uses to check whether the Shamir key shares are correct. It does not contain
    any key material.
    """
    recovery_key_mark: str
    """(Internal) Hash of the encrypted recovery key. It also changes with the seal key. ``escrow_of`` repeats it for
    the source of an escrow snapshot.
    """
    root_key_mark: str
    """(Internal) The same as ``recovery_key_mark``, for the root key."""
    cluster_mark: str
    """(Internal) Hash of an encrypted entry that is the same in all snapshots of a cluster."""
    leader_mark: str
    """(Internal) Hash of the leader's encrypted record, which changes after an election and after a restore."""
    audit_mark: str
    """(Internal) Hash of the encrypted tables of audit devices."""
    product: str
    """``Vault`` or ``OpenBao``, by the layout of the mount table. A snapshot of OpenBao 2.0 has Vault's layout, and
    needs a manifest.
    """
    nodes: list[str]
    """Raft ID and cluster address of each node."""
    versions: list[str]
    """All server versions that the cluster has run."""
    plugins: list[str]
    """Names of the external plugins."""
    quotas: list[str]
    """Names of the rate limit quotas."""
    leases: dict[str, int]
    """Number of leases by path. Token leases of all namespaces are grouped under ``auth/NAME``. If there are too many
    paths to list, ``other`` counts the leases of the remaining paths.
    """
    sealed_namespaces: int
    """Number of OpenBao namespaces with their own seal."""
    lasting_keys: int
    """Number of storage keys that do not expire by design. Like ``key_counts``, it is readable in an encrypted store.
    See docs/guides/backups.md#a-flagged-snapshot.
    """


class PassportCollector:
    """Collect the passport while a snapshot is read. The memory usage does not depend on the size of the snapshot."""

    def __init__(self) -> None:
        self.entries: dict[bytes, bytes] = {}
        self.lasting_keys = 0
        self._lists: dict[str, list[str]] = {name: [] for name in _LISTS.values()}
        self._leases: dict[bytes, int] = {}
        self._sealed_namespaces = 0
        self._present_key_id = ""
        self._leader_mark = ""
        self._audit_mark = ""
        self._products: set[str] = set()

    @property
    def has_keys(self) -> bool:
        """Whether the rest of the snapshot can add only leases, quotas and namespaces."""
        return _WRAPPING_KEY in self.entries

    def add_entry(self, key: bytes, value_field: bytes) -> None:
        """Take one of KEY_ENTRIES, AUDIT_TABLES or LEADERS. `value_field` is the protobuf message after the key."""
        if key.startswith(LEADERS):
            self._leader_mark = _mark(self._leader_mark.encode() + value_field)
        elif key in AUDIT_TABLES:
            self._audit_mark = _mark(self._audit_mark.encode() + value_field)
        else:
            self.entries[key] = value_field

    def add_nodes(self, configuration: object) -> None:
        """Keep the Raft configuration in meta.json."""
        servers = sanitize(configuration, {"Servers": [{"ID": str, "Address": str}]})["Servers"]
        self._lists["nodes"] = [describe_node(server["ID"], server["Address"]) for server in servers]

    def add_sealed_sums(self, blob: bytes) -> None:
        """Keep the ID of the key with which the seal encrypts today. `blob` is the file SHA256SUMS.sealed."""
        with suppress(LookupError, ValueError):
            self._present_key_id = read_field(blob, 5, 3).decode()

    def add_name(self, key: bytes) -> None:
        """Count an entry with one of PREFIXES."""
        match = _NAMESPACE.match(key)
        namespace = match[0] if match else b""
        name = key[len(namespace) :]
        if name.startswith(LEASES):
            self._count_lease(namespace, name[len(LEASES) :])
        elif namespace:
            self._sealed_namespaces += name == SEAL
        elif name == _MOUNTS:
            self._products.add(VAULT)
        elif name.startswith(_MOUNTS + b"/"):
            self._products.add(OPENBAO)
        else:
            for prefix, field in _LISTS.items():
                if name.startswith(prefix) and len(self._lists[field]) < MAX_ITEMS:
                    self._lists[field].append(name[len(prefix) :][:_MAX_NAME_BYTES].decode(errors="replace"))

    def _count_lease(self, namespace: bytes, lease_id: bytes) -> None:
        path, _slash, suffix = lease_id.rpartition(b"/")
        overflow, limit = b"auth/other", MAX_ITEMS // 4
        if path.startswith(b"auth/"):
            # Keep only the first two segments, because the rest of a login path can contain the user name.
            path = b"/".join(path.split(b"/")[:2])
        elif _TOKEN_HASH.match(suffix):
            # This lease belongs to a response-wrapping token, but has the wrapped request's path. Count it as a token.
            path = overflow
        else:
            path, overflow, limit = namespace + path, OTHER.encode(), MAX_ITEMS - 2
        if path not in self._leases and (len(self._leases) >= limit or len(path) > _MAX_NAME_BYTES):
            path = overflow
        self._leases[path] = self._leases.get(path, 0) + 1

    def finish(self) -> Passport:
        """Return the passport, with the fields of SCHEMA. Values that cannot be read are empty or zero."""
        entries = self.entries
        passport: dict[str, Any] = {**self._lists, "sealed_namespaces": self._sealed_namespaces}
        passport["lasting_keys"] = self.lasting_keys
        passport["leases"] = {path.decode(errors="replace"): count for path, count in self._leases.items()}
        with suppress(LookupError, TypeError, ValueError):
            passport["seal_type"] = load_json(read_field(entries[SEAL], 2))["type"]
            config = load_json(read_field(entries[SEAL if passport["seal_type"] == "shamir" else RECOVERY], 2))
            passport.update(threshold=config["secret_threshold"], shares=config.get("secret_shares"))
        with suppress(LookupError, ValueError):
            # The value is a BlobInfo of go-kms-wrapping: field 1 is the ciphertext, and field 5.3 is the key ID.
            if passport.get("seal_type") == "shamir":
                passport["key_check"] = key_check_value(read_field(entries[STORED_KEYS], 2, 1))
            else:
                passport["key_id"] = read_field(entries[STORED_KEYS], 2, 5, 3).decode()
        if passport.get("key_id") not in (None, self._present_key_id):
            passport["newer_key_id"] = self._present_key_id
        # If the cluster uses auto-unseal, a rekey changes only the recovery key. A new root key does not change the key
        # shares, so it does not start a new key generation.
        names = (STORED_KEYS, _SHAMIR_KEY) if passport.get("seal_type") == "shamir" else (_RECOVERY_KEY,)
        if keys := b"".join(entries.get(name, b"") for name in names) + passport.get("key_id", "").encode():
            passport["key_generation"] = _mark(keys)
        # An escrow snapshot keeps the recovery key of its source, although it has a key generation of its own.
        passport["recovery_key_mark"] = _mark(entries.get(_RECOVERY_KEY, b""))
        passport["root_key_mark"] = _mark(entries.get(STORED_KEYS, b""))
        passport["cluster_mark"] = _mark(entries.get(_WRAPPING_KEY, b""))
        passport["leader_mark"] = self._leader_mark
        passport["audit_mark"] = self._audit_mark
        if len(self._products) == 1:
            [passport["product"]] = self._products
        return get_passport({"passport": passport})


def _mark(ciphertext: bytes) -> str:
    return hashlib.sha256(ciphertext).hexdigest()[:16] if ciphertext else ""


def describe_node(node_id: str, address: str) -> str:
    """Return an item of the field ``nodes``."""
    return f"{node_id} {address}"[:_MAX_NAME_BYTES]


def get_passport(source: Mapping[str, object]) -> Passport:
    """Return the passport in a manifest or in the description of a snapshot. Unknown values are empty or zero."""
    passport: Passport = sanitize(source.get("passport"), SCHEMA)
    return passport


def describe_rotation(passport: Passport) -> str:
    """Return a note if the seal key was rotated, and the snapshot still needs the previous one. Otherwise ""."""
    if not passport["newer_key_id"]:
        return ""
    return (
        f"The {passport['seal_type']} seal encrypts with the key {passport['newer_key_id']}, but the root key is still "
        f"encrypted with {passport['key_id']}. No node unseals if that previous key has been retired."
    )


def secret_leases(passport: Passport) -> dict[str, int]:
    """Return the number of leases by path, without the leases of tokens."""
    return {path: count for path, count in passport["leases"].items() if not path.startswith("auth/")}


def is_root_lease_path(path: str) -> bool:
    """Return whether a lease path from a passport can be looked up in the root namespace."""
    return path not in ("", OTHER) and not path.startswith("namespaces/")
