# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the Alertmanager files, rule files and records of earlier releases.

The samples are the output of each release's alertmanager_config (one webhook in `critical`, reload=false), and of its
role monitoring_rules (monitoring_rules_components=[host_detection]). a6cb43ae has only the rule files. Its Prometheus
scraped itself in the job `core`.
"""

from __future__ import annotations

import json
from types import SimpleNamespace

import pytest
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.base.times import parse_exact_time
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager import receipts
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.counters import read_counters
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.routing import route_alert
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alerts import awaited
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.receivers import Receivers
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.stack import Notifier
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.pods.record import read_record
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus.selection import (
    parse_installed,
)
from tools.checkout import ROOT
from unit.modules.runner import Runner
from unit.monitoring.test_alertmanager_files import GROUP, Site
from unit.monitoring.test_receivers import configure, to

RELEASED = ROOT / "tests" / "released"


@pytest.mark.parametrize("state", ["present", "absent"])
@pytest.mark.parametrize("release", ["fec4a4d", "38bdca7f"])
def test_the_file_of_a_release_is_recognized(release, state, tmp_path, capsys):
    site = Site(tmp_path)
    site.dest.write_bytes((RELEASED / release / "alertmanager" / "alertmanager.yml.txt").read_bytes())
    site.original.write_text("theirs")
    module = Runner(
        capsys, "monitoring.alertmanager.setup.configure", dest=str(site.dest), group=GROUP, reload=False, amtool="true"
    )
    result = module(state=state, receivers={"new": {"type": "webhook", "url": "https://a.example"}}, critical=["new"])
    assert not result.get("failed"), result
    assert "hooks.example.com" in result["diff"][0]["before"]
    assert "private-path" not in module.output
    kept = site.original if state == "present" else site.dest
    assert (kept.read_text(), set(site.state())) == ("theirs", {str(site.dest), str(kept)})


def test_no_backup_is_overwritten(tmp_path):
    site = Site(tmp_path)
    for text in ("first", "second", "third", "second", "first"):
        site.dest.write_text(text)
        site.run()
    backups = {path.name.partition(".orig")[2]: path.read_text() for path in tmp_path.glob("*.orig*")}
    assert backups == {"": "first", ".1": "second", ".2": "third"}
    site.remove()
    assert site.dest.read_text() == "first"


def test_the_installed_rules_give_their_jobs_components_and_alerts():
    files = {file.stem: file.read_text() for file in (RELEASED / "a6cb43ae/alert_rules").iterdir()}
    installed = parse_installed(files)
    assert (installed.jobs, installed.instances) == ({"prometheus": ["core"]}, {})
    assert installed.components == {"prometheus", "host_detection"}
    groups = [group for text in files.values() for group in yaml.safe_load(text)["groups"]]
    alerts = [rule for group in groups for rule in group["rules"] if "alert" in rule]
    assert installed.alerts == {(rule["alert"], rule["labels"]["severity"]) for rule in alerts}


def test_the_record_of_the_watched_workloads_opens_whole():
    """`Record.format` of 32a75d5d wrote the sample for simulated workloads. Nothing was replaced."""
    text = (RELEASED / "32a75d5d/watched.json").read_text()
    record = read_record({"metadata": {"annotations": {"custodes/watched": text}}}, "stack")
    assert json.loads(record.format()) == json.loads(text)


@pytest.mark.parametrize(
    ("reload_after", "health", "evidence"),
    [
        pytest.param(0, "PROVEN", "passed a test alert at 2027-01-04", id="no reload"),
        pytest.param(30, "DOUBTFUL", "2 accepted, 1 failed", id="a reload after the test"),
    ],
)
def test_the_receipt_of_a_delivery_test_counts_until_a_reload(reload_after, health, evidence):
    """test_alert_delivery of a6cb43ae left the receipt in a real Alertmanager, after one failed request.

    The samples are the responses of its API. metrics.txt has only the lines that `read_counters` needs for webhooks.
    """
    samples, config = RELEASED / "a6cb43ae/delivery_receipt", configure(to("pager"))
    metrics = (samples / "metrics.txt").read_text()
    counters = read_counters(lambda *_request: (200, metrics), "")
    counters = counters._replace(loaded_at=counters.loaded_at + reload_after)
    started_at = parse_exact_time("2027-01-04T19:44:12.298Z")
    notifier = Notifier("http://a", started_at, "", 0, [], [], counters=counters, config=config)
    notifier.expired_silences = json.loads((samples / "silences.json").read_text())
    receivers = Receivers(SimpleNamespace(notifiers=[notifier], identities={}), started_at + 60)
    finding = receivers.judge(notifier, *route_alert(config, {}))
    assert finding.health.name == health
    assert evidence in finding.evidence


@pytest.mark.parametrize(("reload_after", "counts"), [(0, True), (30, False)])
def test_a_receipt_with_the_time_of_the_reload_counts_until_the_next(reload_after, counts):
    """The sample is the request of `store_receipt` of 7d3df535, for simulated counters with the receiver's name."""
    samples = RELEASED / "7d3df535/delivery_receipt"
    counters = read_counters(lambda *_request: (200, (samples / "metrics.txt").read_text()), "")
    counters = counters._replace(loaded_at=counters.loaded_at + reload_after)
    silence = json.loads((samples / "silence.json").read_text())
    found = receipts.find_receipt([silence], receipts.build_receipt("pager", "webhook", 1799091852.298, counters))
    assert found == (parse_exact_time(silence["startsAt"]) if counts else 0)


def test_the_deadlines_of_new_targets_open_whole_and_are_kept():
    """`format_record` of 7d3df535 wrote the sample for a new target, a new backup and an optional scanner."""
    text = (RELEASED / "7d3df535/deadlines.txt").read_text()
    deadlines = awaited.read_record(text)
    assert awaited.format_record(deadlines) == text.strip()
    subjects = [awaited.Subject(awaited.TARGET, "vault", "vault-1:8200"), awaited.Subject(awaited.BACKUP)]
    optional = [awaited.Subject(awaited.SCANNER, "node", "app-1:9100")]
    assert awaited.plan(subjects, optional, deadlines, 1799000600) == deadlines
