# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Open the drill files that released commits have written.

The code of each commit wrote its samples in tests/released/. Drill.begin, begin_phase, end_phase and end (38bdca7f:
start, start_part, finish_part and finish) and signature.sign wrote drill-records, where the third drill never ended.
Injector.inject (38bdca7f: FaultInjector.inject) wrote drill-faults with simulated systemctl and kubectl commands, and
the real timer process wrote expired.undone. Drill.start and finish of 38bdca7f wrote drill-record-after-fec4a4d.
vault_steps._save_state of 06d71445 wrote dr-cluster.restored. a6cb43ae has only drill-records, written like those of
38bdca7f, with an approver and a participant. So are those of 7d3df535.
"""

from __future__ import annotations

import json
import shutil
from datetime import datetime, timezone
from pathlib import Path
from unittest.mock import Mock

import jsonschema
import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.commands import Completed
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.faults.fault import FaultInjector
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.faults.fault_commands import systemd_fault
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.faults.kubernetes_fault import kubernetes_fault
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.history import chain, report, signature
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.history.record import Drill, render_metrics
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.parts.dr_cluster import read_state
from ansible_collections.custodes.security_dr.plugins.plugin_utils.drill import records as record_tasks
from unit.door.controller import build_task
from unit.drill.test_kubernetes_fault import READY, Kubectl
from unit.modules.runner import Runner

ROOT = Path(__file__).parents[3]
SCHEMA = json.loads((ROOT / "docs/reference/schemas/drill-record.schema.json").read_text())
NOW = datetime(2026, 6, 1, tzinfo=timezone.utc)
DETAILS = {"mode": "drill", "scope": ["monitoring"], "operator": "operator"}
COMMITS = pytest.mark.parametrize("commit", ["fec4a4d", "38bdca7f", "a6cb43ae", "7d3df535"])


def copy(commit, kind, tmp_path):
    directory = tmp_path / "copy"
    directory.mkdir(mode=0o700, exist_ok=True)
    for file in (ROOT / "tests/released" / commit / kind).iterdir():
        shutil.copy(file, directory)
        (directory / file.name).chmod(0o600)
    return directory


def contents(directory):
    return {file.name: file.read_bytes() for file in directory.glob("*.json")}


@COMMITS
@pytest.mark.slow
def test_next_drill_continues_the_signed_records(commit, tmp_path):
    directory = copy(commit, "drill-records", tmp_path)
    before = contents(directory)
    del before["open.json"]
    drill = Drill(directory)
    assert drill.start(DETAILS, [], NOW)["killed_record"] == "drill-20260401T090000Z.json"
    drill.start_part("monitoring", "Title", {"description": "time", "maximum": 9, "unit": "s"}, NOW)
    drill.finish_part("monitoring", {"measured": 10, "findings": ["The alert has no runbook."]}, NOW)
    findings = drill.finish(None, NOW)["record"]["findings"]
    assert [(item["id"], item["part"]) for item in findings] == [
        ("F-20260201T090000Z-2", "monitoring"),
        ("F-20260601T000000Z-1", "monitoring"),
    ]
    assert before.items() <= contents(directory).items()
    records = chain.read_records(directory)
    assert chain.find_problems(records, records[1][1]["sha256"]) == []
    assert [(part["name"], part["verdict"]) for part in records[2][1]["parts"]] == [("monitoring", "aborted")]
    signer = signature.SshSigner("drill", str(directory / "allowed_signers"))
    assert signature.verify_records(records[:2], signer) == ([], [])
    for _name, record in records:
        jsonschema.validate(record, SCHEMA)


@pytest.mark.parametrize("render", [report.render_html, report.render_markdown])
def test_both_layouts_give_the_same_report_and_metrics(render):
    results = []
    for commit in ("fec4a4d", "38bdca7f"):
        records = chain.read_records(ROOT / "tests/released" / commit / "drill-records")
        page = render(records, [], "2026-06-01")
        assert records[-1][1]["sha256"] in page
        results.append((page.replace(records[-1][1]["sha256"], ""), render_metrics(records)))
    assert results[0] == results[1]
    assert '{part="monitoring"} 1772355642' in results[0][1]
    assert "watchers" not in results[0][1]


def test_record_with_findings_in_the_other_layout(tmp_path):
    copy("fec4a4d", "drill-records", tmp_path).joinpath("open.json").unlink()
    directory = copy("38bdca7f", "drill-record-after-fec4a4d", tmp_path)
    records = chain.read_records(directory)
    jsonschema.validate(records[-1][1], SCHEMA)
    assert "The alert has no runbook." in report.render_html(records, [], "2026-06-01")
    assert [item["part"] for item in Drill(directory).start(DETAILS, [], NOW)["drill"]["findings"]] == ["monitoring"]


@pytest.mark.parametrize("name", ["open.json", "drill-20260301T090000Z.json"])
def test_newer_record_or_journal_is_refused(name, tmp_path):
    directory = copy("38bdca7f", "drill-records", tmp_path)
    (directory / name).write_text(json.dumps({**json.loads((directory / name).read_text()), "schema_version": 2}))
    before = contents(directory)
    with pytest.raises(CustodesError, match="schema_version 2"):
        Drill(directory).start(DETAILS, [], NOW)
    assert before.items() <= contents(directory).items()
    assert not (directory / "drill-20260401T090000Z.json").exists()


def test_crash_in_the_metrics_leaves_the_record_to_be_signed(tmp_path, monkeypatch):
    Drill(tmp_path / "records").start(DETAILS, [], NOW)
    monkeypatch.setattr(record_tasks, "render_metrics", Mock(side_effect=KeyError("parts")))
    result = record_tasks.finish(build_task(), tmp_path / "records", metrics_file=tmp_path / "drill.prom")
    assert result["record"]["sha256"]
    assert "parts" in result["metrics_problem"]


@pytest.mark.parametrize(("commit", "unit"), [("fec4a4d", "watchers-undo"), ("38bdca7f", "monitoring-rollback")])
def test_fault_of_a_killed_drill_is_rolled_back(commit, unit, tmp_path):
    directory, commands = copy(commit, "drill-faults", tmp_path), []

    def systemctl(argv, **_options):
        commands.append(" ".join(argv))
        return Completed((0 if "systemctl start prometheus.service" in commands else 3), "")

    result = FaultInjector(directory, systemctl, systemd=True).roll_back(systemd_fault("monitoring", "prometheus"), 0)
    assert (result["fault"]["injected_at"], result["fault"]["rolled_back_by"]) == ("2026-03-01T09:00:02.000Z", "drill")
    assert commands[-1].startswith(f"systemctl stop -- custodes-drill-{unit}.timer")
    assert not {"watchers.json", "monitoring.json"} & contents(directory).keys()


def test_workload_gets_its_replicas_back(tmp_path):
    directory, commands = copy("fec4a4d", "drill-faults", tmp_path), []
    scale = "kubectl --context staging --namespace logging scale statefulset/loki --replicas=2"

    def kubectl(argv, **_options):
        commands.append(" ".join(argv))
        return (Kubectl(2, READY, READY) if scale in commands else Kubectl(0))(argv)

    fault = kubernetes_fault("logs", {"workload": "statefulset/loki", "namespace": "logging"})
    assert FaultInjector(directory, kubectl, systemd=True).roll_back(fault, 0)["fault"]["rolled_back_by"] == "drill"
    assert scale in commands


def test_fault_that_its_timer_rolled_back_is_collected(tmp_path, capsys, monkeypatch):
    directory = copy("fec4a4d", "drill-faults", tmp_path)
    monkeypatch.chdir(tmp_path)
    commands = {"inject": ["rm", "healthy"], "rollback": ["touch", "healthy"], "check": ["test", "-e", "healthy"]}
    run = Runner(
        capsys,
        "drill.faults.fault_tasks.ensure_fault",
        commands=commands,
        directory=str(directory),
        state="rolled_back",
    )
    undone = (directory / "expired.undone").read_text().strip()
    run.options["name"] = "expired"
    fault = run()["fault"]
    assert (fault["rolled_back_at"], fault["rolled_back_by"]) == (undone, "timer")
    assert not list(directory.glob("expired.*"))


@pytest.mark.parametrize(("content", "error"), [('{"schema_version": 2}', "schema_version 2"), ("{}", "not the state")])
def test_unknown_state_is_refused(content, error, tmp_path):
    file = copy("38bdca7f", "drill-faults", tmp_path) / "monitoring.json"
    file.write_text(content)
    with pytest.raises(CustodesError, match=error):
        FaultInjector(file.parent).state("monitoring")
    with pytest.raises(CustodesError, match=error):
        read_state(file)


def test_state_of_the_dr_cluster_in_each_layout(tmp_path):
    file, state = tmp_path / "dr-cluster.restored", {"hosts": "dr-1 dr-2", "cluster_id": "", "recovery": "recovery-1"}
    assert read_state(file) is None
    (tmp_path / "recovery-1").mkdir()
    (tmp_path / "recovery-1/init.json").touch()
    for content in ("dr-1 dr-2\n", json.dumps(state)):
        file.write_text(content)
        assert read_state(file) == state
    shutil.copy(ROOT / "tests/released/06d71445/dr-cluster.restored", file)
    assert read_state(file) == {**state, "schema_version": 1}
