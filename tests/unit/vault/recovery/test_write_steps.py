# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the steps that write data directories and take them back. The hosts and the nodes are simulated."""

from contextlib import nullcontext
from dataclasses import asdict
from unittest.mock import Mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import RecoveryError
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import RiskError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.context import Node
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.procedure_options import (
    DrillOptions,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.run import Failure
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.settings import Host
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore import (
    host_steps,
    preflight_steps,
    write_steps,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.planning.method import (
    LARGE_BYTES,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.progress import (
    RestorePlan,
    RestoreRun,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.steps import (
    RollbackStep,
    Step,
)
from unit.vault_api.fake import node

URLS = {name: f"https://{name}.example.com:8200" for name in "abc"}
A, B, C = URLS.values()
SOURCE = "https://source.example.com:8200"
LIVING = [{"url": SOURCE, "cluster_id": "origin"}]
CHOSEN = {"path": "/a.snap", "sha256": "sum", "state_size": 1, "manifest": {"cluster_id": "origin"}}
ACTIVE, STANDBY, EMPTY, SEALED = 200, 429, 501, 503
USED, BROKEN = {"is_used": True}, {"error": "no SSH"}


@pytest.fixture
def begin(start, vault):
    """Return a function that gives the context of a run on the hosts a, b and c, whose nodes have these states."""

    def begin_run(written="a", restore="done", states=(SEALED, EMPTY, EMPTY), hosts="abc", **options):
        for url, status in zip(URLS.values(), states, strict=True):
            node(vault, url, status)
        context = start(nodes=[], hosts=[Host(name, URLS[name]) for name in hosts], **options)
        members = [{"url": URLS[name], "id": name, "address": f"{name}:8201"} for name in written]
        context.journal.put(RestoreRun(controls=True, origin_urls=[SOURCE], plan=RestorePlan(written_nodes=members)))
        paths = {url: f"/data/{name}" for name, url in URLS.items()}
        urls = [member["url"] for member in members]
        context.save({"chosen": CHOSEN, "written": urls, "restore": restore, "data_directories": paths})
        return context

    return begin_run


def perform(context, step, answers=None):
    """Run a step, and return its operations as ``NAME HOST``. `answers` has the same keys."""
    if step.need.intend:
        step.need.intend(context)
    operations = {f"{one['name']} {one['host']}": one for one in step.need.ask(context)}
    context.answers = [{"item": one, **(answers or {}).get(name, {})} for name, one in operations.items()]
    step.perform(context)
    return operations


def roll_back(context, answers=None):
    context.run.failure = Failure("write", "", "", None, "")
    return {name: one for step in RollbackStep for name, one in perform(context, step, answers).items()}


def simulate_running(context, monkeypatch, urls):
    monkeypatch.setattr(write_steps, "STOP_SECONDS", 0)
    monkeypatch.setattr(context, "observe", lambda: {url: Node(up=url in urls) for url in URLS.values()})


def test_each_host_gets_its_path_and_all_members(begin):
    context = begin("abc", None)
    options = perform(context, Step.WRITE)["write_data b"]["options"]
    peers = [{"id": name, "address": f"{name}:8201"} for name in "abc"]
    assert options == {"path": "/data/b", "snapshot": "/a.snap", "sha256": "sum", "peers": peers}
    assert context.state["restore"] == "done"


def test_one_failed_write_fails_the_restore(begin):
    context = begin("abc", None)
    with pytest.raises(RecoveryError, match=r"c \(write_data\): no SSH"):
        perform(context, Step.WRITE, {"write_data c": BROKEN})
    assert context.state["restore"] == "begun"


def test_a_source_that_returns_during_a_large_write_stops_the_run(begin):
    context = begin("abc", None)
    context.save({"chosen": {**CHOSEN, "state_size": LARGE_BYTES}})
    with pytest.raises(RiskError, match="responds again"):
        perform(context, Step.WRITE, {f"query {name}": {"responses": LIVING if name == "b" else []} for name in "abc"})
    assert context.state["restore"] == "begun"


@pytest.mark.parametrize("second", [EMPTY, ACTIVE])
def test_written_data_starts_beside_the_source_only_if_that_is_the_restored_cluster(begin, second):
    context = begin(states=(SEALED, second, EMPTY))
    context.journal.get(RestoreRun).reports = {"a": {"origin_responses": LIVING}}
    if second == ACTIVE:
        context.require = Mock()
        Step.START_DOWN.need.intend(context)
        context.require.assert_not_called()
    else:
        with pytest.raises(RiskError, match="responds again"):
            Step.START_DOWN.need.intend(context)


def test_the_api_takes_over_if_the_stop_command_stops_no_node(begin, monkeypatch):
    context = begin(restore=None)
    simulate_running(context, monkeypatch, [A])
    perform(context, Step.STOP_EMPTY, {"stop a": {"error": "no such unit"}})
    progress = context.journal.get(RestoreRun)
    assert (progress.controls, progress.plan.written_nodes, context.state["written"]) == (False, [], [])
    assert "no such unit" in context.state["steps"][-1]["detail"]["problem"]


def test_nodes_that_need_a_restart_are_refused_without_a_stop_command(begin, monkeypatch):
    context = begin(restore=None)
    context.journal.get(RestoreRun).plan.standby_reads = True
    simulate_running(context, monkeypatch, [A])
    with pytest.raises(RecoveryError, match="vault_recovery_stop_command"):
        perform(context, Step.STOP_EMPTY)
    assert not context.journal.may_have_changed_nodes()


def test_the_stopped_nodes_start_again_if_another_one_does_not_stop(begin, monkeypatch):
    context = begin("abc", None)
    context.journal.get(RestoreRun).may_withdraw = True
    simulate_running(context, monkeypatch, [C])
    with pytest.raises(RecoveryError, match=f"{C} still responded"):
        perform(context, Step.STOP_EMPTY)
    assert list(roll_back(context)) == ["start a", "start b", "start c"]
    assert (context.state["written"], context.run.failure.was_rolled_back) == ([], True)


def test_no_fact_about_a_wiped_temporary_cluster_remains(begin, monkeypatch):
    context = begin(restore=None)
    context.save({"init_shares": 1, "temporary_cluster_id": "temporary"})
    simulate_running(context, monkeypatch, [])
    perform(context, Step.STOP_EMPTY)
    assert [context.state[name] for name in ("init_shares", "temporary_cluster_id", "written")] == [None, None, [A]]


@pytest.mark.parametrize("is_drill", [False, True])
def test_unused_data_is_moved_aside_and_a_drill_deletes_it(begin, is_drill):
    context = begin(**({"procedure": DrillOptions()} if is_drill else {}))
    operations = roll_back(context, {} if is_drill else {"withdraw_data a": {"backup_path": "/data/a/copy"}})
    assert list(operations) == ["stop a", "inspect_data a", "withdraw_data a", "start a"]
    assert (operations["withdraw_data a"]["options"]["timestamp"] is None) is is_drill
    assert ("a:/data/a/copy" in " ".join(context.run.failure.aftermath)) is not is_drill
    assert not context.journal.may_have_changed_nodes()


def test_an_emptied_node_that_does_not_start_stays_in_the_journal(begin):
    context = begin()
    roll_back(context, {"start a": BROKEN})
    assert (context.state["written"], context.state["restore"]) == ([A], None)
    assert "no SSH" in context.run.failure.aftermath[-1]


@pytest.mark.parametrize("states", [(ACTIVE, EMPTY, EMPTY), (SEALED, ACTIVE, STANDBY)])
def test_a_cluster_with_a_leader_is_left_alone(begin, states):
    context = begin(states=states)
    assert roll_back(context) == {}
    assert (context.state["written"], context.state["restore"]) == ([A], "done")


@pytest.mark.parametrize("restore", ["begun", "done"])
def test_no_data_is_withdrawn_if_one_server_has_used_it(begin, restore):
    context = begin("abc", restore, [SEALED] * 3)
    operations = roll_back(context, {"inspect_data b": USED})
    assert [name for name in operations if name.endswith(" a")] == ["stop a", "inspect_data a", "start a"]
    assert context.state["restore"] == "done"


@pytest.mark.parametrize("broken", ["inspect_data c", "withdraw_data c"])
def test_no_server_starts_after_an_incomplete_rollback(begin, broken):
    context = begin("abc", "begun", [SEALED] * 3)
    operations = roll_back(context, {broken: BROKEN})
    assert not [name for name in operations if name.startswith("start")]
    assert ("withdraw_data a" in operations) is (broken == "withdraw_data c")
    assert "stay stopped" in context.run.failure.aftermath[-1]
    assert context.state["written"] == [A, B, C]


@pytest.mark.parametrize("written", ["a", "abc"])
def test_a_node_that_has_joined_the_source_runs_on_and_the_others_lose_their_data(begin, written):
    context = begin(written, "begun", (SEALED, EMPTY, STANDBY))
    operations = roll_back(context)
    assert {"withdraw_data a", "start a"} <= operations.keys()
    assert "stop c" not in operations


def test_a_server_that_has_started_on_the_data_of_a_killed_run_is_recognized(begin):
    context = begin("a", "begun", (ACTIVE, EMPTY, EMPTY))
    operations = perform(context, Step.HALT, {"inspect_data a": USED})
    assert {name: one["options"]["is_running"] for name, one in operations.items()} == {"inspect_data a": True}
    assert (context.state["restore"], context.journal.get(RestoreRun).may_withdraw) == ("done", False)


@pytest.mark.parametrize("is_written", [True, False])
def test_without_a_manifest_the_database_shows_whose_leader_runs(begin, is_written):
    context = begin(states=(ACTIVE, EMPTY, EMPTY))
    context.save({"chosen": {**CHOSEN, "manifest": None}})
    operations = perform(context, Step.HALT, {"inspect_data a": {"is_used": is_written}})
    assert {name: one["options"]["is_running"] for name, one in operations.items()} == {"inspect_data a": True}
    assert context.journal.get(RestoreRun).may_withdraw is not is_written


def test_a_resumed_run_starts_over_if_no_server_has_used_the_data(begin):
    context = begin()
    perform(context, Step.HALT)
    assert context.journal.get(RestoreRun).may_withdraw
    assert perform(context, Step.WITHDRAW)["withdraw_data a"]["options"] == {"path": "/data/a"}
    assert (context.state["written"], context.state["restore"]) == ([A], None)


def test_a_resumed_run_stops_if_a_host_cannot_show_its_data(begin):
    context = begin("abc", "begun", [SEALED] * 3)
    with pytest.raises(RecoveryError, match=r"no SSH.*stay stopped"):
        perform(context, Step.HALT, {"inspect_data c": BROKEN})


@pytest.mark.parametrize(("running", "remembered"), [([A], []), ([], [A])])
def test_a_node_that_was_only_stopped_is_forgotten_when_it_runs_again(begin, monkeypatch, running, remembered):
    context = begin(restore=None)
    assert perform(context, Step.HALT) == {}
    simulate_running(context, monkeypatch, running)
    preflight_steps.forget_emptied_nodes(context)
    assert context.state["written"] == remembered


@pytest.mark.parametrize("needs_restart", [True, False])
def test_a_plan_that_needs_a_restart_is_refused_if_a_stop_command_cannot_work(begin, monkeypatch, needs_restart):
    context = begin("", None, [EMPTY] * 3)
    reports = {name: {"stop_problem": "systemd has no unit vault." if name == "b" else ""} for name in "abc"}
    context.journal.get(RestoreRun).reports = reports
    planned = asdict(RestorePlan(standby_reads=needs_restart)) | {"action": "initialize", "summary": "", "risks": []}
    result = dict.fromkeys(("seal_type", "key_threshold", "checks", "product", "versions")) | planned
    monkeypatch.setattr(preflight_steps, "_make_plan", lambda *_arguments: result)
    monkeypatch.setattr(preflight_steps, "check_addresses", Mock())
    monkeypatch.setattr(preflight_steps.plan_summary, "iter_nodes", lambda *_arguments: [])
    monkeypatch.setattr(preflight_steps, "_show_plan", Mock())
    refusal = pytest.raises(RecoveryError, match=r"b: systemd has no unit vault\. Nothing was restored")
    with refusal if needs_restart else nullcontext():
        preflight_steps.plan(context)


def test_a_lost_node_that_the_operator_leaves_out_is_not_awaited(begin):
    context = begin("abc", states=(ACTIVE, STANDBY, SEALED), hosts="ab", wait_timeout=0)
    write_steps.await_leader(context)
    assert context.state["restored_cluster_id"]


@pytest.mark.parametrize(
    ("manifest", "version", "is_written", "problem"),
    [
        ({"key_counts": {"audit": 1}}, "2.7.2", True, "a has 0 audit stanzas, but the snapshot has 1"),
        ({"audit_stanzas": ['audit "file" "main"']}, "2.7.2", True, 'audit "file" "main"'),
        ({"key_counts": {"audit": 1}}, "2.7.2", False, None),
        ({"key_counts": {"audit": 1}}, "2.0.0", True, None),
        ({"key_counts": {"audit": 1}, "audit_stanzas": []}, "2.7.2", True, None),
        ({"key_counts": {"audit": 1}, "product": "Vault"}, "2.7.2", True, None),
    ],
)
def test_missing_audit_stanzas_are_a_risk_before_the_write(begin, manifest, version, is_written, problem):
    context = begin("a" if is_written else "")
    context.save({"chosen": {"manifest": manifest}, "product": "OpenBao", "server_versions": [version]})
    checks = [{"item": name, "audit_stanzas": []} for name in "abc"]
    texts = [risk.text for risk in preflight_steps._check_audit_stanzas(context, checks)]
    assert [problem in text for text in texts] == ([True] if problem else [])


def test_only_the_first_inspection_takes_the_responses_from_the_start_of_new_servers(begin, monkeypatch):
    monkeypatch.setattr(host_steps, "note_host_locks", Mock())
    context = begin(written="", restore=None, states=(EMPTY, EMPTY, EMPTY))
    progress = context.journal.get(RestoreRun)
    progress.origin_responses = dict.fromkeys("abc", LIVING)
    answers = {f"inspect {host}": {"origin_responses": []} for host in "abc"}

    first = perform(context, Step.INSPECT, answers)
    assert (first["inspect a"]["options"]["origin_urls"], progress.reports["a"]["origin_responses"]) == ([], LIVING)

    second = perform(context, Step.INSPECT, answers)
    assert (second["inspect a"]["options"]["origin_urls"], progress.reports["a"]["origin_responses"]) == ([SOURCE], [])
