# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The generated Alertmanager configuration: routes, secrets and refused options. The integration tests run amtool."""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import Any

import pytest
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import AlertingError
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.config import (
    JSM,
    Secrets,
    build_alertmanager_config,
    describe_opsgenie_use,
)

RECEIVERS = {
    "pager": {"type": "pagerduty", "key_secret": "pd"},
    "jira": {"type": "jsm", "key_secret": "jsm"},
    "chat": {"type": "slack", "url_secret": "slack", "channel": "#ops"},
    "beat": {"type": "heartbeat", "url": "https://hc.example.com/ping"},
}
SECRETS = {
    "pd": "pd-key",
    "jsm": "jsm-key",
    "slack": "https://hooks.example.com/T0",
    "ping": "https://hc.example.com/u",
}
ROOT = Path(__file__).resolve().parents[3]
RULES = ROOT / "roles/monitoring_rules/files/monitoring-health.rules.yml"
GUIDE = ROOT / "docs/guides/monitoring.md"


def build(secrets: Secrets | None = None, **overrides: Any) -> dict[str, Any]:
    options = {"receivers": RECEIVERS, "default": ["chat"], "critical": ["pager", "jira"], "watchdog": ["beat"]}
    return build_alertmanager_config({**options, **overrides}, secrets or Secrets(SECRETS, "/secrets"))


def without_test_routes(config: dict[str, Any]) -> list[dict[str, Any]]:
    return [route for route in config["route"]["routes"] if "delivery_test" not in route["matchers"][0]]


def with_receiver(**options: Any) -> dict[str, Any]:
    return {"receivers": {**RECEIVERS, "x": options}}


def parse_seconds(text: str) -> int:
    return int(text[:-1]) * {"s": 1, "m": 60, "h": 3600}[text[-1]]


def index_receivers(config: dict[str, Any]) -> dict[str, Any]:
    return {
        receiver["name"]: next((value[0] for key, value in receiver.items() if key != "name"), None)
        for receiver in config["receivers"]
    }


def test_critical_alerts_go_to_all_named_receivers_in_time() -> None:
    routes = [route for route in build()["route"]["routes"] if route["matchers"] == ['severity="critical"']]
    assert [route["receiver"] for route in routes] == ["pager", "jira"]
    assert all(route["continue"] and route["group_wait"] == "10s" for route in routes)


def test_watchdog_goes_to_the_heartbeat_receiver_only() -> None:
    first, second, *others = without_test_routes(build())
    assert (first["receiver"], first["group_interval"], first["continue"]) == ("beat", "30s", True)
    assert second == {"matchers": ['alertname=~"Watchdog|DeadMansSwitch|InfoInhibitor"'], "receiver": "null"}
    assert all("Watchdog" not in json.dumps(route) for route in others)
    assert index_receivers(build())["beat"] == {"url": "https://hc.example.com/ping", "send_resolved": False}


def test_each_prometheus_can_have_its_own_heartbeat() -> None:
    """If two servers share a URL, the heartbeat of one server hides an outage of the other."""
    heartbeats = {name: {**RECEIVERS["beat"], "prometheus": name} for name in ("mon-1", 'mon"2')}
    first, second, null, *_others = without_test_routes(
        build(receivers={**RECEIVERS, **heartbeats}, watchdog=[*heartbeats])
    )
    assert (first["receiver"], first["matchers"]) == ("mon-1", ['alertname="Watchdog"', 'prometheus="mon-1"'])
    assert second["matchers"] == ['alertname="Watchdog"', r'prometheus="mon\"2"']
    assert null["matchers"] == ['alertname=~"Watchdog|DeadMansSwitch|InfoInhibitor"']


