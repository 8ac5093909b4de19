# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Fail over and back on six hosts with systemd, while a client writes to all of them.

The test of the kit runs Vault's two cases through Ansible, and test_smallest_estate.py those of OpenBao.
"""

import json
import shlex
import time
from contextlib import contextmanager
from datetime import datetime, timedelta

import pytest
from lab.failover import (
    CONFIRMATION,
    UNITS,
    assert_reports_returned,
    assert_stopped_permanently,
    assert_switched,
    bring_up_to_date,
    list_lost,
    list_snapshots,
    read_layout,
    switch,
    switch_from_kit,
    take_snapshot,
)
from lab.processes import wait_for
from lab.site_engine import read_kit_login
from lab.site_network import NAMES
from lab.sites import HOSTS, check
from lab.writer import MOUNT

A, B = list(NAMES["a"]), list(NAMES["b"])
STABLE_SECONDS = 12
"""Autopilot demotes a former permanent non-voter within three rounds, which take 2 s each in these tests."""

EVERYTHING = f"""
{UNITS} --property=MainPID
nft list ruleset
find /etc /usr/local -type f -printf '%p %m %T@\\n'
find /srv/secrets /opt/vault /opt/openbao -type d 2> /dev/null || true
"""
DATABASES = "find /srv/secrets -name vault.db -exec sha256sum {} +"


def read_records(sites):
    """Return which site the hosts have recorded as active, and whether the change is complete."""
    records = map(json.loads, sites.network.run(HOSTS, "cat /etc/custodes/site.json").values())
    return {(record["active"], record["complete"]) for record in records}


@contextmanager
def stable_voters(sites, site):
    """Assert that exactly the hosts of the site vote, now and after STABLE_SECONDS. The block runs in the meantime."""
    assert sites.list_voters(site) == sorted(NAMES[site])
    end = time.monotonic() + STABLE_SECONDS
    yield
    while True:
        is_last = time.monotonic() >= end
        assert sites.list_voters(site) == sorted(NAMES[site])
        if is_last:
            break
        time.sleep(2)
    state = "sys/storage/raft/autopilot/state"
    wait_for("fault tolerance", lambda: sites.ask(sites.wait_leader(site), state).get("failure_tolerance") == 1)


def write_in_site_a(sites, key):
    """Return whether a client inside of site A can write. Such a client needs no route to the controller."""
    curl = ["curl", "--fail", "--silent", "--max-time", "5", "--cacert", "/srv/secrets/tls/company-ca.crt", "--data"]
    curl += ['{"a": "b"}', "--header", f"X-Vault-Token: {sites.state['token']}", "--write-out", "%{http_code}"]
    url = f"https://{sites.network.hosts[A[0]]['address']}:8200/v1/{MOUNT}/{key}"
    return sites.network.run([A[1]], f"{shlex.join([*curl, url])} || true")[A[1]] == "204"


@pytest.mark.usefixtures("keeps_layout")
def test_a_plan_and_a_refusal_change_nothing(sites, failover, tmp_path):
    before, peers = sites.network.run(HOSTS, EVERYTHING), sites.read_peers(sites.wait_leader("a"))
    assert peers == {**dict.fromkeys(A, True), **dict.fromkeys(B if sites.follows else (), False)}
    assert sites.list_serving() == (A + B if sites.follows else A)
    hook = tmp_path / "hook"
    over = failover("b", command=f"touch {hook}")

    check(over.run(check=True))
    assert not list(over.directory.glob("*"))
    assert over.run(confirm="site-a").rc != 0
    # Site A is alive, and site B can see that.
    sites.network.cut_off("a")
    refused = over.run(lost=A)
    assert refused.rc != 0
    assert any(host in refused.record["problem"] for host in A)
    # Now nobody can see it, but the operator has not declared all of it lost.
    sites.network.partition()
    refused = over.run(lost=A[:2])
    assert refused.rc != 0
    assert A[2] in refused.record["problem"]
    sites.network.heal()

    assert sites.network.run(HOSTS, EVERYTHING) == before
    assert sites.read_peers(sites.wait_leader("a")) == peers
    assert not hook.exists()


@pytest.mark.vault
@pytest.mark.usefixtures("keeps_layout")
def test_a_handover_that_fails_before_the_stop_rolls_back(sites, failover):
    layout = read_layout(sites)
    # Without this directory, the leader cannot export the last snapshot. By then, the clients are blocked.
    sites.network.run(A, "mv /var/tmp /var/tmp.moved; touch /var/tmp")
    try:
        failed = failover("b").run()
    finally:
        sites.network.run(A, "rm /var/tmp; mv /var/tmp.moved /var/tmp")

    assert failed.rc != 0
    assert [step["name"] for step in failed.record["steps"]][-2:] == [
        "Block the clients on the standby nodes",
        "Roll back",
    ]
    assert write_in_site_a(sites, "rollback/after")
    assert read_layout(sites) == layout
    files = sorted(failed.directory.iterdir())
    check(switch(sites, "b", failed.directory).run("--check"))
    assert sorted(failed.directory.iterdir()) == files


@pytest.mark.vault
def test_the_kit_replaces_a_site_without_power_and_returns_to_it(sites, failover, tmp_path):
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
    assert [write for write in lost if write.acknowledged < copied_at or write.host in B] == []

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

    reported = check(failover("b", options=read_kit_login(sites)).run())
    assert all(host in " ".join(reported.record["required_actions"]) for host in A)
    assert_stopped_permanently(sites, A)

    hook = tmp_path / "hook"
    old_data = sites.network.run(A, DATABASES)
    with sites.writer() as back:
        back.wait_accepted(B)
        failback, asked = switch_from_kit(sites, "a", home, vault_failover_command=f"echo a >> {hook}")
        assert_switched(failback, "a", planned=True)
        back.wait_accepted(A)
    with stable_voters(sites, "a"):
        assert CONFIRMATION in asked
        assert hook.read_text() == "a\n"
        assert_reports_returned(sites, failback, A)
        assert list_lost(sites, back, "a") == []
        assert list_lost(sites, later, "a") == later.list_accepted(A, 0)
        for host, now in sites.network.run(A, DATABASES).items():
            assert old_data[host].split()[0] in now
        take_snapshot(sites, "a")
    assert read_layout(sites) == layout


def test_a_planned_failover_that_is_killed_at_each_step_loses_no_write(sites, failover, tmp_path):
    hook, snapshots = tmp_path / "hook", list_snapshots(sites, "b")
    over = failover("b", command=f'echo "$VAULT_ACTIVE_SITE $VAULT_ACTIVE_NODES" >> {hook}')
    with sites.writer(1) as writer:
        writer.wait_accepted(A)
        finished, kills = over.run_with_kills()
        assert_switched(finished, "b", planned=True)
        writer.wait_accepted(B)
    assert {"move_votes" if sites.follows else "last_snapshot", "request mark_sites", "finish"} <= set(kills)
    with stable_voters(sites, "b"):
        assert list_lost(sites, writer, "b") == []
        (call,) = set(hook.read_text().splitlines())
        assert call.split() == ["b", *(f"https://{sites.network.hosts[host]['address']}:8200" for host in B)]
        assert sites.list_serving() == (A + B if sites.follows else B)
        assert read_records(sites) == {("b", True)}
        wait_for("a snapshot of site B", lambda: bool(list_snapshots(sites, "b") - snapshots), 180)
        # The same command has nothing left to do.
        everything, calls = sites.network.run(HOSTS, EVERYTHING), hook.read_text()
        check(over.run())
        assert (sites.network.run(HOSTS, EVERYTHING), hook.read_text()) == (everything, calls)


def make_a_day_older(file):
    journal = json.loads(file.read_text())
    for name in ("started_at", "last_at"):
        journal[name] = (datetime.fromisoformat(journal[name]) - timedelta(hours=25)).isoformat(timespec="milliseconds")
    file.write_text(json.dumps(journal))


def test_a_failover_in_a_partition_and_its_failback_finish_after_a_kill_at_each_step(sites, failover):
    layout, login, killed_at = read_layout(sites), read_kit_login(sites), {}
    after_fence = "request promote_copy" if sites.follows else "choose"

    def note_kill(moment):
        killed_at[moment] = datetime.now().astimezone()
        if moment == after_fence:
            make_a_day_older(over.directory / "journal.json")

    assert write_in_site_a(sites, "split/before")
    bring_up_to_date(sites)
    sites.network.partition()
    sites.network.cut_off("a")
    over = failover("b", lost=A, options=login, on_moment=note_kill)
    finished, _kills = over.run_with_kills()
    assert_switched(finished, "b", planned=False)
    record = finished.record
    fenced_at = datetime.fromisoformat(record["failover"]["fenced_at"])
    assert killed_at["request fence"] < fenced_at < killed_at[after_fence]
    if not sites.follows:
        taken_at = datetime.fromisoformat(record["snapshot"]["taken_at"])
        assert record["rpo_seconds"] == pytest.approx((fenced_at - taken_at).total_seconds(), abs=0.01)
    wait_for("site A accepts a write of its own", lambda: write_in_site_a(sites, "split/after"))

    # The fence has to survive a reboot.
    sites.network.power_off("b")
    sites.network.boot("b")
    sites.unseal(B)
    leader = sites.wait_leader("b")
    with stable_voters(sites, "b"), sites.writer(1) as healed:
        healed.wait_accepted(B)
        sites.network.heal()
        healed.wait_accepted(A)
        assert not sites.network.can_connect(A[0], leader)
    assert sites.find_leader("b") == leader
    assert list_lost(sites, healed, "b") == healed.list_accepted(A, 0)

    # The failback finds the old site running. Its other steps are those of a planned failover.
    steps = ["clear_target", "open_target", "fence", "join_target", "move_votes", "mark_sites", "conclude"]
    snapshots = list_snapshots(sites, "a")
    with sites.writer(1) as writer:
        writer.wait_accepted(B)
        finished, kills = failover("a", options=login).run_with_kills(steps)
        assert_switched(finished, "a", planned=True)
        writer.wait_accepted(A)
    assert {"clear_target", "open_target", "conclude"} <= set(kills)
    with stable_voters(sites, "a"):
        assert [write for write in list_lost(sites, writer, "a") if write.host in B] == []
        assert sites.list_keys(f"{MOUNT}/split", "a") == ["before"]
        assert finished.record["failover"]["returned"] == A
        assert all(len(found.splitlines()) > 1 for found in sites.network.run(A, DATABASES).values())
        assert read_records(sites) == {("a", True)}
        wait_for("a snapshot of site A", lambda: bool(list_snapshots(sites, "a") - snapshots), 180)
    assert read_layout(sites) == layout
