# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Apply an operator's changes to alert rules: thresholds, durations, severities, labels and annotations."""

from __future__ import annotations

import math
import re
from collections.abc import Mapping, Sequence
from typing import Any

from ...base.errors import AlertingError
from ..prometheus.api import parse_duration
from .declarations import Rule, RuleFile, list_rules, map_rules
from .rules import check_labels, reject_unknown

SEVERITIES = ("critical", "warning", "info")
_KEYS = ("enabled", "threshold", "for", "keep_firing_for", "severity", "labels", "annotations")


def check_overrides(overrides: Mapping[str, Any], source: RuleFile) -> None:
    """Raise AlertingError for an unknown alert or key, or an invalid value.

    `source` has all declarations. An override is valid for a server that lacks the alert, so servers can share them.
    """
    alerts = [rule for rule in list_rules(source) if "alert" in rule and not rule.get("separate_rule")]
    reject_unknown("alert", overrides, {rule["alert"] for rule in alerts})
    for name, override in overrides.items():
        try:
            _check_override(override, [rule for rule in alerts if rule["alert"] == name])
        except AlertingError as error:
            raise AlertingError(f"Cannot apply the override for {name}. {error} Nothing was changed.") from None


def override_declaration(rule: Rule, overrides: Mapping[str, Any]) -> Rule:
    """Return a declaration with the operator's threshold, and with ``is_demanded`` if an override enables it."""
    changes = _get_changes(overrides.get(rule.get("alert", ""), {}), rule)
    if changes.get("enabled"):
        rule = {**rule, "is_demanded": True}
    return _set_threshold(rule, changes)


def apply_overrides(rule_file: RuleFile, overrides: Mapping[str, Any], runbook_url: str) -> dict[str, Any]:
    """Return a rule file with the checked overrides, except the thresholds. Raises AlertingError.

    `runbook_url` is the directory of the runbooks, a URL with the placeholder {name}, or "" to keep the links.
    """
    if runbook_url and not re.fullmatch(r"https?://[^\s{}]+(\{name\}[^\s{}]*)?", runbook_url):
        raise AlertingError("The URL of the runbooks must start with http:// or https://, and contain no spaces.")

    def apply(rule: Rule) -> Rule | None:
        if "alert" not in rule:
            return rule
        changes = _get_changes(overrides.get(rule["alert"], {}), rule)
        return _change(_link_runbook(rule, runbook_url), changes) if changes.get("enabled", True) else None

    return map_rules(rule_file, apply)


def label_by_severity(rule_file: RuleFile, labels: Mapping[str, Mapping[str, str]]) -> dict[str, Any]:
    """Return a rule file with the labels that have one value for each severity. Raises AlertingError."""
    for name, values in labels.items():
        reject_unknown("severity", values, SEVERITIES)
        for value in values.values():
            check_labels({name: value}, allowed=("severity",))
    renamed = labels.get("severity", {})
    existing = {(rule.get("alert"), rule["labels"].get("severity")) for rule in list_rules(rule_file)}

    def add_labels(rule: Rule) -> Rule:
        severity = rule["labels"].get("severity")
        if "alert" not in rule or severity not in SEVERITIES:
            return rule
        added = {name: values[severity] for name, values in labels.items() if severity in values}
        kept = {name: value for name, value in rule["labels"].items() if name != "severity"}
        # Two rules with the same labels would resolve each other. The more severe one gets a value that both want.
        higher = SEVERITIES[: SEVERITIES.index(severity)]
        others = [one for one in SEVERITIES if (rule["alert"], one) in existing]
        taken = {renamed.get(one, one) for one in others if one in higher or one not in renamed}
        if added.get("severity") in taken:
            del added["severity"]
        return {**rule, "labels": {**rule["labels"], **added, **kept}}

    return map_rules(rule_file, add_labels)


def _get_changes(override: Mapping[str, Any], rule: Rule) -> dict[str, Any]:
    """Return the changes for all rules of the alert, merged with those for this rule's severity."""
    specific = override.get(rule["labels"].get("severity"), {})
    merged = {key: {**override.get(key, {}), **specific.get(key, {})} for key in ("labels", "annotations")}
    return {**override, **specific, **merged}


