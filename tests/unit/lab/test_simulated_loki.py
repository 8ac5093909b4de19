# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that the simulation of Loki enforces Loki's default limits, and refuses what it does not simulate."""

from __future__ import annotations

import gzip
import json
import time

import pytest
import requests
from lab.loki import Loki

MINUTE = 60 * 10**9


@pytest.fixture
def loki(tmp_path, monkeypatch):
    monkeypatch.delenv("LOKI_BIN", raising=False)
    server = Loki(tmp_path)
    server.start()
    yield server
    server.kill()


def stream(*entries, **labels):
    return {"stream": labels or {"job": "a"}, "values": [[str(stamp), line] for stamp, line in entries]}


def push(loki, *streams):
    return requests.post(f"{loki.url}/loki/api/v1/push", json={"streams": streams}, timeout=60)


def query(loki, **parameters):
    return requests.get(f"{loki.url}/loki/api/v1/query_range", {"query": '{job="a"}', **parameters}, timeout=60)


def lines(loki, **parameters):
    return [line for one in query(loki, **parameters).json()["data"]["result"] for _stamp, line in one["values"]]


def refusal(response):
    assert response.headers["Content-Type"].startswith("text/plain")
    with pytest.raises(requests.JSONDecodeError):
        response.json()
    return response.status_code


def test_a_query_selects_filters_and_limits(loki):
    now = time.time_ns() - MINUTE
    push(loki, stream((now + 2, "c."), (now, "a1"), (now + 3, "d")), stream((now + 1, "b1"), job="ab"))
    assert lines(loki) == ["d", "c.", "a1"]
    assert lines(loki, start=now, end=now + 3, direction="forward") == ["a1", "c."]
    assert lines(loki, query='{service_name=~"a.*"}', direction="forward", limit=2) == ["a1", "b1"]
    assert lines(loki, query='{job=~"a"} |~ `[ab]1|d` != "d"') == ["a1"]
    assert lines(loki, query='{job=~".+", job!="ab"} |= `.`') == ["c."]


def test_lines_survive_a_kill_and_only_exact_duplicates_are_dropped(loki):
    now = time.time_ns() - MINUTE
    body = gzip.compress(json.dumps({"streams": [stream((now, "a"), (now, "b"), (now + 1, "a"))]}).encode())
    headers = {"Content-Type": "application/json", "Content-Encoding": "gzip"}
    assert requests.post(f"{loki.url}/loki/api/v1/push", body, headers=headers, timeout=60).status_code == 204
    for line in ("c", "d"):
        loki.kill()
        with (loki.directory / "data/journal.jsonl").open("a") as journal:
            journal.write('[[["job", "interrupted')
        loki.start()
        assert push(loki, stream((now, "a"), (now + 2, line))).status_code == 204
    assert lines(loki, direction="forward") == ["a", "b", "a", "c", "d"]


def test_invalid_entries_get_400_and_the_rest_of_the_request_is_stored(loki):
    now = time.time_ns() - MINUTE
    accepted = stream((now, "x" * 256 * 1024), (now - 59 * MINUTE, "late"))
    assert push(loki, accepted, stream((now, "x"), **{f"l{n}": "v" * 2048 for n in range(15)})).status_code == 204
    invalid = [
        stream((now, "é" * (128 * 1024 + 1))),
        stream((now - 61 * MINUTE, "behind")),
        stream((now + 20 * MINUTE, "future")),
        stream((now - 8 * 24 * 60 * MINUTE, "old"), job="a", new="stream"),
        stream((now, "labels"), job="a", **{f"l{n}": "v" for n in range(15)}),
        stream((now, "value"), job="a", long="v" * 2049),
        stream((now, "name"), job="a", **{"no-name": "v"}),
        stream((now, "no label"), job=""),
    ]
    for number, one in enumerate(invalid):
        assert refusal(push(loki, one, stream((now, str(number)), job="b"))) == 400, number
    assert len(lines(loki, start=now - 9 * 24 * 60 * MINUTE, end=now + 60 * MINUTE)) == 2
    assert len(lines(loki, query='{job="b"}')) == len(invalid)


def test_too_many_bytes_or_streams_get_429(loki):
    now = time.time_ns() - MINUTE
    assert refusal(push(loki, stream(*((now + n, "x" * 250_000) for n in range(26))))) == 429
    assert lines(loki) == []
    assert push(loki, *(stream((now, "x"), job=str(n)) for n in range(5000))).status_code == 204
    assert refusal(push(loki, stream((now, "x")))) == 429
    assert push(loki, stream((now, "y"), job="0")).status_code == 204


def test_the_limits_of_a_query(loki):
    now = time.time_ns() - MINUTE
    push(loki, stream(*((now + n, "x" * 250_000) for n in range(17))))
    assert len(lines(loki, limit=16)) == 16
    assert refusal(query(loki, limit=5000)) == 413
    assert refusal(query(loki, limit=5001)) == 400
    assert refusal(query(loki, start=now - 31 * 24 * 60 * MINUTE)) == 400


def test_what_is_invalid_or_not_simulated_gets_400(loki):
    for logql in ("", '{job=~".*"}', '{job="a"} | json', 'rate({job="a"}[1m])', '{job="a"} |~ `(?=a)`', '{job=~"("}'):
        assert refusal(query(loki, query=logql)) == 400, logql
    for parameters in ({"since": "1h"}, {"start": "2026-01-01T00:00:00Z"}, {"direction": "up"}, {"limit": 0}):
        assert refusal(query(loki, **parameters)) == 400, parameters
    number = {"streams": [{"stream": {"job": "a"}, "values": [[time.time_ns(), "x"]]}]}
    for path, body in (("loki/api/v1/push", [{"log": "x"}]), ("loki/api/v1/push", number), ("otlp/v1/logs", {})):
        assert refusal(requests.post(f"{loki.url}/{path}", json=body, timeout=60)) == 400, body
