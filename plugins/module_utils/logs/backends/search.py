# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Search log backends for a marker line: Loki, Elasticsearch, OpenSearch, a file, or any HTTP query.

A line counts as delivered only when a query to the backend returns it. Many backends log their queries, and those
logs are shipped too. The search must not mistake its own logged query for the line.
Sources: Loki's and Elasticsearch's HTTP API documentation.
"""

from __future__ import annotations

import json
import os
import re
import secrets
import ssl
import time
import urllib.parse
from collections.abc import Callable, Iterable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import Any, NamedTuple, Optional

from ...base.disk.input_files import open_input
from ...base.errors import HttpError, LogsError, ResponseTooLargeError
from ...base.hiding.redaction import Redactor
from ...base.untrusted import DataError, check_types, check_value_count, load_json
from ...net import http_api, transport
from ...net.deadline import TIMEOUTS_PER_REQUEST
from ...net.tls import create_tls_context
from ..marker import is_marker_line, new_marker
from .search_queries import MAX_HITS, find_candidates

MARKER = re.compile(r"[A-Za-z0-9_.-]{8,128}")
"""Valid markers. None of these characters is special in a query language."""
MAX_RESPONSE = 16 * 1024 * 1024
"""Maximum number of bytes to search, in a response or at the end of a file."""
MIN_POLL_SECONDS, MAX_POLL_SECONDS = 0.25, 2.0
"""Seconds between requests. The pause grows over time, so that searches for many hosts do not overload a backend."""
MAX_RETRY_AFTER = 60.0
"""Longest Retry-After to honor, in seconds."""
MAX_CLOCK_SKEW = 60.0
"""Maximum clock difference between the logging host and this machine, in seconds."""
SEARCH_ADVICE = (
    "To search with another login, address or CA file, or to leave out a backend that only accepts lines, see "
    "log_pipeline_search in docs/guides/logs.md."
)

_HEADER = re.compile(r"[!-~]+(?: [!-~]+)*")
_LINE = re.compile(r"[^\r\n]+")


class Backend(NamedTuple):
    """One log backend. See TYPES for the meaning of `type`, `url` and `query`. `timeout` is in seconds."""

    name: str
    type: str
    url: str
    query: str = ""
    user: Optional[str] = None
    password: Optional[str] = None
    token: Optional[str] = None
    tenant: Optional[str] = None
    ca_cert: Optional[str] = None
    timeout: float = 10.0
    connect: Optional[http_api.Connect] = None

    def __repr__(self) -> str:
        return f"<Backend {self.name}>"


class Result(NamedTuple):
    """A search result. `seconds` is the duration of the search. `problem` is the last error message, or ""."""

    found: bool
    seconds: float
    problem: str


Search = Callable[[Backend, str, float], bool]


def check(backends: Sequence[Backend], marker: str) -> None:
    """Reject options that would fail on every attempt. Raises LogsError."""
    if not MARKER.fullmatch(marker):
        raise LogsError(f"{marker!r:.60} is not a valid marker: use 8 to 128 letters, digits, '_', '.' and '-'.")
    if not backends:
        raise LogsError("The backends option is empty. List the backends that must receive the line.")
    names = [backend.name for backend in backends]
    for name in names:
        if names.count(name) > 1:
            raise LogsError(f"Two backends are named {name}. Give each backend its own name.")
    for backend in backends:
        validate_backend(backend)


def validate_backend(backend: Backend) -> None:
    """Reject the options of one backend that would fail on every attempt. Raises LogsError."""
    name = backend.name
    if backend.timeout <= 0:
        raise LogsError(f"{name}: the timeout option is {backend.timeout:g}. Set a number of seconds above 0.")
    if backend.type == "file":
        return
    _validate_url(backend)
    for option, regex in (("token", _HEADER), ("tenant", _HEADER), ("password", _LINE)):
        if not regex.fullmatch(getattr(backend, option) or "x"):
            raise LogsError(
                f"{name}: {option} has a line break or another character that is not valid in an HTTP header. If it "
                "was read from a file, remove the trailing line break."
            )
    if backend.type == "http" and backend.query:
        _build_body(backend, "marker", 0)
    if backend.type == "http" and not re.search(r"\{(marker|pattern)\}", backend.url + backend.query):
        raise LogsError(f"{name}: neither the url nor the query option has {{marker}}, so no line can be found.")
    _create_tls_context(backend)


def _validate_url(backend: Backend) -> None:
    with suppress(ValueError):
        parts = urllib.parse.urlsplit(backend.url)
        # Reading an invalid port raises ValueError.
        complete = parts.scheme in ("http", "https") and parts.hostname and parts.port != 0 and "@" not in parts.netloc
        if complete and _HEADER.fullmatch(backend.url) and " " not in backend.url:
            return
    raise LogsError(
        f"{backend.name}: the url option must have the form https://HOST:PORT or http://HOST:PORT, without credentials."
    )


def _describe_backend(backend: Backend) -> str:
    # Omit the path and query, which may contain a key.
    parts = urllib.parse.urlsplit(backend.url)
    return f"{backend.name} ({parts.scheme}://{parts.netloc})"


def _create_tls_context(backend: Backend) -> Optional[ssl.SSLContext]:
    # Loading the system's CA certificates takes up to 0.1 s, and plain HTTP does not need them.
    if backend.url.startswith("http://") and not backend.ca_cert:
        return None
    try:
        return create_tls_context(backend.ca_cert)
    except (OSError, ValueError) as error:
        reason = getattr(error, "strerror", None) or error
        raise LogsError(f"{backend.name}: cannot use {backend.ca_cert} as CA certificates: {reason}.") from error


def contains_marker(backend: Backend, marker: str, since: float) -> bool:
    """Return whether the backend contains a line with the marker.

    Args:
        marker: the text to search for. It must match the MARKER regular expression.
        since: seconds since the epoch; older lines are ignored.

    Raises LogsError.
    """
    return TYPES[backend.type](backend, marker, since)


def check_searches(backends: Sequence[Backend]) -> None:
    """Search each backend for a line that nobody has logged. Raises LogsError with every failed search."""
    marker = new_marker()
    check(backends, marker)
    results = wait(backends, marker, time.time(), 0, _search_before_first_line)
    problems = [result.problem for result in results.values() if result.problem]
    if problems:
        raise LogsError(f"Cannot search the log backends: {' '.join(problems)} {SEARCH_ADVICE} Nothing was changed.")


def _search_before_first_line(backend: Backend, marker: str, since: float) -> bool:
    try:
        return contains_marker(backend, marker, since)
    except HttpError as error:
        # The first line creates the index. Any other API may report an empty result in this way.
        is_empty = error.status == 404 and (backend.type == "http" or "no such index" in error.reason)
        if not is_empty:
            raise
    return False


def wait(
    backends: Sequence[Backend],
    marker: str,
    since: float,
    timeout: float,
    search: Search = contains_marker,
    sleep: Callable[[float], None] = time.sleep,
    monotonic: Callable[[], float] = time.monotonic,
) -> dict[str, Result]:
    """Search all backends simultaneously until each returns the line or `timeout` seconds pass. Return results by name.

    A slow backend does not delay the others. An unreachable backend is retried. A timeout of 0 searches each backend
    once.
    """
    start_time = monotonic()

    def poll_backend(backend: Backend) -> Result:
        while True:
            elapsed = monotonic() - start_time
            request_timeout = min(backend.timeout, max(timeout - elapsed, 1.0)) if timeout > 0 else backend.timeout
            try:
                found, problem = search(backend._replace(timeout=request_timeout), marker, since), ""
            except LogsError as error:
                found, problem = False, str(error)
            elapsed = monotonic() - start_time
            if found or elapsed >= timeout:
                return Result(found, round(elapsed, 3), problem)
            sleep(min(timeout - elapsed, max(MIN_POLL_SECONDS, min(MAX_POLL_SECONDS, elapsed / 10))))

    with ThreadPoolExecutor(max_workers=max(1, len(backends))) as pool:
        return dict(zip((backend.name for backend in backends), pool.map(poll_backend, backends)))


def pattern(marker: str) -> str:
    """Return a regular expression that matches the marker but does not contain it, so logged queries never match."""
    return f"{marker[:-1]}[{marker[-1]}]"


def _confirm(backend: Backend, marker: str, records: Iterable[object]) -> bool:
    """Return whether one of the records is the marker line. Raises LogsError if the records only mention it."""
    mentioned = False
    for record in records:
        if is_marker_line(record, marker):
            return True
        mentioned = mentioned or marker in str(record)
    if mentioned:
        raise LogsError(f"{backend.name} has lines that mention the marker, such as a logged search, but not the line.")
    return False


def _parse_line(line: str) -> object:
    try:
        check_value_count(line)
        return load_json(line)
    except ValueError:
        return line


def _find_lines(content: bytes, marker: str) -> Iterable[object]:
    return (_parse_line(line.decode(errors="replace")) for line in content.split(b"\n") if marker.encode() in line)


def _search_loki(backend: Backend, marker: str, since: float) -> bool:
    selector = backend.query or '{job="fluent-bit"}'
    parameters = {
        "query": f"{selector} |~ `{pattern(marker)}`",
        "start": str(int((since - MAX_CLOCK_SKEW) * 1e9)),
        "end": str(int((max(time.time(), since) + MAX_CLOCK_SKEW) * 1e9)),
        # The line is older than the lines that mention it.
        "direction": "forward",
        "limit": str(MAX_HITS),
    }
    response = call_api(backend, "GET", f"/loki/api/v1/query_range?{urllib.parse.urlencode(parameters)}")
    with suppress(LookupError, TypeError, DataError):
        check_types(response, {"data": {"result": [{"values": [list]}]}})
        lines = [str(value[1]) for stream in response["data"]["result"] for value in stream["values"]]
        return _confirm(backend, marker, map(_parse_line, lines))
    raise LogsError(f"{_describe_backend(backend)} does not respond like Loki. Check the url option.")


def format_index_path(backend: Backend) -> str:
    """Return the path of a backend's indices. A date in a name stands for any date."""
    names = re.sub(r"%[^,]*", "*", backend.query or "_all")
    return "/" + urllib.parse.quote(names, safe="*,-_")


