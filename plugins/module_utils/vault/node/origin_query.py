# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ask the nodes of another cluster for their cluster ID, to find out whether that cluster is still running.

Uses only the standard library, because fresh nodes have no hvac.
"""

from __future__ import annotations

import ssl
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from urllib.parse import urlsplit

from ...base.untrusted import load_json
from ...net import http_api, transport
from ...net.addresses import normalize_address
from ...net.tls import create_tls_context

MAX_RESPONSE_BYTES = 64 * 1024
"""Maximum number of bytes to read from a sys/health response."""


_UNKNOWN = {"reachable": False, "cluster_id": None, "cluster_name": None, "sealed": None, "problem": None}


def query_node(url: str, ca_pem: str | None, timeout: float, connect: http_api.Connect | None = None) -> dict[str, Any]:
    """Query the cluster ID of one node, without a token and without a proxy.

    No proxy is used, because a restored node would also connect to the source cluster directly. Any status code is
    accepted. A standby returns 429 and the ID, and a sealed node returns 503 and no ID (see Vault's API documentation
    of sys/health).

    Args:
        url: scheme, host and port.
        ca_pem: CA certificates to verify the node's certificate. None uses the system trust store.
        timeout: timeout of each step of the request in seconds.
        connect: replaces socket.create_connection.

    Returns:
        url, reachable, cluster_id, cluster_name and sealed (None if not reported), and problem (None if there is none).
    """
    result: dict[str, Any] = {"url": url, **_UNKNOWN}
    try:
        parts = urlsplit(normalize_address(url))
        context = create_tls_context(pem=ca_pem) if parts.scheme == "https" else None
    except ssl.SSLError as error:
        return {**result, "reachable": True, "problem": f"TLS failed: {error.reason or error}"}
    except ValueError as error:
        return {**result, "problem": str(error)}
    return {**result, **_query_health(f"{parts.scheme}://{parts.netloc}/v1/sys/health", context, timeout, connect)}


def query_nodes(
    urls: Sequence[str], ca_pem: str | None, timeout: float, connect: http_api.Connect | None = None
) -> list[dict[str, Any]]:
    """Query all nodes simultaneously with `query_node`."""
    with ThreadPoolExecutor(len(urls) or 1) as pool:
        return list(pool.map(lambda url: query_node(url, ca_pem, timeout, connect), urls))


def _query_health(
    url: str, context: ssl.SSLContext | None, timeout: float, connect: http_api.Connect | None
) -> dict[str, Any]:
    try:
        body = load_json(
            http_api.request("GET", url, timeout, MAX_RESPONSE_BYTES, context=context, connect=connect).body
        )
    except transport.HttpError as error:
        if not isinstance(error.__cause__, ssl.SSLCertVerificationError) or not (context and context.check_hostname):
            return {"reachable": not error.absent and error.kind != "request", "problem": error.reason}
        # An unverified server may lie. That is safe here, because the request contains no secret, and a false
        # response can only stop a recovery.
        unverified = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        unverified.check_hostname, unverified.verify_mode = False, ssl.CERT_NONE
        problem = f"its certificate does not verify: {error.__cause__.verify_message}"
        return {**_query_health(url, unverified, timeout, connect), "problem": problem}
    except ValueError as error:
        return {"reachable": True, "problem": str(error)}
    if not isinstance(body, dict):
        return {"reachable": True, "problem": "its response is not from a Vault server"}
    identity = {name: str(body.get(name) or "") or None for name in ("cluster_id", "cluster_name")}
    return {"reachable": True, **identity, "sealed": body.get("sealed") is True}
