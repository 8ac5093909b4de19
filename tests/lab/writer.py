# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A client that writes all the time to every node that accepts, and keeps what was acknowledged."""

from __future__ import annotations

import http.client
import itertools
import secrets
import ssl
import threading
import time
from collections.abc import Iterable, Mapping
from typing import NamedTuple

from .pki import FAST_CURVE
from .processes import wait_for

MOUNT = "writes"
"""A KV engine of version 1. Each write has its own key."""


class Write(NamedTuple):
    """An acknowledged write, with the times of `time.monotonic`."""

    key: str
    host: str
    sent: float
    acknowledged: float


class Writer:
    """Context manager with one thread for each node, so that a node that hangs delays no other write.

    Args:
        addresses: the IP address of each node, by host. It may end with a colon and a port.
        interval: seconds between two writes to one node.
    """

    def __init__(self, addresses: Mapping[str, str], ca_file: str, token: str, interval: float = 0.5) -> None:
        self.prefix = f"{MOUNT}/{secrets.token_hex(4)}"
        self.writes: list[Write] = []
        self._token, self._interval = token, interval
        self._context = ssl.create_default_context(cafile=ca_file)
        self._context.set_ecdh_curve(FAST_CURVE)
        self._stopped = threading.Event()
        self._threads = [
            threading.Thread(target=self._write, args=(host, address, interval * number / len(addresses)))
            for number, (host, address) in enumerate(addresses.items())
        ]
        self._ended = 0.0

    def trust(self, ca_file: str) -> None:
        """Accept the certificates of a further CA."""
        self._context.load_verify_locations(ca_file)

    def __enter__(self) -> Writer:
        for thread in self._threads:
            thread.start()
        return self

    def __exit__(self, *_error: object) -> None:
        self.stop()

    def stop(self) -> None:
        """Stop writing, and wait for the last answers."""
        self._ended = self._ended or time.monotonic()
        self._stopped.set()
        for thread in self._threads:
            thread.join()

    def wait_accepted(self, hosts: Iterable[str], count: int = 3) -> None:
        """Wait until these hosts have acknowledged `count` further writes."""
        since, hosts = time.monotonic(), set(hosts)
        wait_for(f"{sorted(hosts)} accept writes", lambda: len(self.list_accepted(hosts, since)) >= count)

    def list_accepted(self, hosts: Iterable[str], since: float) -> list[Write]:
        """Return the acknowledged writes that were sent to these hosts after this time, the earliest answer first."""
        hosts = set(hosts)
        return [write for write in self.writes if write.host in hosts and write.sent >= since]

    def list_lost(self, stored: Iterable[str]) -> list[Write]:
        """Return the acknowledged writes that are not among the keys below `prefix`."""
        stored = set(stored)
        return [write for write in self.writes if write.key not in stored]

    @property
    def longest_pause(self) -> float:
        """The longest time without an acknowledgment from any node, from the first one to the end."""
        times = sorted([*(write.acknowledged for write in self.writes), self._ended or time.monotonic()])
        return max((later - earlier for earlier, later in itertools.pairwise(times)), default=0.0)

    def _write(self, host: str, address: str, offset: float) -> None:
        port = None if ":" in address else 8200
        connection = http.client.HTTPSConnection(address, port, timeout=1, context=self._context)
        self._stopped.wait(offset)
        for number in itertools.count():
            key, sent = f"{host}-{number}", time.monotonic()
            try:
                if connection.sock is None:
                    # A short timeout finds a node soon after it returns. An answer may take longer.
                    connection.connect()
                    connection.sock.settimeout(5)
                connection.request("PUT", f"/v1/{self.prefix}/{key}", b'{"a": "b"}', {"X-Vault-Token": self._token})
                response = connection.getresponse()
                response.read()
                if response.status == 204:
                    self.writes.append(Write(key, host, sent, time.monotonic()))
            except (OSError, http.client.HTTPException):
                connection.close()
            if self._stopped.wait(max(0.0, sent + self._interval - time.monotonic())):
                break
        connection.close()
