# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The requests of an account to Loki and to an index, and the keys of their lines. All responses are simulated."""

from __future__ import annotations

import io
import json
import time
from types import SimpleNamespace
from urllib.parse import parse_qsl, urlsplit

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import LogsError
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.account.keys import make_key, read_keys
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.account.local_copy import parse_line
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.account.period import SECOND
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.account.search import search_backend
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.backends.search import Backend
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.dead_letters import chunks
from ansible_collections.custodes.security_dr.plugins.module_utils.net import http_api
from unit.closed_port import CLOSED
from unit.logs.account.simulated import END, MINUTE, PERIOD

STAMP = END - SECOND + 123
LAST_MINUTE = (END - MINUTE, END)
SENDERS = {"own_names": ["web"], "names": ["web"], "has_unnamed": False, "has_parsed": False}
SEARCHABLE = {"searchable": True}
KEYWORDS = {"hostname": {"keyword": SEARCHABLE}, "HOSTNAME": {"keyword": SEARCHABLE}}
ALL_SHARDS = {"total": 2, "successful": 2}


class SimulatedServer:
    """Answers with `respond`, and records the requests. Each line is in the last minute of the period."""

    type = ""

    def __init__(self, monkeypatch):
        self.requests, self.lines, self.error = [], [], None
        monkeypatch.setattr(http_api, "request", self._request)

    def _request(self, _method, url, _timeout, _max_bytes, body, _headers, **_options):
        address = urlsplit(url)
        parameters = json.loads(body) if body else dict(parse_qsl(address.query))
        self.requests.append(parameters)
        status, content = self.error or self.respond(address.path, parameters)
        return SimpleNamespace(status=status, body=json.dumps(content).encode(), retry_after=None)

    def search(self, local_lines=2, host_label="${HOSTNAME}", **senders):
        """Return the spans that differ, and the keys that were read."""
        request = {
            "period": PERIOD,
            "counts": [(0, local_lines)],
            "senders": {**SENDERS, **senders},
            "host_label": host_label,
            "retention": 0,
        }
        file = io.BytesIO()
        result = search_backend(Backend("primary", self.type, f"http://{CLOSED}"), request, file)
        file.seek(0)
        return result["spans"], list(read_keys(file))


class SimulatedLoki(SimulatedServer):
    type = "loki"
    count_status, point = 200, END // SECOND

    def respond(self, _path, parameters):
        if "count_over_time" in parameters["query"]:
            return self.count_status, {"data": {"result": [{"values": [[self.point, str(len(self.lines))]]}]}}
        return 200, {"data": {"result": [{"values": [[str(STAMP), line] for line in self.lines]}]}}


