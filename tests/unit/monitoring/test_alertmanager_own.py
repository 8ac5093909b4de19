# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The refusals, risks and notes for the operator's own Alertmanager configuration. amtool is simulated."""

from __future__ import annotations

import grp
import os
from collections.abc import Callable
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import AlertingError
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.files import (
    AlertmanagerServer,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.setup import (
    Settings,
    configure,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import Consent, RiskError
from unit.fake_systemd import answer

Install = Callable[..., tuple[dict[str, Any], str]]
KINDS = {"page": "webhook", "hook": "webhook", "beat": "heartbeat", "spare": "heartbeat"}


@pytest.fixture
def install(tmp_path: Path) -> Install:
    """Return a function that takes `config` as YAML, and returns the written configuration and the remarks."""

    def run(config: str = "{}", minor: int = 35, accepted: str = "", **changed: Any) -> tuple[dict[str, Any], str]:
        dest, remarks = tmp_path / "alertmanager.yml", list[object]()
        options = {
            "receivers": {name: {"type": kind, "url": "https://a"} for name, kind in KINDS.items()},
            "critical": ["page"],
            "default": [],
            "watchdog": ["beat", "hook"],
            "templates": {},
            "config": yaml.safe_load(config),
            "secrets": {"s": "https://h/SECRET"},
            "state": "present",
            "dest": str(dest),
            "group": grp.getgrgid(os.getgid()).gr_name,
            "amtool": "amtool",
            "reload": False,
        }
        consent = Consent(read={"custodes_accept_risks": accepted}.get)
        version = (0, f"version 0.{minor}.0", "")
        task = SimpleNamespace(run_program=answer(*version), report=remarks.append, consent=consent, check_mode=False)
        configure(task, Settings(**{**options, **changed}))
        return yaml.safe_load(dest.read_text()), " ".join(map(str, remarks))

    return run


def receiver(kind: str, options: str) -> str:
    return f"receivers: [{{name: db, {kind}_configs: [{{{options}}}]}}]"


@pytest.mark.parametrize(
    ("kind", "options", "minor", "place"),
    [
        ("telegram", "bot_token_file: {secret: s}", 34, "in its log"),
        ("telegram", "bot_token: inline", 25, "in its log"),
        ("telegram", "bot_token: {secret: s}", 35, ""),
        ("incidentio", "url: {secret: s}", 35, "incidentio_configs.url"),
        ("pagerduty", "details: {a: {secret: s}}", 35, "pagerduty_configs.details.a"),
        ("victorops", "routing_key: {secret: s}", 35, "victorops_configs.routing_key"),
        ("pagerduty", "routing_key: {secret: s}", 25, ""),
        ("slack", "api_url: {secret: s}, http_config: {basic_auth: {password: {secret: s}}}", 25, ""),
    ],
)
def test_a_secret_that_alertmanager_shows_is_a_risk_of_each_run(
    install: Install, tmp_path: Path, kind: str, options: str, minor: int, place: str
) -> None:
    config = receiver(kind, options)
    if place:
        with pytest.raises(RiskError, match=place) as refusal:
            install(config, minor)
        assert not list(tmp_path.iterdir())
        install(config, minor, accepted=refusal.value.risks[0].name)
        with pytest.raises(RiskError, match=place):
            install(config, minor)
    else:
        assert not install(config, minor)[1]


def test_the_operators_own_file_is_replaced_only_with_consent(install: Install, tmp_path: Path) -> None:
    (tmp_path / "alertmanager.yml").write_text("route: {receiver: theirs}")
    with pytest.raises(RiskError, match="-e custodes_accept_risks=replace_alertmanager_config"):
        install()
    assert "theirs" in (tmp_path / "alertmanager.yml").read_text()
    assert "keeps a copy" in install(accepted="replace_alertmanager_config")[1]


@pytest.mark.parametrize(
    "config",
    [
        receiver("email", "to: {secret: s}"),
        receiver("slack", "channel: {secret: s}"),
        "global: {smtp_from: {secret: s}}",
        "route: {match: {token: {secret: s}}}",
    ],
)
def test_a_secret_that_the_diff_would_show_is_refused(install: Install, config: str) -> None:
    with pytest.raises(AlertingError, match="cannot keep this option secret"):
        install(config)


def test_a_failed_reload_does_not_quote_a_secret(install: Install, monkeypatch: pytest.MonkeyPatch) -> None:
    def reload(_server: AlertmanagerServer) -> None:
        raise AlertingError('parse "https://u:INLINE/x@h": invalid port ":INLINE" after host')

    monkeypatch.setattr(AlertmanagerServer, "reload", reload)
    monkeypatch.setattr(AlertmanagerServer, "config_hash", lambda _server: 0)
    with pytest.raises(AlertingError, match="invalid port") as error:
        install(receiver("slack", "api_url: 'https://u:INLINE/x@h'"), reload=True, url="http://a", ca_cert=None)
    assert "INLINE" not in str(error.value)


@pytest.mark.parametrize(
    "route",
    [
        "{receiver: beat}",
        "{routes: [{matchers: [team=a], receiver: hook}]}",
        "{routes: [{matchers: [alertname=DeadMansSwitch], receiver: beat}]}",
        "{routes: [{matchers: [team=a], receiver: spare}]}",
        "{routes: [{matchers: ['alertname=~Watchdog|Other'], receiver: spare}]}",
        "{routes: [{matchers: [alertname!=Watchdog], receiver: spare}]}",
    ],
)
def test_no_other_alert_can_reset_the_dead_mans_switch(install: Install, route: str) -> None:
    with pytest.raises(AlertingError, match="would reset the dead man's switch"):
        install(f"route: {route}")


def test_a_webhook_in_watchdog_gets_nothing_but_the_firing_watchdog(install: Install) -> None:
    sends_resolved = {
        item["name"]: item["webhook_configs"][0]["send_resolved"] for item in install()[0]["receivers"][:2]
    }
    assert sends_resolved == {"page": True, "hook": False}
    with pytest.raises(AlertingError, match="would reset the dead man's switch"):
        install(default=["hook"])


@pytest.mark.parametrize(
    ("route", "tested"),
    [
        ("{match: {alertname: DeadMansSwitch}, receiver: spare}", ["page"]),
        ("{match_re: {alertname: ^(Watchdog|DeadMansSwitch)$}, routes: [{receiver: db}]}", ["page"]),
        ("{matchers: [alertname=Watchdog], receiver: page}", ["page"]),
        ("{matchers: ['alertname=~Watchdog|Other'], receiver: db}", ["page", "db"]),
    ],
)
def test_each_receiver_of_real_alerts_has_a_test_route(install: Install, route: str, tested: list[str]) -> None:
    routes = install(f"route: {{routes: [{route}]}}\n" + receiver("webhook", "url: 'https://a'"))[0]["route"]["routes"]
    assert [item["receiver"] for item in routes if "delivery_test" in str(item["matchers"])] == tested


@pytest.mark.parametrize(
    "config",
    [
        "route: {routes: [{match: {page: yes}}]}",
        "route: {match_re: {version: 1.10}}",
        "inhibit_rules: [{target_match: {code: 010}}]",
        "time_intervals: [{time_intervals: [{months: [1:3]}]}]",
        "time_intervals: [{time_intervals: [{times: [{start_time: 17:00}]}]}]",
        receiver("sns", "phone_number: +15550100"),
        receiver("email", "auth_password: 0123"),
        receiver("pagerduty", "details: {page: off}"),
    ],
)
def test_a_value_that_yaml_has_converted_is_refused(install: Install, config: str) -> None:
    with pytest.raises(AlertingError, match="in quotes"):
        install(config)


def test_real_numbers_and_booleans_are_accepted(install: Install) -> None:
    intervals = "time_intervals: [{time_intervals: [{months: [1, '1:3'], days_of_month: [-1], years: [2030]}]}]"
    install(f"{intervals}\n" + receiver("telegram", "chat_id: -1, send_resolved: yes"))


@pytest.mark.parametrize(
    ("rule", "added"),
    [
        ("target_matchers: ['alertname=~.*Down']", 'severity!="critical"'),
        ("target_matchers: [severity!=info]", 'severity!="critical"'),
        ("target_matchers: [alertname=A], equal: [cluster]", 'cluster!=""'),
        ("""target_matchers: [alertname=A, 'cluster!=""'], equal: [cluster]""", ""),
        ("target_matchers: ['alertname=~.*Down', 'severity=~critical|warning']", ""),
        ("target_matchers: [severity!=critical]", ""),
        ("target_match_re: {severity: warning|info}", ""),
    ],
)
def test_notes_if_it_narrows_an_inhibit_rule(install: Install, rule: str, added: str) -> None:
    notes = install(f"inhibit_rules: [{{{rule}}}]")[1]
    assert f"adds {added} to" in notes if added else not notes
