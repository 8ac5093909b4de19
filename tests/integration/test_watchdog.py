# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the watchdog of the agent with a real Prometheus and Alertmanager."""

from __future__ import annotations

import json
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

import pytest
import requests
from ansible_collections.custodes.security_dr.plugins.module_utils.agent import zipapp
from lab.agent_file import write_agent
from lab.alertmanager import Alertmanager
from lab.processes import wait_for
from lab.prometheus import Prometheus
from lab.receiver import Receiver

ROOT = Path(__file__).resolve().parents[2]
RULES = ROOT / "roles" / "monitoring_rules" / "files" / "monitoring-health.rules.yml"
GRACE_PERIOD_SECONDS = 3


class Site(NamedTuple):
    prometheus: Prometheus
    alertmanager: Alertmanager
    receiver: Receiver
    command: list[str]

    def check(self) -> dict[str, Any]:
        """Run the agent once, like its service."""
        result = subprocess.run(self.command, capture_output=True, text=True, check=False)
        assert result.returncode == 0, result.stdout + result.stderr
        report: dict[str, Any] = json.loads(result.stdout)
        return report

    def events(self) -> list[tuple[str, str]]:
        """Return the state and the subject of each event that arrived at the webhook."""
        arrived = self.receiver.arrived("emergency")
        return [(event["state"], event["subject"]) for request in arrived for event in request.body["events"]]

    def until(self, expected: tuple[str, str], seconds: float) -> float:
        """Run the agent every second until this event arrives, and return the duration."""
        start_time = time.monotonic()

        def arrived() -> bool:
            self.check()
            time.sleep(1)
            return expected in self.events()

        wait_for(f"{expected} at the webhook, which has {self.events()}", arrived, seconds)
        return time.monotonic() - start_time


@pytest.fixture
def site(tmp_path: Path) -> Iterator[Site]:
    with Receiver() as receiver:
        alertmanager = Alertmanager(tmp_path, f"{receiver.http}/alerts")
        prometheus = Prometheus(tmp_path)
        # Send the alerts at every evaluation. The default is every minute, and the test waits for that twice.
        prometheus.command.append("--rules.alert.resend-delay=5s")
        prometheus.configure(
            {"prometheus": [f"127.0.0.1:{prometheus.port}"]},
            [RULES],
            [alertmanager.address],
            scrape_interval="1s",
            external_labels={"prometheus": "primary"},
        )
        agent, config = tmp_path / "custodes", tmp_path / "watchdog.json"
        write_agent(agent, zipapp.build(sys.executable))
        settings = {
            "state_directory": str(tmp_path / "state"),
            "prometheus": [{"name": "primary", "url": prometheus.url}],
            "alertmanager": [{"name": "main", "url": alertmanager.url}],
            "grace_period": GRACE_PERIOD_SECONDS,
            "delivery": {"destinations": [{"name": "emergency", "url": f"{receiver.http}/emergency"}]},
        }
        config.write_text(json.dumps(settings))
        config.chmod(0o600)
        (tmp_path / "state").mkdir(mode=0o700)
        command = [str(agent), "watchdog", "--run", "--json", "--config", str(config)]
        try:
            alertmanager.start()
            prometheus.start()
            alerts = f"{alertmanager.url}/api/v2/alerts?filter=alertname%3D%22Watchdog%22"
            # Prometheus discovers Alertmanager too late for the first alert. Wait for the resend.
            wait_for("the Watchdog in Alertmanager", lambda: bool(requests.get(alerts, timeout=5).json()), 120)
            yield Site(prometheus, alertmanager, receiver, command)
        finally:
            prometheus.kill()
            alertmanager.kill()


def test_notifies_the_webhook_of_failures_silences_and_recoveries(site: Site) -> None:
    assert site.check()["findings"] == []
    site.prometheus.kill()
    site.until(("new", "primary"), 120)
    site.prometheus.start()
    site.until(("resolved", "primary"), 120)
    site.alertmanager.kill()
    site.until(("new", "main"), 120)
    site.alertmanager.start()
    # The restarted Alertmanager has no alerts until Prometheus resends them.
    site.until(("resolved", "main"), 120)
    assert len(site.events()) == 4
    silence = {
        "matchers": [{"name": "alertname", "value": "Watchdog", "isRegex": False}],
        "startsAt": "2020-01-01T00:00:00Z",
        "endsAt": "2100-01-01T00:00:00Z",
        "createdBy": "test",
        "comment": "test",
    }
    requests.post(f"{site.alertmanager.url}/api/v2/silences", json=silence, timeout=5).raise_for_status()
    wait_for("the silenced Watchdog", lambda: "silenced" in str(site.check()["findings"]))
    assert len(site.events()) == 5
