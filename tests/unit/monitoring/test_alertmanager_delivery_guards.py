# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The delivery test never reports a false success. Alertmanager, the receiver's API and the clock are simulated."""

from __future__ import annotations

import json
from dataclasses import dataclass, field
from types import SimpleNamespace
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import AlertingError
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager import tasks
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.delivery import DeliveryTest
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.endpoint import Endpoint

WEBHOOK, SLACK = 'integration="webhook"', 'integration="slack"'
COUNTERS = ("notifications", "notifications_failed", "notification_requests", "notification_requests_failed")
ACCEPTED, REJECTED, PENDING = (1, 0, 1, 0), (1, 1, 1, 1), (1, 0, 0, 0)
TWO_TYPES = "  webhook_configs:\n  - a: b\n  slack_configs:\n  - a: b\n"
SECOND_PEER = {"name": "b", "peers": [{"name": "a"}, {"name": "b"}]}


@dataclass
class Site:
    """An Alertmanager with the receiver `page`. Each event has a time, labels, and an increase of each counter."""

    events: list[tuple[float, str, tuple[int, ...]]] = field(default_factory=lambda: [(1, WEBHOOK, ACCEPTED)])
    integrations: str = "  webhook_configs:\n  - a: b\n"
    route: str = '  - delivery_test="page"\n'
    names: tuple[str, ...] = ("page",)
    routed_to: tuple[str, ...] = ("page",)
    state: str = "active"
    heartbeats: tuple[str, ...] = ()
    cluster: dict[str, Any] = field(default_factory=dict)
    restart_at: float = 1000
    metrics_status: int = 200
    in_api: bool | None = None
    api_of: str = "page"
    now: float = 0

    def sleep(self, seconds: float) -> None:
        self.now += seconds

    def send(self, method: str, path: str, *_body: Any) -> tuple[int, str]:
        if path == "/metrics":
            lines = [f"process_start_time_seconds {int(self.now > self.restart_at)}"]
            for time, labels, values in [(0, WEBHOOK, (0, 0, 0, 0)), *self.events]:
                if time <= self.now:
                    lines += [f"alertmanager_{name}_total{{{labels}}} {n}" for name, n in zip(COUNTERS, values)]
            return self.metrics_status, "\n".join(lines)
        config = f"route:\n{self.route}receivers:\n- name: page\n{self.integrations}"
        receivers = [{"name": name} for name in (self.routed_to if "test_id" in path else self.heartbeats)]
        answers = {
            "/api/v2/status": {"config": {"original": config}, "cluster": self.cluster},
            "/api/v2/receivers": [{"name": name} for name in self.names],
        }
        alerts = [{"receivers": receivers, "status": {"state": self.state}}] if receivers else []
        return 200, json.dumps(answers.get(path, alerts)) if method == "GET" else ""

    def connect(self, *_options: Any) -> DeliveryTest:
        return DeliveryTest(self.send, "http://a", sleep=self.sleep, clock=lambda: self.now)


def run(site: Site, monkeypatch: pytest.MonkeyPatch) -> tuple[str, bool]:
    """Return the result of the receiver, and whether the task passes."""
    api = SimpleNamespace(find_alert=lambda *_marker: {"id": "a"} if site.in_api else None)
    monkeypatch.setattr(tasks, "DeliveryTest", site.connect)
    monkeypatch.setattr(tasks, "_connect", lambda *_options: api)
    verify = [] if site.in_api is None else [tasks.ReceiverApi(site.api_of, "webhook")]
    try:
        result = tasks.verify_delivery(SimpleNamespace(check_mode=False), Endpoint("http://a"), verify=verify, wait=0)
    except AlertingError as error:
        if not error.fields:
            raise
        return error.fields["receivers"][0]["result"], False
    return result["receivers"][0]["result"], True


CASES: dict[str, tuple[dict[str, Any], str]] = {
    "accepted": ({}, "accepted"),
    "in the API": ({"in_api": True}, "seen"),
    "not in the API": ({"in_api": False}, "not_seen"),
    "rejected": ({"events": [(1, WEBHOOK, REJECTED)]}, "failed"),
    "rejected, also gets a heartbeat": ({"events": [(1, WEBHOOK, REJECTED)], "heartbeats": ("page",)}, "failed"),
    "a request fails and is retried": ({"events": [(1, WEBHOOK, (1, 0, 1, 1))]}, "failed"),
    "only another type": ({"events": [(1, SLACK, ACCEPTED)]}, "failed"),
    "only another receiver": ({"events": [(1, f'{WEBHOOK},receiver_name="other"', ACCEPTED)]}, "failed"),
    "only an earlier notification": ({"events": [(0, WEBHOOK, PENDING), (1, WEBHOOK, (0, 0, 1, 0))]}, "inconclusive"),
    "one of two webhooks": ({"integrations": "  webhook_configs:\n  - a: b\n  - a: c\n"}, "failed"),
    "one of two types": ({"integrations": TWO_TYPES, "in_api": True}, "failed"),
    "one of two types is unclear": (
        {
            "integrations": TWO_TYPES,
            "in_api": True,
            "events": [(1, WEBHOOK, ACCEPTED), (1, SLACK, ACCEPTED), (1, SLACK, REJECTED)],
        },
        "inconclusive",
    ),
    "another alert is faster": ({"events": [(0.2, WEBHOOK, ACCEPTED), (1, WEBHOOK, REJECTED)]}, "inconclusive"),
    "hangs while another is accepted": (
        {"events": [(1, WEBHOOK, ACCEPTED), (1, WEBHOOK, PENDING), (16, WEBHOOK, (0, 1, 1, 1))]},
        "inconclusive",
    ),
    "a second peer sends late": (
        {"cluster": SECOND_PEER, "events": [(1, WEBHOOK, ACCEPTED), (16, WEBHOOK, REJECTED)]},
        "inconclusive",
    ),
    "silenced": ({"state": "suppressed"}, "suppressed"),
    "routed elsewhere": ({"routed_to": ("other",)}, "unreachable"),
    "also routed elsewhere": ({"routed_to": ("page", "other")}, "unreachable"),
    "dropped": ({"routed_to": ()}, "unreachable"),
    "no test route": ({"route": ""}, "unreachable"),
    "nothing but a heartbeat": ({"route": "", "heartbeats": ("page",)}, "heartbeat"),
}


@pytest.mark.parametrize("case", CASES)
def test_only_a_proven_delivery_passes(case: str, monkeypatch: pytest.MonkeyPatch) -> None:
    options, result = CASES[case]
    assert run(Site(**options), monkeypatch) == (result, result in ("accepted", "seen"))


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"restart_at": 1}, "has restarted"),
        ({"metrics_status": 503}, "without notification counters"),
        ({"cluster": {"status": "settling"}}, "still settling"),
        ({"names": ("page", "other")}, "Cannot find the receivers"),
        ({"in_api": False, "api_of": "pgae"}, "unknown receiver pgae"),
    ],
)
def test_unreliable_data_ends_the_test(options: dict[str, Any], message: str, monkeypatch: pytest.MonkeyPatch) -> None:
    with pytest.raises(AlertingError, match=message):
        run(Site(**options), monkeypatch)


def test_a_misspelled_receiver_is_refused() -> None:
    with pytest.raises(AlertingError, match="has no receiver pgae"):
        Site().connect().plan(["page", "pgae"])


@pytest.mark.parametrize(("named", "results"), [([], []), (["page"], ["unreachable"])])
def test_a_named_receiver_without_an_integration_is_not_dropped(named, results):
    assert [item["result"] for item in Site(integrations="").connect().plan(named)] == results
