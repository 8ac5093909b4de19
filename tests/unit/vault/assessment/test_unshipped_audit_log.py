# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Whether the audit log leaves the nodes. The hosts are simulated."""

from dataclasses import replace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host.shippers import inspect_shippers
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host.takeover import Service
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.estate import Estate
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.facts import AuditDevice
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.hosts import Host
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.job import conclude
from unit.fake_systemd import answer
from unit.vault.assessment.test_assessment import CLUSTER, NOW

FILE = "/var/log/vault/audit.log"
DEVICE = AuditDevice("file/", FILE)
SHIPS = {"has_pipeline": True, "is_running": True, "tails": [{"path": "/var/log/vault/*.log"}], "others": []}
NOTHING = {**SHIPS, "has_pipeline": False, "tails": []}


def node(name, shippers, **fields):
    return Host(name, is_node=True, shippers=shippers, **fields)


def assess(hosts, devices=(DEVICE,)):
    estate = Estate(replace(CLUSTER, audit_devices=devices), [], NOW, inventory=["hosts.yml"], hosts=hosts)
    return [one for one in conclude(estate)["findings"] if one["id"] == "audit_log_not_shipped"]


def test_a_file_that_every_node_ships_is_no_finding():
    assert assess([node("one", SHIPS), Host("backup", shippers=NOTHING)]) == []
    assert assess([node("one", NOTHING)], devices=()) == []


@pytest.mark.parametrize(
    ("shippers", "is_certain", "has_fix"),
    [
        (NOTHING, True, True),
        ({**SHIPS, "tails": [{"path": "/var/log/*.log"}]}, True, True),
        ({**SHIPS, "is_running": False}, True, True),
        ({**NOTHING, "others": ["vector"]}, False, True),
        (None, False, False),
    ],
)
def test_one_node_without_shipping_is_named(shippers, is_certain, has_fix):
    (finding,) = assess([node("vault-1", SHIPS), node("vault-2", shippers)])
    assert finding["checked"] == is_certain
    assert ("-i hosts.yml custodes.security_dr.deploy_log_pipeline" in finding["fix"]) == has_fix
    assert [name in finding["message"] for name in (FILE, "vault-1", "vault-2")] == [True, False, True]


def test_another_device_or_a_missing_inventory_leaves_it_unknown():
    findings = assess([node("one", NOTHING)], (DEVICE, AuditDevice("socket/"))) + assess([])
    assert [finding["checked"] for finding in findings] == [False, False]


def test_without_a_token_the_file_of_the_leader_counts_for_the_standby():
    (finding,) = assess([node("leader", SHIPS, audit_files=[FILE]), node("standby", NOTHING)], devices=())
    assert "standby" in finding["message"]


def test_an_input_may_name_the_target_of_a_link():
    shippers = {**SHIPS, "tails": [{"path": "/data/audit.log"}]}
    assert assess([node("one", shippers, audit_files=["/data/audit.log"])]) == []


@pytest.mark.parametrize(("maps", "others"), [("", ["vector"]), ("/usr/lib/rsyslog/imfile.so", ["rsyslogd", "vector"])])
def test_other_shippers_are_found_by_their_processes(tmp_path, maps, others):
    for pid, name in enumerate(("vector", "rsyslogd", "sshd")):
        (process := tmp_path / "proc" / str(pid + 1)).mkdir(parents=True)
        (process / "comm").write_text(f"{name}\n")
        (process / "maps").write_text(maps)
    shippers = inspect_shippers(Service(answer(1, ""), str(tmp_path)))
    assert (shippers["has_pipeline"], shippers["others"]) == (False, others)
