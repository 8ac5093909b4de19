# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that the run after a kill frees the room of the uploaded snapshot before it plans again."""

import subprocess
from pathlib import Path
from types import SimpleNamespace

from ansible_collections.custodes.security_dr.plugins.plugin_utils.hosts import uploads
from ansible_collections.custodes.security_dr.plugins.plugin_utils.recovery.requests import HostSettings, perform


class LocalConnection:
    def exec_command(self, command, sudoable):
        finished = subprocess.run(["sh", "-c", command], capture_output=True, check=False)
        return finished.returncode, finished.stdout, finished.stderr

    def put_file(self, source, dest):
        Path(dest).write_text(source)


def test_the_inspection_of_written_data_removes_only_the_uploads_of_its_host(tmp_path, monkeypatch):
    monkeypatch.setattr(uploads, "UPLOAD_DIRECTORY", str(tmp_path))
    connection = LocalConnection()
    task = SimpleNamespace(connection=connection, host="one", check_mode=False, call=lambda _name, _arguments: {})
    files = {"snapshot": "data"}

    with uploads.uploaded(connection, "one", files) as own, uploads.uploaded(connection, "two", files) as other:
        perform(task, "inspect_data", HostSettings(lock_path=""), {"path": "/data"})

        assert [Path(paths["snapshot"]).exists() for paths in (own, other)] == [False, True]
