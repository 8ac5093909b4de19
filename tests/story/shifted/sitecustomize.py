# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Shift the clock of each Python process that finds this file, by the seconds in the file `offset` beside it.

Python imports a module of this name at its start. libfaketime would do the same, but Debian's breaks `time.sleep`.
"""

import os
import sys
import time
from pathlib import Path

DIRECTORY = Path(__file__).resolve().parent

# Otherwise, time_machine imports pytest into each process of the controller.
sys.modules["pytest"] = None
sys.path.append(str(DIRECTORY / f"python{sys.version_info.major}.{sys.version_info.minor}"))
import time_machine  # noqa: E402

del sys.modules["pytest"]

_BOOT = time.time() - time.monotonic()


def shift():
    """Set the clock of this process. A server calls this again to follow the file."""
    offset = float((DIRECTORY / "offset").read_text())
    time_machine.travel(_BOOT + time.monotonic() + offset).start()
    # The clock stands until it is first read.
    time.time()


# While the file `present` exists, only the services of systemd are in the past.
if "INVOCATION_ID" in os.environ or not (DIRECTORY / "present").exists():
    shift()
