# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ask and control the systemd of this host. Sources: systemctl(1) and systemd-analyze(1)."""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from functools import partial

from ..errors import CustodesError, ServiceError
from ..times import find_times
from .commands import Completed, Runner, require
from .units import Unit, parse_units

JOURNAL_LINES = 20

_PLAIN = {"LC_ALL": "C.UTF-8", "SYSTEMD_COLORS": "0", "SYSTEMD_LOG_COLOR": "0"}
_PLAIN_IN_UTC = {**_PLAIN, "TZ": "UTC"}


class Systemd:
    """The service manager. A method that raises an error raises the type `error`."""

    def __init__(self, run: Runner, error: type[CustodesError] = ServiceError) -> None:
        self._run, self._error = run, error
        self._run_plainly = partial(run, environment=_PLAIN_IN_UTC)

    def attempt(self, verb: str, *units: str) -> Completed:
        """Run systemctl. `verb` can have options, as in "disable --now"."""
        return self._run_plainly(_build_command(verb, units))

    def require(self, verb: str, *units: str) -> str:
        """Like `attempt`, but return the output, and raise an error at a failure."""
        return require(self._run_plainly, _build_command(verb, units), self._error)

    def lift_start_limit(self, *units: str) -> None:
        """Let units start that have failed or started too often. Vault's packages allow three starts in 60 s."""
        # The command fails for a unit that systemd has not loaded, which has no limit to lift.
        self.attempt("reset-failed", *units)

    def await_run(self, service: str) -> None:
        """Wait until a oneshot service has ended. A start would only join that run, which has read earlier files."""
        if self.find(service).active_state == "activating":
            self.attempt("start", service)

    def read_all(self, names: Sequence[str]) -> dict[str, Unit]:
        """Return the units for names, aliases and patterns, by their full names. Raises an error without systemd."""
        if not names:
            return {}
        # The standard output can contain secrets, so the error must not quote it.
        status, stdout, stderr = self.attempt("show", *names)
        if status:
            reason = Completed(status, "", stderr).reason.rstrip(".") or f"status {status}"
            raise self._error(f"Cannot read {', '.join(names):.200} from systemd: {reason}.")
        return {unit.name: unit for unit in parse_units(stdout)}

    def read(self, name: str) -> Unit:
        """Return a unit. A missing one has the load state not-found. Raises an error without systemd."""
        return next(iter(self.read_all([name]).values()), Unit())

    def find(self, name: str | None) -> Unit:
        """Like `read`, but return an empty unit if systemd does not answer, or if the name is empty or invalid."""
        try:
            return self.read(name) if name else Unit()
        except self._error:
            return Unit()

    def read_environment(self) -> str:
        """Return a line NAME=VALUE for each variable that all services get. A value may be secret."""
        return self.attempt("show-environment").stdout

    def read_version(self) -> int | None:
        """Return the version, or None if it is unknown."""
        found = re.search(r"systemd (\d+)", self.attempt("--version").stdout)
        return int(found[1]) if found else None

    def read_last_run(self, service: str, lines: int = JOURNAL_LINES) -> str:
        """Return the last lines of the service's last run in the journal."""
        invocation = self.find(service).invocation
        # The first field marks the lines of this run's processes, and the second one systemd's lines about the run.
        return self.read_journal([f"_SYSTEMD_INVOCATION_ID={invocation}", "+", f"INVOCATION_ID={invocation}"], lines)

    def read_journal(self, matches: Sequence[str], lines: int = JOURNAL_LINES) -> str:
        """Return the last messages that match these arguments of journalctl."""
        return self._run(["journalctl", f"--lines={lines}", "--output=cat", "--no-pager", *matches]).stdout.strip()

    def list_elapses(self, calendar: str, count: int, *, is_local: bool = False) -> list[float]:
        """Return the next Unix times of an ``OnCalendar=`` expression, or none before systemd 242.

        Args:
            is_local: whether to use the host's time zone, as a timer does. In UTC, no summer time changes a pause.
        """
        command = ["systemd-analyze", "calendar", f"--iterations={count}", "--", calendar]
        output = self._run(command, _PLAIN if is_local else _PLAIN_IN_UTC).stdout
        # The lines "Original form" and "Normalized form" repeat the expression, which can look like a time.
        return find_times(re.sub(r"(?m)^ *\w+ form:.*", "", output))

    def verify(self, directory: str, names: Sequence[str]) -> list[str]:
        """Check the unit files in a `staging_directory`. Return systemd's warnings, and raise an error for a fault."""
        result = self._run_plainly(["systemd-analyze", "verify", "--man=no", *(f"{directory}/{one}" for one in names)])
        prefix = os.path.join(directory, "")
        warnings = [line.replace(prefix, "") for line in result.output.splitlines() if prefix in line]
        # systemd only warns about an invalid value and ignores it, which could leave a timer that never fires. Unknown
        # directives are accepted because older systemd versions do not support all of them.
        ignored = [line for line in warnings if "ignoring" in line and "Unknown" not in line]
        if result.status or ignored:
            text = "\n".join(ignored) or result.output.replace(prefix, "").strip()
            raise self._error(f"systemd rejects {' and '.join(names)}: {text[-1500:]}\nNothing was changed.")
        return warnings


def _build_command(verb: str, units: Sequence[str]) -> list[str]:
    return ["systemctl", *verb.split(), *(["--", *units] if units else [])]
