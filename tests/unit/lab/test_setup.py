# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test setup.sh, the test layers, and the check of the user's machine before the test hosts start."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import layers
import pytest
from lab import LabError, hosts

ROOT = Path(__file__).resolve().parents[3]
# Simulates Python for setup.sh, and logs the commands of pip, uv and ansible.
PYTHON = """#!/bin/sh
venv=@ROOT@/.venv
case "$*" in
    "-m venv "*)
        mkdir -p "$venv/bin" "$venv/lib"
        for name in python uv ansible; do cp "$0" "$venv/bin/$name"; done ;;
    -V*) echo Python 3.13.0 ;;
    "-c "*hashlib*) sha256sum ;;
    "-c "*WHEEL_PKG_DIR*) echo pip.whl ;;
    "-c "*purelib*) echo "$venv/lib" ;;
    "-c "*) echo "$0" ;;
    *) echo "${0##*/} $* LC_ALL=$LC_ALL $PIP_PREFIX $UV_LINK_MODE" >>@ROOT@/log ;;
esac
"""


def test_setup_ignores_user_settings_and_builds_nothing(tmp_path: Path) -> None:
    (tmp_path / "tests/tools").mkdir(parents=True)
    shutil.copy(ROOT / "tests/tools/setup.sh", tmp_path / "tests/tools")
    (tmp_path / "tests" / "requirements.lock").write_text("uv==1.0 \\\n    --hash=sha256:00\n")
    python = tmp_path / "bin" / "python3.13"
    python.parent.mkdir()
    python.write_text(PYTHON.replace("@ROOT@", str(tmp_path)))
    python.chmod(0o755)
    environment = {
        "PATH": os.environ["PATH"],
        "PYTHON_BIN": str(python),
        "LC_ALL": "xx_XX.UTF-8",
        "PIP_PREFIX": "/elsewhere",
        "UV_LINK_MODE": "symlink",
        "HOME": str(tmp_path),
    }
    subprocess.run([tmp_path / "tests" / "tools" / "setup.sh"], env=environment, check=True, capture_output=True)
    pip, uv, ansible = (tmp_path / "log").read_text().splitlines()
    assert uv.startswith("uv pip install --no-config ")
    for installer in (pip, uv):
        assert "--require-hashes --only-binary=:all:" in installer
        assert installer.endswith(f" {tmp_path}/.venv hardlink")
    assert ansible == f"ansible --version LC_ALL=C.UTF-8 {tmp_path}/.venv hardlink"
    assert str(tmp_path) not in (tmp_path / ".venv" / "lib" / "custodes_checkout.pth").read_text()


def test_layers_run_with_a_locale_that_every_system_has(
    monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setenv("LC_ALL", "xx_XX.UTF-8")
    command = [sys.executable, "-c", "import os; print(os.environ['LC_ALL'])"]
    monkeypatch.setitem(layers.LAYERS, "unit-all", lambda: [command])
    assert layers.Runner().run("unit-all", marked=False).result == "ok"
    assert "\nC.UTF-8\n" in capfd.readouterr().out


@pytest.mark.parametrize("failing", ["unit-1", "unit-2"])
def test_parallel_layers_all_run_and_one_failure_fails_the_run(
    failing: str, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr("signal.signal", lambda *_arguments: None)
    for name in ("unit-1", "unit-2"):
        monkeypatch.setitem(layers.LAYERS, name, lambda name=name: [["false" if name == failing else "true"]])
    assert layers.main(["--parallel", "unit-1", "unit-2"]) == 1
    results = dict(re.findall(r"(?m)^(unit-\d) +(\w+)", capsys.readouterr().out))
    assert results == {"unit-1": "ok", "unit-2": "ok", failing: "failed"}


def test_no_host_starts_if_a_local_account_has_the_id_of_its_sudo_user(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(hosts, "_UID", 0)
    monkeypatch.setattr(hosts, "host_image", pytest.fail)
    with pytest.raises(LabError, match="the account root has the user ID 0"):
        hosts.Hosts(tmp_path, ["one"]).start()
