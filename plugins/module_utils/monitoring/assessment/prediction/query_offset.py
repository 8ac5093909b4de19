# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find by how long a rule group evaluates in the past. The API of Prometheus does not show a group's query_offset.

The highest offset in the rule's file counts. If this host lacks that file, a page in time is "unknown".
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Optional

from ....base.errors import AlertingError
from ...prometheus.api import parse_duration
from ...prometheus.rule_files import read_text
from ..stack import Monitor
from .rulebook import LoadedRule

_ADDED_IN = (2, 53)
_SETTING = re.compile(r"""(?m)^[^#\n]*?query_offset["']? {0,9}:\s{0,99}["']?(\w*)""")


def find_query_offset(monitor: Monitor, chain: Sequence[LoadedRule]) -> Optional[float]:
    """Return the most seconds by which the last rule of a chain can lag, or None if that is unknown."""
    default = parse_duration(monitor.config.get("global", {}).get("rule_query_offset", "0s"))
    version = re.match(r"(\d{1,4})\.(\d{1,4})", monitor.version)
    is_too_old = version and (int(version[1]), int(version[2])) < _ADDED_IN
    # The collection writes no query_offset.
    if is_too_old or chain[-1].is_ours:
        return default
    try:
        return max([default, *(offset for rule in chain for offset in _read_offsets(rule))])
    except AlertingError:
        return None


def _read_offsets(rule: LoadedRule) -> list[float]:
    """Return the offsets of all groups in the rule's file, if this host has it. Raises AlertingError."""
    text = read_text(rule.file)
    if not (rule.name in text and rule.group_name in text):
        raise AlertingError("This host does not have the rule file.")
    return [0 if value == "0" else parse_duration(value) for value in _SETTING.findall(text)]
