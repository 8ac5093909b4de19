# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Alertmanager matchers that distinguish the collection's alerts from the operator's alerts."""

from __future__ import annotations

from ..prometheus.matchers import Labels, matches, parse_matchers
from .names import COMMON_NAMES, COMPONENTS, DISTINCT_NAMES

_TESTS = "DR_DRILL_TEST|DeliveryTest"
"""The collection sends these alerts itself, so they have no declaration."""

# Other rule sets use names such as VaultSealed too, so these count only together with their component label.
COLLECTION_ALERTS = (
    (f'alertname=~"{COMMON_NAMES}"', f'component=~"{COMPONENTS}"'),
    (f'alertname=~"{_TESTS}|{DISTINCT_NAMES}"',),
)
"""Each alert of the collection matches exactly one of these sets of matchers."""
OTHER_ALERTS = (
    (f'alertname=~"{COMMON_NAMES}"', f'component!~"{COMPONENTS}"'),
    (f'alertname!~"{COMMON_NAMES}|{_TESTS}|{DISTINCT_NAMES}"',),
)
"""Each other alert matches exactly one of these."""


def is_ours(labels: Labels) -> bool:
    """Return whether these labels are those of an alert of the collection."""
    return any(matches(parse_matchers(",".join(texts)), labels) for texts in COLLECTION_ALERTS)
