# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compare the addresses of nodes."""

from __future__ import annotations

import ipaddress
from collections.abc import Hashable, Iterable
from contextlib import suppress
from urllib.parse import urlsplit

from ...net.addresses import normalize_address


def spelled_as(urls: Iterable[str], known: Iterable[str]) -> list[str]:
    """Replace each URL with the equivalent URL in `known`, if there is one."""
    spellings = {_identify(url): url for url in known}
    return [spellings.get(_identify(url), url) for url in urls]


def _identify(url: str) -> Hashable:
    try:
        parts = urlsplit(normalize_address(url))
        port = parts.port or {"http": 80, "https": 443}.get(parts.scheme)
    except ValueError:
        return url
    host = (parts.hostname or "").rstrip(".")
    with suppress(ValueError):
        host = str(ipaddress.ip_address(host))
    return parts.scheme, host, port, parts.path.rstrip("/")
