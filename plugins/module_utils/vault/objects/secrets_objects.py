# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the objects of a cluster, and describe them without their secret values. Source: Vault's API documentation."""

from __future__ import annotations

import hashlib
import hmac
import json
import os
import re
import threading
import time
from collections.abc import Mapping
from typing import Any, NamedTuple, Optional

from ...base.errors import VaultApiError, VaultConfigError
from ...base.times import parse_time
from ...base.untrusted import DataError, check_types, dump_exact_json
from ...vault_api.client import VaultClient
from ...vault_api.fast_reads import FastReader
from ...vault_api.listing import Entries, list_entries
from ...vault_api.responses import invalid_response_error
from ..snapshot.reader.kv import RESTORE_MARK
from . import description
from .description import Description

KV1, KV2, POLICY, ROLE, PKI_ROLE, ISSUER, MOUNT = "kv1", "kv2", "policy", "role", "pki_role", "issuer", "mount"
SSH_ROLE, AUTH = "ssh_role", "auth"
SETTING, ROLE_SETTING = "setting", "role_setting"
SETTINGS = (SETTING, ROLE_SETTING)
"""A setting is a single object. The second kind names roles, and so returns after them."""
PLANNED = "planned"
"""Stands for the UUID of a mount that the restore will enable."""
CUSTOM = "custom_metadata"
UNFINISHED = "unfinished"
"""The state of a KV secret that has RESTORE_MARK in its custom metadata."""

_BUILT_IN = ("system", "identity", "cubbyhole", "agent_registry")
_MOUNT_FIELDS = ("type", "description", "config", "options", "local", "seal_wrap")
_OLD_NAMES = ("policies", "ttl", "max_ttl", "explicit_max_ttl", "period", "num_uses", "bound_cidrs", "bound_cidr_list")
"""Deprecated role parameters of an auth method, which repeat those that start with ``token_``."""
_NOT_A_SETTING = re.compile(r"status|verify_connection|(last|next)_\w*rotation\w*|password_last_set")
"""Fields that show the state of an outside system, or only apply to a write."""
_METADATA = {"current_version": int, "versions": {str: dict}, "updated_time": str}
_KV_DEFAULTS: dict[str, Any] = {
    "max_versions": 0,
    "cas_required": False,
    "metadata_cas_required": False,
    "delete_version_after": "0s",
    CUSTOM: {},
}
_PROCESS_KEY = os.urandom(32)

State = dict[str, Any]


class Digests:
    """The digest of a secret must not allow guessing the value, so its key is never stored with it."""

    run_key = b""
    """The key of one run of the playbook. Without it, digests can be compared only within this process."""

    @classmethod
    def compute(cls, data: Mapping[str, Any]) -> str:
        """Return the digest of a secret's fields."""
        return hmac.digest(cls.run_key or _PROCESS_KEY, dump_exact_json(data).encode(), "sha256").hex()


class Collection(NamedTuple):
    """The objects of one kind in one mount.

    Attributes:
        path: the prefix of the objects' paths, as an operator writes them, such as ``secret/`` or ``auth/jwt/role/``.
        uuid: the ID of the mount, which stays the same if the mount is moved.
        type: the type of the mount.
        directory: the part of `path` below the mount, such as ``role/``. For a setting, it has no final slash.
    """

    kind: str
    path: str
    uuid: str = ""
    type: str = ""
    directory: str = ""

    @property
    def mount_path(self) -> str:
        """The path of the mount."""
        return self.path.removesuffix(self.directory)

    @property
    def is_auth(self) -> bool:
        """Whether the mount is an auth method."""
        return self.path.startswith("auth/")

    def locate(self, kind: str, directory: str) -> Collection:
        """Return a collection in the same mount."""
        return self._replace(kind=kind, path=self.mount_path + directory, directory=directory)

    def get_api_path(self, name: str) -> str:
        """Return the path at which the API lists a directory or describes an object."""
        if self.kind == ISSUER and not name:
            return f"{self.path[:-1]}s"
        return f"{self.path}metadata/{name}" if self.kind == KV2 else self.path + name


POLICIES = Collection(POLICY, "sys/policies/acl/")


