# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Fail over and back with the real playbooks, on six hosts with systemd, while a client writes to all of them."""

import json
import shlex
import time
from contextlib import contextmanager

import pytest
from lab.failover import (
    CONFIRMATION,
    assert_reports_returned,
    assert_switched,
    bring_up_to_date,
    list_lost,
    list_snapshots,
    run_with_kills,
    switch,
    switch_from_kit,
    take_snapshot,
)
from lab.processes import wait_for
from lab.site_network import NAMES
from lab.sites import HOSTS, check
from lab.writer import MOUNT

pytestmark = pytest.mark.extra

A, B = list(NAMES["a"]), list(NAMES["b"])
STABLE_SECONDS = {"OpenBao": 40, "Vault": 15}
"""Autopilot reconciles the voters every 10 s. OpenBao needs up to 25 s to demote a former permanent non-voter."""

UNITS = "systemctl show --property=UnitFileState,ActiveState,DropInPaths secrets vault openbao"
LAYOUT = f"{UNITS}; systemctl is-active custodes-snapshot.timer; nft list tables"
EVERYTHING = f"""
{UNITS} --property=MainPID
nft list ruleset
find /etc /usr/local -type f -printf '%p %m %T@\\n'
find /srv/secrets /opt/vault /opt/openbao -type d 2> /dev/null || true
"""
DATABASES = "find /srv/secrets -name vault.db -exec sha256sum {} +"


def read_layout(sites):
    """Return the units and firewall tables of each host, and the Raft configuration."""
    return sites.network.run(HOSTS, LAYOUT), sites.read_peers(sites.wait_leader("a"))


def read_records(sites, hosts):
    return [json.loads(text) for text in sites.network.run(hosts, "cat /etc/custodes/site.json").values()]


@contextmanager
def stable_voters(sites, site):
    """Assert that exactly the hosts of the site vote, now and after STABLE_SECONDS. The block runs in the meantime."""
    assert sites.list_voters(site) == sorted(NAMES[site])
    end = time.monotonic() + STABLE_SECONDS["OpenBao" if sites.follows else "Vault"]
    yield
    while True:
        is_last = time.monotonic() >= end
        assert sites.list_voters(site) == sorted(NAMES[site])
        if is_last:
            break
        time.sleep(2)
    state = "sys/storage/raft/autopilot/state"
    wait_for("fault tolerance", lambda: sites.ask(sites.wait_leader(site), state).get("failure_tolerance") == 1)


def assert_stopped_permanently(sites, hosts):
    assert not set(sites.list_serving()) & set(hosts)
    sites.network.run(hosts, "! systemctl is-enabled secrets")
    sites.network.run(hosts, "systemctl start secrets || true")
    assert not set(sites.list_serving()) & set(hosts)


def write_in_site_a(sites, key):
    """Return whether a client inside of site A can write. Such a client needs no route to the controller."""
    curl = ["curl", "--fail", "--silent", "--max-time", "5", "--cacert", "/srv/secrets/tls/company-ca.crt", "--data"]
    curl += ['{"a": "b"}', "--header", f"X-Vault-Token: {sites.state['token']}", "--write-out", "%{http_code}"]
    url = f"https://{sites.network.hosts[A[0]]['address']}:8200/v1/{MOUNT}/{key}"
    return sites.network.run([A[1]], f"{shlex.join([*curl, url])} || true")[A[1]] == "204"


def test_a_plan_and_a_refusal_change_nothing(sites, tmp_path):
    before, peers = sites.network.run(HOSTS, EVERYTHING), sites.read_peers(sites.wait_leader("a"))
    assert peers == {**dict.fromkeys(A, True), **dict.fromkeys(B if sites.follows else (), False)}
    assert sites.list_serving() == (A + B if sites.follows else A)
    hook = tmp_path / "hook"
    playbook = switch(sites, "b", tmp_path / "failover", vault_failover_command=f"touch {hook}")

    check(playbook.run("--check"))
    assert not list(playbook.directory.glob("*"))
    assert playbook.run(vault_failover_confirm="site-a").rc != 0
    # Site A is alive, and site B can see that.
    sites.network.cut_off("a")
    refused = playbook.run(vault_failover_lost=A)
    assert refused.rc != 0
    assert any(host in refused.record["problem"] for host in A)
    # Now nobody can see it, but the operator has not declared all of it lost.
    sites.network.partition()
    refused = playbook.run(vault_failover_lost=A[:2])
    assert refused.rc != 0
    assert A[2] in refused.record["problem"]
    sites.network.heal()

    assert sites.network.run(HOSTS, EVERYTHING) == before
    assert sites.read_peers(sites.wait_leader("a")) == peers
    assert not hook.exists()


