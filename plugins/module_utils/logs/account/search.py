# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The backend's side of an account: compare the counts, and read the lines only where they differ.

A duplicate in the backend can therefore hide a missing line of the same interval.
"""

from __future__ import annotations

import time
from collections.abc import Mapping
from typing import IO, Any

from ...base.errors import LogsError
from ...base.untrusted import DataError
from ..backends.search import Backend, validate_backend
from .keys import write_keys
from .period import SECOND, Period
from .stored import Senders, Stored
from .stored_in_index import StoredInIndex
from .stored_in_loki import StoredInLoki

Json = dict[str, Any]

_DAY = 86_400 * SECOND
"""Neither Loki nor our index policies keep lines for a shorter time."""


def search_backend(backend: Backend, request: Mapping[str, Any], keys: IO[bytes]) -> Json:
    """Write the keys of the backend's lines in the intervals whose counts differ. Raises LogsError and OSError.

    Args:
        request: the ``period``; the ``counts`` and the ``senders`` of `HostAccount.count`; the output's ``host_label``;
            and the backend's ``retention`` in seconds, or 0.

    Returns:
        The ``spans`` of those intervals. A line before ``expired_before`` is no loss, if ``knows_retention``, or else
        may be none.
    """
    validate_backend(backend)
    senders = Senders(**request["senders"])
    stored = (
        StoredInLoki(backend, senders, request["host_label"])
        if backend.type == "loki"
        else StoredInIndex(backend, senders)
    )
    try:
        return compare_counts(stored, Period(*request["period"]), dict(request["counts"]), request["retention"], keys)
    except (AttributeError, DataError, LookupError, OverflowError, TypeError, ValueError, RecursionError) as error:
        raise LogsError(f"{backend.name} does not respond like {backend.type}. Check the url option.") from error


def compare_counts(stored: Stored, period: Period, local: Mapping[int, int], retention: float, keys: IO[bytes]) -> Json:
    """See `search_backend`."""
    counts = stored.count(period) if local else {}
    if counts is None:
        different = to_read = list(local)
    else:
        # If the oldest interval is cut short, its count can have lines from before the period.
        cut_short = [interval for interval in local if _is_cut_short(period, interval)]
        different = [interval for interval in local if counts.get(interval) != local[interval] or interval in cut_short]
        to_read = [interval for interval in different if counts.get(interval)]
    for span in period.join_spans(to_read):
        write_keys(keys, stored.read_keys(span))
    spans = period.join_spans(different)
    return {
        "spans": spans,
        "expired_before": _find_expiry(stored, spans[0][0], retention) if spans else 0,
        "knows_retention": bool(retention),
    }


def _is_cut_short(period: Period, interval: int) -> bool:
    start, end = period.get_span(interval)
    return end - start < period.step


def _find_expiry(stored: Stored, first_difference: int, retention: float) -> int:
    """Without a known retention, a backend that has no older line of any host may have expired the earlier ones."""
    now = int(time.time()) * SECOND
    if retention:
        return now - round(retention * SECOND)
    yesterday = now - _DAY
    if first_difference >= yesterday:
        return 0
    # A backend that has only younger lines has lost its data.
    oldest = stored.find_oldest((first_difference - _DAY, yesterday + 3600 * SECOND))
    return min(oldest, yesterday) if oldest else 0
