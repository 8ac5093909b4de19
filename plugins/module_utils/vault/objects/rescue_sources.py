# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Where a rescue gets its secrets: from the snapshot file and its root key, or from an isolated node."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from itertools import islice
from typing import Any, NamedTuple, Protocol

from ...base.errors import VaultError
from ..catalog.fetch import FetchResult
from ..sandbox.node import Restored
from ..snapshot.reader import kv
from ..snapshot.reader.mounts import list_kv_mounts
from ..snapshot.reader.storage import open_storage
from .secrets_compare import ITEM_ERRORS, Selection, walk
from .secrets_objects import KV1, KV2, Cluster, list_collections

_SAMPLE = 100
_STATIC_ROLE = re.compile(r"[^*]+/static-creds?/[^/*]+")
"""The database and LDAP engines store this password. Their other credentials would need the external system."""


class Found(NamedTuple):
    """A selected path. Without a value and without a problem, the secret is deleted or does not exist."""

    path: str
    value: Any = None
    problem: str = ""


class Source(Protocol):
    """The secrets of one state of the cluster. `mounts` has the paths of the KV mounts."""

    snapshot: FetchResult
    mounts: Sequence[str]

    def find(self, pattern: str) -> Iterator[Found]: ...

    def list_names(self, mount: str, directory: str) -> list[str]: ...

    def identify(self) -> dict[str, Any]: ...


def _is_static_role(pattern: str, mounts: Sequence[str]) -> bool:
    return bool(_STATIC_ROLE.fullmatch(pattern)) and not any(map(Selection([pattern]).may_contain, mounts))


class FileSource:
    """Reads the selected secrets in one pass over the file. Raises SnapshotError and OSError.

    Attributes:
        for_node: the patterns that only a node can read.
        no_node: why no node reads them.
    """

    def __init__(self, snapshot: FetchResult, root_key: bytes, namespace: str, patterns: Sequence[str]) -> None:
        self.snapshot, self._root_key = snapshot, root_key
        self._values: dict[str, Any] = {}
        selection = Selection(patterns)
        with open_storage(snapshot.path, root_key) as storage:
            self._mounts = {mount.path: mount for mount in list_kv_mounts(storage, namespace)}
            for path in filter(selection.may_contain, self._mounts):
                secrets = kv.read_secrets(storage, self._mounts[path], _bind(selection, path))
                self._values.update({path + name: value for name, value in secrets.items()})
        self.mounts: Sequence[str] = sorted(self._mounts)
        self.for_node = [pattern for pattern in patterns if _is_static_role(pattern, self.mounts)]
        self.no_node = ""

    def find(self, pattern: str) -> Iterator[Found]:
        """Yield the secrets that one of the patterns selects."""
        if pattern in self.for_node:
            yield Found(pattern, problem=f"Cannot read {pattern}, which needs an isolated node. {self.no_node}")
        for path in filter(Selection([pattern]).matches, sorted(self._values)):
            yield Found(path, self._values[path])

    def list_names(self, mount: str, directory: str) -> list[str]:
        """Return the entries of a directory. The name of a subdirectory ends with a slash."""
        with open_storage(self.snapshot.path, self._root_key) as storage:
            below = (name for name in kv.iter_names(storage, self._mounts[mount]) if name.startswith(directory))
            return sorted({"".join(name.removeprefix(directory).partition("/")[:2]) for name in below})

    def find_any(self) -> str:
        """Read the first secrets of each mount until one has a value. Return its mount, or ""."""
        with open_storage(self.snapshot.path, self._root_key) as storage:
            for path, mount in self._mounts.items():
                names = set(islice(kv.iter_names(storage, mount), _SAMPLE))
                if any(kv.read_secrets(storage, mount, names.__contains__).values()):
                    return path
        return ""

    def identify(self) -> dict[str, Any]:
        """Key shares have the rights of a root token, and the record names them so."""
        return {"display_name": "root", "entity_id": ""}


def _bind(selection: Selection, mount: str) -> Callable[[str], bool]:
    return lambda name: selection.matches(mount + name)


class NodeSource:
    """Asks a node, which shows only what its login may read. Raises VaultError."""

    def __init__(self, node: Restored) -> None:
        self.snapshot, self._client, self._cluster = node.snapshot, node.client, Cluster(node.client)
        # Unlike sys/mounts, this list needs no permission.
        visible = (self._cluster.read("sys/internal/ui/mounts") or {}).get("secret") or {}
        mounts = {f"sys/mounts/{path.rstrip('/')}": {"uuid": "", **mount} for path, mount in visible.items()}
        self._mounts = {one.path: one for one in list_collections(mounts) if one.kind in (KV1, KV2)}
        self.mounts: Sequence[str] = list(self._mounts)

    def find(self, pattern: str) -> Iterator[Found]:
        """Yield the secrets that a pattern selects."""
        if _is_static_role(pattern, self.mounts):
            yield self._read(pattern, pattern)
        selection = Selection([pattern])
        for path in filter(selection.may_contain, self.mounts):
            mount = self._mounts[path]
            api_prefix = f"{path}data/" if mount.kind == KV2 else path
            for name in walk([(self._cluster, mount)], selection, path):
                if isinstance(name, str):
                    yield self._read(path + name, api_prefix + name)
                else:
                    yield Found(name.path, problem=f"Cannot list {name.path}: {name.detail}")

    def list_names(self, mount: str, directory: str) -> list[str]:
        """Return the entries of a directory that the login can see."""
        with suppress(*ITEM_ERRORS):
            return self._cluster.list_names(self._mounts[mount], directory)
        return []

    def identify(self) -> dict[str, Any]:
        """Return the names of the login."""
        token: dict[str, Any] = {}
        # A login without the policy `default` cannot look itself up.
        with suppress(VaultError):
            token = self._client.request("GET", "auth/token/lookup-self")["data"]
        return {name: token.get(name) for name in ("display_name", "entity_id")}

    def _read(self, path: str, api_path: str) -> Found:
        try:
            data = self._cluster.read(api_path)
        except ITEM_ERRORS as error:
            return Found(path, problem=f"Cannot read {path}: {error}")
        is_versioned = api_path != path
        return Found(path, data["data"] if data is not None and is_versioned else data)
