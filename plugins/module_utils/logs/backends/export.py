# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read all lines that a query selects, page by page.

Sources: the HTTP API documentation of Loki (query_range), OpenSearch and Elasticsearch (scroll).
"""

from __future__ import annotations

import re
import sys
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from itertools import takewhile
from typing import Any
from urllib.parse import urlencode

from ...base.errors import HttpError, LogsError, ResponseTooLargeError
from ...base.untrusted import check_types, sanitize
from ...net import transport
from .search import Backend, call_api, fetch_response, parse_response

PAGE = 2000
"""Lines per request. A page that exceeds a limit of Loki is requested again in smaller parts."""
PAUSES = (0.5, 1.0, 2.0, 4.0)
"""Seconds before each retry of a request to an overloaded backend. The sum fits the time limit of the canary."""
LOKI_SELECTOR = '{job="fluent-bit"}'

_FIRST_PAGE, _PAGE_BYTES = 500, 2**20
"""If a page exceeds the limit of 4 MiB between the parts of Loki, no response may come at all."""
_SAMPLE, _TEXT_LENGTH, _MAX_QUERY = 64, 16, 2000
_PLAIN = re.compile("[^`\ufffd]+")
"""A filter can have any text but its quotation mark, and the character that stands for an invalid byte."""
_SCROLL_PERMISSIONS = (
    "The login needs the cluster permissions indices:data/read/scroll and indices:data/read/scroll/clear."
)
_ONLY_SOURCES = "filter_path=_scroll_id,_shards,timed_out,error,hits.total,hits.hits._source"
_SWITCH_SECONDS = 0.0001
_DAY = 86_400 * 10**9
_STREAMS = {"data": {"result": [{"values": [list]}]}}
_HITS = {"hits": {"hits": list}, "_shards": {"total": int, "successful": int}}
_TOTAL = {"hits": {"total": {"value": int}}}
_SCROLL_ID = re.compile(rb'"_scroll_id"\s*:\s*"([!#-~]*)"')

Report = Callable[[str], None]


def query_loki(backend: Backend, **parameters: object) -> Any:
    """Return the response of query_range. Raises LogsError."""
    return call_api(backend, "GET", f"/loki/api/v1/query_range?{urlencode(parameters)}", pauses=PAUSES)


def read_loki(backend: Backend, query: str, start: int, end: int, page: int = 0) -> Iterator[tuple[int, str]]:
    """Yield the time and the text of each line from `start` until before `end`. Times are in nanoseconds.

    Raises LogsError, and DataError, LookupError, TypeError or ValueError if the server is not Loki.
    """
    position, ceiling = start, page or PAGE
    limit = full = min(ceiling, _FIRST_PAGE)
    seen: set[str] = set()
    while position < end:
        # Loki limits the time range of a query and the bytes that it reads, so a smaller page also has a shorter range.
        stop = min(end, position + _DAY * min(limit, full) // full)
        try:
            response = query_loki(backend, query=query, start=position, end=stop, direction="forward", limit=limit)
        except LogsError as error:
            if limit < 4 or not _may_be_too_large(error):
                raise
            limit //= 2
            ceiling = limit if isinstance(error, HttpError) and error.status == 400 else ceiling
            continue
        check_types(response, _STREAMS)
        rows = [(int(row[0]), str(row[1])) for stream in response["data"]["result"] for row in stream["values"]]
        new = [(stamp, line) for stamp, line in rows if stamp != position or line not in seen]
        if len(rows) >= limit and all(stamp == position for stamp, _line in rows):
            # Loki cannot page within one timestamp, so two filters divide its lines.
            for part in _divide(backend, query, [line for _stamp, line in rows]):
                yield from (row for row in read_loki(backend, part, position, position + 1, page) if row[1] not in seen)
            position, seen = position + 1, set()
        elif new:
            yield from new
            # A short page is not always the last one, and more lines can have the last timestamp of a page.
            position = max(stamp for stamp, _line in rows)
            seen = {line for stamp, line in rows if stamp == position}
            fitting = _PAGE_BYTES * len(rows) // sum(len(line) + 1 for _stamp, line in rows)
            limit = min(ceiling, max(min(2 * limit, fitting), 4))
        else:
            position, seen, limit = stop, set(), min(ceiling, max(limit, min(2 * limit, full)))


def _divide(backend: Backend, query: str, lines: list[str]) -> tuple[str, str]:
    """Return two queries that divide the lines of a query, by a text that about half of some `lines` have."""
    sample = sorted(set(lines))[:: len(lines) // _SAMPLE + 1]
    first = sum(1 for _pair in takewhile(lambda pair: pair[0] == pair[1], zip(sample[0], sample[-1])))
    ends = range(first + 1, first + _TEXT_LENGTH)
    texts = {line[max(0, end - size) : end] for line in sample[:8] for end in ends for size in (1, 2, 4, _TEXT_LENGTH)}
    counts = {text: sum(text in line for line in sample) for text in sorted(texts) if _PLAIN.fullmatch(text)}
    best = min(counts, key=lambda text: abs(2 * counts[text] - len(sample)), default=None)
    if best is None or counts[best] == len(sample) or len(query) > _MAX_QUERY:
        raise LogsError(f"{backend.name} has too many similar lines with one timestamp. The rest was not read.")
    return f"{query} |= `{best}`", f"{query} != `{best}`"


def _may_be_too_large(error: LogsError) -> bool:
    # 400: a limit such as max_entries_limit_per_query. 413 and 500: the size of a response or a gRPC message.
    if isinstance(error, HttpError):
        return error.status in (400, 413, 500)
    cause = error.__cause__
    is_timeout = isinstance(cause, transport.HttpError) and cause.kind == "timeout" and not cause.absent
    return is_timeout or isinstance(error, ResponseTooLargeError)


def is_complete(response: dict[str, Any]) -> bool:
    """Return whether all shards have answered. OpenSearch does not count an unassigned shard as failed."""
    shards = response.get("_shards") or {}
    return not response.get("timed_out") and shards.get("successful") == shards.get("total")


def read_documents(backend: Backend, path: str, body: dict[str, Any], report: Report, note: Report) -> Iterator[Any]:
    """Yield the source of each document that a search at `path` finds.

    Args:
        report: gets the gaps of the search.
        note: gets a refusal to close the scroll. A node allows only 500 open ones, for all of its users.

    Raises LogsError, and DataError, LookupError or TypeError if the server is no search server.
    """
    content = fetch_response(
        backend, "POST", f"{path}/_search?scroll=5m&{_ONLY_SOURCES}", {"sort": ["_doc"], **body}, PAUSES
    )
    scroll, received, total, switch_interval = "", 0, 0, sys.getswitchinterval()
    try:
        # By default, the thread would wait 5 ms at each system call, and send its request only after the caller's work.
        sys.setswitchinterval(_SWITCH_SECONDS)
        with ThreadPoolExecutor(1) as pool:
            while True:
                # The server collects the next page while this one is parsed, and while the caller works on it.
                scroll = match[1].decode() if (match := _SCROLL_ID.search(content)) else scroll
                following = pool.submit(_continue_scroll, backend, scroll) if b'"_source"' in content else None
                page = parse_response(backend, content)
                check_types(page, _HITS)
                total = max(total, sanitize(page, _TOTAL)["hits"]["total"]["value"])
                if not is_complete(page):
                    report(f"{backend.name} searched only some shards. Check the health of its cluster.")
                hits = page["hits"].get("hits") or []
                received += len(hits)
                yield from (hit["_source"] for hit in hits)
                if not hits or not following:
                    break
                content = following.result()
        if received < total:
            report(
                f"{backend.name} has found {total} lines, but returned only {received}. Check its proxy and its log."
            )
    finally:
        sys.setswitchinterval(switch_interval)
        try:
            if scroll:
                call_api(backend, "DELETE", "/_search/scroll", {"scroll_id": scroll})
        except LogsError as error:
            if isinstance(error, HttpError) and error.status == 403:
                note(f"{backend.name} keeps the search open for five minutes. {_SCROLL_PERMISSIONS}")


def _continue_scroll(backend: Backend, scroll: str) -> bytes:
    try:
        return fetch_response(
            backend, "POST", f"/_search/scroll?{_ONLY_SOURCES}", {"scroll": "5m", "scroll_id": scroll}, PAUSES
        )
    except HttpError as error:
        if error.status == 403:
            raise LogsError(f"{error} {_SCROLL_PERMISSIONS}") from error
        raise
