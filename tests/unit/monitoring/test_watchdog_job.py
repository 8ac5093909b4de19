# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test which failures the watchdog detects, and when it reports them as new and as resolved."""

from __future__ import annotations

import io
import json
import time
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.agent.watchdog import Watchdog
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ConfigError
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring import watchdog
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.watchdog import Settings
from ansible_collections.custodes.security_dr.plugins.module_utils.net.transport import HttpError, Response

START = 1_800_000_000.0
STEP = 30.0


def make_config(**overrides: Any) -> dict[str, Any]:
    return {
        "prometheus": [{"name": "one", "url": "http://127.0.0.1:9090/"}],
        "alertmanager": [{"name": "am", "url": "http://127.0.0.1:9093"}],
        "delivery": {"destinations": [{"name": "pager", "url": "https://hook.example.com/x"}]},
        **overrides,
    }


class World:
    """Simulate Prometheus, Alertmanager and a webhook that can fail. The watchdog runs every 30 seconds."""

    def __init__(self, directory: Path) -> None:
        self.settings = Settings.from_config(make_config(state_directory=str(directory)))
        self.now = START - STEP
        self.ready_status = 200
        self.unreachable = ""
        self.heartbeat_sent_at: float | None = START
        self.resends_heartbeat = True
        self.state = "active"
        self.labels: dict[str, str] = {}
        self.other_servers: list[str] = []
        self.body: bytes | None = None
        self.webhook_status = 200
        self.received: list[dict[str, Any]] = []

    def fetch(self, url: str, _ca: str | None, _timeout: float) -> Response:
        if self.unreachable and self.unreachable in url:
            raise HttpError("refused", "Connection refused.")
        if url == "http://127.0.0.1:9090/-/ready":
            return Response(self.ready_status)
        assert url == "http://127.0.0.1:9093/api/v2/alerts?filter=alertname%3D%22Watchdog%22"
        if self.resends_heartbeat and self.heartbeat_sent_at is not None:
            self.heartbeat_sent_at = self.now
        stamp = time.strftime("%Y-%m-%dT%H:%M:%S.123456789Z", time.gmtime(self.heartbeat_sent_at or 0))
        alerts: list[dict[str, Any]] = []
        if self.heartbeat_sent_at is not None:
            alerts = [{"status": {"state": self.state}, "updatedAt": stamp, "labels": self.labels}]
        for name in self.other_servers:
            stamp = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(self.now))
            alerts.append({"status": {"state": "active"}, "updatedAt": stamp, "labels": {"prometheus": name}})
        return Response(200, json.dumps(alerts).encode() if self.body is None else self.body)

    def post(self, _url: str, body: bytes, *_rest: Any) -> Response:
        if self.webhook_status < 300:
            self.received += json.loads(body)["events"]
        return Response(self.webhook_status)

    def run_watchdog(self, step: float = STEP) -> dict[str, Any]:
        self.now += step
        return watchdog.run(self.settings, "1", lambda: self.now, self.fetch, self.post)

    def run_until_notified(self, max_runs: int = 20) -> float:
        """Return the seconds until the webhook gets an event."""
        started_at, initial_count = self.now, len(self.received)
        for _iteration in range(max_runs):
            self.run_watchdog()
            if len(self.received) > initial_count:
                return self.now - started_at
        pytest.fail("no notification was sent")


@pytest.fixture
def world(tmp_path: Path) -> World:
    simulation = World(tmp_path)
    assert simulation.run_watchdog()["findings"] == []
    return simulation


@pytest.mark.parametrize("gone", ["9090", "9093"])
def test_failed_server_and_its_recovery_are_reported_within_two_minutes(world: World, gone: str) -> None:
    world.unreachable = gone
    assert world.run_until_notified() <= 90
    assert [event["state"] for event in world.received] == ["new"]
    assert world.received[0]["rule"] == "heartbeat.missing"
    assert world.received[0]["severity"] == "critical"
    assert "cannot be reached" in world.received[0]["summary"]
    world.unreachable = ""
    assert world.run_until_notified() == STEP
    assert world.received[1]["state"] == "resolved"


