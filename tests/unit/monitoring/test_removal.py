# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""deploy_monitoring assesses only from a server that keeps its alerts. The assessment is simulated."""

from __future__ import annotations

import json
import re
import subprocess
import sys
from pathlib import Path

import pytest
import yaml

PLAYBOOK = Path(__file__).parents[3] / "playbooks/deploy_monitoring.yml"
ASSESSMENT = [{"ansible.builtin.debug": {"msg": "assessed on {{ inventory_hostname }}"}, "run_once": True}]


@pytest.mark.slow
@pytest.mark.parametrize(("removed", "expected"), [("", ["a"]), ("a", ["b"]), ("ab", [])])
def test_a_server_without_the_alerts_is_not_assessed(tmp_path: Path, removed: str, expected: list[str]) -> None:
    play = next(one for one in yaml.safe_load(PLAYBOOK.read_text()) if one["name"] == "Assess the monitoring")
    hosts = {name: {"monitoring_rules_state": "absent"} if name in removed else {} for name in "ab"}
    (tmp_path / "tasks").mkdir()
    (tmp_path / "tasks/assess_monitoring.yml").write_text(json.dumps(ASSESSMENT))
    (tmp_path / "hosts.json").write_text(json.dumps({"all": {"hosts": hosts}}))
    (tmp_path / "play.yml").write_text(json.dumps([{**play, "hosts": "all", "connection": "local"}]))
    command = [sys.executable, "-m", "ansible", "playbook", "-i", "hosts.json", "play.yml"]
    process = subprocess.run(
        command, cwd=tmp_path, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=True, timeout=120
    )
    assert re.findall(r"assessed on (\w)", process.stdout) == expected
