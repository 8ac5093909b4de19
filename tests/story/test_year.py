# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A team protects its cluster, lives through a year, and recovers on day 400 from the kit in the safe.

LAB_SERVER chooses the product, and SEED the order of the events. With LAB_EXTRA=1, all events happen.
A fixture is a stage of the story. clock.py and estate.py say what is simulated.
"""

import json
import os
import random
import re
import time
from datetime import datetime, timedelta
from types import SimpleNamespace

import pytest
from lab.handmade import CONFIG
from lab.operator_shell import list_notes
from lab.processes import wait_for
from lab.sites import BUCKET, KIT_PASSWORD
from lab.total_loss import NEW_HOSTS
from story import events, pipeline
from story.clock import DAYS
from story.estate import start_estate
from story.judge import RPO, Judge
from story.on_call import Operator, find_command

IS_LONG = os.environ.get("LAB_EXTRA") == "1"
SEED = int(os.environ.get("SEED") or 1)
DAYS_BETWEEN_BACKUPS = 3 if IS_LONG else 40
"""The story starts only these of the year's 38,000 backups, and those that follow an event."""
UNDONE = "Set vault_server_metrics_unauthenticated|Keep a copy of that file"
"""The advice that this team does not follow: it has no telemetry."""


@pytest.fixture(scope="module")
def year():
    with start_estate(os.environ.get("LAB_SERVER") or "openbao") as estate:
        operator = Operator(estate)
        judge = Judge(estate, operator)
        operator.on_success = judge.assert_recoverable
        chance = random.Random(SEED)  # noqa: S311
        with judge.client:
            yield SimpleNamespace(estate=estate, operator=operator, judge=judge, random=chance)


def test_the_first_assessment_promises_no_recovery(year):
    verdicts = year.operator.assess()
    assert verdicts.pop("node_lost") == "survives"
    assert "survives" not in verdicts.values()


@pytest.fixture(scope="module")
def first_day(year):
    operator = year.operator
    operator.set_up_bucket()
    operator.protect()
    year.first_copy = (operator.safe / "kit.json").read_text()
    operator.follow(operator.type(find_command("README.md", "prove-vault.yml"), year.estate.kit))
    operator.deploy_scanner()
    operator.deploy_monitoring()
    operator.handle_alerts()


def test_a_second_run_has_only_notes_that_need_an_action(year, first_day):
    operator = year.operator
    first = len(operator.screens)
    operator.protect()
    operator.deploy_scanner()
    operator.deploy_monitoring()
    notes = list_notes("".join(operator.screens[first:]))
    assert [note for note in notes if not re.search(UNDONE, note)] == []


def pass_time(year, last_day, seen):
    """Let the bucket apply its rules and the agents take their backups. Add the snapshots to `seen`."""
    estate = year.estate
    for day in (*range(estate.clock.day + DAYS_BETWEEN_BACKUPS, last_day, DAYS_BETWEEN_BACKUPS), last_day):
        estate.clock.go_to(day)
        estate.s3.apply_lifecycle(BUCKET, estate.clock.now())
        estate.run_timers(["snapshot"])
        seen.update(estate.list_snapshots())
    estate.run_restore_test()
    year.judge.assert_recoverable()


@pytest.fixture(scope="module")
def last_day(year, first_day):
    """Return every snapshot that the bucket has listed."""
    drawn = [*events.ALL, *pipeline.ALL] if IS_LONG else [*events.FEW, *pipeline.FEW]
    year.random.shuffle(drawn)
    days, seen = sorted(year.random.sample(range(1, DAYS), len(drawn))), set()
    print(f"SEED={SEED}:", ", ".join(f"{event.__name__} on day {day}" for day, event in zip(days, drawn, strict=True)))
    for day, event in zip(days, drawn, strict=True):
        pass_time(year, day, seen)
        event(year)
        year.operator.handle_alerts()
        year.judge.assert_recoverable()
    pass_time(year, DAYS, seen)
    year.operator.handle_alerts()
    return seen


def test_a_healthy_estate_was_never_paged(year, last_day):
    assert year.judge.list_needless_pages() == []


def test_the_retention_has_freed_space(year, last_day):
    pages = year.estate.s3.s3().get_paginator("list_object_versions").paginate(Bucket=BUCKET)
    assert last_day - {version["Key"] for page in pages for version in page.get("Versions", ())}


