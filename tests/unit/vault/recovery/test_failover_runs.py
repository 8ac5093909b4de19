# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run a failover while the sites change, and compare its claims with what it knows. Both sites are simulated."""

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import RecoveryError
from ansible_collections.custodes.security_dr.plugins.module_utils.report.outcome import Outcome
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.failover.steps import Step
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.route import Route
from unit.vault.recovery.forms import screen
from unit.vault.recovery.test_report import STEP, make_record
from unit.vault.recovery.two_sites import A, B, TwoSites

FACTS = {"to": "b", "planned": False, "follows": False, "moves": True, "lost": A, "returned": []}


@pytest.fixture
def openbao(vault, tmp_path, start):
    return TwoSites(vault, tmp_path, "OpenBao")


@pytest.fixture(params=["OpenBao", "Vault"])
def sites(request, vault, tmp_path, start):
    return TwoSites(vault, tmp_path, request.param)


def test_an_election_in_the_moment_of_the_plan_is_awaited(sites):
    sites.serve(["a1"])
    result, _state = sites.run("", check=True, on_line=lambda _line: sites.serve(["a2"], 200), wait_timeout=60)
    assert not result.get("failed"), result
    assert " PLANNED" in sites.output


@pytest.mark.parametrize("lost", [[], ["a3"]])
def test_an_unsealed_majority_without_a_leader_is_not_lost(sites, lost):
    result, state = sites.serve(["a1"]).kill(lost).run("fence", lost=lost)
    assert "vault_failover_lost=a1,a2,a3" in result["msg"]
    assert not state.get("failover")


def test_the_operator_can_give_up_a_site_that_elects_no_leader(sites):
    result, _state = sites.serve(["a1"]).run("fence", lost=A)
    assert [one["host"] for one in result["request"]["operations"] if "stop" in one["options"]["actions"]] == A


@pytest.mark.parametrize(("before", "after"), [(503, 200), (200, 503)])
def test_another_kind_of_change_than_the_plan_stops_a_run_without_a_terminal(sites, before, after):
    def set_site_a(status):
        sites.serve(A, 503 if status == 503 else 429).serve(["a1"], status)

    set_site_a(before)
    result, state = sites.run("fence", on_line=lambda _line: set_site_a(after))
    assert "changed since the plan" in result["msg"]
    assert (sites.requested, state.get("failover")) == (["inspect_sites"], None)


def test_only_a_lost_host_without_a_login_gets_no_tunnel(sites, monkeypatch):
    silent = []
    monkeypatch.setattr(Route.detour, "note_silence", lambda _url, host: silent.append(host))
    sites.kill(A).report(["a1", "a3"], host_unreachable=True).run("", lost=["a1", "a2"], check=True)
    assert silent == ["a1"]


def test_the_fence_is_recorded_with_its_time(openbao):
    _result, state = openbao.kill(A).run("promote_copy", lost=A)
    assert state["failover"]["fenced_at"] >= state["steps"][-2]["started_at"]


def test_a_promoted_node_is_stored_with_its_present_address(openbao):
    result, _state = openbao.kill(A).report(B, cluster_address="moved.test:8201").run("promote_copy", lost=A)
    [promotion] = result["request"]["operations"]
    assert [peer["address"] for peer in promotion["options"]["peers"]] == ["moved.test:8201"]


def test_the_loss_counts_up_to_the_fence():
    record = make_record(failover={**FACTS, "fenced_at": "2026-11-24T03:00:34.000+00:00"})
    assert record["rpo_seconds"] == 3634


@pytest.mark.parametrize("host", [{"running": True}, {"running": False}, {"running": False, "held": True}])
def test_a_failback_names_the_hosts_that_may_have_accepted_writes_and_keeps_the_path_of_their_data(sites, host):
    sites.fail_over().report(A, **host).report(["a3"], peers=[])
    _result, state = sites.run("open_target", "a")
    assert "no acknowledged write is lost" not in sites.output
    assert "a1, a2," in sites.output.partition("Risk")[2]
    record = make_record(failover=state["failover"], outdated_data=state["outdated_data"])
    assert record["failover"]["set_aside"] == ["a1:/data/custodes-backup-1", "a2:/data/custodes-backup-1"]
    assert "Lost writes: those that a1, a2" in screen(record)


def test_hosts_that_the_failover_has_stopped_have_not_returned(sites):
    sites.fail_over().stop(A).report(A, held=True).report(B, record={**sites.reports["b1"]["record"], "blocked": []})
    assert sites.run("open_target", "a")[1]["failover"]["returned"] == []


