# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write a snapshot without the leases of some roles and login paths, and without those tokens. This needs no key.

The lease of a login and its token have the same name. The accessor has another one, so it stays for auth/token/tidy.
The indexes of the token's leases and children stay too, because that call needs them.
"""

from __future__ import annotations

import re
import sqlite3
import tempfile
from collections import Counter
from collections.abc import Sequence
from contextlib import closing
from pathlib import Path

from ...base.disk.files import explain
from ...base.errors import FileError, SnapshotError
from ...base.text import escape_line
from .archive import SnapshotInfo
from .chosen import DroppedLeases
from .lease_tokens import CHILDREN, LEASES, LEASES_BY_TOKEN
from .rewrite import open_snapshot, rewrite

_TOKENS = b"sys/token/id/"

_LOGIN = re.compile(r"(auth/(?!token/).+?/(?:login|oidc/callback))/")
"""The mount can have several segments, and the name of a user can follow."""
_MAX_COUNTED, _MAX_LISTED = 1000, 10
_SCHEMA = """
PRAGMA journal_mode = OFF;
PRAGMA synchronous = OFF;
CREATE TABLE tokens (name BLOB PRIMARY KEY) WITHOUT ROWID;
CREATE TABLE dropped (key BLOB PRIMARY KEY) WITHOUT ROWID;
"""


def drop_leases(source: Path, sha256: str, paths: Sequence[str], dest: Path) -> tuple[SnapshotInfo, DroppedLeases]:
    """Write the copy of a verified snapshot in bounded memory. See `rewrite`.

    Raises:
        SnapshotError: a path is no role and no login path with leases, or the source has changed. Nothing is written.
        FileError: a file cannot be written or read.
    """
    try:
        # Not through base/: SQLite opens the file by its random name.
        with tempfile.NamedTemporaryFile(dir=dest.parent) as file, closing(sqlite3.connect(file.name)) as database:
            database.executescript(_SCHEMA)
            selection = _Selection(database, paths)
            with open_snapshot(source, sha256) as snapshot:
                for key, _value, size in snapshot.iter_entries():
                    selection.add(key, size)
            selection.require_leases(source)
            changes = ((key, b"") for (key,) in database.execute("SELECT key FROM dropped ORDER BY key"))
            info = rewrite(open_snapshot(source, sha256), changes, dest, growth=-selection.size)
    except (OSError, sqlite3.Error) as error:
        reason = explain(error) if isinstance(error, OSError) else error
        raise FileError(f"Cannot copy {source} to {dest}: {reason}. Check the free space there.") from error
    return info, {
        "leases": selection.leases,
        "tokens": selection.tokens,
        "child_tokens": selection.child_tokens,
        "secret_leases": selection.secret_leases,
        "source_path": str(source),
        "source_sha256": sha256,
        "source_size": source.stat().st_size,
    }


class _Selection:
    """The entries to drop. They are on disk, because a flood can have millions."""

    def __init__(self, database: sqlite3.Connection, paths: Sequence[str]) -> None:
        self.leases = dict.fromkeys(paths, 0)
        self.size = self.tokens = self.child_tokens = self.secret_leases = 0
        self._database = database
        self._login_paths = [path for path in self.leases if _LOGIN.match(f"{path}/")]
        self._all_paths: Counter[str] = Counter()

    def add(self, key: bytes, size: int) -> None:
        """Take the next entry. A snapshot is sorted, so the leases come before the three other kinds."""
        if key.startswith(LEASES):
            self._add_lease(key, size)
        elif self._names_dropped_token(key, _TOKENS):
            self.tokens += 1
            self._drop(key, size)
        elif self._names_dropped_token(key, LEASES_BY_TOKEN):
            self.secret_leases += 1
        elif self._names_dropped_token(key, CHILDREN):
            self.child_tokens += 1

    def require_leases(self, source: Path) -> None:
        """Raise SnapshotError if a path has selected nothing."""
        if unmatched := [path for path, count in self.leases.items() if not count]:
            largest = ", ".join(f"{path} ({count})" for path, count in self._all_paths.most_common(_MAX_LISTED))
            raise SnapshotError(
                f"Cannot leave out the leases of {', '.join(unmatched)}: {source.name} has no such role or login "
                f"path with leases in the root namespace. Paths with leases: {escape_line(largest) or 'none'}."
            )

    def _add_lease(self, key: bytes, size: int) -> None:
        lease_id = key.removeprefix(LEASES).decode()
        login = _LOGIN.match(lease_id)
        if lease_id.startswith("auth/") and not login:
            return
        origin = login[1] if login else lease_id.rpartition("/")[0]
        if origin in self._all_paths or len(self._all_paths) < _MAX_COUNTED:
            self._all_paths[origin] += 1
        if not login and origin in self.leases:
            # The server skips the token's index of a lease that it cannot find.
            self.leases[origin] += 1
            self._drop(key, size)
        paths = [path for path in self._login_paths if lease_id.startswith(f"{path}/")]
        for path in paths:
            self.leases[path] += 1
        if paths:
            self._database.execute("INSERT OR IGNORE INTO tokens VALUES (?)", [key.rpartition(b"/")[2]])
            self._drop(key, size)

    def _names_dropped_token(self, key: bytes, prefix: bytes) -> bool:
        if not key.startswith(prefix):
            return False
        name = key.removeprefix(prefix).partition(b"/")[0]
        return bool(self._database.execute("SELECT 1 FROM tokens WHERE name = ?", [name]).fetchone())

    def _drop(self, key: bytes, size: int) -> None:
        self._database.execute("INSERT INTO dropped VALUES (?)", [key])
        self.size += size
