# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the order of the steps of a recovery."""

from unittest.mock import Mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.common.failure_steps import (
    decide_after_failure,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.context import Node
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.procedure_options import (
    DrillOptions,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.run import Failure
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.failover import decide as failover
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.decide import (
    decide,
    decide_after_failed_restore,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.nodes import (
    can_rejoin,
    may_be_hung,
    nodes_to_start,
    restart_reason,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.progress import (
    HungNodes,
    LockedOutNodes,
    NeedsRestart,
    Restart,
    RestoreRun,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.steps import Step
from unit.vault.recovery.journals import finish, make_journal

EMPTY, JOINED, DOWN = Node(up=True, empty=True), Node(up=True), Node(up=False)
PREFLIGHT = "choose inspect lock plan check_risks"
VERIFY = "join read_canaries postcheck check_backups wait_redundant finish"
RESTART = "stop_all restart"
SHAMIR = {"seal_type": "shamir"}
IN_PLACE = {"action": "replace", "replaced_cluster_id": "old"}
GENERATED_NAME = {"temporary_cluster_name": "vault-cluster-0a1b2c3d"}
MISSED_KEYS = NeedsRestart("MISSED_KEYS")
WRITES = {"written_nodes": [{"url": "a", "id": "a", "address": "a:8201"}]}
WRITE = "stop_empty write start_written await_leader"
WRITTEN = {"written": ["a"], "restore": "done", "restarted": True}
NO_HOSTS = {"controls": False}
PODS = {**NO_HOSTS, "kubernetes": {"statefulset": "vault"}}


def make_run(changes):
    """Return the journal and the settings of a new recovery of the hosts a, b and c."""
    progress = RestoreRun(controls=True, reports={name: {} for name in "abc"})
    return make_journal("abc", [progress, progress.plan], {"action": "initialize", "seal_type": "awskms", **changes})


def make_state(changes):
    return make_run(changes)[0]


def walk(changes, cluster, faults=()):
    """Return the steps of a run. `faults` has the fault that a step leaves behind."""
    (journal, settings), steps = make_run(changes), []
    while step := decide(journal, settings, lambda: cluster):
        steps.append(step.code)
        finish(journal, step)
        if step is Step.WITHDRAW:
            journal.state.update(restore=None)
        if step is Step.START_WRITTEN:
            journal.state["restarted"] = True
        if step in (Step.GATHER_PODS, Step.JOIN_PODS):
            journal.state.update(absent_pods=[], unchecked_pods=[])
        if step in (Step.RESTART, Step.REPAIR, Step.REJOIN) or step in faults:
            journal.get(RestoreRun).fault = dict(faults).get(step)
    return " ".join(steps)


@pytest.mark.parametrize(
    ("changes", "nodes", "expected"),
    [
        (WRITES, [EMPTY] * 3, f"{PREFLIGHT} {WRITE} {VERIFY}"),
        ({**WRITES, "standby_reads": True}, [EMPTY] * 3, f"{PREFLIGHT} {WRITE} {VERIFY}"),
        (
            {**WRITES, **WRITTEN, "may_withdraw": True},
            [DOWN, EMPTY, EMPTY],
            f"choose inspect lock halt withdraw start_down inspect_again plan check_risks {WRITE} {VERIFY}",
        ),
        (
            {**WRITTEN, "action": "verify"},
            [DOWN, EMPTY, EMPTY],
            f"choose inspect lock halt start_down inspect_again plan check_risks await_leader {VERIFY}",
        ),
        ({**WRITTEN, "action": "verify", "restored_cluster_id": "id"}, [JOINED] * 3, f"{PREFLIGHT} {VERIFY}"),
        ({**WRITES, **WRITTEN, "check_mode": True}, [DOWN, EMPTY, EMPTY], f"{PREFLIGHT} discard"),
        ({}, [EMPTY] * 3, f"{PREFLIGHT} initialize restore {RESTART} {VERIFY}"),
        (NO_HOSTS, [], f"{PREFLIGHT} initialize restore {VERIFY}"),
        ({"action": "continue"}, [JOINED] * 3, f"{PREFLIGHT} initialize restore {RESTART} {VERIFY}"),
        ({"action": "replace"}, [JOINED, EMPTY, EMPTY], f"{PREFLIGHT} safety_snapshot restore {RESTART} {VERIFY}"),
        ({"action": "verify", "restore": "done"}, [JOINED, EMPTY, EMPTY], f"{PREFLIGHT} {RESTART} {VERIFY}"),
        (
            {"action": "verify", "restore": "done", "restarted": True},
            [DOWN, JOINED, JOINED],
            f"choose inspect lock start_down inspect_again plan check_risks {VERIFY}",
        ),
        ({"action": "nothing", "key_threshold": 1}, [JOINED] * 3, "choose inspect lock plan recheck discard"),
        ({"check_mode": True, "set_aside": ["a"], "restore": "begun"}, [DOWN, EMPTY, EMPTY], f"{PREFLIGHT} discard"),
        ({**NO_HOSTS, "set_aside": ["a"]}, [], f"{PREFLIGHT} set_aside initialize restore {VERIFY}"),
        (
            {**NO_HOSTS, "store": {"age_recipients": ["age1"]}, "key_threshold": 1, "origin_urls": ["old"]},
            [],
            (
                "ask_age_key choose inspect lock plan check_risks_without_shares ask_key_shares query_origin "
                f"check_risks initialize restore {VERIFY}"
            ),
        ),
        (
            {"action": "verify", "restarted": True, "fault": MISSED_KEYS, "dynamic_canaries": ["db"]},
            [JOINED] * 3,
            f"{PREFLIGHT} repair join_again read_again issue_credentials postcheck check_backups wait_redundant finish",
        ),
    ],
)
def test_steps_of_a_run(changes, nodes, expected):
    assert walk(changes, dict(zip("abc", nodes, strict=False))) == expected


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({}, f"initialize gather_pods restore restart {VERIFY}"),
        ({"standby_reads": True}, f"initialize gather_pods restore restart {VERIFY}"),
        ({"seal_type": "shamir"}, f"initialize restore join_pods {VERIFY}"),
        ({"action": "continue", "absent_pods": []}, f"initialize gather_pods restore restart {VERIFY}"),
        ({"action": "continue", "absent_pods": [], "unchecked_pods": []}, f"initialize restore restart {VERIFY}"),
        ({"action": "replace"}, f"gather_pods safety_snapshot restore restart {VERIFY}"),
        ({"action": "verify", "unchecked_pods": [], "standby_reads": True}, f"restart join_pods {VERIFY}"),
        ({"action": "verify", "absent_pods": [], "seal_type": "shamir"}, f"join_pods {VERIFY}"),
        ({"check_mode": True}, "discard"),
    ],
)
def test_steps_for_pods_that_start_in_order(changes, expected):
    pods = {"kubernetes": {"namespace": "vault"}, "absent_pods": ["b", "c"], "unchecked_pods": ["b", "c"]}
    assert walk({**NO_HOSTS, **pods, **changes}, {}) == f"{PREFLIGHT} {expected}"


@pytest.mark.parametrize(
    ("faults", "expected"),
    [
        ({Step.RESTORE: MISSED_KEYS}, "join read_canaries"),
        ({Step.READ_CANARIES: MISSED_KEYS}, "join read_canaries repair join_again read_again"),
        (
            {Step.JOIN: MISSED_KEYS, Step.JOIN_AGAIN: LockedOutNodes(["b"])},
            "join repair join_again rejoin join_emptied read_again",
        ),
        (
            {Step.JOIN: HungNodes({"b": "timeout"}), Step.READ_JOIN_LOGS: LockedOutNodes(["b"])},
            "join read_join_logs rejoin join_emptied read_again",
        ),
    ],
)
def test_each_fault_is_repaired_once(faults, expected):
    steps = walk({}, dict.fromkeys("abc", EMPTY), faults)
    assert steps.endswith(f"restore {RESTART} {expected} postcheck check_backups wait_redundant finish")


@pytest.mark.parametrize(("needs_logs", "expected"), [(False, ["fail"]), (True, ["read_logs", "fail"])])
def test_only_the_report_follows_a_failure(needs_logs, expected):
    journal = make_state({})
    while step := decide_after_failure(journal.run, Failure("join", "", "", None, "", needs_logs)):
        finish(journal, step)
    assert journal.run.done == expected


@pytest.mark.parametrize(
    ("changes", "done", "failed", "expected"),
    [
        (WRITTEN, ["stop_empty"], "await_leader", "halt_after_failure empty_after_failure start_after_failure"),
        ({"written": ["a"]}, [], "stop_empty", "halt_after_failure empty_after_failure start_after_failure"),
        ({**WRITTEN, "restored_cluster_id": "id"}, ["stop_empty"], "join", ""),
        (WRITTEN, ["halt"], "start_down", ""),
        ({}, ["stop_empty"], "initialize", ""),
    ],
    ids=["no leader", "no stop", "has served", "refused start", "API instead"],
)
def test_only_the_run_that_wrote_rolls_back_and_it_reads_the_logs_first(changes, done, failed, expected):
    journal = make_state({**changes, "done": list(done)})
    while step := decide_after_failed_restore(journal, Failure(failed, "", "", None, "", needs_logs=True)):
        finish(journal, step)
    assert journal.run.done[len(done) :] == ["read_logs", *expected.split(), "fail"]


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({}, []),
        ({"initializing": True}, ["a", "b"]),
        ({"written": ["a"]}, ["a", "b"]),
        ({"seen_empty": ["b", "c"]}, ["b"]),
        ({"initializing": True, "reports": {"a": {"stop_problem": "no root"}, "b": {}}}, ["b"]),
    ],
)
def test_only_an_interrupted_recovery_starts_nodes(changes, expected):
    assert nodes_to_start(make_state(changes), {"a": DOWN, "b": DOWN, "c": EMPTY}) == expected


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({}, Restart.RAFT_KEYS),
        (PODS, Restart.RAFT_KEYS),
        (IN_PLACE, Restart.RAFT_KEYS),
        (NO_HOSTS, None),
        ({"restarted": True}, None),
        (SHAMIR, None),
        ({**SHAMIR, **IN_PLACE}, Restart.RAFT_KEYS),
        ({**SHAMIR, **IN_PLACE, **PODS}, Restart.RAFT_KEYS),
        ({**SHAMIR, **IN_PLACE, "has_sealed": True}, None),
        ({**WRITTEN, "standby_reads": True}, None),
        ({"standby_reads": True}, Restart.STANDBY_READS),
        ({**NO_HOSTS, "standby_reads": True}, None),
        ({**NO_HOSTS, "standby_reads": True, "kubernetes": {"statefulset": "vault"}}, Restart.STANDBY_READS),
        ({**NO_HOSTS, "standby_reads": True, "action": "replace"}, Restart.STANDBY_READS),
        ({**GENERATED_NAME, **SHAMIR}, Restart.TEMPORARY_NAME),
        ({**GENERATED_NAME, "procedure": DrillOptions()}, None),
        ({**GENERATED_NAME, **NO_HOSTS}, None),
        ({**GENERATED_NAME, **PODS, **SHAMIR}, None),
    ],
)
def test_reason_for_a_restart(changes, expected):
    assert restart_reason(make_state(changes), "procedure" in changes) is expected


