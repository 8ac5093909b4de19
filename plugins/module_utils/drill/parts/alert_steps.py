# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of the alerting part, which tests each Alertmanager, and of the monitoring part."""

from __future__ import annotations

import re

from ...base.errors import DrillError
from ..history.fields import ACCEPTED, DELIVERY
from ..procedure import Code, Step
from ..receivers import await_delivery, can_query, get_receiver, has_arrived, search_receiver
from ..running_part import RunningPart, StepTable, require_success
from ..settings import Json

_CHECK_ROUTES = "Check Alertmanager's log and routes (docs/guides/monitoring.md)."


def _marker(part: RunningPart, step: Step) -> str:
    """Return a text that only this alert contains. One receiver can get the hooks and several alerts."""
    sender = f"-am{step.number + 1}" if step.number else ""
    return f"drill-{part.progress.drill_id}{sender}-alert"


def _is_queried(part: RunningPart, step: Step) -> bool:
    """A pager merges the alerts of further Alertmanagers into its open incident, which keeps the first text."""
    return can_query(part) and (step.number == 0 or get_receiver(part)["type"] == "webhook")


def _check_receiver(part: RunningPart, step: Step, _outcome: Json) -> None:
    is_alerting = part.name == "alerting"
    reports_acknowledgement = can_query(part) and get_receiver(part)["type"] != "webhook"
    if is_alerting and part.settings.alerting_acknowledged and not reports_acknowledgement:
        raise DrillError(
            "dr_drill_alerting_acknowledged needs a dr_drill_receiver of the type pagerduty, opsgenie or jsm. No alert "
            "was sent. Set such a receiver, or remove the variable."
        )
    if can_query(part) or not is_alerting:
        has_arrived(part, _marker(part, step))


def _test_alert(part: RunningPart, step: Step) -> Json:
    labels = {"alertname": "DR_DRILL_TEST", "drill": _marker(part, step), **part.settings.alerting_labels}
    return part.settings.to_alertmanager(url=part.settings.alertmanagers[step.number], labels=labels)


def _annotations(part: RunningPart, step: Step) -> Json:
    # The marker comes first, because a pager may show only the beginning of one annotation.
    operator = part.settings.operator_name
    text = f"{_marker(part, step)}: This is a drill by {operator}. You only need to acknowledge the alert."
    return {"summary": text, "description": text}


def _ask_for_route(part: RunningPart, step: Step, *, check_mode: bool) -> Json:
    options = {"annotations": _annotations(part, step), "objective": part.settings.objective(part.name)}
    return part.calls.call(
        "monitoring.alertmanager.tasks.follow_alert", {**_test_alert(part, step), **options}, check_mode
    )


def _route_alert(part: RunningPart, step: Step) -> Json:
    """Return the result of `follow_alert`. Raises DrillError if a route or a silence keeps the alert back."""
    result = _ask_for_route(part, step, check_mode=part.progress.dry_run)
    if result.get("obstacle"):
        raise DrillError(f"DR_DRILL_TEST was not sent: {result['obstacle']} Correct that, or dr_drill_alerting_labels.")
    return result


def _send_to_unqueried_receivers(part: RunningPart, step: Step) -> None:
    start_time = part.clock()
    result = require_success(_route_alert(part, step))
    receivers = f"{', '.join(result['receivers']):.1000}"
    if result.get("only_notifies"):
        receivers += " (notified, not paged)"
        part.record({"deviations": [f"{step.subject} sends DR_DRILL_TEST only to a mail or a chat: {receivers}."]})
    if part.progress.dry_run:
        part.note(step.subject, f"DR_DRILL_TEST has a route to {receivers}")
        return
    part.measure(round(part.clock() - start_time, 3))
    part.note(step.subject, f"DR_DRILL_TEST accepted by {receivers}, according to Alertmanager's counters")
    if step.number == 0:
        part.record({"measurements": {DELIVERY: ACCEPTED}})


def _send_alert(part: RunningPart, step: Step, _outcome: Json) -> None:
    if not _is_queried(part, step):
        _send_to_unqueried_receivers(part, step)
        return
    if part.progress.dry_run:
        # Only an obstacle counts. The drill itself needs neither Alertmanager's status nor its metrics.
        _route_alert(part, step)
    part.progress.alert_sent_at = part.run_module(
        "alertmanager_alert",
        **_test_alert(part, step),
        annotations=_annotations(part, step),
        duration=part.settings.alerting_acknowledge_wait + 300,
        check_mode=part.progress.dry_run,
    )["sent"]
    if part.progress.dry_run:
        part.note(step.subject, "it responds, and no route or silence would keep DR_DRILL_TEST back")


