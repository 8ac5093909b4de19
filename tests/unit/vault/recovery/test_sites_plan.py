# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The plan of a failover and the order of its steps, for two sites of two hosts each."""

from dataclasses import replace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import RecoveryError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.context import Node
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.procedure_options import (
    FailoverOptions,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.run import Failure
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.failover.cases import (
    AlreadyActive,
    HandOver,
    MoveVotes,
    Promote,
    RestoreStaged,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.failover.decide import decide
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.failover.plan import make_plan
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.failover.plan_summary import describe
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.failover.progress import FailoverRun
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.failover.refusals import (
    find_fence_risks,
    find_seal_risks,
    list_unfenced,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.failover.sites import Member
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.failover.sites import Sites as View
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.failover.steps import Step
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.health import NodeHealth
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.sites.record import INITIAL
from unit.vault.recovery.journals import finish, make_journal

A, B = ["a1", "a2"], ["b1", "b2"]
ADDRESSES = {name: [f"192.0.2.{number}"] for number, name in enumerate([*A, *B], 1)}
STAGED = {"name": "prod-1.snap", "taken_at": "2026-01-01T00:00:00+00:00", "encrypted": False}
FAILED_OVER = {"active": "b", "generation": 2, "complete": True, "outdated": A, "blocked": A}


class Sites:
    """A healthy layout with a1 as the leader, which a test changes."""

    def __init__(self, product):
        self.members = {}
        for name in [*A, *B]:
            runs = name in A or product == "OpenBao"
            health = NodeHealth(
                f"https://{name}:8200",
                reachable=True,
                http_status=200 if name == "a1" else 429,
                initialized=True,
                sealed=False,
                product=product,
                cluster_id="prod",
                seal={"type": "shamir", "threshold": 3},
            )
            report = {
                "record": {**INITIAL, "follows": product == "OpenBao"},
                "service": "vault",
                "data_path": "/data",
                "running": True,
                "held": False,
                "node_id": name,
                "peers": [{"id": name}],
                "has_nft": True,
                "staged": None,
                "seal": {"result": "passed"},
                "unsealed": [],
                "open_peers": [],
                "addresses": ADDRESSES,
                "peer_addresses": {},
                "own_addresses": [],
                "callers": ADDRESSES["a1"],
            }
            self.members[name] = Member(name, name[0], health, report)
            if not runs:
                self.stop([name]).report([name], peers=[], staged=STAGED, held=True)

    def report(self, names, **fields):
        for name in names:
            self.members[name] = replace(self.members[name], report={**self.members[name].report, **fields})
        return self

    def health(self, names, **fields):
        for name in names:
            self.members[name] = replace(self.members[name], health=replace(self.members[name].health, **fields))
        return self

    def silence(self, names):
        for name in names:
            self.members[name] = replace(self.members[name], health=NodeHealth(f"https://{name}:8200", reachable=False))
        return self

    def stop(self, names):
        return self.silence(names).report(names, running=False)

    def lose_ssh(self, names):
        for name in names:
            self.members[name] = replace(self.members[name], report={}, error="timed out")
        return self

    def kill(self, names):
        return self.silence(names).lose_ssh(names)

    def fail_over(self):
        """Make b1 the leader, while site A still has its record and its own leader."""
        running = {"reachable": True, "cluster_id": "prod", "product": self.members["a1"].health.product}
        record = {**self.members["b1"].report["record"], **FAILED_OVER}
        self.report(B, record=record, running=True, held=False, peers=[{"id": "b1"}])
        return self.health(B, http_status=429, **running).health(["b1"], http_status=200)

    def plan(self, to="b", lost=(), earlier=None, *, has_other_snapshot=False):
        view = View(list(self.members.values()), to, lost, earlier or {})
        return make_plan(view, has_other_snapshot=has_other_snapshot)


@pytest.fixture(params=["OpenBao", "Vault"])
def sites(request):
    return Sites(request.param)


def pick(plan, *names):
    return [getattr(plan, name) for name in names]


def test_with_a_leader_the_failover_is_planned_and_only_vault_stops_the_old_site(sites):
    plan = sites.plan()

    assert pick(plan, "to_block", "to_reset") == [[], []]
    assert pick(plan, "case", "to_stop", "to_start") == (
        [MoveVotes(), [], []] if plan.follows else [HandOver(False), A, B]
    )


def test_reachable_old_hosts_are_stopped_and_the_others_are_blocked(sites):
    plan = sites.kill(["a1"]).plan(lost=["a1"])

    assert pick(plan, "to_stop", "to_block") == [["a2"], ["a1"]]
    assert type(plan.case) is (Promote if plan.follows else RestoreStaged)
    assert "database passwords" in describe(plan, "b", "1 min")[-1].text
    assert "Risk: site B will have 2 voters" in " ".join(map(": ".join, describe(plan, "b", "1 min")))


@pytest.mark.parametrize(
    ("lost", "host", "seen", "count"),
    [
        (A, "b1", {"callers": ["192.0.2.1"]}, 0),
        (A, "b1", {"callers": ["198.51.100.7"]}, 1),
        (["a1"], "a2", {"sources": ["192.0.2.2"]}, 0),
        (["a1"], "a2", {"sources": ["10.0.0.2"]}, 1),
        ([], "a2", {"sources": ["10.0.0.2"]}, 0),
    ],
)
def test_a_sign_of_nat_is_a_risk_if_a_host_must_be_blocked(sites, lost, host, seen, count):
    case = sites.kill(lost).report([host], **seen).plan(lost=lost).case
    risks = find_fence_risks(View(list(sites.members.values()), "b", lost, {}), case)
    assert [risk.name for risk in risks] == ["open_fence"] * count


@pytest.mark.parametrize("callers", [[], ["192.0.2.9"]], ids=["none", "only the own site"])
@pytest.mark.parametrize("earlier", [{}, {"stopping": True}])
def test_unseen_nat_is_a_risk_if_the_old_site_knows_the_new_one(sites, callers, earlier):
    case = sites.kill(A).report(B, callers=callers, peer_addresses={"b2": ["192.0.2.9"]}).plan(lost=A).case
    risks = find_fence_risks(View(list(sites.members.values()), "b", A, earlier), case)
    assert [risk.name for risk in risks] == ["open_fence"] * (isinstance(case, Promote) and not earlier)


@pytest.mark.parametrize(("reaches", "held", "hosts"), [(True, False, A), (False, False, []), (True, True, [])])
def test_a_returned_host_tests_the_fence(sites, reaches, held, hosts):
    sites.fail_over().report(A, reaches_target=reaches, held=held)
    assert list_unfenced(View(list(sites.members.values()), "b", [], {})) == hosts


def test_the_newest_staged_snapshot_is_chosen():
    newer = {**STAGED, "name": "prod-2.snap", "taken_at": "2026-01-01T00:15:00+00:00"}

    assert Sites("Vault").kill(A).report(["b2"], staged=newer).plan(lost=A).case.staged == {"host": "b2", **newer}


def test_the_fence_includes_the_raft_addresses_of_lost_peers_but_not_those_of_the_own_site():
    sites = Sites("OpenBao").kill(A).report(["b1"], peer_addresses={"a1": ["198.51.100.1"], "b2": ["198.51.100.4"]})

    assert sites.plan(lost=A).addresses[""] == ["198.51.100.1"]


@pytest.mark.parametrize(
    ("change", "lost", "expected"),
    [
        (lambda sites: sites.kill(A), ["a1"], "vault_failover_lost=a1,a2"),
        (lambda sites: sites.kill(A), [*A, "a9"], "a9"),
        (lambda sites: sites.kill(A).report(["b2"], unsealed=["a1"]), A, "cut off"),
        (lambda sites: sites.kill(A).report(["b2"], open_peers=["a1"]), A, "cut off"),
        (lambda sites: sites.silence(A).report(B, unsealed=A), A, "cut off"),
        (lambda sites: sites.silence(A), [], "does not answer"),
        (lambda sites: sites.lose_ssh(A).health(A, http_status=429), A, "cannot stop them"),
        (lambda sites: sites.kill([*A, "b2"]), A, "Cannot inspect b2"),
        (lambda sites: sites.kill(A).report(["b2"], has_nft=False), A, "b2 lack the program nft"),
        (lambda sites: sites.kill(A).report(B, addresses={"a1": [], "a2": ["192.0.2.2"]}), A, "Cannot block a1"),
        (lambda sites: sites.kill(A).report(["b1"], own_addresses=["192.0.2.2"]), A, "Cannot block a2"),
        (lambda sites: sites.report(["a2"], service=""), [], "vault_recovery_service"),
        (lambda sites: sites.fail_over().health(B, http_status=429), [], "recover_vault_quorum"),
    ],
)
def test_refusals(sites, change, lost, expected):
    with pytest.raises(RecoveryError, match=expected):
        change(sites).plan(lost=lost)


def test_a_vault_standby_with_data_is_not_overwritten():
    with pytest.raises(RecoveryError, match="b2 hold Raft data"):
        Sites("Vault").report(["b2"], peers=[{"id": "b2"}]).plan()


def test_without_a_staged_snapshot_another_one_is_needed():
    sites = Sites("Vault").kill(A).report(B, staged=None)

    with pytest.raises(RecoveryError, match="staged snapshot"):
        sites.plan(lost=A)
    assert sites.plan(lost=A, has_other_snapshot=True).case == RestoreStaged({})


def test_a_second_site_of_another_cluster_gets_no_votes():
    with pytest.raises(RecoveryError, match="another cluster"):
        Sites("OpenBao").health(B, cluster_id="test").plan()


def test_an_old_site_that_returns_with_a_leader_is_only_stopped(sites):
    plan = sites.fail_over().plan()

    assert pick(plan, "case", "to_stop", "returned", "to_reset") == [AlreadyActive(was_planned=True), A, A, []]


def test_the_failback_sets_the_outdated_data_aside_and_hands_over_from_the_new_leader(sites):
    plan = sites.fail_over().plan("a")

    assert pick(plan, "case", "to_reset", "to_start") == [MoveVotes() if plan.follows else HandOver(False), A, A]


def test_outdated_data_is_never_promoted():
    with pytest.raises(RecoveryError, match="current data"):
        Sites("OpenBao").fail_over().stop(B).plan("a")


def test_an_unfinished_failover_blocks_the_failback(sites):
    sites.fail_over().report(B, record={**FAILED_OVER, "complete": False})

    with pytest.raises(RecoveryError, match="unfinished"):
        sites.plan("a")


def test_a_handover_that_has_begun_to_stop_the_old_site_stays_planned():
    plan = Sites("Vault").stop(A).plan(earlier={"planned": True, "stopping": True})

    assert pick(plan, "case", "to_stop") == [HandOver(has_last_snapshot=True), A]


def test_an_interrupted_failover_becomes_planned_if_the_old_site_returns_before_the_fence(sites):
    assert sites.plan(earlier={"planned": False}).case.is_planned


def test_the_temporary_cluster_of_an_interrupted_handover_is_not_taken_for_the_active_site():
    sites = Sites("Vault").fail_over()
    sites.report(B, record={**FAILED_OVER, "generation": 3, "outdated": [], "blocked": []})

    assert sites.plan("a", earlier={"planned": True}).case == HandOver(has_last_snapshot=False)
    assert not sites.stop(B).plan("a", earlier={"planned": True}, has_other_snapshot=True).case.is_planned


def test_a_promotion_that_another_controller_finishes_is_not_called_planned():
    sites = Sites("OpenBao").fail_over().stop(A).report(B, record={**FAILED_OVER, "complete": False})

    case = sites.plan().case

    assert (type(case), case.is_promoted, case.is_planned) == (Promote, True, False)


def walk(plan, fails_at="", **changes):
    """Return the steps of a run, in which a restore finds empty nodes that it does not control."""
    changes = {"procedure": FailoverOptions("b", "site-b"), "action": "initialize", "failover": {"to": "b"}, **changes}
    journal, settings = make_journal(["b1"], [FailoverRun()], changes)
    journal.put(plan)
    steps = []
    while not {"finish", "fail", "discard"} & set(steps):
        step = decide(journal, settings, lambda: {"b1": Node(up=True, empty=True)})
        steps.append(step.code)
        if step.code == fails_at:
            journal.run.failure = Failure(step.code, "", "", None, "")
            continue
        finish(journal, step)
        if step is Step.LAST_SNAPSHOT:
            journal.state["failover"]["stopping"] = True
    return " ".join(steps)


PLAN = "inspect_sites plan_sites confirm_sites"
PREPARE = "choose inspect lock plan check_risks initialize"
RESTORE = "restore join read_canaries postcheck run_command mark_sites wait_redundant"
MOVE = "fence join_target move_votes read_again postcheck run_command mark_sites"
END = "conclude unlock_sites finish"


@pytest.mark.parametrize(
    ("plan", "expected"),
    [
        (lambda: Sites("OpenBao").plan(), f"open_target {MOVE}"),
        (lambda: Sites("OpenBao").fail_over().plan("a"), f"clear_target open_target {MOVE}"),
        (
            lambda: Sites("OpenBao").kill(A).plan(lost=A),
            "fence promote_copy empty_followers join_target read_again postcheck move_votes run_command mark_sites",
        ),
        (lambda: Sites("Vault").plan(), f"open_target {PREPARE} block_clients last_snapshot fence {RESTORE}"),
        (lambda: Sites("Vault").stop(A).plan(earlier={"stopping": True}), f"fence {PREPARE} {RESTORE}"),
        (lambda: Sites("Vault").kill(A).plan(lost=A), f"fence {PREPARE} {RESTORE}"),
        (
            lambda: Sites("Vault").fail_over().plan(),
            "open_target fence join_target read_again postcheck run_command mark_sites wait_redundant",
        ),
    ],
    ids=["move the votes", "failback", "promote", "hand over", "resumed handover", "restore staged", "already active"],
)
def test_the_steps_of_each_case(plan, expected):
    assert walk(plan()) == f"{PLAN} {expected} {END}"


@pytest.mark.parametrize(
    ("changes", "prompt"), [({"confirm": ""}, "ask_confirmation"), ({"key_threshold": 3}, "ask_key_shares")]
)
def test_the_hosts_are_inspected_again_after_every_prompt(changes, prompt):
    assert f"plan_sites {prompt} inspect_sites_again confirm_sites" in walk(Sites("OpenBao").plan(), **changes)


@pytest.mark.parametrize(
    ("fails_at", "expected"),
    [("plan_sites", "fail"), ("check_risks", "roll_back fail"), ("last_snapshot", "roll_back fail"), ("fence", "fail")],
)
def test_a_handover_rolls_back_until_the_last_snapshot_is_verified(fails_at, expected):
    assert walk(Sites("Vault").plan(), fails_at).endswith(f"{fails_at} {expected}")


NO_KEY = "A second server has failed: [WARN] failed to unseal core: permission denied"
EXPIRED = "The certificate in /etc/seal/tls.pem is valid only from 2020 to 2021"


@pytest.mark.parametrize(
    ("details", "names"),
    [
        ([NO_KEY], ["seal_key:b1"]),
        ([NO_KEY, NO_KEY], ["wrong_seal_key"] * 2),
        ([NO_KEY, EXPIRED], ["seal_key:b1", "seal_key:b2"]),
        ([EXPIRED, EXPIRED], ["seal_key:b1", "seal_key:b2"]),
    ],
)
def test_only_a_seal_that_no_host_can_use_refuses_a_failover(sites, details, names):
    for name, detail in zip(B, details, strict=False):
        sites.report([name], seal={"result": "failed", "detail": detail})
    view = View(list(sites.members.values()), "b", (), {})
    assert [risk.name for risk in find_seal_risks(view, sites.plan().case)] == names
