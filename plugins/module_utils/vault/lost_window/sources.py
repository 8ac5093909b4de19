# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the lines of log files and backends in constant memory."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from fnmatch import fnmatchcase
from functools import reduce
from typing import Any, NamedTuple
from urllib.parse import unquote

from ...base.errors import LogsError
from ...base.untrusted import DataError
from ...logs.backends import export
from ...logs.backends.search import Backend, format_index_path, validate_backend
from ...logs.backends.search_queries import MESSAGE_FIELDS
from .entries import Entry, Record, get_object
from .log_files import Report, read_files

AUDIT_FILE = "audit_file"
FILE_TYPES = (AUDIT_FILE, "file")
TYPES = (*FILE_TYPES, "loki", "opensearch", "elasticsearch")
MAX_SOURCES = 32
DAY = 86_400

_PARSED_FIELDS = (
    *(f"request.{name}" for name in ("id", "client_token", "data.token", "data.secret_id")),
    *("response.auth.client_token", "response.data.secret_id"),
)
"""Fields to search if the shipper has parsed the entries."""


class Source(NamedTuple):
    """A set of files or a backend. `match` has a glob pattern, or a list, for fields of the shipper's records."""

    backend: Backend
    match: Mapping[str, Any]

    @property
    def is_file(self) -> bool:
        """Whether the source is a set of files, which cannot be searched."""
        return self.backend.type in FILE_TYPES

    def accepts(self, entry: Entry) -> bool:
        """Return whether the entry matches the patterns."""
        for name, given in self.match.items():
            *parents, last = name.split(".")
            value = entry.envelope.get(name, reduce(get_object, parents, entry.envelope).get(last))
            patterns = given if isinstance(given, list) else [given]
            if not any(fnmatchcase(str(value), str(pattern)) for pattern in patterns):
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
    selector = backend.query or export.LOKI_SELECTOR
    query = f"{selector} |~ `{'|'.join(words)}`" if words else f"{selector} |= `operation`"
    return (line for _time, line in export.read_loki(backend, query, int(start * 1e9), int(end * 1e9)))


def _read_search(backend: Backend, start: float, end: float, report: Report, words: Sequence[str]) -> Iterator[Record]:
    fields = [*MESSAGE_FIELDS, *_PARSED_FIELDS]
    text = {"multi_match": {"query": " ".join(words) or "operation", "fields": fields, "lenient": True}}
    alternatives = [text, *([] if words else [{"exists": {"field": "request.id"}}])]
    times = {"range": {"@timestamp": {"gte": int(start * 1000), "lte": int(end * 1000), "format": "epoch_millis"}}}
    query = {"bool": {"filter": [times, {"bool": {"should": alternatives}}]}}
    body = {"size": export.PAGE // 2, "query": query}
    return export.read_documents(backend, format_index_path(backend), body, report, report)
