# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Cause the failure of each row, and compare the prediction with the receiver's own list.

Two real stacks watch the same systems: one with the collection's rules and routes, and a careless one. `lab.watched`
says which systems are simulated. The thresholds for the backups and the scanner are seconds instead of hours.
"""

from __future__ import annotations

import sys
from contextlib import ExitStack

import requests
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment import report
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.job import assess
from lab.alertmanager import Alertmanager
from lab.processes import wait_for
from lab.prometheus import Prometheus
from lab.receiver import Receiver
from lab.reports import as_text
from lab.watched import Watched, build_our_routes, build_our_rules, find_promtool, read_stack, write_rules

INTERVALS = {"scrape_interval": "5s", "scrape_timeout": "5s", "evaluation_interval": "5s"}
OVERRIDES = {"VaultSnapshotStale": {"threshold": "40s", "for": "10s"}, "HostDetectionSilent": {"threshold": "40s"}}
WAVES = (
    (
        "grafana_down",
        "vault_sealed",
        "target_vanishes",
        "backups_stop",
        "log_backend_down",
        "scanner_stops",
        "certificate_not_renewed",
    ),
    ("vault_down", "shipper_stops"),
    ("alertmanager_down",),
    ("prometheus_down",),
)
"""The failures of one wave do not affect each other."""

CARELESS_RULES = (
    ("InstanceDown", 'up{job!~"dashboards|shipping"} == 0', "5s", "page"),
    ("DashboardsDown", 'up{job="dashboards"} == 0', "110s", "page"),
    ("ShipperDown", 'up{job="shipping"} == 0', "0s", "pgae"),
    ("Sealed", "probe_http_status_code == 503", "0s", "page"),
    (
        "LogsStuck",
        "rate(fluentbit_output_proc_records_total[20s]) == 0 and rate(fluentbit_input_records_total[20s]) > 0",
        "0s",
        "page",
    ),
    ("MachinesGone", 'absent(up{job="machines"})', "0s", "page"),
    ("BackupOld", "time() - max(vault_snapshot_last_success_timestamp_seconds) > 40", "0s", "page"),
    ("ScanOld", "time() - min(host_detection_last_run_timestamp_seconds) > 40", "0s", "minor"),
    ("CertificateOld", "x509_cert_not_after - time() < 890", "0s", "later"),
    ("Forgotten", "count(up) > 0", "0s", "noise"),
)
CARELESS_VERDICTS = {"grafana_down": "late", "vault_down": "late", "backups_stop": "paged"}


def build_careless_routes(url):
    return {
        "route": {
            "receiver": "null",
            "group_by": ["alertname"],
            "group_wait": "5s",
            "routes": [
                {"match_re": {"severity": "page|minor"}, "receiver": "pager"},
                {"match": {"severity": "later"}, "receiver": "pager", "active_time_intervals": ["past"]},
            ],
        },
        "receivers": [{"name": "null"}, {"name": "pager", "webhook_configs": [{"url": url}]}],
        "inhibit_rules": [
            {"source_matchers": ["severity=noise"], "target_matchers": ["severity=minor"], "equal": ["dc"]}
        ],
        "time_intervals": [{"name": "past", "time_intervals": [{"years": ["2020"]}]}],
    }


class Alerting:
    """Prometheus servers and Alertmanagers, as many of each as there are lists of rule groups."""

    def __init__(self, directory, stack, watched, rules, routes):
        self.alertmanagers = [Alertmanager(directory / f"am-{number}", "", routes) for number in range(len(rules))]
        self.servers = [Prometheus(directory, f"prometheus-{number}") for number in range(len(rules))]
        addresses = [one.address for one in self.alertmanagers]
        jobs = {
            **watched.jobs,
            "alertmanager": addresses,
            "prometheus": [f"127.0.0.1:{one.port}" for one in self.servers],
        }
        directory.mkdir()
        for server, groups in zip(self.servers, rules):
            server.configure(jobs, [write_rules(directory / f"{server.name}.yml", groups)], addresses, **INTERVALS)
        for server in (*self.alertmanagers, *self.servers):
            stack.callback(server.kill)
            server.start()

    def predict(self):
        assessment = assess(read_stack(self.servers[0].url), find_promtool())
        sys.stdout.write(f"{as_text(report.build_report(assessment))}\n")
        return {row["id"]: row["cases"][0] for row in assessment["rows"]}

    def fail(self, row):
        if row == "alertmanager_down":
            self.alertmanagers[0].kill()
        elif row == "prometheus_down":
            self.servers[0].kill()
            # The careless stack must not be silent only because it has lost its Alertmanager.
            self.alertmanagers[0].start()


def list_first_arrivals(receiver, name):
    """Return the name and the job of each alert with the time of its first notification."""
    first = {}
    for request in receiver.arrived(name):
        for labels in (alert["labels"] for alert in request.body["alerts"] if alert["status"] == "firing"):
            first.setdefault(frozenset(labels.items()), (labels["alertname"], labels.get("job"), request.time))
    return list(first.values())


def wait_for_page(receiver, name, alert, since):
    def list_times():
        return [at for found, _job, at in list_first_arrivals(receiver, name) if found == alert and at > since]

    wait_for(f"{alert} arrives at {name}", list_times, 240)
    return min(list_times()) - since


def test_each_prediction_comes_true(lab, tmp_path):
    with ExitStack() as stack:
        receiver = stack.enter_context(Receiver())
        watched = Watched(tmp_path, lab, stack)
        our_rules = [build_our_rules(name, Watched.JOB_NAMES, OVERRIDES) for name in ("one", "two")]
        ours = Alerting(
            tmp_path / "ours", stack, watched, our_rules, build_our_routes(f"{receiver.http}/ours", tmp_path)
        )
        rules = [
            {"alert": name, "expr": expression, "for": duration, "labels": {"severity": severity}}
            for name, expression, duration, severity in CARELESS_RULES
        ]
        routes = build_careless_routes(f"{receiver.http}/careless")
        careless = Alerting(tmp_path / "careless", stack, watched, [[{"name": "all", "rules": rules}]], routes)
        api = f"{careless.alertmanagers[0].url}/api/v2"
        silence = {
            "matchers": [{"name": "alertname", "value": "Sealed", "isRegex": False}],
            "createdBy": "test",
            "comment": "-",
        }
        requests.post(
            f"{api}/silences",
            json={**silence, "startsAt": "2020-01-01T00:00:00Z", "endsAt": "2099-01-01T00:00:00Z"},
            timeout=30,
        ).raise_for_status()
        # MonitoringTargetVanished compares with the median of the past.
        wait_for("two minutes of history", lambda: careless.servers[0].query("up offset 2m"), 300)

        predictions = {"ours": ours.predict(), "careless": careless.predict()}
        rows = [row for wave in WAVES for row in wave]
        assert {row: case["verdict"] for row, case in predictions["ours"].items()} == dict.fromkeys(rows, "paged")
        expected = {row: CARELESS_VERDICTS.get(row, "nobody") for row in rows}
        assert {row: case["verdict"] for row, case in predictions["careless"].items()} == expected

        for wave in WAVES:
            for row in wave:
                for part in (ours, careless, watched):
                    part.fail(row)
            for name, row in ((name, row) for name in predictions for row in wave):
                if alert := predictions[name][row]["alert"]:
                    seconds = wait_for_page(receiver, name, alert, watched.failed_at[row])
                    bound = predictions[name][row]["seconds"]
                    sys.stdout.write(f"{name}, {row}: {alert} after {seconds:.0f} s, bound {bound} s\n")
                    assert seconds <= bound

        # Each wave has lasted longer than the careless rules need.
        arrived = {(alert, job) for alert, job, _time in list_first_arrivals(receiver, "careless")}
        assert arrived == {("DashboardsDown", "dashboards"), ("InstanceDown", "secrets"), ("BackupOld", None)}
