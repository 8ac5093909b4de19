# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read, describe and write the agent's executable file. agent/zipapp.py builds its content."""

from __future__ import annotations

import hashlib
import io
import os
import re
import zipfile
from typing import Optional, Protocol

AGENT = "/usr/local/bin/custodes"
HOME = "/opt/custodes"
"""Has the agent's virtual environment, if a command needs one."""
MODE = 0o755


class Builder(Protocol):
    """Builds the agent. A module passes it in, because the agent has the code of every job."""

    def __call__(self, interpreter: str, *, compiled: bool = True) -> bytes:
        """Return the content of the executable file. Raises FileError."""


def parse_interpreter(content: bytes) -> Optional[str]:
    """Return an installed agent's interpreter, or None if the content is not an agent."""
    match = re.match(rb"#!(/\S+) -IS?\n", content)
    return os.fsdecode(match[1]) if match else None


def describe(content: bytes) -> str:
    """List the files of an agent, one per line, for a diff."""
    try:
        with zipfile.ZipFile(io.BytesIO(content)) as archive:
            files = [f"{hashlib.sha256(archive.read(name)).hexdigest()[:16]}  {name}" for name in archive.namelist()]
    except zipfile.BadZipFile:
        return f"{len(content)} bytes, not an agent\n" if content else ""
    return "\n".join([content.split(b"\n", 1)[0].decode(errors="replace"), *files]) + "\n"
