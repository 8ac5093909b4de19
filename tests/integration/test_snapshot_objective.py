# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the tasks of the role vault_snapshot that follow vault_rpo, on the controller."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest
import yaml
from tools.checkout import ROOT


@pytest.mark.parametrize("overridden", [False, True], ids=["vault_store", "vault_snapshot_destinations"])
def test_cronjob_follows_the_objective_and_keeps_what_is_installed(tmp_path: Path, overridden: bool) -> None:
    old = {"url": "s3://backups/old", "retention": {"max_age_days": 400, "min_count": 7}}
    manifest = tmp_path / "cronjob.yml"
    config = {"data": {"snapshot.json": json.dumps({"destinations": [old]})}}
    manifest.write_text(
        yaml.safe_dump_all([config, {"spec": {"jobTemplate": {"spec": {"activeDeadlineSeconds": 99999}}}}])
    )
    role = {"name": "custodes.security_dr.vault_snapshot", "tasks_from": "kubernetes.yml", "public": True}
    tasks = [{"include_role": role}] * 2
    variables = {
        "ansible_python_interpreter": sys.executable,
        "vault_rpo": "30m",
        "vault_api_addr": "https://vault.example.com:8200",
        "vault_snapshot_only_on_leader": False,
        "vault_store": [old["url"], "s3://backups/new"],
        "vault_snapshot_kubernetes_manifest": str(manifest),
        "vault_snapshot_kubernetes_image": "python",
    }
    if overridden:
        variables |= {"vault_snapshot_destinations": variables["vault_store"], "vault_store": "s3://backups/other"}
    play = {"hosts": "localhost", "gather_facts": False, "vars": variables, "tasks": tasks}
    (tmp_path / "play.yml").write_text(json.dumps([play]))
    result = subprocess.run(
        [Path(sys.executable).with_name("ansible-playbook"), "play.yml"],
        cwd=tmp_path,
        env={**os.environ, "ANSIBLE_COLLECTIONS_PATH": str(ROOT / ".venv/collections")},
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        check=False,
    )
    assert result.returncode == 0, result.stdout + result.stderr
    assert "changed=1 " in result.stdout, "the second run of the role has changed the manifest"
    spec = list(yaml.safe_load_all(manifest.read_text()))[-1]["spec"]
    assert (spec["schedule"], spec["timeZone"]) == ("*/15 * * * *", "Etc/UTC")
    assert spec["jobTemplate"]["spec"]["activeDeadlineSeconds"] == 99999
    config = json.loads(list(yaml.safe_load_all(manifest.read_text()))[-2]["data"]["snapshot.json"])
    assert (config["rpo"], config["read_back_every"]) == (1800, 96)
    assert config["destinations"][0]["retention"] == old["retention"]
    assert config["destinations"][1]["retention"]["hourly"] == 72
