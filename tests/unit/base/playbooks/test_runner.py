# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the questions and the lasting places under ansible-runner. Its variable and the mounts are simulated."""

import os
import re
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.playbooks import runner
from ansible_collections.custodes.security_dr.plugins.plugin_utils.terminal import prompts

ROOT = Path(__file__).parents[4]
ARTIFACTS = "/runner/artifacts/7"


@pytest.mark.parametrize(
    ("artifacts", "switch", "answer"),
    [("", "", "typed"), (ARTIFACTS, "", None), ("", "false", None), (ARTIFACTS, "true", "typed")],
)
def test_only_an_operator_is_asked(monkeypatch, artifacts, switch, answer):
    monkeypatch.setenv("AWX_ISOLATED_DATA_DIR", artifacts)
    monkeypatch.setenv("CUSTODES_PROMPTS", switch)
    monkeypatch.setattr(prompts.Display, "prompt_until", lambda *_arguments, **_options: b"typed")
    assert prompts.ask("Question", False) == answer


def test_one_file_asks_all_questions():
    patterns = ("playbooks/**/*.yml", "roles/**/*.yml", "plugins/**/*.py")
    files = [file for pattern in patterns for file in ROOT.glob(pattern)]
    asks = re.compile(r"builtin\.pause:|vars_prompt:|prompt_until")
    assert [file.name for file in files if asks.search(file.read_text())] == ["prompts.py"]


@pytest.mark.parametrize(
    ("path", "is_lost"),
    [
        ("vault-kit", True),
        ("/runner/project/kit", True),
        ("/kits/../runner/kit", True),
        ("/not-mounted/kit", True),
        ("/kits/prod", False),
        ("/runner/kits/prod", False),
    ],
)
def test_in_a_container_only_a_volume_lasts(monkeypatch, path, is_lost):
    monkeypatch.setattr(os.path, "ismount", lambda one: str(one) in ("/", "/runner", "/kits", "/runner/kits"))
    assert not runner.explain_loss(Path(path))
    monkeypatch.setenv("AWX_ISOLATED_DATA_DIR", ARTIFACTS)
    assert bool(runner.explain_loss(Path(path))) == is_lost


def test_without_a_container_only_the_directory_of_the_job_is_lost(monkeypatch, tmp_path):
    (tmp_path / "job/project").mkdir(parents=True)
    (tmp_path / "link").symlink_to("job")
    monkeypatch.setenv("AWX_ISOLATED_DATA_DIR", f"{tmp_path}/job/artifacts/7")
    assert runner.explain_loss(tmp_path / "link/kit")
    assert not runner.explain_loss(tmp_path / "kit")
    monkeypatch.setenv("AWX_ISOLATED_DATA_DIR", f"{tmp_path}/artifacts-elsewhere/7")
    assert not runner.explain_loss(tmp_path / "kit")
