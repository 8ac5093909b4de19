# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A Prometheus HTTP API client that triggers reloads and lists the loaded rules."""

from __future__ import annotations

import json
import re
import ssl
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any, NamedTuple
from urllib.parse import parse_qs, urlencode, urlsplit

from ...base import durations
from ...base.errors import AlertingError
from ...base.hiding.redaction import HIDDEN, hide_url
from ...base.times import parse_time
from ...base.untrusted import load_json
from ...net import http_api, transport
from ...net.addresses import normalize_address
from ...net.tls import create_tls_context

Response = tuple[int, str]
"""An HTTP status and a body."""

_MAX_RESPONSE_BYTES = 64 * 1024 * 1024
_MIN_TOKEN_LENGTH = 12
"""A shorter token is not replaced in a response, because it could match ordinary data."""
_RULE = {
    "name": str,
    "type": str,
    "query": str,
    "duration": float,
    "keepFiringFor": float,
    "labels": {str: str},
    "annotations": {str: str},
    "health": str,
    "lastError": str,
    "alerts": [{"labels": {str: str}, "state": str, "activeAt": str}],
}
_DATA = {
    "groups": [{"name": str, "file": str, "interval": float, "limit": int, "rules": [_RULE]}],
    "activeTargets": [
        {
            "labels": {str: str},
            "discoveredLabels": {str: str},
            **dict.fromkeys(
                ("scrapeInterval", "scrapeTimeout", "scrapePool", "scrapeUrl", "lastError", "lastScrape"), str
            ),
        }
    ],
    "activeAlertmanagers": [{"url": str}],
    "result": [{"metric": {str: str}, "value": list}],
    "yaml": str,
    "version": str,
    "reloadConfigSuccess": bool,
}
"""Types of the fields that the client uses from the ``data`` of API responses."""


class Http:
    """Sends requests to one Prometheus, Alertmanager or receiver. Follows no redirects and ignores proxy variables.

    Args:
        url: the address, with the path prefix if there is one.
        ca_cert: path to the CA bundle. If empty, the system trust store is used.
        username, password: optional credentials for basic authentication.
        timeout: request timeout in seconds.
        server_name: the name of the server in error messages.
        headers: additional headers.
        max_bytes: the size at which a response is truncated.
        context: a TLS context that replaces `ca_cert`.
        connect: replaces socket.create_connection.
    """

    def __init__(
        self,
        url: str,
        ca_cert: str = "",
        username: str = "",
        password: str = "",
        timeout: float = 10.0,
        server_name: str = "Prometheus",
        headers: Mapping[str, str] | None = None,
        max_bytes: int = _MAX_RESPONSE_BYTES,
        context: ssl.SSLContext | None = None,
        connect: http_api.Connect | None = None,
    ) -> None:
        url = normalize_address(url, server_name.lower())
        if not url.startswith(("http://", "https://")):
            raise AlertingError(
                f"{url!r} is not a valid address for {server_name}: use http://HOST:PORT or https://HOST:PORT."
            )
        # The transport would not send these credentials.
        if "@" in url.split("/")[2]:
            raise AlertingError(
                f"Cannot use {hide_url(url)} for {server_name}: the address contains credentials. Use the options for "
                "the user name and the password instead."
            )
        self.url = url.rstrip("/")
        self._timeout = timeout
        self._connect = connect
        self._max_bytes = max_bytes
        self._server_name = server_name
        self._headers = dict(headers or {})
        if username:
            self._headers.update(http_api.basic_login(username, password))
        try:
            # Loading the system's CA certificates takes up to 0.1 s, and plain HTTP does not need them.
            is_plain_http = self.url.startswith("http://") and not ca_cert
            self._context = context or (None if is_plain_http else create_tls_context(ca_cert))
        except OSError as error:
            raise AlertingError(f"Cannot use the CA certificates {ca_cert}: {error.strerror or error}.") from error

    def __call__(self, method: str, path: str, body: Any = None) -> Response:
        """Send a request (JSON body optional) and return the response. Raises AlertingError if there is no response."""
        content = None if body is None else json.dumps(body).encode()
        headers = self._headers if body is None else {**self._headers, "Content-Type": "application/json"}
        url, limit = self.url + path, self._max_bytes
        try:
            response = http_api.request(
                method, url, self._timeout, limit, content, headers, context=self._context, connect=self._connect
            )
        except transport.HttpError as error:
            # Hide the path and the query, because they may contain a secret.
            raise AlertingError(
                f"{self._server_name} is not responding at {hide_url(self.url)}: {error.reason}. "
                "Is it running, and is this its address?"
            ) from error
        status, text = response.status, response.body.decode(errors="replace")
        # Messages quote only the beginning of a response. A module cannot recognize a token that is cut off there.
        token = self._headers.get("Authorization", "").partition(" ")[2].removeprefix("token=")
        if status >= 300:
            # An error page can quote the path, which may contain a token too.
            path = "".join(self.url.split("/", 3)[3:])
            text = text.replace(path, HIDDEN) if len(path) >= _MIN_TOKEN_LENGTH else text
        return status, text.replace(token, HIDDEN) if len(token) >= _MIN_TOKEN_LENGTH else text


