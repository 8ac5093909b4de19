# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Whether the backups run under each possible leader. The hosts and kubectl are simulated."""

from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.agent.snapshot import format_report
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import OpenPoint
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment import pods
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.estate import Estate
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.facts import (
    Log,
    NoSnapshot,
    Pods,
    Regions,
    Staged,
    Standby,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.hosts import (
    Host,
    describe_host,
    select_peers,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.job import conclude
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.raft import read_voters
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.job import Report
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.kit_record import describe_kit
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.agent.status import (
    find_access_problem,
    find_archiver_problem,
    find_timer_problem,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.agent.units import SNAPSHOT_USER
from ansible_collections.custodes.security_dr.plugins.plugin_utils.protection.agent_results import collect_hosts
from unit.fake_systemd import FakeSystemd, answer
from unit.vault.assessment.test_assessment import CLUSTER, DENIED, MANIFEST, NEED_SNAPSHOTS, NOW, STORE, snapshot, store

AGENT, TIMER, ARCHIVER = "agent_missing", "timer_disabled", "log_archiver_missing"
NO_AGENT = {"configs": {"snapshot": {}}}
ANY_LEADER = {"configs": {"snapshot": {"only_on_leader": False}}}
NO_ARCHIVER = {"configs": {"snapshot": {"only_on_leader": True}}}
STOPPED = {"timer_problem": "stopped"}
PEERS = {name: f"host-{name}:8201" for name in "abc"}
KIT = describe_kit("id", ["2.7.0"], PEERS, "", True)


def inspect(name):
    config = {"only_on_leader": True, "raft_log": {"rpo": 10}, "token": "hush"}
    facts = {"hostname": f"host-{name}", "server": {"node_id": name}, "configs": {"snapshot": config}}
    return facts | {"timer_problem": "", "archiver_problem": "", "problems": [], "unreadable": [], "files": {}}


def hosts(**changes):
    """Return the hosts of the nodes a, b and c, with changed facts. None is an unreachable host."""
    return [
        describe_host(f"host-{name}", "", {} if change is None else inspect(name) | change)
        for name, change in ({"a": {}, "b": {}, "c": {}} | changes).items()
    ]


def raft(voters="abc", leader="a", **node_types):
    servers = {
        name: {"address": f"host-{name}:8201", "node_type": node_types.get(name)} for name in (*voters, *node_types)
    }
    return read_voters(lambda _path: {"servers": servers, "voters": list(voters), "leader": leader}, 0)


def judge(seen, stores=(STORE,), standby=None, **changes):
    """Return the common verdict of the rows that need backups, and whether each finding about agents is certain."""
    cluster = replace(CLUSTER, **{"voters": raft(), **changes})
    result = conclude(Estate(cluster, stores, NOW, standby=standby, regions=Regions("on-premises"), hosts=seen))
    (verdict,) = {row["verdict"] for row in result["disasters"] if row["id"] in NEED_SNAPSHOTS}
    return verdict, {one["id"]: one["checked"] for one in result["findings"] if one["id"] in (AGENT, TIMER, ARCHIVER)}


@pytest.mark.parametrize(
    ("change", "on_leader", "findings"),
    [
        ({}, "survives", {}),
        ({"server": {}}, "survives", {}),
        (NO_ARCHIVER, "survives", {}),
        (NO_AGENT, "unknown", {AGENT: True}),
        (None, "unknown", {AGENT: False}),
        ({**NO_AGENT, "problems": ["not root"]}, "unknown", {AGENT: False}),
        ({"server": {"node_id": "of another cluster"}}, "unknown", {AGENT: True}),
        (STOPPED, "unknown", {TIMER: True}),
        ({"timer_problem": "disabled"}, "survives", {TIMER: True}),
    ],
)
def test_each_voter_needs_an_agent_and_the_verdicts_need_that_of_the_leader(change, on_leader, findings):
    assert judge(hosts(a=change)) == (on_leader, findings)
    assert judge(hosts(b=change)) == ("survives", findings)


@pytest.mark.parametrize(
    ("voters", "expected"),
    [
        (raft("abcd"), ("survives", {AGENT: True})),
        (raft("abcd", leader="d"), ("unknown", {AGENT: True})),
        (raft(d="voter"), ("survives", {AGENT: True})),
        (raft(d="non-voter"), ("survives", {})),
        (DENIED, ("survives", {AGENT: False})),
    ],
)
def test_a_node_outside_the_inventory_counts_if_it_can_lead(voters, expected):
    assert judge(hosts(), voters=voters) == expected


def test_any_host_may_lead_if_the_voters_are_not_known():
    assert judge(hosts(b=NO_AGENT), voters=DENIED) == ("unknown", {AGENT: False})


@pytest.mark.parametrize(
    ("change", "on_leader"),
    [
        (NO_ARCHIVER, "unknown"),
        ({"archiver_problem": "stopped"}, "unknown"),
        ({"archiver_problem": "disabled"}, "survives"),
    ],
)
def test_an_objective_of_seconds_needs_an_archiver_on_each_voter(change, on_leader):
    stores = store(log=Log(10, 0, NOW))
    assert judge(hosts(), stores) == ("survives", {})
    assert judge(hosts(a=change), stores) == (on_leader, {ARCHIVER: True})
    assert judge(hosts(b=change), stores) == ("survives", {ARCHIVER: True})


def test_an_agent_that_is_not_leader_only_covers_all_voters_while_it_runs():
    nodes = dict.fromkeys("abc", NO_AGENT)
    assert judge(hosts(**nodes, backup=ANY_LEADER)) == ("survives", {})
    assert judge(hosts(**nodes, backup=ANY_LEADER | STOPPED)) == ("unknown", {TIMER: True})


@pytest.mark.parametrize(
    ("change", "author", "expected"),
    [
        (NO_AGENT, ("host-a", SNAPSHOT_USER), ("unknown", {AGENT: True})),
        (NO_AGENT, ("host-a", "cron"), ("survives", {AGENT: False})),
        (NO_AGENT, ("backup", SNAPSHOT_USER), ("survives", {AGENT: False})),
        (None, ("host-a", SNAPSHOT_USER), ("survives", {AGENT: False})),
        (
            {**NO_AGENT, "files": {"/etc/custodes/snapshot-named/snapshot.json": {}}},
            ("host-a", SNAPSHOT_USER),
            ("survives", {AGENT: False}),
        ),
    ],
)
def test_without_any_agent_the_author_of_the_snapshot_decides(change, author, expected):
    stores = snapshot(manifest={**MANIFEST, "taken_by": dict(zip(("host", "user"), author, strict=True))})
    assert judge(hosts(a=change, b=change, c=change), stores) == expected


def test_the_snapshots_of_another_tool_need_no_agent():
    assert judge([], snapshot(manifest={})) == ("survives", {AGENT: False})
    assert judge(hosts(a=STOPPED), snapshot(manifest={})) == ("survives", {TIMER: True})


def test_a_staged_snapshot_needs_running_backups():
    standby = Standby("B", False, staged=[Staged("b1", "prod.snap", NOW - 60, "id", "g1")])
    assert judge(hosts(a=NO_AGENT), standby=standby)[0] == "unknown"


@pytest.mark.parametrize(
    ("answers", "kit", "expected"),
    [
        ({"cronjob": {"spec": {}}}, KIT, ("survives", {})),
        ({"cronjob": {"spec": {"suspend": True}}}, KIT, ("unknown", {TIMER: True})),
        ({"cronjobs": {"items": [{}]}}, KIT, ("survives", {TIMER: False})),
        ({}, KIT, ("unknown", {AGENT: True})),
        ({}, None, ("survives", {AGENT: False})),
    ],
)
def test_pods_need_their_cronjob(answers, kit, expected):
    kubectl = SimpleNamespace(get=lambda kind, *_arguments, **_options: answers.get(kind))
    assert judge([], store(kit=kit), pods=Pods("ns", "bao", cronjob=pods._read_cronjob(kubectl))) == expected


@pytest.mark.parametrize("find", [find_timer_problem, find_archiver_problem])
@pytest.mark.parametrize(
    ("status", "state", "problem"),
    [("active", "enabled", ""), ("active", "disabled", "disabled"), ("failed", "enabled", "stopped")],
)
def test_a_unit_must_be_active_and_enabled(find, status, state, problem):
    names = ("custodes-name.timer", "custodes-raft-log-name.service")
    units = {name: {"ActiveState": status, "UnitFileState": state} for name in names}
    assert find("name", FakeSystemd(units)) == problem


@pytest.mark.parametrize(
    ("service", "timer", "check", "words"),
    [
        ("ConditionResult=no\nAssertResult=no\nConditionTimestampMonotonic=0", "SubState=waiting", (0, ""), ""),
        ("ConditionResult=no\nConditionTimestampMonotonic=5", "SubState=waiting", (0, ""), "A condition"),
        ("LoadState=masked", "SubState=waiting", (0, ""), "masked"),
        ("", "SubState=elapsed", (0, ""), "no next start"),
        ("Result=exit-code", "SubState=waiting", (0, ""), "last run"),
        ("Result=timeout", "SubState=waiting", (0, ""), "last run"),
        ("Result=exit-code", "SubState=running", (1, "Its login fails."), "Its login fails."),
    ],
)
def test_an_agent_must_start_and_have_access(service, timer, check, words):
    shown = {"custodes-snapshot.service": service, "custodes-snapshot.timer": timer}
    run = FakeSystemd({name: dict(line.split("=") for line in text.split()) for name, text in shown.items()})
    run.run_other = answer(*check)
    problem = find_access_problem(Path("/etc/custodes/snapshot.json"), run)
    assert (words in problem, bool(problem)) == (True, bool(words))


@pytest.mark.parametrize(("result", "has_failed"), [("success", False), ("flagged", True), ("failed", True)])
def test_an_open_point_after_a_stored_snapshot_is_no_failed_backup(result, has_failed):
    report = Report(result, "", remarks=[OpenPoint("The heartbeat got no answer.")])
    report.snapshot = {"name": "vault.snap", "key_counts": {}, "size": 1, "index": 1}
    run = FakeSystemd({"custodes-snapshot.service": {"Result": "exit-code"}}, journal=format_report(report.to_dict()))
    problem = find_access_problem(Path("/etc/custodes/snapshot.json"), run)
    assert (report.outcome.exit_code, "last run" in problem) == (1, has_failed)


def test_the_hosts_are_the_nodes_and_the_backup_hosts_without_secrets():
    hostvars = {
        "down": {"vault_api_addr": "https://host-a:8200"},
        "backup": {"seen": {"host": inspect("x")}},
        "web": {},
    }
    down, backup = collect_hosts({"groups": {"all": list(hostvars), "vault": ["down"]}, "hostvars": hostvars}, "seen")
    assert down.runs_peer("a", "host-a")
    assert (down.timer, backup.timer) == ("unseen", "running")
    assert "hush" not in repr(backup)


def test_only_the_peers_on_the_hosts_are_selected():
    assert list(select_peers(PEERS, [Host("first", "a"), Host("host-c")])) == ["a", "c"]


@pytest.mark.parametrize(("voters", "is_outdated"), [("abc", False), ("abcd", True)])
def test_a_new_node_outdates_the_kit_before_any_snapshot_has_it(voters, is_outdated):
    passport = {**STORE.snapshot.passport, "nodes": raft().members}
    stores = store(kit=KIT, snapshot=replace(STORE.snapshot, passport=passport))
    findings = conclude(Estate(replace(CLUSTER, keys=DENIED, voters=raft(voters)), stores, NOW))["findings"]
    assert ("kit_outdated" in [one["id"] for one in findings]) is is_outdated


@pytest.mark.parametrize(("age_of_note", "verdict"), [(60, "unknown"), (3600, "survives")])
def test_a_store_that_the_backups_have_left_counts_only_with_a_later_snapshot(age_of_note, verdict):
    note = KIT._replace(moved_to=["s3://other"], written_at=NOW - age_of_note)
    assert judge(hosts(), store(kit=note))[0] == verdict


@pytest.mark.parametrize("newest", [STORE.snapshot, NoSnapshot("It is empty.")])
def test_a_move_is_the_cause_of_stale_backups_and_no_fix_reverses_it(newest):
    stores = store(kit=KIT._replace(moved_to=["s3://other"], written_at=NOW), snapshot=newest)
    result = conclude(Estate(replace(CLUSTER, voters=raft()), stores, NOW, rpo=10, hosts=hosts(b=STOPPED)))
    rows = [row for row in result["disasters"] if row["id"] in NEED_SNAPSHOTS]
    assert {(row["verdict"], "s3://other" in row["why"]) for row in rows} == {("unknown", True)}
    findings = [one["id"] for one in result["findings"]]
    assert (findings[0], "log_lagging" in findings) == ("backups_moved", False)
    assert [one for one in result["disasters"] + result["findings"] if "protect_vault" in one["fix"]] == []


def test_a_former_store_does_not_hide_a_failure_of_the_current_one():
    note = KIT._replace(moved_to=[STORE.label], written_at=NOW)
    former = store(label="/former", options={"type": "filesystem", "path": "/former"}, kit=note)
    assert judge(hosts(), [*former, *store(snapshot=NoSnapshot("It is empty."))])[0] == "fails"


def test_a_leader_without_an_agent_is_the_first_finding():
    cluster = replace(CLUSTER, voters=raft(), lacks_audit_device=True)
    assert conclude(Estate(cluster, [STORE], NOW, hosts=hosts(a=NO_AGENT)))["findings"][0]["id"] == AGENT