def describe_mount(key: str, mount: State) -> Collection:
    """Return a mount from `Cluster.read_mounts`. Its kind is AUTH, KV1, KV2, or else its type."""
    if key.startswith("sys/auth/"):
        kind = AUTH
    elif mount["type"] in ("kv", "generic"):
        kind = KV2 if (mount["options"] or {}).get("version") == "2" else KV1
    else:
        kind = mount["type"]
    path = key.removeprefix("sys/") if kind == AUTH else key.removeprefix("sys/mounts/")
    return Collection(kind, f"{path}/", mount["uuid"], mount["type"])


def list_mounts(mounts: Mapping[str, State]) -> list[Collection]:
    """Return the secrets engines and the auth methods in the result of `Cluster.read_mounts`."""
    found = [describe_mount(key, mount) for key, mount in sorted(mounts.items())]
    return [mount for mount in found if mount.type.removeprefix("ns_") not in _BUILT_IN]


def list_collections(mounts: Mapping[str, State]) -> list[Collection]:
    """Return the collections that have their own code: policies, KV secrets and issuers."""
    collections = [POLICIES]
    for mount in list_mounts(mounts):
        if mount.kind in (KV1, KV2):
            collections.append(mount)
        elif mount.kind == "pki":
            collections.append(mount.locate(ISSUER, "issuer/"))
    return collections


def list_described(mount: Collection, found: Description) -> list[Collection]:
    """Return the settings and the directories of a mount."""
    settings = [mount.locate(ROLE_SETTING if found.names_roles(path) else SETTING, path) for path in found.settings]
    kinds = {"roles/": {"pki": PKI_ROLE, "ssh": SSH_ROLE}.get(mount.kind, ROLE)}
    return [*settings, *(mount.locate(kinds.get(path, ROLE), path) for path in found.directories)]


class Cluster:
    """A cluster or a restored node, for any number of threads. Every method raises VaultError.

    Args:
        client: a client with a token. Each thread gets its own copy.
        rate: maximum number of requests per second, or 0.
        taken_at: for a snapshot, its Unix time. A version that has expired since then counts as live.
    """

    def __init__(self, client: VaultClient, rate: float = 0, taken_at: float = 0) -> None:
        self._client, self._local, self._taken_at = client, threading.local(), taken_at
        self.url = client.connection.url
        self._descriptions: dict[str, Description] = {}
        self._interval, self._next, self._lock = 1 / rate if rate else 0, 0.0, threading.Lock()

    def _get_client(self) -> VaultClient:
        if self._interval:
            with self._lock:
                turn = self._next = max(self._next + self._interval, time.monotonic())
            time.sleep(max(0, turn - time.monotonic()))
        if not hasattr(self._local, "client"):
            self._local.client = VaultClient(self._client.connection, self._client.token)
            self._local.reader = FastReader(self._local.client)
        client: VaultClient = self._local.client
        return client

    def read(self, path: str, query: str = "", schema: Any = dict) -> Optional[dict[str, Any]]:
        """Return the ``data`` at a path, or None if there is none. For `schema` see `check_types`."""
        try:
            client = self._get_client()
            response = self._local.reader.get(path, query) or client.request(
                "GET", path, params=query.lstrip("?"), exact=True
            )
            data = response.get("data")
            check_types(data, schema)
        except DataError as error:
            raise invalid_response_error("GET", path, self._client.connection.url, error) from error
        except VaultApiError as error:
            if error.status == 404 and not error.errors:
                return None
            raise
        return dict(data or {})

    def list_keys(self, path: str) -> Entries:
        """Return the entries below a path."""
        return list_entries(lambda name, query: self.read(name, f"?{query}"), path, self._client.connection.url)

    def write(self, path: str, body: Mapping[str, Any]) -> dict[str, Any]:
        """Send a POST request, and return the ``data`` of the response."""
        data, headers = dump_exact_json(body).encode(), {"Content-Type": "application/json"}
        return dict(self._get_client().request("POST", path, data=data, headers=headers).get("data") or {})

    def read_mounts(self) -> dict[str, State]:
        """Return the UUID and the settings of each mount, by a path such as ``sys/mounts/secret``."""
        return {
            f"{table}/{path.rstrip('/')}": {"uuid": mount.get("uuid"), **{n: mount.get(n) for n in _MOUNT_FIELDS}}
            for table in ("sys/mounts", "sys/auth")
            for path, mount in (self.read(table, schema={str: {"type": str, "options": dict}}) or {}).items()
        }

    def read_description(self, collection: Collection) -> Description:
        """Return the description of a collection's mount. Any token may read it."""
        path = collection.mount_path
        if path not in self._descriptions:
            openapi = self._get_client().request("GET", path, params="help=1").get("openapi")
            try:
                check_types(openapi, description.SCHEMA)
            except DataError as error:
                raise invalid_response_error("GET", path, self._client.connection.url, error) from error
            if not openapi:
                raise VaultConfigError(f"{path} returns no description of its API, so its objects are unknown.")
            self._descriptions[path] = description.parse(openapi, collection.type.replace("generic", "kv"))
        return self._descriptions[path]

    def list_names(self, collection: Collection, directory: str) -> list[str]:
        """Return the entries of a directory. The name of a subdirectory ends with a slash."""
        names = self.list_keys(collection.get_api_path(directory))
        return [name for name in names if name and (collection, name) != (POLICIES, "root")]

    def describe(self, collection: Collection, name: str) -> Optional[State]:
        """Return the state of an object, or None if it does not exist. It contains no secret."""
        data = self.read(collection.get_api_path(name), schema=_METADATA if collection.kind == KV2 else dict)
        return None if data is None else describe(collection.kind, data, self._taken_at)


