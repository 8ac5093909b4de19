# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Generate the table of formats in docs/development/stored-formats.md, with the versions that the code writes."""

from __future__ import annotations

import importlib
from pathlib import Path
from typing import NamedTuple

import yaml

ROWS = Path(__file__).with_suffix(".yml")
PACKAGE = "ansible_collections.custodes.security_dr.plugins.module_utils"


class Row(NamedTuple):
    """A stored format. stored_formats.yml describes the fields."""

    data: str
    file: str
    constant: str = ""
    field: str = ""
    is_read: bool = True
    retired: int = 0


def read_rows() -> list[Row]:
    """Return the declared formats."""
    return [Row(**fields) for fields in yaml.safe_load(ROWS.read_text())]


def _read_constant(path: str) -> int:
    module, _dot, name = path.rpartition(".")
    return int(getattr(importlib.import_module(f"{PACKAGE}.{module}"), name))


def _render_row(row: Row) -> str:
    newest = row.retired or _read_constant(row.constant)
    all_versions = ", ".join(str(version) for version in range(1, newest + 1))
    read = all_versions if row.is_read else "none"
    written = "none" if row.retired else str(newest)
    file = f"{row.file} (version: {row.field})" if row.field else row.file
    return f"| {row.data} | {file} | {read} | {written} |"


def stored_formats() -> str:
    """Return the table of the stored formats."""
    rows = ["| data | file | versions read | version written |", "| --- | --- | --- | --- |"]
    rows += [_render_row(row) for row in read_rows()]
    return "\n".join(rows) + "\n"
