# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ask the receiver of a part whether an alert has arrived."""

from __future__ import annotations

from ..base.errors import DrillError
from . import results
from .history.fields import DELIVERED, DELIVERY
from .running_part import RunningPart
from .settings import Json

_WITHOUT_API = (None, "slack", "email", "msteams", "msteamsv2", "telegram", "discord", "mattermost", "webex")


def get_receiver(part: RunningPart) -> Json:
    """Return the options of alert_receiver_info for a part."""
    return part.settings.host_detection_receiver if part.name == "host_detection" else part.settings.receiver


def can_query(part: RunningPart) -> bool:
    """Return whether the receiver can list its alerts."""
    return get_receiver(part).get("type") not in _WITHOUT_API


def search_receiver(part: RunningPart, marker: str, **search: object) -> Json:
    """Return the result of alert_receiver_info. Raises DrillError."""
    return part.run_module("alert_receiver_info", **{**get_receiver(part), "marker": marker, **search})


def has_arrived(part: RunningPart, marker: str) -> bool:
    """Return whether the receiver has an alert with this text now. Raises DrillError if it does not answer."""
    found = search_receiver(part, marker, wait=0)
    if found["problem"]:
        raise DrillError(found["problem"])
    return bool(found["arrived"])


def await_delivery(part: RunningPart, marker: str, since: float, description: str, failure: str, advice: str) -> Json:
    """Return the result of `results.alert_result`. Raises DrillError with `failure` and `advice`."""
    delivery = search_receiver(part, marker, since=since, wait=part.settings.objective(part.name))
    if not delivery["arrived"]:
        raise DrillError(" ".join(filter(None, [failure, delivery["problem"], advice])))
    part.record({"measurements": {DELIVERY: DELIVERED}})
    return results.alert_result(since, delivery, description)