def describe(kind: str, data: Mapping[str, Any], now: float = 0) -> State:
    """Return the part of a response that a comparison needs."""
    if kind == KV2:
        return _describe_versions(data, now)
    if kind == KV1:
        return {"value": Digests.compute(data)}
    if kind == ISSUER:
        usage = sorted(str(data.get("usage") or "").split(","))
        return {"issuer_name": data.get("issuer_name"), "usage": usage, "revoked": bool(data.get("revoked"))}
    if kind == POLICY:
        # OpenBao has further settings, such as an expiration.
        return {name: value for name, value in data.items() if value and name not in ("name", "version", "modified")}
    # A role of the AWS method gets a random role_id, which no write sets.
    repeated = (*_OLD_NAMES, "role_id") if "token_type" in data else ()
    return {
        name: value
        for name, value in data.items()
        if value not in (None, "", [], {}) and name not in repeated and not _NOT_A_SETTING.fullmatch(name)
    }


def _describe_versions(data: Mapping[str, Any], now: float) -> State:
    """The numbers begin again after a deletion of the metadata, so each version has the time of its creation."""
    versions: dict[str, dict[int, str]] = {"live": {}, "deleted": {}, "destroyed": {}}
    for key, one in (data.get("versions") or {}).items():
        if one and key.isdecimal():
            state = "live" if _is_live(one, now) else "destroyed" if one.get("destroyed") else "deleted"
            versions[state][int(key)] = one.get("created_time")
    number = data.get("current_version") or 0
    current = (data.get("versions") or {}).get(str(number)) or {}
    state = next((name for name, numbers in versions.items() if number in numbers), "destroyed")
    deleted = parse_time(current.get("deletion_time")) if state == "deleted" else 0
    # Vault does not record when a version was destroyed.
    changed = 0 if state == "destroyed" else max(deleted, parse_time(current.get("created_time")))
    settings = {name: data.get(name) or default for name, default in _KV_DEFAULTS.items()}
    return {
        "version": number,
        "created": current.get("created_time"),
        "state": UNFINISHED if RESTORE_MARK in settings[CUSTOM] else state,
        "changed": changed,
        "settings": settings,
        **versions,
    }


def _is_live(version: Mapping[str, Any], now: float = 0) -> bool:
    """Return whether a version of a KV version 2 secret is readable. Its deletion can be scheduled for later."""
    is_deleted = 0 < parse_time(version.get("deletion_time")) <= (now or time.time())
    return not (version.get("destroyed") or is_deleted)


def fingerprint(kind: str, state: Optional[State]) -> str:
    """Return a text by which another process detects a change. For KV version 1, that needs `Digests.run_key`."""
    if state is None:
        return "absent"
    if kind == KV1 and not Digests.run_key:
        return "present"
    return hashlib.sha256(json.dumps(state, sort_keys=True).encode()).hexdigest()[:32]
