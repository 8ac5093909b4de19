# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check from outside whether Prometheus and Alertmanager can send alerts, and notify if not.

Prometheus must be ready, and Alertmanager must receive the always-firing alert. The requests are described in
"Management API" in the Prometheus documentation, and under GET /alerts in the OpenAPI description of Alertmanager.
"""

from __future__ import annotations

import os
import re
import time
from collections.abc import Callable, Mapping
from functools import partial
from typing import Any, NamedTuple, Optional

from ..base.disk.job_state import JobState
from ..base.durations import HOURS, SECONDS
from ..base.errors import ConfigError
from ..base.settings import Kind, read
from ..base.times import format_utc, parse_timestamp
from ..base.untrusted import DataError, check_types, load_json
from ..detection.findings import Finding, Scan, create_finding
from ..detection.state.scan_state import ScanState
from ..net import transport
from ..net.addresses import normalize_address
from ..net.http_api import basic_login
from ..notify import delivery, spool
from ..report.model import Note, OpenPoint
from ..report.outcome import Outcome

MAX_STEP_SECONDS = 60.0
"""Maximum seconds that one run adds to the duration of a failure. The limit excludes this host's own downtime."""
REPORTED = 1e9
"""Sentinel duration for a reported failure. It is kept until the target is healthy, even if the problem changes."""

Fetch = Callable[..., transport.Response]
_Alert = tuple[str, float, Optional[str]]
"""State of an alert, the Unix time of its last update, and the Prometheus server that sent it."""

_SERVER: dict[str, tuple[Kind, Any]] = {
    "name": (str, ...),
    "url": (str, ...),
    "ca_cert": (str, None),
    "username": (str, None),
    "password": (str, None),
}
_OPTIONS: dict[str, tuple[Kind, Any]] = {
    "state_directory": (str, "/var/lib/custodes/watchdog"),
    "prometheus": (list, []),
    "alertmanager": (list, []),
    "alert": (str, "Watchdog"),
    "grace_period": (SECONDS, 45.0),
    "heartbeat_age": (SECONDS, 180.0),
    "timeout": (SECONDS, 5.0),
    "reminder_hours": (HOURS, 1.0),
    "delivery": (dict, {}),
}


class Target(NamedTuple):
    """A server to check. `kind` is prometheus or alertmanager. `url` is the base URL, without an API path."""

    kind: str
    name: str
    url: str
    ca_cert: Optional[str]
    username: Optional[str] = None
    password: Optional[str] = None

    @property
    def key(self) -> str:
        return f"{self.kind}:{self.name}"


class Settings(NamedTuple):
    """The configuration.

    Attributes:
        state_directory: directory for the state between runs, and the lock.
        targets: servers to check.
        alert: name of the alert that always fires.
        grace_period: seconds for which a server may be unavailable, so that a restart causes no alert.
        heartbeat_age: maximum time in seconds since Prometheus last sent the alert. Prometheus sends it every
            minute. In tests, a restarted Prometheus made its first attempt before it had discovered Alertmanager.
            A restart can therefore leave a gap of more than two minutes.
        timeout: request timeout in seconds.
        reminder_seconds: seconds after which an ongoing failure is reported again.
        delivery: webhooks to notify.
    """

    state_directory: str
    targets: tuple[Target, ...]
    alert: str
    grace_period: float
    heartbeat_age: float
    timeout: float
    reminder_seconds: float
    delivery: delivery.Options

    @property
    def state_file(self) -> str:
        """Path of the state that is kept between runs."""
        return JobState(self.state_directory).path

    @classmethod
    def from_config(cls, config: Mapping[str, Any], version: str = "") -> Settings:
        """Validate a configuration. Raises ConfigError."""
        values = read(config, "", _OPTIONS)
        if not values["state_directory"].startswith("/"):
            raise ConfigError("Configuration option 'state_directory' must be an absolute path.")
        targets = [
            _parse_target(kind, entry, f"{kind}[{number}]")
            for kind in ("prometheus", "alertmanager")
            for number, entry in enumerate(values[kind])
        ]
        if not values["alertmanager"]:
            raise ConfigError("Configuration option 'alertmanager' is empty. Add at least one server to check.")
        keys = [target.key for target in targets]
        duplicate = next((key for key in keys if keys.count(key) > 1), None)
        if duplicate:
            raise ConfigError(f"The configuration lists {duplicate!r:.100} twice.")
        if not re.fullmatch(r"[A-Za-z_][A-Za-z0-9_]*", values["alert"]):
            raise ConfigError(
                "Configuration option 'alert' must be an alert name consisting of letters, digits and '_'."
            )
        webhooks = delivery.Options.from_config(values["delivery"], version)
        if not webhooks.destinations:
            raise ConfigError(
                "Configuration option 'delivery.destinations' is empty. Add at least one webhook to notify."
            )
        return cls(
            values["state_directory"],
            tuple(targets),
            values["alert"],
            values["grace_period"],
            values["heartbeat_age"],
            values["timeout"],
            values["reminder_hours"] * 3600.0,
            webhooks,
        )


