# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A simulated host whose files are in a directory. Tests control its fake systemd and its fake agent."""

from __future__ import annotations

import json
import os
from collections.abc import Mapping, Sequence
from datetime import datetime, timezone
from pathlib import Path
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.commands import Completed
from unit.fake_systemd import FakeSystemd

SERVICE, TIMER = "custodes-detection.service", "custodes-detection.timer"
UNITS = {
    SERVICE: "[Service]\nType=oneshot\nExecStart=/usr/local/bin/custodes detect --run\n",
    TIMER: "[Timer]\nOnCalendar=*:0/5\n",
}
CONFIG: dict[str, Any] = {
    "state_directory": "/var/lib/custodes/detection",
    "log_directory": "/var/log/security",
    "metrics_file": "/var/lib/metrics/host_detection.prom",
    "delivery": {"destinations": [{"name": "chat", "url_credential": "chat-url"}]},
}
CREDENTIALS = {"chat-url": "https://chat.example.com/hook/s3cr3t"}
COUNTS = {"critical": 0, "high": 0, "medium": 0, "low": 0, "info": 1}


class Killed(BaseException):
    """Simulates SIGKILL: no code catches it."""


class FakeHost(FakeSystemd):
    """A fake host that records the programs it runs.

    Attributes:
        calls: Programs that were started.
        problem: Problem that the next run reports.
        stderr_by_program: Text that each program writes to standard error.
    """

    def __init__(self, root: Path) -> None:
        super().__init__()
        self.root = root
        self.calls: list[str] = []
        self.validated_files: dict[str, str] = {}
        self.stderr_by_program: dict[str, str] = {}
        self.problem: str | None = None
        self.kill_at: str | None = None
        self.active = self.enabled = self.activating = False
        self.result = "success"
        self.loaded: dict[str, str] = {}
        self.report: dict[str, Any] | None = None
        (root / "run/systemd/system").mkdir(parents=True)
        (root / "etc/systemd/system").mkdir(parents=True)

    def file(self, path: str) -> Path:
        return self.root / path.lstrip("/")

    def run(self, command: Sequence[str], environment: Mapping[str, str] | None = None) -> Completed:
        line = " ".join(word for word in command if word != "--").replace(str(self.root), "")
        self.calls.append(line)
        if self.kill_at is not None and self.kill_at in line:
            raise Killed(line)
        return self(command, environment)

    def run_other(self, command: Sequence[str], environment: Mapping[str, str]) -> Completed:
        line = self.calls[-1]
        if "--check-config" in line:
            self.validated_files["config"] = Path(command[-1]).read_text()
            directory = Path(environment["CREDENTIALS_DIRECTORY"])
            self.validated_files["credentials"] = " ".join(sorted(path.name for path in directory.iterdir()))
        if line.startswith("systemd-analyze"):
            self.validated_files["service"] = Path(next(name for name in command if name.endswith(SERVICE))).read_text()
            return Completed(0, "", self.stderr_by_program.get("systemd-analyze", ""))
        if "sys.version_info" in line:
            return Completed(0, "True\n", "")
        if "--last" in line:
            return Completed(0, json.dumps(self.report) if self.report else "", "")
        if line.startswith("journalctl"):
            older = "" if "_SYSTEMD_INVOCATION_ID=run-1" in command else "line of an older run\n"
            return Completed(0, f"{older}line of the journal\n", "")
        return Completed(0, "", "")

    def control(self, verb: str, names: Sequence[str]) -> Completed:
        if verb == "daemon-reload":
            self._load()
        if verb in ("enable", "disable") and TIMER in names:
            if not self._unit(TIMER).exists():
                return Completed(1, "", f"Unit file {TIMER} does not exist.")
            self.enabled = verb == "enable"
        if verb in ("start", "restart"):
            if not self._unit(names[0]).exists():
                return Completed(5, "", f"Unit {names[0]} not found.")
            self._load(names[0])
            return self._run_service() if names[0] == SERVICE else self._activate(active=True)
        return self._activate(active=False) if verb == "stop" and names[0] == TIMER else Completed(0, "", "")

    def _activate(self, *, active: bool) -> Completed:
        self.active = active
        return Completed(0, "", "")

    def _load(self, *names: str) -> None:
        for name in names or UNITS:
            if self._unit(name).exists():
                if not names or name not in self.loaded:
                    self.loaded[name] = self._unit(name).read_text()
            elif not names:
                self.loaded.pop(name, None)

    def _run_service(self) -> Completed:
        self.activating = False
        now = datetime.now(timezone.utc).replace(microsecond=0)
        self.result = "exit-code" if self.problem else "success"
        self.report = {
            "version": "0.2.0",
            "started": now.strftime("%Y-%m-%dT%H:%M:%SZ"),
            "baseline": {"state": "written", "written": None, "items": 7},
            "findings": [{"rule": "baseline.written", "severity": "info", "subject": "x", "summary": "y"}],
            "counts": COUNTS,
            "blind_spots": [],
            "log_store": "unconfigured",
            "problem": self.problem,
        }
        return Completed(1, "", f"Job for {SERVICE} failed.") if self.problem else Completed(0, "", "")

    def _unit(self, name: str) -> Path:
        return self.file(f"/etc/systemd/system/{name}")

    def describe(self, name: str) -> dict[str, str]:
        exists = self._unit(name).exists()
        text = self._unit(name).read_text() if exists else ""
        stale = name in self.loaded and self.loaded[name] != text
        active = self.active if name == TIMER else False
        return {
            "InvocationID": "run-1",
            "LoadState": "loaded" if exists or name in self.loaded else "not-found",
            "ActiveState": "activating" if name == SERVICE and self.activating else "active" if active else "inactive",
            "UnitFileState": "enabled" if name == TIMER and self.enabled and exists else "",
            "NeedDaemonReload": "yes" if stale else "no",
            "Result": self.result if name == SERVICE else "success",
        }

    def tree(self) -> dict[str, tuple[int, str]]:
        """Return every file with its mode and content, except the ones that systemd itself manages."""
        return {
            str(path.relative_to(self.root)): (path.stat().st_mode & 0o7777, path.read_bytes().hex()[:4000])
            for path in sorted(self.root.rglob("*"))
            if path.is_file()
        }


def backdate(host: FakeHost, seconds: int) -> None:
    """Backdate the last run and every file on the host."""
    for path in host.root.rglob("*"):
        if path.is_file():
            status = path.stat()
            os.utime(path, (status.st_atime - seconds, status.st_mtime - seconds))