@pytest.mark.parametrize(
    ("changes", "expected"),
    [({}, True), (NO_HOSTS, False), ({"check_mode": True}, False), ({"data_directories": {}}, False)],
)
def test_a_half_initialized_node_is_emptied_before_the_plan(changes, expected):
    changes = {"data_directories": {"a": "/data"}, "is_half_initialized": True, **changes}
    assert ("set_aside_first plan" in walk(changes, dict.fromkeys("abc", EMPTY))) is expected


@pytest.mark.parametrize(("url", "written", "expected"), [("b", ["a"], True), ("a", ["a"], False), ("b", [], False)])
def test_only_a_node_that_joins_the_written_node_is_stopped_if_it_hangs(url, written, expected):
    state = make_state({"written": written, "restore": "done"})
    assert may_be_hung(state.state, url) is expected


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({}, True),
        ({"temporary_cluster_id": None}, False),
        ({"temporary_cluster_id": None, **WRITTEN}, True),
        ({"replaced_cluster_id": "live"}, False),
        (NO_HOSTS, False),
    ],
)
def test_only_nodes_that_were_empty_are_emptied_again(changes, expected):
    state = make_state({"temporary_cluster_id": "temporary", "data_directories": {"b": "/data"}, **changes})
    assert can_rejoin(state, ["b"]) is expected


@pytest.mark.parametrize(
    ("is_stopping", "expected"),
    [(False, "roll_back fail"), (True, "halt_after_failure empty_after_failure start_after_failure fail")],
)
def test_a_failover_has_one_rollback(monkeypatch, is_stopping, expected):
    """Before the old site stops, the target must stay stopped, even if that rollback could not forget its nodes."""
    monkeypatch.setattr(failover, "takes_last_snapshot", lambda _case: True)
    journal, settings = make_run({"written": ["a"], "failover": {"stopping": is_stopping}})
    monkeypatch.setattr(journal, "get", lambda _kind, run=journal.run: run if _kind is type(run) else Mock())
    journal.run.done = ["confirm_sites", "stop_empty"]
    journal.run.failure = Failure("write", "", "", None, "")
    while step := failover.decide(journal, settings, dict):
        finish(journal, step)
    assert journal.run.done[2:] == expected.split()
