# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Delete the oldest archives of the local copy above their size limit, which Fluent Bit cannot enforce."""

from __future__ import annotations

import os
import re
from contextlib import suppress
from typing import NamedTuple

from ...base.disk.directories import Directory, open_path
from ...base.disk.files import explain
from ...base.disk.paths import open_private_directory
from ...base.errors import LogsError
from ..config import local_file
from ..config.formats import Section

SUFFIX = r"\.\d{8}_\d{6}(_[0-9a-f]{8})?(\.gz)?"
"""The pattern for what Fluent Bit appends to the name of a file that it rotates."""


class Archive(NamedTuple):
    """A rotated file. `modified` is in nanoseconds, and `size` in bytes."""

    modified: int
    name: str
    size: int


def prune(output: Section) -> None:
    """Enforce the limit of a file output, if it has one. Raises LogsError and FileError."""
    if not local_file.is_limited_by_timer(output):
        return
    try:
        with open_private_directory(str(output["path"]), create=True) as directory:
            archives = list_archives(directory, str(output["file"]))
            excess = sum(archive.size for archive in archives) - local_file.get_archive_limit(output)
            for archive in archives:
                if excess <= 0:
                    break
                with suppress(FileNotFoundError):
                    directory.remove(archive.name)
                excess -= archive.size
    except OSError as error:
        raise LogsError(
            f"Cannot limit the local copy in {output['path']}: {explain(error)}. It can fill the disk. Fix the cause, "
            "and run this command again."
        ) from error


def is_full(output: Section, root: str) -> bool:
    """Return whether the archives are so close to a limit that earlier ones may have been deleted."""
    try:
        # The timer stops as soon as the archives fit, which leaves less room than one archive takes.
        return exceeds_limits(output, root, further_archives=1)
    except OSError:
        return True


def exceeds_limits(output: Section, root: str, further_archives: int = 0) -> bool:
    """Return whether the archives, with some more of the largest size, are too many or too large. Raises OSError."""
    with open_path(f"{root}{output['path']}") as directory:
        archives = list_archives(directory, str(output["file"]))
    if len(archives) + further_archives > int(output["rotate_max_files"]):
        return True
    size = sum(archive.size for archive in archives) + further_archives * int(output["rotate_max_size"])
    return local_file.is_limited_by_timer(output) and size > local_file.get_archive_limit(output)


def list_archives(directory: Directory, file: str) -> list[Archive]:
    """Return the archives, oldest first. Their names have the local time, which can go back."""
    archives = []
    for name in directory.names():
        if re.fullmatch(re.escape(file) + SUFFIX, name):
            with suppress(FileNotFoundError):
                status = os.stat(name, dir_fd=directory.handle, follow_symlinks=False)
                archives.append(Archive(status.st_mtime_ns, name, status.st_size))
    archives.sort()
    # While Fluent Bit compresses the newest archive, its plain file has the disk space of the current file.
    return [archive for archive in archives if f"{archive.name}.gz" != archives[-1].name]
