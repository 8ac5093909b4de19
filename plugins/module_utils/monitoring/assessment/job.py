# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Assess a stack. docs/reference/monitoring-assessment.md describes the fields of the result."""

from __future__ import annotations

import os
import re
from collections.abc import Collection, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from itertools import islice
from typing import Any

from ...base.errors import AlertingError
from ...base.times import format_utc
from ..alerts.rules import reject_unknown
from .delivery import Delivery, is_heartbeat
from .nodes import Estate
from .outcomes import ADD_TARGETS, NOBODY, NOT_SCRAPED, UNKNOWN, Outcome
from .prediction.failures import ROWS, Failures, Row
from .prediction.forms import Failure
from .stack import Stack, read_clock
from .unscraped import VaultNode, list_unscraped
from .verdicts import Judge, iter_unread

FORMAT = 1
MAX_CASES = 24
"""Maximum number of failures that are played for one row."""
_OF_NODES = frozenset({"vault_down", "vault_sealed"})
_NOT_FOUND = "no known metric of such a system was found"


def assess(
    stack: Stack,
    promtool: str,
    skip: Collection[str] = (),
    ignore: Collection[str] = (),
    nodes: Sequence[VaultNode] = (),
) -> dict[str, Any]:
    """Return the assessment without the rows in `skip`. Each server needs its `config`. Raises AlertingError."""
    reject_unknown("row in monitoring_assess_skip:", skip, [row.id for row in ROWS])
    now = read_clock(stack.monitors[0].api)
    catalog = Failures(Estate(stack, ignore), now)
    unscraped = [] if _OF_NODES.issubset(skip) else list_unscraped(stack, nodes)
    rows = {row: _list_failures(row, catalog, stack, unscraped) for row in ROWS if row.id not in skip}
    delivery = Delivery(stack, now)
    judge = Judge(stack, delivery, [one for failures in rows.values() for one in failures], promtool, now)
    with ThreadPoolExecutor(min(4, os.cpu_count() or 1)) as pool:
        outcomes = {row: pool.map(judge.decide, failures) for row, failures in rows.items()}
    return {
        "format": FORMAT,
        "assessed_at": format_utc(now),
        "prometheus": [monitor.url for monitor in stack.monitors],
        "alertmanagers": [notifier.url for notifier in stack.notifiers],
        "rows": [_describe_row(row, failures, list(outcomes[row])) for row, failures in rows.items()],
        "skipped": sorted(skip),
        "unscraped": unscraped,
        "standing": list(_iter_standing(stack, delivery)),
        "open_prometheus": [one.url for one in stack.monitors if one.url in stack.open_urls],
        "open_alertmanagers": [one.url for one in stack.notifiers if one.url in stack.open_urls],
        "notes": list(dict.fromkeys(_iter_notes(stack))),
    }


def _list_failures(row: Row, catalog: Failures, stack: Stack, unscraped: Sequence[str]) -> list[Failure]:
    try:
        failures = list(islice(row.list_failures(catalog), MAX_CASES + 1))
    except AlertingError as error:
        return [Failure("", outcome=Outcome(UNKNOWN, str(error)))]
    if len(failures) > MAX_CASES:
        failures[-1].outcome = Outcome(UNKNOWN, f"only {MAX_CASES} kinds of targets are simulated per failure")
    if row.id in _OF_NODES:
        failures += [Failure(name, outcome=Outcome(NOBODY, NOT_SCRAPED, ADD_TARGETS)) for name in unscraped]
    return failures or [Failure("", outcome=_explain_absence(row, stack))]


def _explain_absence(row: Row, stack: Stack) -> Outcome:
    fix = (
        f"{row.source}, and run deploy_monitoring. If you have no such system, add {row.id} to monitoring_assess_skip."
    )
    for monitor in stack.monitors:
        for key, target in monitor.targets.items():
            names = " ".join(key) if key in monitor.systems.instances["probe"] else target.job
            if re.search(row.hint, names, re.IGNORECASE):
                state = f"cannot be scraped: {target.error:.200}" if target.error else "lacks the known metrics"
                return Outcome(UNKNOWN, f"the job {target.job} may monitor this system, but {state}", fix)
    outcome = Outcome(UNKNOWN, _NOT_FOUND, fix)
    return next(iter_unread(stack, outcome), outcome)


def _describe_row(row: Row, failures: Sequence[Failure], outcomes: Sequence[Outcome]) -> dict[str, Any]:
    worst_first = sorted(zip(failures, outcomes), key=lambda pair: pair[1].rank, reverse=True)
    cases = []
    for failure, outcome in worst_first:
        case = {"subject": failure.subject, "objective_seconds": int(failure.deadline), **outcome._asdict()}
        case["targets"] = list(failure.targets or filter(None, [failure.subject]))
        if outcome.verdict == UNKNOWN and not outcome.fix:
            case["fix"] = "To find out, cause this failure in a drill."
        cases.append(case)
    is_found = cases[0]["reason"] != _NOT_FOUND
    return {"id": row.id, "title": row.title, "verdict": cases[0]["verdict"], "is_found": is_found, "cases": cases}


def _iter_standing(stack: Stack, delivery: Delivery) -> Iterator[dict[str, Any]]:
    """Yield the alerts that fire or are pending without any failure, except a heartbeat that reaches only a switch."""
    groups: dict[tuple[str, str], tuple[set[str], set[str]]] = {}
    for monitor in stack.monitors:
        for rule, alert in monitor.rulebook.list_active():
            try:
                receivers = delivery.list_receivers(monitor, alert["labels"])
                if is_heartbeat(rule) and receivers and receivers <= delivery.list_heartbeat_receivers():
                    continue
            except AlertingError:
                receivers = {UNKNOWN}
            instances, reached = groups.setdefault((alert["state"], rule.name), (set(), set()))
            instances.add(alert["labels"].get("instance", "").partition("?")[0])
            reached.update(receivers or [UNKNOWN for _error in monitor.unread_notifiers])
    for (state, name), (instances, reached) in sorted(groups.items()):
        yield {"alert": name, "state": state, "instances": sorted(instances - {""}), "receivers": sorted(reached)}


def _iter_notes(stack: Stack) -> Iterator[str]:
    yield from stack.unread_monitors
    names = {rule.name for monitor in stack.monitors for rule in monitor.rulebook.rules}
    if stack.pods:
        yield from stack.pods.list_rejections()
    if stack.pods and "security:job_targets:count" not in names:
        yield "Run deploy_monitoring before you change the rules of the stack. It adds faster alerts beside them."
    for monitor in stack.monitors:
        yield from monitor.unread_notifiers
        rules, targets = monitor.rulebook.rules, monitor.targets.values()
        for rule in rules:
            if rule.error:
                yield f"The rule {rule.name} fails on {monitor.url}, so it cannot fire: {rule.error:.200}"
            elif rule.reads_everything:
                yield f"The rule {rule.name} is not simulated, because it reads every series."
        for job, target in {target.job: target for target in targets if target.error}.items():
            count = sum(bool(other.error) for other in targets if other.job == job)
            yield f"{monitor.url} cannot scrape {count} of the targets of the job {job}: {target.error:.200}"
        if not all(rule.is_evaluated for rule in rules) or not all(target.scraped_at for target in targets):
            yield f"{monitor.url} has not yet evaluated all rules or scraped all targets. Assess again in a minute."
