# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read from the recovered cluster as its clients do: at their address, and with their CA.

A surviving old node and a copy have the same cluster ID, secrets and logins. Only the recovered cluster has a marker
that was created there just now. Its lookup needs no login, so no other server gets a token.
"""

from __future__ import annotations

import threading
from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path

from ....base.disk.files import new_file
from ....base.errors import CustodesError, RecoveryError
from ....net.addresses import normalize_address
from ....pki.node_names import drop_temporary
from ....vault_api.client import VaultClient
from ....vault_api.connection import Connection
from ....vault_api.mounts.secrets import check_secret
from ....vault_api.nodes.shared_addresses import ask_as_client, ask_each_address, drop_own_ways, explain_for_clients
from ...kit.content import read_certificates
from ..engine.context import Context
from ..engine.settings import Settings
from ..restore.marker import has_marker, issue_marker

_POLL_SECONDS = 0.25
_MARKER_SECONDS = 3600


def get_address(settings: Settings) -> str:
    """Return the clients' address, or "" if neither a variable nor the kit has it."""
    return normalize_address(settings.client_addr or settings.clients.get("url") or "").rstrip("/")


def save_real_cas(context: Context, source: str) -> str | None:
    """Return a copy of a CA file without a temporary CA, or None for the system's CAs. Raises FileError."""
    certificates = drop_temporary(read_certificates(Path(source)).decode()) if source else ""
    if not certificates:
        return None
    path = context.directory / "real-ca.pem"
    with new_file(path, sync=False) as file:
        file.write(certificates.encode())
    return str(path)


def _connect(context: Context) -> Connection:
    settings, url = context.settings, get_address(context.settings)
    recorded = settings.clients
    known = recorded.get("client_ca_cert", "") if recorded else settings.ca_cert
    ca_cert = settings.client_ca_cert or save_real_cas(context, known)
    connection = replace(context.connection(url, settings.login_namespace), ca_cert=ca_cert)
    if url not in context.nodes:
        name = recorded.get("tls_server_name") if url == recorded.get("url") else None
        connection = drop_own_ways(replace(connection, tls_server_name=name))
    return connection.for_polling(connect_timeout=1.5, timeout=5.0)


class Probe:
    """Asks at the clients' address in the background. Raises CustodesError.

    Attributes:
        reached_at: the time since which that address has led to the recovered cluster, or None.
        problem: the reason why the last attempt has failed.
    """

    def __init__(self, context: Context) -> None:
        self._context, self._connection = context, _connect(context)
        seconds = context.settings.rto + context.settings.wait_timeout + _MARKER_SECONDS
        with context.session() as client:
            self._marker, _ttl = issue_marker([client.for_node(url) for url in context.nodes], int(seconds))
        context.tokens.append(self._marker)
        self.reached_at: str | None = None
        self.problem = ""
        self._must_stop = threading.Event()
        self._thread = threading.Thread(target=self._poll, daemon=True)
        self._thread.start()

    def _poll(self) -> None:
        while True:
            is_last = self._must_stop.is_set()
            try:
                self.reached_at = self._look_up()
            except CustodesError as error:
                self.problem = explain_for_clients(self._connection, str(error))
            if self.reached_at or is_last:
                return
            self._must_stop.wait(_POLL_SECONDS)

    def _look_up(self) -> str:
        is_recovered = partial(has_marker, token=self._marker)
        answered_at = ask_as_client(self._connection, is_recovered)
        if self._connection.url not in self._context.nodes:
            ask_each_address(self._connection, is_recovered)
        return answered_at.isoformat(timespec="milliseconds")

    def wait(self, seconds: float) -> None:
        """Return when the address leads to the cluster, or after this time."""
        self._thread.join(seconds)

    def finish(self, canaries: Sequence[str]) -> str:
        """Try a last time, and read the canaries. Return since when the clients work. Raises CustodesError."""
        self._must_stop.set()
        self._thread.join()
        if not self.reached_at:
            raise RecoveryError(self.problem)
        # The team's command may have changed the way again since.
        self._look_up()
        connection = replace(self._connection, namespace=self._context.settings.canary_namespace, retries=2)
        with self._context.session() as login:
            client = VaultClient(connection, login.token)
            checks = [check_secret(client, path) for path in canaries]
        if problems := [str(check.problem) for check in checks if not check.readable]:
            raise RecoveryError(" ".join(problems))
        return self.reached_at