def _parse_target(kind: str, entry: Any, option_path: str) -> Target:
    server = read(entry, option_path, _SERVER)
    url = normalize_address(server["url"], kind.lower())
    transport.parse_url(url, f"{option_path}.url")
    if bool(server["username"]) != bool(server["password"]):
        raise ConfigError(f"Configuration option '{option_path}' needs both username and password_credential.")
    return Target(kind, server["name"], url.rstrip("/"), server["ca_cert"], server["username"], server["password"])


class Health(NamedTuple):
    """The result of checking a target.

    Attributes:
        problem: a description of the failure; empty if none was found.
        grace_period: seconds that the failure may last before it is reported.
        check_error: the reason why the target could not be checked.
    """

    problem: str = ""
    grace_period: float = 0.0
    check_error: str = ""


def check_target(target: Target, settings: Settings, now: float, fetch: Fetch = transport.fetch) -> Health:
    """Check one server now."""
    path = "/-/ready" if target.kind == "prometheus" else f"/api/v2/alerts?filter=alertname%3D%22{settings.alert}%22"
    title = f"{target.kind.capitalize()} {target.name}"
    login = {"headers": basic_login(target.username, target.password)} if target.username else {}
    try:
        response = fetch(target.url + path, target.ca_cert, settings.timeout, **login)
    except transport.HttpError as error:
        if error.kind == "ca":
            return Health(check_error=f"{title} could not be checked: {error}")
        return Health(f"{title} cannot be reached: {error}", settings.grace_period)
    except Exception as error:  # noqa: BLE001 - a crash would hide the failures of all targets
        return Health(f"The request to {title} failed with {type(error).__name__}.", settings.grace_period)
    if response.status == 401:
        # Without a valid login, the watchdog cannot notice a failure of this server.
        return Health(f"{title} refuses the watchdog's login (HTTP 401). Run deploy_monitoring.", settings.grace_period)
    if response.status != 200:
        return Health(f"{title} is not ready (HTTP {response.status}).", settings.grace_period)
    return Health() if target.kind == "prometheus" else _check_heartbeat(title, response.body, settings, now)


def _check_heartbeat(title: str, body: bytes, settings: Settings, now: float) -> Health:
    """Check that each Prometheus server has recently sent the heartbeat alert, and that the alert is not silenced."""
    try:
        items = load_json(body, list)
    except DataError as error:
        return Health(f"{title} did not return a list of alerts ({error}). Check its URL.", settings.grace_period)
    alerts, first_error = [], ""
    for item in items:
        try:
            alerts.append(_parse_alert(item, now + settings.heartbeat_age))
        except DataError as error:
            # Keep only the first error. All errors of a large response would exceed the memory limit of the service.
            first_error = first_error or str(error)
    health = _check_senders(title, alerts, settings, now)
    if not first_error:
        return health
    problem = f"{title} returned an invalid alert: {first_error}."
    # An invalid alert must not hide or delay the report about a valid alert.
    if alerts and health.problem:
        return Health(f"{health.problem} {problem}", min(health.grace_period, settings.grace_period))
    return Health(problem if alerts else f"{problem} Check its URL.", settings.grace_period)


def _parse_alert(alert: Any, latest: float) -> _Alert:
    """Return the fields of an alert. Raises DataError if it is invalid or updated after the Unix time `latest`."""
    check_types(alert, {"status": {"state": str}, "labels": {"prometheus": str}})
    state, updated = (alert.get("status") or {}).get("state"), int(parse_timestamp(alert.get("updatedAt")))
    if state not in ("unprocessed", "active", "suppressed"):
        raise DataError("its state is unknown")
    # An alert that is dated in the future would count as recent until that date.
    if updated > latest:
        raise DataError("its timestamp is in the future (check the clocks)")
    return state, updated, (alert.get("labels") or {}).get("prometheus")


def _check_senders(title: str, alerts: list[_Alert], settings: Settings, now: float) -> Health:
    labels = sorted({str(sender) for _state, _updated, sender in alerts if sender})
    # If the alerts have no "prometheus" label, their senders cannot be distinguished.
    names: list[Optional[str]] = [target.name for target in settings.targets if labels and target.kind == "prometheus"]
    for sender in names or [None]:
        name = f"{settings.alert} alert" + (f" from Prometheus {sender}" if sender else "")
        matching = [alert for alert in alerts if sender in (None, alert[2])]
        if not matching:
            # Alertmanager loses its alerts on restart, until Prometheus sends them again.
            detail = f", only from {', '.join(labels)}" if sender else ""
            problem = f"{title} has no {name}{detail}. Prometheus is not sending alerts or not evaluating its rules."
            return Health(problem, settings.heartbeat_age)
        active = [updated for state, updated, _sender in matching if state != "suppressed"]
        if not active:
            return Health(f"The {name} is silenced or inhibited in {title}. Remove the silence.")
        age = now - max(active)
        if age > settings.heartbeat_age:
            return Health(f"{title} last received the {name} {age:.0f} seconds ago, or the clocks are out of sync.")
    return Health()