@pytest.mark.parametrize(
    ("indexes", "missing", "word"),
    [
        ({}, None, "unknown"),
        ({"a1": 50}, None, "unknown"),
        ({"a1": 70}, 20, "at least 20"),
        ({"a1": 50, "a2": 49}, 0, "none until the plan was confirmed"),
        ({"a1": 50, "a2": 51}, 1, "at least 1"),
    ],
)
def test_a_promotion_claims_only_the_loss_that_the_indexes_show(openbao, indexes, missing, word):
    openbao.kill([host for host in A if host not in indexes])
    for host, index in indexes.items():
        openbao.serve([host], index=index)
    record = make_record(failover=openbao.run("promote_copy", lost=A)[1]["failover"])
    assert record["failover"]["missing_entries"] == missing
    assert word in screen(record).partition("Lost writes")[2].partition("Data")[0]


def test_no_votes_move_to_a_node_that_the_replication_does_not_reach(openbao):
    result, state = openbao.serve(["b2"], index=30).run("mark_sites")
    assert "does not reach b2." in result["msg"]
    assert not state.get("failover")


@pytest.mark.parametrize(
    ("status", "index", "advice"),
    [
        (429, 70, "Recommended: recover_vault_quorum"),
        (429, 30, "Recommended: fail_over_vault"),
        (503, 0, "Cannot tell"),
    ],
)
def test_the_plan_recommends_the_newer_copy_if_a_node_has_survived(sites, status, index, advice):
    sites.kill(A[1:]).serve(["a1"], status, index).run("", lost=A[1:], check=True)
    assert advice in sites.output


def test_the_plan_says_that_a_missing_node_leaves_two_voters(sites):
    sites.kill(["b3"]).run("", lost=["b3"], check=True)
    assert "without b3, site B will have 2 voters" in sites.output


def test_a_complete_site_gets_no_warning(sites):
    result, _state = sites.run("", check=True)
    assert (result.get("failed"), "WARNING" in sites.output) == (None, False)


@pytest.mark.parametrize("recovers", [True, False])
def test_autopilot_gets_time_to_see_the_followers_after_an_election(openbao, vault, recovers):
    path = "sys/storage/raft/autopilot/state"
    healthy = vault.client().request("GET", path)
    vault.clear("GET", path).on("GET", path, {**healthy, "servers": {"a1": healthy["servers"]["a1"]}})
    if recovers:
        vault.on("GET", path, healthy)
    result, _state = openbao.run("", check=True)
    assert ("as healthy" in result.get("msg", ""), " PLANNED" in openbao.output) == (not recovers, recovers)


@pytest.mark.parametrize("returns", [[], ["a2"]])
def test_the_summary_names_a_lost_host_that_has_returned_during_the_run(openbao, returns):
    openbao.kill(A).run("promote_copy", lost=A)
    openbao.serve(returns).resume_at(Step.RUN_COMMAND)
    openbao.resume_at(Step.CONCLUDE)
    open_points = Outcome(openbao.terminal.end_job()).open_points
    assert [" a2 is running now" in point.text for point in open_points] == [True] * len(returns)


def test_only_a_failover_that_the_hosts_have_not_recorded_blocks_the_way_back(openbao):
    openbao.kill(A).run("promote_copy", lost=A)
    lock_id = openbao.context.state["lock_id"]
    openbao.serve(A).report(A, error=None, running=True)
    with pytest.raises(RecoveryError, match="unfinished"):
        openbao.run("inspect_sites", "a")
    openbao.resume_at(Step.MARK_SITES)
    result, state = openbao.run("inspect_sites", "a")
    assert (result["lock_id"], state.get("failover")) == (lock_id, None)
    assert list(openbao.directory.glob("journal-*.json"))


def test_the_failed_command_is_not_blamed_for_the_missing_voters():
    problems = {"Tolerates the loss of a node": "two voters", "Move the clients": "status 3"}
    steps = [{**STEP, "name": name, "detail": {"problem": problem}} for name, problem in problems.items()]
    assert "Tolerates the loss of a node: NO: two voters" in screen(make_record(steps=steps, redundant=False))


def test_a_seal_key_that_a_new_node_cannot_use_is_a_risk_beside_the_confirmation(openbao):
    openbao.report(["b2"], seal={"result": "failed", "detail": "no KMS"})
    result, state = openbao.run("open_target")
    assert ("no KMS" in result["msg"], "custodes_accept_risks=seal_key" in result["msg"]) == (True, True)
    assert "failover" not in state
    assert "failover" in openbao.run("open_target", accept_risks=["seal_key:b2"])[1]


def test_the_confirmation_of_the_other_site_is_no_consent(openbao):
    result, state = openbao.run("open_target", confirm="site-a")
    assert ("-e vault_failover_confirm=site-b" in result["msg"], "failover" in state) == (True, False)
