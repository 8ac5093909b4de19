# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that the roles accept the settings and keep the files of earlier releases."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import zipfile

import pytest
import yaml
from lab.playbook import ROOT, Playbook

as_root = pytest.mark.skipif(os.geteuid() != 0, reason="the tasks require files that belong to root")


def run_role(tmp_path, role, tasks_from, variables, *more_tasks):
    include = {"name": f"custodes.security_dr.{role}", "tasks_from": tasks_from}
    tasks = [{"ansible.builtin.import_role": include}, *more_tasks]
    play = tmp_path / "play.yml"
    play.write_text(json.dumps([{"hosts": "localhost", "gather_facts": False, "tasks": tasks}]))
    finished = Playbook(variables, tmp_path / "run", None, str(play)).run()
    assert finished.rc == 0, finished.output


@pytest.mark.extra
def test_fluent_bit_keeps_the_defaults_of_an_earlier_manifest(tmp_path):
    manifest = tmp_path / "manifest.yml"
    shutil.copy(ROOT / "tests/released/fec4a4d/fluent_bit/manifest.txt", manifest)
    variables = {
        "fluent_bit_manifest": str(manifest),
        "fluent_bit_primary": {"type": "loki", "host": "127.0.0.1", "port": 1},
        "fluent_bit_secondary": {"type": "loki", "host": "127.0.0.2", "port": 1, "bound_bytes": 6 * 10**9},
    }
    run_role(tmp_path, "fluent_bit", "main", variables)
    outputs = yaml.safe_load(yaml.safe_load(manifest.read_text())["data"]["fluent-bit.yaml"])["pipeline"]["outputs"]
    assert [int(output["storage.total_limit_size"]) // 10**9 for output in outputs] == [5, 6, 5]
    assert outputs[2]["path"] == "/var/log/fluent-bit-buffer"


@pytest.mark.extra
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
