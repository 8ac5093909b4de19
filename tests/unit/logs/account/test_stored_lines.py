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
from unit.logs.account.simulated import DAY, END, PERIOD

STAMP = END - SECOND + 123
SENDERS = {"own_names": ["web"], "names": ["web"], "has_unnamed": False, "fields": [], "stamps": []}
RECORD = {"log": "text", "hostname": "web"}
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

    def search(self, host_label="${HOSTNAME}", period=PERIOD, **senders):
        """Return the keys that were read."""
        request = {"period": period, "senders": {**SENDERS, **senders}, "host_label": host_label, "retention": 0}
        file = io.BytesIO()
        self.result = search_backend(Backend("primary", self.type, f"http://{CLOSED}"), request, file)
        file.seek(0)
        return list(read_keys(file))


class SimulatedLoki(SimulatedServer):
    type = "loki"

    def respond(self, _path, parameters):
        start, end = int(parameters["start"]), int(parameters["end"])
        if end - start > 721 * 3600 * SECOND:
            return 400, "the query time range exceeds the limit"
        return 200, {
            "data": {"result": [{"values": [[str(STAMP), line] for line in self.lines if start <= STAMP < end]}]}
        }


class SimulatedIndex(SimulatedServer):
    type = "opensearch"
    fields, scroll_shards, total, refresh, denied = KEYWORDS, ALL_SHARDS, 0, None, ()

    def add(self, record):
        second = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(STAMP // SECOND))
        self.lines.append({"@timestamp": f"{second}.{STAMP % SECOND:09}Z", **record})

    def respond(self, path, parameters):
        if path.endswith("_field_caps"):
            return 200, {"fields": self.fields}
        if "_settings" in path:
            return 200, {"logs": {"settings": {"index.refresh_interval": self.refresh}}}
        if tuple(parameters) in self.denied:
            return 403, {}
        documents = [] if "scroll_id" in parameters else self.lines
        hits = [{"_source": document} for document in documents]
        return 200, {
            "_shards": self.scroll_shards,
            "_scroll_id": "scroll",
            "hits": {"hits": hits, "total": {"value": self.total}},
        }

    def list_queries(self):
        return [json.dumps(request["query"]) for request in self.requests if "query" in request]


@pytest.fixture
def loki(monkeypatch):
    loki = SimulatedLoki(monkeypatch)
    loki.lines.append(json.dumps(RECORD))
    return loki


@pytest.fixture
def index(monkeypatch):
    index = SimulatedIndex(monkeypatch)
    index.add(RECORD)
    return index


@pytest.mark.parametrize("kind", ["loki", "index"])
def test_only_the_lines_of_the_host_are_read(request, kind):
    server = request.getfixturevalue(kind)
    assert server.search() == [make_key(STAMP, RECORD)]
    assert server.search(names=["db"]) == []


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


def test_a_field_that_an_ingest_pipeline_has_added_does_not_count(index):
    index.lines[0]["event"] = {"ingested": "now"}
    assert index.search(fields=list(RECORD)) == [make_key(STAMP, RECORD)]


def test_a_period_of_more_than_30_days_is_read_from_loki(loki):
    assert loki.search(period=(END - 40 * DAY, END)) == [make_key(STAMP, RECORD)]


def test_an_index_is_read_after_its_refresh(index, monkeypatch):
    slept, index.refresh = [], "30s"
    monkeypatch.setattr(time, "sleep", slept.append)
    index.search()
    assert slept == [30]


def test_a_short_page_of_an_index_is_an_error_and_not_a_loss(index):
    index.total = 2
    with pytest.raises(LogsError, match="found 2 lines, but returned only 1"):
        index.search()


def test_a_refused_scroll_names_its_permissions(index):
    index.denied = [("scroll_id",)]
    assert index.search()
    assert "scroll/clear" in index.result["notes"][0]
    index.denied = [("scroll", "scroll_id")]
    with pytest.raises(LogsError, match="indices:data/read/scroll "):
        index.search()


def test_the_lines_of_another_shipper_are_ignored(loki):
    loki.lines = ["plain text", "[1]", "[" * 100_000]
    assert loki.search() == []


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


def test_a_missing_index_has_no_lines(index):
    index.error = (404, {"error": {"reason": "no such index [logs]"}})
    assert index.search() == []


def test_a_closed_index_is_named(index):
    index.error = (400, {"error": {"type": "index_closed_exception", "reason": "closed", "index": "logs-000001"}})
    with pytest.raises(LogsError, match="logs-000001 is closed"):
        index.search()


def test_a_missing_shard_is_an_error_and_not_a_loss(index):
    index.scroll_shards = {"total": 2, "successful": 1}
    with pytest.raises(LogsError, match="shards"):
        index.search()


@pytest.mark.parametrize("kind", ["loki", "index"])
@pytest.mark.parametrize("response", [(401, {}), (404, {}), (200, {}), (200, [1]), (200, None), (200, {"data": 1})])
def test_the_response_of_another_server_is_an_error_and_not_a_loss(request, kind, response):
    server = request.getfixturevalue(kind)
    server.error = response
    with pytest.raises(LogsError):
        server.search()


@pytest.mark.parametrize(
    ("in_copy", "packed", "in_loki", "in_index"),
    [
        (b'{"log":"a\\tb","loki_hour":"3"}', b"\x81\xa3log\xa3a\tb", '{"log":"a\tb"}', {"log": "a\tb"}),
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
    assert loki.search(names=[]) == [key]

    index = SimulatedIndex(monkeypatch)
    index.add(in_index)
    assert index.search(names=[]) == [key]


def test_parsed_records_with_different_fields_have_different_keys():
    records = [{"status": 200}, {"status": 500}, {"code": 200}, {"status": True}, {"status": 1}]
    records += [{"status": value} for value in ("1", [1], [[1]], ["1"], {"a": 1}, {"a": {}}, {}, [], None, "")]
    assert len({make_key(STAMP, record) for record in records}) == len(records)
