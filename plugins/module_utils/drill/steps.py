# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the steps of procedure.py. A step gets the result of its task on the host, if it has one."""

from __future__ import annotations

import re
from collections.abc import Callable
from datetime import datetime, timezone
from typing import Optional

from ..base.errors import DrillError
from ..base.hiding.command_output import hide_in_output
from . import failover_steps, isolated_node, log_steps, results, vault_steps
from .fault_options import read_ca
from .fields import ACCEPTED, DELIVERED, DELIVERY
from .part import WOULD_ABORT, describe_real_alerts, merge_fault, skip_reason
from .procedure import Code, Step
from .running_part import RunningPart, require_success
from .settings import PARTS, Json

_POLL_SECONDS = 2
_WITHOUT_API = (None, "slack", "email", "msteams", "msteamsv2", "telegram", "discord", "mattermost", "webex")
_CHECK_ROUTES = "Check Alertmanager's log and routes (docs/guides/monitoring.md)."
# The lines of a scan's output that a failure quotes.
_SCAN_SUMMARY = re.compile("^(?:Log store|Webhooks|NOT SCANNED|.*Next attempt in).*", re.MULTILINE)


def observe(part: RunningPart) -> None:
    """Note what a killed drill has left. Skip the part if the window has ended or a real alert is firing.

    A rehearsal only notes such an alert.
    """
    settings = part.settings
    part.progress.has_leftovers = vault_steps.state_file(part).exists()
    yields_to_alerts = settings.has_stopping_part or part.name == "alerting"
    if not yields_to_alerts or not settings.alertmanagers:
        return
    earlier = PARTS[: PARTS.index(part.name)]
    has_injected = not part.progress.dry_run and any(settings.fault(name) for name in settings.scope if name in earlier)
    firing = part.attempt(
        "alertmanager_alert_info",
        **_alertmanager(part, urls=settings.alertmanagers, labels=settings.abort_labels, ignore=settings.abort_ignore),
        # The alerts of this drill's faults resolve. An alert that keeps firing is real.
        absent=True,
        wait=settings.alert_resolve_wait if has_injected else 0,
    )
    if settings.affects_production:
        reason = skip_reason(settings.window["end"], firing, datetime.fromtimestamp(part.clock(), timezone.utc))
    else:
        reason = describe_real_alerts(firing)
    if settings.mode == "drill":
        part.progress.skipped = bool(reason)
        part.record({"skip_reason": reason})
    else:
        _note_abort(part, reason)


def _note_abort(part: RunningPart, reason: str) -> None:
    """Note only the first reason, as a drill does."""
    is_noted = any(text.startswith(WOULD_ABORT) for text in part.result.get("deviations", ()))
    if reason and not is_noted:
        part.record({"deviations": [WOULD_ABORT + reason]})


def run(part: RunningPart, step: Step, outcome: Json) -> Json:
    """Run a step, and return its values for the playbook. Raises DrillError if the part fails."""
    values = _STEPS[step.code](part, step, outcome) if step.code in _STEPS else None
    part.progress.done[step.code.name] = part.clock()
    return values or {}


def _record_fault(part: RunningPart, step: Step, outcome: Json) -> None:
    if step.state == "injected" and not outcome.keys() & {"fault", "stopped"}:
        raise DrillError(outcome.get("msg") or "Cannot inject the fault: its host is unreachable.")
    _note_abort(part, outcome.get("would_stop", ""))
    part.result = merge_fault(part.result, {**outcome, "host": step.host, "state": step.state})
    must_end = "stop_reason" in part.result or "rollback_failure" in part.result
    if must_end and step.code is not Code.ENSURE_ROLLED_BACK:
        raise DrillError(part.result["failure_reason"])


def _check_endpoints(part: RunningPart, _step: Step, _outcome: Json) -> None:
    found = part.call("tls_endpoint_info", **_endpoints(part), required=True)["certificates"]
    part.progress.certificates = [{"fingerprint_sha256": entry["fingerprint_sha256"]} for entry in found]


def _endpoints(part: RunningPart) -> Json:
    return {"endpoints": part.settings.certificates_endpoints, "ca_cert": part.settings.certificates_ca_cert}


def _ask_cert_manager(part: RunningPart, wait: int, check_mode: bool = False) -> Json:
    renew, root = part.settings.certificates_renew, read_ca(part.settings.certificates_ca_cert)
    options = {"certificates": [renew["certificate"]], "root": root, "force": True, "wait_timeout": wait}
    return part.attempt("cert_manager_certificate", check_mode=check_mode, **{**renew.get("kubernetes", {}), **options})


def _check_cert_manager(part: RunningPart, _step: Step, _outcome: Json) -> None:
    require_success(_ask_cert_manager(part, part.settings.certificates_renew.get("wait", 30), check_mode=True))


