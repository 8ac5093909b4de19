# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the lines of a host in OpenSearch or Elasticsearch, with any mapping."""

from __future__ import annotations

import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Any, Optional

from ...base.durations import parse_duration
from ...base.errors import HttpError, LogsError, ResponseTooLargeError
from ..backends.export import PAUSES, is_complete, read_documents
from ..backends.search import Backend, call_api, format_index_path
from .keys import HOST_FIELDS, STAMP, Key, make_key, parse_stamp
from .period import MILLISECOND, Span
from .stored import Senders

Json = dict[str, Any]

_PAGES = (5000, 500, 50)
"""The size of a scroll is fixed, so long lines need a new scroll."""
_MAX_REFRESH_SECONDS = 300


class StoredInIndex:
    """See `stored.Stored`. A missing index has no lines."""

    def __init__(self, backend: Backend, senders: Senders) -> None:
        self._backend, self._senders = backend, senders
        self._path = format_index_path(backend)
        self.notes: list[str] = []

    def read_keys(self, spans: Sequence[Span]) -> Iterator[Key]:
        """Only the host's own fields count, because an ingest pipeline may add others."""
        self._await_refresh()
        known, may_have = frozenset(self._senders.fields), self._senders.may_have
        query = self._select([*spans, *self._senders.stamps], self._list_host_filters())
        for size in _PAGES:
            body = {"size": size, "query": query}
            try:
                documents = read_documents(self._backend, self._path, body, _refuse, self.notes.append)
                yield from (make_key(parse_stamp(one.get(STAMP)), one, known) for one in documents if may_have(one))
            except HttpError as error:
                if not _is_missing_index(error):
                    raise
                return
            except ResponseTooLargeError:
                if size == _PAGES[-1]:
                    raise
            else:
                return

    def find_oldest(self, span: Span) -> Optional[int]:
        """See `stored.Stored`."""
        body = {"size": 0, "query": self._select([span], []), "aggs": {"oldest": {"min": {"field": STAMP}}}}
        response = self._call("POST", "_search", body)
        if not is_complete(response):
            _refuse(f"{self._backend.name} searched only some shards. Check the health of its cluster.")
        oldest = response.get("aggregations", {}).get("oldest", {}).get("value")
        return None if oldest is None else int(oldest) * MILLISECOND

    def _await_refresh(self) -> None:
        """Each shard shows its newest lines at its own refresh. Most logins cannot read that setting."""
        with suppress(LogsError, ValueError):
            indices = self._call("GET", "_settings/index.refresh_interval?flat_settings=true")
            intervals = {one["settings"].get("index.refresh_interval") for one in indices.values()} - {None, "-1"}
            time.sleep(min(max(map(parse_duration, intervals), default=0), _MAX_REFRESH_SECONDS))

    def _list_host_filters(self) -> list[Json]:
        """They only save time. A field that an index cannot search would hide the lines, so there is none then."""
        response = self._call("GET", f"_field_caps?include_unmapped=true&fields={','.join(HOST_FIELDS)}")
        fields = {name: response.get("fields", {}).get(name, {}) for name in HOST_FIELDS}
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

    def _select(self, spans: Sequence[Span], filters: list[Json]) -> Json:
        limits = [
            {"gte": start // MILLISECOND, "lt": end // MILLISECOND, "format": "epoch_millis"} for start, end in spans
        ]
        return {"bool": {"filter": [{"bool": {"should": [{"range": {STAMP: one}} for one in limits]}}, *filters]}}

    def _call(self, method: str, path: str, body: Any = None) -> Json:
        try:
            return dict(call_api(self._backend, method, f"{self._path}/{path}", body, PAUSES))
        except HttpError as error:
            if _is_missing_index(error):
                return {}
            raise


def _is_searchable(types: Mapping[str, Json]) -> bool:
    mapped = {name: info for name, info in types.items() if name != "unmapped"}
    return all(name in ("text", "keyword") and info.get("searchable") for name, info in mapped.items())


def _refuse(problem: str) -> None:
    """A line that the search has not seen would count as missing."""
    raise LogsError(problem)


def _is_missing_index(error: HttpError) -> bool:
    return error.status == 404 and "no such index" in error.reason
