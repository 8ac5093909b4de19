# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the lines of log files and backends in constant memory.

Sources: the HTTP API documentation of Loki (query_range), OpenSearch and Elasticsearch (scroll).
"""

from __future__ import annotations

import bz2
import glob
import gzip
import lzma
import os
import re
import zlib
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from fnmatch import fnmatchcase
from functools import reduce
from typing import IO, Any, NamedTuple, Union
from urllib.parse import quote, urlencode

from ..base.errors import LogsError, ResponseTooLargeError
from ..base.input_files import open_input
from ..base.untrusted import DataError, check_types
from ..logs.backends import Backend, call_api, validate_backend
from ..logs.search_queries import MESSAGE_FIELDS
from .entries import Entry, clean_text, get_object

AUDIT_FILE = "audit_file"
FILE_TYPES = (AUDIT_FILE, "file")
TYPES = (*FILE_TYPES, "loki", "opensearch", "elasticsearch")
MAX_SOURCES = 32
MAX_LINE = 4 * 2**20
PAGE = 2000
"""Lines per request. A page that exceeds the size limit of a response is requested again in smaller parts."""
DAY = 86_400

Record = Union[str, Mapping[str, Any]]
Report = Callable[[str], None]

_DECOMPRESSORS: Mapping[bytes, Callable[[IO[bytes]], Any]] = {
    b"\x1f\x8b": lambda file: gzip.GzipFile(fileobj=file),
    b"BZh": bz2.BZ2File,
    b"\xfd7zXZ": lzma.LZMAFile,
}
_UNSUPPORTED = (b"\x28\xb5\x2f\xfd", b"\x04\x22\x4d\x18", b"PK\x03\x04")
"""The magic numbers of Zstandard, LZ4 and ZIP."""
_PARSED_FIELDS = (
    *(f"request.{name}" for name in ("id", "client_token", "data.token", "data.secret_id")),
    *("response.auth.client_token", "response.data.secret_id"),
)
"""Fields to search if the shipper has parsed the entries."""
_PATH = re.compile(rb'"path":"(?!hmac-)([^"]{1,200})')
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
            yield from _read_files(self.backend.url, report)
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
                elif not backend.url.startswith(("/", "~")):
                    raise LogsError(
                        f"The url of the source {backend.name} must be an absolute path. Nothing was changed."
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


def _read_files(pattern: str, report: Report) -> Iterator[str]:
    pattern = os.path.expanduser(pattern)
    pattern = os.path.join(glob.escape(pattern), "**") if os.path.isdir(pattern) else pattern
    files = sorted(path for path in glob.glob(pattern, recursive=True) if not os.path.isdir(path))
    if not files:
        report(f"No file matches {pattern}. The files must be on the host that runs the review.")
    for path in files:
        try:
            with os.fdopen(open_input(path), "rb") as file:
                start = file.read(8)
                file.seek(0)
                if start.startswith(_UNSUPPORTED):
                    report(f"Cannot read {path}: only gzip, bzip2 and xz are supported. Decompress the file.")
                    continue
                reader = next((one(file) for magic, one in _DECOMPRESSORS.items() if start.startswith(magic)), file)
                while line := reader.readline(MAX_LINE):
                    if len(line) < MAX_LINE:
                        yield line.decode(errors="replace")
                    elif paths := _skip_line(line, reader):
                        report(f"A CHANGE MAY BE HIDDEN in a line of more than 4 MiB in {path}. It names {paths}.")
        except (OSError, EOFError, zlib.error, lzma.LZMAError) as error:
            report(f"Cannot read {path} to its end: {getattr(error, 'strerror', None) or error}.")


def _skip_line(part: bytes, file: IO[bytes]) -> str:
    """Read the rest of a long line, and return the request paths in it. A client can pad its request to any size."""
    paths: set[str] = set()
    while part:
        paths.update(clean_text(path.decode(errors="replace")) for path in _PATH.findall(part)[: 5 - len(paths)])
        part = b"" if part.endswith(b"\n") else file.readline(MAX_LINE)
    return ", ".join(sorted(paths))


def _read_loki(backend: Backend, start: float, end: float, _report: Report, words: Sequence[str]) -> Iterator[str]:
    selector = backend.query or '{job="fluent-bit"}'
    query = f"{selector} |~ `{'|'.join(words)}`" if words else f"{selector} |= `operation`"
    position, last, limit = int(start * 1e9), int(end * 1e9), PAGE
    seen: set[str] = set()
    while position < last:
        # Loki limits the time range of a query.
        stop = min(last, position + DAY * 10**9)
        parameters = {"query": query, "start": position, "end": stop, "direction": "forward", "limit": limit}
        try:
            response = call_api(backend, "GET", f"/loki/api/v1/query_range?{urlencode(parameters)}")
        except ResponseTooLargeError:
            if not (limit := limit // 4):
                raise
            continue
        check_types(response, _STREAMS)
        rows = [(int(row[0]), str(row[1])) for stream in response["data"]["result"] for row in stream["values"]]
        yield from (line for stamp, line in rows if stamp != position or line not in seen)
        newest = max((stamp for stamp, _line in rows), default=stop)
        if len(rows) < limit:
            position, seen = stop, set()
        elif newest > position:
            # More lines can have the last timestamp of a page, so the next page starts with that timestamp.
            position, seen, limit = newest, {line for stamp, line in rows if stamp == newest}, min(PAGE, 2 * limit)
        else:
            raise LogsError(f"{backend.name} has more than {limit} lines with one timestamp. The rest was not read.")


def _read_search(backend: Backend, start: float, end: float, report: Report, words: Sequence[str]) -> Iterator[Record]:
    fields = [*MESSAGE_FIELDS, *_PARSED_FIELDS]
    text = {"multi_match": {"query": " ".join(words) or "operation", "fields": fields, "lenient": True}}
    alternatives = [text, *([] if words else [{"exists": {"field": "request.id"}}])]
    times = {"range": {"@timestamp": {"gte": int(start * 1000), "lte": int(end * 1000), "format": "epoch_millis"}}}
    query = {"bool": {"filter": [times, {"bool": {"should": alternatives}}]}}
    path = f"/{quote(backend.query or '_all', safe='*,-_')}/_search?scroll=5m"
    page, scroll = call_api(backend, "POST", path, {"size": PAGE // 2, "sort": ["_doc"], "query": query}), None
    try:
        while True:
            check_types(page, _HITS)
            scroll, shards, hits = page.get("_scroll_id"), page.get("_shards") or {}, page["hits"]["hits"]
            if page.get("timed_out") or shards.get("successful") != shards.get("total"):
                report(f"{backend.name} searched only some shards. Check the health of its cluster.")
            if not hits:
                return
            yield from (hit["_source"] for hit in hits)
            page = call_api(backend, "POST", "/_search/scroll", {"scroll": "5m", "scroll_id": scroll})
    finally:
        with suppress(LogsError):
            if scroll:
                call_api(backend, "DELETE", "/_search/scroll", {"scroll_id": scroll})
