# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the period of assess_hosts, for the request to each host and for the report."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ansible.template import Templar

from ...module_utils.base.durations import parse_start
from ...module_utils.settings.parsers import to_text
from ..inputs.variables import START, Reader

_SINCE = "host_detection_since"


def read_start(templar: Templar, task_vars: Mapping[str, Any]) -> float | None:
    """Return the start of the period, or None. Raises ConfigError."""
    since = to_text(Reader("assess_hosts", templar, task_vars).get(_SINCE))
    hostvars = task_vars["hostvars"]
    is_set_by_play = since != to_text(hostvars[task_vars["inventory_hostname"]].get(_SINCE))
    if not is_set_by_play:
        # The report names the period of the first host, so every host must answer for that period.
        since = to_text(hostvars[task_vars["ansible_play_hosts_all"][0]].get(_SINCE))
    return parse_start(_SINCE, since, task_vars[START]["time"])
