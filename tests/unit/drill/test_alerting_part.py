# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the whole alerting part with two simulated Alertmanagers, and the verdicts that come from the search."""

from __future__ import annotations

import pytest
from unit.drill.simulation import Simulation

FIRST, SECOND = "https://am-1", "https://am-2"


class Alertmanagers(Simulation):
    """Each Alertmanager delivers to one receiver, unless it is `mute`. The `firing` alerts have only names."""

    def __init__(self, receiver="webhook", **changes):
        given = {"alertmanagers": [FIRST, SECOND], "alerting_labels": {}, "receiver": {"type": receiver}}
        super().__init__("alerting", **{**given, **changes})
        self.mute = set()
        self.firing = []
        self.resolved = []
        self._delivered = []

    def alertmanager_alert_info(self, ignore, **_options):
        return {"alerts": [{"labels": {"alertname": name}} for name in self.firing if name not in ignore]}

    def alertmanager_alert(self, url, labels, state="firing", **_options):
        if state == "resolved":
            self.resolved.append(url)
        elif url not in self.mute:
            self._delivered.append(labels["drill"])
        return {"sent": self.part.clock()}

    def alert_receiver_info(self, marker, **_options):
        has_arrived = any(marker in text for text in self._delivered)
        return {"arrived": has_arrived, "problem": "", "arrived_at": self.part.clock() + 3, "alert_id": "Q1"}

    def follow_alert(self, url, **_options):
        if url in self.mute:
            return {"failed": True, "msg": "No notification was sent."}
        return {"receivers": ["pager"]}


@pytest.mark.parametrize("receiver", ["webhook", "pagerduty", "slack"])
@pytest.mark.parametrize(("mute", "healthy"), [(FIRST, SECOND), (SECOND, FIRST)])
def test_each_alertmanager_has_its_own_verdict(mute, healthy, receiver):
    alertmanagers = Alertmanagers(receiver)
    alertmanagers.mute = {mute}
    result = alertmanagers.play()
    assert result["failure_reason"].startswith(mute)
    assert alertmanagers.list_subjects("passed") == [healthy]
    assert alertmanagers.resolved == [FIRST, SECOND]


def test_a_route_to_a_chat_is_recorded_as_no_page():
    alertmanagers = Alertmanagers("slack")
    alertmanagers.follow_alert = lambda **_options: {"receivers": ["chat"], "only_notifies": True}
    result = alertmanagers.play()
    assert ["not paged" in text for text in result["deviations"]] == [True, True]


def test_a_silence_that_has_kept_the_alert_back_is_named():
    alertmanagers = Alertmanagers()
    alertmanagers.mute = {FIRST}
    alertmanagers.follow_alert = lambda **_options: {"obstacle": "The silence s1 suppresses the alert."}
    assert "The silence s1" in alertmanagers.play()["failure_reason"]


@pytest.mark.parametrize("alert", ["AlertmanagerFailedToSendAlerts", "PrometheusNotificationsFailing"])
def test_the_alert_about_a_dead_pager_does_not_skip_the_part(alert):
    alertmanagers = Alertmanagers()
    alertmanagers.mute = {FIRST, SECOND}
    alertmanagers.firing = [alert]
    result = alertmanagers.play()
    assert "skip_reason" not in result
    assert alertmanagers.list_subjects("failed") == [FIRST, SECOND]


def test_a_prometheus_that_reaches_no_alertmanager_fails_the_part():
    alertmanagers = Alertmanagers(estate={"senders": {"https://prom-1": "", "https://prom-2": "No Alertmanager."}})
    result = alertmanagers.play()
    assert result["failure_reason"] == "https://prom-2: No Alertmanager."
    assert alertmanagers.list_subjects("passed") == [FIRST, SECOND]


@pytest.mark.parametrize(
    ("environment", "is_planned", "failed"), [("prod", True, []), ("live", True, ["drill.yml"]), ("live", False, [])]
)
def test_the_planned_labels_must_still_be_those_of_a_rule(environment, is_planned, failed):
    estate = {"real_labels": [{"priority": "P1", "env": environment, "team": "db"}]}
    labels = {"priority": "P1", "env": "prod"}
    alertmanagers = Alertmanagers(estate=estate, alerting_labels=labels, has_planned_labels=is_planned)
    alertmanagers.play()
    assert alertmanagers.list_subjects("failed") == failed


class Watcher(Simulation):
    """The fault fires an alert. The webhook has a resolved page with its name, and the new one if it `delivers`."""

    def __init__(self, starts_at, notified_as, delivers, receiver="webhook"):
        fault = {"host": "mon-2", "unreachable": ["mon-1:9090"]}
        given = {"alertmanagers": [FIRST], "receiver": {"type": receiver}, "monitoring_labels": {"alertname": "Down"}}
        super().__init__("monitoring", monitoring_fault=fault, **given)
        self._starts_at = starts_at
        self._page = f"Down {notified_as}" if delivers else ""

    def alertmanager_alert_info(self, **_options):
        return {"alerts": [{"startsAt": self._starts_at}] if self.blocked else []}

    def alert_receiver_info(self, marker, **_options):
        pages = "Down 2027-01-15T07:00:00.5Z" + (self._page if self.blocked else "")
        return {"arrived": marker in pages, "problem": "", "arrived_at": self.part.clock(), "alert_id": marker}


@pytest.mark.parametrize("delivers", [True, False])
@pytest.mark.parametrize(("listed", "notified"), [(".123Z", ".123Z"), (".120Z", ".12Z"), (".000Z", "Z")])
def test_an_old_page_in_a_webhook_neither_blocks_nor_passes_the_monitoring_part(listed, notified, delivers):
    watcher = Watcher(f"2027-01-15T08:00:10{listed}", f"2027-01-15T08:00:10{notified}", delivers)
    result = watcher.play()
    assert watcher.touched == {"mon-2"}
    assert ("failure_reason" not in result) == delivers


def test_a_pager_would_merge_the_alert_into_its_open_incident():
    watcher = Watcher("", "", delivers=True, receiver="pagerduty")
    assert "still has an open alert Down" in watcher.play()["failure_reason"]
    assert not watcher.touched
