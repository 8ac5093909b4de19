# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Evaluate each new alert on the live data of a Prometheus, before it is installed.

An alert that would fire is unfit if the estate lacks what it `needs`. Any other one reports a real failure. To omit it
would hide that failure and all later ones, so the trial only announces it.

An alert with `silent_if` cannot fire without what it needs. It is always installed, and the trial names what it misses.

The trial sees one moment, and only the targets that Prometheus already scrapes. A Prometheus that the role installs has
no trial, and neither has a manifest without discovery.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping
from typing import Any

from ...base.errors import AlertingError
from ...report.model import Note, OpenPoint, Remark
from ..prometheus.api import Prometheus
from ..prometheus.coverage import quote_names
from ..prometheus.inlining import inline_records
from ..prometheus.matchers import format_selector, require
from .declarations import Rule, RuleFile, list_rules
from .rendering import Plan, render
from .rules import DEFAULT_COMPONENT, find_jobs, rename_jobs
from .targets import add_expected, count_expected

_MAX_RESULTS = 1000


def reduce_rule(rule: Rule) -> Rule:
    """Return the part of a declaration that the trial reads. The operator's other labels are not checked yet."""
    if "record" in rule:
        return rule
    keys = ("alert", "expr", "threshold", "needs", "unmet_if", "silent_if", "is_demanded")
    labels = {name: value for name, value in rule["labels"].items() if name in ("severity", "component")}
    return {"labels": labels, **{key: rule[key] for key in keys if key in rule}}


def describe_rule(rule: Rule) -> str:
    """Return the name and the severity, which tells the two rules of an alert apart."""
    return f"{rule['alert']} ({rule['labels']['severity']})"


class Trial:
    """The declarations `source`, with the operator's overrides, on one server. Its methods raise AlertingError.

    Args:
        installed: the name and the severity of each installed alerting rule.
        expected_targets: the operator's numbers, by kind.
    """

    def __init__(
        self,
        server: Prometheus,
        source: RuleFile,
        installed: Collection[tuple[str, str]],
        expected_targets: Mapping[str, Any],
    ) -> None:
        self._server = server
        self._source = source
        self._installed = installed
        self._expected_targets = expected_targets

    def find_unfit_alerts(
        self, plan: Plan, components: Collection[str], report: Callable[[Remark], None]
    ) -> dict[str, str]:
        """Return the reason for each new rule to omit, and report each other one that would or cannot fire."""
        unfit = {}
        for component, rule in self._iter_alerts():
            if component not in (DEFAULT_COMPONENT, *components) or not self._is_new(rule):
                continue
            title = describe_rule(rule)
            may_omit = component not in plan["demanded"] and not rule.get("is_demanded")
            try:
                firing = self._evaluate(rule, plan)
                misfits = self._find_misfits(rule, plan) if firing and may_omit else set()
                unwatched = self._find_unwatched(rule, plan)
            except AlertingError as error:
                # This ends the run if the server fails every query.
                self._server.query("vector(1)")
                report(OpenPoint(f"Cannot evaluate the new alert {title}, so it may fire or fail: {error}"))
                continue
            if misfits:
                unfit[title] = _explain(rule, misfits)
            elif firing:
                report(
                    Note(
                        f"The new alert {title} matches {quote_names(firing)} now. If that lasts, it fires once it is "
                        "installed. Follow its runbook, or silence it."
                    )
                )
            if unwatched:
                report(
                    Note(f"The alert {title} cannot fire for {quote_names(unwatched)} yet. It needs {rule['needs']}.")
                )
        return unfit

    def find_obstacle(self, before: Plan, after: Plan) -> str:
        """Return why an installed alert does not fit the further job of the second plan, or ""."""
        for _component, rule in self._iter_alerts():
            if not _may_misfit(rule) or self._is_new(rule) or not self._evaluate(rule, after):
                continue
            if misfits := self._find_misfits(rule, after) - self._find_misfits(rule, before):
                return f"{rule['alert']} does not fit: {_explain(rule, misfits)}"
        return ""

    def _iter_alerts(self) -> Iterator[tuple[str, Rule]]:
        """Yield each alert with its component. The heartbeat always fires, so its routes decide."""
        for group in self._source["groups"]:
            for rule in group["rules"]:
                if rule.get("alert") not in (None, "Watchdog"):
                    yield rule["labels"].get("component", group["name"].replace("-", "_")), rule

    def _is_new(self, rule: Rule) -> bool:
        installed = {severity for alert, severity in self._installed if alert == rule["alert"]}
        wanted = {one["labels"]["severity"] for one in list_rules(self._source) if one.get("alert") == rule["alert"]}
        # A changed severity does not make a rule new.
        return installed < wanted and rule["labels"]["severity"] not in installed

    def _find_misfits(self, rule: Rule, plan: Plan) -> set[str]:
        if not _may_misfit(rule):
            return set()
        return self._evaluate({**rule, "expr": rule.get("unmet_if", rule["expr"])}, plan)

    def _find_unwatched(self, rule: Rule, plan: Plan) -> set[str]:
        if "silent_if" not in rule:
            return set()
        return self._evaluate({**rule, "expr": rule["silent_if"]}, plan)

    def _evaluate(self, rule: Rule, plan: Plan) -> set[str]:
        """Return the labels of each result, except for the jobs that Prometheus does not scrape yet."""

        def fit(declared: Rule) -> str:
            return rename_jobs(render(declared, plan)["expr"], plan["jobs"])

        counts = count_expected(self._source, plan["jobs"], [], True, self._expected_targets)
        records = [{**one, "expr": fit(one)} for one in _list_records(add_expected(self._source, counts))]
        results = set()
        for labels, _value in self._server.query(f"topk({_MAX_RESULTS}, {inline_records(fit(rule), records)})"):
            if labels.get("job") not in plan.get("awaited_jobs", ()):
                shown = {name: value for name, value in labels.items() if name not in ("__name__", "component")}
                results.add(format_selector(require(shown)) if shown else "the current data")
        return results


def list_untried_alerts(source: RuleFile, scraped: Collection[str]) -> set[str]:
    """Return the alerts whose needs no trial can check while only these kinds have a job."""
    records = _list_records(source)
    kinds = {
        one["alert"]: find_jobs(inline_records(one["expr"], records)) for one in list_rules(source) if _may_misfit(one)
    }
    return {alert for alert, jobs in kinds.items() if jobs and jobs.isdisjoint(scraped)}


def _may_misfit(rule: Rule) -> bool:
    """Return whether the alert can fire merely because the estate lacks what it needs."""
    return "needs" in rule and "silent_if" not in rule


def _list_records(source: RuleFile) -> list[Rule]:
    return [rule for rule in list_rules(source) if "record" in rule]


def _explain(rule: Rule, misfits: Collection[str]) -> str:
    return f"it would fire now for {quote_names(misfits)}. The alert needs {rule['needs']}"
