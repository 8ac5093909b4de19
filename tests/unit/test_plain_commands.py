# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run pytest and Molecule without make, in a copy of their files that has no .venv and no Git."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from lab.installation import ROOT

pytestmark = pytest.mark.slow


@pytest.fixture
def source(tmp_path):
    source = tmp_path / "source"
    for name in ("extensions", "molecule", "tests/lab"):
        shutil.copytree(ROOT / name, source / name)
    for name in ("galaxy.yml", "tests/conftest.py"):
        shutil.copy(ROOT / name, source / name)
    return source


@pytest.mark.parametrize("command", ["pytest", "molecule test -s host_detection"])
def test_a_missing_package_is_reported_with_the_installation_command(source, tmp_path, command):
    (source / "tests/requirements.txt").write_text("requests~=2.34\nabsent-library~=1.0\n")
    path = os.pathsep.join([str(Path(sys.executable).parent), os.defpath])
    environment = {"PATH": path, "HOME": str(tmp_path), "LC_ALL": "C.UTF-8", "COLUMNS": "1000"}

    result = subprocess.run(
        command.split(), cwd=source, env=environment, input="", capture_output=True, text=True, check=False
    )

    output = result.stdout + result.stderr
    assert result.returncode != 0
    assert "absent-library" in output
    assert "tests/requirements.lock" in output
    assert "Traceback" not in output
