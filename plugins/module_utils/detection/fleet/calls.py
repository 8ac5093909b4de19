# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the functions on the hosts of a fleet share. They return JSON text, which answers.py checks."""

from __future__ import annotations

import os
import time

from ...base.door.tasks import HostTask
from ...base.errors import DetectionError
from ..health import Scanner


def open_scanner(task: HostTask) -> Scanner:
    """Return the scanner of this host as it is now. Raises DetectionError."""
    if os.geteuid() != 0:
        raise DetectionError("This task needs root. Set `become: true`. Nothing was changed.")
    return Scanner(task.run_program, time.time())
