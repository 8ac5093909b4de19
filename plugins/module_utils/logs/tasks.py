# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Log a marker line, and search the backends for it."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Annotated, Any, Literal

from ..base.door.marks import FLAT, FilePath, on_host
from ..base.door.tasks import HostTask
from ..base.errors import LogsError
from ..report.model import Note
from . import marker as markers
from .backends import marker_search
from .host import input_rows, marker_destination
from .host.installed import find_installed
from .host.takeover import Service
from .host.unread_files import find_unread


@on_host
def write_marker(
    task: HostTask,
    file: FilePath | None = None,
    format: Literal["plain", "cri"] = "plain",  # noqa: A002 - as in log_pipeline_marker_format
) -> dict[str, Any]:
    """Log one line with a random ID, as any other program would. Check mode logs nothing, and returns no ``marker``.

    Args:
        file: without it, the line goes to the first destination that an input of fluent-bit.service reads.
        format: that of the line in `file`. Container logs have the format ``cri``.
    """
    service = Service(task.run_program, "/")
    installed = find_installed(service)
    rows = input_rows.list_rows(installed, find_unread(installed.inputs)) if installed else []
    result = {"changed": True, "inputs": [row._asdict() for row in rows], "lossy_outputs": service.list_lossy_outputs()}
    state = service.read_state()
    result["is_disabled"] = state.is_running and state.unit_file == "disabled"
    destination: markers.Destination | None
    if file:
        destination = markers.File(file, format)
    elif installed:
        destination = marker_destination.choose(installed.inputs)
    else:
        destination = marker_destination.choose_for_other(service.read_pipeline())
    if destination is None:
        if not task.check_mode:
            raise LogsError(marker_destination.NO_DESTINATION)
        # A deployment in check mode has not replaced the inputs yet.
        text = f"With the inputs that are installed now, a real run would fail. {marker_destination.NO_DESTINATION}"
        task.report(Note(text))
        return {**result, "destination": ""}
    result["destination"] = destination.describe()
    if task.check_mode:
        destination.check()
        return result
    marker = markers.new_marker()
    return {**result, "marker": marker, "time": destination.send(marker)}


@on_host
def plan_marker(inputs: Sequence[dict[str, Any]], file: FilePath | None = None) -> dict[str, Any]:
    """Fail unless `file`, or one of the `inputs` of a pipeline that is not installed yet, can take a marker line."""
    if file:
        chosen = markers.File(file, "plain")
        chosen.check()
        return {"destination": chosen.describe()}
    destination = marker_destination.choose(marker_destination.build_planned(inputs))
    if destination is None:
        raise LogsError(marker_destination.NO_DESTINATION)
    return {"destination": destination.describe()}


@on_host
def find_marker(
    task: HostTask, search: Annotated[dict[str, Any], {FLAT: True, "options": marker_search.SPEC}]
) -> dict[str, Any]:
    """Query each backend until it returns the marker's line. See `marker_search.search_marker`."""
    # The marker is not a secret: the operator needs it to search manually.
    task.mask_only(marker_search.list_secrets(search["backends"]))
    return marker_search.search_marker(search)
