# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read a module's options from the named pipe that plugin_utils/door/pipe.py has made."""

from __future__ import annotations

import os
import stat
from contextlib import suppress
from functools import cache
from typing import Any

from ..errors import ConfigError
from ..untrusted import load_json

OPTION = "custodes_options_pipe"
"""The only option in the module's file. Its value is the path of the pipe."""


def read_options(path: str) -> dict[str, Any]:
    """Return a new copy of the options. Raises ConfigError."""
    try:
        return dict(load_json(_take_line(path), dict, surrogates=True))
    except (OSError, ValueError) as error:
        reason = error.strerror if isinstance(error, OSError) else "it has no complete options"
        raise ConfigError(
            f"Cannot read the options from the pipe {path}: {reason}. Nothing was changed. Check that a background "
            "process of Ansible's user can outlive its command on this host, and run the task again."
        ) from None


@cache
def _take_line(path: str) -> bytes:
    """A pipe gives its content only once. Its removal ends the process that holds it open."""
    # Without O_NONBLOCK, this would wait for ever if that process was killed.
    # Not through base/: the directory is private to the user who sends the module.
    with open(os.open(path, os.O_RDONLY | os.O_NONBLOCK | os.O_NOFOLLOW), "rb") as pipe:
        if not stat.S_ISFIFO(os.fstat(pipe.fileno()).st_mode):
            return b""
        os.set_blocking(pipe.fileno(), True)
        line = pipe.readline()
    with suppress(OSError):
        # Not through base/: the directory is private to the user who sends the module.
        os.unlink(path)
    return line
