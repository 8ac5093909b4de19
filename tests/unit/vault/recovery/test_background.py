# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Work beside the play. Each case has its own Python, whose pipe `ended` closes when the copy exits."""

import subprocess
import sys

import pytest
from ansible_collections.custodes.security_dr.plugins.plugin_utils.hosts import background

pytestmark = pytest.mark.slow

START = f"""
import os, pathlib, time
from {background.__name__} import release, settle, start
permit, done = pathlib.Path("permit"), pathlib.Path("done")
event, ended = os.pipe(), os.pipe()
def join():
    os.close(ended[1])
    os.read(ended[0], 1)
"""
CASES = {
    "begun work is awaited": """
start(permit, str, lambda _: (os.write(event[1], b"."), time.sleep(0.2), done.touch()))
release(permit)
os.read(event[0], 1)
settle(permit)
assert done.exists()
""",
    "a download is not awaited, and its work is canceled": """
start(permit, lambda: os.read(event[0], 1), lambda _: done.touch())
release(permit)
settle(permit)
os.write(event[1], b".")
join()
assert not done.exists()
""",
    "a failure is silent": """
start(permit, str, lambda _: (print("noise", flush=True), 1 / 0))
release(permit)
join()
settle(permit)
""",
}


@pytest.mark.parametrize("case", CASES)
def test_background(case, tmp_path):
    command = [sys.executable, "-c", START + CASES[case]]
    result = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=120, check=False)
    assert (result.returncode, result.stdout, result.stderr) == (0, "", "")
