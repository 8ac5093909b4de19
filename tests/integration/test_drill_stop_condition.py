# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A real Alertmanager stops a fault. The fault deletes a file, which exists while the simulated service is healthy."""

from __future__ import annotations

import json
import os
import signal
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import jsonschema
import pytest
import requests
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.faults import stop_condition
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.faults.rollback_timer import read_start_time
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.history import chain
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.procedure import Code
from lab.alertmanager import Alertmanager
from lab.playbook import ROOT, TIMEOUT, Playbook
from lab.processes import wait_for
from unit.modules.runner import Runner

DEAD = "http://127.0.0.1:1"
# The module forks. In production, the module has no other threads.
pytestmark = pytest.mark.filterwarnings("ignore:.*fork.*:DeprecationWarning")


@pytest.fixture
def alertmanager(tmp_path: Path) -> Iterator[Alertmanager]:
    inhibit = {"source_matchers": ["alertname=LokiNotReady"], "target_matchers": ["alertname=Inhibited"]}
    config = {"route": {"receiver": "none"}, "receivers": [{"name": "none"}], "inhibit_rules": [inhibit]}
    server = Alertmanager(tmp_path / "am", "", config)
    server.start()
    yield server
    server.kill()


def fire(alertmanager: Alertmanager, name: str, /, **labels: str) -> None:
    alert = {"labels": {"alertname": name, "severity": "critical", **labels}}
    requests.post(f"{alertmanager.url}/api/v2/alerts", json=[alert], timeout=30).raise_for_status()


@pytest.fixture
def healthy(tmp_path: Path) -> Path:
    (tmp_path / "healthy").touch()
    return tmp_path / "healthy"


@pytest.fixture
def fault(capsys: pytest.CaptureFixture[str], healthy: Path, alertmanager: Alertmanager) -> Iterator[Runner]:
    path = str(healthy)
    commands = {"inject": ["rm", path], "rollback": ["touch", path], "check": ["test", "-e", path]}
    condition = {"urls": [DEAD, alertmanager.url], "expected_alerts": [{"alertname": "LokiNotReady"}]}
    options = {"commands": commands, "directory": str(healthy.with_name("state")), "stop_condition": condition}
    runner = Runner(capsys, "drill.faults.fault_tasks.ensure_fault", **options)
    runner.options["name"] = "logs"
    yield runner
    runner(state="rolled_back")


def inject(fault, **options):
    result = fault(**options)
    assert not result.get("failed"), result["msg"]


def read_watcher_pid(healthy: Path) -> int:
    return int(json.loads((healthy.parent / "state/logs.json").read_text())["watcher_pid"])


def test_only_new_unsilenced_alerts_count(alertmanager: Alertmanager) -> None:
    options = {name: spec.get("default") for name, spec in stop_condition.SPEC.items()}
    options.update(urls=[DEAD, alertmanager.url], labels={"severity": "critical"}, ignore=["LokiNotReady"])
    condition = stop_condition.StopCondition(options)
    matchers = [{"name": "alertname", "value": "Silenced", "isRegex": False}]
    times = {"startsAt": "2020-01-01T00:00:00Z", "endsAt": "2999-01-01T00:00:00Z"}
    silence = {"matchers": matchers, "createdBy": "a", "comment": "a", **times}
    requests.post(f"{alertmanager.url}/api/v2/silences", json=silence, timeout=30).raise_for_status()
    fire(alertmanager, "LokiNotReady")
    fire(alertmanager, "Inhibited", instance="old")
    url = f"{alertmanager.url}/api/v2/alerts"
    wait_for("the alert is inhibited", lambda: "suppressed" in requests.get(url, timeout=30).text)
    condition.start()
    fire(alertmanager, "Silenced")
    fire(alertmanager, "Minor", severity="warning")
    assert condition.poll() == ""
    fire(alertmanager, "Inhibited", instance="new")
    assert condition.poll() == "an unexpected alert is firing: Inhibited (instance=new)"


def test_expected_alert_leaves_the_rollback_to_the_drill(
    fault: Runner, alertmanager: Alertmanager, healthy: Path
) -> None:
    fire(alertmanager, "LokiNotReady")
    inject(fault)
    pid = read_watcher_pid(healthy)
    result = fault(state="rolled_back")
    assert (result["fault"]["rolled_back_by"], "stop_reason" in result) == ("drill", False)
    wait_for("the watcher has ended", lambda: read_start_time(pid) is None)


def test_nothing_is_injected_blindly_or_during_an_alert(
    fault: Runner, alertmanager: Alertmanager, healthy: Path
) -> None:
    for check in (True, False):
        assert "must query Alertmanager" in fault.fails(check=check, stop_condition={"urls": [DEAD]})["msg"]
    fire(alertmanager, "VaultDown")
    assert "VaultDown" in fault(check=True)["would_stop"]
    result = fault.fails()
    assert (result["stopped"], result["msg"]) == (
        True,
        "Nothing was injected: an unexpected alert is firing: VaultDown.",
    )
    assert healthy.exists()


