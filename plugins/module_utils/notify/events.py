# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Events for alert receivers."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

SEVERITIES = ("info", "low", "medium", "high", "critical")
"""Severity levels in ascending order."""

Event = Mapping[str, Any]
"""One line of alerts.log: id, time, state, host, fingerprint, rule, severity, subject, summary, evidence and more."""

RULES_OF_ANY_USER = ("process.", "listener.", "scan.")
"""Prefixes of the rules whose events a user may be able to cause in the name of root."""


def get_reported_rule(event: Event) -> str:
    """Return the rule of an event. For a flood, return the rule whose findings it counts."""
    return str(event["subject"] if event["rule"] == "state.flood" else event["rule"])