@pytest.mark.vault
def test_a_handover_that_fails_before_the_stop_rolls_back(sites, tmp_path):
    layout = read_layout(sites)
    playbook = switch(sites, "b", tmp_path / "failover")
    # Without this directory, the leader cannot export the last snapshot. By then, the clients are blocked.
    sites.network.run(A, "mv /var/tmp /var/tmp.moved; touch /var/tmp")
    try:
        failed = playbook.run()
    finally:
        sites.network.run(A, "rm /var/tmp; mv /var/tmp.moved /var/tmp")

    assert failed.rc != 0
    assert [step["name"] for step in failed.record["steps"]][-2:] == [
        "Block the clients on the standby nodes",
        "Roll back",
    ]
    assert write_in_site_a(sites, "rollback/after")
    assert read_layout(sites) == layout
    check(playbook.run("--check"))


def test_a_planned_switch_there_and_back_loses_no_write(sites, tmp_path):
    layout, hook = read_layout(sites), tmp_path / "hook"
    command = f'echo "$VAULT_ACTIVE_SITE $VAULT_ACTIVE_NODES" >> {hook}'
    for number, (to, source) in enumerate(("ba", "ab")):
        snapshots = list_snapshots(sites, to)
        playbook = switch(sites, to, tmp_path / "failover", vault_failover_command=command)
        with sites.writer() as writer:
            writer.wait_accepted(NAMES[source])
            assert_switched(playbook.run(timeout=900), to, planned=True)
            writer.wait_accepted(NAMES[to])
        print(f"to site {to}: {len(writer.writes)} writes, longest pause {writer.longest_pause:.1f} s")

        with stable_voters(sites, to):
            assert list_lost(sites, writer, to) == []
            (call,) = hook.read_text().splitlines()[number:]
            assert call.split()[0] == to
            assert [host for host in HOSTS if sites.network.hosts[host]["address"] in call] == list(NAMES[to])
            assert sites.list_serving() == list(HOSTS if sites.follows else NAMES[to])
            assert {(one["active"], one["complete"]) for one in read_records(sites, HOSTS)} == {(to, True)}
            wait_for(f"a snapshot of site {to}", lambda to=to, old=snapshots: bool(list_snapshots(sites, to) - old))
            # The same command has nothing left to do.
            everything = sites.network.run(HOSTS, EVERYTHING)
            check(playbook.run())
            assert sites.network.run(HOSTS, EVERYTHING) == everything
    assert read_layout(sites) == layout


def test_the_kit_replaces_a_site_without_power_and_returns_to_it(sites, tmp_path):
    layout, home = read_layout(sites), tmp_path / "other-machine"
    with sites.writer() as writer:
        writer.wait_accepted(A)
        copied_at = time.monotonic()
        bring_up_to_date(sites)
        writer.wait_accepted(A)
        sites.network.power_off("a")
        with sites.pause_store():
            finished, asked = switch_from_kit(sites, "b", home, vault_failover_lost=A)
        assert_switched(finished, "b", planned=False)
        assert CONFIRMATION in asked
        writer.wait_accepted(B)
    lost = list_lost(sites, writer, "b")
    print(f"{len(lost)} of {len(writer.writes)} writes lost, longest pause {writer.longest_pause:.1f} s")
    assert [write for write in lost if write.acknowledged < copied_at or (write.host in B and not sites.follows)] == []

    # Site A returns with its data and elects a leader of its own.
    leader = sites.wait_leader("b")
    with stable_voters(sites, "b"), sites.writer() as later:
        take_snapshot(sites, "b")
        sites.network.boot("a")
        sites.unseal(A)
        later.wait_accepted(A)
        later.wait_accepted(B)
    assert sites.find_leader("b") == leader
    assert list_lost(sites, writer, "b") == lost
    assert list_lost(sites, later, "b") == later.list_accepted(A, 0)

    reported = check(switch_from_kit(sites, "b", home)[0])
    assert all(host in " ".join(reported.record["required_actions"]) for host in A)
    assert_stopped_permanently(sites, A)

    old_data = sites.network.run(A, DATABASES)
    with sites.writer() as back:
        back.wait_accepted(B)
        failback, asked = switch_from_kit(sites, "a", home)
        assert_switched(failback, "a", planned=True)
        back.wait_accepted(A)
    with stable_voters(sites, "a"):
        assert CONFIRMATION in asked
        assert_reports_returned(sites, failback, A)
        assert list_lost(sites, back, "a") == []
        assert list_lost(sites, later, "a") == later.list_accepted(A, 0)
        for host, now in sites.network.run(A, DATABASES).items():
            assert old_data[host].split()[0] in now
        take_snapshot(sites, "a")
    assert read_layout(sites) == layout


