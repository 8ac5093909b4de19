# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Send the requests of API clients, whose responses can be large, through the transport.

Its callers also run on hosts that have nothing but Python, so it cannot use `requests`.
"""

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
from .proxies import find_variable, is_direct
from .tls import create_tls_context
from .transport import Deadline, HttpError, Proxy, Response, Url, exchange, prepare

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
    use_plain_proxy: bool = False,
    connect: Optional[Connect] = None,
) -> Response:
    """Send a request to an API. Raises HttpError, also if the body of a successful response is incomplete.

    Args:
        timeout: timeout of each step in seconds. The whole exchange may take TIMEOUTS_PER_REQUEST times as long.
        max_bytes: the size at which the body of the response is truncated.
        context: TLS settings for an https URL. None trusts the system's CA certificates.
        use_proxy: whether https_proxy and no_proxy apply.
        use_plain_proxy: whether http_proxy applies. That proxy sees the whole request, with its credentials.
        connect: replaces socket.create_connection.
    """
    peer, headers = _split_url(url, "The address"), headers or {}
    if re.search(r"[\r\n]|[^\x00-\xff]", "".join(headers.values())):
        raise HttpError("request", f"A header for {peer.address}, such as the token, contains an invalid character.")
    is_tls = peer.scheme == "https"
    context = (context or create_tls_context(None)) if is_tls else None
    proxy = _find_proxy(peer) if (use_proxy if is_tls else use_plain_proxy) else None
    if proxy and not is_tls:
        headers = {"Host": peer.address, **proxy.headers, **headers}
        peer = proxy.url._replace(scheme="http", target=f"http://{peer.address}{peer.target}")
        proxy = None
    send = prepare(method, body, headers, max_bytes, needs_body=True)
    try:
        sock = connect((peer.host, peer.port), timeout) if connect else None
    except (OSError, UnicodeError) as error:
        raise HttpError("refused", f"Cannot connect to {peer.address}: {error}.", absent=True) from error
    return exchange(peer, send, context, Deadline(deadline.TIMEOUTS_PER_REQUEST * timeout, timeout), proxy, sock=sock)


def basic_login(user: str, password: Optional[str]) -> dict[str, str]:
    """Return the header of HTTP basic authentication."""
    return {"Authorization": "Basic " + b64encode(f"{user}:{password or ''}".encode()).decode()}


def read_login(url: str) -> dict[str, str]:
    """Return the header for the user name and the password in a URL, if it has them."""
    match = re.match(r"\s*\w+://([^/?#:]+)(?::([^/?#]*))?@", url)
    return basic_login(unquote(match[1]), unquote(match[2] or "")) if match else {}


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


def _find_proxy(peer: Url) -> Optional[Proxy]:
    """Return the proxy that the environment specifies for a URL."""
    variable = find_variable(os.environ, f"{peer.scheme}_proxy")
    if not variable or is_direct(os.environ, peer.host, peer.port):
        return None
    proxy = os.environ[variable]
    login, _separator, address = proxy.split("://", 1)[-1].rpartition("@")
    headers = {"Proxy-Authorization": f"Basic {b64encode(unquote(login).encode()).decode()}"} if ":" in login else {}
    return Proxy(_split_url(f"{peer.scheme}://{address}", f"The proxy in {variable}"), headers)