def _check_override(override: Any, rules: Sequence[Rule]) -> None:
    severities = [rule["labels"]["severity"] for rule in rules] if len(rules) > 1 else []
    _check_changes(override, [*_KEYS, *severities])
    for severity in severities:
        _check_changes(override.get(severity, {}), _KEYS)
    if severities and "threshold" in override:
        raise AlertingError(f"The alert has two rules. Put the threshold below the key {' or '.join(severities)}.")
    changes = [(rule, _get_changes(override, rule)) for rule in rules]
    changed = [_change(_set_threshold(rule, change), change) for rule, change in changes if change.get("enabled", True)]
    if len({rule["labels"]["severity"] for rule in changed}) < len(changed):
        # Alertmanager would treat the two rules as one alert, and each rule would resolve the other.
        raise AlertingError("Both rules of the alert would have the same severity. Disable one of them instead.")
    if rules[0]["alert"] == "Watchdog" and override.keys() & {"for", "keep_firing_for", "severity"}:
        raise AlertingError("The heartbeat accepts only the keys enabled, labels and annotations.")


def _check_changes(changes: Any, keys: Sequence[str]) -> None:
    if not isinstance(changes, Mapping):
        raise AlertingError(f"{changes!r} is not a dictionary. To disable an alert, use {{enabled: false}}.")
    reject_unknown("key", changes, keys)
    if not isinstance(changes.get("enabled", True), bool):
        raise AlertingError("The value of enabled must be true or false, without quotes.")
    reject_unknown("severity", [changes.get("severity", "info")], SEVERITIES)
    for key in changes.keys() & {"labels", "annotations"}:
        if not isinstance(changes[key], Mapping) or not all(isinstance(text, str) for text in changes[key].values()):
            raise AlertingError(f"The value of {key} must be a dictionary of strings. Put numbers in quotes.")
    check_labels(changes.get("labels", {}))


def _change(rule: Rule, changes: Mapping[str, Any]) -> dict[str, Any]:
    severity = {"severity": changes["severity"]} if "severity" in changes else {}
    return {
        **rule,
        **{key: _format_duration(changes[key]) for key in ("for", "keep_firing_for") if key in changes},
        "labels": {**rule["labels"], **changes["labels"], **severity},
        "annotations": {**rule["annotations"], **changes["annotations"]},
    }


def _format_duration(value: Any) -> str:
    return "0s" if str(value) == "0" else f"{math.ceil(parse_duration(str(value)))}s"


def _set_threshold(rule: Rule, changes: Mapping[str, Any]) -> Rule:
    if "threshold" not in changes or not changes.get("enabled", True):
        return rule
    if "threshold" not in rule:
        raise AlertingError("The alert has no threshold. Change `for` to make it less sensitive.")
    number = _parse_threshold(changes["threshold"], rule["threshold"])
    threshold = {**rule["threshold"], "promql": f"({number:.15g})"}
    return {**rule, "expr": rule.get("expr_if_overridden", rule["expr"]), "threshold": threshold}


def _parse_threshold(value: Any, threshold: Mapping[str, str]) -> float:
    """The type is unknown in an operator's own rule, which therefore accepts both a number and a duration."""
    kind, default = threshold["type"], threshold["promql"].strip("()")
    try:
        number = float(str(value))
    except ValueError:
        if kind in ("number", "ratio"):
            raise AlertingError(f"The threshold {value!r} is not a number. The default is {default}.") from None
        return parse_duration(str(value))
    if kind == "duration":
        raise AlertingError(f"The threshold {value!r} needs a unit, such as {value}s, {value}h or {value}d.")
    if kind == "ratio" and not 0 < number < 1:
        raise AlertingError(f"The threshold {value!r} must be a ratio between 0 and 1. The default is {default}.")
    if not 0 <= number < math.inf:
        raise AlertingError(f"The threshold {value!r} must be 0 or more. The default is {default}.")
    return number


def _link_runbook(rule: Rule, url: str) -> Rule:
    if not url:
        return rule
    page = rule["annotations"]["runbook_url"].rpartition("/")[2]
    link = url.replace("{name}", page.removesuffix(".md")) if "{name}" in url else f"{url.rstrip('/')}/{page}"
    return {**rule, "annotations": {**rule["annotations"], "runbook_url": link}}
