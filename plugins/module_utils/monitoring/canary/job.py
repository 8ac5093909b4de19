# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the canary once: send the requests of an application, report the result, and leave nothing behind.

In the worst case, the alert takes 116 seconds: 61 for the timer, 20 for the steps, 15 for the scrape, 10 for the
evaluation and 10 for group_wait.
"""

from __future__ import annotations

import socket
import threading
import time
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from typing import Any, Optional
from urllib.parse import urlsplit

from ...base.disk.files import read_own_json, write_json
from ...base.disk.job_state import JobState
from ...base.errors import (
    Code,
    ConfigError,
    CustodesError,
    FileError,
    VaultApiError,
    VaultRateLimitError,
    VaultSealedError,
    VaultUnreachableError,
)
from ...base.host import textfile
from ...base.times import format_now
from ...base.untrusted import DataError
from ...net.deadline import run_within
from ...notify import heartbeat
from ...report.model import Note, OpenPoint, load_remark
from ...report.outcome import REMARKS, Outcome
from ...vault_api.client import VaultClient
from ...vault_api.sites import record as sites
from .audit import check_delivery
from .requests import Steps
from .settings import Settings

STEP_SECONDS = 10.0
"""Time limit of a step, including name resolution, all of its requests and their retries."""
RUN_SECONDS = 20.0
"""Time limit of all steps together. The timer, Prometheus and Alertmanager need up to 96 of the alert's 120 s."""
LATE_SECONDS = 5.0
"""Time that the cleanup waits for the response to a request that has timed out."""
RETRY_SECONDS = 1.0


def read_last_report(settings: Settings) -> dict[str, Any]:
    """Return the report of the last run, or {} if there is none."""
    with suppress(FileNotFoundError, FileError):
        return read_own_json(JobState(settings.state_directory).path)
    return {}


def read_outcome(report: Mapping[str, Any]) -> Outcome:
    """Return the outcome of a run. A report of release 1.5 or earlier has only the texts, as ``warnings``."""
    remarks = map(load_remark, report[REMARKS]) if REMARKS in report else map(Note, report["warnings"])
    return Outcome(list(remarks), report["problem"] or "")


def check_single_cluster(settings: Settings) -> None:
    """Raise ConfigError if this host probes another cluster, whose canary would be replaced without notice."""
    previous = read_last_report(settings).get("name") or settings.name
    if previous != settings.name:
        raise ConfigError(
            f"Cannot probe '{settings.name}': this host already probes the Vault cluster '{previous}', and a host "
            f"can probe only one. Use another host. If it is the same cluster, set its name to '{previous}'. To "
            "replace the canary, first run the role with vault_canary_state=absent."
        )


def probes_stopped_standby(url: str) -> bool:
    """Return whether the URL leads to this host, and the site record says that its server is stopped."""
    with suppress(FileError, OSError, ValueError):
        record = sites.read_site(sites.RECORD_FILE)
        if record and record["site"] != record["active"] and not record.get("follows"):
            family, kind, _protocol, _name, address = socket.getaddrinfo(
                urlsplit(url).hostname, 1, 0, socket.SOCK_DGRAM
            )[0]
            # Connecting a UDP socket selects the source address, but sends nothing.
            with socket.socket(family, kind) as probe:
                probe.connect(address)
                return address[0] == probe.getsockname()[0] or str(address[0]).startswith("127.")
    return False


def render_metrics(report: Mapping[str, Any], steps: Iterable[str]) -> str:
    """Return the content of the metrics file. `steps` has the names of all configured steps."""
    vault, is_standby = {"vault": report["name"]}, report.get("standby")
    failed = [({**vault, "step": name}, name == report["failed_step"]) for name in steps if not is_standby]
    durations = [({**vault, "step": name}, seconds) for name, seconds in report["steps"].items()]
    audit = {
        key: [({**vault, "backend": name}, result[key]) for name, result in report.get("audit", {}).items()]
        for key in ("found", "log_raw")
    }
    families: list[textfile.Family] = [
        ("last_run_timestamp_seconds", "End time of the last run.", [(vault, time.time())]),
        ("standby", "1 if the canary sends no requests, because its node is a stopped standby.", [(vault, is_standby)]),
        ("step_failed", "Whether the last run failed in this step.", failed),
        ("step_duration_seconds", "Duration of a step in the last run, including retries.", durations),
        ("audit_delivered", "Whether a log backend has a recent audit entry of the canary.", audit["found"]),
        ("audit_log_raw", "Whether that entry has its token in clear text.", audit["log_raw"]),
    ]
    return textfile.render_gauges("vault_canary_", families)


