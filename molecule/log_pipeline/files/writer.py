# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write fifty numbered lines per second until SIGTERM, then write the line count to /run/writer-RUN.

python3 writer.py RUN
"""

from __future__ import annotations

import signal
import sys
from pathlib import Path

# A handler that sets an Event can deadlock, because the interrupted wait may hold the Event's lock.
signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM})
run_name, count = sys.argv[1], 0
with Path("/var/log/app/app.log").open("a", buffering=1) as log:
    while not signal.sigtimedwait({signal.SIGTERM}, 0.02):
        log.write(f"{run_name} line={count} of the test\n")
        count += 1
Path(f"/run/writer-{run_name}").write_text(str(count))
