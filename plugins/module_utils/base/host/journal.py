# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the systemd journal of a service."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any

JOURNAL_LINES = 20


def read_last_run(
    run: Callable[[Sequence[str], Mapping[str, str]], Sequence[Any]], service: str, lines: int = JOURNAL_LINES
) -> str:
    """Return the last lines of the service's last run. `run` returns the status and the output of a command."""
    invocation = run(["systemctl", "show", "--property=InvocationID", "--value", service], {})[1].strip()
    # The first field marks the lines of this run's processes, and the second one systemd's lines about the run.
    matches = [f"_SYSTEMD_INVOCATION_ID={invocation}", "+", f"INVOCATION_ID={invocation}"]
    return str(run(["journalctl", f"--lines={lines}", "--output=cat", "--no-pager", *matches], {})[1]).strip()
