# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read lines that share one timestamp, which Loki cannot page through. Loki is simulated."""

import json
import random
import time
from urllib.parse import parse_qsl, urlsplit

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import HttpError, LogsError
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.backends import export
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.backends.search import Backend
from lab import simulated_loki

STAMP = time.time_ns()
TEXTS = {
    "numbers": lambda number, _draw: f"login failed for user {number}",
    "random": lambda _number, draw: draw.randbytes(12).hex(),
    "long": lambda number, _draw: f"{'x' * 3400} {number}",
    "quoted": lambda number, _draw: f'`{number:b}` "größe" \\',
}


@pytest.fixture
def read(tmp_path, monkeypatch):
    def push_and_read(rows):
        store = simulated_loki.Store(tmp_path)
        monkeypatch.setattr(store, "_limit_rate", lambda _amount: None)
        values = [[str(stamp), line] for stamp, line in rows]
        store.push(json.dumps({"streams": [{"stream": {"job": "a"}, "values": values}]}).encode())

        def call_api(_backend, _method, path, **_options):
            try:
                return store.query(dict(parse_qsl(urlsplit(path).query)))
            except simulated_loki.RefusedError as error:
                failure = HttpError(str(error))
                failure.status = error.status
                raise failure from error

        monkeypatch.setattr(export, "call_api", call_api)
        backend = Backend("primary", "loki", "http://127.0.0.1:1")
        return sorted(export.read_loki(backend, '{job="a"}', STAMP - 5, STAMP + 5, 5000))

    return push_and_read


@pytest.mark.parametrize("kind", TEXTS)
def test_more_lines_with_one_timestamp_than_a_page_holds_are_each_read_once(read, kind):
    draw = random.Random(kind)  # noqa: S311
    stamps = [STAMP - 1] * 30 + [STAMP] * (1500 if kind == "long" else 6000) + [STAMP + 1] * 30
    rows = [(stamp, json.dumps({"log": TEXTS[kind](number, draw)})) for number, stamp in enumerate(stamps)]
    assert read(rows) == sorted(rows)


def test_lines_that_no_filter_divides_are_an_error_and_not_a_loss(read):
    with pytest.raises(LogsError, match="one timestamp"):
        read([(STAMP, "`" * length) for length in range(1, 1200)])
