# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Fail over while the old site is neither healthy nor lost, or while it changes, on six hosts with systemd.

test_smallest_estate.py and test_failover.py have the failbacks to a site that has run with outdated data.
"""

import json
import re
import shlex
from datetime import datetime, timedelta

import pytest
from lab.failover import (
    TIMEOUT,
    assert_switched,
    bring_up_to_date,
    confirm_after,
    list_lost,
    read_journal,
    read_loss,
    switch,
)
from lab.processes import wait_for
from lab.site_network import NAMES
from lab.sites import check
from lab.writer import MOUNT

pytestmark = pytest.mark.extra

A, B = list(NAMES["a"]), list(NAMES["b"])


def write_keys(sites, prefix, count):
    leader = sites.wait_leader("a")
    for number in range(count):
        assert sites.ask(leader, f"{MOUNT}/{prefix}/{number}", {"a": "b"})["status"] == 204


def wait_without_leader(sites):
    wait_for("site A has no leader", lambda: sites.find_leader("a") is None)


def prevent_elections(sites):
    """Leave all nodes of site A unsealed and reachable, but without a leader, until the network heals."""
    sites.network.separate(A, A)
    wait_without_leader(sites)


def lose_quorum(sites, survivor):
    sites.network.run([host for host in A if host != survivor], "systemctl kill --signal=KILL secrets")
    wait_without_leader(sites)


def list_recommendations(sites, directory):
    """Return the playbook that the quorum recovery recommends, and that which the plan of the failover recommends."""
    lost = [host for host in A if host not in sites.list_serving()]
    refusal = sites.playbook("recover_vault_quorum", directory / "quorum", vault_quorum_lost=lost).run()
    assert refusal.rc != 0
    plan = check(switch(sites, "b", directory / "failover").run("--check"))
    return [set(re.findall(r"Recommended: (\w+)", finished.flat_output)) for finished in (refusal, plan)]


def test_a_site_without_a_leader_is_not_taken_for_a_lost_one(sites, tmp_path):
    playbook, serving = switch(sites, "b", tmp_path / "failover"), sites.list_serving()
    with sites.writer() as writer:
        writer.wait_accepted(A)
        bring_up_to_date(sites)
        writer.wait_accepted(A)
        # The gap after a sys/step-down is the same state, but too short for a test to meet it reliably.
        prevent_elections(sites)

        refused = playbook.run(timeout=TIMEOUT, vault_recovery_wait_timeout=3)
        assert refused.rc != 0, refused.output
        assert all(host in refused.record["problem"] for host in A)
        assert (sites.list_serving(), sites.find_leader()) == (serving, None)

        # Otherwise, Ansible writes the output of a task to a file only when the next task begins.
        playbook.env = {**playbook.env, "PYTHONUNBUFFERED": "1"}
        run = playbook.start()
        wait_for("the run waits", lambda: run.has_ended or bool(re.search("Waiting .* leader", run.output)), TIMEOUT)
        sites.network.heal()
        assert_switched(run.finish(TIMEOUT), "b", planned=True)
        writer.wait_accepted(B)
    assert list_lost(sites, writer, "b") == []


@pytest.mark.openbao
def test_a_site_that_is_given_up_proves_that_no_write_is_lost(sites, tmp_path):
    write_keys(sites, "copied", 3)
    bring_up_to_date(sites)
    prevent_elections(sites)
    playbook = switch(sites, "b", tmp_path / "failover", vault_failover_lost=A, vault_recovery_wait_timeout=30)
    finished = playbook.run(timeout=TIMEOUT)

    assert_switched(finished, "b", planned=False)
    assert finished.record["failover"]["missing_entries"] == 0
    assert read_loss(finished).startswith("none")
    assert len(sites.list_keys(f"{MOUNT}/copied", "b")) == 3


@pytest.mark.openbao
def test_a_quorum_that_is_lost_at_the_prompt_stops_the_run_and_site_b_has_the_newer_copy(sites, tmp_path):
    leader = sites.wait_leader("a")
    survivor = next(host for host in A if host != leader)
    sites.network.separate([survivor], A)
    write_keys(sites, "copied", 20)
    bring_up_to_date(sites)

    stopped = confirm_after(switch(sites, "b", tmp_path / "stopped"), lambda: lose_quorum(sites, survivor))
    assert stopped.rc != 0, stopped.output
    assert (sites.list_serving(), sites.find_leader()) == ([survivor, *B], None)
    assert list_recommendations(sites, tmp_path) == [{"fail_over_vault"}] * 2


@pytest.mark.openbao
def test_a_survivor_has_the_newer_copy_and_the_failover_counts_the_loss_and_restores_the_votes_first(sites, tmp_path):
    survivor = sites.wait_leader("a")
    bring_up_to_date(sites)
    sites.network.partition()
    write_keys(sites, "stranded", 20)
    # The partition stays. If it heals soon, the stranded entries can still reach site B.
    lose_quorum(sites, survivor)
    recommendations = list_recommendations(sites, tmp_path)
    indexes = {host: sites.ask(host, "sys/leader")["raft_committed_index"] for host in (survivor, *B)}

    seen = tmp_path / "configuration.json"
    request = 'curl --fail --silent --location --cacert "$VAULT_CACERT" --header "X-Vault-Token: $VAULT_TOKEN"'
    command = f'{request} "${{VAULT_ACTIVE_NODES%% *}}/v1/sys/storage/raft/configuration" > {shlex.quote(str(seen))}'
    finished = switch(sites, "b", tmp_path / "failover", vault_failover_command=command).run(timeout=TIMEOUT)

    assert_switched(finished, "b", planned=False)
    assert not sites.list_keys(f"{MOUNT}/stranded", "b")
    missing = indexes[survivor] - max(indexes[host] for host in B)
    assert finished.record["failover"]["missing_entries"] == missing >= 20
    assert str(missing) in read_loss(finished).split()
    assert recommendations == [{"recover_vault_quorum"}] * 2
    assert [server["voter"] for server in json.loads(seen.read_text())["data"]["config"]["servers"]] == [True] * 3


@pytest.mark.openbao
def test_the_plan_says_that_a_site_without_one_node_has_two_voters(sites, tmp_path):
    sites.network.run(B[2:], "systemctl stop openbao")
    plan = check(switch(sites, "b", tmp_path / "failover", vault_failover_lost=B[2:]).run("--check"))
    assert "will have 2 voters" in plan.flat_output


@pytest.mark.vault
def test_a_failover_resumes_a_day_after_its_fence_and_counts_the_loss_up_to_the_fence(sites, tmp_path):
    bring_up_to_date(sites)
    sites.network.power_off("a")
    playbook = switch(sites, "b", tmp_path / "failover", vault_failover_lost=sites.names["a"])
    run = playbook.start()
    wait_for(
        "the fence", lambda: run.has_ended or "started" in read_journal(run.directory).get("failover", {}), TIMEOUT
    )
    assert not run.has_ended, run.output
    run.kill_all()
    killed_at = datetime.now().astimezone()

    journal = read_journal(run.directory)
    started_at = datetime.fromisoformat(journal["started_at"])
    for name in ("started_at", "last_at"):
        journal[name] = (datetime.fromisoformat(journal[name]) - timedelta(hours=25)).isoformat(timespec="milliseconds")
    (run.directory / "journal.json").write_text(json.dumps(journal))
    finished = playbook.run(timeout=TIMEOUT)

    assert_switched(finished, "b", planned=False)
    assert sites.list_voters("b") == sites.names["b"]
    record = finished.record
    fenced_at = datetime.fromisoformat(record["failover"]["fenced_at"])
    assert started_at < fenced_at < killed_at
    taken_at = datetime.fromisoformat(record["snapshot"]["taken_at"])
    assert record["rpo_seconds"] == pytest.approx((fenced_at - taken_at).total_seconds(), abs=0.01)
