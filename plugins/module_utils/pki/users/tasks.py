# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Search a host for the users of a CA, and let its files follow a rotation."""

from __future__ import annotations

from typing import Any

from ...base.disk.service_paths import read
from ...base.door.marks import Flat, Seconds, on_host
from ...base.door.tasks import HostTask
from ...base.errors import TlsError
from ...base.text import join_names
from ...base.text_files import decode_text
from ...proc.procfs import Proc
from ...report.model import Note, OpenPoint
from ..store_files import MAX_STORE_BYTES
from ..system_store import find_system_store
from .follow import Changes, apply_edit, apply_to_directory, reload_units
from .guard import Guard, describe
from .health import Scope
from .search import Request, search


@on_host
def search_host(task: HostTask, request: Flat[Request]) -> dict[str, Any]:
    """Return the files, the listeners and the services that were ``found``, and whether the host has openssl."""
    found = search(request, find_system_store(task.get_bin_path), Proc(), task.run_program)
    has_openssl = task.run_program(["openssl", "version"])[0] == 0
    return {"found": found.to_dict(), "has_openssl": has_openssl}


@on_host
def record_host(task: HostTask, scope: Scope) -> dict[str, Any]:
    """Record what works on this host, and save its files."""
    _open_guard(task, scope).record()
    return {}


@on_host
def update_ca_files(task: HostTask, changes: Changes, scope: Scope, bundle: str, wait: Seconds) -> dict[str, Any]:
    """End a step: change the CA files, reload their units, and compare the host with its record.

    Return the text of the host's `bundle`. After a difference, undo the whole step, and raise TlsError.
    """
    check_mode, run = task.check_mode, task.run_program
    linked = [apply_to_directory(edit, run, check_mode=check_mode) for edit in changes.directories]
    edited = [edit.path for edit in changes.edits if apply_edit(edit, check_mode=check_mode)]
    is_changed = any(linked) or bool(edited)
    if check_mode:
        return {"changed": is_changed}
    is_changed |= reload_units(changes.files_by_unit, changes.restarted, run)
    guard = _open_guard(task, scope)
    record = guard.load()
    if record is None:
        task.report(OpenPoint("The host has lost its record during a step, as in a reboot, so it was not compared."))
    elif lost := guard.compare(record, wait):
        raise TlsError(f"{describe(lost)} {guard.undo(record, wait)}")
    if guard.started:
        task.report(Note(f"{join_names(guard.started)} ended during a reload or a renewal. The run started it again."))
    trusted = read(bundle, MAX_STORE_BYTES)
    if trusted is None:
        raise TlsError(
            f"Cannot verify the roots of this host: {bundle} does not exist. Set ca_rotation_bundle to the file that "
            "contains all trusted roots."
        )
    is_changed |= bool(guard.started)
    return {"changed": is_changed, "edited": edited, "bundle_text": decode_text(trusted.data, "replace")}


@on_host
def undo_step(task: HostTask, scope: Scope, wait: Seconds) -> dict[str, Any]:
    """Undo a step that has failed, and return the ``outcome``. It is empty if the step is already undone."""
    guard = _open_guard(task, scope)
    record = guard.load()
    return {"outcome": guard.undo(record, wait) if record else ""}


@on_host
def discard_record(task: HostTask, scope: Scope) -> dict[str, Any]:
    """Delete the saved files."""
    _open_guard(task, scope).discard()
    return {}


def _open_guard(task: HostTask, scope: Scope) -> Guard:
    return Guard(scope, task.run_program, find_system_store(task.get_bin_path))
