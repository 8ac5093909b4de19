# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide whether a fault must end early: an unexpected alert fires, or no Alertmanager responds."""

from __future__ import annotations

import re
import ssl
import time
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import Future, wait
from functools import partial
from typing import Any, Optional
from urllib.parse import urlsplit

from ...base.durations import SECONDS
from ...base.errors import AlertingError, DrillError, StoppedError
from ...base.hiding.redaction import hide_url
from ...base.text import escape_line, join_names
from ...monitoring.alertmanager.api import MAX_ALERT_LIST_BYTES, Alertmanager, filter_by_labels
from ...monitoring.prometheus.api import Http
from ...net.deadline import start_in_thread
from ...net.tls import create_tls_context

SPEC: dict[str, dict[str, Any]] = {
    "urls": {"type": "list", "elements": "str", "required": True},
    "ca_cert_content": {"type": "str"},
    "url_username": {"type": "str"},
    "url_password": {"type": "str", "no_log": True},
    "lacks_login": {"type": "bool", "default": False},
    "labels": {"type": "dict", "default": {}},
    "ignore": {"type": "list", "elements": "str", "default": ["Watchdog"]},
    "expected_alerts": {"type": "list", "elements": "dict", "default": []},
    "target_alerts": {"type": "list", "elements": "dict", "default": []},
    "instances": {"type": "list", "elements": "str", "default": []},
    "cluster": {"type": "str"},
    "unreachable_after": {"type": SECONDS, "default": 30.0},
}
_TIMEOUT_SECONDS = 5.0
_POLL_SECONDS = 1.0
"""A poll waits this long. A slower response counts in a later poll, so that it delays no other instance."""
_MAX_NAMED_ALERTS = 5
_NAMED_LABELS = ("cluster", "namespace", "pod", "instance", "job", "name")
_POD_SUFFIX = r"-([0-9]+|[a-z0-9]{5,10}-[a-z0-9]{5})"
"""The end of a pod name: the ordinal in a StatefulSet, or the two hashes in a Deployment."""

Labels = Mapping[str, str]
_LabelSet = frozenset[tuple[str, str]]


