# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Play a month of ordinary administration on a Debian host with the real role. No step may cause an alert.

The month runs by hand, and in plays that declare their changes. The plays also do what would page by hand.
The packages, services, dpkg and Go are real. An upgrade reinstalls the same version, and the container and the
AppImage are simulated with namespaces and squashfuse.
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from lab.hosts import Hosts, debs
from lab.playbook import ROOT, Playbook

SERVERS = "nginx postgresql redis-server postfix"
TOOLS = "at golang-go iputils-ping libjemalloc2 logrotate rsyslog squashfs-tools squashfuse fuse3 unattended-upgrades"
OPTIONS = ("--cap-add=NET_RAW", "--cgroupns=private", "--device=/dev/fuse")
PRELUDE = """
export DEBIAN_FRONTEND=noninteractive
apt() { apt-get --yes -qq --no-install-recommends "$@"; }
start() { systemd-run --quiet --collect --setenv=HOME=/home/alice --uid=alice "$@"; }
await() { timeout 200 sh -c "until $1; do sleep 0.1; done"; }
"""
BEFORE_BASELINE = """
echo 'deb [trusted=yes] file:/debs ./' > /etc/apt/sources.list
rm -f /etc/apt/sources.list.d/*
apt update
systemd-run --quiet python3 -m http.server 8000
await 'ss -Hltn | grep -q :8000'
"""
STEPS = {
    "install the servers": f"""
        apt install {SERVERS}
        for port in 80 5432 6379 25; do await "ss -Hltn | grep -q :$port"; done""",
    "install the tools": f"apt install {TOOLS}",
    "open PostgreSQL and Redis to the network": """
        echo "listen_addresses = '*'" >> /etc/postgresql/15/main/postgresql.conf
        sed -i 's/^bind .*/bind * -::*/' /etc/redis/redis.conf
        systemctl restart postgresql redis-server
        await 'ss -Hltn | grep -q 0.0.0.0:5432'""",
    "let sshd listen on port 2222 too": """
        printf 'Port 22\\nPort 2222\\n' > /etc/ssh/sshd_config.d/port.conf
        systemctl restart ssh
        await 'ss -Hltn | grep -q :2222'""",
    "add a user": "adduser --disabled-password --gecos '' alice; usermod -p '$6$salt$invalid' alice",
    "tune services": """
        mkdir /etc/systemd/system/nginx.service.d
        printf '[Service]\\nLimitNOFILE=4096\\nRestart=always\\n' > /etc/systemd/system/nginx.service.d/limits.conf
        echo 'vm.swappiness = 10' > /etc/sysctl.d/90-local.conf
        echo 'APT::Periodic::Unattended-Upgrade "1";' > /etc/apt/apt.conf.d/21local
        printf '/var/log/app.log {\\n weekly\\n missingok\\n}\\n' > /etc/logrotate.d/app
        systemctl disable atd; systemctl enable systemd-networkd-wait-online.service fstrim.timer""",
    "use the tools of a developer": """
        su alice -c 'cd; python3 -m venv --without-pip .venv
            echo "package main; import \\"time\\"; func main() { time.Sleep(time.Hour) }" > main.go'
        start go run /home/alice/main.go
        start /home/alice/.venv/bin/python -c 'import time; time.sleep(3600)'
        start --setenv=LD_PRELOAD=libjemalloc.so.2 sleep 3600
        systemd-run --quiet ping 127.0.0.1
        await 'pgrep -f ^/tmp/go-buil[d]'""",
    "run an AppImage": """
        install -D /bin/sleep /opt/image/AppRun; mksquashfs /opt/image /opt/app.squashfs; mkdir /tmp/.mount_appXYZ
        systemd-run --quiet squashfuse -f -o ro,allow_other /opt/app.squashfs /tmp/.mount_appXYZ
        await 'test -e /tmp/.mount_appXYZ/AppRun'
        start /tmp/.mount_appXYZ/AppRun 3600""",
    "run a container": """
        systemd-run --quiet --scope --unit=docker-$(printf %064d 7) unshare --mount --net --pid --fork sh -c \\
            'mount -t tmpfs none /opt; install -D /bin/sleep /opt/.app/server; exec /opt/.app/server 1h' &> /dev/null &
        await 'pgrep -x server'""",
    "rotate the logs": "logger -p auth.info one; logrotate -f /etc/logrotate.conf; journalctl --rotate; logger two",
    "rotate the logs again, and delete old journals": """
        logrotate -f /etc/logrotate.conf; journalctl --vacuum-files=1""",
    "stop dpkg in the middle of an upgrade": """
        printf '#!/bin/sh\\ntouch /run/paused; while [ -e /run/paused ]; do sleep 0.1; done\\n' \\
            > /var/lib/dpkg/info/at.postrm
        dpkg --install /debs/at_*.deb &> /dev/null &
        await 'test -e /run/paused'
        ls /usr/bin/at.dpkg-tmp || ls /etc/init.d/atd.dpkg-new""",
    "finish that upgrade": "rm /run/paused; await '! pgrep -x dpkg'",
    "upgrade running programs without a restart": f"""
        printf '#!/bin/sh\\nexit 101\\n' > /opt/deny; chmod +x /opt/deny
        ln -sf /opt/deny /usr/sbin/policy-rc.d
        apt install --reinstall {SERVERS} postgresql-15 redis-tools rsyslog iputils-ping
        ls -l /proc/*/exe 2> /dev/null | grep -q 'postgres (deleted)'
        cp /etc/init.d/nginx /etc/init.d/nginx.dpkg-dist; rm /usr/sbin/policy-rc.d""",
    "run unattended-upgrades": "unattended-upgrade",
    "sweep": "systemctl start custodes-sweep.service; grep -q known /var/lib/custodes/detection/sweep.json",
    "remove packages": "apt remove nginx nginx-common redis-server at cron cron-daemon-common logrotate",
    "purge packages": "apt purge nginx nginx-common redis-server at cron cron-daemon-common postfix",
    "delete the user": "pkill -KILL -u alice; await '! pgrep -u alice'; deluser alice; rm -r /home/alice",
}
DEPLOYMENTS = {
    "deploy an application": """
        echo '@daily root /bin/true' > /etc/cron.d/app
        printf '[Service]\\nExecStart=python3 -m http.server 8001\\n[Install]\\nWantedBy=multi-user.target\\n' \\
            > /etc/systemd/system/app.service
        systemctl enable --now app
        await 'ss -Hltn | grep -q :8001'""",
    "add an administrator": """
        useradd --create-home --groups sudo deployer; install -d /home/deployer/.ssh
        echo 'ssh-ed25519 AAAA deployer' > /home/deployer/.ssh/authorized_keys
        echo 'deployer ALL=(ALL) NOPASSWD: ALL' > /etc/sudoers.d/deployer""",
    "change the job, the key and the password": """
        echo '@hourly root /bin/true' > /etc/cron.d/app
        echo 'ssh-ed25519 BBBB deployer' > /home/deployer/.ssh/authorized_keys
        usermod -p '$6$salt$other' deployer""",
}
REMOVAL = """
systemctl disable --now app; userdel --remove deployer
rm /etc/cron.d/app /etc/systemd/system/app.service /etc/sudoers.d/deployer
"""
SCAN = "systemctl start custodes-detection.service"


