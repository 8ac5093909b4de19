# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""promtool judges the alerts of derived targets. The metrics are simulated."""

import subprocess

import pytest
import yaml
from ansible_collections.custodes.security_dr.plugins.filter.monitoring_rules import monitoring_rules
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alerts import awaited
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alerts.awaited import Subject
from lab.situations import RULE_FILES
from lab.watched import find_promtool

COMPONENTS = ["alertmanager", "vault", "fluent_bit", "loki"]
HEALTH = "https://v1:8200/v1/sys/health"
TARGETS = {
    "prometheus": "m2:9090",
    "alertmanager": "m2:9093",
    "fluent-bit": "h:2020",
    "node": "h:9100",
    "vault": "v1:8200",
    "vault-health": HEALTH,
    "loki-ready": "https://a:3100/ready",
}
SUBJECTS = [
    *(Subject(awaited.TARGET, job, instance) for job, instance in TARGETS.items()),
    *(Subject(awaited.SCANNER, "node", "h:9100"), Subject(awaited.BACKUP), Subject(awaited.CANARY)),
]
DEADLINE = 70
"""In minutes, as the samples are."""
BLANK = {
    **{("up", job): "0x140" for job in ("prometheus", "alertmanager", "fluent-bit")},
    **{("up", job): "1x140" for job in ("node", "vault", "vault-health", "loki-ready")},
    ("probe_success", "loki-ready"): "0x140",
    ("probe_http_status_code", "vault-health"): "501x140",
    ("vault_core_unsealed", "vault"): "0x140",
}


def check_firing(directory, series, expected):
    """`expected` has the names of the firing alerts by minute."""
    source = {"groups": [group for file in RULE_FILES for group in yaml.safe_load(file.read_text())["groups"]]}
    deadlines = awaited.plan(SUBJECTS, [], {}, DEADLINE * 60 - awaited.GRACE_SECONDS)
    rules = monitoring_rules(
        source, COMPONENTS, "m1", _plan={"awaited": deadlines, "unfit": {}, "routes": [], "external_labels": {}}
    )
    groups = [{**group, "interval": "1m"} for group in rules["groups"]]
    (directory / "rules.yml").write_text(yaml.safe_dump({"groups": groups}))
    inputs = [
        {"series": f'{name}{{cluster="prod", job="{job}", instance="{TARGETS[job]}"}}', "values": values}
        for (name, job), values in series.items()
    ]
    firing = 'group by (alertname) (ALERTS{alertstate="firing", alertname!="Watchdog"})'
    checks = [
        {
            "expr": firing,
            "eval_time": f"{minute}m",
            "exp_samples": [{"labels": f'{{alertname="{name}"}}', "value": 1} for name in names],
        }
        for minute, names in expected.items()
    ]
    test = {"interval": "1m", "input_series": inputs, "promql_expr_test": checks}
    (directory / "test.yml").write_text(yaml.safe_dump({"rule_files": ["rules.yml"], "tests": [test]}))
    command = [find_promtool(), "test", "rules", directory / "test.yml"]
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stdout + result.stderr


def test_what_has_never_worked_pages_only_after_its_deadline(tmp_path):
    late = ["PrometheusDown", "AlertmanagerDown", "LogPipelineDown", "LokiNotReady", "VaultSealed", "VaultNodeLost"]
    late += ["HostDetectionMissing", "VaultSnapshotMetricsMissing", "VaultCanarySilent"]
    check_firing(tmp_path, BLANK, {3: [], DEADLINE - 1: [], 135: late})


@pytest.mark.parametrize(
    ("changes", "alerts"),
    [
        ({("up", "fluent-bit"): "0 0 1 0x140"}, ["LogPipelineDown"]),
        ({("probe_success", "loki-ready"): "0 0 1 0x140"}, ["LokiNotReady"]),
        ({("probe_http_status_code", "vault-health"): "503x140"}, ["VaultSealed"]),
    ],
)
def test_what_has_worked_once_pages_at_once_and_for_more_than_an_hour(tmp_path, changes, alerts):
    check_firing(tmp_path, BLANK | changes, {5: alerts, DEADLINE - 1: alerts})


def test_a_later_run_keeps_the_deadlines_and_waits_only_for_new_subjects():
    old, new, optional = SUBJECTS[:3]
    first = awaited.plan([old], [optional], {}, 0)
    assert awaited.read_record(f"# Managed\n{awaited.format_record(first)}\ngroups: []\n") == first
    later = 2 * awaited.GRACE_SECONDS
    assert awaited.plan([old], [optional], first, later) == first
    deadlines = awaited.plan([old, new, optional], [], first, later)
    assert deadlines == {old.key: 0, **dict.fromkeys((new.key, optional.key), later + awaited.GRACE_SECONDS)}
