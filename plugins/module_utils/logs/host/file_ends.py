# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the ends of files that Fluent Bit has not shipped: a line without a break, or lines after a compression.

Fluent Bit 5.2 waits for the end of a line, and closes a file as soon as it is deleted.
"""

from __future__ import annotations

import os
from collections.abc import Iterator, Sequence
from contextlib import suppress

from ..config.inputs import ROTATE_WAIT
from . import resume
from .journal_losses import Loss
from .resume import Event, Position

_IDLE_SECONDS = 60
"""A program completes a line within this time. gzip deletes its input within this time too."""
_TICK_SECONDS = 0.02
_MAX_LINE_BYTES = 256 * 1024


def iter_unfinished(positions: Sequence[Position], now: float) -> Iterator[Loss]:
    """Yield the open files whose last line has waited for its line break. `now` is a Unix time."""
    for position in positions:
        file = resume.inspect(os.path.realpath(position.name))
        if file is None or file.inode != position.inode or now - file.status.st_mtime < _IDLE_SECONDS:
            continue
        with suppress(OSError), resume.open_file(file) as stream:
            stream.seek(position.offset)
            rest = stream.read(_MAX_LINE_BYTES)
            if rest and b"\n" not in rest and not resume.is_gzip(file):
                changed = file.status.st_mtime
                yield Loss(changed, changed, f"{file.path} got a last line without a line break, which is not shipped")


def iter_compressed(events: Sequence[Event], directories: resume.Directories) -> Iterator[Loss]:
    """Yield the files that were compressed and deleted while Fluent Bit read them, and while they were in use.

    `resume.iter_unseen` finds those whose archive has more than Fluent Bit has read.
    """
    for event in events:
        if event.kind != resume.CLOSED or not event.position.created:
            continue
        for archive in filter(resume.is_gzip, directories.list_namesakes(event.position.name)):
            # The archive keeps the time of the last line.
            changed = archive.status.st_mtime
            has_closed_it = 0 <= event.latest - resume.read_birth(archive.path) + _TICK_SECONDS < _IDLE_SECONDS
            was_in_use = event.latest - changed < ROTATE_WAIT
            if has_closed_it and was_in_use and resume.read_unpacked_size(archive) == event.position.offset % 2**32:
                cause = "was compressed without delaycompress, so its program may have written to a deleted file"
                yield Loss(changed, event.latest, f"{archive.path} {cause}")
