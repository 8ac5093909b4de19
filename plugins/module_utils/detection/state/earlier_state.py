# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read memory.json, the state of earlier releases, and merge it into today's state. Both are JSON values here."""

from __future__ import annotations

import hashlib
import json
from collections.abc import Mapping
from typing import Any

NAME, ROOT_KEY = "memory.json", "memory"

RENAMED_RULES = {
    "heartbeat.silent": "heartbeat.missing",
    "memory.damaged": "state.damaged",
    "memory.full": "state.full",
    "scan.blind": "scan.blind_spot",
}
"""Today's name of each rule that a stored finding can still have."""

_FIELDS = {
    "episode": "episode_id",
    "last_told": "last_reported",
    "reminders": "reminder_count",
    "quiet": "is_one_shot",
}
_SCANNERS = {"memory": "scan_state", "standing": "files_without_baseline", "blind": "blind_spots"}
_REPORT_KEYS = {"blind": "blind_spots", "looked": "checked_at", "silent": "failure_seconds"}


def convert(memory: Mapping[str, Any]) -> dict[str, Any]:
    """Return the content of memory.json in the layout of state.json.

    Events and findings keep their rules, fingerprints and IDs, because receivers know them by these.
    """
    episodes = {
        fingerprint: {
            **{_FIELDS.get(name, name): value for name, value in row.items()},
            "scanner": ":".join(_SCANNERS.get(part, part) for part in row["scanner"].split(":")),
        }
        for fingerprint, row in memory["known"].items()
    }
    last_run = {_REPORT_KEYS.get(name, name): value for name, value in memory["last_run"].items()}
    notes = {"merged": hashlib.sha256(json.dumps(memory).encode()).hexdigest()}
    return {**memory, "notes": notes, "episodes": episodes, "last_run": last_run}


def merge_spools(earlier: dict[str, Any], later: dict[str, Any]) -> dict[str, Any]:
    """Return one spool, see notify.spool.Spool.

    The later sequence numbers move behind the earlier ones, so that an earlier "resolved" closes no later alert.
    """
    if not earlier or not later:
        return earlier or later
    offset = earlier["seq"]
    destinations = dict(earlier["destinations"])
    for name, state in later["destinations"].items():
        moved = {fingerprint: seq + offset for fingerprint, seq in state["open"].items()}
        destinations[name] = {**state, "open": {**destinations.get(name, {}).get("open", {}), **moved}}
    return {
        **later,
        "queue": [*earlier["queue"], *({**entry, "seq": entry["seq"] + offset} for entry in later["queue"])],
        "seq": offset + later["seq"],
        "dropped": earlier["dropped"] + later["dropped"],
        "seen": [*earlier["seen"], *later["seen"]],
        "destinations": destinations,
    }
