# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Create the requests for each type of alert receiver.

The formats come from the documentation of each vendor:

- PagerDuty: "Events API v2", section "Send an alert event".
- Opsgenie: "Alert API" and "Alerts and alert fields".
- Atlassian: "Jira Service Management ops REST API: Integration events". The format is the same as for Opsgenie.
- Slack: "Sending messages using incoming webhooks" and "Formatting message text".
"""

from __future__ import annotations

import hashlib
import json
import re
from collections.abc import Callable, Mapping, Sequence
from typing import Any, NamedTuple, Optional

from ..base.durations import SECONDS
from ..base.errors import ConfigError
from ..base.hiding.secret_values import clean_secrets
from ..base.settings import Kind, read
from ..net.transport import parse_url
from ..report.model import Note
from .events import Event

MAX_BATCH_EVENTS = 50
MAX_BODY = 256 * 1024
"""Maximum request size in bytes."""
MAX_TEXT = 4000
"""Maximum Slack message length in characters. Slack splits or truncates longer messages."""
_MAX_LINE_LENGTH = 700

_DEFAULT_URLS = {
    "webhook": None,
    "slack": None,
    "pagerduty": "https://events.pagerduty.com/v2/enqueue",
    "opsgenie": "https://api.opsgenie.com/v2/alerts",
    "jsm": "https://api.atlassian.com/jsm/ops/integration/v2/alerts",
}
"""Default URL of each destination type. In the EU, Opsgenie's URL is https://api.eu.opsgenie.com/v2/alerts."""
PAGER_TYPES = ("pagerduty", "opsgenie", "jsm")
END_OF_SERVICE = {
    "opsgenie": "Atlassian turns off Opsgenie and its API on 2027-04-05. Migrate to Jira Service Management, and "
    "change the type of this destination to jsm."
}
"""Notes by destination type. Source: Atlassian, "What happens when Opsgenie is turned off"."""

_PAGERDUTY_SEVERITIES = {"critical": "critical", "high": "error", "medium": "warning", "low": "info", "info": "info"}
_OPSGENIE_PRIORITIES = {"critical": "P1", "high": "P2", "medium": "P3", "low": "P4", "info": "P5"}

_OPTIONS: dict[str, tuple[Kind, Any]] = {
    "name": (str, ...),
    "type": (str, "webhook"),
    "url": (str, None),
    "token": (str, None),
    "ca_cert": (str, None),
    "timeout": (SECONDS, 10.0),
    "proxy": (str, None),
}


class Destination:
    """A receiver of alerts. Its repr omits the token and the URL, because the URL may also be a secret.

    Attributes:
        name: the name from the configuration.
        type: webhook, slack, pagerduty, opsgenie or jsm.
        url, token, proxy: None if not used.
        ca_cert: file with CA certificates; None uses the system trust store.
        timeout: request timeout in seconds.
    """

    __slots__ = ("ca_cert", "name", "proxy", "timeout", "token", "type", "url")

    def __init__(self, **options: Any) -> None:
        self.name: str = options["name"]
        self.type: str = options["type"]
        self.url: str = options["url"]
        self.token: Optional[str] = options["token"]
        self.ca_cert: Optional[str] = options["ca_cert"]
        self.timeout: float = options["timeout"]
        self.proxy: Optional[str] = options["proxy"]

    def __repr__(self) -> str:
        return f"<Destination {self.name!r} ({self.type})>"


class Request(NamedTuple):
    """An HTTP request. Its repr omits the URL, body and headers, because each may contain a secret."""

    url: str
    body: bytes
    headers: dict[str, str]

    def __repr__(self) -> str:
        return f"<Request of {len(self.body)} bytes>"


