# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The place for temporary files that systemd must read.

With SELinux, a file in /tmp, /var/tmp or a home directory gets a label that systemd may not open. One in /run gets
var_run_t, which it may open. /run is also in memory, so a secret does not reach the disk.
"""

from __future__ import annotations

import os
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager

from ..disk.files import explain
from ..disk.paths import discard_tree, make_temporary_directory
from ..errors import CustodesError


def get_runtime_directory() -> str:
    """Return /run. Another user than root cannot write there, but cannot give files to systemd either."""
    return tempfile.gettempdir() if os.geteuid() else "/run"


@contextmanager
def staging_directory(purpose: str, error_type: type[CustodesError]) -> Iterator[str]:
    """Yield a new directory with mode 0700, and remove it afterwards. Raises `error_type`."""
    parent = get_runtime_directory()
    try:
        directory = make_temporary_directory(parent, f"custodes-{purpose}-")
    except OSError as error:
        raise error_type(f"Cannot create a directory in {parent}: {explain(error)}. Nothing was changed.") from error
    try:
        yield directory
    finally:
        discard_tree(directory)
