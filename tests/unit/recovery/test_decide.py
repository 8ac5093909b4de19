# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the order of the steps of a recovery."""

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.recovery.engine.facts import Node, Restart, Step
from ansible_collections.custodes.security_dr.plugins.module_utils.recovery.restore.decide import (
    can_rejoin,
    decide,
    may_be_hung,
    nodes_to_start,
    nodes_to_stop,
    restart_reason,
)

EMPTY, JOINED, DOWN = Node(up=True, empty=True), Node(up=True), Node(up=False)
PREFLIGHT = "choose inspect lock plan check_risks"
VERIFY = "join read_canaries postcheck wait_redundant finish"
GENERATED_NAME = {"temporary_cluster_name": "vault-cluster-0a1b2c3d"}
NO_HOSTS = {"controls": False}


def make_state(changes):
    """Return the state of a new recovery of the hosts a, b and c. Each change goes to the part that has its name."""
    plan = {"action": "initialize", "seal_type": "awskms", "standby_reads": False, "set_aside": []}
    run = dict.fromkeys(("check_mode", "drill", "asks_age_key", "asks_key_shares", "kubernetes", "repair"))
    run |= {"step": "start", "controls": True, "excluded": [], "origin_urls": [], "plan": plan}
    run |= {"hosts": {name: name for name in "abc"}, "reports": {name: {} for name in "abc"}}
    state = {"nodes": list("abc"), "run": run}
    for name, value in changes.items():
        (plan if name in plan else run if name in run else state)[name] = value
    return state


def walk(state, cluster):
    """Return the steps of a run in which only the stop of the other nodes changes the state."""
    steps = []
    while step := decide(state, cluster):
        steps.append(step.code)
        state["run"]["step"] = step.code
        if step is Step.STOP_OTHERS:
            state["stopped"] = nodes_to_stop(state, cluster)
    return " ".join(steps)


@pytest.mark.parametrize(
    ("changes", "nodes", "expected"),
    [
        ({}, [EMPTY] * 3, f"{PREFLIGHT} stop_others initialize restore restart {VERIFY}"),
        (NO_HOSTS, [], f"{PREFLIGHT} initialize restore {VERIFY}"),
        ({"action": "continue"}, [JOINED] * 3, f"{PREFLIGHT} initialize restore {VERIFY}"),
        (
            {"action": "continue", "stopped": ["b", "c"]},
            [JOINED, DOWN, DOWN],
            f"{PREFLIGHT} initialize restore restart {VERIFY}",
        ),
        ({"action": "replace"}, [JOINED, EMPTY, EMPTY], f"{PREFLIGHT} safety_snapshot restore {VERIFY}"),
        ({"action": "verify", "restore": "done"}, [JOINED, EMPTY, EMPTY], f"{PREFLIGHT} {VERIFY}"),
        (
            {"action": "verify", "restore": "done"},
            [DOWN, JOINED, JOINED],
            f"choose inspect lock start_down inspect_again plan check_risks {VERIFY}",
        ),
        ({"action": "nothing", "asks_key_shares": True}, [JOINED] * 3, "choose inspect lock plan discard"),
        ({"check_mode": True, "set_aside": ["a"], "restore": "begun"}, [DOWN, EMPTY, EMPTY], f"{PREFLIGHT} discard"),
        ({**NO_HOSTS, "set_aside": ["a"]}, [], f"{PREFLIGHT} set_aside initialize restore {VERIFY}"),
        (
            {**NO_HOSTS, "asks_age_key": True, "asks_key_shares": True, "origin_urls": ["old"]},
            [],
            f"ask_age_key choose inspect lock plan ask_key_shares query_origin check_risks initialize restore {VERIFY}",
        ),
        (
            {"action": "verify", "repair": "MISSED_KEYS", "dynamic_canaries": ["db"]},
            [JOINED] * 3,
            f"{PREFLIGHT} join repair join_again read_again issue_credentials postcheck wait_redundant finish",
        ),
    ],
)
def test_steps_of_a_run(changes, nodes, expected):
    assert walk(make_state(changes), dict(zip("abc", nodes, strict=False))) == expected


@pytest.mark.parametrize(("needs_logs", "expected"), [(False, "fail"), (True, "read_logs fail")])
@pytest.mark.parametrize("step", [step.code for step in Step if step.number])
def test_only_the_report_follows_a_failure(step, needs_logs, expected):
    state = make_state({"step": step})
    state["run"]["failure"] = {"needs_logs": needs_logs}
    assert walk(state, {}) == expected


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
        ({}, None),
        ({"one_node": True}, Restart.ONE_NODE),
        ({"one_node": True, "restarted": True, "standby_reads": True}, None),
        ({"stopped": ["b"], "restarted": True}, Restart.ONE_NODE),
        ({"standby_reads": True}, Restart.STANDBY_READS),
        ({**NO_HOSTS, "standby_reads": True}, None),
        ({**NO_HOSTS, "standby_reads": True, "kubernetes": {"statefulset": "vault"}}, Restart.STANDBY_READS),
        ({**NO_HOSTS, "standby_reads": True, "action": "replace"}, Restart.STANDBY_READS),
        ({"excluded": ["d"]}, Restart.LATE_JOINER),
        ({"excluded": ["d"], "seal_type": "shamir"}, None),
        (GENERATED_NAME, Restart.TEMPORARY_NAME),
        ({**GENERATED_NAME, "drill": True}, None),
        ({**GENERATED_NAME, **NO_HOSTS}, None),
    ],
)
def test_reason_for_a_restart(changes, expected):
    assert restart_reason(make_state(changes)) is expected


@pytest.mark.parametrize(
    ("changes", "expected"),
    [({}, True), (NO_HOSTS, False), ({"check_mode": True}, False), ({"data_directories": {}}, False)],
)
def test_a_half_initialized_node_is_emptied_before_the_plan(changes, expected):
    state = make_state({"data_directories": {"a": "/data"}, **changes})
    state["run"]["half_initialized"] = True
    assert ("set_aside_first plan" in walk(state, dict.fromkeys("abc", EMPTY))) is expected


@pytest.mark.parametrize(("url", "one_node", "expected"), [("b", True, True), ("a", True, False), ("b", False, False)])
def test_only_a_node_that_joins_the_restored_node_is_stopped_if_it_hangs(url, one_node, expected):
    state = make_state({"one_node": one_node, "restore": "done"})
    assert may_be_hung(state, url) is expected


@pytest.mark.parametrize(
    ("changes", "expected"),
    [({}, True), ({"temporary_cluster_id": None}, False), ({"replaced_cluster_id": "live"}, False), (NO_HOSTS, False)],
)
def test_only_nodes_that_were_empty_are_emptied_again(changes, expected):
    state = make_state({"temporary_cluster_id": "temporary", "data_directories": {"b": "/data"}, **changes})
    assert can_rejoin(state, ["b"]) is expected
