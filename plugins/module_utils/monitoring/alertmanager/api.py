# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Send alerts to Alertmanager, list firing alerts, and check whether an alert arrived at its receiver.

Sources: Alertmanager's API v2 (api/v2/openapi.yaml); PagerDuty's REST API, "List incidents"; Opsgenie's Alert API,
"List alerts"; Jira Service Management's operations API, "List alerts". For the details: "List alerts for an
incident" and "Get alert".
"""

from __future__ import annotations

import json
import re
import time
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Optional
from urllib.parse import quote, urlencode

from ...base.errors import AlertingError
from ...base.times import format_exact_time
from ...base.untrusted import DataError, check_types, check_value_count, load_json, sanitize
from ...base.waiting import attempts
from ...net.http_api import basic_login
from ..login.files import WHERE_TO_FIND
from ..prometheus.api import Response

Send = Callable[..., Response]
"""Sends a request: method, path and optionally a JSON body."""

POLL_SECONDS = 0.5
"""Seconds between requests."""
PAGE_SIZE = 100
"""Number of alerts to request from a receiver, which is the maximum of each API. Only the first page is searched."""
MAX_ALERT_LIST_BYTES = 16 * 1024 * 1024
"""Size limit for the alerts of one Alertmanager. A decoded string can need four times its size, in each copy."""
API = {
    "pagerduty": "https://api.pagerduty.com",
    "opsgenie": "https://api.opsgenie.com",
}
"""Default API address by receiver type. Opsgenie's EU region is https://api.eu.opsgenie.com."""
OPSGENIE_ENDS = (
    "Atlassian shuts down Opsgenie and its API on 2027-04-05. Move to Jira Service Management: use the type jsm, and "
    "its URL for a heartbeat."
)
RECEIVERS = ("webhook", "pagerduty", "opsgenie", "jsm")
_DETAILS = {"pagerduty": "/incidents/{}/alerts", "opsgenie": "/v2/alerts/{}", "jsm": "/v1/alerts/{}"}
_ALERT = {"labels": {str: str}, "annotations": {str: str}, "startsAt": str}


class Alertmanager:
    """A client for one Alertmanager instance.

    Args:
        send: sends a request.
        url: the address to show in error messages.
    """

    def __init__(self, send: Send, url: str) -> None:
        self._send = send
        self._url = url

    def demands_login(self) -> bool:
        """Return whether the server refuses this client. Raises AlertingError if it does not respond."""
        return self._send("GET", "/api/v2/receivers")[0] in (401, 403)

    def list_active_alerts(self, *, inhibited: bool = False) -> list[dict[str, Any]]:
        """Return labels, annotations and startsAt of firing alerts that are neither silenced nor inhibited.

        With `inhibited`, the list includes the inhibited alerts.
        Alerts with invalid labels are left out. Raises AlertingError if the request fails or if none is left.
        """
        query = f"active=true&silenced=false&inhibited={str(inhibited).lower()}&unprocessed=true"
        status, body = self._send("GET", f"/api/v2/alerts?{query}")
        if status == 401:
            raise AlertingError(
                f"{self._url} demands a login (HTTP 401). Set url_username and url_password, for the drill in "
                f"dr_drill_alertmanager_options. {WHERE_TO_FIND}"
            )
        alerts = _parse_json(body)
        if status != 200 or not isinstance(alerts, list):
            raise AlertingError(
                f"{self._url}/api/v2/alerts returned HTTP {status} without a list of alerts: {body.strip()[:200]!r}."
            )
        # An alert with valid labels is firing, even if its other fields are invalid.
        reduced = (
            one if _is_alert(one) or not isinstance(one, dict) else {"labels": one.get("labels")} for one in alerts
        )
        valid_alerts: list[dict[str, Any]] = list(filter(_is_alert, reduced))
        if alerts and not valid_alerts:
            raise AlertingError(f"{self._url}/api/v2/alerts returned only invalid alerts: {body.strip()[:200]!r}.")
        for alert in valid_alerts:
            # A drill copies the start time into its record.
            alert["startsAt"] = alert.get("startsAt") and alert["startsAt"][:64]
        return [{key: alert.get(key) for key in _ALERT} for alert in valid_alerts]

    def post(self, labels: Mapping[str, str], annotations: Mapping[str, str], start: float, end: float) -> None:
        """Send one alert.

        Args:
            start, end: seconds since the epoch. An alert with an end time in the past is resolved.

        Raises AlertingError.
        """
        alert = {
            "labels": dict(labels),
            "annotations": dict(annotations),
            "startsAt": format_exact_time(start),
            "endsAt": format_exact_time(end),
        }
        status, body = self._send("POST", "/api/v2/alerts", [alert])
        if status != 200:
            raise AlertingError(f"{self._url}/api/v2/alerts rejected the alert: {status}, {body.strip()[:300]}")


def filter_by_labels(alerts: Sequence[Mapping[str, Any]], labels: Mapping[str, str]) -> list[Mapping[str, Any]]:
    """Return the alerts that have all of these labels."""
    return [alert for alert in alerts if all(alert["labels"].get(name) == value for name, value in labels.items())]


