# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test what protect_vault does on each host of two sites, and what the assessment concludes from their states."""

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ProtectionError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.facts import Staged, Unknown
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.sites import describe_sites
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.nodes import Host
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.run import Run
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.second_site import SecondSite
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.spec import StoreSpec
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.health import NodeHealth
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.sites.record import (
    INITIAL,
    STAGE_DIRECTORY,
)
from unit.vault.protection.test_protect_agents import plan

A, B = ["a1", "a2"], ["b1", "b2"]
BUCKET, DIRECTORY = {"type": "s3", "bucket": "new"}, {"type": "filesystem", "path": "/backups"}
SERVER = {"service": "bao", "data_path": "/data"}


def url(name):
    return f"https://{name}.example.com:8200"


def make_sites(records=None, running=(), **shared):
    record = {**INITIAL, "follows": False, **shared}
    active, standby = (A, B) if record["active"] == "a" else (B, A)
    records = {**dict.fromkeys(A), **{name: {**record, **SERVER} for name in B}} if records is None else records
    return {
        "active": record["active"],
        "hosts": active,
        "standby_hosts": standby,
        "record": record,
        "records": records,
        "running": list(running),
    }


def make_host(name, config=None, credentials=None, *, has_address=True):
    facts = {
        "server": SERVER,
        "configs": {"snapshot": config or {}},
        "credentials": credentials or {},
        "added_stores": [],
    }
    return Host(name, {"vault_api_addr": url(name)} if has_address else {}, facts)


def make_second(*hosts, in_kit=None, **options):
    by_name = {**{name: make_host(name) for name in A + B}, **{host.name: host for host in hosts}}
    return SecondSite(make_sites(**options), by_name, in_kit or {})


@pytest.mark.parametrize(
    ("shared", "running"),
    [
        ({}, A),
        ({"active": "b"}, B),
        ({"follows": True}, A + B),
        ({"follows": True, "active": "b"}, B + A),
        ({"follows": True, "active": "b", "outdated": A}, B),
    ],
)
def test_only_hosts_that_must_run_are_asked_and_the_active_site_is_first(shared, running):
    second = make_second(**shared)
    assert [host.name for host in second.running] == running
    assert {host.name for host in second.stopped} == set(A + B) - set(running)


@pytest.mark.parametrize(
    ("active", "given", "chosen"), [("a", "lb", "lb"), ("a", "b2", "a1"), ("b", "a1", "b1"), ("b", "lb", "b1")]
)
def test_an_address_that_may_lead_to_the_other_site_is_replaced(active, given, chosen):
    assert make_second(active=active).choose_url(url(given)) == url(chosen)


def test_a_site_that_is_not_deployed_is_refused():
    with pytest.raises(ProtectionError, match=r"b1, b2.*deploy_vault"):
        make_second(records=dict.fromkeys(A + B)).check()


def test_the_kit_keeps_what_it_knew_about_unreachable_hosts():
    lost = [Host(name, {}, {"server": {}}) for name in A]
    known = {"vault_api_addr": url("a1"), "vault_recovery_service": "own", "vault_quorum_node_id": "one"}
    options = {"active": "b", "outdated": A, "records": dict.fromkeys(B, SERVER)}
    second = make_second(*lost, in_kit=dict.fromkeys(A, known), **options)
    second.check()
    assert known.items() < second.recall(lost[0]).items()
    assert second.plan_records() == {}
    with pytest.raises(ProtectionError, match=r"a1, a2.*vault_api_addr"):
        make_second(*lost, **options).check()


def test_a_stopped_host_is_described_by_its_record_and_the_inventory_or_its_agent():
    handmade = make_host("b2", {"vault": {"url": url("agent")}}, has_address=False)
    second = make_second(handmade)
    values = second.recall(second.hosts["b1"])
    assert [values[f"vault_recovery_{name}"] for name in ("service", "data_path")] == ["bao", "/data"]
    assert (values["vault_api_addr"], second.recall(handmade)["vault_api_addr"]) == (url("b1"), url("agent"))


