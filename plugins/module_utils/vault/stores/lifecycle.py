# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The lifecycle rules of a bucket, in one form for all services."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from enum import Enum
from typing import NamedTuple


class Action(Enum):
    """The effect of a rule, as the verb of a message."""

    EXPIRE = "deletes"
    ARCHIVE = "archives"
    EXPIRE_VERSIONS = "deletes the earlier versions of"
    ARCHIVE_VERSIONS = "archives the earlier versions of"
    REMOVE_MARKERS = "removes the delete markers of"


class Rule(NamedTuple):
    """One action of an enabled rule.

    Attributes:
        days: the age at which it acts on an object. The age of an earlier version counts from its deletion.
        prefix, tags, min_bytes, max_bytes: its filter. The limits are inclusive.
        starts_at: the Unix time before which it does nothing.
        is_partial: whether it has a further condition, so that it may act on an object, but need not.
    """

    name: str
    action: Action
    days: float
    prefix: str = ""
    tags: Mapping[str, str] = {}
    min_bytes: float = 0
    max_bytes: float = math.inf
    starts_at: float = 0
    is_partial: bool = False


class Lifecycle(NamedTuple):
    """The settings that decide how long a bucket keeps an object.

    Attributes:
        keeps_versions: whether a deleted object stays as an earlier version.
        leaves_markers: whether a deletion leaves a delete marker, as it also does with suspended versioning.
        lock_days: the days for which the bucket itself locks each new object.
    """

    rules: Sequence[Rule] = ()
    keeps_versions: bool = False
    leaves_markers: bool = False
    lock_days: float = 0