def _find_renewal(part: RunningPart, step: Step, outcome: Json) -> None:
    if outcome.get("rc") == 1 and "cmd" in outcome:
        raise DrillError(
            f"The program of dr_drill_certificates_renew is missing or not executable on {step.host}. The CA was not "
            "stopped. Correct the host or the command."
        )
    _check_command("The search for the renewal program", step, outcome, part.settings.certificates_renew)


def _renew_without_ca(part: RunningPart, step: Step, outcome: Json) -> None:
    if step.host:
        if not outcome.get("rc"):
            raise DrillError(
                f"Either {step.host} is unreachable, or the renewal succeeded while the CA was stopped. If the renewal "
                "succeeded, the command in dr_drill_certificates_renew does not use this CA, and the drill cannot "
                "detect that the CA is unavailable. Correct the host or the command."
            )
        part.progress.failed_renewal = {"rc": outcome["rc"]}
        return
    issuance = _ask_cert_manager(part, part.settings.certificates_renew.get("wait", 30))
    certificate = (issuance.get("certificates") or [{}])[0]
    if not certificate.get("issuance_failed"):
        # Another error, such as a missing permission, does not show that the CA is down.
        require_success(issuance)
        raise DrillError(
            f"cert-manager renewed {_renewer(part)} while the CA was stopped. Its issuer does not depend on "
            "dr_drill_certificates_fault, so the drill cannot detect that the CA is unavailable. Correct the "
            "Certificate or the fault."
        )
    part.progress.failed_renewal = {"problem": certificate["problem"]}


def _renew(part: RunningPart, step: Step, outcome: Json) -> None:
    if step.host:
        _check_command("The command in dr_drill_certificates_renew", step, outcome, part.settings.certificates_renew)
    else:
        require_success(_ask_cert_manager(part, part.settings.certificates_objective))


def _renewer(part: RunningPart) -> str:
    renew = part.settings.certificates_renew
    return "{namespace}/{name}".format(**renew["certificate"]) if "certificate" in renew else str(renew["host"])


def _check_command(subject: str, step: Step, outcome: Json, options: Json) -> None:
    if outcome.get("rc") != 0:
        output = hide_in_output(str(outcome.get("stderr") or outcome.get("msg")), options)
        raise DrillError(f"{subject} failed on {step.host} with status {outcome.get('rc', 'none')}: {output}")


def _await_certificate(part: RunningPart, _step: Step, _outcome: Json) -> None:
    settings, progress = part.settings, part.progress
    since, old = progress.done[Code.ROLL_BACK.name], {entry["fingerprint_sha256"] for entry in progress.certificates}
    # A certificate that was issued before the drill, and only installed now, proves nothing about the CA.
    earliest = f"{datetime.fromtimestamp(since - settings.certificates_backdate, timezone.utc):%Y-%m-%dT%H:%M:%S}"
    deadline = part.clock() + settings.certificates_objective
    while True:
        found = part.attempt("tls_endpoint_info", **_endpoints(part))
        problems = found.get("problems", [found.get("msg", "")])
        served = [] if problems else found["certificates"]
        new = [entry for entry in served if entry["fingerprint_sha256"] not in old and entry["not_before"] >= earliest]
        if new:
            seconds = part.clock() - since
            part.record(results.certificates_result(progress.certificates, progress.failed_renewal, new, seconds))
            return
        if part.clock() >= deadline:
            raise DrillError(
                f"The certificate of {_renewer(part)} was renewed, but after {settings.certificates_objective} s "
                f"either no endpoint has a new certificate that is valid from {earliest}Z or later, or at least one "
                f"endpoint has an invalid certificate. {' '.join(problems)} Check that the server loads a renewed "
                "certificate. If the CA backdates certificates further, raise dr_drill_certificates_backdate."
            )
        part.sleep(_POLL_SECONDS)


def _marker(part: RunningPart) -> str:
    """Return a text that only this part's alert contains. One receiver can get the hooks and several alerts."""
    return f"drill-{part.progress.drill_id}-{'miner' if part.name == 'host_detection' else 'alert'}"


def _receiver(part: RunningPart) -> Json:
    return part.settings.host_detection_receiver if part.name == "host_detection" else part.settings.receiver


def _search_receiver(part: RunningPart, marker: str, **search: object) -> Json:
    return part.call("alert_receiver_info", **{**_receiver(part), "marker": marker, **search})


def _has_arrived(part: RunningPart, marker: str) -> bool:
    found = _search_receiver(part, marker, wait=0)
    if found["problem"]:
        raise DrillError(found["problem"])
    return bool(found["arrived"])


