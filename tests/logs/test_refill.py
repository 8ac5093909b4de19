# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""prove_log_pipeline succeeds only if no line stays missing. Fluent Bit is real. Loki and systemd are simulated."""

from __future__ import annotations

import json
import sys
import time
from contextlib import ExitStack

import pytest
from lab.local_pipeline import LocalPipeline
from lab.loki import Loki
from lab.playbook import Playbook

pytestmark = pytest.mark.usefixtures("fluent_bit_path")

HOST = "Web Server 1"
LOST_LINES = 3


class Estate:
    """One host, which is this machine. Its local copy begins with lines that no backend has got."""

    def __init__(self, directory, stack):
        self.directory = directory
        outputs = {}
        for alias, address in (("primary", "127.0.0.1"), ("secondary", "127.0.0.2")):
            loki = Loki(directory / alias, address)
            stack.callback(loki.kill)
            loki.start()
            outputs[alias] = {"type": "loki", "host": address, "port": loki.port, "tls": False, "hour_label": False}
        self.pipeline = LocalPipeline(directory / "host", **outputs)
        start = int(time.time()) - 60
        lost = [f'files: [{start + n}.000000001, {{"log":"lost {n}"}}]\n' for n in range(LOST_LINES)]
        (directory / "host/local").mkdir(mode=0o700, exist_ok=True)
        (directory / "host/local/all.log").write_text("".join(lost))
        stack.enter_context(self.pipeline)
        self.use_program(self.pipeline.params["binary"])
        python = self._write_script("python", f'PATH={directory}:$PATH exec {sys.executable} "$@"')
        variables = {f"fluent_bit_{alias}": output for alias, output in outputs.items()}
        variables |= {"ansible_connection": "local", "ansible_python_interpreter": str(python), "ansible_become": False}
        (directory / "hosts.json").write_text(json.dumps({"all": {"hosts": {HOST: variables}}}))

    def use_program(self, program):
        """Set the program with which a refill sends its lines."""
        start = f"{{ path={program} ; argv[]={program} -c {self.pipeline.config} ; ignore_errors=no }}"
        self._write_script("systemctl", f"echo 'ExecStart={start}'")

    def account(self, **variables):
        inventory = self.directory / "hosts.json"
        playbook = Playbook({}, self.directory / "run", inventory, "playbooks/prove_log_pipeline.yml")
        return playbook.run(log_pipeline_since="10m", **variables)

    def _write_script(self, name, line):
        script = self.directory / name
        script.write_text(f"#!/bin/sh\n{line}\n")
        script.chmod(0o700)
        return script


def test_the_run_fails_until_a_refill_has_sent_the_missing_lines(tmp_path):
    missing = f"{2 * LOST_LINES} lines are missing."
    with ExitStack() as stack:
        estate = Estate(tmp_path, stack)
        unasked = estate.account()
        assert (unasked.rc, missing in unasked.output) == (2, True), unasked.output
        assert "log_pipeline_refill=true" in unasked.output

        estate.use_program("/bin/false")
        unsent = estate.account(log_pipeline_refill="true")
        assert (unsent.rc, f"{missing} 1 open point." in unsent.output) == (2, True), unsent.output

        estate.use_program(estate.pipeline.params["binary"])
        refilled = estate.account(log_pipeline_refill="true")
        assert refilled.rc == 0, refilled.output
        assert f"{HOST}: primary has accepted {LOST_LINES} of {LOST_LINES} lines." in refilled.output
        assert "Every line of the local copies has arrived." in refilled.output
