# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Put recording rules into a query, so that a Prometheus can evaluate an alert before it has these rules."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping, Sequence
from typing import Any

from .matchers import BRACES, Matcher, parse_matchers

_RECORDED = re.compile(
    rf"(?P<name>\bsecurity:[\w:]+)(?P<matchers>{BRACES})?(?P<range> ?\[\w+\])?(?P<offset> offset \w+)?"
)
_MARK = "is_inlined_match"


def inline_records(expression: str, records: Sequence[Mapping[str, Any]]) -> str:
    """Return a query for the first evaluation of a rule, when each recorded series has only one sample."""

    def expand(selector: re.Match[str]) -> str:
        own = [rule for rule in records if rule["record"] == selector["name"]]
        if not own or selector["offset"]:
            return selector[0]
        # A rule that reads its own series gets the stored samples.
        others = [rule for rule in records if rule not in own]
        query = " or ".join(_label(inline_records(rule["expr"], others), rule["labels"]) for rule in own)
        for matcher in parse_matchers(selector["matchers"] or ""):
            query = _filter(query, matcher)
        return f"({query})[1ms:1ms]" if selector["range"] else f"({query})"

    return _RECORDED.sub(expand, expression)


def _label(query: str, labels: Mapping[str, str]) -> str:
    for name, value in labels.items():
        query = f'label_replace({query}, "{name}", {json.dumps(value)}, "", "")'
    return query


def _filter(query: str, matcher: Matcher) -> str:
    """PromQL has matchers only for stored series. So mark the matching results, and join them on the mark."""
    pattern = matcher.value if "~" in matcher.operator else re.escape(matcher.value)
    marked = f'label_replace({query}, "{_MARK}", "yes", "{matcher.name}", {json.dumps(pattern)})'
    # vector(1) has no mark, so it joins the results that do not match.
    operator = "and" if matcher.operator.startswith("!") else "unless"
    return _label(f"{marked} {operator} on ({_MARK}) vector(1)", {_MARK: ""})
