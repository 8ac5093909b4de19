# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A machine from a prepared image takes its own baseline. systemctl is stubbed."""

from __future__ import annotations

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import DetectionError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.systemd import Systemd
from ansible_collections.custodes.security_dr.plugins.module_utils.detection import job
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.state import image
from unit.fake_systemd import answer

pytestmark = pytest.mark.slow

KEYS = "/root/.ssh/authorized_keys"


def answer_systemctl(host, status, output):
    host.monkeypatch.setattr(image, "_connect", lambda: Systemd(answer(status, output)))


def test_the_baseline_waits_for_the_end_of_the_first_boot_and_is_taken_once(host):
    host.file("/etc/cron.d/of-the-build", "job")
    host.scan()
    answer_systemctl(host, 0, "starting")
    image.prepare(host.settings)
    assert list(host.real_path("/log").iterdir()) == []
    host.proc.socket("tcp", ("0.0.0.0", 8080), 77)
    log = host.file("/var/log/wtmp", "the logins of the build")
    assert host.scan() == {}
    log.write_text("")
    job.run_sweep(host.settings, host.now, str(host.root))
    assert [kind for kind, _text in host.answer().problems] == ["scan incomplete"]
    host.file(KEYS, "from cloud-init")
    answer_systemctl(host, 1, "degraded")
    assert (host.scan(), host.scan(), host.answer().problems) == ({}, {}, [])
    host.real_path("/state/baseline.json").unlink()
    assert any(subject.endswith("baseline.json") for subject in host.scan())


def test_a_new_machine_id_alone_resets_nothing(host):
    host.file("/etc/machine-id", "0" * 32)
    host.file(KEYS, "of an intruder")
    assert KEYS in host.scan()


def test_a_scanner_that_does_not_stop_keeps_its_records(host):
    answer_systemctl(host, 1, "Access denied.")
    with pytest.raises(DetectionError, match="Access denied"):
        image.prepare(host.settings)
    assert host.real_path("/state/baseline.json").exists()
