# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keep the routes, silences and overrides working that have the earlier name of an alert.

A silence matches one name, and a second alert would notify twice. So an alert fires under one name only, and each
Prometheus server keeps the name that it has. The routes that this collection writes match both names.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

from ...base.errors import AlertingError
from ...base.renamed import ALERTS
from .declarations import map_rules

_MATCHER = re.compile(r"""(?<![^\s{,])("?alertname"?\s*)(=~|!~|!=|=)\s*("(?:[^"\\]|\\.)*"|[^\s,}]+)""")
_BOTH_NAMES = {name: f"({earlier}|{today})" for earlier, today in ALERTS.items() for name in (earlier, today)}


def choose_names(overrides: Mapping[str, Any], installed: str) -> dict[str, str]:
    """Return the earlier names to use, by today's name: the name in `overrides`, or else that in the installed rules.

    Raises AlertingError if `overrides` has both names of an alert.
    """
    names = {}
    for earlier, today in ALERTS.items():
        if earlier in overrides and today in overrides:
            raise AlertingError(
                f"Cannot apply overrides for both {earlier} and {today}: they are one alert. Nothing was changed. "
                "Keep the name that your routes and silences have."
            )
        if earlier in overrides or (today not in overrides and re.search(rf"\balert: {earlier}\b", installed)):
            names[today] = earlier
    return names


def rename_alerts(rule_file: Mapping[str, Any], names: Mapping[str, str]) -> dict[str, Any]:
    """Return the content of a rule file in which the alerts have the names from `choose_names`."""

    def rename(rule: Mapping[str, Any]) -> Mapping[str, Any]:
        return {**rule, "alert": names[rule["alert"]]} if rule.get("alert") in names else rule

    return map_rules(rule_file, rename)


def match_both_names(section: Mapping[str, Any]) -> dict[str, Any]:
    """Return a route with its children, or an inhibit rule, in which each name of an alert matches its other name."""
    result = dict(section)
    for prefix in ("", "source_", "target_"):
        given = section.get(f"{prefix}matchers") or []
        if not isinstance(given, list) or not all(isinstance(text, str) for text in given):
            continue  # A later check reports the mistake.
        matchers = [_MATCHER.sub(_widen_matcher, text) for text in given]
        for key, operator in ((f"{prefix}match", "="), (f"{prefix}match_re", "=~")):
            labels = section.get(key)
            if isinstance(labels, Mapping) and (pattern := _widen(operator, str(labels.get("alertname")))):
                result[key] = {name: value for name, value in labels.items() if name != "alertname"}
                matchers.append('alertname=~"{}"'.format(pattern.replace("\\", "\\\\").replace('"', '\\"')))
        if matchers:
            result[f"{prefix}matchers"] = matchers
    if section.get("routes"):
        result["routes"] = list(map(match_both_names, section["routes"]))
    return result


def _widen_matcher(match: re.Match[str]) -> str:
    label, operator, value = match.groups()
    pattern = _widen(operator, value[1:-1] if value.startswith('"') else value)
    return f'{label}{"!~" if "!" in operator else "=~"}"{pattern}"' if pattern else match[0]


def _widen(operator: str, value: str) -> str:
    """Return a regular expression that has both names for each name in the value, or "" if it names no such alert."""
    if "~" not in operator:
        return _BOTH_NAMES.get(value, "")
    pattern = re.sub(r"\w+", lambda word: _BOTH_NAMES.get(word[0], word[0]), value)
    return pattern if pattern != value else ""
