# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that the roles accept the settings and keep the files of earlier releases."""

from __future__ import annotations

import json
import os
import subprocess
import zipfile

import pytest
from lab.playbook import Playbook

as_root = pytest.mark.skipif(os.geteuid() != 0, reason="the tasks require files that belong to root")


def run_role(tmp_path, role, tasks_from, variables, *more_tasks):
    include = {"name": f"custodes.security_dr.{role}", "tasks_from": tasks_from}
    tasks = [{"ansible.builtin.import_role": include}, *more_tasks]
    play = tmp_path / "play.yml"
    play.write_text(json.dumps([{"hosts": "localhost", "gather_facts": False, "tasks": tasks}]))
    finished = Playbook(variables, tmp_path / "run", None, str(play)).run()
    assert finished.rc == 0, finished.output


@as_root
def test_the_snapshot_agent_installs_a_list_of_requirements(tmp_path):
    wheels, home = tmp_path / "wheels", tmp_path / "home"
    wheels.mkdir()
    for name in ("one", "two"):
        with zipfile.ZipFile(wheels / f"{name}-1.0-py3-none-any.whl", "w") as wheel:
            wheel.writestr(f"{name}.py", "")
            wheel.writestr(f"{name}-1.0.dist-info/METADATA", f"Metadata-Version: 2.1\nName: {name}\nVersion: 1.0\n")
            wheel.writestr(f"{name}-1.0.dist-info/WHEEL", "Wheel-Version: 1.0\nRoot-Is-Purelib: true\n")
            wheel.writestr(f"{name}-1.0.dist-info/RECORD", "")
    variables = {
        "vault_snapshot_requirements": ["one>=1,<2", "two"],
        "vault_snapshot_wheels": str(wheels),
        "__vault_snapshot_home": str(home),
        "__vault_snapshot_packages": {},
    }
    run_role(tmp_path, "vault_snapshot", "python", variables)
    assert subprocess.run([home / "venv/bin/python", "-c", "import one, two"], check=False).returncode == 0
