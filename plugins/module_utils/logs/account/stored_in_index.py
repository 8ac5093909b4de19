# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Count and read the lines of a host in OpenSearch or Elasticsearch, with any mapping."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from functools import cached_property, lru_cache
from typing import Any, Optional

from ...base.errors import HttpError, LogsError, ResponseTooLargeError
from ...base.times import parse_datetime
from ..backends.export import PAUSES, is_complete, read_documents
from ..backends.search import Backend, call_api, format_index_path
from .keys import TEXT_FIELDS, Key, make_key
from .period import SECOND, Period, Span
from .stored import Senders

Json = dict[str, Any]

_TIME = "@timestamp"
_MILLISECOND = 10**6
_HOST_FIELDS = ("hostname", "HOSTNAME")
_PAGES = (5000, 500, 50)
"""The size of a scroll is fixed, so long lines need a new scroll."""
_EXACT_TIME = re.compile(r"(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)\.(\d{9})Z")


class StoredInIndex:
    """See `stored.Stored`. A missing index has no lines."""

    def __init__(self, backend: Backend, senders: Senders) -> None:
        self._backend, self._senders = backend, senders
        self._path = format_index_path(backend)

    def count(self, period: Period) -> Optional[Mapping[int, int]]:
        """See `stored.Stored`."""
        step = period.step // SECOND
        offset = period.end // SECOND % step
        histogram = {"field": _TIME, "fixed_interval": f"{step}s", "offset": f"+{offset}s", "min_doc_count": 1}
        query = self._select((period.start, period.end), self._host_filters)
        buckets = self._aggregate(query, {"date_histogram": histogram}).get("buckets", ())
        # The lines of another host could make up for the missing ones. In a text field, web also matches web-2.
        has_text_field = any("text" in types for types in self._host_fields.values())
        if buckets and (has_text_field or not self._host_filters):
            return None
        return {period.find_interval(int(one["key"]) * _MILLISECOND): int(one["doc_count"]) for one in buckets}

    def read_keys(self, span: Span) -> Iterator[Key]:
        """Documents without Fluent Bit's time are those of another shipper."""
        fields = True if self._senders.has_parsed else [_TIME, *TEXT_FIELDS]
        for size in _PAGES:
            body = {"size": size, "_source": fields, "query": self._select(span, self._host_filters)}
            try:
                for document in read_documents(self._backend, self._path, body, _refuse):
                    if match := _EXACT_TIME.fullmatch(str(document.get(_TIME))):
                        yield make_key(_parse_second(match[1]) * SECOND + int(match[2]), document)
            except ResponseTooLargeError:
                if size == _PAGES[-1]:
                    raise
            else:
                return

    def find_oldest(self, span: Span) -> Optional[int]:
        """See `stored.Stored`."""
        oldest = self._aggregate(self._select(span, []), {"min": {"field": _TIME}}).get("value")
        return None if oldest is None else int(oldest) * _MILLISECOND

    @cached_property
    def _host_fields(self) -> dict[str, Json]:
        """The types of each field that names the host. The default mapping has the whole name in a subfield."""
        patterns = ",".join(f"{name},{name}.keyword" for name in _HOST_FIELDS)
        fields = self._call("GET", f"_field_caps?include_unmapped=true&fields={patterns}").get("fields", {})
        names = [_choose_field(name, fields) for name in _HOST_FIELDS]
        return {name: fields.get(name, {}) for name in names}

    @cached_property
    def _host_filters(self) -> list[Json]:
        """A field that an index cannot search would hide the lines, so there is no filter then."""
        fields = self._host_fields
        types = {name: set(fields[name]) - {"unmapped"} for name in fields}
        usable = [name for name in fields if types[name] and _is_searchable(fields[name])]
        if not self._senders.names or len(usable) < sum(map(bool, types.values())) or not usable:
            return []
        named = [{"match_phrase": {field: name}} for field in usable for name in self._senders.names]
        unnamed = {"bool": {"must_not": [{"exists": {"field": field}} for field in usable]}}
        # In a mapping without one of the fields, the lines with that field look unnamed.
        is_always_mapped = all(set(fields[name]) == types[name] != set() for name in fields)
        needs_unnamed = self._senders.has_unnamed or not is_always_mapped
        return [{"bool": {"should": [*named, *([unnamed] if needs_unnamed else [])]}}]

    def _select(self, span: Span, filters: list[Json]) -> Json:
        start, end = (one // _MILLISECOND for one in span)
        return {"bool": {"filter": [{"range": {_TIME: {"gte": start, "lt": end, "format": "epoch_millis"}}}, *filters]}}

    def _aggregate(self, query: Json, aggregation: Json) -> Json:
        response = self._call("POST", "_search", {"size": 0, "query": query, "aggs": {"lines": aggregation}})
        if "_shards" not in response:
            raise ValueError("The response is not that of a search.")
        if not is_complete(response):
            _refuse(f"{self._backend.name} searched only some shards. Check the health of its cluster.")
        return dict(response.get("aggregations", {}).get("lines", {}))

    def _call(self, method: str, path: str, body: Any = None) -> Json:
        try:
            return dict(call_api(self._backend, method, f"{self._path}/{path}", body, PAUSES))
        except HttpError as error:
            if error.status == 404 and "no such index" in error.reason:
                return {"_shards": {}}
            raise


def _choose_field(name: str, fields: Mapping[str, Json]) -> str:
    """Return the subfield keyword if the indices that have the field also have that subfield."""
    subfield = f"{name}.keyword"
    types, subfield_types = set(fields.get(name, ())), set(fields.get(subfield, ()))
    is_default_mapping = types - subfield_types == {"text"} and subfield_types - types == {"keyword"}
    return subfield if is_default_mapping else name


def _is_searchable(types: Mapping[str, Json]) -> bool:
    mapped = {name: info for name, info in types.items() if name != "unmapped"}
    return all(name in ("text", "keyword") and info.get("searchable") for name, info in mapped.items())


def _refuse(problem: str) -> None:
    """A line that the search has not seen would count as missing."""
    raise LogsError(problem)


@lru_cache(maxsize=1024)
def _parse_second(text: str) -> int:
    return int(parse_datetime(f"{text}Z").timestamp())
