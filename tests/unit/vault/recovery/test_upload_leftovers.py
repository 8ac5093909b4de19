# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that the run after a kill frees the room of the uploaded snapshot before it plans again."""

import os
import subprocess
from pathlib import Path
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.plugin_utils.hosts import uploads
from ansible_collections.custodes.security_dr.plugins.plugin_utils.recovery.requests import HostSettings, perform


class LocalConnection:
    become = None

    def exec_command(self, command, sudoable):
        finished = subprocess.run(["sh", "-c", command], capture_output=True, check=False)
        return finished.returncode, finished.stdout, finished.stderr

    def put_file(self, source, dest):
        Path(dest).write_text(source)


def test_the_inspection_of_written_data_removes_only_abandoned_uploads_of_its_host(tmp_path, monkeypatch):
    monkeypatch.setattr(uploads, "UPLOAD_DIRECTORY", str(tmp_path))
    connection = LocalConnection()
    task = SimpleNamespace(connection=connection, host="one", check_mode=False, call=lambda _name, _arguments: {})
    with subprocess.Popen(["true"]) as killed:
        killed.wait()
    other_controller = f"{uploads._get_prefix('one')}.other-{killed.pid}"
    directories = {
        "killed": Path(f"{uploads._get_own_prefix('one')}{killed.pid}.a"),
        "other host": Path(f"{uploads._get_own_prefix('two')}{killed.pid}.a"),
        "other controller": Path(f"{other_controller}.a"),
        "other controller, long ago": Path(f"{other_controller}.b"),
    }

    with uploads.uploaded(connection, "one", {"snapshot": "data"}) as running:
        for directory in directories.values():
            directory.mkdir()
        os.utime(directories["other controller, long ago"], (0, 0))
        perform(task, "inspect_data", HostSettings(lock_path=""), {"path": "/data"})

        assert Path(running["snapshot"]).exists()
    assert [name for name, path in directories.items() if path.exists()] == ["other host", "other controller"]


def test_two_runs_on_one_host_keep_their_uploads(tmp_path, monkeypatch):
    monkeypatch.setattr(uploads, "UPLOAD_DIRECTORY", str(tmp_path))
    connection, files = LocalConnection(), {"snapshot": "data"}
    with uploads.uploaded(connection, "one", files) as first, uploads.uploaded(connection, "one", files) as second:
        assert [Path(paths["snapshot"]).exists() for paths in (first, second)] == [True, True]


@pytest.mark.parametrize(("user", "is_shared"), [("vault", True), ("root", False), ("admin", False)])
def test_only_another_ordinary_user_is_given_access(tmp_path, monkeypatch, user, is_shared):
    """setfacl is simulated."""
    monkeypatch.setattr(uploads, "UPLOAD_DIRECTORY", str(tmp_path))
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    (tmp_path / "setfacl").write_text('#!/bin/sh\necho "$3" > "$4/acl"')
    (tmp_path / "setfacl").chmod(0o755)
    connection = LocalConnection()
    connection.become = SimpleNamespace(get_option={"become_user": user}.get)
    connection.get_options = lambda: {"remote_user": "admin"}
    with uploads.uploaded(connection, "one", {"snapshot": "data"}) as paths:
        entries = [file.read_text() for file in Path(paths["snapshot"]).parent.glob("acl")]
    assert entries == ["u:vault:rX\n"] * is_shared