class Receiver:
    """A client that queries a receiver for delivered alerts.

    Args:
        kind: one of RECEIVERS.
        send: sends a request to the receiver's API. For a webhook, it requests the URL that returns
            the received alerts.
        url: the address to show in error messages.

    Attributes:
        is_incomplete: whether the last response was a full page, so that the receiver may have more alerts.
    """

    def __init__(self, kind: str, send: Send, url: str) -> None:
        self.is_incomplete = False
        self._searched: dict[tuple[str, str], bool] = {}
        self._kind = kind
        self._send = send
        self._url = url

    def find_alert(self, marker: str, since: float) -> Optional[dict[str, Any]]:
        """Return `id` and `acknowledged` of the alert that contains the marker, or None if it did not arrive.

        Args:
            since: seconds since the epoch; older alerts are ignored.

        Raises AlertingError.
        """
        status, body = self._send("GET", self._build_query_path(since))
        if status != 200:
            raise AlertingError(
                f"{self._url} returned HTTP {status}: {body.strip()[:200]!r}. Check its token and address."
            )
        if self._kind == "webhook":
            return {"id": marker, "acknowledged": None} if marker in body else None
        response = _parse_json(body)
        key = {"pagerduty": "incidents", "opsgenie": "data", "jsm": "values"}[self._kind]
        if not isinstance(response, Mapping) or not isinstance(response.get(key), list):
            raise AlertingError(f"{self._url} did not return a list of {key}: {body.strip()[:200]!r}.")
        self.is_incomplete = len(response[key]) >= PAGE_SIZE
        listed = [alert for alert in response[key] if isinstance(alert, dict)]
        found = next((alert for alert in listed if marker in json.dumps(alert)), None)
        if not found:
            # The list has only the titles, which the operator's template may build without any label.
            found = next((alert for alert in listed[:PAGE_SIZE] if self._has_in_details(alert.get("id"), marker)), None)
        if not found:
            return None
        acknowledged = found.get("status") == "acknowledged" or bool(found.get("acknowledged"))
        return {"id": sanitize(str(found.get("id", "")), str), "acknowledged": acknowledged}

    def _has_in_details(self, alert_id: object, marker: str) -> bool:
        """Search the details of an alert, but only once, because the APIs limit the rate of requests."""
        if not isinstance(alert_id, str) or not re.fullmatch(r"[\w-]{1,200}", alert_id, re.ASCII):
            return False
        if (alert_id, marker) not in self._searched:
            status, body = self._send("GET", _DETAILS[self._kind].format(alert_id))
            if status not in (200, 404):
                raise AlertingError(f"{self._url} returned HTTP {status} for {alert_id}: {body.strip()[:200]!r}.")
            self._searched[alert_id, marker] = status == 200 and marker in body
        return self._searched[alert_id, marker]

    def _build_query_path(self, since: float) -> str:
        if self._kind == "webhook":
            return ""
        if self._kind == "pagerduty":
            query = [("statuses[]", "triggered"), ("statuses[]", "acknowledged"), ("since", format_exact_time(since))]
            return "/incidents?" + urlencode([*query, ("limit", str(PAGE_SIZE))])
        if self._kind == "opsgenie":
            return f"/v2/alerts?limit={PAGE_SIZE}&query=" + quote(f"status:open AND createdAt>{int(since * 1000)}")
        return f"/v1/alerts?size={PAGE_SIZE}&query=" + quote("status:open")


def build_auth_headers(kind: str, token: str) -> dict[str, str]:
    """Return the authentication headers for a receiver's API, or {} if there is no token."""
    if not token:
        return {}
    if kind == "pagerduty":
        return {"Authorization": f"Token token={token}", "Accept": "application/vnd.pagerduty+json;version=2"}
    if kind == "jsm" and ":" in token:
        # An Atlassian API token works only as EMAIL:TOKEN. A bearer token cannot contain a colon.
        return basic_login(*token.split(":", 1))
    return {"Authorization": f"{'GenieKey' if kind == 'opsgenie' else 'Bearer'} {token}"}


def wait_for(
    poll: Callable[[], Any],
    seconds: float,
    sleep: Callable[[float], None] = time.sleep,
    clock: Callable[[], float] = time.monotonic,
) -> tuple[Any, float, str]:
    """Call `poll` until it returns a truthy value or the timeout expires.

    Returns:
        The last result, the elapsed seconds, and the error from the last call or "".
    """
    start_time = clock()
    for _attempt in attempts(seconds, POLL_SECONDS, sleep, clock):
        problem, result = "", None
        try:
            result = poll()
        except AlertingError as error:
            problem = str(error)
        if result:
            break
    return result, clock() - start_time, problem


def _is_alert(value: Any) -> bool:
    try:
        check_types(value, _ALERT)
    except DataError:
        return False
    return value.get("labels") is not None


def _parse_json(body: str) -> Any:
    try:
        check_value_count(body)
        return load_json(body)
    except ValueError:
        return None
