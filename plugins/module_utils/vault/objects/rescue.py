# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read secrets from a snapshot into a file, for responders who cannot wait for a recovery."""

from __future__ import annotations

import difflib
import json
import os
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from ...base.disk.files import append_line, reserved_json
from ...base.errors import SecretsError
from ...base.times import format_now
from ..catalog import passed_over
from ..snapshot.chosen import get_moment
from ..snapshot.manifest import taken_by
from .path_lists import is_wildcard, list_ambiguous, split_paths
from .rescue_sources import Source

_MAX_NEARBY = 15


class Finds:
    """The selected secrets of a source. Raises CustodesError.

    Attributes:
        values: the fields of each secret, by its path.
        deleted: the paths that a selected directory lists, but that have no value.
        problems: a text for each path that has given no value.
    """

    def __init__(self, source: Source, patterns: Sequence[str]) -> None:
        self._source = source
        self.values: dict[str, Any] = {}
        self.deleted: list[str] = []
        self.problems: list[str] = []
        names = [text for text in list_ambiguous(patterns) if self._has_value(text)]
        for pattern in split_paths(patterns, names):
            self._add(pattern)

    def _has_value(self, pattern: str) -> bool:
        return any(found.value is not None for found in self._source.find(pattern))

    def _add(self, pattern: str) -> None:
        known_problems, values = len(self.problems), {}
        for found in self._source.find(pattern):
            if found.problem:
                self.problems.append(found.problem)
            elif found.value is not None:
                values[found.path] = found.value
            elif found.path != pattern:
                self.deleted.append(found.path)
        self.values.update(values)
        if not values and len(self.problems) == known_problems:
            self.problems.append(self._describe_missing(pattern))

    def _describe_missing(self, pattern: str) -> str:
        names = self._list_nearby(pattern)
        if pattern in names:
            return f"{pattern} is deleted. Set vault_secrets_snapshot to an earlier time."
        nearest = ", ".join(difflib.get_close_matches(pattern, names, _MAX_NEARBY, 0))
        hint = " Write the path as for 'vault kv get', without data/." if "/data/" in pattern else ""
        if "," in pattern:
            hint += " After a comma, write the whole path, with its mount."
        hint = hint or " If it was deleted, set vault_secrets_snapshot to an earlier time."
        return f"No KV secret matches {pattern}.{hint} Nearby names that the login can see: {nearest or 'none'}."

    def _list_nearby(self, pattern: str) -> list[str]:
        """Return the entries of the deepest directory on the way to a path, or else the mounts."""
        for mount in filter(pattern.startswith, self._source.mounts):
            parts = pattern.removeprefix(mount).split("/")
            for depth in reversed(range(len(parts))):
                directory = "".join(f"{part}/" for part in parts[:depth])
                if names := self._source.list_names(mount, directory):
                    return [mount + directory + name for name in names]
        return list(self._source.mounts)


def check_destination(dest: Path) -> None:
    """Raise CustodesError before the key holders type their shares."""
    if os.path.lexists(dest):
        raise SecretsError(f"{dest} exists, and was not changed. Set vault_secrets_to to a new file.")
    if not os.access(dest.parent, os.W_OK):
        raise SecretsError(f"Cannot write to {dest.parent}. Nothing was started. Set vault_secrets_to to another file.")


def rescue(source: Source, patterns: Sequence[str], dest: Path, record: Path, *, check_mode: bool) -> dict[str, Any]:
    """Write the secrets that exist, and return a task's result, which has no value. Raises CustodesError."""
    finds = Finds(source, patterns)
    snapshot, paths = source.snapshot.to_dict(), sorted(finds.values)
    moment = get_moment(snapshot)
    lines = []
    if newer := passed_over.describe(passed_over.list_left_behind(snapshot)):
        lines += ["NEWER VALUES MAY EXIST. To request another state, set vault_secrets_snapshot.", *newer]
    lines.append(f"This is the state of {moment or 'an unknown time'}, from {snapshot['name']}.")
    if any(map(is_wildcard, split_paths(patterns))):
        lines.append("It lacks the secrets that were deleted before. For those, set vault_secrets_snapshot earlier.")
    lines += [f"Left out {path}, which is deleted." for path in finds.deleted]
    writes = bool(paths) and not check_mode
    if writes:
        state = {"name": snapshot["name"], "store": snapshot["store"], "moment": moment}
        operator = {**taken_by(), "sudo_user": os.environ.get("SUDO_USER"), **source.identify()}
        facts = {"operator": operator, "snapshot": state, "paths": paths, "file": str(dest)}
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
