# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A simulation of Loki's HTTP API for tests. It is not Loki, and its speed says nothing about Loki's speed.

    python3 simulated_loki.py --address 127.0.0.1 --port 3100 --data DIR [--cert FILE --key FILE] [--as-reported]

It serves push (JSON, also with gzip), query_range, /ready, and a request counter in /metrics. A query is a stream
selector with line filters. A request that needs more than this gets the status 400.

Not simulated: tenants, protobuf, OTLP, structured metadata, the rate limit of a single stream, a busy query queue,
and metric queries.

With --as-reported, it also does what users have reported in these threads of grafana/loki:

- A result above the gRPC limit gets no response at all (6568, 7084, 8154).
- A line of over three hours ago is invisible until 30 minutes after the last write to its stream (8621).
- A line that arrives again lands in another shard of its stream, and is stored twice (12451, 18760).

Source: Loki's documentation of its HTTP API, log queries, metric queries and default limits. The script needs only
the standard library, so that it also runs on the test hosts.
"""

from __future__ import annotations

import argparse
import bisect
import gzip
import heapq
import itertools
import json
import re
import ssl
import threading
import time
import zlib
from collections.abc import Callable, Iterator
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl

SECOND = 10**9
HOUR = 3600 * SECOND
MIB = 1024 * 1024

MAX_LINE_BYTES = 256 * 1024
MAX_LABELS, MAX_LABEL_NAME, MAX_LABEL_VALUE = 15, 1024, 2048
MAX_AGE, MAX_AHEAD, MAX_BEHIND = 168 * HOUR, 600 * SECOND, HOUR
INGESTERS_WITHIN = 3 * HOUR
NO_RESPONSE = 0
MAX_STREAMS, STREAM_IDLE = 5000, 1800 * SECOND
BYTES_PER_SECOND, BURST_BYTES = 4 * MIB, 6 * MIB
MAX_ENTRIES, MAX_QUERY_RANGE, MAX_RESPONSE_BYTES = 5000, 721 * HOUR, 4 * MIB

SERVICE_LABELS = ("service", "app", "application", "name", "container", "component", "workload", "job")
"""The first of these labels that a stream has becomes its label service_name."""

NAME = r"[a-zA-Z_][a-zA-Z0-9_]*"
STRING = r'`[^`]*`|"(?:[^"\\]|\\["\\nt])*"'
MATCHER = rf"\s*({NAME})\s*(=~|!~|!=|=)\s*({STRING})\s*"
FILTER = rf"\s*(\|=|\|~|!=|!~)\s*({STRING})"
QUERY = re.compile(rf"\s*\{{(?P<selector>{MATCHER}(?:,{MATCHER})*)\}}(?P<filters>(?:{FILTER})*)\s*")
NOT_PORTABLE = re.compile(r"\(\?(?!:|i\))|\\[^dswDSWbnt\W]|\[:|[*+?}]\+|\{,")
"""Syntax that Python's regular expressions and Loki's (RE2) may not share."""

Labels = tuple[tuple[str, str], ...]
Entry = tuple[int, str]
Test = Callable[[str], bool]


class RefusedError(Exception):
    """A request gets an error status and a message in plain text."""

    def __init__(self, message: str, status: int = 400) -> None:
        super().__init__(message)
        self.status = status


def size(text: str) -> int:
    """Return the length in bytes. A byte that is not valid UTF-8 counts as one."""
    return len(text.encode(errors="replace"))


def compile_pattern(text: str) -> re.Pattern[str]:
    """Return a regular expression of a query."""
    if NOT_PORTABLE.search(text):
        raise RefusedError(f"the simulation does not support the regular expression {text}")
    try:
        return re.compile(text, re.ASCII)
    except re.error as error:
        raise RefusedError(f"parse error in the regular expression {text}: {error}") from error


def build_test(operator: str, literal: str, *, whole: bool) -> Test:
    """Return the test for a label matcher, which matches a whole value, or for a line filter."""
    text = literal[1:-1] if literal[0] == "`" else json.loads(literal, strict=False)
    pattern = compile_pattern(text) if "~" in operator else re.compile(re.escape(text))
    match, negated = pattern.fullmatch if whole else pattern.search, operator[0] == "!"
    return lambda value: (match(value) is None) is negated


def parse_query(query: str) -> tuple[list[tuple[str, Test]], list[Test]]:
    """Return the label matchers and the line filters of a query."""
    if not (parts := QUERY.fullmatch(query)):
        raise RefusedError(f"parse error: the simulation supports only a stream selector and line filters: {query}")
    matchers = [(name, build_test(*rest, whole=True)) for name, *rest in re.findall(MATCHER, parts["selector"])]
    if all(test("") for _name, test in matchers):
        raise RefusedError("parse error: a query needs at least one matcher that does not match an empty value")
    filters = [build_test(*found, whole=False) for found in re.findall(FILTER, parts["filters"])]
    return matchers, filters


def parse_number(parameters: dict[str, str], name: str, default: int) -> int:
    """Return a parameter that is a whole number. A time is in nanoseconds."""
    if name not in parameters:
        return default
    if not re.fullmatch(r"[1-9][0-9]{0,9}" if name == "limit" else r"[0-9]{11,19}", parameters[name]):
        raise RefusedError(f"the simulation does not support {name}={parameters[name]}")
    return int(parameters[name])


def check_parameters(parameters: dict[str, str], *optional: str) -> None:
    """Refuse the parameters that this kind of query does not have."""
    if unknown := parameters.keys() - {"query", "start", "end", *optional}:
        raise RefusedError(f"the simulation does not support the parameters {sorted(unknown)}")


def parse_range(parameters: dict[str, str]) -> tuple[int, int]:
    """Return the start and the end of a query."""
    end = parse_number(parameters, "end", time.time_ns())
    start = parse_number(parameters, "start", end - HOUR)
    if not 0 <= end - start <= MAX_QUERY_RANGE:
        raise RefusedError(f"the query time range is negative or exceeds the limit of {MAX_QUERY_RANGE // HOUR}h")
    return start, end


def parse_push(body: bytes) -> list[tuple[dict[str, str], list[Entry]]]:
    """Return the labels and the entries of each stream in a push request."""
    try:
        streams = json.loads(body.decode(errors="surrogateescape"), strict=False)["streams"]
        for stream in streams:
            if not all(isinstance(text, str) for text in itertools.chain(stream["stream"].values(), *stream["values"])):
                raise RefusedError("labels, timestamps and lines must be strings")
        return [(one["stream"], [(int(stamp), line) for stamp, line in one["values"]]) for one in streams]
    except (ValueError, LookupError, TypeError, AttributeError) as error:
        raise RefusedError(f"cannot parse the push request: {error!r}") from error


def check_labels(given: dict[str, str]) -> Labels:
    """Return the labels under which a stream is stored."""
    labels = {name: value for name, value in given.items() if value}
    if not labels:
        raise RefusedError("a stream needs at least one label")
    if len(labels.keys() - {"service_name"}) > MAX_LABELS:
        raise RefusedError(f"a stream has {len(labels)} label names; limit {MAX_LABELS}")
    for name, value in labels.items():
        if not re.fullmatch(NAME, name):
            raise RefusedError(f"invalid label name {name!r}")
        if len(name) > MAX_LABEL_NAME or size(value) > MAX_LABEL_VALUE:
            raise RefusedError(f"label name or value too long: {name:.100}")
    labels.setdefault("service_name", next(filter(None, map(labels.get, SERVICE_LABELS)), "unknown_service"))
    return tuple(sorted(labels.items()))


class Stream:
    """The entries that have one set of labels."""

    def __init__(self) -> None:
        self.entries: list[Entry] = []
        self.known: set[Entry] = set()
        self.newest = self.written_at = 0

    def add(self, entry: Entry) -> bool:
        """Store an entry, unless it is an exact duplicate. Returns whether it is new."""
        if entry in self.known:
            return False
        self.known.add(entry)
        self.entries.append(entry)
        self.newest = max(self.newest, entry[0])
        return True

    def find_problem(self, stamp: int, line: str, now: int) -> str:
        """Return why the entry is rejected, or an empty string."""
        if size(line) > MAX_LINE_BYTES:
            return f"max entry size of {MAX_LINE_BYTES} bytes exceeded by an entry of {size(line)} bytes"
        if not now - MAX_AGE <= stamp <= now + MAX_AHEAD:
            return f"timestamp too {'old' if stamp < now else 'new'}: {stamp}"
        if stamp < self.newest - MAX_BEHIND:
            return f"entry too far behind: {stamp}, the oldest acceptable timestamp is {self.newest - MAX_BEHIND}"
        return ""

    def between(self, start: int, end: int, backward: bool) -> list[Entry]:
        """Return the entries from start up to, but without, end."""
        self.entries.sort()
        found = self.entries[bisect.bisect(self.entries, (start,)) : bisect.bisect(self.entries, (end,))]
        return found[::-1] if backward else found


class Store:
    """All streams. Accepted entries are in a journal before the response is sent, so a kill loses none."""

    def __init__(self, directory: Path, *, is_as_reported: bool = False) -> None:
        self._is_as_reported = is_as_reported
        directory.mkdir(parents=True, exist_ok=True)
        self._streams: dict[Labels, Stream] = {}
        self._allowance, self._counted_at = float(BURST_BYTES), time.monotonic()
        self._journal = (directory / "journal.jsonl").open("a+b")
        self._journal.seek(0)
        for record in self._journal.readlines():
            if not record.endswith(b"\n"):
                # A kill interrupted this write, so its request got no response.
                self._journal.truncate(self._journal.tell() - len(record))
                break
            labels, entries = json.loads(record)
            stream = self._streams.setdefault(tuple(map(tuple, labels)), Stream())
            for stamp, line in entries:
                stream.add((stamp, line))

    def push(self, body: bytes) -> None:
        """Store the valid entries of a request. Raises RefusedError for the first one that is not valid."""
        streams, errors = parse_push(body), []
        self._limit_rate(sum(size(line) for _labels, entries in streams for _stamp, line in entries))
        for labels, entries in streams:
            try:
                self._append(check_labels(labels), entries)
            except RefusedError as error:
                errors.append(error)
        if errors:
            raise errors[0]

    def _limit_rate(self, amount: int) -> None:
        now = time.monotonic()
        self._allowance = min(BURST_BYTES, self._allowance + (now - self._counted_at) * BYTES_PER_SECOND)
        self._counted_at = now
        if amount > self._allowance:
            raise RefusedError(f"ingestion rate limit exceeded ({BYTES_PER_SECOND} bytes/sec) by {amount} bytes", 429)
        self._allowance -= amount

    def _append(self, labels: Labels, entries: list[Entry]) -> None:
        now, stream = time.time_ns(), self._streams.get(labels) or Stream()
        idle = now - STREAM_IDLE
        if stream.written_at < idle and sum(one.written_at >= idle for one in self._streams.values()) >= MAX_STREAMS:
            raise RefusedError(f"maximum active stream limit exceeded ({MAX_STREAMS})", 429)
        self._streams[labels], stream.written_at = stream, now
        added, repeated, problems = [], [], []
        for entry in entries:
            if problem := stream.find_problem(*entry, now):
                problems.append(problem)
            elif stream.add(entry):
                added.append(entry)
            else:
                repeated.append(entry)
        if repeated and self._is_as_reported and "__stream_shard__" not in dict(labels):
            self._append((("__stream_shard__", "1"), *labels), repeated)
        self._journal.write(json.dumps([labels, added]).encode() + b"\n")
        self._journal.flush()
        if problems:
            raise RefusedError(f"{problems[0]}; {len(problems)} of {len(entries)} entries ignored for {dict(labels)}")

    def query(self, parameters: dict[str, str]) -> dict[str, Any]:
        """Return the response of query_range."""
        check_parameters(parameters, "limit", "direction")
        matchers, filters = parse_query(parameters.get("query", ""))
        start, end = parse_range(parameters)
        limit = parse_number(parameters, "limit", 100)
        if (direction := parameters.get("direction", "backward").lower()) not in ("forward", "backward"):
            raise RefusedError(f"invalid direction {direction}")
        if limit > MAX_ENTRIES:
            raise RefusedError(f"max entries limit per query exceeded ({limit} > {MAX_ENTRIES})")
        backward = direction == "backward"

        def read(labels: Labels) -> Iterator[tuple[int, str, Labels]]:
            stream, now = self._streams[labels], time.time_ns()
            is_unflushed = self._is_as_reported and stream.written_at > now - STREAM_IDLE
            first = max(start, now - INGESTERS_WITHIN) if is_unflushed else start
            for stamp, line in stream.between(first, end, backward):
                if all(test(line) for test in filters):
                    yield stamp, line, labels

        selected = self._select(matchers)
        rows = list(itertools.islice(heapq.merge(*map(read, selected), reverse=backward), limit))
        if (total := sum(size(line) for _stamp, line, _labels in rows)) > MAX_RESPONSE_BYTES:
            message = f"response larger than the max message size ({total} vs {MAX_RESPONSE_BYTES})"
            raise RefusedError(message, NO_RESPONSE if self._is_as_reported else 413)
        values: dict[Labels, list[list[str]]] = {}
        for stamp, line, labels in rows:
            values.setdefault(labels, []).append([str(stamp), re.sub("[\ud800-\udfff]", "\ufffd", line)])
        result = [{"stream": dict(labels), "values": entries} for labels, entries in values.items()]
        return {"status": "success", "data": {"resultType": "streams", "result": result}}

    def _select(self, matchers: list[tuple[str, Test]]) -> list[Labels]:
        return [one for one in self._streams if all(test(dict(one).get(name, "")) for name, test in matchers)]


class Handler(BaseHTTPRequestHandler):
    """One connection."""

    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: Listener

    def handle(self) -> None:
        # Tests kill clients, and let them reject the certificate.
        with suppress(ConnectionError, ssl.SSLError):
            super().handle()

    def do_GET(self) -> None:
        """Answer a request."""
        body = self.rfile.read(int(self.headers.get("Content-Length") or 0))
        try:
            with self.server.lock:
                status, answer = self._answer(body)
        except RefusedError as error:
            status, answer = error.status, f"{error}\n"
        if status == NO_RESPONSE:
            # This returns when the client gives up.
            self.rfile.read()
            return
        is_text = isinstance(answer, str)
        content = (answer if is_text else json.dumps(answer)).encode(errors="replace")
        self.send_response(status)
        if status != 204:
            self.send_header("Content-Type", f"{'text/plain' if is_text else 'application/json'}; charset=utf-8")
            self.send_header("Content-Length", str(len(content)))
        self.end_headers()
        self.wfile.write(content)

    do_POST = do_GET  # noqa: N815

    def _answer(self, body: bytes) -> tuple[int, Any]:
        path, _, parameters = self.path.partition("?")
        if "Transfer-Encoding" in self.headers:
            self.close_connection = True
            raise RefusedError("the simulation needs a Content-Length")
        request = f"{self.command} {path}"
        if request == "POST /loki/api/v1/push":
            self.server.store.push(self._decode(body))
            return 204, ""
        if request == "GET /loki/api/v1/query_range":
            result = self.server.store.query(dict(parse_qsl(parameters)))
            self.server.queries += 1
            return 200, result
        if request == "GET /ready":
            return 200, "ready\n"
        if request == "GET /metrics":
            labels = 'route="loki_api_v1_query_range",status_code="200"'
            return 200, f"loki_request_duration_seconds_count{{{labels}}} {self.server.queries}\n"
        if path.startswith(("/loki/api/", "/otlp/")):
            raise RefusedError(f"the simulation does not support {request}")
        raise RefusedError("404 page not found", 404)

    def _decode(self, body: bytes) -> bytes:
        encoding = self.headers.get("Content-Encoding", "")
        if self.headers.get_content_type() != "application/json" or encoding not in ("", "gzip"):
            raise RefusedError("the simulation supports only application/json, plain or with gzip")
        try:
            return gzip.decompress(body) if encoding else body
        except (OSError, EOFError, zlib.error) as error:
            raise RefusedError(f"cannot decompress the push request: {error}") from error

    def log_message(self, *_arguments: Any) -> None:
        """Log no requests."""


class Listener(ThreadingHTTPServer):
    """The server. It processes one request at a time."""

    request_queue_size = 128

    def __init__(self, address: str, port: int, store: Store) -> None:
        super().__init__((address, port), Handler)
        self.store, self.lock, self.queries = store, threading.Lock(), 0


def main() -> None:
    """Serve until the process is killed."""
    parser = argparse.ArgumentParser(description="A simulation of Loki's HTTP API for tests.")
    parser.add_argument("--address", required=True)
    parser.add_argument("--port", required=True, type=int)
    parser.add_argument("--data", required=True, type=Path, help="directory for the stored lines")
    parser.add_argument("--cert", help="certificate file; without it, the server uses plain HTTP")
    parser.add_argument("--key", help="key file of the certificate")
    parser.add_argument("--as-reported", action="store_true", help="add the behavior from bug reports")
    options = parser.parse_args()
    listener = Listener(options.address, options.port, Store(options.data, is_as_reported=options.as_reported))
    if options.cert:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(options.cert, options.key)
        listener.socket = context.wrap_socket(listener.socket, server_side=True, do_handshake_on_connect=False)
    listener.serve_forever()


if __name__ == "__main__":
    main()
