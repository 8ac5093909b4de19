# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test how the drill_report action replaces a report in a directory that a hostile user can write to."""

from __future__ import annotations

from pathlib import Path
from unittest.mock import Mock

import pytest
from ansible_collections.custodes.security_dr.plugins.action.drill_report import ActionModule
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import FileError


def write(dest: Path) -> bool:
    return ActionModule._write(Mock(_task=Mock(check_mode=False)), dest, "Zoë\n")


def test_unchanged_report_is_not_written_again(tmp_path: Path) -> None:
    assert [write(tmp_path / "report.md") for _run in range(2)] == [True, False]


def test_special_file_is_not_read(tmp_path: Path) -> None:
    """Reading a FIFO would block forever. The test uses /dev/null, which reaches the same check and cannot hang."""
    (tmp_path / "report.md").symlink_to("/dev/null")
    with pytest.raises(FileError, match="not a regular file"):
        write(tmp_path / "report.md")
