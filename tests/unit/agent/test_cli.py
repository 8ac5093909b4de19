# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The command line: its output, and the exit codes for systemd and scripts."""

from __future__ import annotations

import io
import json
import os
import re
import signal
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.agent import cli
from ansible_collections.custodes.security_dr.plugins.module_utils.report.journal import parse_remarks
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Note, OpenPoint
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup import job
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.job import Report

SNAPSHOT = {"name": "prod-20261124T020000Z.snap", "size": 4096, "index": 77, "key_counts": {"logical": 5, "sys": 3}}


def make_upload(label: str, **overrides: Any) -> dict[str, Any]:
    defaults = {
        "verified": True,
        "verification_method": "checksum",
        "problem": None,
        "kept": 7,
        "pruned": ["old"],
        "prune_problem": None,
    }
    return {"label": label, "required": True, **defaults, **overrides}


class Agent:
    """Run the command line with a test configuration. `received_configs` holds the arguments passed to the job."""

    def __init__(self, directory: Path) -> None:
        self.file = directory / "snapshot.json"
        self.received_configs: list[dict[str, Any]] = []
        self.report = Report("success", "2026-11-24T02:00:00+00:00")
        self.write(
            vault={"url": "https://vault-1:8200"},
            destinations=[{"type": "filesystem", "path": str(directory / "backups")}],
            state_directory=str(directory / "state"),
        )

    def write(self, **config: Any) -> None:
        self.file.write_text(json.dumps(config))

    def __call__(self, *options: str) -> tuple[int, str, str]:
        out, err = io.StringIO(), io.StringIO()
        code = cli.main(["snapshot", "--config", str(self.file), *options], {}, out, err)
        return code, out.getvalue(), err.getvalue()


@pytest.fixture
def agent(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Agent:
    agent = Agent(tmp_path)

    def run(config: dict[str, Any], environ: dict[str, str], **_options: object) -> Report:
        agent.received_configs.append(config)
        return agent.report

    monkeypatch.setattr(job, "run_job", run)
    return agent


def test_success_is_printed_in_a_few_lines(agent: Agent) -> None:
    agent.report.snapshot, agent.report.duration = SNAPSHOT, 3.14
    agent.report.destinations = [
        make_upload("/var/backups/vault"),
        make_upload("s3://b/p", verified=False, kept=None, pruned=[]),
    ]
    agent.report.remarks = [Note("s3://b/p, which is optional, failed")]
    code, out, err = agent("--once")
    assert (code, err) == (0, "")
    headline, size, verified, failed, note = out.splitlines()
    assert "prod-20261124T020000Z.snap: success" in headline
    assert re.findall(r"\d+", size) == ["4096", "77", "8"]
    assert "/var/backups/vault: verified" in verified
    assert re.findall(r"\d+", verified) == ["7", "1"]
    assert "s3://b/p" in failed
    assert "verified" not in failed
    assert "None" not in failed
    assert parse_remarks(note) == agent.report.remarks


def test_open_point_fails_a_backup_that_has_stored_its_snapshot(agent: Agent) -> None:
    agent.report.remarks = [Note("Nothing is wrong."), OpenPoint("Cannot delete old snapshots.")]
    code, out, _err = agent("--once")
    assert (code, parse_remarks(out)) == (1, agent.report.remarks[::-1])
    result = json.loads(agent("--once", "--json")[1])
    assert (result["result"], result["ok"]) == ("success", False)
    assert [remark["kind"] for remark in result["remarks"]] == ["note", "open_point"]


@pytest.mark.parametrize(("result", "code"), [("success", 0), ("skipped", 0), ("failed", 1), ("flagged", 1)])
def test_exit_code_and_json_report(agent: Agent, result: str, code: int) -> None:
    agent.report.result = result
    agent.report.problem = "Vault is sealed."
    agent.report.skipped = "another node leads"
    assert agent("--once", "--json") == (code, json.dumps(agent.report.to_dict(), sort_keys=True) + "\n", "")
    _code, out, _err = agent("--once")
    assert "Vault is sealed." in out
    assert "another node leads" in out


def test_flagged_snapshot_is_accepted_only_on_request(agent: Agent) -> None:
    agent("--once")
    agent("--once", "--accept-flagged")
    assert [config.get("accept_flagged", False) for config in agent.received_configs] == [False, True]


def test_runs_as_the_owner_of_its_directory(agent: Agent, monkeypatch: pytest.MonkeyPatch) -> None:
    """As root, the agent would follow the owner's links and leave files that the next run cannot write."""
    calls: list[tuple[str, int]] = []
    target = f"{cli.__name__.rpartition('.')[0]}.snapshot.switch_to_directory_owner"
    monkeypatch.setattr(target, lambda directory: calls.append((directory, len(agent.received_configs))))
    agent("--once")
    assert calls == [(str(agent.file.with_name("state")), 0)]


def test_configuration_is_validated_without_a_run(agent: Agent) -> None:
    assert agent("--check-config") == (0, f"{agent.file} is valid.\n", "")
    agent.write(vault={"url": "https://vault-1:8200"}, destinations=[], state_directory="/x")
    code, out, err = agent("--check-config")
    assert (code, out) == (2, "")
    assert err.startswith(f"custodes snapshot: {agent.file}: The configuration has no destination")
    assert agent.received_configs == []


def test_python_without_hvac_is_reported(agent: Agent, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(
        f"{cli.__name__.rpartition('.agent.')[0]}.vault_api.client.HVAC_IMPORT_ERROR", ImportError("hvac")
    )
    code, _out, err = agent("--once")
    assert code == 2
    assert "Install hvac, boto3 and requests for this interpreter" in err


@pytest.mark.parametrize("argv", [[], ["snapshot"], ["snapshot", "--once", "--check-config"], ["unknown"]])
def test_usage_errors(argv: list[str]) -> None:
    with pytest.raises(SystemExit) as caught:
        cli.main(argv, {})
    assert caught.value.code == 2


def test_sigterm_ends_the_run_with_an_exception(agent: Agent, monkeypatch: pytest.MonkeyPatch) -> None:
    """SIGTERM must raise an exception, so that `run_job` can record it."""
    monkeypatch.setattr(job, "run_job", lambda *_args, **_options: os.kill(os.getpid(), signal.SIGTERM))
    before = signal.getsignal(signal.SIGTERM)
    try:
        with pytest.raises(SystemExit, match="stopped by SIGTERM"):
            agent("--once")
    finally:
        signal.signal(signal.SIGTERM, before)
