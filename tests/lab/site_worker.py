# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run host functions of the collection and shell commands on a host, for site_hosts.py.

Each line of the input is a request in JSON, and gets one line as its answer. A function is imported once, and each call
runs in a fork of this process.
"""

import json
import multiprocessing
import os
import subprocess
import sys
import tempfile

from ansible.module_utils.testing import patch_module_args
from ansible_collections.custodes.security_dr.plugins.module_utils import loader


def run_function(name, options):
    function = loader.load(name)
    with tempfile.TemporaryFile("w+") as output, tempfile.TemporaryFile("w+") as errors:

        def call():
            os.dup2(output.fileno(), 1)
            os.dup2(errors.fileno(), 2)
            with patch_module_args(options):
                loader.run(function)

        process = multiprocessing.get_context("fork").Process(target=call)
        process.start()
        process.join()
        output.seek(0)
        errors.seek(0)
        result = output.read()
        return json.loads(result) if result else {"failed": True, "module_stderr": errors.read()}


def run_command(command, stdin=""):
    result = subprocess.run(["sh", "-c", command], input=stdin, capture_output=True, text=True, check=False)
    return {"rc": result.returncode, "stdout": result.stdout, "stderr": result.stderr}


if __name__ == "__main__":
    for request in map(json.loads, sys.stdin):
        run = run_command if "command" in request else run_function
        print(json.dumps(run(**request)), flush=True)
