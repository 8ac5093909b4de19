# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read secrets from an isolated node into a file, for responders who cannot wait for a recovery."""

from __future__ import annotations

import difflib
import json
import os
import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from ..base.errors import SecretsError, VaultError
from ..base.files import append_line, reserved_json
from ..base.times import format_now
from ..catalog import passed_over
from ..snapshot.chosen import get_moment
from ..snapshot.manifest import taken_by
from .node import Restored
from .secrets_compare import ITEM_ERRORS, Selection, walk
from .secrets_objects import KV1, KV2, Cluster, list_collections

_MAX_NEARBY = 15
_STATIC_ROLE = re.compile(r"[^*]+/static-creds?/[^/*]+")
"""The database and LDAP engines store this password. Their other credentials would need the external system."""


class Finds:
    """The selected secrets of a node. Raises VaultError.

    Attributes:
        values: the fields of each secret, by its path.
        deleted: the paths that a selected directory lists, but that have no value.
        problems: a text for each path that has given no value.
    """

    def __init__(self, cluster: Cluster, patterns: Sequence[str]) -> None:
        self._cluster = cluster
        # Unlike sys/mounts, this list needs no permission.
        visible = (cluster.read("sys/internal/ui/mounts") or {}).get("secret") or {}
        mounts = {f"sys/mounts/{path.rstrip('/')}": {"uuid": "", **mount} for path, mount in visible.items()}
        self._mounts = [one for one in list_collections(mounts) if one.kind in (KV1, KV2)]
        self.values: dict[str, Any] = {}
        self.deleted: list[str] = []
        self.problems: list[str] = []
        for pattern in patterns:
            self._add(pattern.lstrip("/"))

    def _add(self, pattern: str) -> None:
        known_problems, found = len(self.problems), {}
        for path, api_path in self._locate(pattern):
            try:
                data = self._cluster.read(api_path)
            except ITEM_ERRORS as error:
                self.problems.append(f"Cannot read {path}: {error}")
                continue
            is_versioned = api_path != path
            if data is not None:
                found[path] = data["data"] if is_versioned else data
            elif path != pattern:
                self.deleted.append(path)
        self.values.update(found)
        if not found and len(self.problems) == known_problems:
            self.problems.append(self._describe_missing(pattern))

    def _locate(self, pattern: str) -> Iterator[tuple[str, str]]:
        """Yield each selected path, as an operator writes it and as the API does."""
        selection = Selection([pattern])
        mounts = [mount for mount in self._mounts if selection.may_contain(mount.path)]
        if not mounts and _STATIC_ROLE.fullmatch(pattern):
            yield pattern, pattern
        for mount in mounts:
            api_prefix = f"{mount.path}data/" if mount.kind == KV2 else mount.path
            for name in walk([(self._cluster, mount)], selection, mount.path):
                if isinstance(name, str):
                    yield mount.path + name, api_prefix + name
                else:
                    self.problems.append(f"Cannot list {name.path}: {name.detail}")

    def _describe_missing(self, pattern: str) -> str:
        names = self._list_nearby(pattern)
        if pattern in names:
            return f"{pattern} is deleted. Set vault_secrets_snapshot to an earlier time."
        nearest = ", ".join(difflib.get_close_matches(pattern, names, _MAX_NEARBY, 0))
        hint = " Write the path as for 'vault kv get', without data/." if "/data/" in pattern else ""
        if "," in pattern:
            hint += """ Give several paths as a list: -e '{"vault_secrets_paths": ["A", "B"]}'."""
        return f"No KV secret matches {pattern}.{hint} Nearby names that the login can see: {nearest or 'none'}."

    def _list_nearby(self, pattern: str) -> list[str]:
        """Return the entries of the deepest directory on the way to a path, or else the mounts."""
        for mount in self._mounts:
            if not pattern.startswith(mount.path):
                continue
            parts = pattern.removeprefix(mount.path).split("/")
            for depth in reversed(range(len(parts))):
                directory = "".join(f"{part}/" for part in parts[:depth])
                with suppress(*ITEM_ERRORS):
                    if names := self._cluster.list_names(mount, directory):
                        return [mount.path + directory + name for name in names]
        return [mount.path for mount in self._mounts]


def check_destination(dest: Path) -> None:
    """Raise CustodesError before the key holders type their shares."""
    if os.path.lexists(dest):
        raise SecretsError(f"{dest} exists, and was not changed. Set vault_secrets_to to a new file.")
    if not os.access(dest.parent, os.W_OK):
        raise SecretsError(f"Cannot write to {dest.parent}. Nothing was started. Set vault_secrets_to to another file.")


def rescue(node: Restored, patterns: Sequence[str], dest: Path, record: Path, *, check_mode: bool) -> dict[str, Any]:
    """Write the secrets that exist, and return a task's result, which has no value. Raises CustodesError."""
    finds = Finds(Cluster(node.client), patterns)
    snapshot, paths = node.snapshot.to_dict(), sorted(finds.values)
    moment = get_moment(snapshot)
    lines = []
    if newer := passed_over.describe(passed_over.list_left_behind(snapshot)):
        lines += ["NEWER VALUES MAY EXIST. To request another state, set vault_secrets_snapshot.", *newer]
    lines.append(f"This is the state of {moment or 'an unknown time'}, from {snapshot['name']}.")
    lines += [f"Left out {path}, which is deleted." for path in finds.deleted]
    writes = bool(paths) and not check_mode
    if writes:
        source = {"name": snapshot["name"], "store": snapshot["store"], "moment": moment}
        facts = {"operator": _identify(node), "snapshot": source, "paths": paths, "file": str(dest)}
        append_line(record, json.dumps({"time": format_now(), "event": "rescued", **facts}))
        with reserved_json(dest) as write:
            write(finds.values)
        lines += [f"{dest} has these secrets. It is not encrypted, so delete it after use:", *paths]
        lines.append(f"JSON escapes some characters. To print a value exactly, use jq -j. The record is {record}.")
    elif paths:
        lines += [f"Without --check, {dest} would get these secrets:", *paths]
    else:
        lines.append("No file was written.")
    if finds.problems:
        return {"changed": writes, "failed": True, "msg": "\n".join([*finds.problems, *lines])}
    return {"changed": True, "summary": lines}


def _identify(node: Restored) -> dict[str, Any]:
    token: dict[str, Any] = {}
    # A login without the policy `default` cannot look itself up.
    with suppress(VaultError):
        token = node.client.request("GET", "auth/token/lookup-self")["data"]
    names = {name: token.get(name) for name in ("display_name", "entity_id")}
    return {**taken_by(), "sudo_user": os.environ.get("SUDO_USER"), **names}
