# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Kill the detection service with SIGKILL while it waits for a webhook's answer.

kill_while_sending.py PORT [start]     # the webhooks' port; `start` also starts the service
"""

from __future__ import annotations

import subprocess
import sys
import time
from pathlib import Path

SERVICE = "custodes-detection.service"
TIMEOUT_SECONDS = 60


def is_connected(port: int) -> bool:
    """Return whether this host has a connection to that port on another host."""
    rows = [line.split() for line in Path("/proc/net/tcp").read_text().splitlines()[1:]]
    return any(row[2].endswith(f":{port:04X}") and row[3] == "01" for row in rows)


def main(port: int, *, start: bool) -> int:
    if start:
        subprocess.run(["systemctl", "start", "--no-block", SERVICE], check=True)
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not is_connected(port):
        if time.monotonic() > deadline:
            sys.stderr.write(f"nothing was sent to port {port} in {TIMEOUT_SECONDS} s\n")
            return 1
        # Reading the TCP table takes milliseconds. More frequent reads would starve the scan, which runs with nice.
        time.sleep(0.1)
    # By then, the service has sent the request and is waiting for the response.
    time.sleep(0.5)
    subprocess.run(["systemctl", "kill", "--signal=SIGKILL", SERVICE], check=True)
    return 0


if __name__ == "__main__":
    sys.exit(main(int(sys.argv[1]), start="start" in sys.argv[2:]))