class Run:
    """One run of the canary.

    Args:
        sleep, monotonic: the clock for retries and time limits.
    """

    def __init__(
        self,
        settings: Settings,
        client: VaultClient,
        sleep: Callable[[float], None] = time.sleep,
        monotonic: Callable[[], float] = time.monotonic,
    ) -> None:
        self._settings, self._sleep, self._monotonic = settings, sleep, monotonic
        self._steps = Steps(settings, client)
        self._in_flight = threading.Lock()
        self._stopped = False

    def stop(self, *_signal: object) -> None:
        """Skip the remaining steps, but not the cleanup. This is a signal handler."""
        self._stopped = True

    def execute(self) -> dict[str, Any]:
        """Run the steps until one fails. Write the metrics, send the heartbeat, and return the report."""
        report: dict[str, Any] = {
            "name": self._settings.name,
            "started": format_now(),
            "steps": {},
            "failed_step": None,
            "problem": None,
        }
        if probes_stopped_standby(self._settings.connection.url):
            # Without a ping, the heartbeat depends on the canaries of the active site.
            report["standby"] = True
            self._write_metrics(report)
            return self._save(report)
        previous = read_last_report(self._settings) if self._settings.audit_backends else {}
        # The metrics keep the last result until the backends have responded.
        report.update({"audit": previous["audit"]} if "audit" in previous else {})
        try:
            self._probe(report)
            # Write the metrics first, because the cleanup and the heartbeat must not delay the alert.
            has_result = bool(report["failed_step"] or not report["problem"])
            if has_result:
                self._write_metrics(report)
        finally:
            if self._steps.leases or report["problem"] or "revoke" not in report["steps"]:
                self._clean_up()
        outcome = Outcome(self._steps.remarks, report["problem"] or "")
        if has_result and (problem := heartbeat.ping(self._settings.heartbeat, success=outcome.is_success)):
            self._steps.remarks.append(OpenPoint(problem))
        if self._settings.audit_backends and not self._stopped:
            self._check_audit_log(report, previous.get("request_id"))
        return self._save(report)

    def _save(self, report: dict[str, Any]) -> dict[str, Any]:
        disk = JobState(self._settings.state_directory)
        disk.save(lambda path: write_json(path, self._add_remarks(report)))
        if disk.problem:
            self._steps.remarks.append(OpenPoint(disk.problem))
        return self._add_remarks(report)

    def _add_remarks(self, report: dict[str, Any]) -> dict[str, Any]:
        remarks = self._steps.remarks
        return {**report, REMARKS: [one.to_dict() for one in remarks], "warnings": list(map(str, remarks))}

    def _check_audit_log(self, report: dict[str, Any], previous_id: Optional[str]) -> None:
        report["request_id"] = self._steps.request_id
        # The entry of this run may still be on its way, so the first run has no result.
        if report["problem"] or not (previous_id and report["request_id"]):
            return
        report["audit"] = check_delivery(self._settings.audit_backends, [previous_id, report["request_id"]])
        # The metrics report this failure, which is not one of the canary.
        self._steps.remarks += [
            Note(f"{name} does not have the audit entry of the previous run. {result['problem']}".strip())
            for name, result in report["audit"].items()
            if not result["found"]
        ]
        self._write_metrics(report)

    def _probe(self, report: dict[str, Any]) -> None:
        deadline = self._monotonic() + RUN_SECONDS
        for name, step in self._steps.list_configured().items():
            if self._stopped:
                # A reboot of this host is not a failure of Vault, so the run has no failed step.
                report["problem"] = f"A signal stopped the run before the step {name}."
                return
            start = self._monotonic()
            problem = self._attempt(step, min(STEP_SECONDS, deadline - start), repeatable=name != "credential")
            report["steps"][name] = round(self._monotonic() - start, 3)
            if problem:
                report.update(failed_step=name, problem=f"The step {name} failed: {problem}")
                return

    def _attempt(self, step: Callable[[], None], seconds: float, *, repeatable: bool = True) -> Optional[str]:
        """Run a step, with retries that outlast a leader election. Return the problem, or None."""

        def run() -> None:
            acquired = self._in_flight.acquire(blocking=False)
            try:
                step()
            finally:
                if acquired:
                    self._in_flight.release()

        deadline, previous = self._monotonic() + seconds, ""
        while (left := deadline - self._monotonic()) > 0:
            try:
                if run_within(run, left) is None:
                    return None
                break
            except (DataError, OSError) as error:
                return f"The response of {self._settings.connection.url} is invalid: {error}."
            except CustodesError as error:
                may_retry = _was_not_processed(error) or (repeatable and _is_transient(error))
                if not may_retry or deadline - self._monotonic() <= RETRY_SECONDS:
                    return str(error)
                previous = f" Previous attempt: {error}"
            self._sleep(RETRY_SECONDS)
        limit = f"{STEP_SECONDS:g} s for a step" if seconds >= STEP_SECONDS else f"{RUN_SECONDS:g} s for all steps"
        return f"{self._settings.connection.url} did not complete it within the limit of {limit}.{previous}"

    def _clean_up(self) -> None:
        # A late response may still bring a token or a lease.
        if self._in_flight.acquire(timeout=LATE_SECONDS):
            self._in_flight.release()
        for name, revoke in (("lease", self._steps.revoke_leases), ("token", self._steps.revoke_token)):
            if problem := self._attempt(revoke, STEP_SECONDS):
                self._steps.remarks.append(
                    OpenPoint(f"Cannot revoke the {name}. It is valid until it expires. {problem}")
                )

    def _write_metrics(self, report: dict[str, Any]) -> None:
        if not self._settings.metrics_file:
            return
        try:
            textfile.write(self._settings.metrics_file, render_metrics(report, self._steps.list_configured()))
        except FileError as error:
            report["problem"] = f"{report['problem'] or ''} Cannot write the metrics: {error}".strip()


def _was_not_processed(error: CustodesError) -> bool:
    """Return whether Vault certainly did not act on the request."""
    if error.cause is Code.NOT_PROCESSED:
        return True
    return isinstance(error, (VaultSealedError, VaultRateLimitError)) or getattr(error, "status", 0) in (307, 412)


def _is_transient(error: CustodesError) -> bool:
    """Return whether a retry may succeed. A refused login is final, because Vault locks out after five of them."""
    if isinstance(error, VaultApiError):
        # Check-and-set fails if another canary has written the same path.
        return error.status >= 429 or error.cause is Code.WRITE_CONFLICT
    return isinstance(error, VaultUnreachableError)
