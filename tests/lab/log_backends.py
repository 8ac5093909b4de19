# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""One backend for each type of output, behind one interface that returns the numbers of the delivered lines.

OpenSearch, Elasticsearch and the S3 server (SeaweedFS) are real. The receivers of the types http and opentelemetry are
simulated, and so is Loki unless LOKI_BIN is set.
"""

from __future__ import annotations

import gzip
import re
import threading
import time
from collections import Counter
from collections.abc import Iterable, Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

import requests

from .cloud import SeaweedFS
from .loki import Loki, real_loki
from .processes import Server, free_port
from .search import SearchServer

TYPES = ("loki", "opentelemetry", "http", "opensearch", "es", "s3")


def simulated_types() -> tuple[str, ...]:
    """Return those of TYPES that have a simulated backend."""
    return ("opentelemetry", "http") if real_loki() else ("loki", "opentelemetry", "http")


def count_numbers(texts: Iterable[str]) -> Counter[int]:
    """Return how often each line number, written as ``line=N``, occurs in the texts."""
    return Counter(int(number) for text in texts for number in re.findall(r"line=(\d+) ", text))


class Backend:
    """A backend that is not started yet.

    Attributes:
        options: the options of `configure_host` that make it the primary output, or the copy in S3.
        alias: the alias of that output.
    """

    alias = "primary"
    server: Server
    options: dict[str, Any]

    def start(self) -> None:
        """Start the backend."""
        self.server.start()

    def kill(self) -> None:
        """Stop the backend."""
        self.server.kill()

    def read(self) -> Iterator[str]:
        """Yield the stored text."""
        raise NotImplementedError

    def numbers(self) -> Counter[int]:
        """Return how often each line is stored, by line number."""
        return count_numbers(self.read())


def _output(kind: str, port: int, **more: Any) -> dict[str, Any]:
    return {"type": kind, "host": "127.0.0.1", "port": port, "tls": False, **more}


class LokiBackend(Backend):
    """The simulated Loki, or the one in LOKI_BIN, with the default limits.

    Args:
        page: lines per query. Loki refuses a response of more than 4 MB, so long lines need a smaller number.
    """

    def __init__(self, directory: Path, page: int = 5000) -> None:
        self.server = loki = Loki(directory)
        self.url, self._page = loki.url, page
        self.options = {"primary": _output("loki", loki.port)}

    def read(self) -> Iterator[str]:
        start = time.time_ns() - 6 * 3600 * 10**9
        while True:
            query: dict[str, Any] = {"query": '{job="fluent-bit"}', "start": start, "limit": self._page}
            response = requests.get(
                f"{self.url}/loki/api/v1/query_range", params={**query, "direction": "forward"}, timeout=60
            )
            response.raise_for_status()
            values = [value for stream in response.json()["data"]["result"] for value in stream["values"]]
            if len(values) < query["limit"]:
                yield from (value[1] for value in values)
                return
            # The next page starts with all lines of the last timestamp.
            start = max(int(value[0]) for value in values)
            yield from (value[1] for value in values if int(value[0]) < start)


class SearchBackend(Backend):
    """OpenSearch or Elasticsearch."""

    def __init__(self, directory: Path, kind: str) -> None:
        self.server = self.search = SearchServer(directory, "elasticsearch" if kind == "es" else kind, heap="1g")
        self.options = {"primary": _output(kind, self.search.port)}

    def read(self) -> Iterator[str]:
        return (str(document.get("log")) for document in self.search.documents())


class BucketBackend(Backend):
    """An S3 server with the bucket `logs`."""

    alias = "s3"

    def __init__(self, directory: Path) -> None:
        self.server = self._store = SeaweedFS(directory)
        self._store.env["S3_BUCKET"] = "logs"
        self.options = {
            "s3": {"bucket": "logs", "region": "us-east-1", "endpoint": self._store.endpoint, "upload_seconds": 5},
            "secrets": {name: value for name, value in self._store.environment.items() if "KEY" in name},
        }

    def read(self) -> Iterator[str]:
        client = self._store.s3()
        has_bucket = client.list_buckets()["Buckets"]
        for item in client.list_objects_v2(Bucket="logs").get("Contents", []) if has_bucket else []:
            yield gzip.decompress(client.get_object(Bucket="logs", Key=item["Key"])["Body"].read()).decode()


class HttpBackend(Backend):
    """A simulated backend that stores the body of each request that it accepts.

    Attributes:
        status: the status of each response. 204 accepts the request.
        max_bytes: a larger request gets the status 413.
        token: if it is set, a request without this bearer token gets the status 401.
    """

    def __init__(self, kind: str = "http", address: str = "127.0.0.1") -> None:
        self.status, self.max_bytes, self.token = 204, 10**9, ""
        self._address, self.port = address, free_port()
        self.options = {"primary": _output(kind, self.port, host=address)}
        self._bodies: list[bytes] = []
        self._http: ThreadingHTTPServer | None = None

    def start(self) -> None:
        backend = self

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_POST(self) -> None:
                body = self.rfile.read(int(self.headers["Content-Length"]))
                self.send_response(backend.receive(body, self.headers.get("Authorization", "")))
                self.send_header("Content-Length", "0")
                self.end_headers()

            def log_message(self, *_arguments: Any) -> None:
                pass

        class Listener(ThreadingHTTPServer):
            request_queue_size = 128

        self._http = Listener((self._address, self.port), Handler)
        threading.Thread(target=self._http.serve_forever, daemon=True).start()

    def receive(self, body: bytes, authorization: str) -> int:
        """Return the status for a request, and store its body if the status is 204."""
        if self.token and authorization != f"Bearer {self.token}":
            return 401
        status = 413 if len(body) > self.max_bytes else self.status
        if status == 204:
            self._bodies.append(body)
        return status

    def kill(self) -> None:
        if self._http:
            self._http.shutdown()
            self._http.server_close()

    def read(self) -> Iterator[str]:
        return (body.decode(errors="replace") for body in list(self._bodies))


def create_backend(kind: str, directory: Path) -> Backend:
    """Return the backend for one of TYPES."""
    if kind == "loki":
        return LokiBackend(directory)
    if kind in ("opensearch", "es"):
        return SearchBackend(directory, kind)
    return BucketBackend(directory) if kind == "s3" else HttpBackend(kind)
