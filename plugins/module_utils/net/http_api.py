# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Send the requests of API clients, whose responses can be large, through the transport."""

from __future__ import annotations

import os
import re
import ssl
from base64 import b64encode
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Any, Optional
from urllib.parse import unquote, urlsplit

from . import deadline
from .proxies import find_https_proxy
from .tls import create_tls_context
from .transport import Deadline, HttpError, Response, Url, exchange, prepare

Connect = Callable[[tuple[str, int], float], Any]


def request(
    method: str,
    url: str,
    timeout: float,
    max_bytes: int,
    body: Optional[bytes] = None,
    headers: Optional[Mapping[str, str]] = None,
    *,
    context: Optional[ssl.SSLContext] = None,
    use_proxy: bool = False,
    connect: Optional[Connect] = None,
) -> Response:
    """Send a request to an API. Raises HttpError, also if the body of a successful response is incomplete.

    Args:
        timeout: timeout of each step in seconds. The whole exchange may take TIMEOUTS_PER_REQUEST times as long.
        max_bytes: the size at which the body of the response is truncated.
        context: TLS settings for an https URL. None trusts the system's CA certificates.
        use_proxy: whether https_proxy and no_proxy apply. http_proxy never does: that proxy would see the credentials.
        connect: replaces socket.create_connection.
    """
    peer, headers = _split_url(url, "The address"), headers or {}
    if re.search(r"[\r\n]|[^\x00-\xff]", "".join(headers.values())):
        raise HttpError("request", f"A header for {peer.address}, such as the token, contains an invalid character.")
    is_tls = peer.scheme == "https"
    context = (context or create_tls_context(None)) if is_tls else None
    proxy = _find_proxy(peer) if use_proxy and is_tls else None
    send = prepare(method, body, headers, max_bytes, needs_body=True)
    try:
        sock = connect((peer.host, peer.port), timeout) if connect else None
    except (OSError, UnicodeError) as error:
        raise HttpError("refused", f"Cannot connect to {peer.address}: {error}.", absent=True) from error
    return exchange(peer, send, context, Deadline(deadline.TIMEOUTS_PER_REQUEST * timeout, timeout), proxy, sock=sock)


def basic_login(user: str, password: Optional[str]) -> dict[str, str]:
    """Return the header of HTTP basic authentication."""
    return {"Authorization": "Basic " + b64encode(f"{user}:{password or ''}".encode()).decode()}


def _split_url(url: str, name: str) -> Url:
    """Parse a URL. Unlike parse_url(), accept an international host name, and ignore a user name and a fragment."""
    with suppress(ValueError):
        parts = urlsplit(url.strip())
        target = (parts.path or "/") + (parts.query and f"?{parts.query}")
        host = (parts.hostname or "").encode("idna").decode()
        is_valid = re.fullmatch(r"[\w.-]+|[0-9a-f.]*:[!-~]+", host) and re.fullmatch("[!-~]+", target)
        if is_valid and parts.scheme in ("http", "https"):
            return Url(parts.scheme, host, parts.port or (443 if parts.scheme == "https" else 80), target)
    raise HttpError("request", f"{name} is not a valid URL.")


def _find_proxy(peer: Url) -> Optional[tuple[Url, str]]:
    """Return the proxy that the environment specifies for an https URL, and its header line with credentials."""
    proxy = find_https_proxy(os.environ, peer.host, peer.port)
    if not proxy:
        return None
    login, _separator, address = proxy.split("://", 1)[-1].rpartition("@")
    header = f"Proxy-Authorization: Basic {b64encode(unquote(login).encode()).decode()}\r\n" if ":" in login else ""
    return _split_url(f"https://{address}", "The proxy in https_proxy"), header
