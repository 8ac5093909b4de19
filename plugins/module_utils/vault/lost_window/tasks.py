# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The two tasks of review_lost_window. docs/guides/lost-window.md describes their options and the record."""

from __future__ import annotations

from typing import Annotated, Any

from ...base.door.marks import FLAT, on_host
from ...base.door.tasks import LoginTask
from ...base.durations import DAYS, SECONDS
from ...logs.backends.options import BACKEND_SPEC
from . import job
from .sources import TYPES

_SOURCE_SPEC: dict[str, Any] = {
    **BACKEND_SPEC,
    "type": {"type": "str", "choices": [*TYPES], "required": True},
    "match": {"type": "dict"},
    "timeout": {"type": SECONDS, "default": 60.0},
}
_REVIEW_SPEC: dict[str, Any] = {
    **job.JOB_SPEC,
    "sources": {"type": "list", "elements": "dict", "default": [], "options": _SOURCE_SPEC},
    "recovery": {"type": "path"},
    "failover": {"type": "path"},
    "start": {"type": "str"},
    "end": {"type": "str"},
    "overlap": {"type": SECONDS, "default": 300.0},
    "look_back_days": {"type": DAYS, "default": 32.0},
    "until": {"type": "str"},
    "exclude_actors": {"type": "list", "elements": "str", "default": []},
    "checked": {"type": "list", "elements": "str", "default": []},
    "protect": {"type": "list", "elements": "str", "default": ["vault-snapshot", "*custodes-*", "*fluent-bit*"]},
}
_REPAIR_SPEC: dict[str, Any] = {
    **job.JOB_SPEC,
    "review_id": {"type": "str", "required": True},
    "confirm": {"type": "str", "required": True},
}


@on_host
def review(
    task: LoginTask, options: Annotated[dict[str, Any], {FLAT: True, "options": _REVIEW_SPEC}]
) -> dict[str, Any]:
    """List the changes that a recovery has lost, and plan the withdrawals. This writes its files in check mode too."""
    with task.session() as client:
        return job.review(client, options)


@on_host
def repair(
    task: LoginTask, options: Annotated[dict[str, Any], {FLAT: True, "options": _REPAIR_SPEC}]
) -> dict[str, Any]:
    """Withdraw the planned access. An object that grants no access stays, so a killed run can be repeated."""
    with task.session() as client:
        return job.repair(client, options, check_mode=task.check_mode)
