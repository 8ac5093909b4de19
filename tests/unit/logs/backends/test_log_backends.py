# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Searching log backends, and the options that are refused before the first request."""

from __future__ import annotations

import re
import threading
import time
import urllib.parse
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import LogsError
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.backends import search as backends
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.backends.search import Backend
from unit.vault_api.fake import Clock

MARKER = "marker-0f6a5dd0c6bb4a5d8a2a07cbe1cf7d4e"
LOKI = Backend("one", "loki", "https://loki.example.com:3100")
OPENSEARCH = Backend("two", "opensearch", "https://search.example.net:9200")


def search(
    clock: Clock, timeout: float, contains_marker: Callable[..., bool], *targets: Backend
) -> dict[str, backends.Result]:
    return backends.wait(targets or (LOKI,), MARKER, 0.0, timeout, contains_marker, clock.sleep, clock.monotonic)


def test_a_late_line_is_found_and_timed(clock: Clock) -> None:
    start_time = clock.monotonic()
    (result,) = search(clock, 30, lambda *_args: clock.monotonic() - start_time >= 5).values()
    assert result.found
    assert 5 <= result.seconds < 6


def test_a_timeout_returns_the_last_problem(clock: Clock) -> None:
    problems = iter(["refused"] * 3 + ["returned HTTP 401"] * 1000)

    def fail(*_args: Any) -> bool:
        raise LogsError(next(problems))

    (result,) = search(clock, 30, fail).values()
    assert result == backends.Result(False, 30.0, "returned HTTP 401")


def test_a_timeout_of_zero_searches_once(clock: Clock) -> None:
    timeouts: list[float] = []

    def record(backend: Backend, *_rest: Any) -> bool:
        timeouts.append(backend.timeout)
        return False

    (result,) = search(clock, 0, record).values()
    assert (result, timeouts) == (backends.Result(False, 0.0, ""), [10.0])


def test_a_backend_is_not_overloaded(clock: Clock) -> None:
    times: list[float] = []

    def record(*_args: Any) -> bool:
        times.append(clock.monotonic())
        return False

    search(clock, 60, record)
    pauses = [later - earlier for earlier, later in zip(times, times[1:])]
    assert max(pauses) <= 2
    assert min(pauses[:-1]) >= 0.24
    assert len(times) < 70


def test_a_request_does_not_exceed_the_remaining_time(clock: Clock) -> None:
    timeouts: list[float] = []

    def time_out(backend: Backend, *_rest: Any) -> bool:
        timeouts.append(backend.timeout)
        clock.sleep(backend.timeout)
        raise LogsError("timed out")

    (result,) = search(clock, 12, time_out).values()
    assert timeouts[0] == 10
    assert 1 <= timeouts[-1] <= 2
    assert result.seconds <= 13


def test_a_slow_backend_does_not_delay_the_others() -> None:
    other_searched = threading.Event()

    def contains_marker(backend: Backend, *_rest: Any) -> bool:
        if backend.name == "one":
            return other_searched.wait(30)
        other_searched.set()
        return True

    results = backends.wait((LOKI, OPENSEARCH), MARKER, 0.0, 30, contains_marker)
    assert results["one"].found
    assert results["two"].found


@pytest.mark.parametrize("marker", [MARKER, "drill-1-", "a.b.c.d.", "________"])
def test_a_logged_query_does_not_match(marker: str) -> None:
    pattern = backends.pattern(marker)
    assert re.search(pattern, f"a line with {marker} in it")
    assert not re.search(pattern, f"query={pattern}")
    assert marker not in pattern


def test_loki_query_parameters(monkeypatch: pytest.MonkeyPatch) -> None:
    requests: list[str] = []

    def answer(_backend: Backend, address: str, *_rest: Any) -> bytes:
        requests.append(urllib.parse.unquote_plus(address))
        return b'{"data": {"result": []}}'

    monkeypatch.setattr(backends, "_fetch", answer)
    # The clock of the logging host is ahead, so the query's time range must include a time in the future.
    future_time = time.time() + 300
    assert not backends.contains_marker(LOKI, MARKER, future_time)
    assert requests[0].startswith('https://loki.example.com:3100/loki/api/v1/query_range?query={job="fluent-bit"} |~ `')
    # Loki logs each query and also stores its own log, so a query with the literal marker would find itself.
    assert MARKER not in requests[0]
    start, end = (int(number) / 1e9 for number in re.findall(r"(?:start|end)=(\d+)", requests[0]))
    assert start < future_time < end


def get_check_error(*targets: Backend, marker: str = MARKER) -> str:
    with pytest.raises(LogsError) as caught:
        backends.check(targets, marker)
    return str(caught.value)


def test_valid_options_are_accepted(tmp_path: Path) -> None:
    backends.check([LOKI, OPENSEARCH, Backend("own", "http", "https://x/{marker}"), Backend("f", "file", "/x")], MARKER)


@pytest.mark.parametrize(
    ("changed", "message"),
    [
        ({"url": "loki.example.com:3100"}, "one: the url option must have the form https://HOST:PORT"),
        ({"url": "ftp://loki.example.com"}, "must have the form"),
        ({"url": "https://loki.example.com:x"}, "must have the form"),
        ({"url": "https://user:pass@loki.example.com"}, "must have the form"),
        ({"url": "https://loki example.com"}, "must have the form"),
        ({"url": "https://löki.example.com"}, "must have the form"),
        ({"url": "https://["}, "must have the form"),
        ({"token": "s3cret-value\n"}, "token has a line break"),
        ({"token": "s3cret-välue"}, "token has a line break or another character"),
        ({"tenant": "a\r\nX-Other: b"}, "tenant has a line break"),
        ({"user": "u", "password": "s3cret-value\n"}, "password has a line break"),
        ({"timeout": 0.0}, "timeout option is 0"),
        ({"ca_cert": "/none/ca.pem"}, "cannot use /none/ca.pem as CA certificates: No such file"),
        ({"type": "http"}, r"neither the url nor the query option has {marker}"),
        ({"type": "http", "query": '{"q": "{marker}'}, "query option is not JSON"),
    ],
)
def test_invalid_options_are_refused_immediately(changed: dict[str, Any], message: str) -> None:
    error = get_check_error(LOKI._replace(**changed))
    assert message in error
    assert "s3cret" not in error


def test_ca_file_without_a_certificate_is_rejected(tmp_path: Path) -> None:
    (tmp_path / "ca.pem").write_text("nothing\n")
    assert "ca.pem as CA certificates" in get_check_error(LOKI._replace(ca_cert=str(tmp_path / "ca.pem")))


def test_duplicate_names_and_missing_backends_and_invalid_markers_are_refused() -> None:
    assert "Two backends are named one" in get_check_error(LOKI, LOKI)
    assert "backends option is empty" in get_check_error()
    assert "is not a valid marker" in get_check_error(LOKI, marker="a` or `b")


def test_only_the_end_of_a_file_is_searched(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(backends, "MAX_RESPONSE", 1000)
    file = tmp_path / "all.log"
    backend = Backend("file", "file", str(file))
    assert not backends.contains_marker(backend, MARKER, 0.0)
    file.write_text("x" * 10_000 + MARKER + "\n")
    assert backends.contains_marker(backend, MARKER, 0.0)
    file.write_text(MARKER + "x" * 10_000)
    assert not backends.contains_marker(backend, MARKER, 0.0)
    with pytest.raises(LogsError, match="cannot read"):
        backends.contains_marker(backend._replace(url=str(tmp_path)), MARKER, 0.0)
