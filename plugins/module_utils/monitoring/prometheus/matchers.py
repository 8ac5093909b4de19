# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read and test label matchers, which PromQL and Alertmanager write in the same way."""

from __future__ import annotations

import ast
import json
import re
from collections.abc import Iterable, Mapping
from typing import NamedTuple, Optional

from ...base.errors import AlertingError

Labels = Mapping[str, str]

STRING = r'"(?:[^"\\]|\\.)*"'
BRACES = rf'\{{(?:{STRING}|[^"{{}}])*\}}'
_MATCHER = re.compile(rf'({STRING}|[^\s,{{}}"=!~]+)(?:(=~|!~|!=|=)({STRING}))?')


class Matcher(NamedTuple):
    """A condition on one label. The operator is ``=``, ``!=``, ``=~`` or ``!~``."""

    name: str
    operator: str
    value: str

    def accepts(self, labels: Labels) -> bool:
        """Return whether the labels meet the condition. Raises AlertingError."""
        value = labels.get(self.name, "")
        is_equal = bool(match_regex(self.value, value)) if "~" in self.operator else value == self.value
        return is_equal != self.operator.startswith("!")


def match_regex(pattern: str, text: str) -> Optional[re.Match[str]]:
    """Match the whole text with a regular expression of Go. Raises AlertingError if Python would read it otherwise."""
    if re.search(r"\[:\^?[a-z]+:\]", pattern):
        raise AlertingError(f"Cannot evaluate the matcher {pattern!r:.100}: it has a POSIX character class.")
    try:
        return re.fullmatch(pattern, text)
    except re.error as error:
        raise AlertingError(f"Cannot evaluate the matcher {pattern!r:.100}: {error}.") from error


def matches(matchers: Iterable[Matcher], labels: Labels) -> bool:
    """Return whether the labels meet all conditions. Raises AlertingError."""
    return all(matcher.accepts(labels) for matcher in matchers)


def require(labels: Labels) -> tuple[Matcher, ...]:
    """Return the matchers that demand these values."""
    return tuple(Matcher(name, "=", value) for name, value in labels.items())


def parse_matchers(text: str) -> tuple[Matcher, ...]:
    """Read matchers as the servers print them. A word without a value is the name of a metric. Raises AlertingError."""
    return tuple(
        Matcher(_unquote(name), operator, _unquote(value)) if operator else Matcher("__name__", "=", _unquote(name))
        for name, operator, value in _MATCHER.findall(text)
    )


def format_selector(matchers: Iterable[Matcher]) -> str:
    """Return the matchers as PromQL."""
    parts = []
    for name, operator, value in matchers:
        is_plain = name.isascii() and name.isidentifier()
        parts.append(f"{name if is_plain else _quote(name)}{operator}{_quote(value)}")
    return f"{{{','.join(parts)}}}"


def _quote(text: str) -> str:
    return json.dumps(text, ensure_ascii=False)


def _unquote(text: str) -> str:
    if not text.startswith('"'):
        return text
    try:
        # Go's escape sequences are those of Python, and more than those of JSON.
        return str(ast.literal_eval(text))
    except (SyntaxError, ValueError):
        raise AlertingError(f"Cannot read the string {text!r:.100} of a matcher.") from None
