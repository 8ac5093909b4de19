# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Give each journal namespace (LogNamespace=) an input of its own, on Fluent Bit's command line.

The script of the unit contains this file. It may import only the standard library.

The systemd input of Fluent Bit 5.1.1 reads either the default namespace or one directory, and libsystemd ignores the
namespaces below that directory. One input could not serve two namespaces anyway: it has one cursor, and would skip the
entries that the other journald stores a moment later. A namespace never moves its entries from /run to /var, so each of
the two directories has its own cursor.

The inputs are not in the configuration, because Fluent Bit does not start if a directory is missing.

Each start also checks that no journal has removed the entry at its cursor.
"""

from __future__ import annotations

import os
import re
import subprocess
import sys
from contextlib import closing, suppress
from pathlib import Path
from typing import NamedTuple

ENVIRONMENT = "run/custodes-fluent-bit/namespaces.env"
"""The unit's EnvironmentFile. systemd removes its directory when Fluent Bit stops."""
REMOVED = "The journal no longer has the last entry that Fluent Bit has read"
"""A message in the unit's log, for journal_losses.py."""


class Namespace(NamedTuple):
    """One directory of a namespace. `area` is var or run."""

    name: str
    area: str
    directory: Path

    def get_database(self, storage: str) -> str:
        """Return the path of the file with the input's cursor."""
        return f"{storage}/journal-{self.area}-{self.name}.db"


def find(root: str) -> list[Namespace]:
    """Return the namespaces of this machine that have a journal. `root` is used as "/"."""
    found = []
    with suppress(FileNotFoundError):
        machine = Path(root, "etc/machine-id").read_text(encoding="ascii").strip()
        for area in ("var", "run"):
            for directory in sorted(Path(root, area, "log/journal").glob(f"{machine}.*")):
                name = directory.name.partition(".")[2]
                if re.fullmatch(r"[\w:.@-]+", name, re.ASCII) and directory.is_dir():
                    found.append(Namespace(name, area, directory))
    return found


def _list_arguments(namespace: Namespace, storage: str, from_tail: str) -> list[str]:
    options = {
        "path": namespace.directory,
        # An administrator's copy of the default journal can have such a directory name too.
        "systemd_filter": f"_NAMESPACE={namespace.name}",
        "db": namespace.get_database(storage),
        "read_from_tail": from_tail,
        "tag": "journal",
        "alias": f"journal.{namespace.area}.{namespace.name}",
        "storage.type": "filesystem",
        "mem_buf_limit": 1,
    }
    return ["-i systemd", *(f"-p {name}={value}" for name, value in options.items())]


def _has_lost_cursor(database: Path, directory: Path) -> bool:
    """Return whether the entry at an input's cursor is gone, and with it any unread entries of the same file."""
    import sqlite3  # noqa: PLC0415 - some hosts lack it, and the inputs do not need it

    with closing(sqlite3.connect(database)) as connection:
        cursors = "".join(cursor for (cursor,) in connection.execute("SELECT cursor FROM in_systemd_cursor"))
    # The other parts of a cursor change when journald moves its entries from /run to /var.
    match = re.search(r";t=([0-9a-f]+);", cursors)
    if match is None:
        return False
    second = int(match[1], 16) // 10**6
    selection = [f"--directory={directory}", f"--since=@{second}", f"--until=@{second + 1}"]
    command = ["journalctl", "--output=export", "--output-fields=_BOOT_ID", *selection]
    # pylint: disable-next=ansible-bad-function
    return match[0].encode() not in subprocess.run(command, stdout=subprocess.PIPE, check=True).stdout


def _report_removals(root: str, storage: str) -> None:
    """Only journals in /var count, because each reboot removes those in /run."""
    journals = {Path(one.get_database(storage)): one.directory for one in find(root) if one.area == "var"}
    machine = Path(root, "etc/machine-id").read_text(encoding="ascii").strip()
    if not Path(root, "run/log/journal", machine, "system.journal").exists():
        journals[Path(storage, "journal.db")] = Path(root, "var/log/journal", machine)
    for database, directory in journals.items():
        if directory.exists() and database.exists() and _has_lost_cursor(database, directory):
            sys.stderr.write(f"{REMOVED}: {directory}\n")


def main(step: str, root: str, storage: str, read_from_tail: str) -> None:
    """Write the inputs, or restart a Fluent Bit that lacks one. `step` is the argument of the unit's script."""
    environment = Path(root, ENVIRONMENT)
    if step == "--restart" and environment.exists():
        words = environment.read_text(encoding="utf-8").split()
        if any(f"path={namespace.directory}" not in words for namespace in find(root)):
            os.execvp("systemctl", ["systemctl", "--no-block", "try-restart", "fluent-bit.service"])  # noqa: S606
    elif not step and environment.parent.exists():
        # A namespace that appears after the first start is read from its beginning.
        from_tail = "off" if Path(storage, "journal.db").exists() else read_from_tail
        words = [word for namespace in find(root) for word in _list_arguments(namespace, storage, from_tail)]
        # Not through base/: a script of its own, in the unit's runtime directory.
        environment.write_text(f"JOURNAL_NAMESPACES={' '.join(words)}\n", encoding="utf-8")
        _report_removals(root, storage)


if __name__ == "__main__":
    main(*sys.argv[1:])
