# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The agent for pods runs, and fits into ConfigMaps that `kubectl apply` accepts."""

from __future__ import annotations

import base64
import io
import json
import os
import subprocess
import sys
import zipfile
import zlib
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.agent import zipapp
from lab import archives

pytestmark = pytest.mark.slow

ANNOTATION_LIMIT = 262_144


@pytest.fixture(scope="module")
def agent(tmp_path_factory):
    directory = tmp_path_factory.mktemp("agent")
    for name, content in {"custodes": zipapp.POD_LAUNCHER.encode(), **zipapp.build_for_pod()}.items():
        (directory / name).write_bytes(content)
    return directory / "custodes"


def test_has_the_sources_of_the_agent_for_hosts_in_parts_that_each_fit_the_annotation(agent):
    parts = [path.read_bytes() for path in sorted(agent.parent.glob("part-*"))]
    assert max(len(base64.b64encode(part)) for part in parts) < ANNOTATION_LIMIT - 4096
    archive = zipfile.ZipFile(io.BytesIO(zlib.decompress(b"".join(parts))))
    sources = {name.removeprefix("custodes/"): archive.read(name) for name in archive.namelist()}
    assert sources == zipapp.collect_sources()


def test_runs_the_snapshot_command_and_leaves_no_file(agent: Path, tmp_path: Path) -> None:
    config = tmp_path / "snapshot.json"
    config.write_text(json.dumps({"unknown": 1}))
    command = [sys.executable, "-I", str(agent), "snapshot", "--check-config", "--config", str(config)]
    result = subprocess.run(command, env={"TMPDIR": str(tmp_path)}, capture_output=True, text=True, check=False)
    assert result.returncode == 2
    assert result.stderr.startswith(f"custodes snapshot: {config}: Unknown configuration option 'unknown'.")
    assert set(tmp_path.iterdir()) == {config}


@pytest.mark.parametrize("action", ["list", "fetch"])
def test_uses_stored_snapshots(agent, tmp_path, action):
    (store := tmp_path / "store").mkdir()
    (store / "raft.snap").write_bytes(archives.archive())
    command = [sys.executable, "-I", str(agent), "snapshot", action, "--store", str(store)]
    assert "raft.snap" in subprocess.check_output(command, cwd=tmp_path, text=True)


def test_imports_the_libraries_from_their_parts(agent, tmp_path):
    parts = zipapp.pack_in_parts({"argparse.py": b"raise SystemExit(42)", "data": os.urandom(400_000)})
    for name, part in parts.items():
        (tmp_path / name).write_bytes(part)
    environment = {"CUSTODES_LIBRARIES": str(tmp_path)}
    assert subprocess.run([sys.executable, "-I", agent], env=environment, check=False).returncode == 42
