# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that requests follow each receiver's documented format and limits, whatever names a finding contains."""

from __future__ import annotations

import html
import json
import re
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ConfigError
from ansible_collections.custodes.security_dr.plugins.module_utils.notify import receivers
from ansible_collections.custodes.security_dr.plugins.module_utils.notify.receivers import Destination, Request
from hypothesis import given
from hypothesis import strategies as st

DEFAULT_URLS = {
    "pagerduty": None,
    "opsgenie": None,
    "jsm": None,
    "webhook": "https://hook/x",
    "slack": "https://hook/s",
}


def make_destination(kind: str, **options: Any) -> Destination:
    config = {"name": "one", "type": kind, "url": DEFAULT_URLS[kind], "token": "t0ken", **options}
    return receivers.read_destination(config, "delivery.destinations[0]")


def make_event(number: int = 1, **changes: Any) -> dict[str, Any]:
    return {
        "id": f"id-{number}", "time": "2026-06-01T12:00:00Z", "state": "new", "host": "web-1",
        "fingerprint": f"{number:016x}", "rule": "process.miner_name", "severity": "critical", "technique": "T1496",
        "subject": "/tmp/xmrig", "summary": "A process has a miner's name.", "evidence": {"pid": 42},
        "advice": "Look.", "first_seen": "2026-06-01T12:00:00Z", "last_seen": "2026-06-01T12:00:00Z", **changes,
    }  # fmt: skip


def build_request(kind: str, *events: dict[str, Any], **options: Any) -> tuple[Request, dict[str, Any]]:
    request = receivers.request(make_destination(kind, **options), events or [make_event()], "1.2.3")
    return request, json.loads(request.body)


def test_webhook_gets_host_version_and_unchanged_events() -> None:
    request, body = build_request("webhook", make_event(1), make_event(2))
    assert request.url == "https://hook/x"
    assert request.headers["Authorization"] == "Bearer t0ken"
    assert request.headers["Content-Type"] == "application/json"
    assert body == {"host": "web-1", "version": "1.2.3", "events": [make_event(1), make_event(2)]}


@pytest.mark.parametrize(
    "config",
    [
        "https://hooks.example.com/SECRET",
        ["https://hooks.example.com/SECRET"],
        {"name": "x", "url": ["https://hooks.example.com/SECRET"]},
        {"name": "x", "url": "https://hooks.example.com/", "token": ["SECRET"]},
    ],
)
def test_error_about_a_destination_contains_no_secrets(config: Any) -> None:
    with pytest.raises(ConfigError, match=r"destinations\[0\].* must be (?:an object|a string), not a ") as caught:
        receivers.read_destination(config, "delivery.destinations[0]")
    assert "SECRET" not in str(caught.value)


def test_webhook_needs_no_token() -> None:
    assert "Authorization" not in build_request("webhook", token=None)[0].headers


def test_idempotency_key_depends_only_on_the_events() -> None:
    def key(*events: dict[str, Any]) -> str:
        return build_request("webhook", *events)[0].headers["Idempotency-Key"]

    assert key(make_event(1), make_event(2)) == key(make_event(1), make_event(2, subject="else"))
    assert len({key(make_event(1)), key(make_event(2)), key(make_event(1), make_event(2))}) == 3


def test_slack_gets_only_text_without_mentions() -> None:
    _request, body = build_request(
        "slack", make_event(1, summary="<!channel> & <http://x|y>"), make_event(2, state="resolved")
    )
    assert list(body) == ["text"]
    assert body["text"].splitlines() == [
        "`web-1`: 2 alerts",
        "• [new] critical: `&lt;!channel&gt; &amp; &lt;http://x|y&gt; (process.miner_name, /tmp/xmrig)`",
        "• [resolved] critical: `A process has a miner's name. (process.miner_name, /tmp/xmrig)`",
    ]


@pytest.mark.parametrize("field", ["host", "summary", "subject"])
@pytest.mark.parametrize("text", ["*EVIL*", "` [EVIL](https://x) `", "a\n# EVIL", "@channel @here @everyone @all EVIL"])
def test_chat_markup_stays_inside_inline_code(field, text):
    message = build_request("slack", make_event(**{field: text}))[1]["text"]
    assert "EVIL" in message
    assert "EVIL" not in re.sub(r"`[^`\n]+`", "", message)
    assert not re.search(r"@\w", message)


