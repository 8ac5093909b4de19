# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check with a real Prometheus that the spelling of a rule file's path does not matter."""

from __future__ import annotations

from pathlib import Path

from integration.run_ansible import Ansible, task
from lab.prometheus import Prometheus


def test_rules_directory_may_end_with_a_slash(ansible: Ansible, tmp_path: Path) -> None:
    (tmp_path / "a.yml").write_text("groups:\n- name: a\n  rules:\n  - alert: A\n    expr: vector(1)\n")
    server = Prometheus(tmp_path / "prometheus")
    server.configure({}, [tmp_path / "*.yml"])
    server.start()
    try:
        options = {"url": server.url, "method": "http", "rules": [f"{tmp_path}//a.yml"]}
        (result,) = ansible.run([task("prometheus_reload", **options)])
    finally:
        server.stop()
    assert not result.get("failed"), result["msg"]