@dataclass(frozen=True)
class Rule:
    """An alerting or recording rule. Durations are in seconds. If `expr` is None, only the name is known."""

    name: str
    is_alert: bool = True
    expr: str | None = None
    duration: float = 0
    keep_firing_for: float = 0
    labels: Mapping[str, str] = field(default_factory=dict)
    annotations: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True)
class ConfigStatus:
    """The state of a running Prometheus.

    Attributes:
        loaded_at: when Prometheus last loaded its configuration, in seconds since the epoch; None if unknown.
        reload_succeeded: whether the last configuration reload succeeded.
        rules: the rules of each file, by the path that Prometheus opened.
    """

    loaded_at: float | None
    reload_succeeded: bool
    rules: dict[str, list[Rule]] = field(default_factory=dict)


@dataclass(frozen=True)
class Target:
    """An active scrape target. `pool` is its job_name. `error` and `scraped_at` describe its last scrape.

    The query of `url` may contain a secret. `interval` and `timeout` are in seconds. `discovery` is the kind of its
    service discovery, such as ``consul``.
    """

    job: str
    instance: str
    pool: str
    error: str
    scraped_at: float
    url: str = field(default="", repr=False)
    interval: float = 60
    timeout: float = 10
    labels: Mapping[str, str] = field(default_factory=dict, compare=False)
    discovery: str = ""

    @property
    def probed_url(self) -> str:
        """The address that blackbox_exporter checks, if this is a probe."""
        return parse_qs(urlsplit(self.url).query).get("target", [self.instance])[0]


class Sample(NamedTuple):
    """A series and its present value."""

    labels: dict[str, str]
    value: float


class Prometheus:
    """A client for one Prometheus server.

    Args:
        http: sends a request; takes method and path.
        url: the address to show in error messages.
    """

    def __init__(self, http: Callable[[str, str], Response], url: str) -> None:
        self._http = http
        self._url = url
        self._formatted: dict[str, str] = {}

    def get_flags(self) -> Mapping[str, Any]:
        """Return the options of the command line, with their defaults. Raises AlertingError."""
        return self._get("/api/v1/status/flags")

    def get_runtime(self) -> Mapping[str, Any]:
        """Return the runtime information, such as ``startTime``. Raises AlertingError."""
        return self._get("/api/v1/status/runtimeinfo")

    def get_version(self) -> str:
        """Return a version such as 3.5.0, or "" if the server does not show it."""
        try:
            return str(self._get("/api/v1/status/buildinfo").get("version") or "")
        except AlertingError:
            return ""

    def list_groups(self) -> list[Mapping[str, Any]]:
        """Return the rule groups in the format of the API. Raises AlertingError."""
        return list(self._get("/api/v1/rules").get("groups") or [])

    def list_alertmanagers(self) -> list[str]:
        """Return the addresses that get the alerts, as Prometheus sees them. Raises AlertingError."""
        active = self._get("/api/v1/alertmanagers").get("activeAlertmanagers") or []
        return sorted({re.sub(r"/api/v\d/alerts$", "", one.get("url") or "") for one in active})

    def query(self, expression: str, moment: float | None = None) -> list[Sample]:
        """Return the result of a query now or at a Unix time, without native histograms. Raises AlertingError."""
        parameters = {"query": expression, "timeout": "10s"}
        if moment:
            parameters["time"] = str(moment)
        rows = self._get("/api/v1/query?" + urlencode(parameters)).get("result") or []
        try:
            return [Sample(row.get("metric") or {}, float(row["value"][1])) for row in rows if row.get("value")]
        except (IndexError, TypeError, ValueError):
            raise AlertingError(f"{self._url}/api/v1/query returned a value that is not a number.") from None

    def is_lifecycle_enabled(self) -> bool:
        """Return whether Prometheus accepts reload requests over HTTP. Raises AlertingError."""
        return bool(self.get_flags().get("web.enable-lifecycle") == "true")

    def get_config_status(self) -> ConfigStatus:
        """Return the loaded configuration's state and rules. Raises AlertingError."""
        runtime = self.get_runtime()
        rules: dict[str, list[Rule]] = {}
        for group in self.list_groups():
            rules.setdefault(group.get("file") or "", []).extend(map(_parse_rule, group.get("rules") or []))
        return ConfigStatus(
            parse_time(runtime.get("lastConfigTime")) or None, bool(runtime.get("reloadConfigSuccess")), rules
        )

    def format_query(self, query: str) -> str:
        """Return a text that is equal for all spellings of an expression. Raises AlertingError.

        The text is empty if the endpoint is unavailable (before Prometheus 2.38), so all expressions are then equal.
        """
        if query not in self._formatted:
            status, body = self._http("GET", "/api/v1/format_query?" + urlencode({"query": query}))
            if status not in (200, 400, 404):
                raise AlertingError(
                    f"Cannot compare the rules: {self._url} returned HTTP {status} for /api/v1/format_query. If a "
                    "proxy is in front of Prometheus, allow this path."
                )
            self._formatted[query] = "" if status == 404 else body
        return self._formatted[query]

    def find_slow_scrapes(self, max_interval: float) -> dict[str, float]:
        """Return the scrape intervals longer than `max_interval` seconds, by job. Raises AlertingError."""
        targets = self._get("/api/v1/targets?state=active").get("activeTargets") or []
        intervals = {
            (target.get("labels") or {}).get("job", ""): parse_duration(target["scrapeInterval"])
            for target in targets
            if target.get("scrapeInterval")
        }
        return {job: seconds for job, seconds in intervals.items() if seconds > max_interval}

    def get_config_text(self) -> str:
        """Return the loaded configuration as YAML. Raises AlertingError."""
        return str(self._get("/api/v1/status/config").get("yaml") or "")

    def list_targets(self) -> list[Target]:
        """Return the active targets. Raises AlertingError."""
        return list(map(_parse_target, self._get("/api/v1/targets?state=active").get("activeTargets") or []))

    def find_instances(self, expression: str) -> set[tuple[str, str]]:
        """Return the job and the instance of the series that an expression selects now. Raises AlertingError."""
        data = self._get("/api/v1/query?" + urlencode({"query": f"count by (job, instance) ({expression})"}))
        return {_identify(row.get("metric") or {}) for row in data.get("result") or []}

    def reload(self) -> None:
        """Reload Prometheus over HTTP. Raises AlertingError if it rejects the request or the configuration."""
        status, body = self._http("POST", "/-/reload")
        if status == 200:
            return
        if "not enabled" in body:
            raise AlertingError(format_lifecycle_error(self._url))
        raise AlertingError(
            f"{self._url}/-/reload returned HTTP {status}: {body.strip()[:500]}. Prometheus keeps running with its "
            "previous configuration, but its next restart will fail. See its log: journalctl -u prometheus -n 20."
        )

    def _get(self, path: str) -> Mapping[str, Any]:
        status, body = self._http("GET", path)
        try:
            data = load_json(body, {"data": _DATA})["data"] if status == 200 else None
        except (ValueError, KeyError, TypeError):
            data = None
        if not isinstance(data, dict):
            hint = " Set the user name and password." if status == 401 else ""
            raise AlertingError(
                f"{self._url}{path.partition('?')[0]} returned HTTP {status}, which is not a Prometheus API response: "
                f"{body.strip()[:200]!r}.{hint}"
            )
        return data


