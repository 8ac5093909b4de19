# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the versions of a KV secret that a restore lets expire earlier than in the snapshot.

Vault gives each version that is written or undeleted the shorter delete_version_after of its mount and of its secret.
"""

from __future__ import annotations

import math
import time
from collections.abc import Sequence
from contextlib import suppress

from ...base.durations import parse_duration
from ...base.times import format_utc
from ...report.model import Fix, OpenPoint
from ...vault_api.cli import format_command
from .secrets_compare import ITEM_ERRORS, Difference, has_history_to_return
from .secrets_objects import Cluster, Collection, State
from .secrets_write_back import Outcome
from .versioned_secrets import Secret

_TOLERANCE = 60
"""The clocks of the controller and of the cluster may differ by these seconds."""


def read_limit(cluster: Cluster, mount: Collection) -> float:
    """Return the seconds after which a mount lets a new version expire."""
    with suppress(*ITEM_ERRORS):
        return _get_limit(cluster.read(f"{mount.path}config") or {})
    return math.inf


def predict(difference: Difference, old: Secret, live: Secret, limit: float) -> Difference:
    """Return a difference with the versions that would lose time under a mount's limit. Raises VaultError."""
    if not difference.live_version and limit == math.inf:
        return difference
    before, after = old.describe(), live.describe() if difference.live_version else None
    if before is None:
        return difference
    if after is None or has_history_to_return(before, after):
        numbers = set(before["live"])
    else:
        is_written = before["created"] != after["created"] or after["state"] == "destroyed"
        numbers = {*difference.undelete, *[before["version"]] * is_written}
        limit = min(limit, _get_limit(before["settings"]))
    ends = old.read_expiries() if limit < math.inf else {}
    early = [
        (one, end) for one, end in sorted(ends.items()) if one in numbers and _is_earlier(time.time() + limit, end)
    ]
    detail = "; ".join([difference.detail, *describe(early)])
    return difference._replace(detail=detail, expiries=early)


def check(difference: Difference, live: Secret, outcome: Outcome) -> Outcome:
    """Return the outcome of a restore, with an open point if a version does expire earlier. Raises VaultError."""
    if not (difference.expiries and outcome.version_after):
        return outcome
    wanted = {number: end for number, end in difference.expiries if number in difference.undelete}
    shift = outcome.version_after - (difference.snapshot_version or 0)
    for number, end in difference.expiries:
        if number not in difference.undelete or number == difference.snapshot_version:
            wanted[number + shift] = end
    ends = live.read_expiries()
    early = sorted(number for number, end in wanted.items() if _is_earlier(ends.get(number) or math.inf, end))
    if not early:
        return outcome
    numbers, first = ",".join(map(str, early)), format_utc(min(ends[number] for number in early))
    advice = "Raise delete_version_after of the mount and of the secret, and then renew the versions:"
    fix = Fix(advice, format_command(f"kv undelete -versions={numbers}", live.path))
    text = f"Version {numbers} expires at {first}, which is earlier than in the snapshot."
    if other := outcome.open_point:
        return outcome._replace(open_point=OpenPoint(f"{text} {fix} {other.text}", other.fix))
    return outcome._replace(open_point=OpenPoint(text, fix))


def describe(expiries: Sequence[tuple[int, int]]) -> list[str]:
    """Return the detail for `Difference.expiries`, if it has any."""
    numbers = ", ".join(str(number) for number, _end in expiries)
    return [f"delete_version_after lets version {numbers} expire earlier than in the snapshot"] if numbers else []


def _get_limit(settings: State) -> float:
    with suppress(ValueError):
        return max(parse_duration(settings.get("delete_version_after")), 0) or math.inf
    return math.inf


def _is_earlier(end: float, old: int) -> bool:
    return end + _TOLERANCE < (old or math.inf)
