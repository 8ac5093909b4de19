# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the Alertmanager and receiver clients with documented and invalid responses."""

from __future__ import annotations

import json
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import AlertingError
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager import api as alerts
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.api import (
    Alertmanager,
    Receiver,
)

URL = "https://alertmanager.example.com:9093"
MARKER = "drill-20261127T221500Z"


class Server:
    """Returns a fixed response and records the requests."""

    def __init__(self, body: Any, status: int = 200) -> None:
        self.answer = (status, body if isinstance(body, str) else json.dumps(body))
        self.requests: list[tuple[str, str, Any]] = []

    def __call__(self, method: str, path: str, body: Any = None) -> tuple[int, str]:
        self.requests.append((method, path, body))
        return self.answer


def make_alert(**labels: str) -> dict[str, Any]:
    return {"labels": labels, "annotations": {}, "startsAt": "2026-11-27T09:00:00.000Z", "status": {"state": "active"}}


def test_active_alerts_are_listed() -> None:
    server = Server([make_alert(alertname="VaultDown", severity="critical")])
    (alert_info,) = Alertmanager(server, URL).list_active_alerts()
    assert alert_info == {
        "labels": {"alertname": "VaultDown", "severity": "critical"},
        "annotations": {},
        "startsAt": "2026-11-27T09:00:00.000Z",
    }
    ((method, path, _body),) = server.requests
    assert (method, path.partition("?")[0]) == ("GET", "/api/v2/alerts")
    assert "silenced=false" in path


@pytest.mark.parametrize("body", ["<html>", "{}", "null"])
def test_invalid_alertmanager_response_is_reported(body: str) -> None:
    with pytest.raises(AlertingError, match="without a list of alerts"):
        Alertmanager(Server(body), URL).list_active_alerts()


def test_an_alert_is_posted() -> None:
    server = Server("")
    Alertmanager(server, URL).post({"alertname": "DR_DRILL_TEST"}, {"summary": "A drill."}, 0, 600)
    assert server.requests == [
        (
            "POST",
            "/api/v2/alerts",
            [
                {
                    "labels": {"alertname": "DR_DRILL_TEST"},
                    "annotations": {"summary": "A drill."},
                    "startsAt": "1970-01-01T00:00:00.000Z",
                    "endsAt": "1970-01-01T00:10:00.000Z",
                }
            ],
        )
    ]
    with pytest.raises(AlertingError, match="rejected the alert: 400, bad label"):
        Alertmanager(Server("bad label", 400), URL).post({}, {}, 0, 1)


def test_alerts_are_filtered_by_labels() -> None:
    all_alerts = [make_alert(alertname="A", severity="critical"), make_alert(alertname="B")]
    assert alerts.filter_by_labels(all_alerts, {"severity": "critical"}) == [all_alerts[0]]
    assert alerts.filter_by_labels(all_alerts, {}) == all_alerts


@pytest.mark.parametrize(
    ("kind", "body", "acknowledged"),
    [
        ("webhook", {"arrived": [{"labels": {"drill": MARKER}}]}, None),
        ("pagerduty", {"incidents": [{"id": "Q1", "title": "x"}, {"id": "Q2", "title": f"DR {MARKER}"}]}, False),
        ("pagerduty", {"incidents": [{"id": "Q2", "status": "acknowledged", "title": f"DR {MARKER}"}]}, True),
        ("opsgenie", {"data": [{"id": "Q2", "acknowledged": True, "message": f"DR {MARKER}"}]}, True),
        ("jsm", {"values": [{"id": "Q2", "acknowledged": False, "message": f"DR {MARKER}"}]}, False),
    ],
)
def test_a_delivered_alert_is_found(kind: str, body: Any, acknowledged: bool | None) -> None:
    alert_info = Receiver(kind, Server(body), URL).find_alert(MARKER, 0)
    assert alert_info == {"id": MARKER if kind == "webhook" else "Q2", "acknowledged": acknowledged}


@pytest.mark.parametrize(
    ("kind", "body"),
    [("webhook", "nothing"), ("pagerduty", {"incidents": []}), ("opsgenie", {"data": []}), ("jsm", {"values": []})],
)
def test_an_undelivered_alert_is_not_found(kind: str, body: Any) -> None:
    assert Receiver(kind, Server(body), URL).find_alert(MARKER, 0) is None


@pytest.mark.parametrize(("count", "is_incomplete"), [(99, False), (100, True)])
def test_a_full_page_is_an_incomplete_search(count: int, is_incomplete: bool) -> None:
    receiver = Receiver("jsm", Server({"values": [{"id": "other"}] * count}), URL)
    assert receiver.find_alert(MARKER, 0) is None
    assert receiver.is_incomplete is is_incomplete


@pytest.mark.parametrize("kind", ["pagerduty", "opsgenie", "jsm"])
def test_invalid_receiver_response_is_reported(kind: str) -> None:
    with pytest.raises(AlertingError, match=r"returned HTTP 401: .*token"):
        Receiver(kind, Server("no", 401), URL).find_alert(MARKER, 0)
    with pytest.raises(AlertingError, match="did not return a list"):
        Receiver(kind, Server({"incidents": 7}), URL).find_alert(MARKER, 0)


def test_each_receiver_gets_the_token_in_its_own_header() -> None:
    assert alerts.build_auth_headers("pagerduty", "k")["Authorization"] == "Token token=k"
    assert alerts.build_auth_headers("opsgenie", "k") == {"Authorization": "GenieKey k"}
    assert alerts.build_auth_headers("jsm", "k") == {"Authorization": "Bearer k"}
    assert alerts.build_auth_headers("jsm", "a@example.com:k") == {"Authorization": "Basic YUBleGFtcGxlLmNvbTpr"}
    assert alerts.build_auth_headers("webhook", "") == {}


def test_waiting_repeats_the_query_until_there_is_a_result() -> None:
    pauses: list[float] = []
    answers = iter([None, None, "there"])
    assert alerts.wait_for(lambda: next(answers), 50, pauses.append, pauses.__len__) == ("there", 2, "")


def test_a_timeout_returns_the_last_problem() -> None:
    pauses: list[float] = []

    def poll() -> None:
        raise AlertingError("no answer")

    assert alerts.wait_for(poll, 2, pauses.append, pauses.__len__) == (None, 2, "no answer")


@pytest.mark.parametrize(
    ("kind", "key", "details"),
    [
        ("pagerduty", "incidents", "/incidents/B/alerts"),
        ("opsgenie", "data", "/v2/alerts/B"),
        ("jsm", "values", "/v1/alerts/B"),
    ],
)
def test_an_alert_whose_title_lacks_the_marker_is_found(kind, key, details):
    def simulated(_method, path):
        return 200, json.dumps({"details": MARKER} if path == details else {key: [{"id": "A"}, {"id": "B"}]})

    assert Receiver(kind, simulated, URL).find_alert(MARKER, 0) == {"id": "B", "acknowledged": False}
