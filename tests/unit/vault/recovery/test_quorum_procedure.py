# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The order of a quorum recovery, and how it continues the journals of releases. The nodes are simulated."""

import json
from datetime import datetime, timezone
from pathlib import Path
from unittest import mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery import procedures
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine import opening
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.context import Terminal
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.procedure_options import (
    QuorumOptions,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.settings import Host, Settings
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.quorum import observation as check
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.quorum import vote_steps
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.quorum.decide import decide
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.quorum.plan import Plan
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.quorum.progress import (
    QuorumRun,
    StrayNode,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.quorum.steps import Step
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.health import NodeHealth
from unit.vault.recovery.journals import finish, make_journal
from unit.vault.recovery.test_quorum_preflight import DATA, STATES

PLAN = {"action": "recover", "lost": ["b", "c"], "to_reset": ["b"], "to_rejoin": ["b", "c"]}
CHECK = "count_key_shares lock_hosts lock"
RESET = f"{CHECK} confirm_plan stop_lost move_lost"
CREATE = "stop_survivors copy_survivors write_peers start_survivors wait_leader"
REJOIN = "start_lost start_lost join read_again"
END = "postcheck check_backups wait_redundant finish"
JOURNALS = sorted(Path(__file__).parents[3].glob("released/*/quorum_journal/*.json"))


@pytest.mark.parametrize(
    ("plan", "run", "facts", "expected"),
    [
        ({}, {}, {}, f"{RESET} {CREATE} {REJOIN} {END}"),
        ({}, {"key_threshold": 1}, {}, f"ask_key_shares {RESET} {CREATE} {REJOIN} {END}"),
        ({"action": "nothing"}, {}, {}, "discard"),
        ({}, {"check_mode": True}, {}, "lock_hosts lock discard"),
        ({"action": "rejoin"}, {}, {}, f"{RESET} wait_leader {REJOIN} {END}"),
        ({}, {}, {"product": "OpenBao"}, f"{RESET} {CREATE} {REJOIN} promote {END}"),
        (
            {},
            {"ask_token": True, "voter_problem": "denied"},
            {},
            f"{RESET} {CREATE} {REJOIN} ask_token promote_with_token {END}",
        ),
        ({}, {}, {"dynamic_canaries": ["db"]}, f"{RESET} {CREATE} {REJOIN} issue_credentials {END}"),
        ({}, {"has_missed_keys": True}, {}, f"{RESET} {CREATE} start_lost start_lost join join_again read_again {END}"),
        (
            {"to_reset": [], "to_rejoin": []},
            {},
            {},
            f"{CHECK} confirm_plan {CREATE} join read_again postcheck check_backups wait_redundant note_absent finish",
        ),
        (
            {},
            {"kubernetes": {"namespace": "vault"}},
            {},
            f"count_key_shares lock confirm_plan recover_pods wait_leader join read_again {END}",
        ),
    ],
)
def test_order(plan, run, facts, expected):
    journal, settings = make_journal("abc", [progress := QuorumRun()], {"product": "Vault", **run, **facts})
    steps = []
    while step := decide(journal, settings):
        steps.append(step)
        finish(journal, step)
        if step is Step.PLAN_QUORUM:
            progress.plan = Plan(**{**PLAN, **plan})
            journal.run.action = progress.plan.action
        if step is Step.START_LOST:
            progress.started.append(progress.to_start[0])
    assert [step.code for step in steps] == f"read_data plan_quorum {expected}".split()
    assert steps == sorted(steps, key=lambda step: step.number)


def test_no_second_node_starts_after_one_has_used_another_directory():
    progress = QuorumRun(plan=Plan(**PLAN), started=["b"], stray=StrayNode("b", ""))
    journal, settings = make_journal("abc", [progress], {"action": "recover"})
    finish(journal, Step.START_LOST)
    assert decide(journal, settings) is Step.STOP_STRAY


@pytest.mark.parametrize("slash", ["", "/"])
@pytest.mark.parametrize("source", JOURNALS, ids=lambda path: f"{path.parts[-3]}-{path.stem}")
@pytest.mark.slow
def test_a_released_journal_continues_with_its_plan(tmp_path, source, slash):
    old, final = (json.loads(path.read_text()) for path in (source, source.with_name("2.json")))
    plan, done = final["quorum"], len(old["steps"])
    backup = next(iter(final["steps"][1]["detail"].values())).rpartition("/")[2]
    now, nodes = datetime.now(timezone.utc).isoformat(), [url + slash * bool(done) for url in old["nodes"]]
    (tmp_path / "journal.json").write_text(json.dumps({**old, "last_at": now, "nodes": nodes}))
    (tmp_path / "journal.json").chmod(0o600)
    hosts = [Host(f"vault-{number}", url) for number, url in enumerate(old["nodes"], 1)]
    alive = "standby" if done < 2 else "sealed" if done == 2 else "active"
    states = {host.name: alive if host.name in plan["survivors"] else "dead" for host in hosts}
    health = [NodeHealth(url=host.url, **{"reachable": True, **STATES[states[host.name]]}) for host in hosts]
    settings = Settings(
        str(tmp_path), hosts=hosts, procedure=QuorumOptions(plan["lost"]), auth={"token": "t"}, key_shares=["ab" * 33]
    )
    data = {**DATA, "backups": [backup] * (done >= 2), "locked": True, "backup_path": backup, "place": {}}
    terminal, asked = Terminal(print, print), {}

    with mock.patch.object(check, "read_cluster") as read:
        read.return_value.check_config.return_value.nodes = health
        result = procedures.advance(opening.start(settings, terminal), 4)
        while operations := result["request"]["operations"]:
            asked.update({one["name"]: one["options"] for one in operations})
            answers = [{"item": one, **data, "in_use": states[one["host"]] != "dead"} for one in operations]
            result = procedures.advance(opening.resume(settings, terminal, result), 4, answers)
            assert not result.get("failed"), result["msg"]

    assert old.get("lock_id") in (None, asked["lock"]["holder"]["id"])
    assert backup.endswith(asked["set_aside"]["timestamp"])
    assert ("write_peers" in asked) == (done < 3)
    if done == 2:
        assert asked["write_peers"]["peers"] == plan["peers"]


def test_the_planned_voters_are_promoted(start, monkeypatch):
    context = start(auth={"token": "root"})
    peers = [{"id": "a", "non_voter": False}, {"id": "b", "non_voter": True}, {"id": "c", "non_voter": False}]
    context.journal.put(QuorumRun(plan=mock.Mock(peers=peers)))
    monkeypatch.setattr(context, "session", mock.MagicMock())
    monkeypatch.setattr(vote_steps.operator, "promote", promote := mock.Mock())
    Step.PROMOTE.perform(context)
    promote.assert_called_once_with(mock.ANY, ["a", "c"], mock.ANY)
