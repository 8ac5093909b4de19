# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that a signal ends the work in a work directory."""

from __future__ import annotations

import os
import subprocess
import sys

import pytest
from tools.checkout import ROOT

SCRIPT = """
import pathlib, signal, sys, time
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.workspace import temporary_directory

class Finalized:
    def __del__(self):
        signal.raise_signal(signal.SIGTERM)

with temporary_directory(pathlib.Path(sys.argv[1])):
    Finalized()
    time.sleep(20)
"""


@pytest.mark.slow
def test_a_signal_that_arrives_in_a_finalizer_is_not_lost(tmp_path):
    environment = {**os.environ, "PYTHONPATH": str(ROOT / ".venv/collections")}
    status = subprocess.run([sys.executable, "-c", SCRIPT, tmp_path], env=environment, check=False).returncode
    assert (status, list(tmp_path.iterdir())) == (143, [])
