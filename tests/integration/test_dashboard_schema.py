# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Grafana's own types accept the dashboard, and a real Prometheus evaluates each of its queries."""

from __future__ import annotations

import json
import re
import subprocess
from pathlib import Path

import pytest
from lab.binaries import DASHBOARD_SCHEMA, binary
from lab.playbook import ROOT
from lab.prometheus import Prometheus

DASHBOARD = (ROOT / "roles/monitoring_rules/files/security-infrastructure.json").read_text()


def validate(text: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([binary(DASHBOARD_SCHEMA)], input=text, capture_output=True, text=True, check=False)


def test_dashboard_matches_the_schema() -> None:
    result = validate(DASHBOARD)
    assert result.returncode == 0, result.stderr
    # The validator does not check the options of other panel types.
    assert {panel["type"] for panel in json.loads(DASHBOARD)["panels"]} == {"row", "stat", "table", "timeseries"}


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ('"refresh": "30s"', '"refresh": 30'),
        ('"useValueForTime"', '"useValueAsTime"'),
        ('"legendFormat"', '"legend"'),
        ('"colorMode"', '"colourMode"'),
        ('"showHeader": true', '"showHeader": "yes"'),
        ('"w": 4,', ""),
    ],
)
def test_schema_refuses_a_wrong_dashboard(old: str, new: str) -> None:
    assert validate(DASHBOARD.replace(old, new, 1)).returncode == 1


def test_prometheus_evaluates_each_query(tmp_path: Path) -> None:
    expressions = [json.loads(text) for text in re.findall(r'"expr": (".*")', DASHBOARD)]
    assert len(expressions) > 20
    server = Prometheus(tmp_path)
    server.start()
    try:
        for expression in expressions:
            server.query(expression.replace("$cluster", "(prod|dr)"))
    finally:
        server.kill()
