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
from .rules import check_labels, reject_unknown

THRESHOLD = re.compile(r"(?<=[ (])\(([0-9][0-9. *]*)\)")
"""The adjustable number of an expression is in parentheses, such as (0.5) or (14 * 86400)."""
_EXPORTED_THRESHOLD = re.compile(r"(?s)\s+unless on \([^)]*\) last_over_time\(\w+_rpo_seconds\[.*")
"""The end of an expression that prefers a threshold from a metric. An operator's threshold replaces it too."""
SEVERITIES = ("critical", "warning", "info")
_KEYS = ("enabled", "threshold", "for", "keep_firing_for", "severity", "labels", "annotations")

Rule = Mapping[str, Any]


def apply_overrides(
    rule_file: Mapping[str, Any], overrides: Mapping[str, Any], runbook_url: str, source: Mapping[str, Any]
) -> dict[str, Any]:
    """Return the content of a rule file with the overrides applied. The arguments are not modified.

    Args:
        rule_file: the rules of one Prometheus server.
        overrides: the changes by alert name; see the documentation of the filter monitoring_rules.
        runbook_url: the directory of the runbooks, a URL with the placeholder {name}, or "" to keep the links.
        source: all rules. An override is valid for a server that lacks the alert, so that servers can share them.

    Raises:
        AlertingError: an unknown alert or key, or an invalid value. The message names the alert.
    """
    if runbook_url and not re.fullmatch(r"https?://[^\s{}]+(\{name\}[^\s{}]*)?", runbook_url):
        raise AlertingError("The URL of the runbooks must start with http:// or https://, and contain no spaces.")
    alerts = [rule for group in source["groups"] for rule in group["rules"] if "alert" in rule]
    reject_unknown("alert", overrides, {rule["alert"] for rule in alerts})
    for name, override in overrides.items():
        try:
            _check_override(override, [rule for rule in alerts if rule["alert"] == name])
        except AlertingError as error:
            raise AlertingError(f"Cannot apply the override for {name}. {error} Nothing was changed.") from None
    groups = []
    for group in rule_file["groups"]:
        rules = []
        for rule in group["rules"]:
            changes = _get_changes(overrides.get(rule.get("alert"), {}), rule)
            if changes.get("enabled", True):
                rules.append(_change(_link_runbook(rule, runbook_url), changes) if "alert" in rule else rule)
        groups.append({**group, "rules": rules})
    return {"groups": groups}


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
    changed = [_change(rule, change) for rule, change in changes if change.get("enabled", True)]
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
        **({"expr": _replace_threshold(rule["expr"], changes["threshold"])} if "threshold" in changes else {}),
        **{key: _format_duration(changes[key]) for key in ("for", "keep_firing_for") if key in changes},
        "labels": {**rule["labels"], **changes["labels"], **severity},
        "annotations": {**rule["annotations"], **changes["annotations"]},
    }


def _format_duration(value: Any) -> str:
    return "0s" if str(value) == "0" else f"{math.ceil(parse_duration(str(value)))}s"


def _replace_threshold(expression: str, value: Any) -> str:
    match = THRESHOLD.search(expression)
    if not match:
        raise AlertingError("The alert has no threshold. Change `for` to make it less sensitive.")
    # Only durations are written as a product, and only ratios as a fraction.
    is_duration, is_ratio = "*" in match[1], "." in match[1]
    try:
        number = float(str(value))
    except ValueError:
        if not is_duration:
            raise AlertingError(f"The threshold {value!r} is not a number. The default is {match[1]}.") from None
        number = parse_duration(str(value))
    else:
        if is_duration:
            raise AlertingError(f"The threshold {value!r} needs a unit, such as {value}s, {value}h or {value}d.")
    if not (0 < number < 1 if is_ratio else math.isfinite(number) and number >= 0):
        limits = "a ratio between 0 and 1" if is_ratio else "0 or more"
        raise AlertingError(f"The threshold {value!r} must be {limits}. The default is {match[1]}.")
    return THRESHOLD.sub(f"({number:.15g})", _EXPORTED_THRESHOLD.sub("", expression))


def _link_runbook(rule: Rule, url: str) -> Rule:
    if not url:
        return rule
    page = rule["annotations"]["runbook_url"].rpartition("/")[2]
    link = url.replace("{name}", page.removesuffix(".md")) if "{name}" in url else f"{url.rstrip('/')}/{page}"
    return {**rule, "annotations": {**rule["annotations"], "runbook_url": link}}
