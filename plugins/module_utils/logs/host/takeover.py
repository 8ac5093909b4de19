# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare what fluent-bit.service runs with the configuration of this collection."""

from __future__ import annotations

import glob
import os
import re
from contextlib import suppress
from typing import NamedTuple, Optional

from ...base.disk.files import read_regular
from ...base.errors import LogsError
from ...base.host.commands import Runner
from ...base.host.systemd import Systemd
from ...base.host.units import Unit
from ...base.untrusted import MAX_BYTES
from ...report.risks import Risk
from ..config.inputs import UNIT
from . import changed_fields, other_config
from .install import UNITS_DIRECTORY

OUR_FILES = ("custodes.yaml", "custodes.conf")
_DROP_IN_PARENTS = ("/lib", "/usr/lib", "/usr/local/lib", "/run", "/etc")
"""A drop-in hides one of the same name below an earlier directory."""
UNIT_FILE = f"{UNITS_DIRECTORY}/{UNIT}"
_PACKAGE_EXAMPLE = (["cpu"], ["stdout"])
"""The inputs and the outputs of the configuration in Fluent Bit's packages, which ships nothing."""


class State(NamedTuple):
    """The state of the service. `unit_file` is systemd's UnitFileState, such as enabled or masked."""

    is_running: bool = False
    unit_file: str = ""

    @property
    def is_in_use(self) -> bool:
        """Whether the service runs now, or is enabled."""
        return self.is_running or self.unit_file in ("enabled", "enabled-runtime")


class DropIn(NamedTuple):
    """A file that replaces the unit's ExecStart, and its command."""

    path: str
    command: list[str]


