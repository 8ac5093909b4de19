# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Simulated hosts for the playbooks of host detection. They replace the functions that call a host."""

from __future__ import annotations

import json
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
COLLECTION = "ansible_collections/custodes/security_dr"
_CALLS = Path("plugins/plugin_utils/detection")

_ANSWERS = """
import json


def finding(rule, subject, content, now):
    return {
        "fingerprint": content, "rule": rule, "severity": "high", "subject": subject, "is_open": True,
        "summary": f"A file was added: {subject} (root, 0644)", "evidence": {"lines": [content]},
        "first_seen": now - 3000, "last_seen": now,
    }


@on_controller
def describe(task):
    number, now = task.variables["number"], time.time()
    if number % 100 == 1:
        return {"unreachable": True, "msg": f"ssh: connect to host host-{number} port 22: No route to host"}
    findings = [finding("schedule.cron", f"/etc/cron.d/job-{job}", "0 3 * * * root job", now) for job in range(5)]
    if number % 10 == 0:
        findings.append(finding("persistence.authorized_keys", "/root/.ssh/authorized_keys", f"key {number}", now))
    answer = {
        "now": now, "scanned_at": now, "problems": [], "can_notify": True, "findings": findings, "omitted": 0,
        "gaps": [[now - 7200, now - 3600]] if number % 20 == 0 else [], "accepted": [],
        "webhook_problems": [], "undelivered": [], "skipped_directories": [], "machine": str(number),
    }
    return {"answer": json.dumps(answer), "received": now}
"""


def replace_host_calls(directory: Path, source: str, name: str = "hosts.py") -> None:
    """Fill a collections path with links to this collection. `source` replaces functions of the file `name`."""
    collection, file = directory / COLLECTION, _CALLS / name
    (collection / _CALLS).mkdir(parents=True)
    for replaced in (file, *file.parents[:-1]):
        for path in (ROOT / replaced.parent).iterdir():
            if path.name not in (replaced.name, ".venv", ".git", "__pycache__"):
                (collection / replaced.parent / path.name).symlink_to(path)
    (collection / file).write_text((ROOT / file).read_text() + source)


def simulate_fleet(directory: Path, count: int) -> dict[str, str]:
    """Write inventory.json, and return the environment in which its hosts answer assess_hosts."""
    replace_host_calls(directory, _ANSWERS, "replies.py")
    hosts = {f"host-{number}": {"number": number} for number in range(count)}
    inventory = {"all": {"hosts": hosts, "vars": {"ansible_connection": "local"}}}
    (directory / "inventory.json").write_text(json.dumps(inventory))
    return {"ANSIBLE_COLLECTIONS_PATH": str(directory)}


def simulate_connections(directory: Path, count: int) -> dict[str, str]:
    """Write inventory.json, and return the environment in which its hosts have the current scanner.

    Unlike `simulate_fleet`, this includes the controller's work for each call to a host.
    """
    variables = {"ansible_connection": "simulated", "ansible_python_interpreter": "/usr/bin/python3"}
    hosts = {f"host-{number}": {} for number in range(count)}
    (directory / "inventory.json").write_text(json.dumps({"all": {"hosts": hosts, "vars": variables}}))
    return {"ANSIBLE_CONNECTION_PLUGINS": str(ROOT / "tests" / "lab" / "connection")}