def test_only_a_host_that_is_known_to_lack_a_record_gets_one_with_the_newest_shared_fields():
    second = make_second(generation=4, records={"a1": None, **dict.fromkeys(B, SERVER)})
    assert second.plan_records() == {"a1": {**INITIAL, "follows": False, "generation": 4, "site": "a", **SERVER}}


def test_a_new_host_gets_the_stores_and_the_heartbeat_of_the_active_site_and_a_login_of_its_own():
    old = {"type": "s3", "bucket": "old", "secret_key_credential": "s3"}
    login = {"url": url("a1"), "role_id": "id", "secret_id_credential": "vault-secret-id"}
    config = {"vault": login, "destinations": [old], "heartbeat": {"url_credential": "ping"}}
    second = make_second(make_host("a1", config, {"vault-secret-id": "1", "s3": "2", "ping": "3"}))
    run = Run({}, {}, None, None, None, None, second.running, list(second.hosts.values()), second=second)
    settings, _files = plan(second.hosts["b1"], [BUCKET], run, url=url("b1"))
    assert settings.destinations == [old, BUCKET]
    assert settings.credentials == {"s3": "2", "ping": "3"}
    assert (settings.vault, settings.approle) == ({"url": url("b1")}, "snapshot")


@pytest.mark.parametrize(
    ("stores", "hosts", "follows", "warns"),
    [
        ([DIRECTORY], A + B, False, True),
        ([BUCKET], A, False, True),
        ([BUCKET, DIRECTORY], A + B, False, False),
        ([DIRECTORY], A + B, True, False),
    ],
)
def test_the_plan_says_if_the_standby_gets_no_snapshot(stores, hosts, follows, warns):
    lines = make_second(follows=follows).describe(list(map(StoreSpec, stores)), list(map(make_host, hosts)))
    assert any("NO snapshot" in line for line in lines) == warns


def observe(states, address="lb", inspections=None, **options):
    nodes = {name: NodeHealth(url(name), reachable=False) for name in A + B}
    for name, (status, cluster) in states.items():
        nodes[name] = NodeHealth(url(name), reachable=True, http_status=status, cluster_id=cluster, leader_address="x")
    return describe_sites({**make_sites(**options), "inspections": inspections or {}}, nodes, url(address))


@pytest.mark.parametrize(
    ("states", "options", "rivals"),
    [
        ({"a1": (200, "id"), "b1": (200, "id")}, {"active": "b", "follows": True}, ["a1"]),
        ({"a1": (200, "id"), "b1": (200, "id")}, {"records": {}}, ["b1"]),
        ({"a1": (200, "other"), "b1": (200, "id")}, {"active": "b", "follows": True}, []),
        ({"a1": (429, "id"), "b1": (200, "id")}, {"active": "b", "follows": True, "running": A + B}, []),
        ({"b1": (200, "id")}, {"active": "b", "follows": True, "outdated": A, "running": ["a2", *B]}, ["a2"]),
        ({"b1": (200, "id")}, {"records": {}}, []),
    ],
)
def test_the_old_site_is_found_by_its_leader_or_its_running_server(states, options, rivals):
    assert observe(states, **options)[0].rivals == rivals


def test_an_address_of_the_old_site_is_replaced_by_the_leader():
    states = {"a1": (200, "id"), "b2": (200, "id")}
    assert [observe(states, name, active="b")[1] for name in ("a1", "lb")] == [url("b2"), url("lb")]


def test_a_host_that_was_not_inspected_is_unknown():
    history = {"newest": "one.snap", "newest_at": 5, "cluster_id": "id"}
    inspections = {"b1": {"host": {"directories": {STAGE_DIRECTORY: history}}}, "b2": {"unreachable": True}}
    first, second = observe({}, inspections=inspections)[0].staged
    assert (first, type(second)) == (Staged("b1", "one.snap", 5, "id"), Unknown)
