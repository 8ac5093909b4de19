# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Hosts that are not Debian with its defaults. All of them are simulated."""

import os
import re
import shutil
from contextlib import nullcontext

import pytest
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.agent.snapshot import format_report
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.paths import set_up_directory
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ServiceError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host import programs
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.commands import Completed
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import OpenPoint
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.deployment.snapshot_service import (
    SnapshotService,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.agent.messages import OTHER_JOB
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.packages import install_bubblewrap
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server import config as server_config
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.node import find_program
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.configuration import Configuration
from tools.checkout import ROOT
from unit.fake_systemd import FakeSystemd
from unit.vault.protection.test_agent_settings import FACTS, VARIABLES, build_job, specify


def make_service(root, **state):
    run = FakeSystemd(**state)
    run.failures["systemctl start"] = "The job has failed."
    (root / "run/systemd/system").mkdir(parents=True, exist_ok=True)
    return SnapshotService(build_job(), run, str(root))


def test_the_plan_refuses_an_old_systemd_only_for_an_agent_with_secrets():
    old = {**FACTS, "systemd_version": 239}
    with pytest.raises(ServiceError, match=r"on a: it has systemd 239.*247"):
        specify(VARIABLES, old)
    specify({"vault_snapshot_vault": {"url": "https://a:8200", "auth_method": "aws_iam", "role_id": "r"}}, old)


def test_the_host_refuses_an_old_systemd(tmp_path):
    make_service(tmp_path, version=247).check()
    with pytest.raises(ServiceError, match="systemd 239"):
        make_service(tmp_path, version=239).check()


@pytest.mark.parametrize("state", ["active", "inactive"])
def test_a_failed_run_names_a_running_fapolicyd(tmp_path, state):
    with pytest.raises(ServiceError) as caught:
        make_service(tmp_path, units={"fapolicyd.service": {"ActiveState": state}})._start("custodes-snapshot.service")
    assert ("fapolicyd" in str(caught.value)) == (state == "active")


@pytest.mark.parametrize("point", ["Cannot prune.", f"{OTHER_JOB} It has failed."])
@pytest.mark.parametrize("result", ["success", "failed"])
def test_only_a_failed_snapshot_stops_the_installation(tmp_path, result, point):
    report = {"snapshot": None, "result": result, "duration": 1, "destinations": [], "skipped": None, "problem": None}
    journal = format_report({**report, "remarks": [OpenPoint(point).to_dict()]})
    service = make_service(tmp_path, journal=journal)
    with pytest.raises(ServiceError) if result == "failed" else nullcontext():
        service._start("custodes-snapshot.service")
    assert (OpenPoint(point) in service._remarks) == (result == "success" and OTHER_JOB not in point)


def test_a_program_is_found_outside_of_the_path_of_sudo(tmp_path, monkeypatch):
    (tmp_path / "vault").touch(0o755)
    monkeypatch.setenv("PATH", "/nonexistent")
    monkeypatch.setattr(programs, "_LOCAL_PATH", str(tmp_path))
    assert find_program("vault") == str(tmp_path / "vault")


@pytest.mark.parametrize("last_status", [0, 100])
def test_apt_updates_its_lists_and_suspends_needrestart(monkeypatch, last_status):
    calls, statuses = [], [100, 0, last_status]

    def run(command, environment):
        calls.append((command[1], environment.get("NEEDRESTART_SUSPEND")))
        return Completed(statuses.pop(0), "", "E: Unable to locate")

    monkeypatch.setattr(shutil, "which", lambda name: name == "apt-get")
    changes, warnings = install_bubblewrap(run)
    assert calls == [("install", "1"), ("update", "1"), ("install", "1")]
    assert ("Unable to locate" in str(warnings)) == bool(last_status) != bool(changes)


def iter_installations(tasks):
    for task in tasks:
        for key, value in task.items():
            if key in ("block", "rescue", "always", "tasks"):
                yield from iter_installations(value)
            elif key in ("ansible.builtin.apt", "ansible.builtin.package") and set(value) != {"update_cache"}:
                yield task


def test_every_task_that_installs_a_package_suspends_needrestart():
    texts = [path.read_text() for folder in ("roles", "playbooks") for path in (ROOT / folder).rglob("*.yml")]
    files = [yaml.safe_load(text) for text in texts if re.search(r"builtin\.(apt|package):", text)]
    tasks = [task for file in files for task in iter_installations(file)]
    assert tasks
    assert [task["name"] for task in tasks if "NEEDRESTART_SUSPEND" not in task.get("environment", ())] == []


def test_new_parents_are_open_with_a_strict_umask(tmp_path):
    previous = os.umask(0o077)
    try:
        set_up_directory(tmp_path / "a/b/c", 0o750)
    finally:
        os.umask(previous)
    modes = [(tmp_path / name).stat().st_mode & 0o777 for name in (".", "a", "a/b", "a/b/c")]
    assert modes == [0o700, 0o755, 0o755, 0o750]


@pytest.mark.parametrize(
    ("join", "expected"),
    [
        ('retry_join { leader_api_addr = "a" } retry_join { auto_join = "provider=aws" }', True),
        (r'retry_join = "[{\"auto_join\": \"provider=aws\"}]"', True),
        ('retry_join { auto_join = "" auto_join_scheme = "https" }', False),
        ("", False),
    ],
)
def test_auto_join_is_recognized(join, expected):
    assert Configuration.parse(f"storage raft {{ {join} }}").has_auto_join is expected


def test_the_kms_is_checked_in_the_domain_of_its_region():
    config = Configuration.parse('seal awskms { region = "cn-north-1" }')
    assert server_config.summarize(config, {}, "awskms").kms_url == "https://kms.cn-north-1.amazonaws.com.cn"
