# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Let a role read and write files without following a link that another user controls."""

from __future__ import annotations

import base64
import os
from collections.abc import Sequence
from pathlib import Path
from typing import Any, Literal

from ..base.disk import service_paths
from ..base.disk.install import build_diff, validation_directory
from ..base.disk.owned_files import Content, put
from ..base.door.marks import FilePath, Private, on_host
from ..base.door.tasks import HostTask
from ..base.errors import FileError
from ..base.text import shorten_output

_MAX_BYTES = 16 * 1024 * 1024


@on_host
def read_files(paths: Sequence[FilePath], return_content: bool = False) -> dict[str, Any]:
    """Return the existing ``files``, with their content in Base64, and whether another user controls a path."""
    files = []
    for path in paths:
        file = service_paths.read(path, _MAX_BYTES)
        if file:
            content = {"content": base64.b64encode(file.data).decode()} if return_content else {}
            files.append({"path": path, "uid": file.uid, "gid": file.gid, "mode": f"0{file.mode:03o}", **content})
    return {"files": files, "exposed": any(service_paths.is_exposed(path) for path in paths)}


@on_host
def ensure_directory(
    task: HostTask, path: FilePath, mode: str, owner: str | None = None, group: str | None = None
) -> dict[str, Any]:
    """Create a directory, or correct its permissions."""
    path = service_paths.resolve(path)
    try:
        permissions = service_paths.parse_permissions(mode, owner, group)
    except KeyError as error:
        # In check mode, an earlier task has not created the user yet.
        if task.check_mode:
            return {"changed": True, "path": path}
        raise FileError(f"The owner or group of {path} does not exist on this host: {error.args[0]}.") from error
    return {"changed": service_paths.ensure_directory(path, permissions, task.check_mode), "path": path}


@on_host
def ensure_file(
    task: HostTask,
    path: FilePath,
    state: Literal["present", "absent"] = "present",
    content: Private[str] = "",
    mode: str = "0644",
    uid: int | None = None,
    gid: int | None = None,
    validate: Sequence[str] = (),
) -> dict[str, Any]:
    """Write or remove a file.

    Args:
        content: in Base64, so that no template changes it.
        uid: without it, a file keeps its owner. The same applies to `gid`.
        validate: a command that must accept a copy of the new file, whose path is its last argument.
    """
    before = service_paths.read(path, _MAX_BYTES)
    after = _build_content(_decode(path, content), mode, uid, gid, before) if state == "present" else None
    result: dict[str, Any] = {"changed": before != after, "path": path}
    if before == after:
        return result
    # In check mode, an earlier task may not have installed the program.
    if after and validate and (not task.check_mode or task.get_bin_path(validate[0])):
        _validate(task, path, validate, after.data)
    if not task.check_mode:
        service_paths.put(path, after)
    # The diff omits the content of a removed file, because another author may have written that file.
    if after and task.diff_mode:
        old, new = (one.data.decode(errors="replace") if one else "" for one in (before, after))
        result["diff"] = build_diff(path, old, new)
    return result


def _decode(path: str, content: str) -> bytes:
    try:
        return base64.b64decode(content, validate=True)
    except ValueError as error:
        raise FileError(
            f"Cannot write {path}: the content option is not Base64. Nothing was changed. Use the b64encode filter."
        ) from error


def _build_content(data: bytes, mode: str, uid: int | None, gid: int | None, before: Content | None) -> Content:
    old_uid, old_gid = (before.uid, before.gid) if before else (os.geteuid(), os.getegid())
    bits = service_paths.parse_permissions(mode, None, None).mode & 0o777
    acl = before.acl if before and (before.mode, before.uid) == (bits, uid) else b""
    return Content(data, bits, old_uid if uid is None else uid, old_gid if gid is None else gid, acl)


def _validate(task: HostTask, path: str, command: Sequence[str], data: bytes) -> None:
    with validation_directory("custodes-", FileError, f"{path} was not changed") as directory:
        copy = str(Path(directory, Path(path).name))
        put(copy, Content(data, 0o600))
        result = task.run_program([*command, copy])
    if result.status:
        details = shorten_output(result.output.replace(copy, path), 2000)
        raise FileError(
            f"Cannot write {path}: the check with {command[0]} failed with exit code {result.status}. The file was not "
            f"changed. Output: {details or '(none)'}"
        )
