# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read drill data in the earlier layout, which has the same version but other key names.

Records are hashed and signed, so they are converted only in memory, after they are verified. Each key is converted by
itself, because a record can carry findings in the earlier layout over from its predecessor.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from .fields import DrillRecord

Json = dict[str, Any]

TIMER_FILE_SUFFIX = ".undone"
PART_NAMES = {"watchers": "monitoring"}
"""Today's name of each part that had another one."""

# Earlier key names, by the key that contains them.
_KEYS = {
    "record": {"phases": "parts", "started": "started_at", "ended": "finished_at"},
    "parts": {"started": "started_at", "ended": "finished_at"},
    "objective": {"what": "description", "at_most": "maximum"},
    "findings": {"phase": "part"},
    "closed": {"on": "at"},
    "fault": {
        "what": "description",
        "injected": "injected_at",
        "confirmed": "confirmed_at",
        "undone": "rolled_back_at",
        "undone_by": "rolled_back_by",
    },
}
_FAULT_STATE_KEYS = {"undo": "rollback", "switch": "timer_pid", "switch_started": "timer_started"}
# Earlier values, by today's key.
_VALUES = {"scope": PART_NAMES, "name": PART_NAMES, "part": PART_NAMES, "rolled_back_by": {"dead-man": "timer"}}


def upgrade(value: Any, kind: str = "record") -> Any:
    """Return a value in today's layout. `kind` is ``record``, or the key that holds the value."""
    if isinstance(value, list):
        return [upgrade(item, kind) for item in value]
    if isinstance(value, str):
        return _VALUES.get(kind, {}).get(value, value)
    if not isinstance(value, Mapping) or kind not in _KEYS:
        return value
    renamed = {new: value[old] for old, new in _KEYS[kind].items() if old in value}
    kept = {key: item for key, item in value.items() if key not in _KEYS[kind]}
    return {key: upgrade(item, key) for key, item in {**kept, **renamed}.items()}


def upgrade_record(record: Mapping[str, object]) -> DrillRecord:
    """Return a stored record or journal in today's layout."""
    upgraded: DrillRecord = upgrade(record)
    return upgraded


def upgrade_fault_state(name: str, state: Json) -> Json:
    """Return the state of an injected fault in today's layout. Only an earlier state gets a ``timer_unit``."""
    if "undo" not in state:
        return state
    values = {_FAULT_STATE_KEYS.get(key, key): value for key, value in state.items() if value is not None}
    upgraded = {**upgrade(values, "fault"), "timer_unit": f"custodes-drill-{name}-undo"}
    command = state["undo"]
    if command[0] == "kubectl" and str(state.get("what")).endswith(" to 0"):
        *kubectl, _scale, workload, replicas = command
        options = dict(zip(kubectl[1::2], kubectl[2::2]))
        target = {
            "workload": workload,
            **{key: options.get(f"--{key}") for key in ("namespace", "kubeconfig", "context")},
        }
        upgraded["kubernetes"] = {"target": target, "kubectl": kubectl, "replicas": int(replicas.partition("=")[2])}
    return upgraded