def evaluate_results(
    previous: Mapping[str, float], elapsed: float, results: Mapping[Target, Health]
) -> tuple[dict[str, float], Scan]:
    """Return the duration of each failure in seconds by target key, and the findings.

    Args:
        previous: the durations from the last run. A failing target with no previous entry is reported immediately.
        elapsed: seconds since the last run.
        results: check results by target.
    """
    durations: dict[str, float] = {}
    findings: list[Finding] = []
    for target, health in results.items():
        if health.check_error:
            durations[target.key] = previous.get(target.key, 0.0)
        elif not health.problem:
            durations[target.key] = 0.0
        else:
            step = min(max(elapsed, 0.0), MAX_STEP_SECONDS)
            durations[target.key] = previous[target.key] + step if target.key in previous else health.grace_period
            if durations[target.key] >= health.grace_period:
                durations[target.key] = REPORTED
                address = transport.parse_url(target.url, "url").address
                findings.append(
                    create_finding(
                        "heartbeat.missing",
                        target.name,
                        health.problem,
                        {"address": address},
                        (target.kind, target.name),
                    )
                )
    return durations, Scan(findings, [health.check_error for health in results.values() if health.check_error])


def _list_refusals(memory: ScanState, delivery_report: Mapping[str, Any]) -> list[str]:
    """Return a message for each destination that refused alerts. No other alert reports this failure.

    A refusal is reported in each run that offers the alert in vain, and in every run until the outage ends.
    """
    if not delivery_report.get("rejected") and not delivery_report.get("dropped") and not memory.list_open_findings():
        return []
    return [problem.summary for problem in spool.problems(memory.delivery)]


def read_outcome(report: Mapping[str, Any]) -> Outcome:
    """Return the outcome of a run. A failed server is a finding of the watchdog, and no failure of its own."""
    unchecked = [OpenPoint(f"Not checked: {message}") for message in report["blind_spots"]]
    destinations = report["delivery"].get("destinations", {})
    retries = [Note(f"Webhook {name}: {one['problem']}") for name, one in destinations.items() if one["problem"]]
    return Outcome([*unchecked, *retries], report["problem"] or "")


def run(
    settings: Settings,
    version: str,
    clock: Callable[[], float] = time.time,
    fetch: Fetch = transport.fetch,
    post: Callable[..., transport.Response] = transport.post,
) -> dict[str, Any]:
    """Check the targets, save the state, notify, and return the report. On success, `problem` is None.

    If a destination refuses an alert, the run fails, because the alert is not sent to that destination again.

    Raises BusyError if another run is in progress.
    """
    start_time = time.monotonic()
    disk = JobState(settings.state_directory)
    with disk.lock("watchdog run"):
        memory, now = ScanState.load(disk.path), clock()
        results = {target: check_target(target, settings, now, fetch) for target in settings.targets}
        report: dict[str, Any] = {"version": version, "started": format_utc(now), "delivery": {}, "problem": None}

        def record(previous: Mapping[str, Any], own: list[Finding]) -> None:
            elapsed = now - previous.get("checked_at", now)
            durations, scan = evaluate_results(previous.get("failure_seconds", {}), elapsed, results)
            scans = {"heartbeat": scan, "agent": Scan(own, [])}
            memory.update(scans, now, os.uname().nodename, settings.reminder_seconds)
            report.update(checked_at=now, failure_seconds=durations, blind_spots=scan.blind_spots)
            memory.last_run = report

        save = partial(disk.save, memory.save)
        unwritable = create_finding("state.unwritable", settings.state_directory, disk.problem, {}, [])
        record(memory.last_run, [unwritable] if disk.problem else [])
        if not save():
            # No run can count a grace period now, and the last saved state may show an earlier outage as reported.
            memory.open_findings.clear()
            memory.pending = [event for event in memory.pending if event["state"] == "resolved"]
            record({}, [])
        # The pending events include those of a killed run. The spool detects duplicates by event ID.
        report["delivery"] = delivery.deliver(
            memory.pending, "unconfigured", memory.delivery, settings.delivery, save, clock, post=post
        )
        memory.pending = []
        report["duration"] = time.monotonic() - start_time
        report["problem"] = " ".join([disk.problem, *_list_refusals(memory, report["delivery"])]).strip() or None
        save()
        report["problem"] = report["problem"] or disk.problem or None
        return {**report, "findings": memory.list_open_findings()}
