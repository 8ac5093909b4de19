# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The automatic rollback timer: a transient systemd timer, or a background process on hosts without systemd."""

from __future__ import annotations

import os
import shlex
import signal
import subprocess
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any, Optional

from ...base.disk.files import explain
from ...base.errors import DrillError
from ...base.host import receipts
from ...base.host.commands import Runner
from ...base.host.systemd import Systemd
from .fault_commands import TIMEOUT, Fault, describe_failure

SYSTEMD = Path("/run/systemd/system")
"""This directory exists if systemd is the init system. Source: sd_booted(3)."""

# Retry until the rollback succeeds, the service is healthy, or the state file is deleted. Record the time of success.
# A command that hangs is stopped, and the limit doubles so that a slow command can still finish. The trap is needed
# because timeout leaves the process group. systemd would expand a variable in braces, so the script has none.
# Output would reach the journal unredacted. The drill's own rollback repeats the command, and reports its failure.
_ROLLBACK_SCRIPT = (
    "exec >/dev/null 2>&1; "
    f"state=$1; file=$2; limit={TIMEOUT}; trap 'kill $!; exit 1' TERM; "
    'command -v timeout >/dev/null || timeout() { shift 3; "$@"; }; '
    'try() { timeout -s KILL "$limit" /bin/sh -c "exec $1" & wait $!; status=$?; '
    '[ "$status" -ne 137 ] || limit=$((limit * 2)); return "$status"; }; '
    'until try "$3" || try "$4"; do sleep 5; [ -e "$state" ] || exit 1; done; '
    'date -u +%Y-%m-%dT%H:%M:%S.000Z >"$file.new" && mv "$file.new" "$file"'
)
_ENVIRONMENT = ("HOME", "PATH", "KUBECONFIG")
"""Environment variables that the rollback command needs. A transient systemd service does not inherit them."""


class RollbackTimer:
    """Start and stop the timers of one host. If `systemd` is None, the init system is detected."""

    def __init__(self, run: Runner, systemd: Optional[bool] = None) -> None:
        self._run = run
        self._systemd = SYSTEMD.is_dir() if systemd is None else systemd

    def command_prefix(self) -> list[str]:
        """Return the prefix that runs a command with the timer's environment. Empty if the timer inherits ours."""
        return ["env", "-i", *_list_variables()] if self._systemd else []

    def start(self, fault: Fault, seconds: float, state_file: Path, timer_file: Path) -> dict[str, Any]:
        """Start the timer, and return the values that `stop` needs. Raises DrillError."""
        arguments = [str(state_file), str(timer_file), fault.format_rollback(), shlex.join(fault.check)]
        if self._systemd:
            argv = ["systemd-run", "--quiet", f"--unit={_get_unit_name(fault.name)}", f"--on-active={seconds:g}"]
            argv += ["--timer-property=AccuracySec=1s", "--collect"]
            # By default, the description is the command line, which systemd would write to the journal.
            argv += [f"--description=Rollback of the drill fault {fault.name}"]
            argv += [f"--setenv={variable}" for variable in _list_variables()]
            # systemd expands variables in the command, so each literal $ must be written as $$.
            argv += ["/bin/sh", "-c", _ROLLBACK_SCRIPT, "sh", *(word.replace("$", "$$") for word in arguments)]
            result = self._run(argv)
            if result.status:
                failure = describe_failure(argv[:4], result.status, result.output)
                raise DrillError(f"cannot start the rollback timer. {failure}")
            for kind in ("timer", "service"):
                receipts.record(f"/run/systemd/transient/{_get_unit_name(fault.name)}.{kind}")
            return {}
        try:
            # pylint: disable-next=ansible-bad-function
            process = subprocess.Popen(
                ["/bin/sh", "-c", f'sleep "$1"; shift; {_ROLLBACK_SCRIPT}', "sh", f"{seconds:g}", *arguments],
                stdin=subprocess.DEVNULL,
                stdout=subprocess.DEVNULL,
                stderr=subprocess.DEVNULL,
                start_new_session=True,
            )
        except OSError as error:
            raise DrillError(f"cannot start the rollback timer: {explain(error)}.") from error
        return {"timer_pid": process.pid, "timer_started": read_start_time(process.pid)}

    def stop(self, name: str, state: Mapping[str, Any]) -> None:
        """Stop the timer, also if it is already retrying the rollback."""
        if self._systemd:
            unit = state.get("timer_unit") or _get_unit_name(name)
            Systemd(self._run).attempt("stop", f"{unit}.timer", f"{unit}.service")
            return
        pid, started = state.get("timer_pid"), state.get("timer_started")
        if pid and started and read_start_time(pid) == started:
            # The shell has its own session, so the signal also terminates its sleep command.
            with suppress(ProcessLookupError):
                os.killpg(pid, signal.SIGTERM)


def _list_variables() -> list[str]:
    return [f"{name}={os.environ[name]}" for name in _ENVIRONMENT if name in os.environ]


def _get_unit_name(name: str) -> str:
    return f"custodes-drill-{name}-rollback"


def read_start_time(pid: int) -> Optional[str]:
    """Return the start time of a process, which is used to detect PID reuse. None if it has ended."""
    try:
        fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
        return None if fields[0] == "Z" else fields[19]
    except (OSError, IndexError):
        return None
