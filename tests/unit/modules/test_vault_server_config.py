# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write the configuration of a server on a simulated host."""

from __future__ import annotations

import grp
import os
import pwd
from pathlib import Path
from typing import Any

import pytest
from ansible.module_utils.basic import AnsibleModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server import files as server_files
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.start.check import Outcome
from unit.modules.runner import Runner

SECRET, KEY = "s3cret-of-the-seal", "s3cret-key-of-the-server"


@pytest.fixture
def outcomes():
    """Return the outcomes of the simulated second server. The last entry is used."""
    return [Outcome("passed", "")]


@pytest.fixture
def run(
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
    outcomes,
) -> Runner:
    monkeypatch.setattr(AnsibleModule, "run_command", lambda _module, _command, **_options: (0, "", ""))
    monkeypatch.setattr(server_files, "check_start", lambda *_arguments: outcomes[-1])
    owner = (os.geteuid(), os.getegid())
    monkeypatch.setattr(server_files.ServerFiles.__init__, "__defaults__", (owner,))
    # The server's group has the name of its user, but a developer's group may have any name.
    monkeypatch.setattr(grp, "getgrnam", lambda _name: grp.getgrgid(owner[1]))
    (tmp_path / "vault").touch()
    return Runner(
        capsys,
        "vault.node.role_tasks.configure",
        program=str(tmp_path / "vault"),
        user=pwd.getpwuid(owner[0]).pw_name,
        config_file=str(tmp_path / "etc/vault.hcl"),
        config="ui = false\n",
        validation_config="ui = false\n",
        environment_file=str(tmp_path / "etc/vault.env"),
        environment_content=f"SECRET={SECRET}\n",
        unit_file=str(tmp_path / "vault.service"),
        unit="[Unit]\n",
        certificates=[
            {"name": "server.key", "path": str(tmp_path / "etc/server.key"), "content": KEY},
            {"name": "ca.pem", "path": str(tmp_path / "etc/ca.pem"), "content": ""},
        ],
        directories=[{"path": str(tmp_path / "etc"), "mode": "0755"}],
        started_file=str(tmp_path / "started"),
    )


def test_check_mode_predicts_the_changes(run: Runner, tmp_path: Path) -> None:
    predicted, applied, _again, last = run.check_and_apply_twice()
    assert predicted["changed_paths"] == applied["changed_paths"]
    assert predicted["diff"] == applied["diff"]
    assert last["changed_paths"] == []
    assert not (tmp_path / "etc/ca.pem").exists(), "its content is empty"
    assert (SECRET in run.output, KEY in run.output) == (False, False)


def test_does_not_write_a_configuration_that_vault_refuses(run: Runner, outcomes) -> None:
    outcomes.append(Outcome("failed", "no such key.", has_failed=True))
    for check in (True, False):
        result = run.fails(check=check)
        assert "no such key. The current configuration was not touched." in result["msg"]
        assert result["error_type"] == "VaultConfigError"


def test_check_mode_works_before_the_user_exists(run: Runner) -> None:
    assert run(check=True, user="no-such-user")["changed"] is True
    assert "The user no-such-user or the group no-such-user does not exist" in run.fails(user="no-such-user")["msg"]


def test_reports_changes_since_the_start_of_vault(run: Runner, tmp_path: Path) -> None:
    result: dict[str, Any] = run()
    assert result["newer_than_start"] is True
    (tmp_path / "started").touch()
    os.utime(tmp_path / "started", (2**31, 2**31))
    assert run()["newer_than_start"] is False
