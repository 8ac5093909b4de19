# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Render a declaration as a rule for Prometheus, and find the declarations behind a plain rule file."""

from __future__ import annotations

import math
import re
from collections.abc import Mapping
from typing import Any

from ..prometheus.api import parse_duration
from .declarations import OWN_KEYS, Rule, RuleFile, fill, list_rules, load_declarations, map_rules
from .rules import find_jobs, restrict_instances

THRESHOLD = re.compile(r"(?<=[ (])\(([0-9][0-9. *]*)\)")
"""In a plain rule file, the adjustable number is in parentheses, such as (0.5) or (14 * 86400)."""
_WINDOW_SECONDS = 60
_FRESH_SECONDS = 70
_SCRAPE_TIMEOUT = 10

Plan = Mapping[str, Any]


def render(declared: Rule, plan: Plan) -> Rule:
    """Return a rule with the default job names, fitted to the scrape intervals and the shared jobs of a plan."""
    rule = {key: value for key, value in declared.items() if key not in OWN_KEYS}
    max_age = max(_FRESH_SECONDS, math.ceil(plan.get("shortest_interval", 0) + _SCRAPE_TIMEOUT))
    is_ingesting = f"time() - max(timestamp(up)) < {max_age}"
    values = {"is_ingesting": is_ingesting, "has_scraped": is_ingesting, "window": "1m"}
    if "threshold" in declared:
        values["threshold"] = declared["threshold"]["promql"]

    intervals = plan.get("intervals", {})
    interval = max((intervals.get(job, 0) for job in find_jobs(rule["expr"])), default=0)
    # A rate needs two samples in its window.
    if "$window" in rule["expr"] and 2 * interval > _WINDOW_SECONDS:
        values["window"] = f"{math.ceil(2 * interval + _SCRAPE_TIMEOUT)}s"
        # One scrape can see a record between its input and its output, so the next scrape must confirm the fault.
        if "for" in rule:
            rule["for"] = f"{math.ceil(parse_duration(rule['for']) + interval)}s"
    rule["expr"] = restrict_instances(fill(rule["expr"], values), plan.get("instances", {}))
    return rule


def declare(source: RuleFile) -> RuleFile:
    """Return a plain rule file as declarations. A copy of our rule may have another threshold, `for` and labels."""
    ours = {_identify(render(rule, {})): rule for rule in list_rules(load_declarations())}

    def declare_rule(rule: Rule) -> Rule:
        numbers = THRESHOLD.findall(rule["expr"])
        original = ours.get(_identify(rule))
        if original and len(set(numbers)) <= 1:
            declared = {key: original[key] for key in ("expr", *OWN_KEYS) if key in original}
        else:
            declared = {"expr_if_overridden": THRESHOLD.sub("$threshold", rule["expr"])}
        if numbers:
            declared["threshold"] = {"type": "unknown", **declared.get("threshold", {}), "promql": f"({numbers[0]})"}
        return {**rule, **declared}

    return map_rules(source, lambda rule: rule if "threshold" in rule else declare_rule(rule))


def _identify(rule: Rule) -> tuple[str, str]:
    return rule.get("alert", ""), THRESHOLD.sub("", rule["expr"])
