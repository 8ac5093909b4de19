# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Make Fluent Bit keep its position in a file that was renamed to a name that the input also matches.

Fluent Bit 5.1.1 deletes the position of a renamed file from its SQLite database after `rotate_wait`, and when it stops.
It then finds the file under the new name, and ships it from its start. No option prevents that. An exclusion could
lose lines, because a name such as worker.1.log does not show whether a program writes to the file.

A trigger in the database therefore skips that one deletion, and Fluent Bit continues the file by its inode. The next
deletion succeeds: when the file is removed, or at a start that does not find it. If another file gets the inode,
Fluent Bit notices that the bytes before the position differ, and reads that file from its start.
"""

from __future__ import annotations

import glob
import os
import shlex
from collections.abc import Sequence
from typing import Optional

_PROGRAM = "import sqlite3, sys; sqlite3.connect(sys.argv[1]).executescript(sys.argv[2])"

# Before the first start, the trigger needs the table. Fluent Bit adds the columns of its newer versions.
_STATEMENTS = """\
CREATE TABLE IF NOT EXISTS in_tail_files (
  id INTEGER PRIMARY KEY, name TEXT NOT NULL, offset INTEGER, inode INTEGER, created INTEGER, rotated INTEGER DEFAULT 0
);
DROP TRIGGER IF EXISTS custodes_keep_renamed;
CREATE TRIGGER custodes_keep_renamed BEFORE DELETE ON in_tail_files WHEN OLD.rotated = 1 AND ({is_matched})
BEGIN
  UPDATE in_tail_files SET rotated = 0 WHERE id = OLD.id;
  SELECT RAISE(IGNORE);
END;"""


def render_command(database: str, patterns: Sequence[str]) -> Optional[str]:
    """Return the shell command that adds the trigger while Fluent Bit is stopped. None if no path has a wildcard."""
    conditions = [_build_condition(pattern) for pattern in patterns if glob.has_magic(pattern)]
    if not conditions:
        return None
    statements = _STATEMENTS.format(is_matched=" OR ".join(conditions))
    return shlex.join(["python3", "-I", "-c", _PROGRAM, database, statements])


def _build_condition(pattern: str) -> str:
    # The database has the path with its links resolved, so only the file name is compared.
    name = os.path.basename(pattern).replace("[!", "[^")
    quoted = name.replace("'", "''")
    return f"OLD.name GLOB '*/{quoted}'"
