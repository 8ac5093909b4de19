# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""deploy_monitoring gives the servers of the previous release a login, and pages nobody on the way.

The hosts and the variables are those of the Molecule scenario monitoring. The webhooks' own lists are the judge.
"""

import json
import os
import re
import subprocess
import sys
import time
from contextlib import contextmanager
from pathlib import Path

import pytest
from lab.hosts import Hosts, debs
from lab.lab import Lab
from lab.molecule import SCENARIOS
from lab.playbook import TIMEOUT
from lab.processes import wait_for
from rebuild.test_upgrade import PREVIOUS_COMMIT
from tools import dist
from tools.checkout import ROOT

SCENARIO = ROOT / "molecule" / "monitoring"
CHECKOUT = ROOT / ".venv" / "collections"
MONITORS = ("mon-1", "mon-2")
CA = "/etc/custodes/monitoring/ca.pem"
CURL = "curl -s --netrc-optional --netrc-file /etc/custodes/monitoring/netrc"
PACKAGES = ("prometheus", "prometheus-alertmanager", "prometheus-node-exporter", "prometheus-blackbox-exporter")
WEBHOOKS = ("first", "second", "emergency")


class Estate:
    def __init__(self, directory, hosts, lab):
        self.directory, self.hosts, self.receiver = directory, hosts, lab.receiver
        self.collections, self.variables = CHECKOUT, SCENARIO / "inventory" / "hosts.yml"
        self.curl = f"{CURL} --cacert {CA} --proto-default https"
        (directory / "inventory.json").write_text(json.dumps(SCENARIOS["monitoring"].inventory(hosts, lab, directory)))

    def play(self, name, *options, rc=0):
        inventories = ["-i", self.variables, "-i", "inventory.json"]
        environment = {
            **{name: os.environ[name] for name in ("PATH", "HOME")},
            "LC_ALL": "C.UTF-8",
            "ANSIBLE_COLLECTIONS_PATH": str(self.collections),
            "ANSIBLE_PIPELINING": "1",
            "ANSIBLE_PYTHON_INTERPRETER": "auto_silent",
        }
        name = name if isinstance(name, Path) else f"custodes.security_dr.{name}"
        run = subprocess.run(
            [Path(sys.executable).with_name("ansible-playbook"), *inventories, name, *options],
            cwd=self.directory,
            env=environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=TIMEOUT,
            check=False,
        )
        assert run.returncode == rc, run.stdout
        return " ".join(run.stdout.split())

    def run(self, host, script):
        return self.hosts.run(host, "sh", "-c", script).strip()

    def install_release(self, commit):
        """Deploy an earlier release, which has no TLS, and wait until it is quiet."""
        self.collections, secure = self.directory / "previous", self.curl
        (namespace := self.collections / "ansible_collections" / "custodes").mkdir(parents=True)
        dist.export_commit(namespace / "security_dr", commit)
        self.play("deploy_monitoring", "-e", '{"custodes_accept_risks": ["clear_text_login"]}')
        self.curl = CURL
        wait_for("the end of the installation's alerts", self.is_quiet, 600)
        self.collections, self.curl, self.upgraded_at = CHECKOUT, secure, time.time()

    def list_anonymous_statuses(self, options=f"--cacert {CA} --proto-default https"):
        request = f"curl -s -o /dev/null {options} " + "-w '%{{http_code}}' {}:{}/-/ready"
        return {self.run("mon-1", request.format(host, port)) for host in MONITORS for port in (9090, 9093)}

    def list_pages(self, since):
        """Return the notifications, without those that only resolve an alert of the installation."""
        bodies = [one.body for name in WEBHOOKS for one in self.receiver.arrived(name) if one.time > since]
        return [body for body in bodies if body.get("status") != "resolved"]

    def is_quiet(self):
        """Return whether each Alertmanager has only both heartbeats, no alert is pending, and the watchdog agrees."""
        for host in MONITORS:
            alerts = json.loads(self.run(host, f"{self.curl} localhost:9093/api/v2/alerts"))
            alerts += json.loads(self.run(host, f"{self.curl} localhost:9090/api/v1/alerts"))["data"]["alerts"]
            if [alert["labels"]["alertname"] for alert in alerts] != ["Watchdog"] * 3:
                return False
        self.run("bastion", "systemctl start custodes-watchdog.service")
        report = json.loads(self.run("bastion", "custodes watchdog --last --json"))
        return not any(report["failure_seconds"].values())


@contextmanager
def start_estate(directory):
    names, mounts = SCENARIOS["monitoring"].names, {debs(*PACKAGES): "/srv/debs"}
    with Hosts(directory, names, mounts) as hosts, Lab(address=hosts.gateway) as lab:
        estate = Estate(directory, hosts, lab)
        estate.play(SCENARIO / "prepare.yml")
        yield estate


@pytest.fixture(scope="module")
def estate(tmp_path_factory):
    with start_estate(tmp_path_factory.mktemp("estate")) as estate:
        estate.install_release(PREVIOUS_COMMIT)
        yield estate


def test_the_servers_stay_open_while_a_client_lacks_the_login(estate):
    assert estate.list_anonymous_statuses("") == {"200"}
    output = estate.play("deploy_monitoring", "--limit", "mon-1,mon-2,localhost", rc=2)
    assert "Alertmanager demands no login yet: the watchdog on bastion does not have it" in output
    assert "needs no login, so anyone who reaches it can silence every alert" in output
    assert estate.list_anonymous_statuses("") == {"200"}


def test_a_whole_run_makes_the_servers_demand_the_login(estate):
    output = estate.play("deploy_monitoring", "-vvv", "--diff")
    assert estate.list_anonymous_statuses() == {"401"}
    assert "needs no login" not in output
    (password,) = {estate.run(host, "cat /etc/custodes/monitoring/password") for host in MONITORS}
    shown = estate.run(
        "mon-1", f"{estate.curl} localhost:9090/api/v1/status/config localhost:9093/api/v2/status; journalctl"
    )
    assert "password_file" in shown
    assert password not in output + shown


def test_a_second_run_changes_nothing(estate):
    assert set(re.findall(r"changed=(\d+)", estate.play("deploy_monitoring"))) == {"0"}


def test_the_upgrade_has_paged_nobody(estate):
    wait_for("the heartbeats after the restarts", estate.is_quiet, 180)
    assert estate.list_pages(estate.upgraded_at) == []


def test_amtool_has_the_login_and_the_peers_share_its_silence(estate):
    silence = estate.run("mon-1", "amtool silence add --comment=test --author=test alertname=Nothing")
    wait_for("the silence on the peer", lambda: silence in estate.run("mon-2", "amtool silence query"), 30)


def test_the_delivery_test_and_the_drill_find_the_login(estate):
    address = estate.hosts.connection(estate.hosts.host("mon-2"))["ansible_host"]
    variables = {"dr_drill_parts": ["alerting"], "dr_drill_alertmanagers": [f"http://{address}:9093"]}
    output = estate.play("dr_drill", "-vvv", "-e", json.dumps(variables))
    assert "prerequisites checked: Alerts reach the receiver" in output
    assert estate.run("mon-1", "cat /etc/custodes/monitoring/password") not in output
    estate.play("test_alert_delivery", "-e", "alert_delivery_confirm=true", "-e", "alert_delivery_receivers=first")
    assert estate.list_pages(estate.upgraded_at)
