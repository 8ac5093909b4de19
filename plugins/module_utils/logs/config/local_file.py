# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Size the local copy of all lines, so that it outlasts a full queue.

Fluent Bit 5.1.1 limits only the number of archives, and lines do not always compress well. So it keeps many compressed
archives only where the timer of the dead-letter queue limits their bytes, with get_archive_limit().
"""

from __future__ import annotations

import math
from collections.abc import Mapping
from typing import Any

from .formats import Section

DIRECTORY = "/var/lib/fluent-bit/local"
FILE_BYTES = 100_000_000
PLAIN_ARCHIVES = 10
"""The number of archives where no timer limits their bytes."""
ARCHIVES_PER_FILE = 10
"""This many compressed archives get the disk space of one plain file."""
MIN_ARCHIVES = 90
"""With the working files, these need the same disk space as PLAIN_ARCHIVES."""
MAX_ARCHIVES = 500
"""A reader opens all archives simultaneously."""
WORKING_FILES = 2
"""The current file, and the archive that Fluent Bit adds between two runs of the timer."""
QUEUE_FACTOR = 3
"""A line has up to about 1.5 times as many bytes in JSON as in a queue, so this is the lines of two full queues."""


def build_rotation(options: Mapping[str, Any]) -> Section:
    """Return the rotation options of the file output. See fluent_bit.build_sections() for `options`."""
    spec = options["local_file"]
    size = int(spec.get("max_bytes") or FILE_BYTES)
    has_timer = bool(options.get("dead_letter_max_bytes"))
    if has_timer and not spec.get("is_plain"):
        count, gzip = spec.get("archives") or _count_archives(options, size), "on"
    else:
        count, gzip = PLAIN_ARCHIVES, "off"
    return {"rotate": "on", "rotate_max_size": str(size), "rotate_max_files": int(count), "rotate_gzip": gzip}


def _count_archives(options: Mapping[str, Any], size: int) -> int:
    common = options["queue_max_bytes"]
    largest_queue = max(int(output.get("queue_max_bytes") or common) for output in options["outputs"].values())
    wanted = math.ceil(QUEUE_FACTOR * largest_queue / size)
    return min(max(wanted, MIN_ARCHIVES), MAX_ARCHIVES)


def is_limited_by_timer(output: Section) -> bool:
    """Return whether an output is the local copy with compressed archives."""
    return output.get("alias") == "local" and output.get("rotate_gzip") == "on"


def count_full_files(output: Section) -> int:
    """Return the disk space of a file output that rotates, as a number of files of the maximum size."""
    archives = int(output["rotate_max_files"])
    if is_limited_by_timer(output):
        return math.ceil(archives / ARCHIVES_PER_FILE) + WORKING_FILES
    return archives + 1


def get_archive_limit(output: Section) -> int:
    """Return the bytes that the timer allows for the archives of the local copy."""
    return (count_full_files(output) - WORKING_FILES) * int(output["rotate_max_size"])
