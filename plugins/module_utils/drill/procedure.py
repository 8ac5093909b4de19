# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The order of the steps in each part of a drill. steps.py runs them."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from enum import Enum
from typing import Any, NamedTuple

from .settings import Json, Settings

DESCRIPTIONS = {
    "vault": (
        "Vault is restored from the newest snapshot",
        "time until the canaries are readable on every node of the DR cluster",
    ),
    "logs": (
        "Logs tolerate the loss of the primary backend",
        "time until a line of every host is in the secondary backend",
    ),
    "certificates": (
        "Services tolerate the loss of the CA",
        "time from the return of the CA to a renewed certificate",
    ),
    "alerting": ("Alerts reach the receiver", "time until DR_DRILL_TEST reaches the receiver"),
    "host_detection": (
        "Host detection works without the log store",
        "time until the alert about a simulated miner reaches the emergency receiver",
    ),
    "monitoring": (
        "Monitoring detects the loss of the primary Prometheus server",
        "time until the alert from the secondary server reaches the receiver",
    ),
    "failover": (
        "Vault moves to the second site and back",
        "time until the canaries are readable on the new site, in the slower direction",
    ),
}
"""The title of each part, and the description of its objective."""


class Code(Enum):
    """A step. The value is the name of its task."""

    CHECK_RECEIVER = "Check that the receiver responds"
    ROLL_BACK_EARLIER = "Roll back any fault left by a killed drill"
    CHECK_FAULT = "Check that the fault can be injected"
    INJECT = "Inject the fault"
    ROLL_BACK = "Roll back the fault"
    ENSURE_ROLLED_BACK = "Make sure that the fault is rolled back"
    LOG_LINE = "Log a unique line on the host"
    HOLD_FAULT = "Hold the fault for dr_drill_logs_outage, except in a rehearsal"
    AWAIT_BACKLOG = "Wait until the primary backend has received the missed lines"
    CHECK_CERT_MANAGER = "Check that cert-manager can renew the certificate"
    FIND_RENEWAL = "Check that the host has the program that renews the certificate"
    CHECK_ENDPOINTS = "Check that every endpoint has a valid certificate"
    RENEW_WITHOUT_CA = "Check that the renewal fails while the CA is down"
    RENEW = "Renew the certificate"
    AWAIT_CERTIFICATE = "Wait until an endpoint serves the new certificate"
    SEND_ALERT = "Send the DR_DRILL_TEST alert"
    AWAIT_TEST_ALERT = "Wait until DR_DRILL_TEST reaches the receiver"
    AWAIT_ACKNOWLEDGEMENT = "Wait until a person acknowledges DR_DRILL_TEST"
    RESOLVE_ALERT = "Resolve DR_DRILL_TEST"
    START_MINER = "Start the simulated miner"
    SCAN = "Scan the host without waiting for the next scheduled scan"
    AWAIT_MINER_ALERT = "Wait until the alert reaches the emergency receiver"
    REMOVE_MINER = "Remove the simulated miner"
    SCAN_AGAIN = "Scan the host again to resolve its alert"
    CHECK_NO_EARLIER_ALERT = "Check that there is no earlier alert from the secondary Prometheus server"
    AWAIT_PROMETHEUS_ALERT = "Wait for the alert from the secondary Prometheus server"
    PROVE = "Restore the newest snapshot on one isolated node"
    CHECK_ISOLATION = "Check that the DR cluster cannot reach production"
    LOCK = "Lock the DR cluster"
    WIPE_EARLIER = "Delete the data left by a killed drill"
    PLAN = "Choose the snapshot and plan the restore"
    INITIALIZE = "Initialize a temporary cluster"
    RESTORE = "Restore the snapshot and unseal the DR cluster"
    VERIFY = "Read the canaries and write the recovery record"
    DELETE_SNAPSHOTS = "Delete the snapshots on the controller"
    WIPE = "Delete the restored data"
    UNLOCK = "Unlock the DR cluster"
    CHECK_SITES = "Check that site A is active"
    PLAN_FAILOVER = "Plan the failover to site B"
    FAIL_OVER = "Fail over to site B"
    FINISH_FAILOVER = "Finish the failover if it has failed halfway"
    FAIL_BACK = "Fail back to site A"
    # failover.yml runs this before each of the last four.
    PREPARE_MOVE = "Prepare the change of the site"
    # wipe.yml runs these between its tasks on the hosts.
    IDENTIFY_DATA = "Check that the data on the DR cluster belongs to a drill"
    FIND_DATABASES = "Select the hosts with an open database"


