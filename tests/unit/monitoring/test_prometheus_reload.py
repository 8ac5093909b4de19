# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reloading Prometheus: when it is needed, when it is complete, and the error messages."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import AlertingError
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus.api import (
    ConfigStatus,
    Http,
    Prometheus,
    Rule,
    parse_duration,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus.reload import (
    Reload,
    get_latest_mtime,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus.rule_files import read_rules
from unit.closed_port import CLOSED
from unit.notify.webserver import serving

PATH = "/etc/prometheus/rules/x.yml"
A, B = Rule("A"), Rule("B")


class Server:
    """Returns the states in order, then repeats the last one."""

    def __init__(self, *states: ConfigStatus) -> None:
        self.states = list(states)

    def get_config_status(self) -> ConfigStatus:
        return self.states.pop(0) if len(self.states) > 1 else self.states[0]

    def format_query(self, query: str) -> str:
        return query


class Clock:
    def __init__(self) -> None:
        self.now = 1000.5

    def __call__(self) -> float:
        return self.now

    def sleep(self, seconds: float) -> None:
        self.now += seconds


def wait_for_reload(server: Server, expected: dict[str, list[Rule]], wait: float = 5.0) -> Clock:
    clock = Clock()
    Reload(server, expected, 0).trigger_and_wait(lambda: None, clock, clock.sleep, wait)
    return clock


@pytest.mark.parametrize(
    ("loaded", "needed"),
    [
        (ConfigStatus(100, True, {PATH: [A]}), False),
        (ConfigStatus(99, True, {PATH: [A]}), True),
        (ConfigStatus(100, False, {PATH: [A]}), True),
        (ConfigStatus(100, True, {PATH: [A, B]}), True),
        (ConfigStatus(100, True, {}), True),
        (ConfigStatus(None, True, {PATH: [A]}), False),
    ],
)
def test_reload_is_needed_only_if_outdated(loaded: ConfigStatus, needed: bool) -> None:
    assert Reload(Server(loaded), {PATH: [A]}, 100.9).is_needed() is needed


def test_reload_waits_until_the_rules_are_loaded() -> None:
    before, reading, done = ConfigStatus(900, True), ConfigStatus(1000, True), ConfigStatus(1000, True, {PATH: [A]})
    assert wait_for_reload(Server(before, before, reading, done), {PATH: [A]}).now == 1001.5


def test_a_rejected_configuration_is_reported_immediately() -> None:
    server = Server(ConfigStatus(900, True), ConfigStatus(900, False))
    clock = Clock()
    with pytest.raises(AlertingError, match=r"rejected its configuration\. It keeps running with the previous one"):
        Reload(server, {}, 0).trigger_and_wait(lambda: None, clock, clock.sleep, 60)
    assert clock.now == 1000.5


def test_a_reload_without_effect_is_reported() -> None:
    with pytest.raises(AlertingError, match="did not reload within 5 s"):
        wait_for_reload(Server(ConfigStatus(900, True)), {})


def test_a_missing_rule_file_is_reported_with_the_line_to_add() -> None:
    with pytest.raises(AlertingError, match=r"rule_files: /etc/prometheus/rules/\*\.yml"):
        wait_for_reload(Server(ConfigStatus(1000, True)), {PATH: [A]})
    with pytest.raises(AlertingError, match=r"still has the rules from .*, which was removed"):
        wait_for_reload(Server(ConfigStatus(1000, True, {PATH: [A]})), {PATH: []})


def test_alert_names_are_read_from_an_invalid_rule_file(tmp_path: Path) -> None:
    file = tmp_path / "rules.yml"
    file.write_text(
        'groups:\n- rules:\n  - alert: A\n    expr: "alert: no"\n  - expr: x\n    alert: "B"\n  - record: c\n'
    )
    assert read_rules(str(file)) == [A, B]
    assert read_rules(str(tmp_path / "none")) == []
    assert get_latest_mtime([str(file), str(tmp_path / "none")]) == file.stat().st_mtime
    assert get_latest_mtime([]) == 0
    file.write_bytes(b"\xff")
    with pytest.raises(AlertingError, match="Cannot read"):
        read_rules(str(file))


def make_prometheus(**answers: Any) -> Prometheus:
    data = {name.replace("_", "-"): value for name, value in answers.items()}

    def http(method: str, path: str) -> tuple[int, str]:
        value = data[path.partition("?")[0].rpartition("/")[2]]
        return value if isinstance(value, tuple) else (200, json.dumps({"status": "success", "data": value}))

    return Prometheus(http, "http://p")


def test_config_status_is_parsed() -> None:
    groups = [{"file": PATH, "rules": [{"name": "A"}]}, {"file": PATH, "rules": [{"name": "B"}]}]
    info = {"lastConfigTime": "2026-01-01T00:00:00Z", "reloadConfigSuccess": True}
    assert make_prometheus(runtimeinfo=info, rules={"groups": groups}).get_config_status() == ConfigStatus(
        1767225600.0, True, {PATH: [Rule("A", expr=""), Rule("B", expr="")]}
    )
    info["lastConfigTime"] = "2026-01-01T01:00:00.123456789+01:00"
    assert make_prometheus(runtimeinfo=info, rules={"groups": None}).get_config_status() == ConfigStatus(
        1767225600.0, True, {}
    )
    info["lastConfigTime"] = "soon"
    assert make_prometheus(runtimeinfo=info, rules={"groups": []}).get_config_status().loaded_at is None


def test_targets_with_a_long_scrape_interval() -> None:
    targets = [
        {"labels": {"job": "vault"}, "scrapeInterval": "1m"},
        {"labels": {"job": "loki"}, "scrapeInterval": "10s"},
        {"labels": {"job": "old"}},
    ]
    assert make_prometheus(targets={"activeTargets": targets}).find_slow_scrapes(10) == {"vault": 60}


@pytest.mark.parametrize(
    ("answer", "message"),
    [
        ((403, "Lifecycle API is not enabled."), "Start it with --web.enable-lifecycle"),
        (
            (500, "failed to reload config: x.yml: line 3"),
            "500: failed to reload config: x.yml: line 3. Prometheus keeps running with its previous configuration",
        ),
    ],
)
def test_failed_http_reload_is_reported(answer: tuple[int, str], message: str) -> None:
    with pytest.raises(AlertingError, match=message):
        make_prometheus(reload=answer).reload()


@pytest.mark.parametrize("answer", [(401, ""), (200, "<html>"), (200, "[]"), (404, "not found")])
def test_another_service_on_the_prometheus_port_is_reported(answer: tuple[int, str]) -> None:
    with pytest.raises(
        AlertingError, match=f"/api/v1/status/flags returned HTTP {answer[0]}, which is not a Prometheus API"
    ):
        make_prometheus(flags=answer).is_lifecycle_enabled()


def test_invalid_addresses_and_ca_certificates(tmp_path: Path) -> None:
    with pytest.raises(AlertingError, match="is not a valid address for Prometheus"):
        Http("file:///etc/passwd")
    with pytest.raises(AlertingError, match="Cannot use the CA certificates"):
        Http("https://p", ca_cert=str(tmp_path / "none"))
    with pytest.raises(AlertingError, match=rf"is not responding at http://{CLOSED}"):
        Http(f"http://{CLOSED}")("GET", "/")


def test_a_server_without_http_is_reported() -> None:
    with (
        serving(b"SSH-2.0-OpenSSH_9.2\r\n") as server,
        pytest.raises(AlertingError, match=r"is not responding.*SSH-2.0"),
    ):
        Http(f"http://127.0.0.1:{server.port}")("GET", "/")


@pytest.mark.parametrize(("text", "seconds"), [("10s", 10), ("1m30s", 90), ("500ms", 0.5), ("1d", 86400), ("0s", 0)])
def test_durations(text: str, seconds: float) -> None:
    assert parse_duration(text) == seconds


@pytest.mark.parametrize("text", ["", "10", "s", "1x", "-1s"])
def test_invalid_durations(text: str) -> None:
    with pytest.raises(AlertingError, match="is not a valid duration"):
        parse_duration(text)
