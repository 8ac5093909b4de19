# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that one Alertmanager or log backend cannot use up the memory of a module."""

from __future__ import annotations

import json
from unittest.mock import Mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import AlertingError, LogsError
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.backends import search as backends
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.api import Alertmanager
from unit.test_hostile_responses import answer
from unit.test_secrets_stay_hidden import run


@pytest.mark.parametrize(("item", "count"), [('"",', 1_000_000), ('[{"":[]}],', 250_000)])
def test_response_with_too_many_values_is_rejected(item: str, count: int) -> None:
    body = "[" + item * count + '{"labels":{}}]'
    with pytest.raises(AlertingError, match="without a list of alerts"):
        Alertmanager(Mock(return_value=(200, body)), "url").list_active_alerts()


def test_log_response_with_too_many_values_is_rejected(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(backends, "_fetch", Mock(return_value=b"[" + b'"",' * 1_000_000 + b"0]"))
    with pytest.raises(LogsError, match="more than 1000000 values"):
        backends.call_api(Mock(url="http://127.0.0.1"), "GET", "/")


def test_start_time_cannot_fill_a_drill_record() -> None:
    body = json.dumps([{"labels": {}, "startsAt": "x" * 1000}])
    (alert,) = Alertmanager(Mock(return_value=(200, body)), "url").list_active_alerts()
    assert len(alert["startsAt"]) < 100


@pytest.mark.slow
def test_huge_response_does_not_hide_the_alerts_of_another_instance(capsys: pytest.CaptureFixture[str]) -> None:
    bodies = [b'[{"labels":{"alertname":"Huge"}}' + b" " * 2**24 + b"]", b'[{"labels":{"alertname":"Real"}}]']
    with answer(200, bodies[0]) as huge, answer(200, bodies[1]) as real:
        result = run("alertmanager_alert_info", capsys, urls=[huge, real])
    assert [alert["labels"]["alertname"] for alert in result["alerts"]] == ["Real"]
