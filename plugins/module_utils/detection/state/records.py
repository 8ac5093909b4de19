# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Name and read the files in which a scanner records its host. A purge and the preparation of an image delete them."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, TypeVar

from ...base.disk.files import damaged_file_error, read_own_json
from ...base.formats import check_format
from ...base.untrusted import DataError

Entry = TypeVar("Entry")

LINES = "lines.txt"
DECLARED = "declared.json"
UNFINISHED_SWEEP = "sweep.started"
"""Exists from the start of a sweep until it has stored its result."""
IMAGE = "image.prepared"
"""Exists from the preparation of an image until a machine that boots from it has its baseline."""

STATE = (
    "baseline.json*",
    "state.json*",
    "memory.json*",
    "sweep.json",
    "accepted.json",
    DECLARED,
    LINES,
    UNFINISHED_SWEEP,
)
LOGS = ("alerts.log*", "degraded-mode.log*")
BY_DIRECTORY = {"state_directory": (*STATE, IMAGE), "log_directory": LOGS}


def load(path: str, version: int, key: str, parse: Callable[[Mapping[str, Any]], Entry]) -> list[Entry]:
    """Return the entries of the list `key` in a JSON file. A missing file has none. Raises FileError."""
    try:
        content = read_own_json(path)
    except FileNotFoundError:
        return []
    check_format(content, path, version)
    try:
        return [parse(row) for row in content[key]]
    except (DataError, KeyError, TypeError) as error:
        raise damaged_file_error(path, "an entry is invalid") from error
