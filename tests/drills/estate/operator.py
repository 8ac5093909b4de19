# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The operator's commands in the kit."""

from __future__ import annotations

import datetime as dt
import json
import subprocess
from dataclasses import dataclass

import yaml
from lab.processes import LabError

from .receivers import get_pager_url
from .web import FORCED_RENEWALS

_INVENTORIES = ("-i", "inventory.yml", "-i", "../inventory")
_TIMEOUT = 3600
_SHORT_WAITS = {
    # Fluent Bit's first retry comes within ten seconds, so an output with one retry drops its line in this time.
    "dr_drill_logs_outage": 20,
    "dr_drill_logs_backlog_wait": 90,
    "dr_drill_certificates_objective": 60,
    "dr_drill_alerting_objective": 40,
    "dr_drill_host_detection_objective": 60,
    "dr_drill_monitoring_objective": 90,
}


@dataclass(frozen=True)
class Outcome:
    """The result of a command. `record` is the record that it has added, or None. `report` is Markdown."""

    rc: int
    output: str
    record: dict | None
    report: str


def write_variables(estate, environment):
    """Write typed.yml with the four values that the operator types, and waits.yml, which only shortens the test."""
    now = dt.datetime.now(dt.UTC)
    begin = now - dt.timedelta(hours=1)
    end = now + dt.timedelta(hours=12)
    pager = f"{get_pager_url(estate.machines)}/received"
    typed = {
        "dr_drill_window": {"begin": f"{begin:%Y-%m-%dT%H:%MZ}", "end": f"{end:%Y-%m-%dT%H:%MZ}"},
        "dr_drill_confirm": environment,
        "dr_drill_certificates_renew": {"commands": FORCED_RENEWALS},
        "dr_drill_receiver": {"type": "webhook", "url": pager, "ca_cert": str(estate.home / "ca.pem")},
    }
    (estate.kit / "typed.yml").write_text(yaml.safe_dump(typed, sort_keys=False))
    (estate.kit / "waits.yml").write_text(yaml.safe_dump(_SHORT_WAITS, sort_keys=False))


class Operator:
    def __init__(self, estate):
        self.records = estate.kit / "dr-drills"
        self.plan_file = estate.kit / "drill.yml"
        self._estate = estate

    def plan(self):
        """Let the rehearsal write a new drill.yml, and accept it. Raises LabError."""
        self.plan_file.unlink(missing_ok=True)
        outcome = self._run(*_INVENTORIES, "dr-drill.yml", "-e", "dr_drill_mode=rehearsal")
        if outcome.rc or not self.plan_file.exists():
            raise LabError(f"The rehearsal exited with {outcome.rc}, and has to write drill.yml:\n{outcome.output}")
        plan = yaml.safe_load(self.plan_file.read_text())["dr_drill_plan"]
        write_variables(self._estate, plan["environment"])

    def drill(self, *parts, records=None):
        """Drill these parts, or all. `records` is another directory for the records."""
        arguments = [*_INVENTORIES, "dr-drill.yml", "-e", "@drill.yml", "-e", "@typed.yml", "-e", "@waits.yml"]
        if parts:
            arguments += ["--tags", ",".join(parts)]
        if records:
            arguments += ["-e", f"dr_drill_records={records}"]
        return self._run(*arguments, records=records)

    def drill_only_vault(self):
        """Run the first command of the guide."""
        return self._run("dr-drill.yml")

    def verify(self, known_sha256):
        return self._run("verify-drill-records.yml", "-e", f"dr_drill_known_sha256={known_sha256}")

    def _run(self, *arguments, records=None):
        records = records or self.records
        earlier = set(records.glob("drill-*.json"))
        finished = subprocess.run(
            ["ansible-playbook", *arguments],
            cwd=self._estate.kit,
            env=self._estate.kit_environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=_TIMEOUT,
            start_new_session=True,
            check=False,
        )
        added = set(records.glob("drill-*.json")) - earlier
        record = json.loads(max(added).read_text()) if added else None
        report_file = records / "report.md"
        report = report_file.read_text() if report_file.exists() else ""
        return Outcome(finished.returncode, finished.stdout, record, report)
