# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Search a host for the users of a CA, and let its files follow a rotation."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from ...base.disk.service_paths import read
from ...base.errors import TlsError
from ...base.text_files import decode_text
from ...door.marks import Flat, on_host
from ...door.tasks import HostTask
from ...proc.procfs import Proc
from ..store_files import MAX_STORE_BYTES
from ..system_store import find_system_store
from .follow import Edit, apply_edit, apply_to_directory, reload_units
from .search import Request, search


@on_host
def search_host(task: HostTask, request: Flat[Request]) -> dict[str, Any]:
    """Return the files, the listeners and the services that were ``found``, and whether the host has openssl."""
    found = search(request, find_system_store(task.get_bin_path), Proc(), task.run_program)
    has_openssl = task.run_program(["openssl", "version"])[0] == 0
    return {"found": found.to_dict(), "has_openssl": has_openssl}


@on_host
def update_ca_files(
    task: HostTask,
    edits: Sequence[Edit],
    directories: Sequence[Edit],
    files_by_unit: Mapping[str, Sequence[str]],
    restarted: Sequence[str],
    bundle: str,
) -> dict[str, Any]:
    """Change CA files and hashed directories, reload their units, and return the text of the host's `bundle`."""
    check_mode, run = task.check_mode, task.run_program
    linked = [apply_to_directory(edit, run, check_mode=check_mode) for edit in directories]
    edited = [edit.path for edit in edits if apply_edit(edit, check_mode=check_mode)]
    is_changed = any(linked) or bool(edited)
    if check_mode:
        return {"changed": is_changed}
    is_changed |= reload_units(files_by_unit, restarted, run)
    trusted = read(bundle, MAX_STORE_BYTES)
    if trusted is None:
        raise TlsError(
            f"Cannot verify the roots of this host: {bundle} does not exist. Set ca_rotation_bundle to the file that "
            "contains all trusted roots."
        )
    return {"changed": is_changed, "edited": edited, "bundle_text": decode_text(trusted.data, "replace")}