class Host:
    """The host under test."""

    def __init__(self, hosts: Hosts, directory: Path) -> None:
        self._hosts, self._directory = hosts, directory
        self._inventory = directory / "inventory.json"
        group = {"hosts": {"host": hosts.connection(hosts.host("host"))}}
        self._inventory.write_text(json.dumps({"all": group}))

    def play(self, playbook: Path) -> str:
        variables = {"host_detection_rollout_directory": str(self._directory / "rollout")}
        # The path of ssh's control socket would be too long in tmp_path.
        run = Playbook(variables, self._directory / "run", self._inventory, str(playbook)).run(
            ansible_ssh_args="-o ControlMaster=no", timeout=3600
        )
        assert run.rc == 0, run.output
        return run.output

    def deploy(self, steps: dict[str, str]) -> str:
        """Run each script in a play that declares its changes, with a scan before its end. Return the output."""
        role = {"name": "custodes.security_dr.host_detection"}
        begin, end = ({"import_role": {**role, "tasks_from": f"{name}_changes"}} for name in ("begin", "end"))
        plays = []
        for name, script in steps.items():
            # The programs in the background must outlive the SSH session.
            command = ["setsid", "--wait", "timeout", "600", "bash", "-ec", f"{PRELUDE}{script}\n{SCAN}"]
            tasks = [begin, {"command": {"argv": command, "expand_argument_vars": False}}, end]
            plays.append({"name": name, "hosts": "host", "become": True, "gather_facts": False, "tasks": tasks})
        playbook = self._directory / "deploy.json"
        playbook.write_text(json.dumps(plays))
        return self.play(playbook)

    def run(self, script: str) -> str:
        return self._hosts.run("host", "timeout", "600", "bash", "-ec", PRELUDE + script)

    def scan(self) -> list[dict[str, Any]]:
        """Run the service, and return the findings."""
        report = json.loads(self.run(f"{SCAN}; custodes detect --last --json"))
        findings: list[dict[str, Any]] = report["findings"]
        return findings

    def list_logged_alerts(self) -> list[dict[str, Any]]:
        """Run the service, and return all events so far that could have notified someone."""
        events = self.run(f"{SCAN}; cat /var/log/security/alerts.log")
        opening = (one for one in map(json.loads, events.splitlines()) if one["state"] != "resolved")
        return [one for one in opening if one["severity"] not in ("info", "low")]

    def list_alerts(self) -> list[tuple[str, str, str]]:
        """Run the service, and return the findings of medium or higher severity."""
        return [
            (one["rule"], one["subject"], one["summary"])
            for one in self.scan()
            if one["severity"] not in ("info", "low")
        ]


