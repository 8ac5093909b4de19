# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Open the files that the rollout and the assessment of released commits wrote.

32a75d5d ran deploy_host_detection and assess_hosts on a real host with a new cron job, and an unreachable host. The
code of a6cb43ae and of 7d3df535 wrote its samples for the fixture `host`, with a cron job and a stopped timer.
Nothing was replaced.
"""

import json
from datetime import UTC, datetime

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host import receipts
from ansible_collections.custodes.security_dr.plugins.module_utils.detection import health
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.fleet import installation, rollout
from unit.detection.fleet.test_view import assess
from unit.test_released_assessments import RELEASED, list_fields, load

pytestmark = [pytest.mark.slow, pytest.mark.parametrize("commit", ["32a75d5d", "a6cb43ae", "7d3df535"])]


def install(host, commit, name, path):
    host.file(path, (RELEASED / commit / "fleet" / name).read_text())


def test_the_receipts_cover_the_scanner_and_outlast_a_new_one(host, commit):
    install(host, commit, "receipts.json", receipts.FILE)
    old = load(commit, "fleet/receipts.json")["files"]
    assert receipts.load(str(host.root)) == {path: old[path][-1] for path in health.FILES}
    host.install(health.AGENT, "the agent of this release")
    history = [old[health.AGENT][-1], receipts.describe_file(str(host.real_path(health.AGENT)))]
    assert json.loads(host.real_path(receipts.FILE).read_text())["files"] == {**old, health.AGENT: history}


def test_a_host_with_the_digest_of_the_release_is_upgraded_once(host, commit):
    install(host, commit, "installed.json", "/state/installed.json")
    results = [installation.inspect(host.scanner(), "digest", "", record=True) for _run in range(2)]
    assert [(result["is_current"], result["problems"]) for result in results] == [(False, []), (True, [])]


def test_a_rollout_to_another_host_keeps_the_summary_whole(host, commit):
    install(host, commit, "summary.json", "/summary.json")
    old = load(commit, "fleet/summary.json")
    batch = rollout.Batch(["new"], ["new"], {"new": {"changed": True}}, inventory=["new", *old["hosts"]])
    rollout.add_batch(host.root, batch, datetime.now(UTC))
    hosts = json.loads(host.real_path("/summary.json").read_text())["hosts"]
    del hosts["new"]
    assert hosts == {name: {**entry, "updated": old["updated"]} for name, entry in old["hosts"].items()}


def test_the_assessment_keeps_its_fields(host, commit):
    host.file("/etc/cron.d/backup", "0 3 * * * root /usr/local/bin/backup\n")
    host.scan()
    host.units[health.TIMER]["ActiveState"] = "inactive"
    assert list_fields(load(commit, "fleet/host-assessment.json")) <= list_fields(assess(one=host.reply()))
