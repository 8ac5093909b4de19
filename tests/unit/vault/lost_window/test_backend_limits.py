# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read from backends that have limits or are overloaded. All backends in this file are simulated."""

from __future__ import annotations

import json
from urllib.parse import parse_qsl, urlsplit

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import LogsError
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.backends import search as backends
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.backends.export import PAUSES
from ansible_collections.custodes.security_dr.plugins.module_utils.net.transport import HttpError, Response
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window.sources import Source

HOUR = 3600 * 10**9
ROWS = [(number // 3 * HOUR // 20, str(number)) for number in range(3000)]
LOKI = backends.Backend("one", "loki", "http://127.0.0.1:1", token="t0ken-of-the-test")


@pytest.fixture(autouse=True)
def slept(monkeypatch):
    seconds = []
    monkeypatch.setattr(backends.time, "sleep", seconds.append)
    return seconds


def read_loki(monkeypatch, refuse):
    """Return the lines and the problems. `refuse` gets the limit, the time range and the rows of a request."""

    def request(_method, url, *_arguments, **_options):
        query = dict(parse_qsl(urlsplit(url).query))
        start, end, limit = (int(query[name]) for name in ("start", "end", "limit"))
        rows = [[str(stamp), line] for stamp, line in ROWS if start <= stamp < end][:limit]
        page = json.dumps({"data": {"result": [{"values": rows}]}}).encode()
        return refuse(limit, end - start, rows) or Response(200, page)

    monkeypatch.setattr(backends.http_api, "request", request)
    problems = []
    return list(Source(LOKI, {}).read(0, 60 * 3600, problems.append)), problems


def time_out():
    raise HttpError("timeout", "no response")


def halve(rows):
    return Response(200, json.dumps({"data": {"result": [{"values": rows[: max(len(rows) // 2, 5)]}]}}).encode())


@pytest.mark.parametrize(
    "refuse",
    [
        lambda limit, _span, _rows: limit > 100 and Response(400, b"max entries limit per query exceeded"),
        lambda _limit, span, _rows: span > 2 * HOUR and Response(400, b"the query time range exceeds the limit"),
        lambda _limit, _span, rows: len(rows) > 50 and Response(413, b"response larger than the max message size"),
        lambda _limit, _span, rows: len(rows) > 50 and Response(500, b"grpc: received message larger than max"),
        lambda _limit, _span, rows: len(rows) > 50 and time_out(),
        lambda _limit, _span, rows: halve(rows),
    ],
)
def test_a_lower_limit_loses_and_repeats_no_line(monkeypatch, refuse):
    assert read_loki(monkeypatch, refuse) == ([line for _stamp, line in ROWS], [])


@pytest.mark.parametrize("status", [429, 502, 503, 504])
def test_an_overloaded_loki_is_asked_again(monkeypatch, slept, status):
    answers = iter([None, Response(status, b"busy"), Response(status, b"busy", 7)])
    assert read_loki(monkeypatch, lambda *_: next(answers, None)) == ([line for _stamp, line in ROWS], [])
    assert slept == [PAUSES[0], 7]


@pytest.mark.parametrize("status", [400, 403, 413, 429, 500])
def test_a_lasting_error_is_quoted_without_the_token(monkeypatch, status):
    lines, [problem] = read_loki(monkeypatch, lambda *_: Response(status, f"no\nway for {LOKI.token}\n".encode()))
    with pytest.raises(LogsError) as search:
        backends.contains_marker(LOKI, "marker-1234", 0)
    assert not lines
    for message in (problem, str(search.value)):
        assert f"{status}: no way for" in message
        assert LOKI.token not in message
        assert "url option" not in message


@pytest.mark.parametrize(("status", "expected"), [(429, [{"n": 1}, {"n": 2}]), (504, [{"n": 1}])])
def test_a_scroll_is_repeated_only_if_it_cannot_have_advanced(monkeypatch, status, expected):
    hits = ([{"_source": {"n": 1}}], [{"_source": {"n": 2}}], [])
    first, *rest = (Response(200, json.dumps({"hits": {"hits": page}}).encode()) for page in hits)
    answers, problems = iter([first, Response(status, b""), *rest]), []
    monkeypatch.setattr(backends.http_api, "request", lambda *_arguments, **_options: next(answers))
    assert list(Source(LOKI._replace(type="opensearch"), {}).read(0, 1, problems.append)) == expected
    assert bool(problems) == (status == 504)