class Service(NamedTuple):
    """fluent-bit.service on this host. `run` runs a program, and `root` is used as "/"."""

    run: Runner
    root: str

    @property
    def systemd(self) -> Systemd:
        """The service manager, which raises LogsError."""
        return Systemd(self.run, LogsError)

    def read_pipeline(self) -> other_config.Pipeline:
        """Return the pipeline that the service runs, or would run. It is empty without such a service."""
        return other_config.read(self.read_command(), self.root)

    def read_command(self) -> list[str]:
        """Return the command that the service runs, or would run."""
        unit = self.systemd.find(UNIT)
        return self._read_command(str(unit.main_pid)) or _parse_exec_start(unit)

    def read_start_command(self) -> list[str]:
        """Return the command in the unit. If it is a wrapper script, the process has another command."""
        return _parse_exec_start(self.systemd.find(UNIT))

    def is_running(self) -> bool:
        """Return whether the service runs now."""
        return self.systemd.find(UNIT).is_active

    def read_state(self) -> State:
        """Return the state that the service has now."""
        unit = self.systemd.find(UNIT)
        return State(unit.is_started, unit.file_state)

    def _find_other_pipeline(self) -> Optional[other_config.Pipeline]:
        """Return the operator's pipeline, if the service runs it now or would after the next boot.

        The pipeline is empty if a script or a variable hides the configuration.
        """
        if not self.read_state().is_in_use:
            return None
        # The main process can be a script whose child is Fluent Bit.
        commands = [command for process in self.list_processes() if (command := self._read_command(process))]
        pipelines = [other_config.read(command, self.root) for command in commands or [self.read_start_command()]]
        known = next((pipeline for pipeline in pipelines if pipeline.files or pipeline.inputs), None)
        if known is None:
            return other_config.Pipeline() if self.has_other_unit() else None
        is_ours = any(os.path.basename(path) in OUR_FILES for path in known.files)
        is_example = (known.inputs, known.outputs) == _PACKAGE_EXAMPLE
        return None if is_ours or is_example else known

    def list_takeover_risks(self) -> list[Risk]:
        """Return the risk that the operator's pipeline stops, or nothing if there is no such pipeline."""
        pipeline = self._find_other_pipeline()
        if pipeline is None:
            return []
        source = f" from {pipeline.files[0]}" if pipeline.files else ""
        text = (
            f"{UNIT} runs its own configuration{source}, and this pipeline replaces it. These inputs stop: "
            f"{', '.join(pipeline.inputs) or 'none were recognized'}. These outputs stop: "
            f"{', '.join(pipeline.outputs) or 'none were recognized'}."
        )
        if changes := changed_fields.describe(pipeline.entries):
            text += (
                " Queries and alerts no longer find these fields, unless fluent_bit_snippet or an output's options "
                f"restore them: {'; '.join(changes)}."
            )
        return [Risk("replace_fluent_bit", text)]

    def list_lossy_outputs(self) -> list[str]:
        """Return the outputs of the running service that drop lines in a short outage."""
        pipelines = [other_config.read(self._read_command(pid), self.root) for pid in self.list_processes()]
        return sorted({output for pipeline in pipelines for output in pipeline.lossy_outputs})

    def starts_our_config(self) -> bool:
        """Return whether the command of the service names the configuration of this collection."""
        return names_our_config(" ".join(self.read_command()))

    def has_other_unit(self) -> bool:
        """Return whether the operator wrote the unit file, or it does not exist."""
        return not names_our_config(self.read_file(UNIT_FILE))

    def reject_drop_in(self, config: str) -> None:
        """Raise LogsError if a drop-in starts Fluent Bit with another configuration than `config`."""
        drop_in = self._find_drop_in()
        if drop_in is None:
            return
        pipeline = other_config.read(drop_in.command, self.root)
        # A script or a variable may start the right configuration. verify() checks the process.
        is_known = pipeline.files and pipeline.files[0].startswith("/") and "$" not in pipeline.files[0]
        if is_known and config not in pipeline.files:
            raise LogsError(
                f"Cannot configure Fluent Bit: the drop-in {drop_in.path} overrides ExecStart, so {UNIT} runs "
                f"{pipeline.files[0]} and not {config}. Nothing was changed. Remove the ExecStart lines from the "
                "drop-in, and run this task again."
            )

    def list_processes(self) -> list[str]:
        """Return the IDs of the main process, which is 0 for a stopped service, and of its children."""
        pid = str(self.systemd.find(UNIT).main_pid)
        return [pid, *self.read_file(f"/proc/{pid}/task/{pid}/children").split()]

    def runs_other_config(self, config: str) -> bool:
        """Return whether the service has a process, and neither that process nor a child runs `config`."""
        commands = [command for process in self.list_processes() if (command := self._read_command(process))]
        return bool(commands) and all(config not in other_config.read(one, self.root).files for one in commands)

    def verify(self, config: str) -> None:
        """Raise LogsError if a drop-in makes the service run another configuration than `config`."""
        drop_in = self._find_drop_in()
        if drop_in and self.runs_other_config(config):
            raise LogsError(
                f"{UNIT} was restarted, but does not run {config}. The drop-in {drop_in.path} overrides ExecStart. "
                "Remove the ExecStart lines from the drop-in, and run this task again."
            )

    def _find_drop_in(self) -> Optional[DropIn]:
        """Read the files, because systemd lists no drop-in before the unit is installed and loaded."""
        root = self.root.rstrip("/")
        by_name = {
            os.path.basename(path): path.removeprefix(root)
            for parent in _DROP_IN_PARENTS
            for path in glob.glob(f"{root}{parent}/systemd/system/{UNIT}.d/*.conf")
        }
        for name in sorted(by_name, reverse=True):
            text = self.read_file(by_name[name]).replace("\\\n", " ")
            commands = re.findall(r"(?m)^[ \t]*ExecStart[ \t]*=(.*)", text)
            if commands:
                return DropIn(by_name[name], commands[-1].split())
        return None

    def _read_command(self, pid: str) -> list[str]:
        return [word for word in self.read_file(f"/proc/{pid}/cmdline").split("\0") if word]

    def read_file(self, path: str) -> str:
        """Return the text of a file on the host, or "" if it is unreadable."""
        with suppress(OSError):
            return read_regular(os.path.realpath(self.root.rstrip("/") + path), MAX_BYTES).decode(errors="replace")
        return ""


def names_our_config(text: str) -> bool:
    """Return whether a unit or a command names the configuration of this collection."""
    return any(name in text for name in OUR_FILES)


def _parse_exec_start(unit: Unit) -> list[str]:
    return next(iter(unit.list_commands("ExecStart")), "").split()
