# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The names of earlier releases. Each of them keeps working, see docs/reference/upgrading.md.

Each table maps an earlier name to today's name. Earlier modules, filters and playbooks are in meta/runtime.yml or are
files of their own, and earlier module options are aliases.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

NEVER = "9999-12-31"
"""Ansible requires a removal date for each deprecation, but no name is ever removed."""

VARIABLES = {
    "dr_drill_dead_man_seconds": "dr_drill_rollback_after",
    "dr_drill_head": "dr_drill_known_sha256",
    "dr_drill_host_detection_folder": "dr_drill_host_detection_directory",
    "dr_drill_settle": "dr_drill_alert_resolve_wait",
    "dr_drill_watchers_fault": "dr_drill_monitoring_fault",
    "dr_drill_watchers_labels": "dr_drill_monitoring_labels",
    "dr_drill_watchers_objective": "dr_drill_monitoring_objective",
    "watchdog_patience": "watchdog_grace_period",
}

AGENT_SETTINGS = {
    "patience": "grace_period",
    "setuid_folders": "setuid_directories",
    "skip_folders": "skip_directories",
    "temporary_folders": "temporary_directories",
}

DETECTION_RULES = {
    "heartbeat.silent": "heartbeat.missing",
    "memory.damaged": "state.damaged",
    "memory.full": "state.full",
    "scan.blind": "scan.blind_spot",
}

ALERTS = {"HostDetectionBlindSpots": "HostDetectionBlind"}
METRICS = {"host_detection_blind": "host_detection_blind_spots"}
REPORTS = {
    "detect": {"blind": "blind_spots"},
    "watchdog": {"blind": "blind_spots", "looked": "checked_at", "silent": "failure_seconds"},
}
"""Keys in the output of ``custodes COMMAND --json``."""
EVIDENCE = {"what": "differences"}
DRILL_PARTS = {"watchers": "monitoring"}

AGENT_UNITS = {"degraded-detection": "custodes-detection"}
"""Services and their timers."""

RESULTS = {
    "agent_service": {"blind": "blind_spots"},
    "drill_record": {"head": "newest_sha256", "killed": "killed_record"},
    "host_detection_info": {"blind": "blind_spots"},
}
"""Result keys by module. ``LIST.KEY`` is a key of each item of a list."""

KEPT_RESULTS = (("drill_record", "phase"), ("vault_raft_snapshot_find", "problem"))
"""Modules and their earlier result keys that have no successor. The module returns the key itself."""


def with_earlier_keys(result: Mapping[str, Any], keys: Mapping[str, str]) -> dict[str, Any]:
    """Return a result that also has each value under its earlier key. `keys` is a value of RESULTS."""
    extended = dict(result)
    for path, key in keys.items():
        name, _dot, inner = path.partition(".")
        if inner and isinstance(extended.get(name), list):
            extended[name] = [with_earlier_keys(item, {inner: key}) for item in extended[name]]
        elif not inner and key in extended:
            extended[name] = extended[key]
    return extended


def deprecated_aliases(*names: str) -> dict[str, Any]:
    """Return the part of an option's specification that accepts its earlier names with a deprecation warning."""
    deprecations = [{"name": name, "date": NEVER, "collection_name": "custodes.security_dr"} for name in names]
    return {"aliases": list(names), "deprecated_aliases": deprecations}