@pytest.fixture
def host(tmp_path: Path) -> Iterator[Host]:
    with Hosts(tmp_path / "hosts", ["host"], {debs(*SERVERS.split(), *TOOLS.split()): "/debs"}, OPTIONS) as hosts:
        host = Host(hosts, tmp_path)
        host.run(BEFORE_BASELINE)
        host.play(ROOT / "playbooks/deploy_host_detection.yml")
        host.run("systemctl stop custodes-detection.timer custodes-sweep.timer")
        yield host


def test_a_month_of_ordinary_work_causes_no_alert(host: Host) -> None:
    resident = "systemctl show --value --property=MainPID custodes-resident.service"
    first_pid = host.run(resident)
    alerts: dict[tuple[str, str, str], str] = {}
    for name, script in STEPS.items():
        print(name, flush=True)
        host.run(script)
        for alert in host.list_alerts():
            alerts.setdefault(alert, name)
    assert not alerts, "\n".join(f"{name}: {alert}" for alert, name in alerts.items())
    assert int(host.run(resident)) == int(first_pid) > 0
    assert_sees_an_intruder(host)


def test_a_month_of_plays_that_declare_their_changes_causes_no_alert(host: Host) -> None:
    output = host.deploy({**DEPLOYMENTS, **STEPS, "remove the application and its administrator": REMOVAL})
    assert host.list_logged_alerts() == []
    for subject in ("/etc/cron.d/app", "/etc/sudoers.d/deployer", "/home/deployer/.ssh/authorized_keys", ":8001"):
        assert subject in output.rpartition("PLAY RECAP")[2]
    assert_sees_an_intruder(host)


def assert_sees_an_intruder(host: Host) -> None:
    host.run("echo >> /usr/bin/who; install /bin/sleep /var/tmp/implant; systemd-run /var/tmp/implant 600")
    assert {alert[0] for alert in host.list_alerts()} == {"file.modified", "process.temporary_executable"}
