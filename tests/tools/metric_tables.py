# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Generate the lists of docs/reference/metrics.md from the metrics that the code renders for sample data."""

from __future__ import annotations

import re
from collections import defaultdict
from pathlib import Path
from tempfile import TemporaryDirectory

from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.directories import open_directory
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.state import metrics as detection
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.history import record
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.dead_letters import queue as dead_letters
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host import unread_files
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.canary import job as canary
from ansible_collections.custodes.security_dr.plugins.module_utils.pki import vault_deadlines as pki
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.health.crls import CrlDeadline
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.health.issuing import IssuerDeadline
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup import metrics as snapshot
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup import pki_metrics
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.sites import standby
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.start import check, daily
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof import restore_test
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log import metrics as raft_log
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report import summary as recovery

TIME = "2026-11-27T20:00:00Z"


def _describe_labels(metric: str, exposition: str) -> str:
    """Return the labels of a metric, with the possible results if it has a series for each."""
    series = ",".join(re.findall(rf"(?m)^{metric}\{{(.*)\}} ", exposition))
    labels = {name: f"`{name}`" for name in re.findall(r'(\w+)="', series)}
    results = re.findall(r'\bresult="(\w+)"', series)
    if len(results) > 1:
        labels["result"] += ": " + ", ".join(f"`{result}`" for result in results)
    return ", ".join(labels.values())


def _format_list(exposition: str) -> str:
    """Return an item with the labels of each metric in Prometheus' text format. Its HELP text has the meaning."""
    items = []
    for metric in dict.fromkeys(re.findall(r"(?m)^# HELP (\w+) ", exposition)):
        labels = _describe_labels(metric, exposition)
        items.append(f"- `{metric}` by {labels}" if labels else f"- `{metric}`")
    return "\n".join(items) + "\n"


def snapshot_metrics() -> str:
    """Return the list of a backup's metrics."""
    run = {**dict.fromkeys(snapshot._RUN_METRICS, 1), "leases": {}, "product": "OpenBao"}
    destination = {**dict.fromkeys(snapshot._DESTINATION_METRICS, 1), "previous_generations": [[Path("old.snap")]]}
    return _format_list(snapshot.render("success", run, [("s3", destination)]))


def issuer_metrics() -> str:
    """Return the list of the deadlines of Vault's PKI."""
    issuer = IssuerDeadline("a", "b", "c", 1, 1)
    crl = CrlDeadline("a", "b", 1, True, True, 1)
    return _format_list(pki_metrics.render(pki.Deadlines([], [issuer], [crl])))


def raft_log_metrics() -> str:
    """Return the list of the archived log's metrics."""
    return _format_list(raft_log.render(defaultdict(int), {"s3": defaultdict(int)}, ""))


def site_metrics() -> str:
    """Return the list of a second site's metrics."""
    return _format_list(standby.render_metrics({"site_host": "b1"}, {"site": "b", "active": "a", "outdated": []}, 1))


def start_check_metrics() -> str:
    """Return the list of the metrics about a node's next start."""
    return _format_list(daily.render_metrics(check.Outcome("passed", ""), check.Membership(), {}, 1))


def restore_test_metrics() -> str:
    """Return the list of the restore test's metrics."""
    return _format_list(restore_test.render_metrics({"result": "passed", "last_passed": 1, "seconds": 1}))


def canary_metrics() -> str:
    """Return the list of the Vault canary's metrics."""
    audit = {"primary": {"found": True, "log_raw": False}}
    active = canary.render_metrics({"name": "a", "failed_step": None, "steps": {"login": 1}, "audit": audit}, ["login"])
    paused = canary.render_metrics({"name": "a", "steps": {}, "standby": True}, [])
    return _format_list(active + paused)


def detection_metrics() -> str:
    """Return the list of a scan's metrics."""
    report = {
        "findings": [{"severity": "high", "rule": "rule", "fingerprint": "paged"}],
        "blind_spots": [],
        "duration": 1,
        "log_store": "ready",
        "baseline": {"written": TIME},
        "delivery": dict.fromkeys(detection._DELIVERY, 1),
    }
    return _format_list(detection.render(report, 1.0, ["paged"]))


def dead_letter_metrics() -> str:
    """Return the list of the dead-letter queue's metrics."""
    with TemporaryDirectory() as path, open_directory(path) as queue:
        return _format_list(dead_letters.render_metrics(queue))


def unread_file_metrics() -> str:
    """Return the list of the files that Fluent Bit does not read."""
    return _format_list(unread_files.render_metrics({"files.0": []}))


def drill_metrics() -> str:
    """Return the list of the drills' metrics."""
    rehearsal = {"mode": "rehearsal", "started_at": TIME, "finished_at": TIME, "scope": ["vault"]}
    return _format_list(record.render_metrics([("rehearsal.json", rehearsal)]))


def recovery_metrics() -> str:
    """Return the list of a recovery's metrics."""
    return _format_list(recovery.render_metrics({"status": "failed", "nodes": []}, 1.0))


TABLES = {
    snapshot: snapshot_metrics,
    pki_metrics: issuer_metrics,
    raft_log: raft_log_metrics,
    standby: site_metrics,
    daily: start_check_metrics,
    restore_test: restore_test_metrics,
    canary: canary_metrics,
    detection: detection_metrics,
    dead_letters: dead_letter_metrics,
    unread_files: unread_file_metrics,
    record: drill_metrics,
    recovery: recovery_metrics,
}
"""The generator for each module that writes metrics."""
