# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the configuration of the snapshot agent and of the restore test, and put it back after a failed change."""

from __future__ import annotations

import base64
from collections.abc import Mapping
from pathlib import Path
from typing import TypedDict

from ....base.disk.owned_files import Content, put, read
from .jobs import SECRET_ID

_PATTERNS = (
    *(f"etc/custodes/{name}" for name in ("snapshot.json", "restore-test.json", "protect_vault.json", "*-ca.pem")),
    *(f"etc/custodes/{name}" for name in ("credentials/*", "snapshot-*/snapshot.json", "snapshot-*/credentials/*")),
    *(f"etc/systemd/system/custodes-{name}*" for name in ("snapshot", "standby", "start-check", "restore", "raft-log")),
)


class SavedFile(TypedDict):
    """A file of root. `content` is base64."""

    content: str
    mode: int
    gid: int


def save_files(root: str = "/") -> dict[str, SavedFile]:
    """Return the files by their path. They contain secrets. Raises FileError."""
    paths = {path for pattern in _PATTERNS for path in Path(root).glob(pattern)}
    files: dict[str, SavedFile] = {}
    for path in sorted(paths):
        # A run may replace the secret ID and destroy the previous one, so that file must stay as it is.
        is_regular = path.is_file() and not path.is_symlink()
        if is_regular and path.name != SECRET_ID and (content := read(str(path))):
            files[str(path)] = {
                "content": base64.b64encode(content.data).decode(),
                "mode": content.mode,
                "gid": content.gid,
            }
    return files


def restore_files(saved: Mapping[str, SavedFile], root: str = "/") -> list[str]:
    """Put the saved files back, and remove those that are new. Return the changed paths. Raises FileError."""
    current = save_files(root)
    changed = sorted(path for path in {*saved, *current} if saved.get(path) != current.get(path))
    for path in changed:
        file = saved.get(path)
        content = Content(base64.b64decode(file["content"]), file["mode"], gid=file["gid"]) if file else None
        put(path, content, is_rollback=True)
    return changed
