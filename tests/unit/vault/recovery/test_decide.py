# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the order of the steps of a recovery."""

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.common.failure_steps import (
    decide_after_failure,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.context import Node
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.procedure_options import (
    DrillOptions,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.run import Failure
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.decide import decide
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.nodes import (
    can_rejoin,
    may_be_hung,
    nodes_to_start,
    nodes_to_stop,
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
        if step is Step.STOP_OTHERS:
            journal.state["stopped"] = nodes_to_stop(journal, cluster)
        if step in (Step.GATHER_PODS, Step.JOIN_PODS):
            journal.state.update(absent_pods=[], unchecked_pods=[])
        if step in (Step.RESTART, Step.REPAIR, Step.REJOIN) or step in faults:
            journal.get(RestoreRun).fault = dict(faults).get(step)
    return " ".join(steps)


@pytest.mark.parametrize(
    ("changes", "nodes", "expected"),
    [
        ({}, [EMPTY] * 3, f"{PREFLIGHT} stop_others initialize restore restart {VERIFY}"),
        (NO_HOSTS, [], f"{PREFLIGHT} initialize restore {VERIFY}"),
        ({"action": "continue"}, [JOINED] * 3, f"{PREFLIGHT} initialize restore {RESTART} {VERIFY}"),
        (
            {"action": "continue", "stopped": ["b", "c"]},
            [JOINED, DOWN, DOWN],
            f"{PREFLIGHT} initialize restore restart {VERIFY}",
        ),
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
            {**NO_HOSTS, "store": {"age_recipients": []}, "key_threshold": 1, "origin_urls": ["old"]},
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
    assert steps.endswith(f"restore restart {expected} postcheck check_backups wait_redundant finish")


@pytest.mark.parametrize(("needs_logs", "expected"), [(False, ["fail"]), (True, ["read_logs", "fail"])])
def test_only_the_report_follows_a_failure(needs_logs, expected):
    journal = make_state({})
    while step := decide_after_failure(journal.run, Failure("join", "", "", None, "", needs_logs)):
        finish(journal, step)
    assert journal.run.done == expected


@pytest.mark.parametrize(
    ("changes", "others", "expected"),
    [
        ({}, [EMPTY, EMPTY], ["b", "c"]),
        ({}, [EMPTY, JOINED], []),
        ({}, [EMPTY, DOWN], []),
        (NO_HOSTS, [EMPTY, EMPTY], []),
        ({"stopped": ["b", "c"]}, [DOWN, EMPTY], ["c"]),
        ({"stopped": ["b", "c"]}, [DOWN, JOINED], []),
    ],
)
def test_only_verified_empty_nodes_are_stopped(changes, others, expected):
    assert nodes_to_stop(make_state(changes), dict(zip("abc", [EMPTY, *others], strict=True))) == expected


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({}, []),
        ({"initializing": True}, ["a", "b"]),
        ({"stopped": ["b"]}, ["a"]),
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
        ({"one_node": True}, Restart.ONE_NODE),
        ({"one_node": True, "restarted": True, "standby_reads": True}, None),
        ({"stopped": ["b"], "restarted": True}, Restart.ONE_NODE),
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


@pytest.mark.parametrize(("url", "one_node", "expected"), [("b", True, True), ("a", True, False), ("b", False, False)])
def test_only_a_node_that_joins_the_restored_node_is_stopped_if_it_hangs(url, one_node, expected):
    state = make_state({"one_node": one_node, "restore": "done"})
    assert may_be_hung(state.state, url) is expected


@pytest.mark.parametrize(
    ("changes", "expected"),
    [({}, True), ({"temporary_cluster_id": None}, False), ({"replaced_cluster_id": "live"}, False), (NO_HOSTS, False)],
)
def test_only_nodes_that_were_empty_are_emptied_again(changes, expected):
    state = make_state({"temporary_cluster_id": "temporary", "data_directories": {"b": "/data"}, **changes})
    assert can_rejoin(state, ["b"]) is expected
