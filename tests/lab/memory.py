# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keep temporary files in memory."""

import os

MEMORY_DIRECTORY, MIN_FREE_BYTES = "/dev/shm", 8 << 30


def memory_tmpdir() -> dict[str, str]:
    """Return TMPDIR for a file system in memory, where fsync is free. Return nothing if there is no usable one."""
    if "TMPDIR" in os.environ or not os.access(MEMORY_DIRECTORY, os.W_OK):
        return {}
    status = os.statvfs(MEMORY_DIRECTORY)
    is_usable = status.f_bavail * status.f_frsize >= MIN_FREE_BYTES and not status.f_flag & os.ST_NOEXEC
    return {"TMPDIR": MEMORY_DIRECTORY} if is_usable else {}