def _await_test_alert(part: RunningPart, step: Step, _outcome: Json) -> None:
    if not _is_queried(part, step):
        return
    failure = (
        f"DR_DRILL_TEST did not arrive at the {get_receiver(part)['type']} receiver within "
        f"{part.settings.alerting_objective} s, although Alertmanager accepted it."
    )
    since = part.progress.alert_sent_at
    try:
        result = await_delivery(part, _marker(part, step), since, "DR_DRILL_TEST", failure, _CHECK_ROUTES)
    except DrillError as error:
        if obstacle := _ask_for_route(part, step, check_mode=True).get("obstacle"):
            raise DrillError(f"{failure} {obstacle}") from error
        raise
    part.add_result(step.subject, result)


def _await_acknowledgement(part: RunningPart, step: Step, _outcome: Json) -> None:
    wait = part.settings.alerting_acknowledge_wait
    found = search_receiver(part, _marker(part, step), since=part.progress.alert_sent_at, acknowledged=True, wait=wait)
    if not found["arrived"]:
        raise DrillError(found["problem"] or f"The receiver has no acknowledged DR_DRILL_TEST after {wait} s.")
    part.record({"measurements": {"acknowledged_seconds": found["seconds"]}})


def _resolve_alert(part: RunningPart, step: Step, _outcome: Json) -> None:
    # If this fails, the alert still expires at its end time.
    part.attempt("alertmanager_alert", **_test_alert(part, step), state="resolved")


def _list_prometheus_alerts(part: RunningPart, wait: int) -> list[Json]:
    settings = part.settings
    options = settings.to_alertmanager(urls=settings.alertmanagers, labels=settings.monitoring_labels, wait=wait)
    return list(part.run_module("alertmanager_alert_info", **options)["alerts"])


def _check_no_earlier_alert(part: RunningPart, _step: Step, _outcome: Json) -> None:
    name = part.settings.monitoring_labels["alertname"]
    kind = get_receiver(part)["type"]
    consequence = "The drill could not distinguish it from the alert that the drill causes. No fault was injected."
    if _list_prometheus_alerts(part, 0):
        raise DrillError(f"{name} is already firing. {consequence} Wait until the alert has resolved.")
    part.progress.has_earlier_page = has_arrived(part, name)
    if part.progress.has_earlier_page and kind != "webhook":
        raise DrillError(f"The {kind} receiver still has an open alert {name}. {consequence} Close it there.")


def _identify(part: RunningPart, alert: Json) -> str:
    """Return a text that only this page has. A webhook keeps resolved pages, but these began at another time."""
    if not part.progress.has_earlier_page:
        return str(part.settings.monitoring_labels["alertname"])
    # A notification omits the zeros at the end of the fraction.
    return re.sub(r"(\.\d*?)0*Z$", r"\1", alert["startsAt"]).removesuffix(".")


def _await_prometheus_alert(part: RunningPart, step: Step, _outcome: Json) -> None:
    labels, wait = part.settings.monitoring_labels, part.settings.monitoring_objective
    alerts, name = _list_prometheus_alerts(part, wait), labels["alertname"]
    if not alerts:
        raise DrillError(
            f"The primary Prometheus server is unavailable, but after {wait} s no Alertmanager has an alert with the "
            f"labels {labels} that is neither silenced nor inhibited. Run assess_monitoring, which follows this alert "
            "from the targets and the rules of the secondary server to the receiver."
        )
    failure = (
        f"Alertmanager has the alert {name}, but it did not arrive at the {get_receiver(part)['type']} receiver within "
        f"{wait} s."
    )
    # The injection begins when the previous step ends.
    since = part.progress.done[Code.ROLL_BACK_EARLIER.name]
    description = f"{name} since {alerts[0]['startsAt']}"
    result = await_delivery(part, _identify(part, alerts[0]), since, description, failure, _CHECK_ROUTES)
    part.add_result(step.subject, result)


STEPS: StepTable = {
    Code.CHECK_RECEIVER: _check_receiver,
    Code.SEND_ALERT: _send_alert,
    Code.AWAIT_TEST_ALERT: _await_test_alert,
    Code.AWAIT_ACKNOWLEDGEMENT: _await_acknowledgement,
    Code.RESOLVE_ALERT: _resolve_alert,
    Code.CHECK_NO_EARLIER_ALERT: _check_no_earlier_alert,
    Code.AWAIT_PROMETHEUS_ALERT: _await_prometheus_alert,
}
