# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The agent for pods runs, and fits into a ConfigMap that `kubectl apply` accepts."""

from __future__ import annotations

import ast
import base64
import json
import os
import subprocess
import sys
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.agent import zipapp
from lab import archives

pytestmark = pytest.mark.slow

ANNOTATION_LIMIT = 262_144
ROOM_FOR_CONFIGURATION = 49_152


@pytest.fixture(scope="module")
def content() -> bytes:
    return zipapp.build_for_pod(sys.executable)


def test_fits_into_the_annotation_of_kubectl_apply(content: bytes) -> None:
    assert len(base64.b64encode(content)) < ANNOTATION_LIMIT - ROOM_FOR_CONFIGURATION


def has_effect(statement: ast.stmt) -> bool:
    is_docstring = isinstance(statement, ast.Expr) and isinstance(statement.value, ast.Constant)
    return not is_docstring and not isinstance(statement, ast.Pass)


def describe_program(code: bytes) -> tuple[str, list[int]]:
    """Return the syntax tree without docstrings and the types of functions, and the line of each statement."""
    tree = ast.parse(code)
    for node in ast.walk(tree):
        if isinstance(getattr(node, "body", None), list):
            node.body = list(filter(has_effect, node.body))
        if isinstance(node, ast.arg):
            node.annotation = None
        elif isinstance(node, ast.FunctionDef):
            node.returns = None
    return ast.dump(tree), [node.lineno for node in ast.walk(tree) if isinstance(node, ast.stmt)]


def test_minified_code_is_the_same_program_on_the_same_lines() -> None:
    sources = zipapp.collect_sources(entry=zipapp.pod)
    sources["indented text"] = b'if True:\n    text = """\n        kept  # too\n    """  # dropped\n'
    sources["protocol"] = b"class Source:\n    def find(self): ...\n"
    for path, code in sources.items():
        assert describe_program(zipapp._minify(code)) == describe_program(code), path


def test_runs_the_snapshot_command_and_leaves_no_file(content: bytes, tmp_path: Path) -> None:
    agent, config = tmp_path / "custodes", tmp_path / "snapshot.json"
    agent.write_bytes(content)
    config.write_text(json.dumps({"unknown": 1}))
    command = [sys.executable, "-I", str(agent), "snapshot", "--check-config", "--config", str(config)]
    result = subprocess.run(command, env={"TMPDIR": str(tmp_path)}, capture_output=True, text=True, check=False)
    assert result.returncode == 2
    assert result.stderr.startswith(f"custodes snapshot: {config}: Unknown configuration option 'unknown'.")
    assert set(tmp_path.iterdir()) == {agent, config}


@pytest.mark.parametrize("action", ["list", "fetch"])
def test_uses_snapshots_without_the_code_of_the_archive(content, tmp_path, action):
    (agent := tmp_path / "custodes").write_bytes(content)
    (store := tmp_path / "store").mkdir()
    (store / "raft.snap").write_bytes(archives.archive())
    command = [sys.executable, "-I", str(agent), "snapshot", action, "--store", str(store)]
    assert "raft.snap" in subprocess.check_output(command, cwd=tmp_path, text=True)


def test_refuses_to_write_a_kit(content, tmp_path):
    (agent := tmp_path / "custodes").write_bytes(content)
    config = {
        "vault": {"url": "https://127.0.0.1:9"},
        "destinations": [str(tmp_path)],
        "state_directory": str(tmp_path),
    }
    (file := tmp_path / "snapshot.json").write_text(json.dumps(config))
    command = [sys.executable, "-I", str(agent), "snapshot", "--recovery-kit", "kit", "--config", str(file)]
    result = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert (result.returncode, "Run protect_vault" in result.stderr) == (2, True), result.stderr


def test_imports_the_libraries_from_parts_that_each_fit_the_annotation(content, tmp_path):
    (agent := tmp_path / "custodes").write_bytes(content)
    parts = zipapp.pack_pod_libraries({"argparse.py": b"raise SystemExit(42)", "data": os.urandom(400_000)})
    for name, part in parts.items():
        assert len(base64.b64encode(part)) < ANNOTATION_LIMIT - 4096
        (tmp_path / name).write_bytes(part)
    environment = {"CUSTODES_LIBRARIES": str(tmp_path)}
    assert subprocess.run([sys.executable, "-I", agent], env=environment, check=False).returncode == 42
