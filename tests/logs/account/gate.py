# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A proxy between the hosts and a backend on loopback. It causes the outages, and counts the writer's lines."""

from __future__ import annotations

import http.client
import threading
from contextlib import closing, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from lab.processes import free_port

from .writer import WORD

_WRITE_PATHS = ("/push", "/_bulk")


class Gate(ThreadingHTTPServer):
    """Without `backend_port`, the gate is a backend that only accepts lines.

    Attributes:
        is_down: whether each connection ends without a response.
        allowance: how many more requests with the writer's lines may pass, or None for all. Marker lines always pass.
        copies: how often the backend gets each request with the writer's lines. With 0, they are lost unseen.
        hold: while a test holds this lock, the requests with the writer's lines wait.
        offered: the number of the writer's lines in all requests.
        refused: the number of requests above the allowance.
    """

    request_queue_size = 128

    def __init__(self, address, backend_port=None):
        self.backend_port = backend_port
        self.is_down = False
        self.allowance = None
        self.copies = 1
        self.offered = 0
        self.refused = 0
        self.hold = threading.Lock()
        self._lock = threading.Lock()
        super().__init__((address, free_port()), _Handler)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def close(self):
        self.shutdown()
        self.server_close()

    def admit(self, lines):
        """Return whether a request with this number of the writer's lines may pass."""
        with self._lock:
            self.offered += lines
            if not lines or self.allowance is None:
                return True
            if not self.allowance:
                self.refused += 1
                return False
            self.allowance -= 1
            return True


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self):
        # The test kills clients and backends.
        with suppress(ConnectionError, http.client.HTTPException):
            super().handle()

    def do_GET(self):
        body = self.rfile.read(int(self.headers.get("Content-Length") or 0))
        if self.server.is_down:
            self.close_connection = True
            return
        is_write = self.path.endswith(_WRITE_PATHS)
        if is_write and not self.server.admit(body.count(WORD.encode())):
            self._respond(503, b"{}")
            return
        if is_write and WORD.encode() in body:
            with self.server.hold:
                pass
        copies = self.server.copies if is_write and WORD.encode() in body else 1
        responses = [self._forward(body) for _copy in range(copies if self.server.backend_port else 0)]
        self._respond(*(responses[0] if responses else (200, b'{"errors":false,"items":[]}')))

    do_POST = do_PUT = do_DELETE = do_GET  # noqa: N815

    def _forward(self, body):
        headers = {name: value for name, value in self.headers.items() if name.lower() != "accept-encoding"}
        with closing(http.client.HTTPConnection("127.0.0.1", self.server.backend_port, timeout=60)) as backend:
            backend.request(self.command, self.path, body, headers)
            response = backend.getresponse()
            return response.status, response.read()

    def _respond(self, status, body):
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_arguments):
        """Log no requests."""
