# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keep the fluent-bit.service that a host had before this pipeline, and give it back at the removal.

The pipeline changes no configuration of that service. It replaces only the unit file, and the service's state.
"""

from __future__ import annotations

import json
import os
import stat
import time
from contextlib import suppress
from typing import NamedTuple, Optional

from ...base.errors import LogsError
from ...base.formats import check_format
from ...base.untrusted import load_json
from ...report.model import Fix, Note, OpenPoint, Remark
from ..config.inputs import UNIT
from .install import File
from .takeover import UNIT_FILE, Service, State

FORMAT = 1
SETTLE_SECONDS = 3.0
"""systemd reports a start as successful before Fluent Bit has read its configuration."""

_VERBS = {"enabled": "enable", "enabled-runtime": "enable --runtime", "masked": "mask"}
"""By UnitFileState, the arguments of systemctl that restore it. The removal leaves the service disabled."""
_PRIVATE = 0o600
_USUAL_UNIT_MODE = 0o644


class _Record(NamedTuple):
    """The earlier state, and the mode of the earlier unit file."""

    state: State
    unit_mode: int


class EarlierService(NamedTuple):
    """The files in `directory` that describe the earlier service."""

    service: Service
    directory: str

    @property
    def _unit_copy(self) -> str:
        return f"{self.directory}/{UNIT}.orig"

    @property
    def _record_file(self) -> str:
        return f"{self.directory}/{UNIT}.orig.json"

    def plan_copies(self) -> list[File]:
        """Return the files that keep the present service. They replace those of an older service."""
        unit, state = self.service.read_file(UNIT_FILE), self.service.read_state()
        is_in_use = state.is_in_use and not self.service.starts_our_config()
        if not (unit or is_in_use or state.unit_file == "masked"):
            return self.plan_cleanup()
        mode = _USUAL_UNIT_MODE
        if unit:
            mode = stat.S_IMODE(os.stat(self.service.root.rstrip("/") + UNIT_FILE).st_mode)
        record = json.dumps({"format": FORMAT, **state._asdict(), "unit_mode": mode}) + "\n"
        # A unit may have secrets in any form.
        return [File(self._unit_copy, unit or None, _PRIVATE, secret=True), File(self._record_file, record)]

    def plan_unit(self) -> File:
        """Return the unit file as it was. Without a copy, the host had none. Raises LogsError."""
        unit, record = self.service.read_file(self._unit_copy), self._read_record()
        if not unit:
            return File(UNIT_FILE, None)
        return File(UNIT_FILE, unit, record.unit_mode if record else _PRIVATE, secret=True)

    def plan_cleanup(self) -> list[File]:
        """Return the copies as files to remove."""
        return [File(self._record_file, None), File(self._unit_copy, None, secret=True)]

    def is_recorded(self) -> bool:
        """Return whether the service still waits for its earlier state. Raises LogsError."""
        return self._read_record() is not None

    def restore_state(self) -> Optional[Remark]:
        """Enable and start the service if it was so. Its unit file must be back. Raises LogsError."""
        record = self._read_record()
        if record is None:
            if not self.service.read_file(self._unit_copy):
                return None
            text = f"The earlier {UNIT} is back, but stopped. The release that replaced it has not recorded its state."
            return Note(text, Fix("To ship its logs again, run on the host:", f"systemctl enable --now {UNIT}"))
        systemd = self.service.systemd
        try:
            systemd.require("daemon-reload")
            if verb := _VERBS.get(record.state.unit_file):
                systemd.require(verb, UNIT)
            if record.state.is_running:
                systemd.require("start", UNIT)
        except LogsError as error:
            return self._describe_failure(str(error))
        if record.state.is_running and not self._keeps_running():
            return self._describe_failure(f"Its journal ends with: {systemd.read_last_run(UNIT)[-1000:]}")
        return None

    def _describe_failure(self, reason: str) -> OpenPoint:
        text = f"The pipeline is removed, but the earlier {UNIT} does not work again. {reason}"
        advice = f"Repair that service, and run the removal again. If it may stay stopped, delete {self._record_file}."
        return OpenPoint(text, Fix(advice))

    def _keeps_running(self) -> bool:
        """A unit with Restart= is active again after each crash, but with another process."""
        first_process = self.service.list_processes()[0]
        time.sleep(SETTLE_SECONDS)
        return self.service.is_running() and self.service.list_processes()[0] == first_process

    def _read_record(self) -> Optional[_Record]:
        text = self.service.read_file(self._record_file)
        if not text:
            return None
        with suppress(KeyError, TypeError, ValueError):
            fields = load_json(text, dict)
            check_format(fields, self._record_file, FORMAT)
            return _Record(State(bool(fields["is_running"]), str(fields["unit_file"])), int(fields["unit_mode"]))
        raise LogsError(
            f"Cannot read the earlier state of {UNIT}: {self._record_file} is damaged. Nothing was changed. Delete "
            "that file, run this task again, and then start the earlier service yourself."
        )