class SimulatedIndex(SimulatedServer):
    type = "opensearch"
    fields, count_shards, scroll_shards = KEYWORDS, ALL_SHARDS, ALL_SHARDS

    def add(self, record):
        second = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(STAMP // SECOND))
        self.lines.append({"@timestamp": f"{second}.{STAMP % SECOND:09}Z", **record})

    def respond(self, path, parameters):
        if path.endswith("_field_caps"):
            return 200, {"fields": self.fields}
        if "aggs" in parameters:
            bucket = {"key": LAST_MINUTE[0] // 10**6, "doc_count": len(self.lines)}
            return 200, {"_shards": self.count_shards, "aggregations": {"lines": {"buckets": [bucket]}}}
        documents = [] if "scroll_id" in parameters else self.lines
        hits = [{"_source": document} for document in documents]
        return 200, {"_shards": self.scroll_shards, "_scroll_id": "scroll", "hits": {"hits": hits}}

    def list_queries(self):
        return [json.dumps(request["query"]) for request in self.requests if "query" in request]


@pytest.fixture
def loki(monkeypatch):
    loki = SimulatedLoki(monkeypatch)
    loki.lines.append('{"log": "text"}')
    return loki


@pytest.fixture
def index(monkeypatch):
    index = SimulatedIndex(monkeypatch)
    index.add({"log": "text"})
    return index


@pytest.mark.parametrize("kind", ["loki", "index"])
def test_lines_are_read_only_if_the_counts_differ(request, kind):
    server = request.getfixturevalue(kind)
    assert server.search(local_lines=1) == ([], [])
    assert server.search(local_lines=2) == ([LAST_MINUTE], [make_key(STAMP, {"log": "text"})])


@pytest.mark.parametrize(
    ("host_label", "own_names", "selector"),
    [
        ("${HOSTNAME}", ["web"], '{host="web", job="fluent-bit"}'),
        ("${HOSTNAME}", ["a.b", "c"], r'{host=~"a\\.b|c", job="fluent-bit"}'),
        ("${HOSTNAME}", ['a"}'], r'{host="a\"}", job="fluent-bit"}'),
        ("edge", ["web"], '{host="edge", job="fluent-bit"}'),
        ("$hostname", ["web"], '{job="fluent-bit"}'),
        ("", ["web"], '{job="fluent-bit"}'),
    ],
)
def test_loki_is_asked_for_the_label_of_the_host(loki, host_label, own_names, selector):
    loki.search(host_label=host_label, own_names=own_names)
    assert loki.requests[-1]["query"] == selector
    assert all(selector in request["query"] for request in loki.requests)


@pytest.mark.parametrize(("name", "value"), [("count_status", 400), ("point", END // SECOND - 7)])
def test_lines_are_read_if_loki_refuses_to_count_or_moves_the_points(loki, name, value):
    setattr(loki, name, value)
    assert loki.search(local_lines=1) == ([LAST_MINUTE], [make_key(STAMP, {"log": "text"})])


def test_an_equal_count_of_all_hosts_in_loki_proves_nothing(loki):
    spans, _keys = loki.search(local_lines=1, host_label="")
    assert spans == [LAST_MINUTE]


def test_an_equal_count_of_all_hosts_in_an_index_proves_nothing(index):
    index.fields = {}
    spans, _keys = index.search(local_lines=1)
    assert spans == [LAST_MINUTE]


def test_an_equal_count_proves_nothing_if_a_name_also_matches_longer_names(index):
    """In a text field, the phrase "web" also matches the host web-2."""
    index.fields = {"hostname": {"text": SEARCHABLE}}
    spans, _keys = index.search(local_lines=1)
    assert spans == [LAST_MINUTE]


def test_the_default_mapping_is_counted_by_its_keyword_field(index):
    index.fields = {"hostname": {"text": SEARCHABLE}, "hostname.keyword": {"keyword": SEARCHABLE}}
    assert index.search(local_lines=1) == ([], [])
    assert '"hostname.keyword": "web"' in index.list_queries()[0]


def test_the_lines_of_another_shipper_are_ignored(loki):
    loki.lines = ["plain text", "[1]", "[" * 100_000]
    assert loki.search() == ([LAST_MINUTE], [])


def test_a_document_without_nanoseconds_is_ignored(index):
    index.lines = [{"@timestamp": "2026-01-01T00:00:00.000Z", "log": "text"}]
    assert index.search() == ([LAST_MINUTE], [])


@pytest.mark.parametrize(
    ("fields", "senders", "has_name", "has_unnamed"),
    [
        (KEYWORDS, {}, True, False),
        (KEYWORDS, {"has_unnamed": True}, True, True),
        (KEYWORDS, {"names": []}, False, False),
        ({"hostname": {"text": SEARCHABLE}}, {}, True, True),
        ({**KEYWORDS, "hostname": {"keyword": SEARCHABLE, "unmapped": {}}}, {}, True, True),
        ({**KEYWORDS, "hostname": {"keyword": {"searchable": False}}}, {}, False, False),
        ({**KEYWORDS, "hostname": {"object": SEARCHABLE}}, {}, False, False),
        ({}, {}, False, False),
    ],
    ids=["keyword", "unnamed", "relay", "text", "partly mapped", "not indexed", "object", "unmapped"],
)
def test_no_mapping_hides_a_line_of_the_host(index, fields, senders, has_name, has_unnamed):
    index.fields = fields
    index.search(**senders)
    filters = {('"web"' in query, "must_not" in query) for query in index.list_queries()}
    assert filters == {(has_name, has_unnamed)}


def test_the_buckets_of_an_index_end_with_the_period(index):
    index.search()
    histogram = index.requests[1]["aggs"]["lines"]["date_histogram"]
    assert (histogram["fixed_interval"], histogram["offset"]) == ("60s", f"+{END // SECOND % 60}s")


def test_a_missing_index_has_no_lines(index):
    index.error = (404, {"error": {"reason": "no such index [logs]"}})
    assert index.search() == ([LAST_MINUTE], [])


@pytest.mark.parametrize("name", ["count_shards", "scroll_shards"])
def test_a_missing_shard_is_an_error_and_not_a_loss(index, name):
    setattr(index, name, {"total": 2, "successful": 1})
    with pytest.raises(LogsError, match="shards"):
        index.search()


@pytest.mark.parametrize("kind", ["loki", "index"])
@pytest.mark.parametrize("response", [(401, {}), (404, {}), (200, {}), (200, [1]), (200, None), (200, {"data": 1})])
def test_the_response_of_another_server_is_an_error_and_not_a_loss(request, kind, response):
    server = request.getfixturevalue(kind)
    server.error = response
    with pytest.raises(LogsError):
        server.search()


@pytest.mark.parametrize("count", ["Infinity", "NaN"])
def test_a_count_that_is_no_number_is_an_error(loki, count):
    loki.error = (200, {"data": {"result": [{"values": [[loki.point, count]]}]}})
    with pytest.raises(LogsError):
        loki.search()


@pytest.mark.parametrize(
    ("in_copy", "packed", "in_loki", "in_index"),
    [
        (b'{"log":"a\\tb","x.y":1,"loki_hour":"3"}', b"\x81\xa3log\xa3a\tb", '{"log":"a\tb"}', {"log": "a\tb"}),
        (b'{"MESSAGE":"\\u00e4"}', b"\x81\xa7MESSAGE\xa2\xc3\xa4", '{"MESSAGE":"ä"}', {"MESSAGE": "ä"}),
        (b'{"log":"a\xe2\x82b"}', b"\x81\xa3log\xa4a\xe2\x82b", '{"log":"a\\ufffd\\ufffdb"}', {"log": "a\ufffdb"}),
        (
            b'{"a.b":{"c.d":2.0},"e":[true],"loki_hour":"3"}',
            b"\x82\xa1e\x91\xc3\xa3a.b\x81\xa3c.d\xca\x40\x00\x00\x00",
            '{"e":[true],"a.b":{"c.d":2}}',
            {"a_b": {"c_d": 2.0}, "e": [True]},
        ),
    ],
    ids=["control character", "journal", "invalid UTF-8", "parsed with dots"],
)
def test_a_record_has_the_same_key_everywhere(monkeypatch, in_copy, packed, in_loki, in_index):
    line = parse_line(b"files: [%d.%09d, %s]\n" % (*divmod(STAMP, SECOND), in_copy))
    key = make_key(line.time, line.parse())

    without_fields = chunks.encode(STAMP, {}).removesuffix(b"\x80")
    [queued] = chunks.decode(without_fields + packed)
    assert make_key(*queued) == key

    loki = SimulatedLoki(monkeypatch)
    loki.lines.append(in_loki)
    assert loki.search()[1] == [key]

    index = SimulatedIndex(monkeypatch)
    index.add(in_index)
    assert index.search(has_parsed=True)[1] == [key]


def test_parsed_records_with_different_fields_have_different_keys():
    records = [{"status": 200}, {"status": 500}, {"code": 200}, {"status": True}, {"status": 1}]
    assert len({make_key(STAMP, record) for record in records}) == len(records)
