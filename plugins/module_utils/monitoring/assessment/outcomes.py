# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Name the verdicts, and compare them."""

from __future__ import annotations

import math
from collections.abc import Iterable
from typing import NamedTuple, Optional

PAGED, LATE, NOTIFIED, UNKNOWN, NOBODY = VERDICTS = ("paged", "late", "notified", "unknown", "nobody")
"""From the best to the worst."""
DEPLOY = "Run deploy_monitoring, which installs the collection's rules."
ADD_TARGETS = "Add each node to the targets of Prometheus. If the collection has installed it, run deploy_monitoring."
NOT_SCRAPED, NO_RULE = "it is not scraped", "no rule fires"
UNWATCHED = "no other Prometheus scrapes it, and no dead man's switch gets a heartbeat from it"


class Outcome(NamedTuple):
    """A verdict with its reason. If an alert arrives, `seconds` is an upper bound for the time from the failure.

    Attributes:
        receiver_evidence: sentences on the receiver's past notifications.
        is_receiver_proven: whether the newest evidence is a delivery to this very receiver.
    """

    verdict: str
    reason: str
    fix: str = ""
    alert: Optional[str] = None
    receiver: Optional[str] = None
    seconds: Optional[int] = None
    receiver_evidence: str = ""
    is_receiver_proven: bool = False

    @property
    def rank(self) -> tuple[int, int, bool]:
        """Return a key that is lower for a better outcome."""
        return VERDICTS.index(self.verdict), self.seconds or 0, not self.is_receiver_proven


def choose_best(outcomes: Iterable[Outcome]) -> Outcome:
    """Return the first of the best outcomes."""
    return min(outcomes, key=lambda outcome: outcome.rank)


def format_bound(seconds: float) -> str:
    """Return an upper bound for people. It is rounded up."""
    for unit, name, limit in ((1, "s", 299), (60, "min", 120), (3600, "h", 72)):
        if seconds <= unit * limit:
            return f"{math.ceil(seconds / unit)} {name}"
    return f"{math.ceil(seconds / 86400)} days"