def test_slack_itself_is_asked_not_to_open_addresses():
    body = build_request("slack", url="https://hooks.slack.com/services/x")[1]
    assert (body["parse"], body["unfurl_links"], body["unfurl_media"]) == ("none", False, False)


@pytest.mark.parametrize("kind", ["opsgenie", "jsm"])
def test_html_stays_text(kind):
    text = '<a href="https://x">&amp;</a>'
    body = build_request(kind, make_event(summary=text, evidence={"command": text}))[1]
    note = build_request(kind, make_event(summary=text, state="resolved"))[1]["note"]
    for value in (body["message"], body["description"], note):
        assert "<" not in value
        assert text in html.unescape(value)
    assert re.fullmatch("web-1: (&lt;)+…", build_request(kind, make_event(summary="<" * 200))[1]["message"])


def test_pagerduty_gets_a_v2_trigger_event() -> None:
    request, body = build_request("pagerduty")
    assert request.url == "https://events.pagerduty.com/v2/enqueue"
    assert "Authorization" not in request.headers
    assert body["payload"].pop("custom_details") == make_event()
    assert body == {
        "routing_key": "t0ken",
        "event_action": "trigger",
        "dedup_key": "web-1:0000000000000001",
        "client": "custodes 1.2.3",
        "payload": {
            "summary": "web-1: A process has a miner's name.",
            "source": "web-1",
            "severity": "critical",
            "timestamp": "2026-06-01T12:00:00Z",
            "component": "/tmp/xmrig",
            "class": "process.miner_name",
        },
    }


def test_pagerduty_resolves_with_the_same_key() -> None:
    assert build_request("pagerduty", make_event(state="resolved"))[1] == {
        "routing_key": "t0ken",
        "event_action": "resolve",
        "dedup_key": build_request("pagerduty")[1]["dedup_key"],
    }


@pytest.mark.parametrize(
    ("severity", "pagerduty", "priority"),
    [
        ("critical", "critical", "P1"),
        ("high", "error", "P2"),
        ("medium", "warning", "P3"),
        ("low", "info", "P4"),
        ("info", "info", "P5"),
    ],
)
def test_severities_are_mapped_to_those_of_the_receiver(severity: str, pagerduty: str, priority: str) -> None:
    assert build_request("pagerduty", make_event(severity=severity))[1]["payload"]["severity"] == pagerduty
    for kind in ("opsgenie", "jsm"):
        assert build_request(kind, make_event(severity=severity))[1]["priority"] == priority


@pytest.mark.parametrize(
    ("kind", "url"),
    [
        ("opsgenie", "https://api.opsgenie.com/v2/alerts"),
        ("jsm", "https://api.atlassian.com/jsm/ops/integration/v2/alerts"),
    ],
)
def test_opsgenie_and_jira_get_an_alert_and_a_close_request(kind: str, url: str) -> None:
    request, body = build_request(kind)
    assert (request.url, request.headers["Authorization"]) == (url, "GenieKey t0ken")
    assert body["alias"] == "web-1:0000000000000001"
    assert body["message"] == "web-1: A process has a miner's name."
    assert body["details"]["technique"] == "T1496"
    request, body = build_request(kind, make_event(state="resolved"))
    assert request.url == f"{url}/web-1%3A0000000000000001/close?identifierType=alias"
    assert set(body) == {"source", "note"}


def test_opsgenie_in_the_eu_has_its_own_url() -> None:
    request, _body = build_request(
        "opsgenie", make_event(state="resolved"), url="https://api.eu.opsgenie.com/v2/alerts/"
    )
    assert request.url.startswith("https://api.eu.opsgenie.com/v2/alerts/web-1%3A")


LONG_FIELDS = {"summary": "é" * 50_000, "subject": "<&>" * 50_000, "host": "h" * 5000, "advice": "x" * 50_000}


