# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The settings of assess_hosts. meta/variables.yml describes them."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from ...report.model import NEVER
from ...settings.declaration import Settings, declare
from ...settings.parsers import as_given, one_of, to_text
from .report import SCALE


@dataclass(frozen=True, repr=False)
class AssessmentSettings(Settings):
    """`hosts` is a pattern, or a list of them."""

    PREFIX = "host_detection_"

    hosts: Any = declare("all", as_given)
    fail_on: str = declare(NEVER, one_of(*SCALE.fail_on_choices))
    assess_directory: str = declare(".", to_text)
