# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Round-robin load balancers on loopback, in front of the lab's Vault nodes."""

from __future__ import annotations

import itertools
import select
import socket
import socketserver
import ssl
import threading
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler
from pathlib import Path
from urllib.parse import urlsplit

from .vault import VaultNode


class _Server(socketserver.ThreadingTCPServer):
    daemon_threads = True

    def handle_error(self, _request, _client_address):
        """Ignore a client that hangs up, and a node that is down."""


@contextmanager
def _serve(handler, host: str = "127.0.0.1", port: int = 0) -> Iterator[int]:
    with _Server((host, port), handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield server.server_address[1]
        finally:
            server.shutdown()


@contextmanager
def balance_connections(nodes: Sequence[VaultNode], host: str = "127.0.0.1", port: int = 0) -> Iterator[int]:
    """Pass each TCP connection to the next node, and yield the port. TLS ends at the node. `nodes` may change."""
    turns = itertools.count()

    class Handler(socketserver.BaseRequestHandler):
        def handle(self):
            target = urlsplit(nodes[next(turns) % len(nodes)].address)
            with socket.create_connection((target.hostname, target.port)) as node, suppress(OSError):
                peers = {node: self.request, self.request: node}
                while True:
                    source = select.select(list(peers), [], [])[0][0]
                    if not (data := source.recv(65536)):
                        return
                    peers[source].sendall(data)

    with _serve(Handler, host, port) as bound:
        yield bound


@contextmanager
def balance_requests(nodes: Sequence[VaultNode], certificate: tuple[Path, Path], instances: int = 1) -> Iterator[int]:
    """End TLS, pass each request to the next node, and yield the port. Each instance has its own TLS sessions."""
    contexts = [ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER) for _instance in range(instances)]
    for context in contexts:
        context.load_cert_chain(*certificate)
    turns, instance_turns = itertools.cycle(nodes), itertools.cycle(contexts)

    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def setup(self):
            self.request = next(instance_turns).wrap_socket(self.request, server_side=True)
            super().setup()

        def finish(self):
            super().finish()
            self.request.close()

        def forward(self):
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            token = self.headers.get("X-Vault-Token", "")
            response = next(turns).request(self.command, self.path.removeprefix("/v1/"), token=token, data=body)
            self.send_response_only(response.status_code)
            # The order of the node's headers stays, as with HAProxy.
            for name, value in response.headers.items():
                if name not in ("Content-Length", "Transfer-Encoding"):
                    self.send_header(name, value)
            self.send_header("Content-Length", str(len(response.content)))
            self.end_headers()
            self.wfile.write(response.content)

        do_GET = do_PUT = do_POST = forward  # noqa: N815

    with _serve(Handler) as bound:
        yield bound
