# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Name a finding by an ID, and keep the record of the findings that operators have accepted.

The record amends the baseline. The baseline's own file stays as it is, because a new time of the baseline would make
every modified program legitimate.
"""

from __future__ import annotations

import hashlib
import json
import os
import re
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple, Optional

from ..base.errors import ConfigError, DetectionError
from ..base.files import damaged_file_error, read_own_json, write_json
from ..base.formats import check_format
from ..base.untrusted import DataError, check_types
from .rules import RULES

FORMAT = 1
NAME = "accepted.json"

_ALWAYS_REPORTED = ("persistence.ld_preload", "persistence.uid0")
_ITEM_FIELDS = 7


class Acceptance(NamedTuple):
    """One accepted finding.

    Attributes:
        by, time: who accepted it, and when, in seconds since the epoch.
        baseline: Baseline.timestamp. The acceptance ends with that baseline.
        items: the argument of Baseline.amend.
        listeners: further values for Baseline.listeners.
    """

    id: str
    fingerprint: str
    rule: str
    subject: str
    by: str
    time: float
    baseline: float
    items: dict[str, Optional[Sequence[Any]]]
    listeners: list[str]


def get_excerpt(finding: Mapping[str, Any]) -> list[str]:
    """Return the lines of a changed file, or the script of a process, from a finding of a report or of the log."""
    evidence = finding.get("evidence") or {}
    origin = [f"{name}: {evidence[name]}" for name in ("script", "application_id") if name in evidence]
    return [*evidence.get("lines", ()), *origin]


def compute_id(finding: Mapping[str, Any]) -> str:
    """Return the ID of a finding of a report or of the log.

    The fingerprint covers the content, the owner and the mode. The ID also covers all text that an operator reads, so
    a compromised host cannot show a harmless text with the ID of another host's change.
    """
    fields = [finding[name] for name in ("fingerprint", "rule", "severity", "subject", "summary")]
    text = json.dumps([fields, get_excerpt(finding)])
    # Without a letter, YAML would read some IDs as numbers.
    return "f" + hashlib.sha256(text.encode()).hexdigest()[:15]


def parse_ids(value: object) -> list[str]:
    """Return the IDs in a list, or in a text with commas or spaces. Raises ConfigError."""
    text = ",".join(map(str, value)) if isinstance(value, list) else str(value)
    words = text.lower().replace(",", " ").split() or [""]
    for word in words:
        if not re.fullmatch(r"f[0-9a-f]{15}", word):
            raise ConfigError(
                f"Cannot accept {word!r:.40}: an ID has 16 characters, such as f3b9d0c4a17e52c8. Nothing was changed. "
                "Copy the ID from assess_hosts, or from: custodes detect"
            )
    return list(dict.fromkeys(words))


def can_accept(rule: str) -> bool:
    """Return whether the rule reports a change or a past event. A process or an outage is in no baseline."""
    if rule not in RULES or rule in _ALWAYS_REPORTED:
        return False
    return bool(RULES[rule].noun) or RULES[rule].is_past_event or rule.startswith(("listener.", "file."))


def check_rule(finding_id: str, rule: str) -> None:
    """Raise DetectionError unless a finding of this rule can be accepted."""
    if not can_accept(rule):
        raise DetectionError(
            f"Cannot accept {finding_id}: {rule} is reported regardless of the baseline. Nothing was changed. Remove "
            "the cause, or add an entry to host_detection_allow."
        )


def load(directory: str) -> list[Acceptance]:
    """Return the record in a state directory, oldest first. Raises FileError."""
    path = os.path.join(directory, NAME)
    try:
        content = read_own_json(path)
    except FileNotFoundError:
        return []
    check_format(content, path, FORMAT)
    try:
        return [_parse(row) for row in content["accepted"]]
    except (DataError, KeyError, TypeError) as error:
        raise damaged_file_error(path, "an entry is invalid") from error


def _parse(row: Mapping[str, Any]) -> Acceptance:
    acceptance = Acceptance._make(row[name] for name in Acceptance._fields)
    for value, schema in zip(acceptance, (str, str, str, str, str, float, float, dict, [str])):
        check_types(value, schema)
    if any(item is not None and len(item) != _ITEM_FIELDS for item in acceptance.items.values()):
        raise DataError("it has an invalid item")
    return acceptance


def add(directory: str, new: Sequence[Acceptance]) -> None:
    """Extend the record. The caller holds the lock of the scan. Raises FileError."""
    rows = [one._asdict() for one in (*load(directory), *new)]
    write_json(os.path.join(directory, NAME), {"format": FORMAT, "accepted": rows})
