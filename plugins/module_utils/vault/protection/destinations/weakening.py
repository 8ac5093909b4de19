# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the protections that the stores would lose in a run: the object lock, the encryption and the retention."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from ....base.durations import parse_duration
from ...backup.retention import Retention
from ...stores.spec import StoreSpec

_LOCK_STRENGTHS = {"GOVERNANCE": 1, "COMPLIANCE": 2}
_PERIOD_DAYS = {"hourly": 1 / 24, "daily": 1, "weekly": 7, "monthly": 30}


def list_weakenings(before: Sequence[StoreSpec], after: Sequence[StoreSpec]) -> list[str]:
    """Return a line for each store that gets weaker, or whose replacement is weaker. Raises ConfigError.

    A store in `before` without the option retention has an unknown one. An empty retention keeps everything.
    """
    known = {store.identity for store in before}
    new = [store for store in after if store.identity not in known]
    lines = []
    for earlier in before:
        same = [store for store in after if store.identity == earlier.identity]
        successors = same or [store for store in new if store.label == earlier.label] or new[:1]
        for later in successors:
            subject = later.label if same else f"{_name(later)}, which replaces {_name(earlier)}"
            if losses := ", and ".join(_iter_losses(earlier, later)):
                lines.append(f"WEAKEN {subject}: {losses}")
    return lines


def _name(store: StoreSpec) -> str:
    return f"{store.label} at {store['endpoint_url']}" if store.get("endpoint_url") else store.label


def _iter_losses(earlier: StoreSpec, later: StoreSpec) -> Iterator[str]:
    if _has_weaker_lock(earlier, later):
        yield f"the object lock goes from {_describe_lock(earlier)} to {_describe_lock(later)}"
    if earlier.get("age_recipients") and not later.get("age_recipients"):
        yield "new snapshots are not encrypted with age"
    # Under another name of its server, this may be the same bucket with the same snapshots.
    if earlier.label != later.label:
        return
    was_encrypted = earlier.get("server_side_encryption", "none") != "none"
    if was_encrypted and later.get("server_side_encryption") == "none":
        yield "new snapshots have no server-side encryption"
    if "retention" in earlier and later.get("retention") and _deletes_more(earlier, later):
        yield f"the retention goes from {_describe_retention(earlier)} to {_describe_retention(later)}"


def _get_lock(store: StoreSpec) -> tuple[int, float]:
    """Return the strength of the mode, and the days."""
    days = parse_duration(store.get("object_lock_days") or 0, "d")
    return _LOCK_STRENGTHS.get(store.get("object_lock_mode", ""), 0), days


def _has_weaker_lock(earlier: StoreSpec, later: StoreSpec) -> bool:
    return any(new < old for old, new in zip(_get_lock(earlier), _get_lock(later)))


def _describe_lock(store: StoreSpec) -> str:
    mode = store.get("object_lock_mode")
    return f"{mode} for {_get_lock(store)[1]:g} days" if mode else "none"


def _describe_retention(store: StoreSpec) -> str:
    rules = sorted((store["retention"] or {}).items())
    return " ".join(f"{name}={value}" for name, value in rules) or "unlimited"


def _deletes_more(earlier: StoreSpec, later: StoreSpec) -> bool:
    if not earlier["retention"]:
        return True
    old, new = Retention.from_options(earlier["retention"]), Retention.from_options(later["retention"])
    if new.max_age_days < old.max_age_days or new.min_count < old.min_count:
        return True
    if old.keep_key_generations and not new.keep_key_generations:
        return True
    for period, days in _PERIOD_DAYS.items():
        is_covered_by_age = getattr(old, period) * days <= new.max_age_days
        if getattr(new, period) < getattr(old, period) and not is_covered_by_age:
            return True
    return False
