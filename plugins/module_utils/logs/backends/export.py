# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read all lines that a query selects, page by page.

Sources: the HTTP API documentation of Loki (query_range), OpenSearch and Elasticsearch (scroll).
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import suppress
from typing import Any
from urllib.parse import urlencode

from ...base.errors import HttpError, LogsError, ResponseTooLargeError
from ...base.untrusted import check_types
from .search import Backend, call_api

PAGE = 2000
"""Lines per request. A page that exceeds a limit of Loki is requested again in smaller parts."""
PAUSES = (0.5, 1.0, 2.0, 4.0)
"""Seconds before each retry of a request to an overloaded backend. The sum fits the time limit of the canary."""
LOKI_SELECTOR = '{job="fluent-bit"}'

_DAY = 86_400 * 10**9
_STREAMS = {"data": {"result": [{"values": [list]}]}}
_HITS = {"hits": {"hits": [{"_source": dict}]}, "_shards": {"total": int, "successful": int}, "_scroll_id": str}


def query_loki(backend: Backend, **parameters: object) -> Any:
    """Return the response of query_range. Raises LogsError."""
    return call_api(backend, "GET", f"/loki/api/v1/query_range?{urlencode(parameters)}", pauses=PAUSES)


def read_loki(backend: Backend, query: str, start: int, end: int, page: int = 0) -> Iterator[tuple[int, str]]:
    """Yield the time and the text of each line from `start` until before `end`. Times are in nanoseconds.

    Raises LogsError, and DataError, LookupError, TypeError or ValueError if the server is not Loki.
    """
    position = start
    limit = ceiling = page = page or PAGE
    seen: set[str] = set()
    while position < end:
        # Loki limits the time range of a query and the bytes that it reads, so a smaller page also has a shorter range.
        stop = min(end, position + _DAY * limit // page)
        try:
            response = query_loki(backend, query=query, start=position, end=stop, direction="forward", limit=limit)
        except (HttpError, ResponseTooLargeError) as error:
            # 400: a limit such as max_entries_limit_per_query. 413 and 500: the size of a response or a gRPC message.
            status = error.status if isinstance(error, HttpError) else 413
            if status not in (400, 413, 500) or limit < 4:
                raise
            limit //= 2
            ceiling = limit if status == 400 else ceiling
            continue
        check_types(response, _STREAMS)
        rows = [(int(row[0]), str(row[1])) for stream in response["data"]["result"] for row in stream["values"]]
        yield from ((stamp, line) for stamp, line in rows if stamp != position or line not in seen)
        newest = max((stamp for stamp, _line in rows), default=stop)
        if len(rows) < limit:
            position, seen = stop, set()
        elif newest > position:
            # More lines can have the last timestamp of a page, so the next page starts with that timestamp.
            position, seen = newest, {line for stamp, line in rows if stamp == newest}
        else:
            raise LogsError(f"{backend.name} has more than {limit} lines with one timestamp. The rest was not read.")
        limit = min(ceiling, 2 * limit)


def is_complete(response: dict[str, Any]) -> bool:
    """Return whether all shards have answered. OpenSearch does not count an unassigned shard as failed."""
    shards = response.get("_shards") or {}
    return not response.get("timed_out") and shards.get("successful") == shards.get("total")


def read_documents(backend: Backend, path: str, body: dict[str, Any], report: Callable[[str], None]) -> Iterator[Any]:
    """Yield the source of each document that a search at `path` finds. `report` gets the gaps of the search.

    Raises LogsError, and DataError, LookupError or TypeError if the server is no search server.
    """
    page = call_api(backend, "POST", f"{path}/_search?scroll=5m", {"sort": ["_doc"], **body}, PAUSES)
    scroll = None
    try:
        while True:
            check_types(page, _HITS)
            scroll, hits = page.get("_scroll_id"), page["hits"]["hits"]
            if not is_complete(page):
                report(f"{backend.name} searched only some shards. Check the health of its cluster.")
            if not hits:
                return
            yield from (hit["_source"] for hit in hits)
            page = call_api(backend, "POST", "/_search/scroll", {"scroll": "5m", "scroll_id": scroll}, PAUSES)
    finally:
        with suppress(LogsError):
            if scroll:
                call_api(backend, "DELETE", "/_search/scroll", {"scroll_id": scroll})
