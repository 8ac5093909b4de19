# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Install an agent's service on a simulated host."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
from ansible.module_utils.basic import AnsibleModule
from ansible_collections.custodes.security_dr.plugins.module_utils.agent import tasks, zipapp
from unit.modules.runner import Runner
from unit.services.fake_host import CONFIG, CREDENTIALS, SERVICE, UNITS, FakeHost

SECRET = CREDENTIALS["chat-url"]


@pytest.fixture
def host(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> FakeHost:
    fake = FakeHost(tmp_path)

    def run_command(
        _module: Any, command: list[str], environ_update: Any, handle_exceptions: bool, **_options: Any
    ) -> Any:
        assert handle_exceptions is False
        if command[0] == "/no/python":
            raise FileNotFoundError(2, "No such file or directory")
        return fake.run(command, environ_update)

    monkeypatch.setattr(zipapp, "build", lambda interpreter: f"#!{interpreter} -IS\nagent".encode())
    monkeypatch.setattr(tasks, "ROOT", str(tmp_path))
    monkeypatch.setattr(AnsibleModule, "run_command", run_command)
    monkeypatch.setattr(AnsibleModule, "get_bin_path", lambda _module, name: name)
    return fake


@pytest.fixture
def run(host: FakeHost, capsys: pytest.CaptureFixture[str]) -> Runner:
    return Runner(
        capsys, "agent.tasks.ensure_service", command="detect", config=CONFIG, credentials=CREDENTIALS, units=UNITS
    )


def test_check_mode_predicts_the_installation(run: Runner) -> None:
    predicted, applied, _again, last = run.check_and_apply_twice()
    assert predicted["diff"] == applied["diff"]
    assert predicted["changes"] == applied["changes"]
    assert (applied["ran"], last["ran"]) == (True, False)
    for result in (applied, last):
        assert (result["version"], result["counts"]["info"], result["log_store"]) == ("0.2.0", 1, "unconfigured")
        assert result["baseline"]["state"] == "written"
    assert SECRET not in run.output


def test_removes_the_service(run: Runner, host: FakeHost) -> None:
    run()
    assert [run(state="absent", check=check)["changed"] for check in (True, False, True, False)] == [
        *(True, True, False, False)
    ]
    assert host.tree() == {}


def test_hides_webhook_secrets_but_not_findings(run: Runner, host: FakeHost) -> None:
    config = {"delivery": {"destinations": [{"name": "baseline.written", "url": "https://x/hidden", "token": "t0ken"}]}}
    result = run(config=config)
    assert "hidden" not in run.output.replace("(hidden)", "")
    assert "t0ken" not in run.output
    assert result["findings"][0]["rule"] == "baseline.written", "the name of a destination is not a secret"


@pytest.mark.parametrize(("kind", "count"), [("opsgenie", 1), ("jsm", 0)])
def test_notes_that_opsgenie_ends(run, kind, count):
    result = run(config={"delivery": {"destinations": [{"name": "pager", "type": kind, "token": "t0ken"}]}})
    assert sum("pager" in one["text"] and "jsm" in one["text"] for one in result.get("remarks", ())) == count


def test_does_not_log_secrets_on_the_host(run: Runner, monkeypatch: pytest.MonkeyPatch, host: FakeHost) -> None:
    log_calls: list[Any] = []
    monkeypatch.setattr(AnsibleModule, "log", lambda _module, msg, log_args=None: log_calls.append((msg, log_args)))
    run(config={"delivery": {"destinations": [{"name": "x", "url": "https://x/hidden"}]}})
    assert log_calls
    assert "https://x/hidden" not in str(log_calls)
    assert SECRET not in str(log_calls)


def test_reports_a_failed_run_of_the_service(run: Runner, host: FakeHost) -> None:
    host.problem = "The disk is full."
    result = run.fails()
    assert result["error_type"] == "ServiceError"
    assert "The disk is full." in result["msg"]
    assert f"systemctl start {SERVICE}" in result["msg"]


def test_refuses_a_missing_python_interpreter(run: Runner, host: FakeHost) -> None:
    before = host.tree()
    assert "/no/python is not a working Python 3.9" in run.fails(interpreter="/no/python")["msg"]
    assert host.tree() == before


def test_a_purge_removes_the_state_of_an_earlier_release(run, host):
    host.file(CONFIG["state_directory"]).mkdir(parents=True)
    host.file(f"{CONFIG['state_directory']}/memory.json").touch()
    run.check_and_apply_twice(state="absent", purge=True)
    assert host.tree() == {}
