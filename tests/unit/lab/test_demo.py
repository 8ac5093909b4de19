# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that a failed demo or drill shows its own page instead of a stale one, and explains how to keep the logs."""

from __future__ import annotations

from pathlib import Path
from types import SimpleNamespace
from typing import Any

import demo
import drill
import pytest
from lab import LabError
from lab.binaries import Server
from lab.seed import AppRole, Seed

LOGIN = AppRole("role", "secret")
OLD_SERVER = Server("Vault", "1.12.3", Path("/opt/vault"))


@pytest.fixture(params=[demo, drill], ids=["demo", "drill"])
def program(request: pytest.FixtureRequest, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Any:
    """Return the demo or the drill, with an old Vault version and the HTML page of an earlier run."""
    module = request.param
    page_attribute = "PAGE" if module is demo else "REPORT"
    monkeypatch.setattr(module, "ROOT", tmp_path)
    monkeypatch.setattr(module, "OUTPUT", tmp_path / "build")
    monkeypatch.setattr(module, page_attribute, tmp_path / "build" / getattr(module, page_attribute).name)
    monkeypatch.setattr(module, "server", lambda **_options: OLD_SERVER)
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    monkeypatch.delenv("LAB_KEEP", raising=False)
    page = getattr(module, page_attribute)
    page.parent.mkdir()
    page.write_text("earlier")
    return SimpleNamespace(module=module, name=module.__name__, page=page)


def fail_playbook(program: Any, monkeypatch: pytest.MonkeyPatch, text: str) -> None:
    """Make the program's last playbook fail. If text is given, the playbook first writes a page with that text."""

    def play(_progress: Any, playbook: Any) -> None:
        if text:
            playbook.mkdir(exist_ok=True)
            for name in ("recovery-1.json", "recovery-1.html", "report.html"):
                (playbook / name).write_text(text)
        raise LabError("The play ended with status 2")

    def make_drill_lab(lab: Any) -> Any:
        directory = lab.directory / "records"
        return SimpleNamespace(left_out=[], records=directory, playbook=lambda: directory, stop=lambda: None)

    monkeypatch.setattr(f"{program.name}.Progress.play", play)
    monkeypatch.setattr(drill, "DrillLab", make_drill_lab)
    monkeypatch.setattr(demo, "Playbook", lambda _variables, directory, *_rest: directory)
    seed, store = Seed(LOGIN, LOGIN, {}), {"bucket": "b", "prefix": "p"}
    monkeypatch.setattr(
        demo, "demo", lambda lab, progress: demo.recover(lab, progress, lab.directory / "inventory", seed, store)
    )


def test_shows_the_page_of_the_failed_run(
    program: Any, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    fail_playbook(program, monkeypatch, "failed")
    assert program.module.main([]) == 1
    assert program.page.read_text() == "failed"
    captured = capsys.readouterr()
    assert f"This {program.name} runs Vault 1.12.3: /opt/vault, a version that was not tested here" in captured.out
    assert (
        f"The servers' logs were removed. To keep those of another run: LAB_KEEP=1 make {program.name}" in captured.err
    )
    assert f"is build/{program.page.name}: open it in a browser" in captured.err


def test_removes_the_old_page_if_the_failed_run_has_none(
    program: Any, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    fail_playbook(program, monkeypatch, "")
    monkeypatch.setenv("LAB_KEEP", "1")
    assert program.module.main([]) == 1
    assert not program.page.exists()
    captured = capsys.readouterr()
    assert "open it in a browser" not in captured.err
    (log_directory,) = program.page.parents[1].glob("custodes-lab-*")
    assert f"The servers' logs are in {log_directory}." in captured.err


@pytest.mark.parametrize("program", [drill], indirect=True)
@pytest.mark.parametrize("loki_bin", ["", "/opt/loki"])
def test_the_drill_says_whether_loki_is_simulated(program, loki_bin, monkeypatch, capsys):
    fail_playbook(program, monkeypatch, "")
    monkeypatch.setenv("LOKI_BIN", loki_bin)
    drill.main([])
    output = capsys.readouterr().out
    assert ("simulated" in output, "/opt/loki" in output) == (not loki_bin, bool(loki_bin))
