# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the settings of a drill, with the files of its plan."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.drill.plan.values import read_settings
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.settings import Settings
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import to_plain
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.paths import operator_path


def read_drill_settings(values: Mapping[str, Any], hostvars: Mapping[str, Mapping[str, Any]]) -> Settings:
    """Return the settings for the role's variable __dr_drill_settings. Raises DrillError."""
    plain = to_plain(values)
    if isinstance(plain.get("plan"), dict):
        plain["plan"] = {name: _resolve(entry, hostvars) for name, entry in plain["plan"].items()}
    return read_settings(plain, hostvars)


def _resolve(entry: Any, hostvars: Mapping[str, Mapping[str, Any]]) -> Any:
    """In a kit, the plan names its CA files without a directory, so that a copy of the kit works too."""
    has_file = isinstance(entry, dict) and "ca_cert" in entry
    return operator_path(entry, variables=hostvars["localhost"]) if has_file else entry
