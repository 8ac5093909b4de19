# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A real second server tries a static key. systemd is SIMULATED. tests/rebuild/test_restart.py has other seals."""

import re
import shlex
import subprocess
from pathlib import Path
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.start import (
    check,
    on_disk,
    second_server,
    trial,
)
from lab.binaries import server


class Systemd:
    """Runs the command of the second server's unit."""

    def attempt(self, verb, _name):
        if verb == "start":
            unit = dict(re.findall(r"(?m)^(\w+)=(?:file:)?(.*)", Path(trial._UNIT_FILE).read_text()))
            with Path(unit["StandardOutput"]).open("w") as output:
                self.process = subprocess.Popen(shlex.split(unit["ExecStart"]), stdout=output, stderr=output)
        else:
            self.process.kill()
            self.process.wait()
        return SimpleNamespace(reason="")

    def read(self, _name):
        return SimpleNamespace(has_ended=self.process.poll() is not None, result="", active_state="")

    def lift_start_limit(self, _name):
        """No start has a limit here."""


@pytest.mark.openbao
def test_a_static_key_must_exist_and_decrypt_the_data(lab, tmp_path, monkeypatch):
    (key := tmp_path / "key").write_bytes(b"k" * 32)
    cluster = lab.cluster("start-static", nodes=1, start=False)
    cluster.configure(seal={"static": {"current_key_id": "one", "current_key": f"file://{key}"}})
    cluster.start()
    cluster.initialize(wait_voters=False)
    cluster.stop()
    command = f"{server().path} server -config={cluster.nodes[0].config_file}"
    (tmp_path / "vault.service").write_text(f"[Service]\nExecStart={command}\n")
    monkeypatch.setattr(on_disk, "UNIT_DIRECTORIES", (str(tmp_path),))
    monkeypatch.setattr(trial, "_UNIT_FILE", str(tmp_path / "second.service"))
    for module in (trial, second_server):
        monkeypatch.setattr(module, "DIRECTORY", str(tmp_path / "second"))
    start = on_disk.read_start("vault")
    entries = check._read_own_entries(start, None)

    assert "has unsealed" in trial.run_trial(Systemd(), start, entries, [], 120).evidence
    key.write_bytes(b"o" * 32)
    with pytest.raises(on_disk.StartError, match="message authentication failed"):
        trial.run_trial(Systemd(), start, entries, [], 120)
    key.unlink()
    with pytest.raises(on_disk.StartError, match="no such file"):
        trial.run_trial(Systemd(), start, entries, [], 120)
