# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The earlier options, states and results of the drill's action plugins."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime
from typing import Any

from ansible.utils.display import Display
from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import WHOLE_DAYS
from ansible_collections.custodes.security_dr.plugins.module_utils.base.renamed import RESULTS, with_earlier_keys
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.earlier import downgrade, upgrade
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.record import Drill

STATES = {
    "begun": "state started",
    "phase_begun": "the drill_part module with state started",
    "phase_ended": "the drill_part module with state finished",
}
_TEXTS = {"type": "list", "elements": "str", "default": []}
SPEC: dict[str, dict[str, Any]] = {
    "phase": {"type": "str"},
    "title": {"type": "str"},
    "objective": {
        "type": "dict",
        "options": {
            "what": {"type": "str", "required": True},
            "at_most": {"type": "float", "required": True},
            "unit": {"type": "str", "default": "s"},
        },
    },
    "told": {
        "type": "dict",
        "options": {
            "measured": {"type": "float"},
            "measurements": {"type": "dict", "default": {}},
            "fault": {"type": "dict"},
            "evidence": _TEXTS,
            "deviations": _TEXTS,
            "findings": _TEXTS,
            "problem": {"type": "str"},
            "skipped": {"type": "str"},
            "owner": {"type": "str"},
            "due_days": {"type": WHOLE_DAYS},
        },
    },
}
REQUIRED_IF = [
    ("state", "begun", ["drill"]),
    ("state", "phase_begun", ["phase", "title", "objective"]),
    ("state", "phase_ended", ["phase", "told"]),
]


def warn_about_earlier_names(spec: Mapping[str, Mapping[str, Any]], arguments: Mapping[str, Any]) -> bool:
    """Print a deprecation warning for each earlier option and state of a task. Return whether there was one."""
    messages = [
        f"The option {alias} is deprecated. Use {name}."
        for name, option in spec.items()
        for alias in option.get("aliases", ())
        if alias in arguments
    ]
    if (state := arguments.get("state")) in STATES:
        messages.append(f"The state {state} is deprecated. Use {STATES[state]}.")
    for message in messages:
        Display().deprecated(message, date="9999-12-31", collection_name="custodes.security_dr")
    return bool(messages)


def record_phase(drill: Drill, options: Mapping[str, Any], now: datetime) -> dict[str, Any]:
    """Start or finish a drill part with the earlier options of drill_record."""
    if options["state"] == "phase_begun":
        return drill.start_part(options["phase"], options["title"], upgrade(options["objective"], "objective"), now)
    result = drill.finish_part(options["phase"], upgrade(options["told"], "result"), now)
    if "part" in result:
        result["phase"] = downgrade(result.pop("part"), "parts")
    return result


def add_earlier_results(result: Mapping[str, Any], uses_earlier_names: bool) -> dict[str, Any]:
    """Return the result of drill_record with its earlier keys.

    Only a task that uses an earlier name gets them inside the record. For other tasks, the record equals its file.
    """
    extended = with_earlier_keys(result, RESULTS["drill_record"])
    for key in ("drill", "record"):
        if uses_earlier_names and key in result:
            extended[key] = {**result[key], **downgrade(result[key])}
    return extended