def test_the_bucket_has_the_size_of_the_last_plan(year, last_day):
    planned = int(re.findall(r"(?s)Expected size .*?\((\d+)\s+bytes\)", "".join(year.operator.screens))[-1])
    estate = year.estate
    newest = max(estate.list_snapshots())
    snapshot, manifest = (estate.s3.s3().head_object(Bucket=BUCKET, Key=key) for key in (newest, f"{newest}.json"))
    # The story skips most backups. A real bucket keeps each while it is locked, and then as an earlier version.
    rules = estate.s3.s3().get_bucket_lifecycle_configuration(Bucket=BUCKET)["Rules"]
    as_version = timedelta(max(rule.get("NoncurrentVersionExpiration", {}).get("NoncurrentDays", 0) for rule in rules))
    skipped = (snapshot["ObjectLockRetainUntilDate"] - estate.clock.now() + as_version) / (RPO / 2)
    stored = estate.s3.count_bytes(BUCKET) + skipped * (snapshot["ContentLength"] + manifest["ContentLength"])
    assert planned / 1.25 <= stored <= planned * 1.25


@pytest.fixture(scope="module")
def lost_at(year, last_day):
    """All nodes die, after some writes that no backup has."""
    for host in year.estate.hosts:
        year.estate.run(host, "systemctl stop custodes-snapshot.timer custodes-snapshot.service")
    year.judge.client.wait_accepted(["balancer"])
    moment, year.dead = time.time(), list(year.estate.hosts)
    year.estate.destroy(year.operator.safe)
    year.judge.write_off()
    return moment


@pytest.fixture(scope="module")
def record(year, lost_at):
    estate = year.estate
    estate.add_blank_hosts(estate.kit / NEW_HOSTS)
    year.result = year.operator.recover()
    (file,) = estate.kit.glob("vault-recovery/recovery-*.json")
    return json.loads(file.read_text())


def test_nothing_older_than_the_stated_time_is_lost(year, lost_at, record):
    stated = datetime.fromisoformat(record["snapshot"]["taken_at"]).timestamp()
    assert 0 < lost_at - stated < RPO.total_seconds()
    recovered = year.judge.read_writes()
    assert year.judge.list_writes_before(stated) - recovered == set()
    # The ledger can see a loss: it has the writes after the last backup.
    assert year.judge.list_writes_before(lost_at) - recovered


def test_the_copy_of_the_first_day_has_installed_the_last_deployment(year, record):
    assert (year.operator.safe / "kit.json").read_text() == year.first_copy
    assert pipeline.MARK not in (year.operator.safe / "servers.json").read_text()
    for host in year.estate.hosts:
        assert year.last_deployment in year.estate.run(host, f"cat {CONFIG}")


def test_the_client_works_again_with_its_token_and_its_ca(year, record):
    year.judge.client.wait_accepted(["balancer"])


def test_the_recovery_time_ends_with_the_first_success_of_the_client(year, record):
    year.judge.client.wait_accepted(["balancer"])
    started = datetime.fromisoformat(record["started_at"]).timestamp()
    assert abs(year.judge.find_first_success(started) - (started + record["rto_seconds"])) < 2
    assert record["readable_seconds"] < record["rto_seconds"]


def test_the_loss_has_paged(year, lost_at, record):
    wait_for("a page", lambda: any(at > lost_at for _name, at in year.judge.list_pages()), 120)


def test_the_new_nodes_back_up(year, record):
    before = year.estate.list_snapshots()
    year.estate.run_timers(["snapshot"])
    assert year.estate.list_snapshots() - before
    year.judge.assert_recoverable()


@pytest.fixture(scope="module")
def watched(year, record):
    """Paste the command of the result. Return the names and addresses that only the dead nodes have had."""
    dead = {name for host in year.dead for name in (host.name, host.address)}
    dead -= {host.address for host in year.estate.hosts}
    wait_for("an alert for a dead node", lambda: year.operator.list_alerts_about(dead), 300)
    year.estate.check_out_project()
    year.operator.watch_new_nodes(year.result)
    return dead


def test_no_alert_fires_for_a_dead_node(year, watched):
    wait_for("no alert for a dead node", lambda: not year.operator.list_alerts_about(watched), 600)
    checks = year.estate.run(year.estate.monitor, "cat /etc/custodes/detect.json")
    assert [name for name in watched if f"//{name}:" in checks] == []


def test_a_sealed_new_node_pages(year, watched):
    leader, sealed_at = year.estate.find_leader(), time.time()
    assert year.estate.ask(leader, "sys/seal", method="PUT")["status"] == 204
    pages = year.judge.list_pages
    wait_for("a page", lambda: any(name == "VaultSealed" and at > sealed_at for name, at in pages()), 300)


def test_the_team_has_accepted_no_risk(year, record):
    assert "Accepted risk" not in "".join(year.operator.screens)


def test_no_screen_has_shown_a_secret(year, record):
    estate, screens = year.estate, "".join(year.operator.screens)
    keys = [key["secret_key"] for key in year.operator.keys.values()]
    secrets = [KIT_PASSWORD, estate.token, *estate.shares, *estate.withheld.values(), *keys]
    assert [secret for secret in secrets if secret in screens] == []