class StopCondition:
    """The stop condition of one fault.

    Args:
        options: see SPEC. An alert with the ``labels`` ends the fault, unless it is in ``ignore`` or expected.
            ``expected_alerts`` map labels to regular expressions. ``target_alerts`` have the same format, and are
            expected only for the ``instances`` or the pods of the stopped service. A rehearsal
            ``lacks_login``, and only checks that Alertmanager responds. Its controller reads the alerts.
        kubernetes: ``workload`` and ``namespace`` of a Kubernetes fault.
        clock: returns monotonic seconds.

    Raises:
        DrillError, AlertingError: an option is invalid.
    """

    def __init__(
        self,
        options: Mapping[str, Any],
        kubernetes: Optional[Mapping[str, str]] = None,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self._options = options
        self._kubernetes = kubernetes
        self._clock = clock
        self._expected = [_compile(entry) for entry in options["expected_alerts"]]
        self._on_target = [_compile(entry) for entry in options["target_alerts"]]
        self._alertmanagers = _connect(options)
        self._earlier: dict[Alertmanager, set[_LabelSet]] = {one: set() for one in self._alertmanagers}
        self._answered_at = clock()
        self._queries: dict[Alertmanager, Future[set[_LabelSet]]] = {}
        self._problems: dict[Alertmanager, str] = {}

    def check_reachable(self) -> None:
        """Remember the alerts that fire before the fault. Raises DrillError if no Alertmanager responds."""
        try:
            answers = self._ask_each(inhibited=True)
        except AlertingError as error:
            raise DrillError(
                f"Nothing was injected: this host must query Alertmanager during the fault, but cannot. {error}"
            ) from None
        # An instance that responded keeps its own list, so that no other instance can hide its alerts.
        self._earlier = {one: answers.get(one, set().union(*answers.values())) for one in self._alertmanagers}

    def start(self) -> None:
        """Raise StoppedError if an unexpected alert fires already, and DrillError if no Alertmanager responds."""
        if reason := self.describe_standing():
            raise StoppedError(f"Nothing was injected: {reason}.")

    def describe_standing(self) -> str:
        """Return the reason not to inject the fault, or "". Raises DrillError if no Alertmanager responds."""
        self.check_reachable()
        try:
            answers = self._ask_each(inhibited=False)
        except AlertingError as error:
            raise DrillError(f"Nothing was injected: {error}") from None
        firing = set().union(*answers.values())
        return _describe(firing) if firing else ""

    def poll(self) -> str:
        """Return the reason to end the fault, or an empty string."""
        if not self._queries and not self._problems:
            self._answered_at = self._clock()  # The time between two polls is no outage.
        for one in self._alertmanagers:
            if one not in self._queries:
                self._queries[one] = start_in_thread(self._list_new, one)
        done = wait(self._queries.values(), _POLL_SECONDS).done
        for one in [one for one, query in self._queries.items() if query in done]:
            try:
                firing = self._queries.pop(one).result()
            except AlertingError as error:
                self._problems[one] = str(error)
                continue
            if firing:
                return _describe(firing)
            self._problems.pop(one, None)
            self._answered_at = self._clock()
        limit = self._options["unreachable_after"]
        is_answered = any(one not in self._problems and one not in self._queries for one in self._alertmanagers)
        if is_answered or self._clock() - self._answered_at < limit:
            return ""
        problems = " ".join(self._problems.values()).rstrip(".?") or "the requests are still pending"
        return f"no Alertmanager has responded for {limit:g} s: {problems:.1000}"

    def is_expected(self, labels: Labels) -> bool:
        """Return whether the fault declares the alert with these labels."""
        if labels.get("alertname") in self._options["ignore"]:
            return True
        cluster = self._options["cluster"]
        is_other_cluster = cluster and labels.get("cluster", cluster) != cluster
        return any(
            all(pattern.fullmatch(labels.get(name, "")) for name, pattern in entry.items())
            for entry in self._expected + (self._on_target if self._is_about_target(labels) else [])
            if "cluster" in entry or not is_other_cluster
        )

    def _is_about_target(self, labels: Labels) -> bool:
        instance = labels.get("instance")
        if instance and any(_is_same_address(target, instance) for target in self._options["instances"]):
            return True
        if not self._kubernetes or "namespace" not in labels:
            return not instance
        pod = re.escape(self._kubernetes["workload"].rpartition("/")[2]) + _POD_SUFFIX
        is_own_pod = "pod" not in labels or re.fullmatch(pod, labels["pod"]) is not None
        return labels["namespace"] == self._kubernetes["namespace"] and is_own_pod

    def _ask_each(self, *, inhibited: bool) -> dict[Alertmanager, set[_LabelSet]]:
        """Return the unexpected alerts of each instance that responds. Raises AlertingError if none responds."""
        query = partial(self._list_unexpected, inhibited=inhibited)
        answers, problems = {}, []
        for one, future in [(one, start_in_thread(query, one)) for one in self._alertmanagers]:
            try:
                answers[one] = future.result()
            except AlertingError as error:
                problems.append(str(error))
        if not answers:
            raise AlertingError(" ".join(problems))
        self._answered_at = self._clock()
        return answers

    def _list_new(self, alertmanager: Alertmanager) -> set[_LabelSet]:
        current = self._list_unexpected(alertmanager, inhibited=True)
        earlier = self._earlier[alertmanager]
        earlier &= current
        # The fault's own alerts may inhibit a real one, so a new alert counts even if it is inhibited.
        firing = current - earlier
        return self._list_unexpected(alertmanager, inhibited=False) if earlier and not firing else firing

    def _list_unexpected(self, alertmanager: Alertmanager, *, inhibited: bool) -> set[_LabelSet]:
        if self._options["lacks_login"] and alertmanager.demands_login():
            return set()
        wanted = {name: str(value) for name, value in self._options["labels"].items()}
        alerts = filter_by_labels(alertmanager.list_active_alerts(inhibited=inhibited), wanted)
        return {frozenset(alert["labels"].items()) for alert in alerts if not self.is_expected(alert["labels"])}


def _connect(options: Mapping[str, Any]) -> Sequence[Alertmanager]:
    if not options["urls"]:
        raise DrillError("Nothing was injected: the stop condition has no urls. List at least one Alertmanager.")
    pem = (options["ca_cert_content"] or "").encode("ascii", "ignore").decode()
    try:
        context = create_tls_context(pem=pem) if pem else None
    except ssl.SSLError as error:
        raise DrillError(f"Nothing was injected: ca_cert_content has no valid certificate: {error}.") from error
    settings = ("", options["url_username"] or "", options["url_password"] or "", _TIMEOUT_SECONDS, "Alertmanager")
    return [
        Alertmanager(Http(url, *settings, max_bytes=MAX_ALERT_LIST_BYTES, context=context), hide_url(url))
        for url in options["urls"]
    ]


def _compile(entry: Mapping[str, Any]) -> dict[str, re.Pattern[str]]:
    if not entry.get("alertname"):
        raise DrillError(f"Nothing was injected: the expected alert {dict(entry)} has no alertname. Add that label.")
    try:
        return {name: re.compile(str(pattern)) for name, pattern in entry.items()}
    except re.error as error:
        raise DrillError(
            f"Nothing was injected: the expected alert {dict(entry)} has an invalid regular expression: {error}."
        ) from error


def _is_same_address(target: str, instance: str) -> bool:
    """Compare the hosts, and the ports if the target is HOST:PORT. A short name matches its qualified name."""
    (host, port), (other_host, other_port) = _split_address(target), _split_address(instance)
    is_same_host = host in (other_host, other_host.partition(".")[0]) or other_host == host.partition(".")[0]
    return bool(host) and is_same_host and (port in (None, other_port) or "://" in target)


def _split_address(address: str) -> tuple[str, Optional[int]]:
    try:
        parts = urlsplit(address if "://" in address else f"//{address}")
        return parts.hostname or "", parts.port
    except ValueError:
        return address.lower(), None


def _hide(name: str, value: str) -> str:
    # The instance of a probe is a URL, with or without a scheme.
    return hide_url(value) if name == "instance" or "://" in value else value


def _describe(alerts: set[_LabelSet]) -> str:
    # The size of a record is limited, and Alertmanager chooses the labels.
    names = []
    for labels in map(dict, alerts):
        shown = ", ".join(f"{name}={_hide(name, labels[name]):.100}" for name in _NAMED_LABELS if name in labels)
        names.append(f"{labels.get('alertname', 'unnamed'):.100}" + (f" ({shown})" if shown else ""))
    return escape_line(f"an unexpected alert is firing: {join_names(sorted(names), _MAX_NAMED_ALERTS)}")