def _can_query(part: RunningPart) -> bool:
    return _receiver(part).get("type") not in _WITHOUT_API


def _check_receiver(part: RunningPart, _step: Step, _outcome: Json) -> None:
    is_alerting = part.name == "alerting"
    reports_acknowledgement = _can_query(part) and _receiver(part)["type"] != "webhook"
    if is_alerting and part.settings.alerting_acknowledged and not reports_acknowledgement:
        raise DrillError(
            "dr_drill_alerting_acknowledged needs a dr_drill_receiver of the type pagerduty, opsgenie or jsm. No alert "
            "was sent. Set such a receiver, or remove the variable."
        )
    if _can_query(part) or not is_alerting:
        _has_arrived(part, _marker(part))


def _await_delivery(part: RunningPart, marker: str, since: float, description: str, failure: str, advice: str) -> None:
    delivery = _search_receiver(part, marker, since=since, wait=part.settings.objective(part.name))
    if not delivery["arrived"]:
        raise DrillError(f"{failure} {delivery['problem']} {advice}")
    part.record(results.alert_result(since, delivery, description))
    part.record({"measurements": {DELIVERY: DELIVERED}})


def _alertmanager(part: RunningPart, **options: object) -> Json:
    return {**part.settings.alertmanager_login, "ca_cert": part.settings.alertmanager_ca_cert or None, **options}


def _test_alert(part: RunningPart) -> Json:
    labels = {"alertname": "DR_DRILL_TEST", "drill": _marker(part), **part.settings.alerting_labels}
    return _alertmanager(part, url=part.settings.alertmanagers[0], labels=labels)


def _annotations(part: RunningPart) -> Json:
    # The marker comes first, because a pager may show only the beginning of one annotation.
    text = f"{_marker(part)}: This is a drill by {part.settings.operator}. You only need to acknowledge the alert."
    return {"summary": text, "description": text}


def _route_alert(part: RunningPart) -> Json:
    """Return the result of _alert_acceptance. Raises DrillError if a route or a silence keeps the alert back."""
    options = {**_test_alert(part), "annotations": _annotations(part), "objective": part.settings.objective(part.name)}
    result = part.attempt("_alert_acceptance", check_mode=part.progress.dry_run, **options)
    if result.get("obstacle"):
        raise DrillError(f"DR_DRILL_TEST was not sent: {result['obstacle']} Correct that, or dr_drill_alerting_labels.")
    return result


def _send_to_unqueried_receivers(part: RunningPart) -> None:
    start_time = part.clock()
    receivers = require_success(_route_alert(part))["receivers"]
    if not part.progress.dry_run:
        seconds = round(part.clock() - start_time, 3)
        evidence = f"DR_DRILL_TEST accepted by {', '.join(receivers):.1000}, according to Alertmanager's counters"
        part.record({"measured": seconds, "measurements": {DELIVERY: ACCEPTED}, "evidence": [evidence]})


def _send_alert(part: RunningPart, _step: Step, _outcome: Json) -> None:
    if not _can_query(part):
        _send_to_unqueried_receivers(part)
        return
    if part.progress.dry_run:
        # Only an obstacle counts. The drill itself needs neither Alertmanager's status nor its metrics.
        _route_alert(part)
    part.progress.alert_sent_at = part.call(
        "alertmanager_alert",
        **_test_alert(part),
        annotations=_annotations(part),
        duration=part.settings.alerting_acknowledge_wait + 300,
        check_mode=part.progress.dry_run,
    )["sent"]


def _await_test_alert(part: RunningPart, _step: Step, _outcome: Json) -> None:
    if not _can_query(part):
        return
    failure = (
        f"DR_DRILL_TEST did not arrive at the {_receiver(part)['type']} receiver within "
        f"{part.settings.alerting_objective} s, although Alertmanager accepted it."
    )
    _await_delivery(part, _marker(part), part.progress.alert_sent_at, "DR_DRILL_TEST", failure, _CHECK_ROUTES)


def _await_acknowledgement(part: RunningPart, _step: Step, _outcome: Json) -> None:
    wait = part.settings.alerting_acknowledge_wait
    found = _search_receiver(part, _marker(part), since=part.progress.alert_sent_at, acknowledged=True, wait=wait)
    if not found["arrived"]:
        raise DrillError(found["problem"] or f"The receiver has no acknowledged DR_DRILL_TEST after {wait} s.")
    part.record({"measurements": {"acknowledged_seconds": found["seconds"]}})


def _resolve_alert(part: RunningPart, _step: Step, _outcome: Json) -> None:
    # If this fails, the alert still expires at its end time.
    part.attempt("alertmanager_alert", **_test_alert(part), state="resolved")


