# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test which alerts a fault expects, and how a stop changes the result of a drill part."""

from __future__ import annotations

import re
import threading
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import DrillError
from ansible_collections.custodes.security_dr.plugins.module_utils.drill import part
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.faults import fault_options, stop_condition
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.faults.stop_condition import (
    SPEC,
    StopCondition,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.api import Alertmanager
from unit.closed_port import CLOSED

ROLES = Path(__file__).resolve().parents[3] / "roles"
OPTIONS: dict[str, Any] = {
    **{name: spec.get("default") for name, spec in SPEC.items()},
    "urls": [f"http://{CLOSED}"],
    "target_alerts": [{"alertname": "Down"}],
    "expected_alerts": [{"alertname": "Late", "name": "primary"}, {"alertname": "Far", "cluster": "dr"}],
    "instances": ["loki-1", "10.0.0.1:3100", "https://logs.example.com:443/x", "fd00::1", ""],
    "cluster": "prod",
}


@pytest.mark.parametrize(
    ("labels", "expected"),
    [
        ({}, True),
        ({"instance": "LOKI-1.example.com:3100", "cluster": "prod"}, True),
        ({"instance": "http://10.0.0.1:3100/ready"}, True),
        ({"instance": "logs.example.com:3100"}, True),
        ({"instance": "[fd00::1]:3100"}, True),
        ({"instance": "10.1.1.1:3100", "namespace": "logging", "pod": "loki-0"}, True),
        ({"instance": "10.1.1.1:3100", "namespace": "logging", "pod": "loki-6d4cf56db6-x2x9k"}, True),
        ({"alertname": "Late", "name": "primary", "instance": "app"}, True),
        ({"alertname": "Far", "cluster": "dr"}, True),
        ({"instance": "loki-10:3100"}, False),
        ({"instance": "logs.example.net:3100"}, False),
        ({"instance": "10.0.0.1:3101"}, False),
        ({"instance": ":3100"}, False),
        ({"instance": "[:x"}, False),
        ({"instance": "loki-1:3100", "cluster": "dr"}, False),
        ({"namespace": "logging", "pod": "loki-secondary-0"}, False),
        ({"namespace": "other"}, False),
        ({"alertname": "Downstream"}, False),
        ({"alertname": "Late", "name": "secondary"}, False),
        ({"alertname": "Late"}, False),
    ],
)
def test_expected_alerts(labels: dict[str, str], expected: bool) -> None:
    condition = StopCondition(OPTIONS, {"workload": "statefulset/loki", "namespace": "logging"})
    assert condition.is_expected({"alertname": "Down", **labels}) is expected


@pytest.mark.parametrize(
    "options",
    [{"urls": []}, {"expected_alerts": [{}]}, {"target_alerts": [{"alertname": "("}]}, {"ca_cert_content": "x"}],
)
def test_invalid_options_are_refused(options: dict[str, Any]) -> None:
    with pytest.raises(DrillError, match="Nothing was injected"):
        StopCondition({**OPTIONS, **options})


def test_short_loss_of_alertmanager_is_tolerated() -> None:
    condition = StopCondition(OPTIONS, clock=iter([0, 0, 29, 30]).__next__)
    assert condition.poll() == ""
    assert condition.poll().startswith("no Alertmanager has responded for 30 s")


def watch(monkeypatch: pytest.MonkeyPatch, alerts: list[tuple[dict[str, str], bool]]) -> StopCondition:
    """Start a condition with a simulated Alertmanager. Each alert has labels, and is inhibited or not."""

    def list_alerts(_server: Alertmanager, *, inhibited: bool) -> list[dict[str, Any]]:
        return [{"labels": labels} for labels, is_inhibited in alerts if inhibited or not is_inhibited]

    monkeypatch.setattr(Alertmanager, "list_active_alerts", list_alerts)
    condition = StopCondition(OPTIONS)
    condition.start()
    return condition


@pytest.mark.parametrize("resolves", [False, True], ids=["the inhibition ends", "fires again"])
def test_an_earlier_inhibited_alert_counts_after_a_change(monkeypatch: pytest.MonkeyPatch, resolves: bool) -> None:
    alerts = [({"alertname": "Sealed"}, True)]
    condition = watch(monkeypatch, alerts)
    if resolves:
        alerts.clear()
    assert condition.poll() == ""
    alerts[:] = [({"alertname": "Sealed"}, resolves)]
    assert condition.poll() == "an unexpected alert is firing: Sealed"


def test_the_reason_hides_the_secret_parts_of_urls(monkeypatch: pytest.MonkeyPatch) -> None:
    alerts: list[tuple[dict[str, str], bool]] = []
    condition = watch(monkeypatch, alerts)
    labels = {"instance": "u:SECRET@app/a?token=SECRET", "job": "shop/web", "name": "https://hc/SECRET"}
    alerts.append(({"alertname": "A", **labels}, False))
    assert condition.poll().endswith("A (instance=(hidden)@app/(hidden), job=shop/web, name=https://hc/(hidden))")


def test_role_declares_only_alerts_that_exist() -> None:
    rules = "".join(path.read_text() for path in ROLES.glob("*/files/*.rules.yml"))
    names = re.findall(r"- alert: (\w+)", rules)
    patterns = re.findall(r'"alertname": "([^"]+)"', Path(fault_options.__file__).read_text())
    assert len(patterns) > 10
    for pattern in patterns:
        assert sum(bool(re.fullmatch(pattern, name)) for name in set(names)) == pattern.count("|") + 1, pattern


def test_stop_replaces_the_results_that_it_invalidates() -> None:
    task = {"fault": None, "state": "rolled_back", "stop_reason": "X fires"}
    result = part.merge_fault({"measured": 1.0, "failure_reason": "The CA is up."}, task)
    assert result["measured"] is None
    assert "X fires" in result["failure_reason"]
    assert "The CA is up." not in result["failure_reason"]
    (deviation,) = result["deviations"]
    assert "The CA is up." in deviation
    failed = part.merge_fault(result, {"stopped": True, "msg": "Cannot roll back."})
    assert failed["failure_reason"].endswith("X fires. Cannot roll back.")
    assert part.merge_fault({}, {"stopped": True, "msg": "Refused."})["stop_reason"] == "Refused."


def poll_until_stopped(condition: StopCondition) -> str:
    return next(filter(None, (condition.poll() for _attempt in range(1000))), "")


def test_one_alertmanager_neither_hides_nor_delays_the_alert_of_another(monkeypatch: pytest.MonkeyPatch) -> None:
    sealed, is_injected, released = [{"labels": {"alertname": "Sealed"}}], [], threading.Event()
    condition = StopCondition({**OPTIONS, "urls": [f"http://{CLOSED}", f"http://{CLOSED}/other"]})

    def list_alerts(server: Alertmanager, *, inhibited: bool) -> list[dict[str, Any]]:
        is_liar = server is condition._alertmanagers[0]
        assert not (is_liar and is_injected) or released.wait(20)
        return sealed if inhibited and (is_liar or is_injected) else []

    monkeypatch.setattr(Alertmanager, "list_active_alerts", list_alerts)
    condition.start()
    is_injected.append(True)
    monkeypatch.setattr(stop_condition, "_POLL_SECONDS", 0.01, raising=False)
    assert poll_until_stopped(condition) == "an unexpected alert is firing: Sealed"
    released.set()


def test_a_slow_alertmanager_does_not_delay_the_next_poll(monkeypatch: pytest.MonkeyPatch) -> None:
    condition = StopCondition({**OPTIONS, "urls": [f"http://{CLOSED}", f"http://{CLOSED}/other"]})
    alerts: list[dict[str, Any]] = []
    released, slow_queries = threading.Event(), []

    def list_alerts(server: Alertmanager, **_options: bool) -> list[dict[str, Any]]:
        if server is condition._alertmanagers[0]:
            slow_queries.append(server)
            assert released.wait(20)
        return alerts

    monkeypatch.setattr(Alertmanager, "list_active_alerts", list_alerts)
    monkeypatch.setattr(stop_condition, "_POLL_SECONDS", 0.01, raising=False)
    assert condition.poll() == ""
    alerts.append({"labels": {"alertname": "Sealed"}})
    assert poll_until_stopped(condition) == "an unexpected alert is firing: Sealed"
    assert len(slow_queries) <= 1
    released.set()


def test_a_pending_request_does_not_extend_unreachable_after(monkeypatch: pytest.MonkeyPatch) -> None:
    now, released = [0.0], threading.Event()
    condition = StopCondition({**OPTIONS, "unreachable_after": 5}, clock=lambda: now[0])
    monkeypatch.setattr(Alertmanager, "list_active_alerts", lambda *_server, **_options: released.wait(20) and [])
    monkeypatch.setattr(stop_condition, "_POLL_SECONDS", 0.01)
    now[0] = 100
    assert condition.poll() == ""
    now[0] = 105
    assert "5 s" in condition.poll()
    released.set()
