# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the address of a server as people paste it: from a browser, from a curl command, or from a file.

Any other path stays, because a reverse proxy can serve the API below a prefix. A lone trailing slash stays too, because
results repeat the address. An invalid address is left for the client to refuse.
"""

from __future__ import annotations

import ipaddress
import re
import socket
from contextlib import suppress
from urllib.parse import urlsplit

from ..base.text_files import trim_pasted

_END = r"/*(?:[?#].*)?"
_STATUS = r"/-/(?:ready|healthy)"
_PAGES = {
    "vault": r"(?:/+ui(?:/vault(?:/[^?#]*)?)?|/+v1(?:/(?:sys|auth|secret)/[^?#]*)?)+" + _END,
    "prometheus": rf"(?:/graph|/api/v1(?:/(?:query|query_range|alerts|rules|targets))?|{_STATUS}){_END}",
    "alertmanager": rf"(?:/api/v2(?:/(?:alerts|silences|status))?|{_STATUS}){_END}|/*#/.*",
}
"""The paths that each server has itself. They cannot be the end of a prefix."""

# These pages have names that are also usual for a prefix. A query or Prometheus' own port shows that it is the page.
_PROMETHEUS_PAGE = r"/(?:query|alerts|rules|targets|status|config)/*"


def normalize_address(text: str, server: str = "vault") -> str:
    """Return the address without blanks, quotes, and the path of a web page or an API endpoint.

    Args:
        server: vault, prometheus or alertmanager. For any other server, the whole path stays. Only Vault has a default
            scheme, https, and only for HOST:PORT.
    """
    address = trim_pasted(text)
    if server == "vault" and re.match(r"(?:[\w.-]+|\[[\w:.]+\]):\d+(?:/|$)", address):
        address = f"https://{address}"
    # With an @, a slash may be part of a password. Nothing is cut then, so that the address is still refused.
    match = re.fullmatch(r"(https?://)([^/?#@]+)([^?@]*(?:\?.*)?)", address, re.IGNORECASE)
    if match is None:
        return address
    pages = _PAGES.get(server, "")
    if server == "prometheus":
        pages += f"|{_PROMETHEUS_PAGE}" + (_END if match[2].endswith(":9090") else r"\?.*")
    return match[1].lower() + match[2] + re.sub(f"(?:{pages})$", "", match[3])


def normalize_server_name(name: str) -> str:
    """Return a host name for TLS. RFC 6066 forbids a trailing dot in SNI, and Go servers end the handshake."""
    return name.strip().rstrip(".")


def has_credentials(address: str) -> bool:
    """Return whether an address has a user name, a password or a query string, which may contain a token."""
    return bool(re.search(r"@|[?#].", address))


def is_address(name: str) -> bool:
    """Return whether a name is an IP address."""
    try:
        ipaddress.ip_address(name)
    except ValueError:
        return False
    return True


def is_loopback(host: str) -> bool:
    """Return whether a host, without brackets, is localhost or a loopback address. This resolves no name."""
    with suppress(ValueError):
        return ipaddress.ip_address(host).is_loopback
    return host == "localhost"


def to_connectable(listen: str) -> str:
    """Return the host at which this machine reaches a listener, which is loopback if it listens on all addresses."""
    return {"": "127.0.0.1", "0.0.0.0": "127.0.0.1", "::": "::1"}.get(listen, listen)  # noqa: S104 - nothing is bound


def format_host(host: str) -> str:
    """Return a host as a URL has it, with an IPv6 address in brackets."""
    return f"[{host}]" if ":" in host else host


def format_host_port(host: str, port: int) -> str:
    """Return HOST:PORT."""
    return f"{format_host(host)}:{port}"


def split_host_port(address: str) -> tuple[str, int]:
    """Return the host and the port of HOST:PORT or of an HTTP URL. Raises ValueError."""
    parts = urlsplit(address if "://" in address else f"//{address}")
    port = parts.port or {"http": 80, "https": 443}.get(parts.scheme)
    if not parts.hostname or not port:
        raise ValueError("The address has no host or no port.")
    return parts.hostname, port


def resolve_name(name: str) -> list[str]:
    """Return the IP addresses of a host name, or [] if it does not resolve on this machine."""
    with suppress(OSError, UnicodeError):
        return sorted({str(one[4][0]).partition("%")[0] for one in socket.getaddrinfo(name, None)})
    return []


def get_aws_domain(region: str) -> str:
    """Return the domain of the AWS services in a region."""
    domains = {"cn": "amazonaws.com.cn", "eusc": "amazonaws.eu"}
    return domains.get(region.partition("-")[0], "amazonaws.com")
