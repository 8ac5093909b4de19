# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the Python that is to run an agent."""

from __future__ import annotations

from .commands import Runner


def has_python(interpreter: str, run: Runner) -> bool:
    """Return whether the program is a working Python 3.9 or newer."""
    status, out, _error = run([interpreter, "-I", "-c", "import sys; print(sys.version_info >= (3, 9))"])
    return status == 0 and out.strip() == "True"
