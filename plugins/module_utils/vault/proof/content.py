# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Describe all that a node holds, without its values, and compare two such descriptions."""

from __future__ import annotations

import hmac
import json
import os
from collections import Counter
from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple

from ...base.errors import VaultApiError, VaultError, VaultPermissionError
from ...vault_api.client import VaultClient
from ...vault_api.mounts.dead import Mount, is_dead
from ...vault_api.survey import Survey
from ..objects import secrets_objects as objects
from ..objects.secrets_compare import Selection, walk
from ..objects.secrets_objects import Cluster, Collection

SECRETS, POLICIES, ROLES, IDENTITIES = "secrets", "policies", "roles and keys", "identities"
_KINDS = {objects.KV1: SECRETS, objects.KV2: SECRETS, objects.POLICY: POLICIES}
_ROLES = {
    **dict.fromkeys(("database", "pki", "ssh", "auth/token", "auth/ns_token"), "roles/"),
    **dict.fromkeys(("transit", "totp"), "keys/"),
    **dict.fromkeys(("auth/approle", "auth/kubernetes", "auth/jwt", "auth/oidc"), "role/"),
    "auth/cert": "certs/",
    "auth/userpass": "users/",
}
"""The directories whose objects an upgrade, also to the other product, must leave as they are."""
_IDENTITIES = ("identity/entity/id/", "identity/group/id/")
_DIGEST_KEY = os.urandom(32)
"""A digest must not allow guessing the value, so it can be compared only within this process."""
_THREADS, _SURVEY_SECONDS = 4, 600

Fields = Mapping[str, bytes]
"""The digest of each field of an object."""


@dataclass
class Content:
    """The content of a node. Each path begins with its namespace.

    Attributes:
        items: the fields of each object, by its kind and its path.
        databases: the plugin of each database connection, by its path.
        unreadable: the paths that the node has refused.
    """

    mounts: list[Mount] = field(default_factory=list)
    dead: list[Mount] = field(default_factory=list)
    items: dict[tuple[str, str], Fields] = field(default_factory=dict)
    databases: dict[str, str] = field(default_factory=dict)
    unreadable: list[str] = field(default_factory=list)


class Tally(NamedTuple):
    """The objects of one kind under the present program, and the paths of those that the new one lacks or changes."""

    kind: str
    total: int
    different: list[str]


def iter_namespaces(client: VaultClient, prefix: str = "") -> Iterator[tuple[str, VaultClient]]:
    """Yield the path and a client of each namespace. Raises VaultError."""
    yield prefix, (own := VaultClient(replace(client.connection, namespace=prefix or None), client.token))
    try:
        names = Cluster(own).list_keys("sys/namespaces")
    except VaultApiError as error:
        # Vault's community edition has no namespaces. `read_mounts` reports a sealed one as unreadable.
        if error.status < 500 or (prefix and error.status == 503):
            return
        raise
    for name in names:
        yield from iter_namespaces(client, prefix + name)


def read_mounts(client: VaultClient) -> Content:
    """Return the mounts of all namespaces. Raises VaultError."""
    content, survey = Content(), Survey(client, _SURVEY_SECONDS)
    for prefix, own in iter_namespaces(client):
        try:
            tables = Cluster(own).read("sys/mounts") or {}, Cluster(own).read("sys/auth") or {}
        except VaultError:
            if not prefix:
                raise
            content.unreadable.append(prefix)
            continue
        for start, table in zip((prefix, f"{prefix}auth/"), tables):
            content.mounts += [{**mount, "path": start + path, "namespace": prefix} for path, mount in table.items()]
    content.dead = [mount for mount in content.mounts if is_dead(survey, mount)]
    return content


