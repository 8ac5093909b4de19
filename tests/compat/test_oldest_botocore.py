# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the tests of the S3 store with the oldest botocore that we support. The matrix has a row for the newest one."""

import os
import re
import subprocess
import sys

from lab.playbook import ROOT

TESTS = (
    *map(str, (ROOT / "tests/unit/vault/stores").glob("test_s3_*.py")),
    "tests/unit/test_hostile_responses.py",
    "tests/integration/test_s3_policies.py",
)


def test_the_store_works_with_the_oldest_botocore(tmp_path):
    [series] = re.findall(r"(?m)^boto3>=(\d+\.\d+)", (ROOT / "meta/ee-requirements.txt").read_text())
    packages = [f"boto3=={series}.0", f"botocore=={series}.0"]
    subprocess.run([sys.executable, "-m", "pip", "install", "--no-deps", f"--target={tmp_path}", *packages], check=True)
    environment = {**os.environ, "PYTHONPATH": os.pathsep.join([str(tmp_path), os.environ.get("PYTHONPATH", "")])}

    def run(*arguments):
        return subprocess.run([sys.executable, *arguments], cwd=ROOT, env=environment, check=False).returncode

    assert run("-c", f"import botocore; assert botocore.__version__ == '{series}.0'") == 0
    assert run("-m", "pytest", "-q", "-p", "no:cacheprovider", *TESTS) == 0
