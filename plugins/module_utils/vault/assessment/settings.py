# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The settings of assess_vault, besides its cluster and its stores. meta/variables.yml describes them."""

from __future__ import annotations

from dataclasses import dataclass

from ...base.durations import SECONDS
from ...report.model import NEVER
from ...settings.declaration import Settings, declare
from ...settings.parsers import one_of, to_text
from ..recovery.engine.settings import DEFAULT_RTO
from .report import SCALE


@dataclass(frozen=True, repr=False)
class ReportSettings(Settings):
    """These also apply to the assessment at the end of protect_vault."""

    PREFIX = "vault_assess_"

    region: str = declare("", to_text)
    seal_region: str = declare("", to_text)
    directory: str = declare(".", to_text)
    rto: float = declare(DEFAULT_RTO, SECONDS, variable="vault_recovery_rto")


@dataclass(frozen=True, repr=False)
class AssessmentSettings(ReportSettings):
    """Only assess_vault fails on a verdict."""

    fail_on: str = declare(NEVER, one_of(*SCALE.fail_on_choices))
