# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The mounts of a snapshot. Sources: vault/mount.go of both products, and OpenBao's namespace_store.go."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from ....base.errors import UnknownFormatError
from .storage import Storage, naming_format, parse_json

_TABLES = ("core/local-mounts", "core/mounts")
_AUTH_TABLES = ("core/auth", "core/local-auth")
KV_TYPES = ("kv", "generic")


class Mount(NamedTuple):
    """A secrets engine or an auth method. `path` is what an operator writes, such as ``auth/jwt/``."""

    path: str
    type: str
    uuid: str
    tuning: Mapping[str, Any]

    @property
    def prefix(self) -> str:
        """The start of the names of its entries, in its namespace."""
        return f"{'auth' if self.path.startswith('auth/') else 'logical'}/{self.uuid}/"

    @property
    def key(self) -> str:
        """The path at which the API enables and disables it."""
        return f"sys/{'' if self.path.startswith('auth/') else 'mounts/'}{self.path.rstrip('/')}"


class KvMount(NamedTuple):
    """A KV mount. `path` is what an operator writes, and `prefix` begins the names of its entries."""

    path: str
    prefix: str
    is_versioned: bool


def list_kv_mounts(storage: Storage, namespace: str) -> list[KvMount]:
    """Return the mounts of a namespace such as ``team/app``, in the order of the file. Raises SnapshotError."""
    root = find_namespace(storage, namespace)
    with naming_format("the mount table"):
        # A tainted mount is being removed or moved, and the server does not route to it.
        entries = [entry for entry in _iter_table(storage, root, _TABLES) if not entry.get("tainted")]
        mounts = [_to_mount(entry, root) for entry in entries if entry["type"] in KV_TYPES]
    return sorted(mounts, key=lambda mount: mount.prefix)


def list_mounts(storage: Storage, root: str) -> list[Mount]:
    """Return the auth methods and the secrets engines below the result of `find_namespace`. Raises SnapshotError."""
    with naming_format("the mount table"):
        return [
            Mount(prefix + entry["path"], entry["type"].removeprefix("ns_"), entry["uuid"], entry.get("config") or {})
            for prefix, tables in (("auth/", _AUTH_TABLES), ("", _TABLES))
            for entry in _iter_table(storage, root, tables)
        ]


def _to_mount(entry: Mapping[str, Any], root: str) -> KvMount:
    prefix = f"{root}logical/{entry['uuid']}/"
    version = (entry.get("options") or {}).get("version") or "1"
    if version == "1":
        return KvMount(entry["path"], prefix, is_versioned=False)
    if version == "2":
        return KvMount(entry["path"], f"{prefix}{entry['backend_aware_uuid']}/", is_versioned=True)
    raise UnknownFormatError(f"the mount {entry['path']} has the unknown KV version {version}")


def _iter_table(storage: Storage, root: str, tables: Sequence[str]) -> Iterator[Mapping[str, Any]]:
    """Vault has one entry for a table, and OpenBao has one for each mount."""
    for table in tables:
        if whole := storage.read(root + table):
            entries = parse_json(whole)["entries"] or ()
            yield from (entry for entry in entries if root or entry.get("namespace_id") in (None, "", "root"))
        for name, value in storage.iter_below(f"{root}{table}/"):
            yield parse_json(storage.decrypt(name, value))


def find_namespace(storage: Storage, namespace: str) -> str:
    """Return the prefix of its entries. Each namespace lists its children."""
    root = path = ""
    names = [] if namespace.strip("/") == "root" else filter(None, namespace.split("/"))
    for name in names:
        path += f"{name}/"
        with naming_format("the list of the namespaces"):
            children = [parse_json(storage.decrypt(*one)) for one in storage.iter_below(f"{root}core/namespaces/")]
            uuids = {child["path"]: child["uuid"] for child in children}
        if path not in uuids:
            raise UnknownFormatError(f"it has no namespace {path} in the format of OpenBao")
        root = f"namespaces/{uuids[path]}/"
    return root