def read_content(client: VaultClient) -> Content:
    """Return the mounts and their objects. Raises VaultError."""
    content = read_mounts(client)
    dead = tuple(mount["path"] for mount in content.dead)
    for prefix, own in iter_namespaces(client):
        if prefix in content.unreadable:
            continue
        cluster = Cluster(own)
        for kind, collection in _list_collections(cluster):
            if not (prefix + collection.path).startswith(dead):
                _read_collection(cluster, kind, collection, prefix, content)
    root = Cluster(client)
    for path in (
        mount["path"] for mount in content.mounts if mount["type"] == "database" and mount not in content.dead
    ):
        for name in root.list_keys(f"{path}config"):
            content.databases[f"{path}config/{name}"] = (root.read(f"{path}config/{name}") or {})["plugin_name"]
    return content


def _list_collections(cluster: Cluster) -> Iterator[tuple[str, Collection]]:
    mounts = cluster.read_mounts()
    yield from ((_KINDS.get(one.kind, ROLES), one) for one in objects.list_collections(mounts))
    for key, mount in mounts.items():
        path = key.removeprefix("sys/").removeprefix("mounts/")
        if directory := _ROLES.get(f"auth/{mount['type']}" if key.startswith("sys/auth/") else mount["type"]):
            yield ROLES, Collection(objects.ROLE, f"{path}/{directory}")
    yield from ((IDENTITIES, Collection(objects.ROLE, path)) for path in _IDENTITIES)


def _read_collection(cluster: Cluster, kind: str, collection: Collection, prefix: str, content: Content) -> None:
    def read(name: str) -> Fields | None:
        try:
            return _read_fields(cluster, collection, name)
        except (VaultApiError, VaultPermissionError):
            return None

    entries = list(walk([(cluster, collection)], Selection(["*"]), collection.path))
    names = [entry for entry in entries if isinstance(entry, str)]
    content.unreadable += [prefix + entry.path for entry in entries if not isinstance(entry, str)]
    with ThreadPoolExecutor(_THREADS) as pool:
        for name, fields in zip(names, pool.map(read, names)):
            if fields is None:
                content.unreadable.append(prefix + collection.path + name)
            else:
                content.items[kind, prefix + collection.path + name] = fields


def _read_fields(cluster: Cluster, collection: Collection, name: str) -> Fields:
    if collection.kind == objects.KV2:
        # A deleted version has no data.
        return {"value": _digest((cluster.read(f"{collection.path}data/{name}") or {}).get("data"))}
    state = cluster.describe(collection, name) or {}
    if isinstance(state.get("keys"), dict):
        # The products describe the versions of a transit key differently.
        state["keys"] = sorted(state["keys"])
    return {key: _digest(value) for key, value in state.items()}


def _digest(value: Any) -> bytes:
    return hmac.digest(_DIGEST_KEY, json.dumps(value, sort_keys=True).encode(), "sha256")[:16]


def compare(old: Content, new: Content) -> list[Tally]:
    """Compare the objects outside of dead mounts. A version may add objects, and may add or drop fields."""
    dead = tuple(mount["path"] for mount in new.dead)
    totals = Counter(kind for kind, _path in old.items)
    tallies = {kind: Tally(kind, totals[kind], []) for kind in (SECRETS, POLICIES, ROLES, IDENTITIES)}
    for (kind, path), before in old.items.items():
        if not _is_same(before, new.items.get((kind, path))) and not path.startswith(dead):
            tallies[kind].different.append(path)
    return list(tallies.values())


def _is_same(before: Fields, after: Fields | None) -> bool:
    if after is None:
        return False
    common = after.keys() & before.keys()
    return all(after[name] == before[name] for name in common) if common else not before


def find_secret(client: VaultClient) -> str:
    """Read one secret, preferably outside of the mount of the canary. Return its mount, or "". Raises VaultError."""
    cluster = Cluster(client)
    collections = [one for one in objects.list_collections(cluster.read_mounts()) if _KINDS.get(one.kind) == SECRETS]
    for collection in sorted(collections, key=lambda one: one.path == "custodes/"):
        directory = "data/" if collection.kind == objects.KV2 else ""
        for name in walk([(cluster, collection)], Selection(["*"]), collection.path):
            if isinstance(name, str) and cluster.read(f"{collection.path}{directory}{name}"):
                return collection.path
    return ""
