# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read all lines that a query selects, page by page.

Sources: the HTTP API documentation of Loki (query_range), OpenSearch and Elasticsearch (scroll).
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from urllib.parse import urlencode

from ...base.errors import HttpError, LogsError, ResponseTooLargeError
from ...base.untrusted import check_types, sanitize
from ...net import transport
from .search import Backend, call_api

PAGE = 2000
"""Lines per request. A page that exceeds a limit of Loki is requested again in smaller parts."""
PAUSES = (0.5, 1.0, 2.0, 4.0)
"""Seconds before each retry of a request to an overloaded backend. The sum fits the time limit of the canary."""
LOKI_SELECTOR = '{job="fluent-bit"}'

_FIRST_PAGE, _PAGE_BYTES = 500, 2**20
"""If a page exceeds the limit of 4 MiB between the parts of Loki, no response may come at all."""
_SCROLL_PERMISSIONS = (
    "The login needs the cluster permissions indices:data/read/scroll and indices:data/read/scroll/clear."
)
_ONLY_SOURCES = "filter_path=_scroll_id,_shards,timed_out,error,hits.total,hits.hits._source"
_DAY = 86_400 * 10**9
_STREAMS = {"data": {"result": [{"values": [list]}]}}
_HITS = {"hits": {"hits": list}, "_shards": {"total": int, "successful": int}, "_scroll_id": str}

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
        yield from new
        if new:
            # A short page is not always the last one, and more lines can have the last timestamp of a page.
            position = max(stamp for stamp, _line in rows)
            seen = {line for stamp, line in rows if stamp == position}
            fitting = _PAGE_BYTES * len(rows) // sum(len(line) + 1 for _stamp, line in rows)
            limit = min(ceiling, max(min(2 * limit, fitting), len(seen) + 4))
        elif len(rows) < limit:
            position, seen, limit = stop, set(), min(ceiling, max(limit, min(2 * limit, full)))
        else:
            raise LogsError(f"{backend.name} has more than {limit} lines with one timestamp. The rest was not read.")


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
    page = call_api(backend, "POST", f"{path}/_search?scroll=5m&{_ONLY_SOURCES}", {"sort": ["_doc"], **body}, PAUSES)
    scroll, received = None, 0
    try:
        total = sanitize(page, {"hits": {"total": {"value": int}}})["hits"]["total"]["value"]
        with ThreadPoolExecutor(1) as pool:
            while True:
                check_types(page, _HITS)
                scroll, hits = page.get("_scroll_id"), page["hits"].get("hits")
                if not is_complete(page):
                    report(f"{backend.name} searched only some shards. Check the health of its cluster.")
                if not hits:
                    break
                # The server collects the next page while the caller works on this one.
                following = pool.submit(_continue_scroll, backend, scroll)
                received += len(hits)
                yield from (hit["_source"] for hit in hits)
                page = following.result()
        if received < total:
            report(
                f"{backend.name} has found {total} lines, but returned only {received}. Check its proxy and its log."
            )
    finally:
        try:
            if scroll:
                call_api(backend, "DELETE", "/_search/scroll", {"scroll_id": scroll})
        except LogsError as error:
            if isinstance(error, HttpError) and error.status == 403:
                note(f"{backend.name} keeps the search open for five minutes. {_SCROLL_PERMISSIONS}")


def _continue_scroll(backend: Backend, scroll: object) -> Any:
    try:
        return call_api(
            backend, "POST", f"/_search/scroll?{_ONLY_SOURCES}", {"scroll": "5m", "scroll_id": scroll}, PAUSES
        )
    except HttpError as error:
        if error.status == 403:
            raise LogsError(f"{error} {_SCROLL_PERMISSIONS}") from error
        raise
