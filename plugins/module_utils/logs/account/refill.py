# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Send the missing lines from the local copy to one backend, as the replay of the dead letters does.

Nothing is deleted or marked as sent, so a kill loses nothing. The next account finds what is still missing.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import islice
from typing import Any

from ...base.errors import LogsError
from ..dead_letters import chunks
from ..dead_letters.replay import BATCHES_PER_RUN, Send

BATCH_BYTES = 200_000

_SETTINGS = {
    "too old": "Loki refuses old lines. Raise its reject_old_samples_max_age",
    "too far behind|out of order": "Loki refuses lines behind their stream. Raise its max_chunk_age",
    "index.*(read-only|blocked|closed)|cluster_block|index_closed": (
        "The index of these lines accepts no writes. Remove its index.blocks.write, or open it"
    ),
    "status=413": "The backend refuses a request of 200 KB. Raise the limit of its proxy, such as client_max_body_size",
}
"""A pattern for the response of a backend, and the setting that decides it."""
_OF_SOME_LINES = "too old|too far behind|out of order|index.*(read-only|blocked|closed)|mapper_parsing|status=400"

Batch = tuple[bytes, int]


@dataclass
class Refill:
    """The lines that a backend has accepted, and those in requests that it has refused, with the last `problem`."""

    sent: int = 0
    refused: int = 0
    problem: str = ""


def refill(lines: Iterable[tuple[int, dict[str, Any]]], send: Send) -> Refill:
    """Send records with their times. Raises OSError."""
    result = Refill()
    try:
        _send_all(_iter_batches(lines), send, result)
    except LogsError as error:
        result.problem = str(error)
    return result


def _send_all(batches: Iterator[Batch], send: Send, result: Refill) -> None:
    while pending := list(islice(batches, BATCHES_PER_RUN)):
        sent_before = result.sent
        refused, reason = _send_while_accepted(pending, send, result)
        result.refused += sum(count for _records, count in refused)
        if refused:
            result.problem = f"{reason} {_name_setting(reason)}".strip()
        is_unavailable = result.sent == sent_before and not re.search(_OF_SOME_LINES, reason, re.IGNORECASE)
        if is_unavailable:
            return


def _send_while_accepted(batches: Sequence[Batch], send: Send, result: Refill) -> tuple[Sequence[Batch], str]:
    """A backend with a rate limit accepts a part of the batches each time. Return the others, and the reason."""
    while True:
        rejected, reason = send([records for records, _count in batches])
        result.sent += sum(count for index, (_records, count) in enumerate(batches) if index not in rejected)
        has_progress = len(rejected) < len(batches)
        batches = [batches[index] for index in sorted(rejected)]
        if not batches or not has_progress:
            return batches, reason


def _iter_batches(lines: Iterable[tuple[int, dict[str, Any]]]) -> Iterator[Batch]:
    batch, count = bytearray(), 0
    for time, record in lines:
        encoded = chunks.encode(time, record)
        if count and len(batch) + len(encoded) > BATCH_BYTES:
            yield bytes(batch), count
            batch, count = bytearray(), 0
        batch += encoded
        count += 1
    if count:
        yield bytes(batch), count


def _name_setting(reason: str) -> str:
    advice = (text for pattern, text in _SETTINGS.items() if re.search(pattern, reason, re.IGNORECASE))
    return next((f"{text}, and refill again." for text in advice), "")
