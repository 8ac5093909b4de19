# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The order of the steps in each part of a drill. steps.py runs them."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from enum import Enum
from typing import Any, NamedTuple

from ..base.hiding.redaction import hide_url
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
    LEND_LOGIN = "Let Alertmanager accept a login that ends with the fault"
    REVOKE_LOGIN = "End the login of the fault's hosts"
    INJECT = "Inject the fault"
    ROLL_BACK = "Roll back the fault"
    ENSURE_ROLLED_BACK = "Make sure that the fault is rolled back"
    LOG_LINE = "Log a unique line on the host"
    HOLD_FAULT = "Hold the fault for dr_drill_logs_outage, except in a rehearsal"
    CHECK_OUTAGE = "Check that the fault has kept the line from the primary backend"
    AWAIT_BACKLOG = "Wait until the primary backend has received the missed line"
    CHECK_CERT_MANAGER = "Check that cert-manager can renew the certificate"
    CHECK_RENEWAL = "Check the program and the schedule that renew the host's certificate"
    CHECK_ENDPOINTS = "Check that every endpoint has a valid certificate"
    RENEW_WITHOUT_CA = "Check that the renewal fails while the CA is down"
    RENEW = "Renew the certificate"
    AWAIT_FILES = "Wait until an agent has written the files of its certificate"
    AWAIT_CERTIFICATE = "Wait until the endpoints serve new certificates"
    CHECK_RELOADS = "Check that no endpoint serves a certificate that the renewal has replaced"
    SEND_ALERT = "Send the DR_DRILL_TEST alert"
    AWAIT_TEST_ALERT = "Wait until DR_DRILL_TEST reaches the receiver"
    AWAIT_ACKNOWLEDGEMENT = "Wait until a person acknowledges DR_DRILL_TEST"
    RESOLVE_ALERT = "Resolve DR_DRILL_TEST"
    CHECK_SCANNER = "Check that the scanner's timer runs, and that the host is not blind"
    START_MINER = "Start the simulated miner"
    SCAN = "Scan the host without waiting for the next scheduled scan"
    AWAIT_SCAN = "Wait for a scan that reports the simulated miner"
    AWAIT_MINER_ALERT = "Wait until the alert reaches the emergency receiver"
    REMOVE_MINER = "Remove the simulated miner"
    SCAN_AGAIN = "Scan the host again to resolve its alert"
    CHECK_NO_EARLIER_ALERT = "Check that there is no earlier alert from the secondary Prometheus server"
    AWAIT_PROMETHEUS_ALERT = "Wait for the alert from the secondary Prometheus server"
    PROVE = "Restore the newest snapshot on one isolated node"
    ASSESS = "Assess the backups, and read the whole kit"
    CHECK_ISOLATION = "Check that the DR cluster cannot reach production"
    LOCK = "Lock the DR cluster"
    WIPE_EARLIER = "Delete the data left by a killed drill"
    PLAN = "Choose the snapshot and plan the restore"
    INITIALIZE = "Prepare the nodes"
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


CLEANUP = (Code.ROLL_BACK, Code.ENSURE_ROLLED_BACK, Code.RESOLVE_ALERT, Code.REMOVE_MINER, Code.SCAN_AGAIN)
"""These steps also run for a subject that has failed."""
PREPARATIONS = (Code.CHECK_ISOLATION, Code.LOCK, Code.DELETE_SNAPSHOTS, Code.UNLOCK)
"""These steps surround the first prompt of a restore into the DR cluster. They test nothing, and leave no change."""


class Step(NamedTuple):
    """A step for the playbook. Ansible prints it, so it contains no secret.

    Attributes:
        tasks: the role's task file. ``step`` runs on the controller, and the other files touch `host`.
            ``on_host`` lets the step itself call modules there.
        state: the state for `ensure_fault`, or the step that PREPARE_MOVE prepares.
        entry_points: the steps of the role vault_recovery.
        subject: the host or the server whose verdict the step decides. Without one, a failure ends the part.
        number: the position of the subject among those of the part.
    """

    code: Code
    tasks: str = "step"
    host: str = ""
    become: Any = True
    state: str = ""
    entry_points: Sequence[str] = ()
    subject: str = ""
    number: int = 0


