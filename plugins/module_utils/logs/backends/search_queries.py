# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the documents that may contain a marker in Elasticsearch or OpenSearch, with any mapping.

No request contains the marker as text, or any word of it. A logged request therefore matches no later search.
Sources: Lucene's query syntax, and tests with OpenSearch 2.19 and Elasticsearch 7.17.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from typing import Any

from ...base.errors import HttpError, LogsError
from ...base.untrusted import check_types

MAX_HITS = 100
FIELDS_PER_QUERY = 200
"""By default, a server rejects a query of more than 1,024 fields."""
WILDCARDS_PER_QUERY = 50
"""Wildcard queries are slow. Each round also searches MESSAGE_FIELDS, so that a new line is found without delay."""
MESSAGE_FIELDS = ("log", "MESSAGE", "message")

_TEXT = {"text", "match_only_text"}
_KEYWORD = {"keyword", "wildcard"}
_HITS = {"hits": {"hits": [dict]}, "_shards": {"total": int, "successful": int}, "timed_out": bool}

Request = Callable[[str, Any], Any]
"""Takes a path below the index and a body or None, and returns the parsed response."""


def find_candidates(request: Request, server: str, marker: str, since: float) -> Iterator[Any]:
    """Yield the source of each candidate, starting with the cheapest queries. The caller checks the content.

    Args:
        server: name of the server, for messages.
        since: time of the line, in seconds since the epoch.

    Raises:
        LogsError: a request failed, or the search was incomplete.
        DataError, KeyError, TypeError: the response is not from a search server.
    """
    incomplete: list[bool] = []

    def search(body: dict[str, Any]) -> Iterator[dict[str, Any]]:
        response = request("_search", {"size": MAX_HITS, "track_total_hits": False, **body})
        check_types(response, _HITS)
        hits = response["hits"]["hits"]
        # OpenSearch does not count an unassigned shard as failed.
        shards = response.get("_shards") or {}
        incomplete.append(bool(response.get("timed_out")) or shards.get("successful") != shards.get("total"))
        yield from hits

    def search_fields(query: str, fields: Sequence[str]) -> Iterator[Any]:
        for start in range(0, len(fields), FIELDS_PER_QUERY):
            options = {"query": query, "fields": fields[start : start + FIELDS_PER_QUERY], "lenient": True}
            for hit in search({"query": {"query_string": options}}):
                if "_source" not in hit:
                    raise LogsError(f"{server} has a match, but cannot return the line: the index has no _source.")
                yield hit["_source"]

    # The server decodes the escapes, then applies the analyzer of each field.
    phrase = '"' + "".join(f"\\u{ord(character):04x}" for character in marker) + '"'
    yield from search_fields(phrase, MESSAGE_FIELDS)
    text_fields, keyword_fields = _list_fields(request)
    yield from search_fields(phrase, [name for name in text_fields if name not in MESSAGE_FIELDS])
    # No query finds a field that is not indexed. A server rejects this request if @timestamp is not a date.
    with suppress(HttpError):
        older = {"range": {"@timestamp": {"lt": int(since * 1000) - 1000, "format": "epoch_millis"}}}
        order = [{"@timestamp": {"order": "asc", "unmapped_type": "date"}}]
        yield from [hit.get("_source") for hit in search({"query": {"bool": {"must_not": older}}, "sort": order})]
        # The result of this sample does not make the search complete or incomplete.
        incomplete.pop()
    # A keyword is the whole line. Wildcard queries know only backslash escapes, and \u would start a code point.
    escaped = "".join(character if character == "u" else f"\\{character}" for character in marker)
    likely = [name for name in keyword_fields if name in MESSAGE_FIELDS]
    others = [name for name in keyword_fields if name not in MESSAGE_FIELDS]
    for start in range(0, len(others) or 1, WILDCARDS_PER_QUERY):
        yield from search_fields(f"*{escaped}*", [*likely, *others[start : start + WILDCARDS_PER_QUERY]])
        yield from search_fields(phrase, MESSAGE_FIELDS)
    if any(incomplete):
        raise LogsError(f"{server} searched only some shards, so the line may exist. Check the health of the cluster.")


def _list_fields(request: Request) -> tuple[list[str], list[str]]:
    """Return the names of the searchable text fields, and of the keyword fields that are not a copy of one."""
    response = request("_field_caps?fields=*", None)
    check_types(response, {"fields": {str: {str: dict}}})
    types = {
        # A field that only some of the indices can search has the list non_searchable_indices.
        name: {kind for kind, info in kinds.items() if info.get("searchable") or info.get("non_searchable_indices")}
        for name, kinds in response["fields"].items()
        # In a list of fields, ^ starts a boost factor.
        if "^" not in name and name not in ("_index", "_tier")
    }
    text = [name for name, kinds in types.items() if kinds & _TEXT]
    copies = {f"{name}.keyword" for name in text}
    return text, [name for name, kinds in types.items() if kinds & _KEYWORD and name not in copies]
