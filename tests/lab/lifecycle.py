# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide what one run of S3's lifecycle rules does to an object. This simulation imports no product code.

Sources: the S3 User Guide, "Lifecycle configuration elements", "Expiring objects" and "Transitioning objects".
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from typing import Any

Rule = Mapping[str, Any]
"""A rule as boto3 returns it."""

MIN_TRANSITION_BYTES = 128 * 1024
_CLASSES = ("STANDARD", "STANDARD_IA", "INTELLIGENT_TIERING", "ONEZONE_IA", "GLACIER_IR", "GLACIER", "DEEP_ARCHIVE")
"""An object moves only to a later class."""


@dataclass(frozen=True)
class Version:
    """A version or a delete marker. The marker that a rule adds has no ID yet."""

    id: str
    modified: datetime
    size: int = 0
    is_marker: bool = False
    storage_class: str = "STANDARD"
    is_locked: bool = False
    tags: Mapping[str, str] = field(default_factory=dict)


def apply_rules(
    rules: Sequence[Rule], key: str, versions: Sequence[Version], at: datetime, *, is_versioned: bool = True
) -> list[Version]:
    """Return the versions of a key, oldest first like `versions`, after the rules have run once at that time."""
    rules = [rule for rule in rules if rule["Status"] == "Enabled"]
    *earlier, current = versions
    remaining = []
    for index, version in enumerate(earlier):
        # The days of an earlier version count from the creation of its successor.
        since, newer = versions[index + 1].modified, len(earlier) - index - 1
        expirations = _iter_due(rules, "NoncurrentVersionExpiration", key, version, since, at, newer)
        if version.is_locked or not any(expirations):
            transitions = _iter_due(rules, "NoncurrentVersionTransitions", key, version, since, at, newer)
            remaining.append(_move(version, transitions))
    has_expired = any(_iter_due(rules, "Expiration", key, current, current.modified, at))
    if current.is_marker:
        is_removed = has_expired or any(
            rule.get("Expiration", {}).get("ExpiredObjectDeleteMarker") and _selects(rule, key, current)
            for rule in rules
        )
        return [] if is_removed and not remaining else [*remaining, current]
    if has_expired and not is_versioned:
        return []
    # A transition comes before a delete marker. A lock prevents neither.
    remaining.append(_move(current, _iter_due(rules, "Transitions", key, current, current.modified, at)))
    return [*remaining, Version("", at, is_marker=True)] if has_expired else remaining


def _iter_due(
    rules: Sequence[Rule], kind: str, key: str, version: Version, since: datetime, at: datetime, newer: int = 0
) -> Iterator[Mapping[str, Any]]:
    """Yield the actions of a kind whose time has come. `newer` counts the newer versions that are not current."""
    for rule in rules:
        if kind not in rule or not _selects(rule, key, version):
            continue
        is_transition = kind.endswith("Transitions")
        has_size_filter = any(name.startswith("ObjectSize") for name in _get_filter(rule))
        if is_transition and version.size < MIN_TRANSITION_BYTES and not has_size_filter:
            continue
        for action in rule[kind] if is_transition else [rule[kind]]:
            days = action.get("Days", action.get("NoncurrentDays"))
            due = action.get("Date") if days is None else _next_midnight(since + timedelta(days=days))
            if due and due <= at and newer >= action.get("NewerNoncurrentVersions", 0):
                yield action


def _next_midnight(time: datetime) -> datetime:
    return time.replace(hour=0, minute=0, second=0, microsecond=0) + timedelta(days=1)


def _get_filter(rule: Rule) -> Mapping[str, Any]:
    chosen = rule.get("Filter", {"Prefix": rule.get("Prefix", "")})
    return chosen.get("And", chosen)


def _selects(rule: Rule, key: str, version: Version) -> bool:
    chosen = _get_filter(rule)
    tags = [chosen["Tag"]] if "Tag" in chosen else chosen.get("Tags", [])
    return (
        key.startswith(chosen.get("Prefix", ""))
        and chosen.get("ObjectSizeGreaterThan", -1) < version.size < chosen.get("ObjectSizeLessThan", float("inf"))
        and all(version.tags.get(tag["Key"]) == tag["Value"] for tag in tags)
    )


def _move(version: Version, transitions: Iterator[Mapping[str, Any]]) -> Version:
    if version.is_marker:
        return version
    classes = [version.storage_class, *(transition["StorageClass"] for transition in transitions)]
    return replace(version, storage_class=max(classes, key=_CLASSES.index))
