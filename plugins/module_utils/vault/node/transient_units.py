# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run a program in a transient unit of systemd, with its output."""

from __future__ import annotations

import re

RUN_TRANSIENT = ("systemd-run", "--quiet", "--collect", "--wait", "--pipe")


def explain_start_failure(output: str) -> str:
    """Return why systemd has not started the program, or "" if it has."""
    failure = re.search(r"(?m)^Failed to start transient service unit: .*", output)
    if not failure:
        return ""
    return (
        f"systemd-run reports '{failure[0].strip()}'. Test it as root with 'systemd-run --pipe true'. If the host has "
        "SELinux, check that its policy allows --pipe"
    )
