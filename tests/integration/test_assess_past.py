# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Assess MonitoringTargetVanished on a real Prometheus, into which promtool has written a simulated past."""

from __future__ import annotations

import subprocess
import time
from contextlib import ExitStack

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.job import assess
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.prediction.failures import ROWS
from lab.alertmanager import Alertmanager
from lab.exporter import Exporter
from lab.processes import wait_for
from lab.prometheus import Prometheus
from lab.receiver import Receiver
from lab.watched import build_our_routes, build_our_rules, find_promtool, read_stack, write_rules

COUNT = "security:job_targets:count"
HOURS = 3 * 3600


def write_past(directory, ages, age_of_rules):
    """Each target has existed for its seconds in `ages`, and the recording rule for `age_of_rules`."""
    now, lines = int(time.time()), []
    for name, age in ages.items():
        lines += [f'up{{job="grafana",instance="{name}"}} 1 {now - ago}' for ago in range(age, 0, -10)]
    for ago in range(age_of_rules, 0, -10):
        count = sum(age >= ago for age in ages.values())
        lines.append(f'{COUNT}{{job="grafana",component="prometheus"}} {count} {now - ago}')
    (directory / "past.txt").write_text("\n".join([*lines, "# EOF", ""]))
    command = [find_promtool(), "tsdb", "create-blocks-from", "openmetrics", "past.txt", "prometheus"]
    subprocess.run(command, cwd=directory, check=True, capture_output=True)


@pytest.mark.parametrize(
    ("age_of_target", "age_of_rules", "expected", "verdict"),
    [
        pytest.param(HOURS, HOURS, None, "paged", id="steady"),
        pytest.param(5400, HOURS, None, "paged", id="gained long ago"),
        pytest.param(1200, HOURS, None, "unknown", id="gained lately"),
        pytest.param(1200, HOURS, 3, "paged", id="an expected number"),
        pytest.param(HOURS, 600, None, "paged", id="young rules"),
        pytest.param(HOURS, 0, None, "unknown", id="new rules"),
    ],
)
def test_a_page_for_a_vanished_target_depends_on_the_real_past(
    tmp_path, age_of_target, age_of_rules, expected, verdict
):
    ages = {"a": HOURS, "b": HOURS, "c": age_of_target}
    write_past(tmp_path, ages, age_of_rules)
    rules = [rule for rule in build_our_rules("one")[0]["rules"] if COUNT in (rule.get("record", "") + rule["expr"])]
    if expected:
        labels = {"job": "grafana", "component": "prometheus"}
        rules.insert(0, {"record": "security:job_targets:expected", "expr": f"vector({expected})", "labels": labels})
    with ExitStack() as stack:
        routes = build_our_routes(stack.enter_context(Receiver()).http, tmp_path)
        alertmanager, prometheus = Alertmanager(tmp_path, "", routes), Prometheus(tmp_path)
        boards = stack.enter_context(Exporter(lambda _path: "grafana_build_info 1\n")).address
        job = {"static_configs": [{"targets": [boards], "labels": {"instance": name}} for name in ages]}
        file = write_rules(tmp_path / "rules.yml", [{"name": "ours", "rules": rules}])
        timing = {"scrape_interval": "2s", "evaluation_interval": "2s"}
        prometheus.configure({"grafana": job}, [file], [alertmanager.address], **timing)
        for server in (alertmanager, prometheus):
            stack.callback(server.kill)
            server.start()
        wait_for("the scrapes", lambda: len(prometheus.query("grafana_build_info offset 2s")) == 3, 60)
        skipped = [row.id for row in ROWS if row.id != "target_vanishes"]
        (row,) = assess(read_stack(prometheus.url), find_promtool(), skipped)["rows"]
    assert row["verdict"] == verdict, row
