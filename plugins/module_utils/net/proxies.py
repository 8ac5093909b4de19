# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Choose a proxy from the environment as a Go program does. Source: the documentation of x/net/http/httpproxy.

The system's settings are never read: Go ignores them, and on macOS, reading them kills a forked process.
"""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Mapping
from contextlib import suppress
from ipaddress import ip_address, ip_network


def ignore_system_proxies() -> None:
    """Keep a cloud SDK from reading the settings of macOS. Python reads them only if no proxy variable is set."""
    has_variable = any(value and name.lower().endswith("_proxy") for name, value in os.environ.items())
    if not has_variable and sys.platform == "darwin":
        os.environ["no_proxy"] = "*"


def find_variable(environ: Mapping[str, str], name: str) -> str:
    """Return the spelling of a variable that has a value, or "". Upper case wins."""
    return next(filter(environ.get, (name.upper(), name.lower())), "")


def is_direct(environ: Mapping[str, str], host: str, port: int) -> bool:
    """Return whether a Go program connects to this address without the proxy. `host` has no brackets."""
    is_loopback = any(_is_in_network(host, network) for network in ("127.0.0.0/8", "::1"))
    if host == "localhost" or is_loopback:
        return True
    entries = environ.get(find_variable(environ, "no_proxy"), "").lower().split(",")
    return any(_matches(entry.strip(), host.lower(), port) for entry in entries if entry.strip())


def find_https_proxy(environ: Mapping[str, str], host: str, port: int) -> str:
    """Return the URL of the proxy for a TLS connection, or ""."""
    if is_direct(environ, host, port):
        return ""
    return environ.get(find_variable(environ, "https_proxy"), "")


def _matches(entry: str, host: str, port: int) -> bool:
    if entry == "*":
        return True
    if with_port := re.fullmatch(r"(\[.*\]|[^:]+):(\d+)", entry):
        if with_port[2] != str(port):
            return False
        entry = with_port[1].strip("[]")
    with suppress(ValueError):
        ip_address(host)
        return _is_in_network(host, entry)
    if entry.startswith((".", "*.")):
        return host.endswith(entry.removeprefix("*"))
    return host == entry or host.endswith(f".{entry}")


def _is_in_network(host: str, network: str) -> bool:
    with suppress(ValueError):
        return ip_address(host) in ip_network(network, strict=False)
    return False
