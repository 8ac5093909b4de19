# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the settings of assess_hosts, for the request to each host and for the report."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ansible.template import Templar
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.fleet.settings import AssessmentSettings
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.fleet.view import parse_start
from ansible_collections.custodes.security_dr.plugins.plugin_utils.variables import START, Reader


def read_assessment(templar: Templar, task_vars: Mapping[str, Any]) -> tuple[AssessmentSettings, float | None]:
    """Return the settings, and the start of the period. Raises ConfigError."""
    settings = Reader("assess_hosts", templar, task_vars).read(AssessmentSettings)
    return settings, parse_start(settings.since, task_vars[START]["time"])
