# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Controllers with another ansible-core than the one in .venv, in the cache of the lab."""

from __future__ import annotations

import hashlib
import shutil
import sys
from importlib.metadata import version
from pathlib import Path

from benchmarks._measure import run
from lab.binaries import python_binary
from lab.cache import cache_directory, locked
from lab.playbook import ROOT

PYTHON = "3.13"
"""A version that every supported ansible-core runs on."""
REQUIREMENTS = ROOT / "meta" / "ee-requirements.txt"


def find_controller(series: str) -> Path:
    """Return the ansible-playbook of a series such as ``2.21``. The first call installs its newest release."""
    if version("ansible-core").startswith(f"{series}."):
        return Path(sys.executable).with_name("ansible-playbook")
    name = f"controller-{series}-{hashlib.sha256(REQUIREMENTS.read_bytes()).hexdigest()[:16]}"
    venv = cache_directory() / name
    with locked(name):
        if not (venv / "complete").exists():
            print(f"installing ansible-core {series} in {venv}", flush=True)
            shutil.rmtree(venv, ignore_errors=True)
            run([str(python_binary(PYTHON)), "-m", "venv", "--without-pip", str(venv)])
            uv = [str(Path(sys.executable).with_name("uv")), "pip", "install", "--no-config", f"--python={venv}"]
            options = ["--compile-bytecode", "--only-binary=:all:", f"--requirement={REQUIREMENTS}"]
            run([*uv, *options, f"ansible-core=={series}.*"])
            (venv / "complete").touch()
    return venv / "bin" / "ansible-playbook"
