# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test how a test waits for requests to a webhook without polling."""

from __future__ import annotations

import json
import threading
import time
import urllib.request
from collections.abc import Iterator
from typing import Any

import pytest
from lab.processes import LabError
from lab.receiver import Receiver, control

DOWN = {"status": "firing", "labels": {"alertname": "PrometheusDown"}}


@pytest.fixture
def receiver() -> Iterator[Receiver]:
    with Receiver() as server:
        yield server


def send(receiver: Receiver, body: Any) -> None:
    request = urllib.request.Request(f"{receiver.http}/hook", json.dumps(body).encode(), method="POST")
    urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=10).close()


def make_alert(name: str, status: str = "firing") -> dict[str, Any]:
    return {"status": "firing", "alerts": [{"status": status, "labels": {"alertname": name, "instance": "mon-1:9090"}}]}


def wait(receiver: Receiver, *patterns: Any, **options: Any) -> Any:
    return control(f"{receiver.http}/control", "POST", "hook", {"patterns": list(patterns), "seconds": 0, **options})


def test_matches_part_of_an_object(receiver: Receiver) -> None:
    before = time.time()
    send(receiver, make_alert("PrometheusDown"))
    result = wait(receiver, DOWN, "on-1:90")
    assert result["missing"] == []
    assert before <= result["time"] <= time.time()


@pytest.mark.parametrize(
    "pattern",
    [
        {"status": "resolved", "labels": {"alertname": "PrometheusDown"}},
        {"status": "firing", "labels": {"alertname": "AlertmanagerDown"}},
        {"status": "firing", "labels": {"alertname": "PrometheusDown", "instance": "mon-2:9090"}},
        # The two values are in different objects.
        {"status": "firing", "alertname": "PrometheusDown"},
        {"labels": "PrometheusDown"},
        "mon-2",
        "alertname",
    ],
)
@pytest.mark.slow
def test_reports_content_that_did_not_arrive(receiver: Receiver, pattern: Any) -> None:
    send(receiver, make_alert("PrometheusDown"))
    assert wait(receiver, pattern, DOWN)["missing"] == [pattern]


def test_ignores_earlier_and_refused_requests(receiver: Receiver) -> None:
    send(receiver, make_alert("PrometheusDown"))
    (request,) = receiver.arrived("hook")
    assert wait(receiver, DOWN, since=request.time) == {"missing": [DOWN], "time": 0.0}
    receiver.forget("hook")
    receiver.answer("hook", 500)
    with pytest.raises(urllib.error.HTTPError):
        send(receiver, make_alert("PrometheusDown"))
    assert wait(receiver, DOWN)["missing"] == [DOWN]


def test_returns_the_time_of_the_last_matching_request(receiver: Receiver) -> None:
    for name in ("Watchdog", "PrometheusDown", "PrometheusDown"):
        send(receiver, make_alert(name))
    assert wait(receiver, DOWN)["time"] == receiver.arrived("hook")[1].time


def test_waits_for_the_request(receiver: Receiver) -> None:
    waiting = threading.Event()
    results: list[Any] = []

    def wait_for_alert() -> None:
        waiting.set()
        results.append(wait(receiver, DOWN, seconds=60))

    thread = threading.Thread(target=wait_for_alert)
    thread.start()
    waiting.wait()
    send(receiver, make_alert("Watchdog"))
    send(receiver, make_alert("PrometheusDown"))
    thread.join()
    assert results == [{"missing": [], "time": receiver.arrived("hook")[1].time}]


def test_stopping_the_receiver_ends_the_wait(receiver: Receiver) -> None:
    results: list[Any] = []
    thread = threading.Thread(target=lambda: results.append(receiver.wait("hook", [DOWN], seconds=600)))
    thread.start()
    receiver.stop()
    thread.join()
    assert results == [([DOWN], 0.0)]
    receiver.stop = lambda: None  # type: ignore[method-assign] # already stopped


def test_raises_on_invalid_requests(receiver: Receiver) -> None:
    with pytest.raises(LabError, match=r"PUT http://.*/control/hook .* answered 400: .*is not a status"):
        control(f"{receiver.http}/control", "PUT", "hook", {"status": 42})
    with pytest.raises(LabError, match="answered 400"):
        control(f"{receiver.http}/control", "POST", "hook", {"no": "such option"})
