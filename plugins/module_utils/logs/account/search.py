# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The backend's side of an account: read its lines. A count would do less, because duplicates can hide a loss."""

from __future__ import annotations

import time
from collections.abc import Mapping
from typing import IO, Any

from ...base.errors import LogsError
from ...base.untrusted import DataError
from ..backends.search import Backend, validate_backend
from .keys import write_keys
from .period import DAY, SECOND, Period
from .stored import Senders, Stored
from .stored_in_index import StoredInIndex
from .stored_in_loki import StoredInLoki

Json = dict[str, Any]


def search_backend(backend: Backend, request: Mapping[str, Any], keys: IO[bytes]) -> Json:
    """Write the keys of the backend's lines. Raises LogsError and OSError.

    Args:
        request: the ``period``; the ``senders`` of `HostAccount.count`; the output's ``host_label``; and
            the backend's ``retention`` in seconds, or 0.

    Returns:
        A line before ``expired_before`` is no loss, if ``knows_retention``, or else may be none.
    """
    validate_backend(backend)
    senders = Senders(**request["senders"])
    stored = (
        StoredInLoki(backend, senders, request["host_label"])
        if backend.type == "loki"
        else StoredInIndex(backend, senders)
    )
    try:
        return read_lines(stored, Period(*request["period"]), request["retention"], keys)
    except (AttributeError, DataError, LookupError, OverflowError, TypeError, ValueError, RecursionError) as error:
        raise LogsError(f"{backend.name} does not respond like {backend.type}. Check the url option.") from error


def read_lines(stored: Stored, period: Period, retention: float, keys: IO[bytes]) -> Json:
    """See `search_backend`."""
    write_keys(keys, stored.read_keys(period.spans))
    expired_before = _find_expiry(stored, period.start, retention)
    return {"expired_before": expired_before, "knows_retention": bool(retention), "notes": stored.notes}


def _find_expiry(stored: Stored, start: int, retention: float) -> int:
    """Without a known retention, a backend that has no older line of any host may have expired the earlier ones."""
    now = int(time.time()) * SECOND
    if retention:
        return now - round(retention * SECOND)
    # No backend keeps lines for less than a day, so one with only younger lines has lost its data.
    yesterday = now - DAY
    if start >= yesterday:
        return 0
    # Loki limits the time that one query covers.
    end = yesterday + 3600 * SECOND
    found = (stored.find_oldest((day, min(day + DAY, end))) for day in range(start - DAY, end, DAY))
    return min(next(filter(None, found), 0), yesterday)