def _check_miner(_part: RunningPart, step: Step, outcome: Json) -> None:
    if outcome.get("rc") != 0:
        raise DrillError(
            f"Cannot test host detection: pgrep does not find the simulated miner on {step.host} "
            f"({outcome.get('msg') or 'no details'}). The host needs pgrep, and dr_drill_host_detection_directory must "
            "not be mounted with noexec."
        )


def _check_scan(part: RunningPart, step: Step, outcome: Json) -> None:
    _check_command("dr_drill_host_detection_command", step, outcome, {"command": part.settings.host_detection_command})
    output = outcome["stdout"]
    listed = "reported" if _marker(part) in output else "did not list"
    part.progress.scan = hide_in_output(" ".join([f"The scan {listed} the program.", *_SCAN_SUMMARY.findall(output)]))


def _await_miner_alert(part: RunningPart, _step: Step, _outcome: Json) -> None:
    host, receiver = part.settings.host_detection_host, f"the {_receiver(part)['type']} receiver"
    _await_delivery(
        part,
        _marker(part),
        part.progress.done[Code.START_MINER.name],
        f"xmrig on {host} reported to {receiver}",
        f"{host} ran a program named xmrig, but after {part.settings.host_detection_objective} s {receiver} has no "
        "alert about it.",
        f"{part.progress.scan} On the host, check the output of custodes detect --last and of journalctl -u "
        "custodes-detection.service.",
    )


def _list_prometheus_alerts(part: RunningPart, wait: int) -> list[Json]:
    options = _alertmanager(part, urls=part.settings.alertmanagers, labels=part.settings.monitoring_labels, wait=wait)
    return list(part.call("alertmanager_alert_info", **options)["alerts"])


def _check_no_earlier_alert(part: RunningPart, _step: Step, _outcome: Json) -> None:
    name = part.settings.monitoring_labels["alertname"]
    if _list_prometheus_alerts(part, 0) or _has_arrived(part, name):
        raise DrillError(
            f"{name} is already firing, or the {_receiver(part)['type']} receiver still has an earlier alert with this "
            "name. The drill cannot distinguish that alert from the alert that the drill causes. No fault was "
            "injected. Wait until the alert has resolved, and delete old alerts from the receiver."
        )


def _await_prometheus_alert(part: RunningPart, _step: Step, _outcome: Json) -> None:
    labels, wait = part.settings.monitoring_labels, part.settings.monitoring_objective
    alerts, name = _list_prometheus_alerts(part, wait), labels["alertname"]
    if not alerts:
        raise DrillError(
            f"The primary Prometheus server is stopped, but after {wait} s no Alertmanager has an alert with the "
            f"labels {labels}. The secondary server does not monitor the primary one. Check its targets and rules "
            "(docs/guides/monitoring.md)."
        )
    failure = (
        f"Alertmanager has the alert {name}, but it did not arrive at the {_receiver(part)['type']} receiver within "
        f"{wait} s."
    )
    # The injection begins when the previous step ends.
    since = part.progress.done[Code.ROLL_BACK_EARLIER.name]
    _await_delivery(part, name, since, f"{name} since {alerts[0]['startsAt']}", failure, _CHECK_ROUTES)


# The other steps have no result to check.
_STEPS: dict[Code, Callable[[RunningPart, Step, Json], Optional[Json]]] = {
    **vault_steps.STEPS,
    **failover_steps.STEPS,
    Code.PROVE: isolated_node.record_proof,
    **log_steps.STEPS,
    Code.CHECK_RECEIVER: _check_receiver,
    Code.CHECK_FAULT: _record_fault,
    Code.INJECT: _record_fault,
    Code.ROLL_BACK: _record_fault,
    Code.ENSURE_ROLLED_BACK: _record_fault,
    Code.CHECK_CERT_MANAGER: _check_cert_manager,
    Code.FIND_RENEWAL: _find_renewal,
    Code.CHECK_ENDPOINTS: _check_endpoints,
    Code.RENEW_WITHOUT_CA: _renew_without_ca,
    Code.RENEW: _renew,
    Code.AWAIT_CERTIFICATE: _await_certificate,
    Code.SEND_ALERT: _send_alert,
    Code.AWAIT_TEST_ALERT: _await_test_alert,
    Code.AWAIT_ACKNOWLEDGEMENT: _await_acknowledgement,
    Code.RESOLVE_ALERT: _resolve_alert,
    Code.START_MINER: _check_miner,
    Code.SCAN: _check_scan,
    Code.AWAIT_MINER_ALERT: _await_miner_alert,
    Code.CHECK_NO_EARLIER_ALERT: _check_no_earlier_alert,
    Code.AWAIT_PROMETHEUS_ALERT: _await_prometheus_alert,
}
