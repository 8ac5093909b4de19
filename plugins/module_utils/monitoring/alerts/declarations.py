# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the declarations in ``declared/``. docs/development/extend.md has their keys. Only controllers have them."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from functools import cache
from pathlib import Path
from typing import Any

Rule = Mapping[str, Any]
RuleFile = Mapping[str, Any]

GROUPS = ("monitoring-health", "vault-snapshot", "host-detection", "dr-drill", "vault-canary")
OWN_KEYS = (
    *("threshold", "expr_if_overridden", "needs", "unmet_if", "per", "detection_seconds", "watches", "pods"),
    *("silent_if", "separate_rule", "is_demanded", "runbook"),
)
"""The keys that Prometheus does not know."""
_RUNBOOKS = "https://github.com/custodes/security_dr/blob/main/docs/runbooks/alerts"
_SECONDS = {"m": 60, "h": 3600, "d": 86400}


@cache
def load_declarations() -> RuleFile:
    """Return all groups. Do not modify the result."""
    import yaml  # noqa: PLC0415 - A host may have no PyYAML.

    loader = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
    files = [Path(__file__).with_name("declared") / f"{name}.yml" for name in GROUPS]
    groups = [loader(file.read_bytes()).get_single_data() for file in files]
    return map_rules({"groups": groups}, _complete)


def _complete(declared: Rule) -> Rule:
    rule = dict(declared)
    if isinstance(rule["expr"], list):
        rule["expr"] = " or ".join(rule["expr"])
    if "alert" in rule:
        rule.setdefault("runbook", name_runbook(rule["alert"]))
        rule["annotations"]["runbook_url"] = f"{_RUNBOOKS}/{rule['runbook']}.md"
    if threshold := rule.get("threshold"):
        number = threshold["default"]
        if threshold["type"] == "duration":
            number = f"{number[:-1]} * {_SECONDS[number[-1]]}"
        threshold["promql"] = f"({number})"
    return rule


def name_runbook(alert: str) -> str:
    """Return the name of an alert's own page, such as vault-down."""
    return re.sub(r"(?<=.)(?=[A-Z])", "-", alert).lower()


def find_declaration(key: str, value: str) -> Rule:
    """Return the first declaration with this value, or an empty one."""
    return next((rule for rule in list_rules(load_declarations()) if rule.get(key) == value), {})


def list_rules(rule_file: RuleFile) -> list[Rule]:
    """Return the rules of all groups."""
    return [rule for group in rule_file["groups"] for rule in group["rules"]]


def map_rules(rule_file: RuleFile, change: Callable[[Rule], Rule | None]) -> dict[str, Any]:
    """Return a rule file with each rule changed. None omits the rule."""
    groups = [{**group, "rules": list(filter(None, map(change, group["rules"])))} for group in rule_file["groups"]]
    return {"groups": groups}


def fill(template: str, values: Mapping[str, str]) -> str:
    """Return an expression with these variables replaced. Other variables stay."""
    return re.sub(r"\$(\w+)", lambda variable: values.get(variable[1], variable[0]), template)