@pytest.mark.parametrize("kind", sorted(DEFAULT_URLS))
@pytest.mark.parametrize("state", ["new", "resolved"])
def test_long_names_stay_within_every_limit(kind: str, state: str) -> None:
    _request, body = build_request(kind, make_event(**LONG_FIELDS, state=state))
    if kind == "slack":
        assert len(body["text"]) <= receivers.MAX_TEXT
    if kind == "pagerduty":
        assert len(body["dedup_key"]) <= 255
        assert body["dedup_key"].endswith(":0000000000000001")
        assert len(body.get("payload", {}).get("summary", "")) <= 1024
    if kind in ("opsgenie", "jsm"):
        max_lengths = {"message": 130, "alias": 512, "description": 15000, "source": 100, "entity": 512, "note": 25000}
        assert all(len(body[name]) <= max_lengths[name] for name in set(body) & set(max_lengths))


@pytest.mark.parametrize("kind", sorted(DEFAULT_URLS))
def test_batches_respect_order_number_and_size(kind: str) -> None:
    events = [make_event(number, summary="&" * (number * 20)) for number in range(170)]
    events[100]["evidence"] = {"much": "x" * 200_000}
    events[101]["evidence"] = {"much": "x" * 200_000}
    parts = receivers.split_batches(kind, events)
    assert [item for part in parts for item in part] == events
    if kind == "webhook":
        assert len(parts) < 10
    for part in parts:
        assert len(part) <= (50 if kind in ("webhook", "slack") else 1)
        request, body = build_request(kind, *part)
        assert len(request.body) <= receivers.MAX_BODY
        assert kind != "slack" or len(body["text"]) <= receivers.MAX_TEXT


names = st.text(st.characters(), max_size=300)


@given(st.sampled_from(sorted(DEFAULT_URLS)), st.sampled_from(["new", "reminded", "resolved"]), names, names, names)
def test_every_body_is_strict_json_and_headers_and_urls_are_valid(
    kind: str, state: str, host: str, subject: str, summary: str
) -> None:
    hostile_event = make_event(
        state=state, host=host, subject=subject, summary=summary, evidence={"\ud800": [subject, summary]}
    )
    (batch,) = receivers.split_batches(kind, [hostile_event])
    request, body = build_request(kind, *batch)
    assert "\ud800" not in request.body.decode("utf-8")
    assert json.loads(json.dumps(body)) == body
    assert (request.url + "".join(request.headers.values())).isascii()
    assert (request.url + "".join(request.headers.values())).isprintable()
    if kind == "slack":
        assert len(body["text"].splitlines()) == 2
        assert not set("<>") & set(body["text"])


def test_repr_contains_neither_url_nor_token() -> None:
    webhook = make_destination("webhook")
    assert repr(webhook) == "<Destination 'one' (webhook)>"
    assert "t0ken" not in repr(receivers.request(webhook, [make_event()], ""))
    assert "hook" not in repr(receivers.request(webhook, [make_event()], ""))


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"type": "teams"}, "type' is 'teams'"),
        ({"type": "slack", "url": None}, "is missing 'url'"),
        ({"type": "pagerduty", "url": None, "token": None}, "is missing 'token'"),
        ({"url": "http://hook/secret"}, "https://"),
        ({"url": "https://me:secret@hook/"}, r"destinations\[0\].url"),
        ({"token": "sec ret"}, "token"),
        ({"token": "sec\r\nret"}, "token"),
        ({"token": "secrét"}, "token"),
        ({"proxy": "https://secret:1"}, "proxy"),
        ({"url": "http://localhost/", "proxy": "http://proxy:1"}, "proxy"),
        ({"timeout": 0}, "timeout"),
        ({"secret": 1}, "Unknown option 'secret'"),
        ({"name": None}, "is missing 'name'"),
    ],
)
def test_invalid_destination_is_rejected_without_its_secrets(options: dict[str, Any], message: str) -> None:
    config = {"name": "one", "type": "webhook", "url": "https://hook/secret", "token": "secret", **options}
    with pytest.raises(ConfigError, match=message) as caught:
        receivers.read_destination(config, "delivery.destinations[0]")
    assert "secret" not in str(caught.value).replace("Unknown option 'secret'", "")


def test_plain_http_is_only_allowed_for_localhost() -> None:
    assert make_destination("webhook", url="http://127.0.0.1:8080/x").url == "http://127.0.0.1:8080/x"
