# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run a whole part of a drill in the order of the role's part.yml, on simulated hosts."""

from __future__ import annotations

import jinja2
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import DrillError
from ansible_collections.custodes.security_dr.plugins.module_utils.drill import steps, subjects
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.hosts import tasks as host_tasks
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.procedure import decide
from unit.drill.samples import ROLE, running

UNREACHABLE = {"unreachable": ["127.0.0.9:3100"]}
"""A fault that is injected on each host of its part."""


def _compile_condition(tasks):
    first_task = yaml.safe_load((ROLE / f"tasks/{tasks}.yml").read_text())[0]
    return jinja2.Environment(autoescape=True).compile_expression(first_task.get("when", "true"))


_CONDITIONS = {tasks: _compile_condition(tasks) for tasks in ("fault", "command")}


class Simulation:
    """Healthy hosts. A subclass has a method with the name of each module and of each function on a host.

    Attributes:
        host: the host of the running step.
        blocked: the hosts on which the fault is in effect.
        touched: the hosts that have got a fault or a forced command.
        fault_outcomes: the results of ensure_fault that replace the healthy ones, by host and state.
    """

    def __init__(self, name, **changes):
        self.part = running(name, self._answer, **changes)
        self.host = ""
        self.blocked = set()
        self.touched = set()
        self.fault_outcomes = {}
        self._faults = {}
        self._registered = {}

    @property
    def failures(self):
        return self.part.progress.failures

    def list_subjects(self, verdict):
        """Return the subjects that have this verdict in the evidence of the record."""
        lines = [line.split(": ") for line in self.part.result["evidence"]]
        return [words[1] for words in lines if words[0] == verdict]

    def play(self):
        """Return the result of the part."""
        part = self.part
        steps.observe(part)
        try:
            self._run_steps()
        except DrillError as error:
            part.record({"failure_reason": str(error)})
        part.progress.ended = True
        if not part.progress.skipped:
            subjects.record_verdicts(part)
        self._run_steps()
        return part.result

    def alertmanager_alert_info(self, **_options):
        return {"alerts": []}

    def run_command(self):
        return {"rc": 0, "stdout": ""}

    def _run_steps(self):
        for step in decide(self.part.name, self.part.settings, self.part.progress):
            self.host = step.host
            steps.run(self.part, step, self._run_task(step))
            if step.tasks == "on_host":
                self._registered = {"unfit_hosts": list(self.part.progress.unfit_hosts)}

    def _run_task(self, step):
        if step.tasks not in _CONDITIONS:
            return {}
        if not _CONDITIONS[step.tasks]({"__dr_drill_step": step, "__dr_drill_on_host": self._registered}):
            return {"skipped": True}
        if step.tasks == "command":
            self.touched.add(step.host)
            return self.run_command()
        if (step.host, step.state) in self.fault_outcomes:
            return self.fault_outcomes[step.host, step.state]
        return self._inject() if step.state == "injected" else self._roll_back()

    def _inject(self):
        self.touched.add(self.host)
        self.blocked.add(self.host)
        self.part.sleep(1)
        times = {"injected_at": self.part.clock(), "confirmed_at": self.part.clock(), "rolled_back_at": None}
        self._faults[self.host] = {"description": "no connection", **times, "rolled_back_by": None}
        return {"fault": dict(self._faults[self.host])}

    def _roll_back(self):
        if self.host not in self.blocked:
            return {"fault": None}
        self.blocked.remove(self.host)
        self.part.sleep(1)
        return {"fault": {**self._faults[self.host], "rolled_back_at": self.part.clock(), "rolled_back_by": "drill"}}

    def _answer(self, name, options):
        result = getattr(self, name)(**options)
        return {"answer": result} if hasattr(host_tasks, name) else result
