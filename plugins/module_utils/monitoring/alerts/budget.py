# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Calculate the longest time from a fault to the notification, for an alert rule."""

from __future__ import annotations

import math
import re
from collections.abc import Iterator, Mapping
from typing import Any

from ...report.model import Note
from ..prometheus.api import parse_duration
from .declarations import find_declaration

OBJECTIVE = 120
"""Maximum seconds from a fault to the receiver."""
SCRAPE_INTERVAL, SCRAPE_TIMEOUT, EVALUATION_INTERVAL, GROUP_WAIT = 10, 5, 10, 10
"""Seconds, as the roles monitoring_rules and alertmanager_routes configure them."""


def worst_case_seconds(rule: Mapping[str, Any]) -> int:
    """Return the sum of all delays: scrape, rate window, evaluation, `for` and group_wait.

    rate() shows the full effect of a fault only after a whole window, but increase() and changes() react to the first
    sample. For a metric that a timer writes, the result starts when the metric shows the fault.
    """
    window = max(map(parse_duration, re.findall(r"\brate\([^\[(]*\[(\w+)\]", rule["expr"])), default=0)
    pending = math.ceil(parse_duration(rule.get("for", "0s")) / EVALUATION_INTERVAL) * EVALUATION_INTERVAL
    detection: int = math.ceil(window) + find_declaration("alert", rule["alert"]).get("detection_seconds", 0)
    return SCRAPE_INTERVAL + SCRAPE_TIMEOUT + detection + EVALUATION_INTERVAL + pending + GROUP_WAIT


def describe_late_alerts(standard: Mapping[str, Any], customized: Mapping[str, Any]) -> Iterator[Note]:
    """Yield a note for each alert that meets OBJECTIVE in the first rule file, but not in the second."""
    before, after = _index_worst_cases(standard), _index_worst_cases(customized)
    for name, seconds in after.items():
        if before[name] <= OBJECTIVE < seconds:
            yield Note(
                f"With your overrides, {name} can take {seconds} s to reach a receiver, instead of {before[name]} s. "
                f"The objective is {OBJECTIVE} s."
            )


def _index_worst_cases(rule_file: Mapping[str, Any]) -> dict[str, int]:
    alerts = [rule for group in rule_file["groups"] for rule in group["rules"] if "alert" in rule]
    return {rule["alert"]: worst_case_seconds(rule) for rule in sorted(alerts, key=worst_case_seconds)}
