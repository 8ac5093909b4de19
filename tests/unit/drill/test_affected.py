# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test which servers a fault stops, with a simulated server in a container and a simulated systemctl."""

from __future__ import annotations

import shlex

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import DrillError
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.faults import affected
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.faults.fault_commands import Fault
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.faults.vault_servers import Server
from unit.fake_systemd import RUNNING, FakeSystemd

NO_PROCESS = 2**30
HEALTH = "curl https://vault.example.com:8200/v1/sys/health"
PROGRAMS = {"ca": "/usr/bin/docker run image", "ssh": "/usr/sbin/sshd", "loki": "/usr/bin/loki"}


def simulate_systemd():
    units = {name: {"Id": f"{name}.service", "ExecStart": program, **RUNNING} for name, program in PROGRAMS.items()}
    return FakeSystemd(units)


@pytest.fixture
def find(monkeypatch):
    monkeypatch.setattr(affected, "find_servers", lambda: [Server(NO_PROCESS, [], "/system.slice/docker-1.scope")])
    monkeypatch.setattr(affected, "list_api_ports", lambda _server: [8300])
    monkeypatch.setattr(affected, "why_unsafe_to_stop", lambda _server: "it has a Shamir seal")

    def find(inject, check):
        fault = Fault("test", "", shlex.split(inject), ["true"], shlex.split(check))
        return affected.find_affected(fault, simulate_systemd())

    return find


@pytest.mark.parametrize(
    ("inject", "check", "reason"),
    [
        ("systemctl stop ca", "true", "Shamir"),
        ("sudo service ca restart", "true", "Shamir"),
        ("docker compose down", "true", "Shamir"),
        ("systemctl --user stop loki", "true", "Shamir"),
        ("sh -c 'systemctl stop $UNIT'", "true", "Shamir"),
        ("bao operator seal", "true", "Shamir"),
        ("systemctl reboot", "true", "Shamir"),
        ("/opt/unknown", "bao status", "Shamir"),
        ("/opt/unknown", "nc -z localhost 8300", "Shamir"),
        ("/opt/unknown", HEALTH, "cannot be read"),
        ("ssh ca-1 'sudo systemctl stop vault'", "true", "cannot be read"),
        ("kubectl scale statefulset/openbao --replicas=0", "true", "cannot be read"),
    ],
)
def test_refused(find, inject, check, reason):
    with pytest.raises(DrillError, match=reason):
        find(inject, check)


@pytest.mark.parametrize(
    ("inject", "check", "units"),
    [
        ("systemctl stop ssh", "true", ["ssh.service"]),
        ("sh -c 'systemctl stop loki >/dev/null 2>&1 # or kill it'", "true", ["loki.service"]),
        ("nft -f /etc/block-vault.nft", HEALTH, []),
        ("ssh vault-1 'nft -f /etc/block.nft'", HEALTH, []),
        ("kubectl apply -f deny-vault.yml", HEALTH, []),
        ("/opt/unknown", "curl http://loki:3100/ready", []),
    ],
)
def test_accepted(find, inject, check, units):
    found = find(inject, check)
    assert (found.active_units, found.servers) == (units, [])