def test_restart_causes_no_alert(world: World) -> None:
    world.ready_status = 503
    world.run_watchdog()
    world.ready_status = 200
    world.run_watchdog()
    # A restarted Alertmanager has no alert until Prometheus sends it again.
    world.heartbeat_sent_at = None
    world.run_watchdog()
    world.run_watchdog()
    world.heartbeat_sent_at = START
    for _iteration in range(10):
        world.run_watchdog()
    assert world.received == []


def test_prometheus_that_is_not_ready_is_reported(world: World) -> None:
    world.ready_status = 503
    assert world.run_until_notified() <= 90
    assert "HTTP 503" in world.received[0]["summary"]


def test_alert_that_is_never_sent_is_reported(world: World) -> None:
    world.heartbeat_sent_at = None
    assert world.run_until_notified() <= 210
    assert "has no Watchdog alert" in world.received[0]["summary"]


def test_outdated_alert_is_reported_although_it_still_fires(world: World) -> None:
    world.resends_heartbeat = False
    assert world.run_until_notified() == 210
    assert "210 seconds ago" in world.received[0]["summary"]


def test_prometheus_that_sends_no_alert_is_reported_while_the_other_one_works(world: World) -> None:
    world.heartbeat_sent_at, world.other_servers = None, ["one", "two"]
    assert world.run_watchdog()["findings"] == []
    world.other_servers = ["two"]
    assert 180 <= world.run_until_notified() <= 210
    (received,) = world.received
    assert "has no Watchdog alert from Prometheus one, only from " in received["summary"]
    assert "two" in received["summary"]
    world.other_servers = ["one"]
    world.run_until_notified()
    assert world.received[-1]["state"] == "resolved"


def test_one_outdated_or_silenced_alert_is_reported_while_the_other_one_works(world: World) -> None:
    world.labels, world.other_servers = {"prometheus": "one"}, ["two"]
    world.run_watchdog()
    world.state = "suppressed"
    assert world.run_until_notified() <= STEP
    assert "from Prometheus one is silenced" in world.received[0]["summary"]
    world.state = "active"
    world.run_until_notified()
    world.resends_heartbeat = False
    assert 180 <= world.run_until_notified() <= 210
    assert "last received the Watchdog alert from Prometheus one" in world.received[-1]["summary"]


def test_silenced_alert_is_reported_immediately(world: World) -> None:
    world.state = "suppressed"
    assert world.run_until_notified() == STEP
    assert "silenced" in world.received[0]["summary"]


@pytest.mark.parametrize("body", [b"no JSON", b"{}x", b'{"a": 1}', b'[{"status": {}}]', b'[{"status": 1}]', b"[null]"])
def test_invalid_list_of_alerts_is_reported(world: World, body: bytes) -> None:
    world.body = body
    world.run_until_notified()
    assert "Check its URL." in world.received[0]["summary"]


def test_invalid_time_of_an_alert_is_reported(world: World) -> None:
    world.body = b'[{"status": {"state": "active"}, "updatedAt": "yesterday"}]'
    world.run_until_notified()


def test_first_run_reports_immediately(tmp_path: Path) -> None:
    world = World(tmp_path)
    world.unreachable = "9090"
    world.run_watchdog()
    assert [event["subject"] for event in world.received] == ["one"]


def test_time_while_the_host_was_suspended_does_not_count(world: World) -> None:
    world.run_watchdog()
    world.unreachable = "9093"
    world.run_watchdog(step=30)
    world.unreachable = ""
    world.run_watchdog(step=36_000)
    assert world.received == []


def test_outage_is_reported_once_and_again_after_the_reminder_interval(world: World) -> None:
    world.unreachable = "9093"
    for _iteration in range(30):
        world.run_watchdog()
    assert [event["state"] for event in world.received] == ["new"]
    for _iteration in range(120):
        world.run_watchdog()
    assert [event["state"] for event in world.received] == ["new", "reminded"]


