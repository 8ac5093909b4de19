# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A simulated host with an installed scanner. Its scans are real, and systemd is stubbed."""

from __future__ import annotations

import json
import time

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.owned_files import Content, put
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host import receipts
from ansible_collections.custodes.security_dr.plugins.module_utils.detection import health, job
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.fleet import answers
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.fleet import host as host_side
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.settings import Settings
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.state.accept import accept
from unit.detection.proc_tree import Tree as ProcTree
from unit.detection.tree import Tree
from unit.fake_systemd import FakeSystemd


class Host(Tree):
    def __init__(self, root, monkeypatch):
        super().__init__(root)
        self.monkeypatch = monkeypatch
        self.proc = ProcTree(root / "proc")
        self.proc.mounts()
        (root / "proc/self").unlink(missing_ok=True)
        self.link("/proc/self", "50")
        self.file("/proc/sys/net/ipv4/ip_local_port_range", "32768\t60999\n")
        self.file("/etc/cron.d/old", "0 1 * * * root old\n")
        self.file("/var/lib/dpkg/status", "Package: base\n")
        self.config = {"state_directory": f"{root}/state", "log_directory": f"{root}/log", "digest_key": "0" * 64}
        self.install(health.CONFIG, json.dumps(self.config))
        for path in set(health.FILES) - {health.CONFIG}:
            self.install(path, "[Timer]\nOnCalendar=*:0/5\nRandomizedDelaySec=30s\n")
        command = f"{{ path={health.AGENT} ; argv[]={health.AGENT} detect --run --config {health.CONFIG} ; }}"
        running = {"ActiveState": "active", "UnitFileState": "enabled", "Result": "success", "ExecStart": command}
        self.units = {name: {"Id": name, **running} for name in health.UNITS}
        # The files of a test are then newer than the baseline.
        self.now = int(time.time()) - 7200
        self.start_unit(health.TIMER)
        self.scan()

    @property
    def settings(self):
        return Settings.from_config(self.config, self.now)

    def install(self, path, text, **options):
        """Write or remove a file as the collection does."""
        self.monkeypatch.setattr(receipts, "ROOT", str(self.root))
        self.directory(path.rpartition("/")[0])
        put(str(self.real_path(path)), None if text is None else Content(text.encode(), 0o755), **options)

    def start_unit(self, name):
        self.units[name]["InactiveExitTimestamp"] = time.strftime("%a %F %T UTC", time.gmtime(self.now))

    def scan(self, after=300):
        """Return the ID of each finding by its subject."""
        self.now += after
        self.start_unit(health.SERVICE)
        with self.monkeypatch.context() as patch:
            patch.setattr(time, "time", lambda: self.now)
            report = job.run(self.settings, "1.2.3", lambda: self.now, str(self.root))
        return {one["subject"]: one["id"] for one in report["findings"] if one["severity"] != "info"}

    def rebaseline(self):
        job.rebaseline(self.settings, self.now, lambda _lines: True, str(self.root))

    def accept(self, *ids):
        return [one.id for one in accept(self.settings, ids, "ada", self.now, str(self.root))]

    def scanner(self):
        return health.Scanner(FakeSystemd(self.units), self.now, str(self.root))

    def reply(self, seconds=None):
        return answers.keep_reply({"answer": json.dumps(host_side.describe(self.scanner(), seconds))}, self.now)

    def answer(self, seconds=None):
        return answers.parse(self.reply(seconds))


@pytest.fixture
def make_host(tmp_path, monkeypatch):
    return lambda name: Host(tmp_path / name, monkeypatch)


@pytest.fixture
def host(make_host):
    return make_host("host")
