# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run playbooks that use the drill names of fec4a4d."""

from __future__ import annotations

import json
import sys
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

import jsonschema
import pytest
from lab.playbook import ROOT, Playbook

SCHEMA = json.loads((ROOT / "docs/reference/schemas/drill-record.schema.json").read_text())


@pytest.fixture
def alertmanager():
    """A simulated Alertmanager that answers every request with an error."""
    with HTTPServer(("127.0.0.1", 0), BaseHTTPRequestHandler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


def test_own_drill_with_the_earlier_states(tmp_path):
    folder = str(tmp_path / "records")
    fault = {
        "what": "stop",
        "injected": "2026-03-01T09:00:02.000Z",
        "confirmed": None,
        "undone": None,
        "undone_by": None,
    }
    steps = {
        "begun": {"about": {"mode": "drill", "scope": ["watchers"], "operator": "operator"}, "closed": []},
        "phase_begun": {"phase": "watchers", "title": "Title", "objective": {"what": "time", "at_most": 5}},
        "phase_ended": {"phase": "watchers", "told": {"measured": 1, "problem": "Broken.", "fault": fault}},
        "aborted": {"problem": "Stopped."},
        "verified": {"head": "{{ aborted.record.sha256 }}"},
    }
    tasks = [
        {"custodes.security_dr.drill_record": {"folder": folder, "state": state, **options}, "register": state}
        for state, options in steps.items()
    ]
    checks = [
        "begun.killed is none and begun.drill.phases == []",
        "phase_begun.drill.phases[0].ended is none",
        "phase_ended.phase.name == 'watchers' and phase_ended.phase.verdict == 'failed'",
        "aborted.record.phases[0].objective.at_most == 5 and aborted.record.phases[0].fault.what == 'stop'",
        "aborted.record.findings[0].phase == 'watchers' and aborted.record.abort_reason == 'Stopped.'",
        "verified.head == aborted.record.sha256",
    ]
    tasks += [{"custodes.security_dr.drill_report": {"folder": folder, "html": f"{folder}/report.html"}}]
    tasks += [{"ansible.builtin.assert": {"that": checks}}]
    (tmp_path / "play.yml").write_text(json.dumps([{"hosts": "localhost", "gather_facts": False, "tasks": tasks}]))
    run = Playbook({}, tmp_path / "run", None, str(tmp_path / "play.yml")).run()
    assert run.rc == 0, run.output
    assert "phase_begun is deprecated" in run.flat_output
    jsonschema.validate(json.loads(next((tmp_path / "records").glob("drill-*.json")).read_text()), SCHEMA)


@pytest.mark.extra
@pytest.mark.parametrize(
    ("parts", "arguments", "scope"),
    [
        (["logs", "alerting", "monitoring"], ["--tags", "alerting,watchers"], ["alerting", "monitoring"]),
        (["alerting", "monitoring"], ["--skip-tags", "watchers"], ["alerting"]),
        (["watchers"], [], ["monitoring"]),
    ],
)
def test_earlier_part_name_selects_the_part(tmp_path, alertmanager, parts, arguments, scope):
    """The rehearsal fails, because its receiver has an invalid type. The record shows which parts ran."""
    variables = {
        "ansible_python_interpreter": sys.executable,
        "dr_drill_operator": "operator",
        "dr_drill_records": str(tmp_path / "records"),
        "dr_drill_parts": parts,
        "dr_drill_alertmanagers": [alertmanager],
        "dr_drill_receiver": {"type": "invalid"},
        "dr_drill_watchers_fault": {"host": "localhost", "systemd_unit": "none.service"},
    }
    run = Playbook(variables, tmp_path / "run", None, "playbooks/dr_drill.yml").run(*arguments)
    records = [json.loads(file.read_text()) for file in (tmp_path / "records").glob("drill-*.json")]
    assert [(item["scope"], [part["name"] for part in item["parts"]]) for item in records] == [(scope, scope)], (
        run.output
    )