def read_destination(config: Any, option_path: str) -> Destination:
    """Validate a configured destination. Raises ConfigError, which never includes the URL or token."""
    options = read(config, option_path, _OPTIONS)
    kind = options["type"]
    if kind not in _DEFAULT_URLS:
        raise ConfigError(
            f"Configuration option '{option_path}.type' is {kind!r:.40}, but must be one of {', '.join(_DEFAULT_URLS)}."
        )
    options = clean_secrets(options)
    options["url"] = options["url"] or _DEFAULT_URLS[kind]
    if not options["url"]:
        raise ConfigError(f"Configuration section '{option_path}' is missing 'url'.")
    url = parse_url(options["url"], f"{option_path}.url")
    if url.scheme != "https" and url.host not in ("localhost", "127.0.0.1", "::1"):
        raise ConfigError(
            f"Configuration option '{option_path}.url' must begin with https://, because alerts are confidential."
        )
    if options["proxy"] and (parse_url(options["proxy"], f"{option_path}.proxy").scheme, url.scheme) != (
        "http",
        "https",
    ):
        raise ConfigError(
            f"Configuration option '{option_path}.proxy' must begin with http://, and 'url' must begin with https://."
        )
    if kind in PAGER_TYPES and not options["token"]:
        raise ConfigError(f"Configuration section '{option_path}' is missing 'token' or 'token_credential'.")
    token = options["token"] or ""
    if not token.isascii() or not token.isprintable() or " " in token:
        raise ConfigError(f"Configuration option '{option_path}.token' contains an invalid character, such as a space.")
    return Destination(**options)


def split_batches(kind: str, events: Sequence[Event]) -> list[list[Event]]:
    """Split the events into batches, one per request, preserving their order."""
    if kind not in ("webhook", "slack"):
        return [[event] for event in events]
    limit = MAX_TEXT - 300 if kind == "slack" else MAX_BODY - 1024
    result: list[list[Event]] = []
    capacity = 0
    for event in events:
        size = len(_format_line(event)) + 1 if kind == "slack" else len(_encode(event)) + 2
        if not result or size > capacity or len(result[-1]) == MAX_BATCH_EVENTS:
            result.append([])
            capacity = limit
        result[-1].append(event)
        capacity -= size
    return result


def request(destination: Destination, events: Sequence[Event], version: str) -> Request:
    """Create the request that sends a batch to a destination."""
    url, headers, payload = _BUILDERS[destination.type](destination, events, version)
    return Request(url, _encode(payload), {"Content-Type": "application/json", **headers})


_RequestParts = tuple[str, dict[str, str], dict[str, Any]]


def _build_webhook(destination: Destination, events: Sequence[Event], version: str) -> _RequestParts:
    """Build a webhook request. The idempotency key depends only on the events, so receivers can detect duplicates."""
    ids = "\n".join(str(event["id"]) for event in events)
    headers = {"Idempotency-Key": hashlib.sha256(ids.encode("utf-8", "replace")).hexdigest()[:32]}
    if destination.token:
        headers["Authorization"] = f"Bearer {destination.token}"
    return destination.url, headers, {"host": events[0]["host"], "version": version, "events": list(events)}


def _build_slack(destination: Destination, events: Sequence[Event], _version: str) -> _RequestParts:
    """Build a Slack request. Mattermost, Rocket.Chat and Discord (append /slack to the URL) also accept it."""
    title = f"{_quote(events[0]['host'], 200)}: {len(events)} alert{'s' if len(events) > 1 else ''}"
    payload: dict[str, Any] = {"text": "\n".join([title, *map(_format_line, events)])}
    # Slack finds addresses even in code. Only Slack gets these fields, because other services may refuse them.
    if destination.url.startswith(("https://hooks.slack.com/", "https://hooks.slack-gov.com/")):
        payload.update(parse="none", unfurl_links=False, unfurl_media=False)
    return destination.url, {}, payload


def _format_line(event: Event) -> str:
    text = f"{event['summary']} ({event['rule']}, {event['subject']})"
    return f"• [{event['state']}] {event['severity']}: {_quote(text, _MAX_LINE_LENGTH)}"


def _quote(text: str, max_length: int) -> str:
    """Return the text as inline code, which is the only way to turn off Markdown that the chat services share."""
    text = " ".join(text.splitlines()).replace("`", "\\x60")
    # A zero-width space disarms the mentions of a whole channel, also in a service that looks for them in code.
    text = re.sub(r"(?i)@(?=all|channel|everyone|here)", "@\u200b", text)
    return f"`{_escape(text, max_length)}`"


