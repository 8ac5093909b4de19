# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test what the terminal and the record show of a recovery. The hosts and the nodes are simulated."""

from unittest.mock import Mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import RecoveryError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.common import end_steps as end
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.quorum import vote_steps
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.quorum.plan import Plan
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.quorum.progress import QuorumRun
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore import host_steps as hosts
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore import (
    preflight_steps as prepare,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.progress import (
    NeedsRestart,
    RestoreRun,
)
from ansible_collections.custodes.security_dr.plugins.plugin_utils.recovery import requests
from unit.door.controller import build_task, run_task
from unit.vault.recovery.forms import screen
from unit.vault.recovery.test_report import make_record
from unit.vault_api.fake import URL


@pytest.mark.parametrize("stream", ["msg", "module_stdout", "module_stderr"])
def test_failed_operation_is_shown_with_its_host_and_cause(monkeypatch, stream):
    task = build_task(delegate_to="vault-2")
    host = {"lock_path": "/lock", "log_command": "logs --token=Sesame1234"}
    result = {"failed": True, "changed": True, "msg": "No JSON", stream: "python3: not found\nSesame1234"}
    monkeypatch.setattr(task, "call", Mock(return_value=result))
    monkeypatch.setattr(requests, "run_state", run_state := Mock())
    answer = run_task(task, "recovery.requests.perform", name="read_data", host=host)
    (note,), place = run_state.report.call_args
    assert (answer["failed"], answer["changed"]) == (False, False)
    assert "python3: not found" in answer["error"]
    assert (place["host"], answer["error"] in note.text, "Sesame1234" in note.text) == ("vault-2", True, False)


def test_record_names_every_host_of_an_incomplete_lock(start):
    context = start()
    context.run.locks = [{"item": f"vault-{n}", "msg": msg} for n, msg in enumerate(["no SSH", "no SSH", "full"])]
    prepare.lock(context)
    reason = context.state["steps"][-1]["detail"]["reason"]
    assert [reason.count(text) for text in ("vault-0", "vault-1", "vault-2", "no SSH", "full")] == [1] * 5


def test_terminal_has_the_result_without_the_steps(start, monkeypatch, capsys):
    record = make_record()
    result = {"record": record, "summary": screen(record), "record_files": ["a.html"]}
    monkeypatch.setattr(end, "end_run", Mock(return_value=result))
    monkeypatch.setattr(end, "require_canary_step", Mock())
    end.finish(start())
    output = capsys.readouterr().out
    assert ("RECOVERED." in output, record["steps"][0]["name"] in output) == (True, False)


@pytest.mark.parametrize(("known", "count"), [({"voters": 2}, "2"), ({}, "at least 1")])
def test_absent_nodes_are_named_once_with_the_number_of_voters(start, known, count):
    context = start()
    plan = {
        "lost": ["v2", "v3", "v4"],
        "to_rejoin": ["v2"],
        "peers": [{"id": "v1", "non_voter": False}, {"non_voter": True}],
    }
    context.journal.put(QuorumRun(plan=Plan(**plan), **known))
    vote_steps.note_absent(context)
    problem = context.state["steps"][-1]["detail"]["problem"]
    assert [problem.count(text) for text in (f": {count}.", "v2", "v3", "v4", "old data")] == [1, 0, 1, 1, 1]


@pytest.mark.parametrize(
    ("command", "reset"),
    [
        ("systemctl start openbao", "openbao"),
        ("sudo systemctl restart vault@prod.service && sleep 1", "vault@prod.service"),
        ("/opt/start-vault", ""),
    ],
)
def test_a_start_lifts_the_start_limit_of_its_unit(monkeypatch, command, reset):
    task = build_task()
    monkeypatch.setattr(task, "run_command", run := Mock(return_value={"rc": 0}))
    run_task(task, "recovery.requests.perform", name="start", host={"lock_path": "/lock", "start_command": command})
    prefix = f"systemctl reset-failed {reset} 2> /dev/null; " if reset else ""
    run.assert_called_once_with(prefix + command)


def test_the_restart_after_the_restore_also_counts_as_the_repair(start):
    context = start()
    context.journal.put(progress := RestoreRun(fault=NeedsRestart("MISSED_KEYS")))
    hosts.note_restart(context)
    assert progress.fault is None


@pytest.mark.parametrize("node", ["https://bob:Sesame@vault-1:8200", "https://vault-1:8200/?token=Sesame"])
def test_a_node_with_credentials_is_refused_before_a_file_has_it(start, tmp_path, node):
    with pytest.raises(RecoveryError, match="vault-1:8200") as refusal:
        start(nodes=[node])
    assert "Sesame" not in str(refusal.value)
    assert not list(tmp_path.iterdir())


@pytest.mark.parametrize("is_writable", [True, False])
def test_a_run_writes_its_metric_or_reports_why_it_cannot(start, tmp_path, monkeypatch, is_writable):
    file = tmp_path / ("recovery.prom" if is_writable else "missing/recovery.prom")
    context = start(metrics_file=str(file))
    monkeypatch.setattr(context, "note", note := Mock())
    end.end_run(context, "failed", "The leader refused.")
    assert note.called is not is_writable
    if is_writable:
        assert f'custodes_recovery_last_run_timestamp_seconds{{result="failed",node="{URL}"}} ' in file.read_text()
