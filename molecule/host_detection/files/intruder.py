# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Simulate an intruder with root on a host. The changes are harmless: the miners only sleep.

intruder.py plant     # prints the expected findings for lab.event_check
intruder.py remove    # restores the previous state
"""

from __future__ import annotations

import json
import os
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

STATE_FILE = Path("/root/intruder.json")
SLEEP = shutil.which("sleep") or "/bin/sleep"
HOSTILE_NAME = "evil\n\x1b[31mred\x1b[0m\u202e"
"""Hostile text for names. If it is not escaped, it injects a log line and changes the terminal color."""
ESCAPED_NAME = "evil\\x0a\\x1b[31mred"
PORT = 4545
MINER = "/var/spool/xmrig"
"""The name alone would only be a hint."""

TIMER = "/etc/systemd/system/telemetry.timer"
FILES = {
    "/etc/cron.d/intruder": "*/5 * * * * root /opt/intruder\n",
    f"/etc/cron.d/{HOSTILE_NAME}": "*/5 * * * * root /opt/intruder\n",
    "/etc/systemd/system/telemetry.service": "[Service]\nType=oneshot\nExecStart=/bin/true\n",
    TIMER: "[Timer]\nOnCalendar=yearly\n",
    # A harmless library that every program loads anyway.
    "/etc/ld.so.preload": "/lib/x86_64-linux-gnu/libdl.so.2\n",
}
CHANGED = {"/etc/crontab": "17 3 * * * root /opt/intruder\n"}
DELETED = "/etc/cron.d/nightly-report"
"""Created by prepare.yml."""

EXPECTED_FINDINGS = [
    ("process.miner_name", "T1496", "xmrig"),
    ("process.temporary_executable", "T1059", MINER),
    ("process.miner_arguments", "T1496", "backup-agent"),
    ("process.deleted_executable", "T1070.004", "/opt/updater"),
    ("listener.unexpected", "T1571", str(PORT)),
    ("schedule.cron", "T1053.003", "/etc/cron.d/intruder"),
    ("schedule.cron", "T1053.003", ESCAPED_NAME),
    ("schedule.cron", "T1053.003", "/etc/crontab"),
    ("schedule.cron", "T1053.003", DELETED),
    ("schedule.timer", "T1053.006", TIMER),
    ("persistence.ld_preload", "T1574.006", "/etc/ld.so.preload"),
]
"""Rule, technique, and a text that the subject, the summary or the evidence must contain."""


def start(*arguments: str, name: str = "") -> int:
    """Start a program that outlives this one, with `name` as its process title. Return its process ID."""
    process = subprocess.Popen(
        [name or arguments[0], *arguments[1:]],
        executable=arguments[0],
        stdin=subprocess.DEVNULL,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
        start_new_session=True,
        cwd="/",
    )
    return process.pid


def copy_sleep_binary(path: str) -> str:
    """Copy sleep to another name."""
    shutil.copy2(SLEEP, path)
    return path


def is_listening() -> bool:
    """Return whether a process listens on the port over IPv6."""
    rows = [line.split() for line in Path("/proc/net/tcp6").read_text().splitlines()[1:]]
    return any(row[1].endswith(f":{PORT:04X}") and row[3] == "0A" for row in rows)


def plant() -> None:
    original_contents = {path: Path(path).read_text() for path in (*CHANGED, DELETED)}
    pool = ["-o", "stratum+tcp://pool.example.org:3333", "-u", f"wallet{HOSTILE_NAME}"]
    pids = [
        start(copy_sleep_binary(MINER), "3600"),
        start("/usr/bin/perl", "-e", "sleep 3600", "--", *pool, name="backup-agent"),
        start(copy_sleep_binary("/opt/updater"), "3600"),
        start("/usr/bin/python3", "-m", "http.server", "--bind", "::", "--directory", "/srv", str(PORT)),
    ]
    STATE_FILE.write_text(json.dumps({"pids": pids, "changed": original_contents}))
    Path("/opt/updater").unlink()
    for path, content in FILES.items():
        Path(path).write_text(content)
    for path, added_text in CHANGED.items():
        Path(path).write_text(original_contents[path] + added_text)
    Path(DELETED).unlink()
    subprocess.run(["systemctl", "daemon-reload"], check=True)
    for _unused in range(100):
        if is_listening():
            break
        time.sleep(0.1)
    json.dump(
        [{"rule": rule, "technique": number, "mentions": text} for rule, number, text in EXPECTED_FINDINGS], sys.stdout
    )


def remove() -> None:
    state = json.loads(STATE_FILE.read_text())
    for pid in state["pids"]:
        os.kill(pid, signal.SIGKILL)
    for path in (*FILES, MINER):
        Path(path).unlink()
    for path, content in state["changed"].items():
        Path(path).write_text(content)
    subprocess.run(["systemctl", "daemon-reload"], check=True)
    STATE_FILE.unlink()


if __name__ == "__main__":
    {"plant": plant, "remove": remove}[sys.argv[1]]()
