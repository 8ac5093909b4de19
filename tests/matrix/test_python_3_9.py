# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the modules and the agent with Python 3.9, the default of RHEL 9, on a host with systemd."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import ansible
import pytest
from lab import Lab
from lab.binaries import conda_python
from lab.hosts import Hosts
from lab.playbook import ROOT
from matrix.host import check, run_role
from month.test_ordinary_work import Host

PYTHON = "/opt/python/bin/python3.9"
IMPORT_ALL = """
import importlib, pathlib, sys
sys.path[:0] = ["/srv"]
for file in pathlib.Path("/srv/ansible_collections/custodes/security_dr/plugins/modules").rglob("*.py"):
    print(importlib.import_module(".".join(file.with_suffix("").parts[2:])).__name__)
"""


@pytest.fixture(scope="module")
def hosts(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Hosts]:
    mounts = {
        conda_python("3.9"): "/opt/python",
        Path(ansible.__file__).parent: "/srv/ansible",
        ROOT / "plugins": "/srv/ansible_collections/custodes/security_dr/plugins",
    }
    with Hosts(tmp_path_factory.mktemp("hosts"), ["host"], mounts) as running:
        yield running


def test_every_module_can_be_imported(hosts: Hosts) -> None:
    assert len(hosts.run("host", PYTHON, "-c", IMPORT_ALL).split()) == len(list(ROOT.glob("plugins/modules/**/*.py")))


def test_host_detection_reports_an_intruder(hosts: Hosts) -> None:
    host = Host(hosts)
    with Lab(address=hosts.gateway) as lab:
        host.run(f"echo '{lab.authority.ca_file.read_text()}' > /etc/lab-ca.pem")
        webhook = {"name": "pager", "url": f"{lab.receiver.https}/pager", "ca_cert": "/etc/lab-ca.pem"}
        variables = {
            "ansible_python_interpreter": PYTHON,
            "host_detection_python": PYTHON,
            "host_detection_delivery": {"when": "always", "destinations": [webhook]},
        }
        check(run_role(hosts, "host_detection", **variables))
        host.run("systemctl stop custodes-detection.timer custodes-sweep.timer")
        assert PYTHON in host.run("head -n 1 /usr/local/bin/custodes")
        assert host.list_alerts() == []
        host.run("""
            install /bin/sleep /var/tmp/xmrig; systemd-run --service-type=exec /var/tmp/xmrig 600
            echo '* * * * * root true' > /etc/cron.d/backdoor; echo >> /usr/bin/who
            custodes detect --sweep || [ $? = 1 ]
        """)
        expected = {"process.miner_name", "process.temporary_executable", "schedule.cron", "file.modified"}
        assert {alert[0] for alert in host.list_alerts()} == expected
        assert "xmrig" in host.run(f"curl -s {lab.receiver.http}/control/pager")