def test_loss_of_every_alertmanager_ends_the_fault(fault: Runner, alertmanager: Alertmanager, healthy: Path) -> None:
    inject(fault, stop_condition={"urls": [alertmanager.url], "unreachable_after": 0.1})
    alertmanager.kill()
    wait_for("the fault is rolled back", healthy.exists)
    assert "no Alertmanager has responded" in fault(state="rolled_back")["stop_reason"]


def test_alert_ends_the_wait_for_a_slow_fault(fault: Runner, alertmanager: Alertmanager) -> None:
    post = (
        f"import requests; requests.post('{alertmanager.url}/api/v2/alerts', json=[{{'labels': {{'alertname': 'X'}}}}])"
    )
    commands = {**fault.options["commands"], "inject": [sys.executable, "-c", post]}
    assert fault(commands=commands)["stop_reason"] == "an unexpected alert is firing: X"


def test_failed_rollback_is_reported_and_retried(fault: Runner, alertmanager: Alertmanager, healthy: Path) -> None:
    source = healthy.with_name("source")
    inject(fault, commands={**fault.options["commands"], "rollback": ["cp", str(source), str(healthy)]})
    fire(alertmanager, "VaultDown")
    wait_for("the condition is met", (healthy.parent / "state/logs.stopped").exists)
    result = fault.fails(state="rolled_back", wait=0)
    assert result["stopped"]
    assert result["msg"].startswith("Cannot roll back")
    assert "VaultDown" in result["msg"]
    assert result["rollback_failed"] is True
    source.touch()
    wait_for("the fault is rolled back", healthy.exists)


def test_killed_watcher_is_reported(fault: Runner, healthy: Path) -> None:
    inject(fault)
    pid = read_watcher_pid(healthy)
    os.kill(pid, signal.SIGKILL)
    wait_for("the watcher has ended", lambda: read_start_time(pid) is None)
    assert "ended unexpectedly" in fault(state="rolled_back")["stop_reason"]


def test_drill_is_stopped_while_its_playbook_is_blocked(
    fault: Runner, alertmanager: Alertmanager, healthy: Path
) -> None:
    directory = healthy.parent
    window = {"begin": "2020-01-01T00:00Z", "end": time.strftime("%Y-%m-%dT%H:%MZ", time.gmtime(time.time() + 3600))}
    options = {name: fault.options[name] for name in ("commands", "directory")}
    log = {"type": "file", "url": str(directory / "app.log")}
    (directory / "app.log").touch()
    variables: dict[str, Any] = {
        "ansible_python_interpreter": sys.executable,
        "ansible_become": False,
        **{f"dr_drill_{name}": "lab" for name in ("operator", "environment", "confirm")},
        "dr_drill_mode": "drill",
        "dr_drill_window": window,
        "dr_drill_records": str(directory / "records"),
        "dr_drill_alertmanagers": [alertmanager.url],
        "dr_drill_receiver": {"type": "webhook", "url": DEAD},
        "dr_drill_logs_fault": {"host": "localhost", "become": False, **options},
        "dr_drill_logs_outage": 0,
        "dr_drill_logs_hosts": ["localhost"],
        "dr_drill_logs_marker_file": log["url"],
        "dr_drill_logs_primary": {"name": "primary", **log},
        "dr_drill_logs_secondary": {"name": "secondary", "type": "file", "url": str(directory / "secondary.log")},
        "dr_drill_logs_objective": 300,
    }
    (directory / "secondary.log").touch()
    playbook = Playbook(variables, directory / "run", None, "playbooks/dr_drill.yml")
    running = playbook.start("--tags", "logs,alerting")
    wait_for("the drill has logged its line", (directory / "app.log").read_text, TIMEOUT)
    running.pause()
    try:
        fire(alertmanager, "LokiNotReady", instance="localhost:3100")
        fire(alertmanager, "LogPipelineDown", instance="app-1:2020", name="primary")
        fire(alertmanager, "LokiNotReady", instance="loki-2:3100")
        wait_for("the fault is rolled back", healthy.exists)
    finally:
        (directory / "secondary.log").write_text((directory / "app.log").read_text())
        running.resume()
    run = running.finish()
    assert run.rc == 2, run.output
    ((_name, record),) = chain.read_records(directory / "records")
    jsonschema.validate(record, json.loads((ROOT / "docs/reference/schemas/drill-record.schema.json").read_text()))
    reason = "the part logs was stopped: an unexpected alert is firing: LokiNotReady (instance=loki-2:3100)"
    assert (record["outcome"], record["abort_reason"]) == ("aborted", reason)
    (part,) = record["parts"]
    assert (part["verdict"], part["measured"], part["fault"]["rolled_back_by"]) == ("failed", None, "stop_condition")
    assert reason in (directory / "records/report.html").read_text()
    assert f": {Code.AWAIT_BACKLOG.value}] *" not in run.output