def _escape(text: str, max_length: int) -> str:
    """Escape the text for Slack and for HTML. Truncate the result, but not within an entity."""
    text = text.replace("&", "&amp;").replace("<", "&lt;").replace(">", "&gt;")
    return re.sub(r"&[a-z]*…\Z", "…", _truncate(text, max_length))


def _build_pagerduty(destination: Destination, events: Sequence[Event], version: str) -> _RequestParts:
    """Build a PagerDuty request. Limits: summary 1,024 characters, dedup_key 255, the whole request 512 KB."""
    event = events[0]
    payload: dict[str, Any] = {
        "routing_key": destination.token,
        "event_action": "resolve" if event["state"] == "resolved" else "trigger",
        "dedup_key": _make_alias(event)[-255:],
    }
    if event["state"] != "resolved":
        payload["client"] = f"custodes {version}".strip()
        payload["payload"] = {
            "summary": _truncate(f"{event['host']}: {event['summary']}", 1024),
            "source": _truncate(event["host"], 255),
            "severity": _PAGERDUTY_SEVERITIES[event["severity"]],
            "timestamp": event["time"],
            "component": _truncate(event["subject"], 255),
            "class": event["rule"],
            "custom_details": dict(event),
        }
    return destination.url, {}, payload


def _build_opsgenie(destination: Destination, events: Sequence[Event], _version: str) -> _RequestParts:
    """Build an Opsgenie request.

    Limits in characters: message 130, alias 512, description 15,000, source 100, entity 512.
    The message, the description and the note can contain HTML, so they are escaped.
    """
    # This import costs nothing here, because sending needs http.client, which also imports urllib.parse.
    from urllib.parse import quote  # noqa: PLC0415

    event = events[0]
    headers = {"Authorization": f"GenieKey {destination.token}"}
    alias = _make_alias(event)[-512:]
    source = _truncate(event["host"], 100)
    if event["state"] == "resolved":
        url = f"{destination.url.rstrip('/')}/{quote(alias, safe='', errors='replace')}/close?identifierType=alias"
        return url, headers, {"source": source, "note": _escape(f"Resolved: {event['summary']}", 1000)}
    evidence = json.dumps(event["evidence"], ensure_ascii=False)
    description = "\n".join([event["summary"], event["subject"], event["advice"], evidence])
    details = ("rule", "severity", "technique", "fingerprint", "id", "first_seen", "last_seen")
    payload = {
        "message": _escape(f"{event['host']}: {event['summary']}", 130),
        "alias": alias,
        "description": _escape(description, 15000),
        "details": {name: str(event[name]) for name in details},
        "entity": _truncate(event["subject"], 512),
        "source": source,
        "tags": [event["rule"]],
        "priority": _OPSGENIE_PRIORITIES[event["severity"]],
    }
    return destination.url, headers, payload


_BUILDERS: dict[str, Callable[[Destination, Sequence[Event], str], _RequestParts]] = {
    "webhook": _build_webhook,
    "slack": _build_slack,
    "pagerduty": _build_pagerduty,
    "opsgenie": _build_opsgenie,
    "jsm": _build_opsgenie,
}


def _make_alias(event: Event) -> str:
    """Return an ID for the host and the finding. The fingerprint comes last, so that a truncated ID stays unique."""
    return f"{event['host']}:{event['fingerprint']}"


def _truncate(text: str, max_length: int) -> str:
    return text if len(text) <= max_length else text[: max_length - 1] + "…"


def _encode(payload: Any) -> bytes:
    """Encode as JSON in UTF-8. Replace lone surrogates, which strict receivers reject."""
    return json.dumps(payload, ensure_ascii=False).encode("utf-8", "replace")


def list_notes(config: Mapping[str, Any]) -> list[Note]:
    """Return the notes on the destinations in the valid configuration of an agent command."""
    destinations = (config.get("delivery") or {}).get("destinations") or ()
    ending = [one for one in destinations if one.get("type") in END_OF_SERVICE]
    return [Note(f"{one.get('name')}: {END_OF_SERVICE[one['type']]}") for one in ending]