@dataclass
class Progress:
    """The state of the running part in the journal. Times are from the controller's clock.

    Attributes:
        dry_run: whether the part only checks its prerequisites.
        skipped: whether the part must not run.
        ended: whether the steps have completed or failed, so that only the cleanup is left.
        done: the end of each completed step, by the name of its code.
        notes, failures: the evidence of each subject, and the reason of each subject that has failed.
        unfit_hosts: the hosts that have failed their first check. Nothing is changed on them.
        faults: by host, the ``fault`` and any ``rollback_failure``.
        lines: by host, its name (``item``), and the ``marker`` and the time (``since``) of its logged line.
        certificates: by endpoint, the fingerprint of its certificate while the CA is down.
        renewed_endpoints: those that have served a new certificate after the return of the CA.
        agent_files: by host on which an agent renews certificates, the files of the agent.
        failed_renewals: by subject, the ``rc`` or the ``problem`` of the renewal while the CA is down.
        has_earlier_page: whether the receiver had the alert of the monitoring part before the fault.
        scanners, miners: by host, the answers about its scanner and its simulated miner.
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
    last_step_ended_at: float = 0.0
    notes: dict[str, list[str]] = field(default_factory=dict)
    failures: dict[str, str] = field(default_factory=dict)
    unfit_hosts: list[str] = field(default_factory=list)
    faults: dict[str, Json] = field(default_factory=dict)
    lines: dict[str, Json] = field(default_factory=dict)
    certificates: dict[str, str] = field(default_factory=dict)
    renewed_endpoints: list[str] = field(default_factory=list)
    agent_files: dict[str, list[str]] = field(default_factory=dict)
    failed_renewals: dict[str, Json] = field(default_factory=dict)
    renewal_started_at: float = 0.0
    alert_sent_at: float = 0.0
    has_earlier_page: bool = False
    scanners: dict[str, Json] = field(default_factory=dict)
    miners: dict[str, Json] = field(default_factory=dict)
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
    if part == "host_detection" and settings.waits_for_scan:
        return title, "time from the start of the scheduled scan until the alert about a simulated miner is delivered"
    return title, objective


def decide(part: str, settings: Settings, progress: Progress) -> list[Step]:
    """Return the steps that come next. The playbook runs them until one fails, and then asks again for the cleanup."""
    if progress.skipped:
        return []
    if progress.ended:
        return list(_cleanup(part, settings, progress))
    if part == "vault":
        restore = _vault(progress) if settings.has_dr_cluster else [Step(Code.PROVE, "isolated_node")]
        # The restore is the newest evidence, so the assessment follows it.
        return [*restore, Step(Code.ASSESS, "assess")]
    if part == "failover":
        move = Code.PLAN_FAILOVER if progress.dry_run else Code.FAIL_OVER
        return [Step(Code.CHECK_SITES, "sites"), Step(move, "failover")]
    return list(_PARTS[part](settings, progress.dry_run))


def _logs(settings: Settings, dry_run: bool) -> Iterator[Step]:
    yield from _inject("logs", settings, dry_run)
    yield from _for_each_host(Code.LOG_LINE, "on_host", "logs", settings)
    yield Step(Code.HOLD_FAULT)
    if not dry_run:
        yield from _for_each_host(Code.CHECK_OUTAGE, "step", "logs", settings)
        yield from _for_each_fault_host(Code.ROLL_BACK, "logs", settings)
        yield from _for_each_host(Code.AWAIT_BACKLOG, "step", "logs", settings)


def _certificates(settings: Settings, dry_run: bool) -> Iterator[Step]:
    certificate = settings.certificates_renew.get("certificate")
    if certificate:
        yield Step(Code.CHECK_CERT_MANAGER)
        renewals = [Step(Code.RENEW, subject=f"{certificate['namespace']}/{certificate['name']}")]
    else:
        yield from _for_each_host(Code.CHECK_RENEWAL, "on_host", "certificates", settings)
        on_hosts = _for_each_host(Code.RENEW, "command", "certificates", settings)
        renewals = [step for step in on_hosts if step.host in settings.renewal_commands]
    yield from _inject("certificates", settings, dry_run)
    yield Step(Code.CHECK_ENDPOINTS)
    if dry_run:
        return
    yield from (renewal._replace(code=Code.RENEW_WITHOUT_CA) for renewal in renewals)
    # Some renewal commands delete the certificate or its key before they contact the CA.
    yield Step(Code.CHECK_ENDPOINTS)
    yield from _for_each_fault_host(Code.ROLL_BACK, "certificates", settings)
    for renewal in renewals:
        yield renewal
        if renewal.host:
            yield renewal._replace(code=Code.AWAIT_FILES, tasks="on_host")
        yield renewal._replace(code=Code.AWAIT_CERTIFICATE, tasks="step")
        if renewal.host:
            yield renewal._replace(code=Code.CHECK_RELOADS, tasks="on_host")


def _alerting(settings: Settings, dry_run: bool) -> Iterator[Step]:
    yield Step(Code.CHECK_RECEIVER)
    for send in _for_each_alertmanager(Code.SEND_ALERT, settings):
        yield send
        if dry_run:
            continue
        yield send._replace(code=Code.AWAIT_TEST_ALERT)
        if settings.alerting_acknowledged and send.number == 0:
            yield send._replace(code=Code.AWAIT_ACKNOWLEDGEMENT)


def _host_detection(settings: Settings, dry_run: bool) -> Iterator[Step]:
    if settings.queries_emergency_receiver:
        yield Step(Code.CHECK_RECEIVER)
    yield from _for_each_host(Code.CHECK_SCANNER, "on_host", "host_detection", settings)
    yield from _inject("host_detection", settings, dry_run)
    if dry_run:
        return
    starts = _for_each_host(Code.START_MINER, "on_host", "host_detection", settings)
    if settings.waits_for_scan:
        # The timers of all hosts run meanwhile.
        yield from starts
    for start in starts:
        if not settings.waits_for_scan:
            yield start
            yield start._replace(code=Code.SCAN, tasks="command")
        yield start._replace(code=Code.AWAIT_SCAN)
        yield start._replace(code=Code.AWAIT_MINER_ALERT, tasks="step")


def _monitoring(settings: Settings, dry_run: bool) -> Iterator[Step]:
    yield Step(Code.CHECK_RECEIVER)
    yield Step(Code.CHECK_NO_EARLIER_ALERT)
    yield from _inject("monitoring", settings, dry_run)
    if not dry_run:
        yield Step(Code.AWAIT_PROMETHEUS_ALERT, subject=settings.describe_stopped_prometheus())


_PARTS = {
    "logs": _logs,
    "certificates": _certificates,
    "alerting": _alerting,
    "host_detection": _host_detection,
    "monitoring": _monitoring,
}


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
    yield from _for_each_fault_host(Code.ENSURE_ROLLED_BACK, part, settings)
    yield from _for_each_lender(Code.REVOKE_LOGIN, part, settings)
    if part == "alerting":
        yield from _for_each_alertmanager(Code.RESOLVE_ALERT, settings)
    if part == "host_detection":
        for removal in _for_each_host(Code.REMOVE_MINER, "on_host", part, settings):
            if removal.host in progress.miners:
                yield removal
                # Otherwise, the alert would fire until the next scan, and the next part would take it for real.
                yield removal._replace(code=Code.SCAN_AGAIN, tasks="command")
    if part == "vault" and Code.CHECK_ISOLATION.name in progress.done:
        yield Step(Code.DELETE_SNAPSHOTS)
        # If the plan did not find the nodes empty, their data does not belong to this drill.
        if Code.PLAN.name in progress.done:
            yield Step(Code.WIPE, "wipe")
        # With an earlier unlock, another controller's drill could find the copy, or lose its data to this cleanup.
        yield Step(Code.UNLOCK, "unlock")
    if part == "failover" and Code.CHECK_SITES.name in progress.done and not progress.has_stayed:
        yield from (Step(Code.FINISH_FAILOVER, "failover"), Step(Code.FAIL_BACK, "failover"))


def _inject(part: str, settings: Settings, dry_run: bool) -> Iterator[Step]:
    if not dry_run:
        yield from _for_each_lender(Code.LEND_LOGIN, part, settings)
    for code in [Code.CHECK_FAULT] if dry_run else [Code.ROLL_BACK_EARLIER, Code.INJECT]:
        yield from _for_each_fault_host(code, part, settings)


def _for_each_lender(code: Code, part: str, settings: Settings) -> list[Step]:
    return [Step(code, "on_host", host) for host in settings.login_lenders if settings.list_watching_urls(part)]


def _for_each_fault_host(code: Code, part: str, settings: Settings) -> list[Step]:
    fault = settings.fault(part)
    state = "injected" if code in (Code.CHECK_FAULT, Code.INJECT) else "rolled_back"
    become = fault.get("become", True)
    # A fault with a host of its own affects all subjects.
    is_shared = "host" in fault
    hosts = settings.list_fault_hosts(part)
    return [Step(code, "fault", host, become, state, subject="" if is_shared else host) for host in hosts]


def _for_each_host(code: Code, tasks: str, part: str, settings: Settings) -> list[Step]:
    hosts = settings.list_hosts(part)
    return [
        Step(code, tasks, host, settings.get_become(part, host), subject=host, number=number)
        for number, host in enumerate(hosts)
    ]


def _for_each_alertmanager(code: Code, settings: Settings) -> list[Step]:
    return [Step(code, subject=hide_url(url), number=number) for number, url in enumerate(settings.alertmanagers)]
