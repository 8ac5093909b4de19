# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read very many paths with a quarter of the CPU time that `requests` needs.

This is only a shortcut for successful responses. The caller repeats every other request with its VaultClient, which
has the retries and the error messages.
"""

from __future__ import annotations

import http.client
from contextlib import suppress
from typing import Any, Optional
from urllib.parse import urlsplit

from ..base.untrusted import load_json, read_response
from ..net.deadline import TIMEOUTS_PER_REQUEST
from ..net.tls import create_library_context
from ..net.transport import Deadline, TimedSocket, Url, start_request
from .client import VaultClient, encode_path
from .route import Route, get_address

MAX_BYTES = 2**20


class FastReader:
    """One connection to the node of a client, for one thread. It stays unused if the route is not a plain one."""

    def __init__(self, client: VaultClient) -> None:
        options, url = client.connection, urlsplit(client.connection.url)
        self._options, self._scheme, self._connection = options, url.scheme, None
        self._headers = {"X-Vault-Request": "true", "X-Vault-Token": client.token or ""}
        self._headers.update({"X-Vault-Namespace": options.namespace} if options.namespace else {})
        is_special = options.resolve or options.kubernetes or options.tls_server_name or options.client_cert
        if is_special or client.uses_proxy or Route.detour.is_used(get_address(url)) or url.path.strip("/"):
            return
        if url.scheme == "http":
            self._connection = http.client.HTTPConnection(url.netloc, timeout=options.timeout)
        elif options.verify:
            with suppress(OSError):
                context = create_library_context(options.verify, options.further_trust)
                self._connection = http.client.HTTPSConnection(url.netloc, timeout=options.timeout, context=context)

    def get(self, path: str, query: str = "") -> Optional[dict[str, Any]]:
        """Return the JSON object at ``/v1/<path><query>``, or None. After a failed connection, always return None.

        Raises VaultConfigError if the path is not valid.
        """
        connection = self._connection
        if connection is None:
            return None
        target = f"/v1/{encode_path(path)}{query}"
        try:
            if connection.sock is None and self._options.connect:
                connection.sock = self._options.connect(self._options.timeout)
            elif connection.sock is None:
                connection.connect()
            deadline = Deadline(TIMEOUTS_PER_REQUEST * self._options.timeout, self._options.timeout)
            peer = Url(self._scheme, connection.host, connection.port, target)
            response = start_request(TimedSocket(connection.sock, deadline), peer, "GET", self._headers)
            content = read_response(response, MAX_BYTES)
            is_complete = response.isclosed()
            if response.will_close or not is_complete:
                connection.close()
            if is_complete and response.status == 200:
                return dict(load_json(content, dict, exact=True))
        except (OSError, ValueError, TypeError, http.client.HTTPException):
            connection.close()
            self._connection = None
        return None

    def __del__(self) -> None:
        if self._connection:
            self._connection.close()
