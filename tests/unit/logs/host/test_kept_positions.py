# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The script of the unit adds a trigger to a real database. The test runs the statements of Fluent Bit 5.1.1."""

from __future__ import annotations

import sqlite3
import subprocess
from contextlib import closing

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host import rotation


def render(tmp_path, path):
    return rotation.render_script({"inputs": [{"type": "files", "path": path, "state": str(tmp_path / "tail")}]})


@pytest.mark.parametrize(
    ("pattern", "name", "is_renamed", "deletions"),
    [
        ("*.log", "app.1.log", True, 2),
        ("[!x]'s $(a)*.log", "a's $(a).1.log", True, 2),
        ("*.log", "app.log.1", True, 1),
        ("*.log", "app.log", False, 1),
    ],
)
def test_only_a_renamed_file_that_still_matches_outlasts_a_deletion(tmp_path, pattern, name, is_renamed, deletions):
    for _start in range(2):
        subprocess.run(["sh", "-c", render(tmp_path, f"/logs/{pattern}")], check=True)
    with closing(sqlite3.connect(tmp_path / "tail.db")) as database:
        database.execute("INSERT INTO in_tail_files VALUES (1, ?, 500, 7, 0, ?)", (f"/real/{name}", is_renamed))
        for _ in range(deletions):
            assert database.execute("SELECT offset FROM in_tail_files").fetchall() == [(500,)]
            database.execute("DELETE FROM in_tail_files WHERE id = 1")
        assert database.execute("SELECT offset FROM in_tail_files").fetchall() == []


def test_the_database_of_a_running_fluent_bit_is_not_opened(tmp_path):
    subprocess.run(["sh", "-c", render(tmp_path, "/logs/*.log"), "sh", "1"], check=True)
    assert not list(tmp_path.iterdir())


def test_a_path_without_a_wildcard_needs_no_script(tmp_path):
    assert render(tmp_path, "/logs/app.log") is None
