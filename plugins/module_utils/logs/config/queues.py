# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Choose the flush interval and the retry options, so that the backlog of one backend cannot stop the other outputs.

Sources: the Fluent Bit 5.1.1 source code, and tests with that version. All outputs share three resources:

- **Mapped chunks,** by default 128. At that limit, every output stops and dead letters are lost, so MAX_MAPPED_CHUNKS
  raises it. A chunk is mapped while its request is open, so CONNECTIONS limits those requests. If `mem_buf_limit` is
  set, a chunk that waits for a retry is not mapped (Fluent Bit's issue 11370).
- **MAX_WAITING_CHUNKS.** Beyond that number, Fluent Bit sends nothing to any output. Each flush creates one chunk per
  tag. So each input has one tag for all its files, and flush_seconds() returns a longer interval for a longer outage.
- **CPU time.** Each chunk has its own retry timer, and the loki output encodes the chunk before it connects. So
  get_backoff_cap() returns a longer pause for a larger backlog.

The functions take the options of fluent_bit.build_sections().
"""

from __future__ import annotations

import math
import re
from collections.abc import Mapping
from typing import Any, Union

MAX_WAITING_CHUNKS = 16384
"""FLB_CONFIG_DEFAULT_TASK_MAP_SIZE_LIMIT in Fluent Bit's source."""
MAX_MAPPED_CHUNKS = MAX_WAITING_CHUNKS + 1024
"""Never reached. The kernel can reclaim the memory of a mapped chunk."""
CHUNK_BYTES = 2_000_000
"""Size at which Fluent Bit closes a chunk and starts the next one."""
CHUNK_OVERHEAD_BYTES = 36 * 1024
"""A chunk file starts with 4 KiB and grows by 32 KiB. The unused space counts toward the limit of a queue."""
MAX_FLUSH = 4
"""Maximum flush interval in seconds. A line must reach the other backend within five seconds."""
RETRY_MARGIN = 1.25
"""A chunk is retried for this multiple of outage_seconds. The pauses are random, and the catch-up takes time."""
RETRY_BYTES_PER_SECOND = 25_000_000
"""Encoding this many bytes for Loki takes about half of a core."""
CHUNK_VISITS_PER_SECOND = 1_000_000
"""With each retry, Fluent Bit's main thread visits every waiting chunk. This many visits take about half of a core."""

CONNECTIONS = {"workers": 1, "net.max_worker_connections": 4, "net.io_timeout": "60s"}
"""By default, a backend that hangs gets one more request with each flush, and none of them times out.
With 16 connections, a catch-up overloaded Loki, which stored lines of requests that it reported as failed."""


def flush_seconds(options: Mapping[str, Any]) -> int:
    """Return the shortest flush interval (up to MAX_FLUSH) that keeps the outage backlog below MAX_WAITING_CHUNKS."""
    for seconds in range(1, MAX_FLUSH):
        if estimate_backlog_chunks(options, seconds) * RETRY_MARGIN < MAX_WAITING_CHUNKS:
            return seconds
    return MAX_FLUSH


def estimate_backlog_chunks(options: Mapping[str, Any], flush: int) -> int:
    """Return the number of waiting chunks after an outage of outage_seconds."""
    outage = float(options.get("outage_seconds") or 0)
    volume = float(options.get("bytes_per_second") or 0) / CHUNK_BYTES
    return math.ceil(outage * (len(options["inputs"]) / flush + volume))


def estimate_backlog_bytes(options: Mapping[str, Any]) -> int:
    """Return the size of a queue after an outage of outage_seconds, including the catch-up."""
    chunks = estimate_backlog_chunks(options, flush_seconds(options))
    return math.ceil(RETRY_MARGIN * _get_volume(options)) + chunks * CHUNK_OVERHEAD_BYTES


def _get_volume(options: Mapping[str, Any]) -> float:
    return float(options.get("outage_seconds") or 0) * float(options.get("bytes_per_second") or 0)


def get_backoff_cap(options: Mapping[str, Any]) -> int:
    """Return the longest pause before a retry, in seconds. The limit doubles with each retry until it is this long."""
    chunks = estimate_backlog_chunks(options, flush_seconds(options))
    # The average pause is half of the limit.
    return max(
        10, math.ceil(2 * max(_get_volume(options) / RETRY_BYTES_PER_SECOND, chunks**2 / CHUNK_VISITS_PER_SECOND))
    )


def get_retry_limit(options: Mapping[str, Any]) -> Union[int, str]:
    """Return the number of retries before a chunk moves to the dead-letter queue. Without one, retries never end."""
    if not options.get("dead_letter_max_bytes") or not options.get("outage_seconds"):
        return "no_limits"
    cap = get_backoff_cap(options)
    # The first retries follow each other sooner.
    return cap.bit_length() + math.ceil(RETRY_MARGIN * float(options["outage_seconds"]) / (cap / 2))


def parse_size(value: object) -> int | None:
    """Return the bytes in a size such as 500M or 1.5 GB, or None if it is invalid. Fluent Bit's units are decimal."""
    match = re.fullmatch(r"(\d+(?:\.\d+)?) *([KMG]?)B?", str(value).upper())
    return int(float(match[1]) * 1000 ** ["", "K", "M", "G"].index(match[2])) if match else None
