# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keep the result of a passed delivery test in Alertmanager, where the assessment of any operator finds it.

Shared counters cannot show which receiver has accepted a notification. A silence is the only record that Alertmanager
stores for a client, so a receipt is an expired silence that matches no alert. It has the number of failed requests, so
any later failure ends it. It also has the time of the last reload, because a reload can change the receiver.
"""

from __future__ import annotations

import time
from collections.abc import Iterable, Mapping
from typing import Any
from urllib.parse import quote

from ...base.errors import AlertingError
from ...base.times import format_exact_time, parse_exact_time
from ...base.untrusted import DataError, load_json
from ..prometheus.matchers import Labels
from .api import Send
from .counters import Counters, parse_load_time
from .routing import iter_silence_matchers

FORMAT = 1
RETENTION_SECONDS = 5 * 86400
"""Alertmanager's default --data.retention, after which it deletes an expired silence."""


def build_receipt(receiver: str, kind: str, started_at: float, counters: Counters) -> Labels:
    """Return the receipt for one integration type. `started_at` identifies the process of Alertmanager."""
    return {
        "format": str(FORMAT),
        "delivery_test_passed": receiver,
        "integration": kind,
        "started_at": f"{started_at:.3f}",
        "failed_requests": str(counters.select(kind, [receiver]).failed_requests),
        "loaded_at": str(counters.loaded_at),
    }


def store_receipt(send: Send, receipt: Labels) -> None:
    """Create the silence, and expire it. Raises AlertingError."""
    silence = {
        "matchers": [{"name": name, "value": value, "isRegex": False} for name, value in receipt.items()],
        "startsAt": format_exact_time(time.time()),
        "endsAt": format_exact_time(time.time() + 300),
        "createdBy": "custodes.security_dr.test_alert_delivery",
        "comment": "Records a passed delivery test for assess_monitoring. It matches no alert.",
    }
    status, body = send("POST", "/api/v2/silences", silence)
    try:
        path = "/api/v2/silence/" + quote(load_json(body, {"silenceID": str})["silenceID"], safe="")
    except (DataError, KeyError, TypeError):
        raise AlertingError(f"/api/v2/silences returned HTTP {status} without an ID.") from None
    send("DELETE", path)


def find_receipt(silences: Iterable[Mapping[str, Any]], receipt: Labels) -> float:
    """Return the Unix time of the newest test with this receipt, or 0."""
    times = []
    for silence in silences:
        stored = {name: value for name, operator, value in iter_silence_matchers(silence) if operator == "="}
        tested_at = parse_exact_time(silence.get("startsAt"))
        is_same_test = all(stored.get(name) == value for name, value in receipt.items() if name != "loaded_at")
        if is_same_test and _has_same_configuration(stored, tested_at, receipt):
            times.append(tested_at)
    return max(times, default=0)


def _has_same_configuration(stored: Labels, tested_at: float, receipt: Labels) -> bool:
    loaded_at = parse_load_time(receipt["loaded_at"])
    if not loaded_at:
        return False
    if "loaded_at" in stored:
        return parse_load_time(stored["loaded_at"]) == loaded_at
    # Release 1.5 and earlier omit that time if the counters are shared.
    return loaded_at < tested_at
