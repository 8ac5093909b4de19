# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keep the record of the findings that operators have accepted.

The record amends the baseline. The baseline's own file stays as it is, because a new time of the baseline would make
every modified program legitimate.
"""

from __future__ import annotations

import os
import re
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple, Optional

from ...base.disk.files import write_json
from ...base.errors import ConfigError, DetectionError
from ...base.untrusted import DataError, check_types
from ..rules import can_accept
from . import records

FORMAT = 1
NAME = "accepted.json"

_ITEM_FIELDS = 7
_KEEP_SUPERSEDED_SECONDS = 90 * 86400
"""A daily deployment accepts the same file each day, and each scan reads the whole record."""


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


def check_rule(finding_id: str, rule: str) -> None:
    """Raise DetectionError unless a finding of this rule can be accepted."""
    if not can_accept(rule):
        raise DetectionError(
            f"Cannot accept {finding_id}: {rule} is reported regardless of the baseline. Nothing was changed. Remove "
            "the cause, or add an entry to host_detection_allow."
        )


def load(directory: str) -> list[Acceptance]:
    """Return the record in a state directory, oldest first. Raises FileError."""
    return records.load(os.path.join(directory, NAME), FORMAT, "accepted", _parse)


def _parse(row: Mapping[str, Any]) -> Acceptance:
    acceptance = Acceptance._make(row[name] for name in Acceptance._fields)
    for value, schema in zip(acceptance, (str, str, str, str, str, float, float, dict, [str])):
        check_types(value, schema)
    if any(item is not None and len(item) != _ITEM_FIELDS for item in acceptance.items.values()):
        raise DataError("it has an invalid item")
    return acceptance


def add(directory: str, new: Sequence[Acceptance]) -> None:
    """Extend the record. The caller holds the lock of the scan. Raises FileError."""
    record = [*load(directory), *new]
    newest = {path: one for one in record for path in one.items}
    superseded = {id(one) for one in record if one.items and all(newest[path] is not one for path in one.items)}
    cutoff = record[-1].time - _KEEP_SUPERSEDED_SECONDS
    rows = [one._asdict() for one in record if id(one) not in superseded or one.time > cutoff]
    write_json(os.path.join(directory, NAME), {"format": FORMAT, "accepted": rows})