def test_failure_lasts_until_the_heartbeat_resumes(world: World) -> None:
    world.unreachable = "9093"
    world.run_until_notified()
    world.unreachable, world.heartbeat_sent_at = "", None
    for _iteration in range(3):
        world.run_watchdog()
    assert [event["state"] for event in world.received] == ["new"]
    world.heartbeat_sent_at = START
    world.run_watchdog()
    assert [event["state"] for event in world.received] == ["new", "resolved"]


def test_undelivered_event_is_sent_later(world: World) -> None:
    world.webhook_status, world.unreachable = 503, "9093"
    for _iteration in range(4):
        report = world.run_watchdog()
    assert report["delivery"]["destinations"]["pager"]["problem"] == "It returned HTTP 503."
    assert report["problem"] is None
    world.webhook_status = 200
    world.run_watchdog(step=3000)
    assert [event["state"] for event in world.received] == ["new"]


def test_runs_fail_until_the_webhook_accepts_a_refused_alert(world: World) -> None:
    world.unreachable, world.webhook_status = "9093", 401
    reports = [world.run_watchdog() for _iteration in range(6)]
    refusal = "The webhook pager refused 1 alert (HTTP 401)."
    assert [report["problem"] for report in reports[-3:]] == [refusal] * 3
    world.unreachable = ""
    assert world.run_watchdog()["problem"] == refusal
    # The token is valid again, so the on-call engineer learns of the outage and of its end.
    world.webhook_status = 200
    world.received.clear()
    assert world.run_watchdog()["problem"] is None
    assert [event["state"] for event in world.received] == ["new", "resolved"]
    world.unreachable = "9093"
    world.run_until_notified()
    assert world.run_watchdog()["problem"] is None


def test_unreadable_ca_file_is_reported_as_a_blind_spot(world: World, monkeypatch: Any) -> None:
    def fetch(*_arguments: Any) -> Response:
        raise HttpError("ca", "No CA.")

    monkeypatch.setattr(world, "fetch", fetch)
    report = world.run_watchdog()
    assert len(report["blind_spots"]) == 2
    assert watchdog.read_outcome(report).exit_code == 1
    assert {event["rule"] for event in world.received} == {"scan.blind_spot"}


@pytest.mark.parametrize(
    ("changed", "text"),
    [
        ({"alertmanager": []}, "Add at least one server"),
        ({"alertmanager": [{"name": "a"}]}, "is missing 'url'"),
        ({"alertmanager": [{"name": "a", "url": "ftp://x"}]}, "not a valid URL"),
        ({"alertmanager": 2 * [{"name": "a", "url": "http://x"}]}, "twice"),
        ({"alert": 'x"}'}, "must be an alert name"),
        ({"delivery": {}}, "Add at least one webhook"),
        ({"state_directory": "here"}, "absolute path"),
        ({"grace_period": 0}, "greater than 0"),
        ({"unknown": 1}, "Unknown option 'unknown' in configuration file"),
    ],
)
def test_invalid_configuration_is_rejected(changed: dict[str, Any], text: str) -> None:
    with pytest.raises(ConfigError, match=text):
        Settings.from_config(make_config(**changed))


def test_command_validates_its_configuration_and_prints_its_last_run(tmp_path: Path) -> None:
    file = tmp_path / "watchdog.json"
    file.write_text(json.dumps(make_config(state_directory=str(tmp_path))))

    def run_command(**overrides: Any) -> tuple[int, str]:
        out = io.StringIO()
        options = {"run": False, "last": False, "check_config": False, "json": False, "config": str(file), **overrides}
        return Watchdog.run(SimpleNamespace(**options), {}, out), out.getvalue()

    assert run_command(check_config=True) == (0, f"{file} is valid.\n")
    assert "no recorded run" in run_command(last=True)[1]
    file.write_text(json.dumps(make_config(alertmanager=[])))
    with pytest.raises(ConfigError, match="Add at least one server"):
        run_command(check_config=True)
