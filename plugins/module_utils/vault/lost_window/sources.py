# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the lines of log files and backends in constant memory.

Sources: the HTTP API documentation of Loki (query_range), OpenSearch and Elasticsearch (scroll).
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from fnmatch import fnmatchcase
from functools import reduce
from typing import Any, NamedTuple
from urllib.parse import quote, unquote, urlencode

from ...base.errors import HttpError, LogsError, ResponseTooLargeError
from ...base.untrusted import DataError, check_types
from ...logs.backends.search import Backend, call_api, validate_backend
from ...logs.backends.search_queries import MESSAGE_FIELDS
from .entries import Entry, Record, get_object
from .log_files import Report, read_files

AUDIT_FILE = "audit_file"
FILE_TYPES = (AUDIT_FILE, "file")
TYPES = (*FILE_TYPES, "loki", "opensearch", "elasticsearch")
MAX_SOURCES = 32
PAGE = 2000
"""Lines per request. A page that exceeds a limit is requested again in smaller parts."""
PAUSES = (0.5, 1.0, 2.0, 4.0)
"""Seconds before each retry of a request to an overloaded backend. The sum fits the time limit of the canary."""
DAY = 86_400

_PARSED_FIELDS = (
    *(f"request.{name}" for name in ("id", "client_token", "data.token", "data.secret_id")),
    *("response.auth.client_token", "response.data.secret_id"),
)
"""Fields to search if the shipper has parsed the entries."""
_STREAMS = {"data": {"result": [{"values": [list]}]}}
_HITS = {"hits": {"hits": [{"_source": dict}]}, "_shards": {"total": int, "successful": int}, "_scroll_id": str}


class Source(NamedTuple):
    """A set of files or a backend. `match` has a glob pattern for fields of the log shipper's records."""

    backend: Backend
    match: Mapping[str, Any]

    @property
    def is_file(self) -> bool:
        """Whether the source is a set of files, which cannot be searched."""
        return self.backend.type in FILE_TYPES

    def accepts(self, entry: Entry) -> bool:
        """Return whether the entry matches the patterns."""
        for name, pattern in self.match.items():
            *parents, last = name.split(".")
            value = entry.envelope.get(name, reduce(get_object, parents, entry.envelope).get(last))
            if not fnmatchcase(str(value), str(pattern)):
                return False
        return True

    def read(self, start: float, end: float, report: Report, words: Sequence[str] = ()) -> Iterator[Record]:
        """Yield the lines that may be audit entries, in any order.

        Args:
            start, end: Unix times. Only a backend uses them.
            report: receives the message about each part that cannot be read.
            words: if set, a backend returns only the lines with one of these hexadecimal words.
        """
        if self.is_file:
            yield from read_files(self.backend.url, report)
            return
        read = _read_loki if self.backend.type == "loki" else _read_search
        try:
            yield from read(self.backend, start, end, report, words)
        except LogsError as error:
            report(str(error))
        except (DataError, LookupError, TypeError, ValueError):
            report(f"{self.backend.name} does not respond like {self.backend.type}. Check the url option.")


def build_sources(options: Sequence[Mapping[str, Any]]) -> list[Source]:
    """Return the sources for the items of an option. Raises LogsError."""
    sources: list[Source] = []
    for item in options:
        values = {name: value for name, value in item.items() if value is not None}
        match = values.pop("match", {})
        source = None
        with suppress(TypeError, ValueError, AttributeError):
            if values.get("type") in TYPES:
                backend = Backend(**values)
                if backend.type not in FILE_TYPES:
                    validate_backend(backend)
                elif url := re.fullmatch(r"(?i)file://(?:localhost)?(/.*)", backend.url):
                    backend = backend._replace(url=unquote(url[1]))
                elif not backend.url.startswith(("/", "~")):
                    raise LogsError(
                        f"The url of the source {backend.name} must be an absolute path or file:///PATH. "
                        "Nothing was changed."
                    )
                source = Source(backend, dict(match))
        if source is None:
            raise LogsError(
                f"Source {len(sources) + 1} is invalid. It needs name, url and type ({', '.join(TYPES)}), and can have "
                f"{', '.join(Backend._fields[3:])} and match."
            )
        sources.append(source)
    names = {one.backend.name for one in sources}
    # Two sources count as two witnesses.
    places = {(one.backend.url.rstrip("/"), one.backend.tenant) for one in sources}
    if min(len(names), len(places), MAX_SOURCES) < len(sources):
        raise LogsError(f"Each source needs its own name and its own url. The maximum is {MAX_SOURCES} sources.")
    return sources


def _read_loki(backend: Backend, start: float, end: float, _report: Report, words: Sequence[str]) -> Iterator[str]:
    selector = backend.query or '{job="fluent-bit"}'
    query = f"{selector} |~ `{'|'.join(words)}`" if words else f"{selector} |= `operation`"
    position, last, limit, ceiling = int(start * 1e9), int(end * 1e9), PAGE, PAGE
    seen: set[str] = set()
    while position < last:
        # Loki limits the time range of a query and the bytes that it reads, so a smaller page also has a shorter range.
        stop = min(last, position + DAY * 10**9 * limit // PAGE)
        parameters = {"query": query, "start": position, "end": stop, "direction": "forward", "limit": limit}
        try:
            response = call_api(backend, "GET", f"/loki/api/v1/query_range?{urlencode(parameters)}", pauses=PAUSES)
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
        yield from (line for stamp, line in rows if stamp != position or line not in seen)
        newest = max((stamp for stamp, _line in rows), default=stop)
        if len(rows) < limit:
            position, seen = stop, set()
        elif newest > position:
            # More lines can have the last timestamp of a page, so the next page starts with that timestamp.
            position, seen = newest, {line for stamp, line in rows if stamp == newest}
        else:
            raise LogsError(f"{backend.name} has more than {limit} lines with one timestamp. The rest was not read.")
        limit = min(ceiling, 2 * limit)


def _read_search(backend: Backend, start: float, end: float, report: Report, words: Sequence[str]) -> Iterator[Record]:
    fields = [*MESSAGE_FIELDS, *_PARSED_FIELDS]
    text = {"multi_match": {"query": " ".join(words) or "operation", "fields": fields, "lenient": True}}
    alternatives = [text, *([] if words else [{"exists": {"field": "request.id"}}])]
    times = {"range": {"@timestamp": {"gte": int(start * 1000), "lte": int(end * 1000), "format": "epoch_millis"}}}
    query = {"bool": {"filter": [times, {"bool": {"should": alternatives}}]}}
    path = f"/{quote(backend.query or '_all', safe='*,-_')}/_search?scroll=5m"
    page, scroll = call_api(backend, "POST", path, {"size": PAGE // 2, "sort": ["_doc"], "query": query}, PAUSES), None
    try:
        while True:
            check_types(page, _HITS)
            scroll, shards, hits = page.get("_scroll_id"), page.get("_shards") or {}, page["hits"]["hits"]
            if page.get("timed_out") or shards.get("successful") != shards.get("total"):
                report(f"{backend.name} searched only some shards. Check the health of its cluster.")
            if not hits:
                return
            yield from (hit["_source"] for hit in hits)
            page = call_api(backend, "POST", "/_search/scroll", {"scroll": "5m", "scroll_id": scroll}, PAUSES)
    finally:
        with suppress(LogsError):
            if scroll:
                call_api(backend, "DELETE", "/_search/scroll", {"scroll_id": scroll})
