# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The TCP listeners in a server's configuration."""

from __future__ import annotations

from typing import NamedTuple

from ....vault_api.configuration import Configuration, Stanza, is_true


class Listener(NamedTuple):
    """A listener. `host` can also be a template of go-sockaddr."""

    host: str
    port: int
    cluster_port: int
    has_tls: bool
    stanza: Stanza

    def get(self, option: str) -> str:
        """Return an option, or ""."""
        return str(self.stanza.options.get(option, ""))

    @property
    def needs_client_certificate(self) -> bool:
        """Whether the listener refuses a client without a certificate."""
        return is_true(self.get("tls_require_and_verify_client_cert"))


def is_loopback(host: str) -> bool:
    """Return whether a name or an address means the same on each host."""
    return host.startswith("127.") or host.strip("[]") in ("localhost", "::1")


def list_tcp_listeners(config: Configuration) -> list[Listener]:
    """Return the listeners with the server's defaults. Raises ValueError for an address without a port."""
    listeners = []
    for stanza in config.list_stanzas("listener"):
        if stanza.type == "tcp":
            host, _colon, port = str(stanza.options.get("address") or "127.0.0.1:8200").rpartition(":")
            cluster_port = str(stanza.options.get("cluster_address", "")).rpartition(":")[2] or int(port) + 1
            has_tls = not is_true(stanza.options.get("tls_disable"))
            listeners.append(Listener(host, int(port), int(cluster_port), has_tls, stanza))
    return listeners


def choose_api_listener(config: Configuration, port: int) -> Listener:
    """Return the listener for other hosts, preferably with this port. Raises ValueError."""
    reachable = [listener for listener in list_tcp_listeners(config) if not is_loopback(listener.host)]
    if not reachable:
        raise ValueError("it listens only on loopback addresses")
    return max(reachable, key=lambda listener: (listener.port == port, listener.has_tls))
