# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A proxy that adds TLS and authentication to a log store.

It accepts the tokens in /etc/gate/tokens, one per line, as bearer tokens and as passwords. While /etc/gate/reject
exists, it returns 400.

python3 gate.py ADDRESS PORT UPSTREAM_PORT
"""

from __future__ import annotations

import base64
import http.client
import ssl
import sys
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

TOKENS, CERTIFICATE, KEY = Path("/etc/gate/tokens"), "/etc/gate/cert.pem", "/etc/gate/key.pem"


class AuthProxy(BaseHTTPRequestHandler):
    """The connection of one client."""

    protocol_version = "HTTP/1.1"
    upstream = 0
    timeout = 30

    def do_GET(self) -> None:
        """Forward the request to the log store, and return the answer."""
        body = self.rfile.read(int(self.headers.get("Content-Length") or 0))
        scheme, _space, token = self.headers.get("Authorization", "").partition(" ")
        if scheme == "Basic":
            token = base64.b64decode(token).decode().partition(":")[2]
        if token not in TOKENS.read_text().split():
            self._respond(401, b"")
            return
        if Path("/etc/gate/reject").exists():
            self._respond(400, b"")
            return
        headers = {name: value for name, value in self.headers.items() if name.lower().startswith("content-")}
        store = http.client.HTTPConnection("127.0.0.1", self.upstream, timeout=20)
        try:
            store.request(self.command, self.path, body, headers)
            response = store.getresponse()
            self._respond(response.status, response.read())
        except (OSError, http.client.HTTPException):
            self._respond(502, b"")
        finally:
            store.close()

    do_POST = do_GET  # noqa: N815

    def _respond(self, status: int, body: bytes) -> None:
        # A client that disconnected repeats its request.
        with suppress(OSError):
            self.send_response(status)
            if status != 204:
                self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    def log_message(self, format: str, *args: object) -> None:  # noqa: A002
        """Log nothing."""


class _Server(ThreadingHTTPServer):
    daemon_threads = True

    def handle_error(self, request: object, client_address: object) -> None:
        """Ignore failed handshakes."""


if __name__ == "__main__":
    AuthProxy.upstream = int(sys.argv[3])
    server = _Server((sys.argv[1], int(sys.argv[2])), AuthProxy)
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    context.load_cert_chain(CERTIFICATE, KEY)
    # The handshake runs in the connection's own thread, so that a stalled client does not block the others.
    server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
    server.serve_forever()
