# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the delivery to each receiver of a running Alertmanager, one receiver at a time.

Alertmanager has no API for the result of a notification, and its counters are shared by all receivers of a type. The
test therefore reports a result only if the counters allow no other explanation. Alertmanager instances do not share
alerts, so only the instance that gets a test alert sends its notification.

Sources: Alertmanager's API v2 (api/v2/openapi.yaml); its RetryStage in notify/ for the meaning of the counters.
"""

from __future__ import annotations

import re
import secrets
import time
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from typing import Any, Optional
from urllib.parse import quote

from ...base.errors import AlertingError
from ...base.times import parse_exact_time
from ...base.untrusted import DataError, check_types, check_value_count, load_json
from ...base.waiting import attempts
from ..login.files import WHERE_TO_FIND
from ..prometheus.matchers import Labels
from .api import Alertmanager, Receiver, Send, filter_by_labels, wait_for
from .counters import Counters, Counts, read_counters
from .marked_alert import ALERT_NAME, MarkedAlert, choose_alert
from .own import HEARTBEAT_ALERTS, TEST_LABEL, TEST_SECONDS, encode_receiver
from .receipts import build_receipt, store_receipt
from .routing import (
    HAS_YAML,
    Route,
    can_page,
    find_routes,
    is_silenced_by,
    list_ordinary_receivers,
    parse_config,
    route_alert,
    shares_type,
)

ALERT_SECONDS = 900
"""A test alert expires after this time, even if the test is killed."""
MARGIN_SECONDS = 2
"""Allowance for the delay between a timer of Alertmanager and the change of a counter."""
PASSED = ("seen", "accepted")
DETAILS = {
    "seen": "The receiver's API lists the test alert.",
    "accepted": "The service accepted the notification. The test did not check that it reached a person.",
    "not_seen": "The service accepted the notification, but the receiver's API does not list the test alert.",
    "failed": f"A notification was rejected, or not accepted within {TEST_SECONDS} s. See Alertmanager's log.",
    "inconclusive": "A notification of this type failed or is pending, but it may belong to another alert. See "
    "Alertmanager's log, and repeat the test.",
    "suppressed": "A silence or an inhibit rule suppresses the test alert.",
    "unreachable": "Cannot send a test alert to this receiver.",
    "heartbeat": "Not tested, because a test alert would reset the dead man's switch.",
    "skipped": "Not tested, as requested.",
    "planned": "A test alert would be sent.",
}

_MAX_PEERS = 20
_CLOCK_SKEW_SECONDS = 60
_STATUS = {"config": {"original": str}, "cluster": {"name": str, "status": str, "peers": [{"name": str}]}}
_ALERTS = [{"labels": {str: str}, "receivers": [{"name": str}], "status": {"state": str}}]
_SILENCES = [{"id": str, "status": {"state": str}, "matchers": [{"name": str, "value": str}]}]
_GROUPS = [{"receiver": {"name": str}, "alerts": [{"labels": {str: str}}]}]


def judge(
    kind: str, expected: int, before: Counts, after: Counts, timed_out: bool, may_hang: bool = False
) -> Optional[str]:
    """Return the result for `expected` notifications that began after `before`, or None if it is too early.

    Args:
        timed_out: whether Alertmanager has canceled the test's notifications that got no response.
        may_hang: whether the route lets Alertmanager wait for a response beyond that time.
    """
    started, accepted, failed, _requests = (new - old for old, new in zip(before, after))
    is_clean = min(started, accepted) >= expected and failed == 0
    if is_clean and after.pending == 0:
        return "accepted"
    if not timed_out:
        return None
    # Alertmanager may wait for a mail server without any time limit.
    has_ended = kind != "email" and not may_hang
    if is_clean and (has_ended or after.pending <= before.pending):
        return "accepted"
    return "failed" if accepted < expected else "inconclusive"


def _has_accepted(expected: int, before: Counts, after: Counts) -> bool:
    """Return whether enough notifications were accepted, and no new one has failed or is still being retried."""
    is_settled = after.failed == before.failed and after.pending <= before.pending
    return is_settled and after.accepted - before.accepted >= expected


def count_integrations(config: str) -> list[Counter[str]]:
    """Return the number of integrations by type for each receiver, from the normalized YAML of /api/v2/status."""
    section = re.search(r"^receivers:\n((?:[- ].*\n|\n)*)", config, re.MULTILINE)
    receivers = re.split(r"(?m)^- ", section[1])[1:] if section else []
    pattern = re.compile(r"^  (\w+)_configs:\n((?:  [- ].*\n|\n)*)", re.MULTILINE)
    return [
        Counter({kind: len(re.findall(r"(?m)^  - ", items)) for kind, items in pattern.findall(receiver)})
        for receiver in receivers
    ]


def find_timed_receivers(config: str) -> set[str]:
    """Return the names, without quotes, of the receivers of routes with time intervals. See count_integrations."""
    names, by_depth = set(), {0: ""}
    parts = re.split(r"(?m)^([ -]+)continue: ", config)
    # Each route lists its receiver, if it has one, and its intervals before `continue`, and its children after it.
    for text, indent in zip(parts[::2], parts[1::2]):
        own = re.search(r"(?m)^[ -]+receiver: (.*)", text)
        by_depth[len(indent)] = re.sub("['\"]", "", own[1]) if own else by_depth.get(len(indent) - 2, "")
        if re.search(r"(?m)^[ -]+(mute|active)_time_intervals:", text):
            names.add(by_depth[len(indent)])
    return names


class DeliveryTest:
    """The delivery test of one Alertmanager instance. Its methods raise AlertingError.

    Args:
        send: sends a request.
        url: the address to show in error messages.
        peer_timeout: Alertmanager's --cluster.peer-timeout, in seconds.
    """

    def __init__(
        self,
        send: Send,
        url: str,
        peer_timeout: float = 15.0,
        sleep: Callable[[float], None] = time.sleep,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self._send, self._url, self._sleep, self._clock = send, url, sleep, clock
        self._alertmanager = Alertmanager(send, url)
        self._firing: list[tuple[Labels, float]] = []
        self._spared: set[str] = set()
        self._has_receiver_names = False
        self._process: Optional[str] = None
        status = self._get("/api/v2/status", _STATUS)
        self._config = (status.get("config") or {}).get("original") or ""
        self._started_at = parse_exact_time(status.get("uptime"))
        cluster = status.get("cluster") or {}
        if cluster.get("status") == "settling":
            raise AlertingError(f"Cannot test {url}: its cluster is still settling. No alert was sent. Try again.")
        # Each instance waits for the instances before it in the order of their names.
        earlier = [peer for peer in cluster.get("peers") or [] if str(peer.get("name")) < str(cluster.get("name"))]
        if len(earlier) > _MAX_PEERS:
            raise AlertingError(f"Cannot test {url}: it reports more than {_MAX_PEERS} peers. No alert was sent.")
        self._delay = peer_timeout * len(earlier)

    def plan(self, only: Sequence[str] = (), skip: Sequence[str] = ()) -> list[dict[str, Any]]:
        """Return one result for each receiver that is named or has an integration. `planned` marks those to test."""
        names = [str(item.get("name")) for item in self._get("/api/v2/receivers", [{"name": str}])]
        integrations = count_integrations(self._config)
        if not names or len(names) != len(integrations):
            raise AlertingError(f"Cannot find the receivers in {self._url}/api/v2/status. No alert was sent.")
        if unknown := sorted({*only, *skip} - set(names)):
            raise AlertingError(
                f"{self._url} has no receiver {unknown[0]}. No alert was sent. Its receivers: {', '.join(names)}."
            )
        beats = self._find_alerts(f'alertname=~"{"|".join(HEARTBEAT_ALERTS)}"')
        heartbeats = {name for alert in beats for name in _list_receivers(alert) if self._is_switch(name, alert)}
        self._spared = {*heartbeats, *skip}
        timed = find_timed_receivers(self._config)
        results: list[dict[str, Any]] = []
        for name, kinds in zip(names, integrations):
            if not kinds and name not in only:
                continue
            items = [{"type": kind, "count": count} for kind, count in kinds.items()]
            bypasses_intervals = name.replace("'", "") in timed and self._has_test_route(name)
            item = {"name": name, "integrations": items, "has_time_intervals": bypasses_intervals}
            results.append(item)
            if name in skip or (only and name not in only):
                _set_result(item, "skipped")
            elif not kinds:
                _set_result(item, "unreachable", "It has no integration, so its alerts reach nobody.")
            elif name in heartbeats:
                _set_result(item, "heartbeat")
            elif alert := self._choose_alert(item, "TEST_ID"):
                _set_result(item, "planned", _describe_way(alert))
        return results

    def _has_test_route(self, name: str) -> bool:
        """Return whether a receiver has a test route of the collection, which bypasses the operator's routes."""
        return f'- {TEST_LABEL}="{encode_receiver(name)}"\n' in self._config

    def _is_switch(self, name: str, heartbeat: Mapping[str, Any]) -> bool:
        """Return whether a receiver of a heartbeat gets no real alerts."""
        if self._has_test_route(name):
            return False
        with suppress(AlertingError):
            return name not in list_ordinary_receivers(self._parse_config(), heartbeat.get("labels") or {})
        return True

    def _parse_config(self) -> Any:
        if not HAS_YAML:
            raise AlertingError("This host needs PyYAML to read the routes. Install it.")
        config = parse_config(self._config)
        # This rejects a configuration without valid routes.
        route_alert(config, {})
        return config

    def _choose_alert(self, item: dict[str, Any], marker: str) -> Optional[MarkedAlert]:
        """Return the test alert for a receiver, or else put the reason into its result."""
        name = item["name"]
        if self._has_test_route(name):
            labels = {"alertname": ALERT_NAME, "severity": "critical", TEST_LABEL: encode_receiver(name)}
            return MarkedAlert({**labels, "test_id": marker})
        firing = [alert.get("labels") or {} for alert in self._find_alerts('test_id=""')]
        try:
            return choose_alert(self._parse_config(), name, marker, firing, self._spared)
        except AlertingError as error:
            _set_result(item, "unreachable", str(error))
            return None

    def run(self, plan: Sequence[dict[str, Any]], apis: Mapping[str, Receiver], wait: float) -> None:
        """Test the planned receivers and update `plan`. Wait up to `wait` seconds for each receiver API in `apis`."""
        try:
            for item in plan:
                if item["result"] == "planned":
                    self._test(item, apis.get(item["name"]), wait)
        finally:
            # Resolve the alerts only now, because their notifications would disturb the counters.
            while self._firing:
                self._resolve_last()

    def find_obstacle(self, labels: Mapping[str, str], wait: float) -> str:
        """Return why no receiver would get an alert within `wait` seconds, or an empty string. Sends nothing."""
        routes = find_routes(self._config, labels)
        waits = [route.group_wait for route in routes if route.integrations]
        if not waits:
            return f"{self._url} routes the alert to {routes[0].receiver:.100}, which has no integration."
        if min(waits) >= wait:
            return f"{self._url} holds the alert for a group_wait of {min(waits):g} s, but the limit is {wait:g} s."
        for silence in self._get("/api/v2/silences", _SILENCES):
            if is_silenced_by(silence, labels):
                return f"The silence {silence.get('id')!s:.100} on {self._url} suppresses the alert."
        return ""

    def would_page(self, labels: Mapping[str, str]) -> bool:
        """Return whether an alert has a route to more than a mail or a chat."""
        return any(can_page(route.receiver, route.integrations) for route in find_routes(self._config, labels))

    def follow(
        self, labels: Mapping[str, str], annotations: Mapping[str, str], wait: float, dry_run: bool = False
    ) -> list[str]:
        """Send an alert through the real routes. Return its receivers when their services have all accepted it."""
        routes = [route for route in find_routes(self._config, labels) if route.integrations]
        routes = [route for route in routes if route.group_wait < wait]
        names = sorted({route.receiver for route in routes})
        expected = Counter(kind for route in routes for kind in route.integrations)
        before = self._read_counts(names, expected)
        if dry_run:
            return names
        start_time, now = self._clock(), time.time()
        self._alertmanager.post(labels, annotations, now, now + wait + ALERT_SECONDS)
        self._sleep(MARGIN_SECONDS)
        # Until then, the counters can show only the notifications of other alerts.
        delay = self._delay + self._find_group_delay(routes, labels)
        self._sleep(min(delay, wait))
        if not filter_by_labels(self._alertmanager.list_active_alerts(), labels):
            raise AlertingError(f"{self._url} does not list the alert as active. Check its silences and inhibit rules.")
        if delay > wait:
            raise AlertingError(
                f"{self._url} may hold the alert for {delay:g} s, but the limit is {wait:g} s. Check the group_by and "
                "the group_interval of its route."
            )
        for _attempt in attempts(start_time + wait - self._clock(), 0.5, self._sleep, self._clock):
            after = self._read_counts(names, expected)
            waiting = [kind for kind in expected if not _has_accepted(expected[kind], before[kind], after[kind])]
            if not waiting:
                return names
        raise AlertingError(
            f"{self._url} routed the alert to {', '.join(names)}, but after {wait:g} s a notification of the "
            f"type {', '.join(waiting)} has failed or is not accepted yet. See Alertmanager's log."
        )

    def _find_group_delay(self, routes: Sequence[Route], labels: Mapping[str, str]) -> float:
        """Return the seconds until every route notifies. An alert that joins a group waits for its next interval."""
        joined = set()
        for group in self._get("/api/v2/alerts/groups", _GROUPS):
            members = [alert.get("labels") for alert in group.get("alerts") or []]
            if labels in members and len(members) > 1:
                joined.add((group.get("receiver") or {}).get("name"))
        return max(route.group_interval if route.receiver in joined else route.group_wait for route in routes)

    def _test(self, item: dict[str, Any], api: Optional[Receiver], wait: float) -> None:
        marker, since = f"test{secrets.token_hex(8)}", time.time() - 1
        # A real alert may have begun since the plan.
        alert = self._choose_alert(item, marker)
        if not alert:
            return
        before = self._read_counters()
        results = self._notify(item, alert, before, since)
        for integration in item["integrations"]:
            integration["result"] = results[integration["type"]]
        result = next((name for name in ("failed", "inconclusive") if name in results.values()), min(results.values()))
        problem = ""
        # The receiver's API proves one delivery, which settles the result only if the receiver has one integration.
        is_single = sum(integration["count"] for integration in item["integrations"]) == 1
        if api and (result == "accepted" or (result == "inconclusive" and is_single)):
            found, _seconds, problem = wait_for(lambda: api.find_alert(marker, since), wait, self._sleep, self._clock)
            result = "seen" if found else "not_seen" if result == "accepted" else result
            if is_single:
                item["integrations"][0]["result"] = result
        if result in PASSED:
            problem = self._store_receipts(item["name"], results, before.loaded_at)
        item.update(result=result, detail=f"{DETAILS[result]} {problem}".strip(), marker=marker)
        if result in ("failed", "inconclusive"):
            # Alertmanager is already retrying. Its failure must not count against the next receiver.
            self._resolve_last()
            self._sleep(2 * self._delay + TEST_SECONDS + MARGIN_SECONDS)

    def _store_receipts(self, name: str, kinds: Iterable[str], loaded_at: float) -> str:
        """Return the problem, or "". The delivery has worked in either case."""
        try:
            # A reload during the test ends its proof too.
            counters = self._read_counters()._replace(loaded_at=loaded_at)
            for kind in kinds:
                store_receipt(self._send, build_receipt(name, kind, self._started_at, counters))
        except AlertingError as error:
            return f"Cannot record the result for assess_monitoring: {error}"
        return ""

    def _notify(self, item: Mapping[str, Any], alert: MarkedAlert, counters: Counters, since: float) -> dict[str, str]:
        """Send the test alert, after these `counters` were read. Return the result for each integration type."""
        labels = alert.labels
        own = {integration["type"]: integration["count"] for integration in item["integrations"]}
        before = {kind: counters.select(kind, [item["name"]]) for kind in own}
        receivers = {item["name"]}
        expected = own
        if alert.routes:
            receivers = {route.receiver for route in find_routes(self._config, labels)}
            counted = [one for one in alert.routes if one.receiver == item["name"] or not self._has_receiver_names]
            expected = Counter(kind for route in counted for kind in route.integrations if kind in own)
        end = since + ALERT_SECONDS
        # Alertmanager sends an alert that is older than group_wait immediately, so few others can disturb the counters.
        since -= max((route.group_wait + _CLOCK_SKEW_SECONDS for route in alert.routes), default=0)
        self._firing.append((labels, since))
        summary = f"Delivery test {labels['test_id']} for the receiver {item['name']}. No action is needed."
        self._alertmanager.post(labels, {"summary": summary, "description": summary}, since, end)
        if alert.hold:
            self._wait_for_group(item["name"], before, alert.hold)
        start_time = self._clock() + self._delay
        results: dict[str, str] = {}
        while len(results) < len(expected):
            alerts = self._find_alerts(f'test_id="{labels["test_id"]}"')
            if not alerts or set(_list_receivers(alerts[0])) != receivers:
                return dict.fromkeys(expected, "unreachable")
            if (alerts[0].get("status") or {}).get("state") == "suppressed":
                return dict.fromkeys(expected, "suppressed")
            elapsed = self._clock() - start_time
            if elapsed >= MARGIN_SECONDS:
                after, timed_out = self._read_counts([item["name"]], expected), elapsed >= TEST_SECONDS + MARGIN_SECONDS
                for kind in expected.keys() - results.keys():
                    result = judge(kind, expected[kind], before[kind], after[kind], timed_out, bool(alert.routes))
                    if result == "failed" and after[kind].accepted - before[kind].accepted >= own[kind]:
                        # The failure may belong to another receiver of this alert.
                        result = "inconclusive"
                    if result:
                        results[kind] = result
            self._sleep(0.25)
        return results

    def _wait_for_group(self, name: str, before: Mapping[str, Counts], seconds: float) -> None:
        """Wait until the alert's group has notified. The API does not show a group whose alerts have just ended."""
        config = self._parse_config()
        kinds = [kind for kind in before if self._has_receiver_names or not shares_type(config, name, kind)]

        def has_started() -> bool:
            after = self._read_counts([name], kinds)
            return any(after[kind].started > before[kind].started for kind in kinds)

        wait_for(has_started, seconds, self._sleep, self._clock)

    def _resolve_last(self) -> None:
        labels, since = self._firing.pop()
        try:
            self._alertmanager.post(labels, {"summary": "The delivery test has ended."}, since, since + 0.001)
        except AlertingError as error:
            raise AlertingError(f"{error} The {ALERT_NAME} alerts expire within {ALERT_SECONDS} s.") from error

    def _read_counts(self, receivers: Sequence[str], kinds: Iterable[str]) -> dict[str, Counts]:
        counters = self._read_counters()
        return {kind: counters.select(kind, receivers) for kind in kinds}

    def _read_counters(self) -> Counters:
        counters = read_counters(self._send, self._url)
        if self._process not in (None, counters.process):
            raise AlertingError(
                f"Cannot finish the test: {self._url} has restarted, or it is the address of several instances. Test "
                "each instance at its own address."
            )
        self._process = counters.process
        self._has_receiver_names = counters.has_receiver_names
        return counters

    def _find_alerts(self, matcher: str) -> Any:
        return self._get(f"/api/v2/alerts?filter={quote(matcher)}", _ALERTS)

    def _get(self, path: str, shape: Any) -> Any:
        status, body = self._send("GET", path)
        if status == 401:
            raise AlertingError(
                f"{self._url} demands a login (HTTP 401). Set monitoring_username and monitoring_password. If "
                f"Prometheus has named this address, also list it in monitoring_alertmanager. {WHERE_TO_FIND}"
            )
        try:
            check_value_count(body)
            value = load_json(body)
            check_types(value, shape)
        except (ValueError, DataError):
            value = None
        if status != 200 or value is None:
            # The response is not quoted, because the status of Alertmanager 0.25 contains webhook URLs.
            raise AlertingError(f"{self._url}{path} returned HTTP {status} without valid data. Is this Alertmanager?")
        return value


def _list_receivers(alert: Mapping[str, Any]) -> list[str]:
    return [receiver.get("name") for receiver in alert.get("receivers") or []]


def _set_result(item: dict[str, Any], result: str, note: str = "") -> None:
    item.update(result=result, detail=f"{DETAILS[result]} {note}".strip())
    for integration in item["integrations"]:
        integration["result"] = result


def _describe_way(alert: MarkedAlert) -> str:
    if not alert.routes:
        return ""
    names = ", ".join(route.receiver for route in alert.routes)
    labels = ", ".join(f"{name}={value}" for name, value in alert.labels.items())
    text = f"With {labels}, it takes your routes to {names}."
    if alert.hold:
        text += (
            f" A real alert that begins during the test can share its group, and then waits up to {alert.hold:g} s."
            " To prevent that, add test_id to group_by."
        )
    return text
