# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test what a recovery does for the backups, and reports about them. The hosts' answers are simulated."""

import json

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.agent import status as backup_agent
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.common import backup_steps, lock_steps
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.progress import RestoreRun
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.succession import (
    request_backups,
)
from unit.fake_systemd import RUNNING, FakeSystemd
from unit.vault.recovery.forms import screen
from unit.vault.recovery.test_report import make_record
from unit.vault_api.fake import HEALTH, URL

HOSTS = {URL: "one", "https://two": "two"}
WORKS = {"has_agent": True, "problem": "", "expects_restore": True}


@pytest.mark.parametrize(
    ("options", "has_agent", "notes"),
    [
        ({"takeover": True}, False, [True, True]),
        ({}, True, [True, True]),
        ({}, False, []),
        ({"takeover": False}, True, [False]),
        ({"origin_isolated": True}, True, [False]),
    ],
)
def test_only_production_gets_the_note(start, vault, options, has_agent, notes):
    vault.on("GET", "sys/health", HEALTH)
    context = start(nodes=list(HOSTS), **options)
    context.run.hosts = HOSTS
    context.state["chosen"] = {"name": "a.snap", "key_counts": {"core": 3}, "manifest": {"cluster_name": "old"}}
    context.journal.put(RestoreRun(reports={"one": {"has_agent": has_agent}, "two": {"has_agent": False}}))
    note = {"cluster_id": HEALTH["cluster_id"], "snapshot": "a.snap", "key_counts": {"core": 3}, "names": ["old"]}
    note["lasting_keys"] = 0
    assert [one["options"]["note"] for one in request_backups(context)] == [note if gets else None for gets in notes]


@pytest.mark.parametrize(
    ("hosts", "answers", "takeover", "verdict", "command"),
    [
        (HOSTS, [], None, "NO", "protect_vault"),
        (HOSTS, [WORKS], None, "NO", "protect_vault"),
        (HOSTS, [WORKS, WORKS | {"problem": "login refused"}], None, "NO", "two: login refused"),
        (HOSTS, [WORKS, {"error": "no route"}], None, "not known", "protect_vault"),
        ({}, [], None, "not known", "protect_vault"),
        (HOSTS, [WORKS, WORKS], None, "yes", ""),
        (HOSTS, [WORKS, WORKS | {"expects_restore": False}], None, "yes", "--accept-flagged"),
        (HOSTS, [], False, "NO", "another store"),
        (HOSTS, [WORKS], False, "not known", "systemctl disable"),
    ],
)
def test_the_summary_says_whether_the_cluster_has_backups(start, hosts, answers, takeover, verdict, command):
    context = start(nodes=list(HOSTS), takeover=takeover)
    context.run.hosts, context.state["restore"] = hosts, "done"
    operations = backup_steps.request_check(context)
    context.answers = [{"item": one, **answer} for one, answer in zip(operations, answers, strict=False)]
    backup_steps.note_backups(context)
    text = screen(make_record(backups=context.state["backups"]))
    assert {"NO": "Backups are NOT", "not known": "not known whether backups", "yes": "Backups run."}[verdict] in text
    assert command in text
    assert "RECOVERED" in text


@pytest.mark.parametrize(("takeover", "locks"), [(True, 1), (None, 1), (False, 0)])
def test_a_rehearsal_does_not_lock_the_store(start, tmp_path, takeover, locks):
    (store := tmp_path / "store").mkdir(mode=0o700)
    lock_steps.lock(start(takeover=takeover, store=str(store)), locks_store=True)
    assert len(list(store.iterdir())) == locks


@pytest.mark.parametrize("failing", ["", "--check-login", "custodes-snapshot-own.timer"])
def test_the_agent_of_the_own_cluster_needs_its_timer_and_its_login(tmp_path, monkeypatch, failing):
    monkeypatch.setattr(backup_agent, "HOME", tmp_path)
    for name in ("another", "own"):
        (directory := tmp_path / f"snapshot-{name}").mkdir()
        (directory / "snapshot.json").write_text(json.dumps({"name": name, "only_on_leader": name == "own"}))
    run = FakeSystemd({"custodes-snapshot-own.timer": RUNNING})
    run.failures = {failing: ""} if failing else {}
    problem = backup_agent.find_problem(backup_agent.find_agent(), run, True)
    assert (bool(problem), failing in problem) == (bool(failing), True)