class Step(NamedTuple):
    """A step for the playbook. Ansible prints it, so it contains no secret.

    Attributes:
        tasks: the role's task file. ``step`` runs on the controller, and the other files touch `host`.
        state: the state for the drill_fault module, or the step that PREPARE_MOVE prepares.
        entry_points: the steps of the role vault_recovery.
    """

    code: Code
    tasks: str = "step"
    host: str = ""
    become: Any = True
    state: str = ""
    entry_points: Sequence[str] = ()


@dataclass
class Progress:
    """The state of the running part in the journal. Times are from the controller's clock.

    Attributes:
        dry_run: whether the part only checks its prerequisites.
        skipped: whether the part must not run.
        ended: whether the steps have completed or failed, so that only the cleanup is left.
        done: the end of each completed step, by the name of its code.
        lines: the host (``item``), ``marker`` and start (``since``) of each logged line.
        certificates: the certificates of the endpoints while the CA is down.
        failed_renewal: the ``rc`` or the ``problem`` of the renewal while the CA is down.
        scan: what the host scan printed about the miner and its delivery.
        has_leftovers: whether a killed drill may have left data on the DR cluster.
        drill_clusters: the IDs of the clusters that a drill has created on the DR hosts.
        wipes: whether all data on the DR hosts belongs to those clusters.
        has_stayed: whether the failover was refused or rolled back, so that site A is still active.
    """

    drill_id: str
    dry_run: bool
    skipped: bool = False
    ended: bool = False
    done: dict[str, float] = field(default_factory=dict)
    lines: list[Json] = field(default_factory=list)
    certificates: list[Json] = field(default_factory=list)
    failed_renewal: Json = field(default_factory=dict)
    alert_sent_at: float = 0.0
    scan: str = ""
    has_leftovers: bool = False
    connection_attempts: int = 0
    drill_clusters: list[str] = field(default_factory=list)
    wipes: bool = False
    wipe_problems: list[str] = field(default_factory=list)
    has_stayed: bool = False


def describe(part: str, settings: Settings) -> tuple[str, str]:
    """Return the title of a part, and the description of its objective."""
    title, objective = DESCRIPTIONS[part]
    if part == "vault" and not settings.has_dr_cluster:
        return title, "time until the snapshot is restored and checked on one isolated node"
    return title, objective


def decide(part: str, settings: Settings, progress: Progress) -> list[Step]:
    """Return the steps that come next. The playbook runs them until one fails, and then asks again for the cleanup."""
    if progress.skipped:
        return []
    if progress.ended:
        return list(_cleanup(part, settings, progress))
    if part == "vault":
        return list(_vault(progress)) if settings.has_dr_cluster else [Step(Code.PROVE, "isolated_node")]
    if part == "failover":
        move = Code.PLAN_FAILOVER if progress.dry_run else Code.FAIL_OVER
        return [Step(Code.CHECK_SITES, "sites"), Step(move, "failover")]
    checks, exercise = _steps(part, settings, progress.dry_run)
    return checks if progress.dry_run else checks + exercise


