# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The reader of many paths keeps its connection, and each read has a total deadline."""

import time

from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.fast_reads import FastReader
from unit.notify.webserver import read_request, serving

BODY = b'Content-Length: 8\r\n\r\n{"a": 1}'


def open_reader(server, timeout):
    return FastReader(VaultClient(Connection(f"http://127.0.0.1:{server.port}", timeout=timeout)))


def test_connection_is_reused_until_the_server_closes_it():
    connections = []

    def answer_twice(sock):
        connections.append(sock)
        for header in (b"", b"Connection: close\r\n"):
            read_request(sock)
            sock.sendall(b"HTTP/1.1 200 OK\r\n" + header + BODY)

    with serving(answer_twice) as server:
        reader = open_reader(server, 10)
        assert [reader.get("x") for _ in range(4)] == [{"a": 1}] * 4
    assert len(connections) == 2


def test_slow_headers_end_at_the_deadline():
    def trickle(sock):
        read_request(sock)
        sock.sendall(b"HTTP/1.1 200 OK\r\n")
        for _ in range(50):
            time.sleep(0.02)
            sock.sendall(b"X: y\r\n")
        sock.sendall(BODY)

    with serving(trickle) as server:
        assert open_reader(server, 0.1).get("x") is None
