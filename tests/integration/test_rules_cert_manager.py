# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The certificate alerts with recorded metrics of a real cert-manager, with and without honorLabels."""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import Any

import pytest
from lab.debian import debian_program

from .test_rules import ROOT, run, split

RECORDED = Path(__file__).with_name("rules") / "cert-manager"
RULES = ROOT / "roles/monitoring_rules/files/monitoring-health.rules.yml"
RUNBOOKS = "https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts"
ISSUED = 1795863082
"""Time at which the recorded Certificate app/api was issued. It is valid for 24 hours, and due after 16 hours."""


def target_labels(namespace: str, honor_labels: bool, pod: str = "cm") -> dict[str, str]:
    """Return the labels that a scrape through the ServiceMonitor of cert-manager's chart produces."""
    own = {"namespace": namespace} if honor_labels else {"namespace": "cert-manager", "exported_namespace": namespace}
    return {"job": "cert-manager", "instance": pod, **own}


def scrape(file: str, target: dict[str, str], values: str, age: int = 0, name: str = "api") -> list[dict[str, str]]:
    """Return the series of app/api, `age` seconds after it was issued. `values` has {} in place of the value."""
    series = []
    for metric, labels, text in re.findall(
        r'(\w+)\{(.*)name="api",namespace="app"} (.*)', (RECORDED / file).read_text()
    ):
        value = int(float(text))
        value -= ISSUED + age if value > 1 else 0
        added = ",".join(f'{key}="{label}"' for key, label in {**target, "name": name}.items())
        series.append({"series": f"{metric}{{{labels}{added}}}", "values": values.format(value)})
    assert series
    return series


def alert(severity: str, labels: dict[str, str], runbook: str, summary: str, description: str) -> dict[str, Any]:
    issuer = {"issuer_kind": "ClusterIssuer", "issuer_name": "internal-ca"}
    return {
        "exp_labels": {"severity": severity, "component": "certificates", "name": "api", **issuer, **labels},
        "exp_annotations": {"summary": summary, "description": description, "runbook_url": f"{RUNBOOKS}/{runbook}.md"},
    }


def evaluate(directory: Path, series: list[dict[str, str]], *cases: tuple[str, str, list[dict[str, Any]]]) -> None:
    checks = [{"eval_time": time, "alertname": name, "exp_alerts": alerts} for time, name, alerts in cases]
    test = {"name": directory.name, "interval": "1m", "input_series": series, "alert_rule_test": checks}
    file = directory / "test.json"
    file.write_text(json.dumps({"rule_files": [str(RULES)], "evaluation_interval": "30s", "tests": [test]}))
    run(str(debian_program("prometheus", "promtool")), "test", "rules", *map(str, split(file, directory)))


@pytest.mark.parametrize("honor_labels", [True, False])
def test_a_certificate_without_its_secret_fires_even_after_a_restart(honor_labels: bool, tmp_path: Path) -> None:
    old, new = (target_labels("app2", honor_labels, pod) for pod in ("old", "new"))
    series = [
        *scrape("healthy.txt", target_labels("app1", honor_labels, "new"), "{}x25"),
        *scrape("healthy.txt", old, "{}x19 stale"),
        *scrape("secret-deleted.txt", new, "_x20 {}x5"),
    ]
    warning = alert(
        "warning",
        {**new, "condition": "False"},
        "certificate-renewal-failing",
        "Certificate app2/api is not ready.",
        "cert-manager has not issued a valid certificate that matches this resource. Its issuer is internal-ca.",
    )
    critical = alert(
        "critical",
        new,
        "certificate-renewal-failing",
        "Certificate app2/api has no certificate in its Secret.",
        "The Secret is missing or invalid, and the issuer internal-ca has not replaced it. "
        "New pods that mount the Secret cannot start or cannot serve TLS.",
    )
    cases = [("19m", "CertificateNotReady", []), ("21m", "CertificateNotReady", [warning, critical])]
    evaluate(tmp_path, series, *cases)


@pytest.mark.parametrize("honor_labels", [True, False])
def test_a_healthy_certificate_does_not_hide_one_in_another_namespace(honor_labels: bool, tmp_path: Path) -> None:
    healthy, overdue = (target_labels(namespace, honor_labels) for namespace in ("app1", "app2"))
    series = []
    for name in ("api", "root-ca"):
        series += scrape("healthy.txt", healthy, "{}x17", name=name)
        series += scrape("healthy.txt", overdue, "{}x17", age=16 * 3600 - 60, name=name)
    late = "Its renewal is overdue by 16m 0s. When the certificate expires, connections that use it fail."
    renewal = [
        alert("critical", {**overdue, "name": name}, "certificate-renewal-failing", summary, late)
        for name in ("api", "root-ca")
        for summary in [f"Certificate app2/{name} is not renewed."]
    ]
    seen = "Namespace app2. Seen by cert-manager on cm."
    texts = ("Certificate api expires in 7h 44m 0s.", f"The certificate should have been renewed by now. {seen}")
    expiring = [alert(severity, overdue, "certificate-renewal-failing", *texts) for severity in ("warning", "critical")]
    summary = "Certificate authority root-ca expires in 7h 44m 0s."
    authority = [
        alert(severity, {**overdue, "name": "root-ca"}, "certificate-authority-expiring", summary, f"{text} {seen}")
        for severity, text in {
            "warning": "Distribute the new CA certificate to every trust store before the new CA signs its first "
            "certificate.",
            "critical": "When this CA expires, every certificate that it signed becomes invalid.",
        }.items()
    ]
    evaluate(
        tmp_path,
        series,
        # A renewal may take some minutes.
        ("10m", "CertificateExpiring", []),
        ("10m", "CertificateAuthorityExpiring", []),
        ("17m", "CertificateRenewalFailing", renewal),
        ("17m", "CertificateExpiring", expiring),
        ("17m", "CertificateAuthorityExpiring", authority),
    )