def _search_elasticsearch(backend: Backend, marker: str, since: float) -> bool:
    index = format_index_path(backend)
    seconds = TIMEOUTS_PER_REQUEST * backend.timeout
    deadline = time.monotonic() + seconds

    def request(path: str, body: Any) -> Any:
        # The server chooses the number of fields, and therefore the number of requests.
        if time.monotonic() > deadline:
            raise LogsError(f"{_describe_backend(backend)} did not finish the search of all fields in {seconds:g} s.")
        return call_api(backend, "GET" if body is None else "POST", f"{index}/{path}", body)

    with suppress(KeyError, TypeError, DataError):
        return _confirm(backend, marker, find_candidates(request, _describe_backend(backend), marker, since))
    raise LogsError(
        f"{_describe_backend(backend)} does not respond like Elasticsearch or OpenSearch. Check the url option."
    )


def _search_http(backend: Backend, marker: str, since: float) -> bool:
    content, unknown = _query_http(backend, marker, since), secrets.token_hex(len(marker) // 2 + 1)
    if marker.encode() not in content:
        return False
    if unknown.encode() in _query_http(backend, unknown, since):
        raise LogsError(
            f"{backend.name} echoes the query in its response, so a match does not prove that the line exists. Use "
            "{pattern} instead of {marker}, or change the request so that the response omits the query."
        )
    document = _parse_line(content.decode(errors="replace"))
    return _confirm(backend, marker, _find_lines(content, marker) if isinstance(document, str) else [document])


def _query_http(backend: Backend, marker: str, since: float) -> bytes:
    body = _build_body(backend, marker, since) if backend.query else None
    address = _substitute(backend.url, {**_placeholders(marker, since), "pattern": urllib.parse.quote(pattern(marker))})
    return _fetch(backend, address, body)


def _placeholders(marker: str, since: float) -> dict[str, str]:
    return {"marker": marker, "pattern": pattern(marker), "since": str(int(since))}


def _substitute(text: str, values: Mapping[str, str]) -> str:
    for name, value in values.items():
        text = text.replace(f"{{{name}}}", value)
    return text


def _build_body(backend: Backend, marker: str, since: float) -> Any:
    try:
        return load_json(_substitute(backend.query, _placeholders(marker, since)))
    except ValueError as error:
        raise LogsError(f"{backend.name}: the query option is not JSON: {error}.") from error


def _search_file(backend: Backend, marker: str, _since: float) -> bool:
    path = backend.url
    try:
        with os.fdopen(open_input(path), "rb") as file:
            file.seek(max(0, os.fstat(file.fileno()).st_size - MAX_RESPONSE))
            return _confirm(backend, marker, _find_lines(file.read(MAX_RESPONSE), marker))
    except FileNotFoundError:
        return False
    except OSError as error:
        raise LogsError(f"{backend.name}: cannot read {path}: {error.strerror}.") from error


TYPES: Mapping[str, Callable[[Backend, str, float], bool]] = {
    "loki": _search_loki,
    "elasticsearch": _search_elasticsearch,
    "opensearch": _search_elasticsearch,
    "http": _search_http,
    "file": _search_file,
}
"""Search functions by backend type. The meaning of url and query depends on the type:

- loki: base URL and stream selector.
- elasticsearch, opensearch: base URL and index.
- http: full URL and JSON body, with {marker} or {pattern} and optionally {since}. The response must include the line.
- file: url is the file path.
"""


def call_api(backend: Backend, method: str, path: str, body: Any = None, pauses: Sequence[float] = ()) -> Any:
    """Send a request to a backend, and return the parsed response. Raises LogsError.

    `pauses` has the seconds to wait before each retry while the backend is overloaded.
    """
    return parse_response(backend, fetch_response(backend, method, path, body, pauses))


def fetch_response(backend: Backend, method: str, path: str, body: Any = None, pauses: Sequence[float] = ()) -> bytes:
    """Return the response of `call_api` before it is parsed. Raises LogsError."""
    try:
        return _fetch(backend, backend.url.rstrip("/") + path, body, method, pauses)
    except HttpError as error:
        if error.reason and error.status != 401 and backend.type != "loki":
            error.args = (
                f"{_describe_backend(backend)} answered {method} {path} with HTTP {error.status}: {error.reason}.",
            )
        raise


def _read_reason(body: bytes, backend: Backend) -> str:
    # Loki's errors are plain text. An HTML page comes from a proxy.
    is_text = backend.type == "loki" and not body.lstrip().startswith(b"<")
    reason = body[:65536].decode(errors="replace") if is_text else ""
    with suppress(ValueError, LookupError, TypeError):
        cause = load_json(body[:65536])["error"]
        # The innermost cause is the most specific one.
        while isinstance(cause, dict) and cause.get("caused_by"):
            cause = cause["caused_by"]
        reason = str(cause if isinstance(cause, str) else cause["reason"])
        if cause["type"] == "index_closed_exception":
            reason = f"the index {cause['index']} is closed. Open it, or leave it out of the option query"
    # Hide the credentials first. A module cannot recognize them after they are cut.
    redactor = Redactor({"token": backend.token, "password": backend.password})
    return " ".join(redactor.text(reason).split())[:300].rstrip(".")


def parse_response(backend: Backend, content: bytes) -> Any:
    """Return the value of a response. Raises LogsError."""
    try:
        if len(content) >= MAX_RESPONSE:
            raise ResponseTooLargeError(f"{_describe_backend(backend)} returned more than {MAX_RESPONSE} bytes.")
        _check_size(backend, content)
        return load_json(content)
    except ValueError as error:
        raise LogsError(f"{_describe_backend(backend)} did not return JSON. Check the url option.") from error


def _check_size(backend: Backend, content: bytes) -> None:
    try:
        check_value_count(content)
    except DataError as error:
        raise ResponseTooLargeError(f"{_describe_backend(backend)} returned too much: {error}.") from error


def _fetch(
    backend: Backend, address: str, body: Any = None, method: Optional[str] = None, pauses: Sequence[float] = ()
) -> bytes:
    # A cached result would lack the lines that have arrived late.
    headers = {"Accept": "application/json", "Cache-Control": "no-cache"}
    if backend.token:
        headers["Authorization"] = f"Bearer {backend.token}"
    elif backend.user:
        headers.update(http_api.basic_login(backend.user, backend.password))
    if backend.tenant:
        headers["X-Scope-OrgID"] = backend.tenant
    data = None if body is None else json.dumps(body).encode()
    if data is not None:
        headers["Content-Type"] = "application/json"
    verb, context = method or ("GET" if data is None else "POST"), _create_tls_context(backend)
    try:
        response = http_api.request(
            verb,
            address,
            backend.timeout,
            MAX_RESPONSE,
            data,
            headers,
            context=context,
            use_proxy=not backend.connect,
            connect=backend.connect,
        )
    except transport.HttpError as error:
        raise LogsError(f"{_describe_backend(backend)} is not responding: {error.reason}.") from error
    if 200 <= response.status < 300:
        return response.body
    # After a gateway error, a POST may have advanced a scroll, and its retry would skip a page.
    if pauses and (response.status == 429 or (verb == "GET" and response.status in (502, 503, 504))):
        time.sleep(max(pauses[0], min(response.retry_after or 0, MAX_RETRY_AFTER)))
        return _fetch(backend, address, body, method, pauses[1:])
    is_loki = backend.type == "loki"
    reason = _read_reason(response.body, backend) if method or is_loki else ""
    quote = f": {reason}" if reason and is_loki and response.status >= 400 and response.status not in (401, 404) else ""
    hint = " Check its credentials." if response.status in (401, 403) else "" if quote else " Check the url option."
    if response.status == 429 or response.status >= 500:
        hint = " It is reachable, but temporarily unavailable."
    failure = HttpError(f"{_describe_backend(backend)} returned HTTP {response.status}{quote}.{hint}")
    failure.status, failure.reason = response.status, reason
    raise failure
