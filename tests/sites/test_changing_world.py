# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Fail over while the old site is neither healthy nor lost, or while it changes, on six hosts with systemd."""

import json
import re
import shlex

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.failover import observation
from lab.failover import (
    assert_switched,
    bring_up_to_date,
    list_lost,
    read_loss,
)
from lab.processes import wait_for
from lab.site_network import NAMES
from lab.sites import check
from lab.writer import MOUNT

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


def list_recommendations(finished):
    return set(re.findall(r"Recommended: (\w+)", finished.flat_output))


@pytest.mark.vault
def test_a_site_without_a_leader_is_not_taken_for_a_lost_one(sites, failover):
    def heal_if_waiting(line):
        if re.search("Waiting .* leader", line):
            sites.network.heal()

    with sites.writer() as writer:
        writer.wait_accepted(A)
        bring_up_to_date(sites)
        writer.wait_accepted(A)
        # The gap after a sys/step-down is the same state, but too short for a test to meet it reliably.
        prevent_elections(sites)

        refused = failover("b").run(options={"wait_timeout": 1})
        assert refused.rc != 0, refused.output
        assert all(host in refused.record["problem"] for host in A)
        assert (sites.list_serving(), sites.find_leader()) == (A, None)

        assert_switched(failover("b").run(on_line=heal_if_waiting), "b", planned=True)
        writer.wait_accepted(B)
    assert list_lost(sites, writer, "b") == []


@pytest.mark.openbao
def test_a_site_that_is_given_up_stops_a_drill_and_proves_that_no_write_is_lost(sites, failover, monkeypatch):
    monkeypatch.setattr(observation, "_ELECTION_SECONDS", 1)
    write_keys(sites, "copied", 3)
    bring_up_to_date(sites)
    prevent_elections(sites)
    refused = failover("b", lost=A).run(planned_only=True)
    assert refused.rc != 0, refused.output
    assert "as planned" in refused.record["problem"]
    assert (sites.list_serving(), sites.find_leader()) == (A + B, None)

    finished = failover("b", lost=A).run()

    assert_switched(finished, "b", planned=False)
    assert finished.record["failover"]["missing_entries"] == 0
    assert read_loss(finished).startswith("none")
    assert len(sites.list_keys(f"{MOUNT}/copied", "b")) == 3


@pytest.mark.openbao
def test_a_quorum_that_is_lost_at_the_prompt_stops_the_run_and_site_b_has_the_newer_copy(sites, failover):
    leader = sites.wait_leader("a")
    survivor = next(host for host in A if host != leader)
    sites.network.separate([survivor], A)
    write_keys(sites, "copied", 20)
    bring_up_to_date(sites)

    stopped = failover("b").run(on_prompt=lambda: lose_quorum(sites, survivor))
    assert stopped.rc != 0, stopped.output
    assert "changed since the plan" in stopped.record["problem"]
    assert (sites.list_serving(), sites.find_leader()) == ([survivor, *B], None)
    assert list_recommendations(check(failover("b").run(check=True))) == {"fail_over_vault"}


@pytest.mark.openbao
def test_with_a_newer_survivor_the_failover_counts_the_loss_and_restores_the_votes_first(sites, failover, tmp_path):
    survivor = sites.wait_leader("a")
    bring_up_to_date(sites)
    sites.network.partition()
    write_keys(sites, "stranded", 20)
    # The partition stays. If it heals soon, the stranded entries can still reach site B.
    lose_quorum(sites, survivor)
    lost = [host for host in A if host != survivor]
    refusal = sites.playbook("recover_vault_quorum", tmp_path / "quorum", vault_quorum_lost=lost).run()
    assert refusal.rc != 0
    indexes = {host: sites.ask(host, "sys/leader")["raft_committed_index"] for host in (survivor, *B)}

    seen = tmp_path / "configuration.json"
    request = 'curl --fail --silent --location --cacert "$VAULT_CACERT" --header "X-Vault-Token: $VAULT_TOKEN"'
    command = f'{request} "${{VAULT_ACTIVE_NODES%% *}}/v1/sys/storage/raft/configuration" > {shlex.quote(str(seen))}'
    finished = failover("b", command=command).run()

    assert_switched(finished, "b", planned=False)
    assert not sites.list_keys(f"{MOUNT}/stranded", "b")
    missing = indexes[survivor] - max(indexes[host] for host in B)
    assert finished.record["failover"]["missing_entries"] == missing >= 20
    assert str(missing) in read_loss(finished).split()
    assert list_recommendations(refusal) == list_recommendations(finished) == {"recover_vault_quorum"}
    assert [server["voter"] for server in json.loads(seen.read_text())["data"]["config"]["servers"]] == [True] * 3
