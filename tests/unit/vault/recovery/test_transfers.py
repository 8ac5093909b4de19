# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The bytes of a transfer. The connection is simulated: it stops after 2 MiB until they are reported."""

import subprocess
from pathlib import Path
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base import activity
from ansible_collections.custodes.security_dr.plugins.plugin_utils.hosts import transfers
from lab.processes import wait_for

pytestmark = pytest.mark.slow


def test_an_upload_reports_how_far_another_process_has_read(tmp_path):
    def put_file(source, _dest):
        script = 'exec 3< "$0"; head -c 2097152 <&3 > /dev/null; cat'
        with subprocess.Popen(["sh", "-c", script, source], stdin=subprocess.PIPE):
            wait_for("the bytes", lambda: activity.describe() == "2 of 3 MiB to new-1")

    (tmp_path / "program").write_bytes(bytes(3 << 20))
    transfers.put(SimpleNamespace(put_file=put_file), "new-1", str(tmp_path / "program"), "copy")
    assert activity.describe() == ""


def test_a_download_reports_the_size_of_its_copy(tmp_path):
    def fetch_file(_source, dest):
        Path(dest).write_bytes(bytes(2 << 20))
        wait_for("the bytes", lambda: activity.describe() == "2 MiB from old-1")

    transfers.fetch(SimpleNamespace(fetch_file=fetch_file), "old-1", "snapshot", str(tmp_path / "copy"))
    assert activity.describe() == ""
