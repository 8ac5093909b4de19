# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The two sides of a mount with keys: the storage of the restored node, and the API of the live cluster."""

from __future__ import annotations

import base64
from collections.abc import Callable, Iterator
from itertools import count
from typing import Any, NamedTuple, Optional

from ....base.errors import SecretsError
from ....base.untrusted import load_object_at
from ....vault_api.client import VaultClient
from ..secrets_compare import MISSING, WRITE, Difference
from ..secrets_objects import Cluster, Collection

_ROOT_KEYS = ("core/root-key", "core/master")
"""The entry in OpenBao, and in Vault."""


class OpenStorage(Cluster):
    """A restored node with a root token, which also reads its storage. No API exports every key.

    Attributes:
        issuer_ids: the live ID of each PKI issuer of the snapshot. An imported issuer gets a new one.
    """

    def __init__(self, client: VaultClient, root: VaultClient, rate: float, taken_at: float) -> None:
        super().__init__(client, rate, taken_at)
        self.taken_at = taken_at
        self.issuer_ids: dict[str, str] = {}
        self._root = Cluster(root)
        self._is_in_namespace = bool(client.connection.namespace)
        self._prefixes: dict[str, str] = {}

    def read(self, path: str, query: str = "", schema: Any = dict) -> Optional[dict[str, Any]]:
        """See `Cluster`. A PKI role names its issuer as the live cluster does."""
        data = super().read(path, query, schema)
        if data and "/roles/" in path and isinstance(issuer := data.get("issuer_ref"), str):
            data["issuer_ref"] = self.issuer_ids.get(issuer, issuer)
        return data

    def find_entry(self, mount: Collection, name: str) -> Optional[dict[str, Any]]:
        """Return a JSON entry of a mount, or None. It may hold a key, and must stay in memory. Raises VaultError."""
        text = (self._root.read(f"sys/raw/{self._find_prefix(mount)}{name}") or {}).get("value")
        # An RSA key is stored as integers with more digits than `load_json` accepts. The client has limited the size.
        return load_object_at(text, 0) if isinstance(text, str) else None

    def read_entry(self, mount: Collection, name: str) -> dict[str, Any]:
        """Return the result of `find_entry`, which must exist. Raises CustodesError."""
        entry = self.find_entry(mount, name)
        if entry is None:
            raise SecretsError(f"The snapshot has no entry {name} of a known format in {mount.path}.")
        return entry

    def read_root_key(self) -> bytes:
        """Return the key that opens the snapshot, and each later one until a rekey. Raises CustodesError."""
        for name in _ROOT_KEYS:
            if text := (self._root.read(f"sys/raw/{name}") or {}).get("value"):
                return base64.b64decode((load_object_at(text, 0) or {}).get("Value", ""))
        raise SecretsError("It has no root key at a known place.")

    def _find_prefix(self, mount: Collection) -> str:
        own = f"{'auth' if mount.is_auth else 'logical'}/{mount.uuid}/"
        if not self._is_in_namespace:
            return own
        if mount.uuid not in self._prefixes:
            prefixes = (f"namespaces/{name}{own}" for name in self._root.list_keys("sys/raw/namespaces/"))
            found = (prefix for prefix in prefixes if self._root.list_keys(f"sys/raw/{prefix}"))
            self._prefixes[mount.uuid] = next(found, own)
        return self._prefixes[mount.uuid]


class Mounts(NamedTuple):
    """One mount on both sides. `is_live` is false while the live one is only planned."""

    snapshot: OpenStorage
    source: Collection
    live: Cluster
    target: Collection
    is_live: bool = True
    show_progress: Callable[[str], None] = lambda _text: None

    def read_old(self, path: str) -> dict[str, Any]:
        """Return the data at a path of the snapshot's mount, which is empty if there is none."""
        return self.snapshot.read(self.source.path + path) or {}

    def read_live(self, path: str) -> dict[str, Any]:
        """Return the data at a path of the live mount, which is empty if there is none."""
        return (self.live.read(self.target.path + path) if self.is_live else None) or {}

    def list_old(self, path: str) -> list[str]:
        """Return the names below a path of the snapshot's mount."""
        return list(self.snapshot.list_keys(self.source.path + path))

    def list_live(self, path: str) -> list[str]:
        """Return the names below a path of the live mount."""
        return list(self.live.list_keys(self.target.path + path)) if self.is_live else []

    def write(self, path: str, **body: Any) -> dict[str, Any]:
        """Write to the live mount."""
        return self.live.write(self.target.path + path, body)

    def report(self, kind: str, path: str, status: str, detail: str = "") -> Difference:
        """Return a result that needs no write."""
        return Difference(self.target.path + path, kind, status, detail)

    def offer(self, kind: str, path: str, detail: str, *, is_key: bool, status: str = MISSING) -> Difference:
        """Return a result for an object that can return. A key may have been destroyed on purpose."""
        result = self.report(kind, path, status, detail)
        return result._replace(
            action=WRITE, grants_access=is_key, seen="absent", source=self.source, target=self.target
        )


def iter_names(name: str) -> Iterator[str]:
    """Yield the names that a key may get: its own, and then those for the case that another key has it."""
    yield name
    yield f"{name}-restored"
    yield from (f"{name}-restored-{number}" for number in count(2))


def choose_name(name: str, taken: set[str]) -> str:
    """Return the first free one of `iter_names`. An object without a name stays without one."""
    return name and next(one for one in iter_names(name) if one not in taken)


def describe_name(name: str, chosen: str) -> str:
    """Return the end of a row of the plan."""
    return "" if chosen == name else f"; another one has its name, so it returns as {chosen}"
