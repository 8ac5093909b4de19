# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Rate policies by their text. This only orders the list."""

from __future__ import annotations

import re
from collections.abc import Iterable

from .history import History

ORDINARY, ADMINISTRATOR, ROOT = 1, 2, 3
_POLICIES = "sys/policies/acl/"
_ADMINISTERS = re.compile(
    r""""sudo"|"(\*|(sys|auth|identity)/(\*|\+|polic|auth|mounts|token/create|.+/(role|users)/))"""
)


class Power:
    """The ratings of the newest state's policies."""

    def __init__(self, history: History) -> None:
        self._ratings = {"root": ROOT}
        for path, (_place, fields) in history.current.items():
            if path.startswith(_POLICIES):
                administers = _ADMINISTERS.search(str(fields.get("Raw")))
                self._ratings[path.removeprefix(_POLICIES)] = ADMINISTRATOR if administers else ORDINARY

    def rate(self, policies: Iterable[str]) -> int:
        """Return the highest rating, or 0."""
        return max((self._ratings.get(policy, 0) for policy in policies), default=0)
