# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The settings of assess_monitoring. meta/variables.yml describes them."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from ...report.model import NEVER
from ...settings.declaration import Settings, declare
from ...settings.parsers import as_given, one_of, to_text, to_words
from .report import SCALE


@dataclass(frozen=True, repr=False)
class PlaceSettings(Settings):
    """These decide which host runs the assessment."""

    PREFIX = "monitoring_"

    prometheus: list[str] = declare([], to_words)
    kubernetes: Any = declare("", as_given)
    rules_promtool: str = declare("promtool", to_text)


@dataclass(frozen=True, repr=False)
class AssessmentSettings(PlaceSettings):
    """Without an address, `rules_url` and `rules_ca_cert` reach the host's own Prometheus."""

    kubernetes_ignore: list[str] = declare([], to_words)
    alertmanager: list[str] = declare([], to_words)
    username: str = declare("", to_text)
    password: str = declare("", to_text)
    ca_cert: str = declare("", to_text)
    rules_url: str = declare("http://127.0.0.1:9090", to_text)
    rules_ca_cert: str = declare("", to_text)
    assess_skip: list[str] = declare([], to_words)
    assess_fail_on: str = declare(NEVER, one_of(*SCALE.fail_on_choices))
    assess_directory: str = declare(".", to_text)
