# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Prepare a host to become a machine image, so that each machine from that image takes a baseline of its own.

Only this explicit step asks for a new baseline. An intruder can change a machine ID, a host name or a disk's serial
number, so none of them does.
"""

from __future__ import annotations

import fnmatch
import os
from collections.abc import Iterator
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING

from ...base.disk.files import explain, new_file
from ...base.disk.paths import remove_file
from ...base.disk.run_lock import locked
from ...base.errors import DetectionError
from ..settings import Settings
from . import records

if TYPE_CHECKING:
    from ...base.host.systemd import Systemd

_UNITS = (
    *("custodes-detection.timer", "custodes-sweep.timer"),
    *("custodes-detection.service", "custodes-sweep.service", "custodes-resident.service"),
)
_SYSTEMCTL_SECONDS = 60


def prepare(settings: Settings) -> None:
    """Stop the scans until the next boot, and delete all records of this host. Raises DetectionError and FileError."""
    stop = _connect().attempt("stop", *_UNITS)
    if stop.status:
        raise DetectionError(f"Cannot stop the scanner's units: {stop.reason} No record was deleted.")
    with locked(settings.state_directory, "scan"):
        with new_file(_get_mark(settings)):
            pass
        try:
            for path in list(_iter_records(settings)):
                remove_file(path)
        except OSError as error:
            raise DetectionError(
                f"Cannot delete the scanner's records: {explain(error)}. The timers are stopped. Fix the cause, and "
                "run this command again."
            ) from error


def _iter_records(settings: Settings) -> Iterator[str]:
    for directory, patterns in ((settings.state_directory, records.STATE), (settings.log_directory, records.LOGS)):
        names = os.listdir(directory) if os.path.isdir(directory) else []
        for pattern in patterns:
            yield from (os.path.join(directory, name) for name in fnmatch.filter(names, pattern))
    if settings.metrics_file:
        yield settings.metrics_file
    yield settings.state_file


def is_prepared(settings: Settings) -> bool:
    """Return whether this machine has booted from a prepared image, and has no baseline yet."""
    return os.path.lexists(_get_mark(settings)) and not os.path.lexists(settings.baseline_file)


def is_set_up() -> bool:
    """Return whether systemd has finished all jobs of the boot, which include those of cloud-init."""
    return _connect().attempt("is-system-running").stdout.strip() in ("running", "degraded")


def finish(settings: Settings) -> None:
    """Note that this machine has a baseline, so that its loss is a finding."""
    with suppress(OSError):
        if os.path.lexists(_get_mark(settings)):
            remove_file(_get_mark(settings))


def _get_mark(settings: Settings) -> str:
    return os.path.join(settings.state_directory, records.IMAGE)


def _connect() -> Systemd:
    # An ordinary scan does not need these imports.
    from ...base.host.commands import run_program  # noqa: PLC0415
    from ...base.host.systemd import Systemd  # noqa: PLC0415

    return Systemd(partial(run_program, timeout=_SYSTEMCTL_SECONDS))
