# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Build the options that select the index of an Elasticsearch or OpenSearch output."""

from __future__ import annotations

import re
import time

from ...base.errors import LogsError
from .formats import Section

_INVALID = re.compile(r'[A-Z\\/*?"<>|,#: {]|^[_+-]')
"""Both servers reject every line for such an index."""


def check(index: str) -> None:
    """Raise LogsError if the server would reject the name."""
    # Fluent Bit replaces variables and fields, and the server computes a name in angle brackets.
    if "$" in index or index.startswith("<"):
        return
    if _INVALID.search(time.strftime(index)):
        raise LogsError(
            f"has the index {index!r:.60}, for which the server would reject every line. Use lowercase letters, "
            "digits, '.', '_' and '-', and write a date as in logs-%Y.%m.%d. Nothing was changed."
        )


def build_date_options(index: str) -> Section:
    """Return the options that put each line into the index of its own date, or {} if the name has no date.

    With document IDs, Fluent Bit 5.1.1 does not replace a date in `index`. Raises LogsError.
    """
    name, percent, date_format = index.partition("%")
    if not percent:
        return {}
    if len(name) < len("a-"):
        raise LogsError(
            f"has the index {index!r:.60}. Put a name before the date, as in logs-%Y.%m.%d. Nothing was changed."
        )
    return {
        "logstash_format": "on",
        "logstash_prefix": name[:-1],
        "logstash_prefix_separator": name[-1],
        "logstash_dateformat": percent + date_format,
    }
