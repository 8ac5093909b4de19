# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read dr_drill_plan, the variable of drill.yml. Each of the operator's own variables wins over it."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from ...base.errors import DrillError
from ...base.untrusted import DataError, check_types
from ..settings import Json, Settings

VARIABLE, FORMAT = "dr_drill_plan", 1

_SHARED = {"environment": str, "alertmanagers": [str], "alertmanager_options": dict, "abort_labels": dict}
_PARTS: dict[str, Json] = {
    "logs": {"hosts": [str], "backends": dict, "fault": dict},
    "certificates": {"endpoints": [dict], "ca_cert": str, "fault": dict},
    "alerting": {"labels": dict},
    "host_detection": {"hosts": [str], "by_timer": bool, "fault": dict},
    "monitoring": {"labels": dict, "fault": dict},
}
_WITH_DEFAULTS = ("abort_labels", "alerting_labels", "monitoring_labels")
"""The planned settings whose defaults are not empty."""


def apply_plan(own: Settings) -> Settings:
    """Return the settings with the plan's values for those that the operator has not set. Raises DrillError."""
    plan = own.plan
    if not plan:
        return own
    _check(plan)
    parts = [part for part in _PARTS if plan.get(part) is not None]
    planned = {name: plan[name] for name in _SHARED if plan.get(name) is not None}
    planned.update({f"{part}_{name}": value for part in parts for name, value in plan[part].items()})
    # The input layer has turned the backends into searches.
    planned.pop("logs_backends", None)
    used = {name: value for name, value in planned.items() if value is not None and not _is_set(own, name)}
    if "alertmanager_options" in planned:
        used["alertmanager_options"] = {**planned["alertmanager_options"], **own.alertmanager_options}
        used["alertmanager_ca_cert"] = own.alertmanager_ca_cert or planned["alertmanager_options"].get("ca_cert", "")
    # The values that the operator adds to a plan must not bring back a part that was deleted from it.
    without_additions = replace(own, certificates_renew={}, receiver={}, host_detection_receiver={})
    started = without_additions.list_started_parts()
    return replace(
        own, **used, planned_parts=parts, started_parts=started, has_planned_labels="alerting_labels" in used
    )


def _is_set(own: Settings, name: str) -> bool:
    value = getattr(own, name)
    if name in _WITH_DEFAULTS:
        return bool(value != getattr(Settings(), name) or own.of_host("localhost", f"dr_drill_{name}"))
    return bool(value)


def _check(plan: Any) -> None:
    advice = "The drill was not started. Correct drill.yml, or delete it and rehearse again."
    if not isinstance(plan, Mapping) or plan.get("format") != FORMAT:
        found = plan.get("format") if isinstance(plan, Mapping) else None
        raise DrillError(
            f"Cannot read {VARIABLE}: its format is {found!r:.20}, and this release reads {FORMAT}. {advice}"
        )
    unknown = [name for name in plan if name not in ("format", *_SHARED, *_PARTS)]
    for part, schema in _PARTS.items():
        entries = plan[part] if isinstance(plan.get(part), Mapping) else {}
        unknown += [f"{part}.{name}" for name in entries if name not in schema]
    if unknown:
        raise DrillError(
            f"Cannot read {VARIABLE}: it has the unknown keys {', '.join(map(str, unknown)):.200}. {advice}"
        )
    try:
        check_types(plan, {**_SHARED, **_PARTS})
    except DataError as error:
        raise DrillError(f"Cannot read {VARIABLE}: {error}. {advice}") from error