def _steps(part: str, settings: Settings, dry_run: bool) -> tuple[list[Step], list[Step]]:
    """Return the steps that a rehearsal runs too, and the steps that follow them in a drill."""
    roll_back = _fault(Code.ROLL_BACK, part, settings)
    inject = [
        _fault(code, part, settings)
        for code in ([Code.CHECK_FAULT] if dry_run else [Code.ROLL_BACK_EARLIER, Code.INJECT])
    ]
    if part == "logs":
        # One host after another. With a common start, the last host's time would include the time of all others.
        lines = [
            Step(Code.LOG_LINE, "log_line", host, settings.of_host(host, "ansible_become", True))
            for host in settings.logs_hosts
        ]
        return [*inject, *lines, Step(Code.HOLD_FAULT)], [roll_back, Step(Code.AWAIT_BACKLOG)]
    if part == "certificates":
        renew, endpoints = settings.certificates_renew, Step(Code.CHECK_ENDPOINTS)
        if "certificate" in renew:
            check, renewal = Step(Code.CHECK_CERT_MANAGER), Step(Code.RENEW)
        else:
            renewal = Step(Code.RENEW, "command", renew["host"], renew.get("become", True))
            check = renewal._replace(code=Code.FIND_RENEWAL, tasks="find_renewal")
        # Some renewal commands delete the certificate or its key before they contact the CA.
        without_ca = [renewal._replace(code=Code.RENEW_WITHOUT_CA), endpoints]
        return [check, *inject, endpoints], [*without_ca, roll_back, renewal, Step(Code.AWAIT_CERTIFICATE)]
    if part == "alerting":
        acknowledge = [Step(Code.AWAIT_ACKNOWLEDGEMENT)] if settings.alerting_acknowledged else []
        return [Step(Code.CHECK_RECEIVER), Step(Code.SEND_ALERT)], [Step(Code.AWAIT_TEST_ALERT), *acknowledge]
    if part == "host_detection":
        intrude = [_on_target(Code.START_MINER, "miner", settings), _on_target(Code.SCAN, "command", settings)]
        return [Step(Code.CHECK_RECEIVER), *inject], [*intrude, Step(Code.AWAIT_MINER_ALERT)]
    checks = [Step(Code.CHECK_RECEIVER), Step(Code.CHECK_NO_EARLIER_ALERT)]
    return checks + inject, [Step(Code.AWAIT_PROMETHEUS_ALERT)]


def _vault(progress: Progress) -> Iterator[Step]:
    yield Step(Code.CHECK_ISOLATION, "isolation")
    if not progress.dry_run:
        yield Step(Code.LOCK, "lock")
        if progress.has_leftovers:
            yield Step(Code.WIPE_EARLIER, "wipe")
    yield Step(Code.PLAN, "recovery", entry_points=["begin", "plan"])
    if not progress.dry_run:
        # After each of these steps, the drill saves what the next drill needs to delete the data.
        yield Step(Code.INITIALIZE, "recovery", entry_points=["initialize"])
        yield Step(Code.RESTORE, "recovery", entry_points=["restore", "unseal"])
        yield Step(Code.VERIFY, "recovery", entry_points=["verify", "finish"])


def _cleanup(part: str, settings: Settings, progress: Progress) -> Iterator[Step]:
    if progress.dry_run:
        return
    if settings.fault(part):
        yield _fault(Code.ENSURE_ROLLED_BACK, part, settings)
    if part == "alerting":
        yield Step(Code.RESOLVE_ALERT)
    if part == "host_detection" and Code.INJECT.name in progress.done:
        yield _on_target(Code.REMOVE_MINER, "remove_miner", settings)
        # Otherwise, the alert would fire until the next scheduled scan, and the next part would take it for real.
        yield _on_target(Code.SCAN_AGAIN, "command", settings)
    if part == "vault" and Code.CHECK_ISOLATION.name in progress.done:
        yield Step(Code.DELETE_SNAPSHOTS)
        # If the plan did not find the nodes empty, their data does not belong to this drill.
        if Code.PLAN.name in progress.done:
            yield Step(Code.WIPE, "wipe")
        # With an earlier unlock, another controller's drill could find the copy, or lose its data to this cleanup.
        yield Step(Code.UNLOCK, "unlock")
    if part == "failover" and Code.CHECK_SITES.name in progress.done and not progress.has_stayed:
        yield from (Step(Code.FINISH_FAILOVER, "failover"), Step(Code.FAIL_BACK, "failover"))


def _fault(code: Code, part: str, settings: Settings) -> Step:
    fault = settings.fault(part)
    state = "injected" if code in (Code.CHECK_FAULT, Code.INJECT) else "rolled_back"
    return Step(code, "fault", fault.get("host", ""), fault.get("become", True), state)


def _on_target(code: Code, tasks: str, settings: Settings) -> Step:
    return Step(code, tasks, settings.host_detection_host, settings.host_detection_fault.get("become", True))
