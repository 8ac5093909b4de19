# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A TLS server that asks for a client certificate, and reads its file of client CAs for each connection."""

from __future__ import annotations

import socket
import threading
from contextlib import suppress
from pathlib import Path

from OpenSSL import SSL


class MutualTlsServer:
    """OpenSSL with the key and chain in `file`. It names the CAs in `client_cas`, which Python's ssl cannot do.

    With an empty file, it names no CA. Without a file, it does not ask for a certificate.
    It sends `answer` to each client that it has verified.
    """

    def __init__(self, file: Path, client_cas: Path | None, protocol: int | None = None) -> None:
        self.answer = b"HTTP/1.1 200 OK\r\n\r\n"
        self._file, self._client_cas, self._protocol = file, client_cas, protocol
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.port: int = self._listener.getsockname()[1]
        threading.Thread(target=self._serve, daemon=True).start()

    def __enter__(self) -> MutualTlsServer:
        return self

    def __exit__(self, *_error: object) -> None:
        self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()

    def _serve(self) -> None:
        with suppress(OSError):
            while True:
                sock, _address = self._listener.accept()
                threading.Thread(target=self._answer, args=[sock], daemon=True).start()

    def _answer(self, sock: socket.socket) -> None:
        with suppress(SSL.Error, OSError), sock:
            connection = SSL.Connection(self._create_context(), sock)
            connection.set_accept_state()
            with suppress(SSL.Error):
                connection.do_handshake()
                connection.recv(4096)
                connection.sendall(self.answer)
            # With unread data, closing would reset the connection, and the client could miss the alert.
            sock.shutdown(socket.SHUT_WR)
            while sock.recv(4096):
                pass

    def _create_context(self) -> SSL.Context:
        context = SSL.Context(SSL.TLS_SERVER_METHOD)
        context.use_certificate_chain_file(str(self._file))
        context.use_privatekey_file(str(self._file))
        if self._protocol:
            context.set_min_proto_version(self._protocol)
            context.set_max_proto_version(self._protocol)
        if self._client_cas:
            context.set_verify(SSL.VERIFY_PEER | SSL.VERIFY_FAIL_IF_NO_PEER_CERT)
            if self._client_cas.read_bytes():
                context.load_client_ca(bytes(self._client_cas))
                context.load_verify_locations(str(self._client_cas))
        return context