def test_a_heartbeat_is_repeated_every_minute() -> None:
    """Alertmanager repeats a notification at the first group_interval after repeat_interval has passed."""
    route = without_test_routes(build())[0]
    interval = parse_seconds(route["group_interval"])
    assert (parse_seconds(route["repeat_interval"]) // interval + 1) * interval == 60


def test_a_hanging_receiver_is_reported_within_two_minutes() -> None:
    """Two notifications time out. Scrape, evaluation, `for` and group_wait take 10 s each, and a second peer 15 s."""
    config = build(config={"route": {"routes": [{"receiver": "chat"}]}})
    for route in without_test_routes(config):
        assert 2 * parse_seconds({**config["route"], **route}["group_interval"]) + 4 * 10 + 15 <= 120


def test_only_secrets_that_a_receiver_uses_become_files() -> None:
    secrets = Secrets({**SECRETS, "mail": "m", "unused": "u"}, "/secrets")
    smtp = {"smarthost": "mail.example.com:587", "from": "a@example.com", "auth_password_secret": "mail"}
    config = build(secrets, smtp=smtp)
    by_name = index_receivers(config)
    assert by_name["pager"]["routing_key_file"] == "/secrets/pd"
    assert (by_name["jira"]["api_key_file"], by_name["jira"]["api_url"]) == ("/secrets/jsm", JSM)
    assert by_name["chat"]["api_url_file"] == "/secrets/slack"
    assert config["global"]["smtp_auth_password_file"] == "/secrets/mail"
    assert secrets.used == {"pd", "jsm", "slack", "mail"}
    assert not any(f'"{value}"' in json.dumps(config) for value in SECRETS.values())


def test_a_trailing_line_break_is_removed_from_a_secret() -> None:
    secrets = Secrets({**SECRETS, "ping": SECRETS["ping"] + "\n", "token": "quo\"te'\n"}, "/secrets")
    hook = {"type": "heartbeat", "url_secret": "ping", "token_secret": "token"}
    assert index_receivers(build(secrets, receivers={**RECEIVERS, "beat": hook}))["beat"]["url"] == SECRETS["ping"]


def test_a_webhook_supports_token_types_and_secret_urls() -> None:
    """Opsgenie's heartbeats need a token of the type GenieKey. The URL of healthchecks.io is itself the secret."""
    secrets = Secrets(SECRETS, "/secrets")
    options = {"url_secret": "ping", "token_secret": "jsm", "token_type": "GenieKey", "ca_cert": "/etc/ssl/own.pem"}
    hook = index_receivers(build(secrets, receivers={**RECEIVERS, "beat": {"type": "heartbeat", **options}}))["beat"]
    assert hook["url"] == SECRETS["ping"]
    assert hook["http_config"] == {
        "authorization": {"type": "GenieKey", "credentials_file": "/secrets/jsm"},
        "tls_config": {"ca_file": "/etc/ssl/own.pem"},
        "follow_redirects": False,
    }
    assert "ping" not in secrets.used, "the URL is in the configuration itself"


class AllSecrets(dict[str, str]):
    """Contains every secret. Each value is a URL, because some secrets must be URLs."""

    def __contains__(self, name: object) -> bool:
        return True

    def __getitem__(self, name: str) -> str:
        return f"https://{name}.example.com"


def test_examples_in_the_guide_are_valid() -> None:
    text = GUIDE.read_text()
    (block,) = re.findall(r"^```yaml\n# group_vars/all.yml\n(.*?)^```", text, re.MULTILINE | re.DOTALL)
    options = {name.removeprefix("alertmanager_routes_"): value for name, value in yaml.safe_load(block).items()}
    del options["install"], options["monitoring_rules_install"]
    examples = re.findall(r"^\|[^|]+\| `(\{type: .*?\})`", text, re.MULTILINE)
    assert len(examples) == 2
    example_receivers = {f"shown-{number}": yaml.safe_load(example) for number, example in enumerate(examples)}
    all_receivers = {**options.pop("receivers"), **example_receivers}
    assert options.pop("secrets").startswith("{{")
    config = build(
        Secrets(AllSecrets(), "/s"),
        **{**options, "receivers": all_receivers, "watchdog": [*options["watchdog"], *example_receivers]},
    )
    assert len(config["receivers"]) == len(all_receivers) + 1


def test_inhibit_rules_name_existing_alerts() -> None:
    alerts = set(re.findall(r"alert: (\w+)", RULES.read_text()))
    for rule in build()["inhibit_rules"]:
        for matcher in (rule["source_matchers"][0], rule["target_matchers"][0]):
            alert_names = set(re.fullmatch(r'alertname=~?"(.+)"', matcher)[1].split("|"))  # type: ignore[index]
            assert alert_names <= alerts


@pytest.mark.parametrize(
    ("changed", "message"),
    [
        ({"critical": []}, "No receiver gets critical alerts"),
        ({"critical": ["pagr"]}, r"'critical' refers to the receiver pagr, .*: pager, jira, chat, beat"),
        (with_receiver(type="sms"), "receiver x has the unknown type 'sms'. Valid types: webhook"),
        (with_receiver(type="pagerduty"), "receiver x does not set key_secret"),
        (with_receiver(type="email", to="a", form="b"), "Unknown option 'form' for the receiver x"),
        ({"receivers": {**RECEIVERS, "x": "slack"}}, "receiver x must be a dictionary"),
        ({"receivers": {**RECEIVERS, "null": {"type": "email", "to": "a"}}}, "name null is reserved"),
        ({"critical": ["pager", "pager"]}, "lists the receiver pager twice, which adds no redundancy"),
        ({"critical": ["pager", "beat"]}, "'critical' refers to the receiver beat of type heartbeat"),
        ({"watchdog": ["pager"]}, "pager of type pagerduty, which would notify on-call every minute"),
        (
            with_receiver(type="pagerduty", key_secret="pdd"),
            "uses the secret pdd, which does not exist. Defined secrets: empty, jsm, lines, pd",
        ),
        (with_receiver(type="pagerduty", key_secret="../x"), "a secret name that is not a valid file name"),
        (with_receiver(type="pagerduty", key_secret="empty"), "needs the secret empty, which is empty"),
        (with_receiver(type="slack", url_secret="pd"), "receiver x: pd is not an http:// or https:// URL"),
        (with_receiver(type="webhook", url="hook.example.com"), "receiver x: url is not an http://"),
        (with_receiver(type="webhook", url="https://:443/x"), "receiver x: url is not an http://"),
        (with_receiver(type="webhook", url="https://[::1/x"), "receiver x: url is not an http://"),
        (with_receiver(type="webhook"), "the url option or url_secret"),
        (
            with_receiver(type="webhook", url="https://a", token_secret="lines"),
            "the secret lines, .* more than one line",
        ),
        (
            with_receiver(type="heartbeat", url="https://a", prometheus=""),
            "receiver x: 'prometheus' is not a valid name",
        ),
        (with_receiver(type="webhook", url="https://a", prometheus="one"), "option 'prometheus' for the receiver x"),
        (with_receiver(type="webhook", url="https://a", url_secret="ping"), "the url option or url_secret"),
        (with_receiver(type="opsgenie", key_secret="pd", api_url="eu"), "api_url is not an http://"),
        (with_receiver(type="email", to="ops"), "'to' is not an email address"),
        (
            with_receiver(type="email", to="ops@example.com"),
            "receiver x sends mail, but 'smtp' does not set 'smarthost'",
        ),
        ({"smtp": {"smarthost": "a:25"}}, "'smtp' does not set from"),
        ({"smtp": {"smarthost": "a:25", "from": "b", "auth_password": "c"}}, r"option 'auth_password' in 'smtp'\."),
        ({"smtp": {"smarthost": "a:25", "from": "b", "auth_password_secret": "c"}}, "'smtp' uses the secret c, which"),
    ],
)
def test_invalid_options_are_refused(changed: dict[str, Any], message: str) -> None:
    with pytest.raises(AlertingError, match=message) as caught:
        build(Secrets({**SECRETS, "empty": " ", "lines": "a\nb"}, "/secrets"), **changed)
    assert not any(value in str(caught.value) for value in SECRETS.values())


@pytest.mark.parametrize(
    ("changed", "is_announced"),
    [
        ({}, False),
        (with_receiver(type="opsgenie", key_secret="pd"), True),
        (with_receiver(type="opsgenie", key_secret="pd", api_url="https://api.eu.opsgenie.com"), True),
        (with_receiver(type="opsgenie", key_secret="pd", api_url=JSM), False),
        (with_receiver(type="heartbeat", url="https://api.opsgenie.com/v2/heartbeats/a/ping"), True),
        ({"config": {"receivers": [{"name": "x", "opsgenie_configs": [{}]}]}}, True),
    ],
)
def test_the_end_of_opsgenie_is_announced(changed, is_announced):
    note = str(describe_opsgenie_use(build(**changed)))
    assert [text in note for text in (": x.", "2027-04-05", "jsm")] == [is_announced] * 3


def test_an_own_opsgenie_description_is_kept():
    config = build(templates={"a.tmpl": '{{ define "opsgenie.default.description" }}a{{ end }}'})
    assert "description" not in index_receivers(config)["jira"]