def test_site_b_keeps_its_leader_and_its_data_when_a_partition_heals(sites, tmp_path):
    playbook = switch(sites, "b", tmp_path / "failover", vault_failover_lost=A)
    assert write_in_site_a(sites, "split/before")
    bring_up_to_date(sites)
    sites.network.partition()
    sites.network.cut_off("a")
    assert_switched(playbook.run(timeout=900), "b", planned=False)
    assert write_in_site_a(sites, "split/after")

    # The fence has to survive a reboot.
    sites.network.power_off("b")
    sites.network.boot("b")
    sites.unseal(B)
    leader = sites.wait_leader("b")
    with stable_voters(sites, "b"), sites.writer() as writer:
        writer.wait_accepted(B)
        sites.network.heal()
        writer.wait_accepted(A)
    assert sites.find_leader("b") == leader
    assert sites.list_keys(f"{MOUNT}/split", "b") == ["before"]
    assert list_lost(sites, writer, "b") == writer.list_accepted(A, 0)

    reported = check(playbook.run(vault_failover_lost=[]))
    assert all(host in " ".join(reported.record["required_actions"]) for host in A)
    assert_stopped_permanently(sites, A)
    assert sites.find_leader("b") == leader


def test_a_planned_failover_that_is_killed_at_each_step_finishes(sites, tmp_path):
    hook = tmp_path / "hook"
    with sites.writer(1) as writer:
        writer.wait_accepted(A)
        finished, kills = run_with_kills(switch(sites, "b", tmp_path / "over", vault_failover_command=f"touch {hook}"))
        assert_switched(finished, "b", planned=True)
        writer.wait_accepted(B)
    assert len(kills) > 5
    with stable_voters(sites, "b"):
        assert list_lost(sites, writer, "b") == []
        assert hook.exists()
        assert {(one["active"], one["complete"]) for one in read_records(sites, HOSTS)} == {("b", True)}


def test_an_unplanned_failover_and_its_failback_that_are_killed_at_each_step_finish(sites, tmp_path):
    layout = read_layout(sites)
    assert write_in_site_a(sites, "kills/before")
    bring_up_to_date(sites)
    sites.network.power_off("a")
    finished, kills = run_with_kills(switch(sites, "b", tmp_path / "over", vault_failover_lost=A))
    assert_switched(finished, "b", planned=False)
    assert len(kills) > 5
    with stable_voters(sites, "b"):
        sites.network.boot("a")
        sites.unseal(A)
        wait_for("site A accepts a write of its own", lambda: write_in_site_a(sites, "kills/after"))

    # The failback finds the old site running.
    with sites.writer(1) as writer:
        writer.wait_accepted(B)
        finished, kills = run_with_kills(switch(sites, "a", tmp_path / "back"))
        assert_switched(finished, "a", planned=True)
        writer.wait_accepted(A)
    assert len(kills) > 5
    with stable_voters(sites, "a"):
        assert [write for write in list_lost(sites, writer, "a") if write.host in B] == []
        assert sites.list_keys(f"{MOUNT}/kills", "a") == ["before"]
        assert finished.record["failover"]["returned"] == A
        assert all(len(found.splitlines()) > 1 for found in sites.network.run(A, DATABASES).values())
    assert read_layout(sites) == layout
