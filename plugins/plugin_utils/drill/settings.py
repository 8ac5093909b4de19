# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the settings of a drill, with the files of its plan."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from ...module_utils.base.door.marks import as_filter
from ...module_utils.drill.faults.fault_options import fault_options
from ...module_utils.drill.plan.values import read_settings
from ...module_utils.drill.settings import Settings
from ...module_utils.monitoring.login.files import USERNAME
from ..ansible_core import to_plain
from ..inputs.paths import operator_path
from ..monitoring.login import find_drill_password


def read_drill_settings(values: Mapping[str, Any], hostvars: Mapping[str, Mapping[str, Any]]) -> Settings:
    """Return the settings for the role's variable __dr_drill_settings. Raises DrillError."""
    plain = to_plain(values)
    if isinstance(plain.get("plan"), dict):
        plain["plan"] = {name: _resolve(entry, hostvars) for name, entry in plain["plan"].items()}
    settings = read_settings(plain, hostvars)
    options = settings.alertmanager_options
    # Neither the plan nor the kit has the generated password, so each run reads it from the servers.
    has_own_login = options.get("url_password") or options.get("url_username", USERNAME) != USERNAME
    password = "" if has_own_login else find_drill_password(settings.alertmanagers, hostvars["localhost"])
    login = {"url_username": USERNAME, "url_password": password} if password else {}
    return replace(settings, alertmanager_options={**options, **login})


@as_filter
def describe_fault(part: str, settings: Mapping[str, Any], hostvars: Mapping[str, Any]) -> dict[str, Any]:
    """Return the arguments of `ensure_fault` for a part, except the state."""
    return fault_options(part, read_drill_settings(settings, hostvars))


def _resolve(entry: Any, hostvars: Mapping[str, Mapping[str, Any]]) -> Any:
    """In a kit, the plan names its CA files without a directory, so that a copy of the kit works too."""
    has_file = isinstance(entry, dict) and "ca_cert" in entry
    return operator_path(entry, variables=hostvars["localhost"]) if has_file else entry