def format_lifecycle_error(url: str) -> str:
    """Return the error message for a Prometheus that does not accept reload requests over HTTP."""
    return (
        f"Prometheus at {url} does not accept reload requests over HTTP. Start it with --web.enable-lifecycle, or set "
        "the method option to service, which sends a signal."
    )


def parse_duration(text: str) -> float:
    """Convert a duration with a unit, such as 1m30s, to seconds. Raises AlertingError."""
    try:
        return durations.parse_duration(text, unit=None)
    except ValueError:
        raise AlertingError(f"{text!r:.100} is not a valid duration such as 10s or 1m30s.") from None


def _parse_rule(rule: Mapping[str, Any]) -> Rule:
    def get_texts(key: str) -> dict[str, str]:
        return {name: text for name, text in (rule.get(key) or {}).items() if text}

    return Rule(
        rule.get("name") or "",
        rule.get("type") != "recording",
        rule.get("query") or "",
        round(rule.get("duration") or 0, 3),
        round(rule.get("keepFiringFor") or 0, 3),
        get_texts("labels"),
        get_texts("annotations"),
    )


def _identify(labels: Mapping[str, str]) -> tuple[str, str]:
    return labels.get("job") or "", labels.get("instance") or ""


def _name_discovery(labels: Mapping[str, str]) -> str:
    # A file or an HTTP endpoint can pass on the labels of any other source.
    if "__meta_filepath" in labels:
        return "file"
    if "__meta_url" in labels:
        return "http"
    return next((name.split("_")[3] for name in labels if name.startswith("__meta_")), "")


def _parse_target(target: Mapping[str, Any]) -> Target:
    # The error can quote the URL, whose parameters may contain a secret.
    error = re.sub(r'\?[^\s"]+', "", target.get("lastError") or "")
    scraped_at = parse_time(target.get("lastScrape"))
    labels = target.get("labels") or {}
    return Target(
        *_identify(labels),
        target.get("scrapePool") or "",
        error,
        scraped_at,
        url=target.get("scrapeUrl") or "",
        interval=parse_duration(target.get("scrapeInterval") or "1m"),
        timeout=parse_duration(target.get("scrapeTimeout") or "10s"),
        labels=labels,
        discovery=_name_discovery(target.get("discoveredLabels") or {}),
    )
