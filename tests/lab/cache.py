# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The cache directory outside of the checkout, for files that take long to create, and its locks."""

from __future__ import annotations

import fcntl
import os
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from .processes import LabError


def cache_directory() -> Path:
    """Create and return the cache directory. Raises LabError if it cannot be created or written."""
    directory = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "custodes-lab"
    try:
        directory.mkdir(parents=True, exist_ok=True)
        cause = "" if os.access(directory, os.W_OK | os.X_OK) else "this account cannot write in it"
    except OSError as error:
        cause = error.strerror or str(error)
    if cause:
        raise LabError(
            f"Cannot use the cache directory {directory}: {cause}. Set XDG_CACHE_HOME to a writable directory."
        )
    return directory


@contextmanager
def locked(name: str, waiting: Callable[[], None] | None = None) -> Iterator[None]:
    """Hold the named lock. Call `waiting` if another process already holds it."""
    with (cache_directory() / f"{name}.lock").open("w") as handle:
        try:
            fcntl.flock(handle, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            if waiting is not None:
                waiting()
            fcntl.flock(handle, fcntl.LOCK_EX)
        yield
