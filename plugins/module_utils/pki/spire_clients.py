# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Wait until the agents and the workloads of SPIRE have followed a change of its authorities.

SPIRE records neither the time of a taint nor the authority that signed an SVID. Each run therefore counts only the
renewals that it observes. A run after a killed run takes longer, but it needs no state and assumes nothing.
"""

from __future__ import annotations

import socket
import ssl
import time
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any, NamedTuple
from urllib.parse import urlsplit

from ..base.errors import CaError
from ..base.text import join_names
from ..net.deadline import disconnect_after
from .certificates import CRYPTOGRAPHY_IMPORT_ERROR, is_signed_by, read_extension, to_pem

if CRYPTOGRAPHY_IMPORT_ERROR is None:
    from cryptography import x509

POLL_SECONDS = 3
SYNC_SECONDS = 15
"""Wait after the last renewal. An agent fetches the bundle every 5 seconds, independently of its renewals."""
_CONNECT_SECONDS = 5
_MAX_NAMES = 20


class Agent(NamedTuple):
    """An agent that is not banned, with the serial number of its SVID and the expiry in Unix time."""

    serial: str
    expires: float


def fetch_svid(address: str) -> str:
    """Return the PEM certificate that HOST:PORT presents, without verifying it. Raises OSError and CaError."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    raw = socket.create_connection(split_address(address), _CONNECT_SECONDS)
    with raw, disconnect_after(raw, time.monotonic() + _CONNECT_SECONDS), context.wrap_socket(raw) as tls:
        return to_pem(tls.getpeercert(binary_form=True) or b"", address)


class Clients(NamedTuple):
    """The clients of a SPIRE server, as the operator describes them.

    Attributes:
        timeout: maximum wait in seconds.
        workloads: HOST:PORT of TLS servers that present an SVID.
        checked_peers: federated trust domains and SPIFFE IDs of downstream servers that the operator has checked.
    """

    timeout: int = 7200
    workloads: Sequence[str] = ()
    checked_peers: Sequence[str] = ()
    fetch: Callable[[str], str] = fetch_svid
    clock: Callable[[], float] = time.time
    sleep: Callable[[float], None] = time.sleep

    def unchecked(self, peers: Sequence[str]) -> list[str]:
        """Return the peers that the operator has not checked."""
        checked = set(map(_normalize_peer, self.checked_peers))
        return [peer for peer in peers if _normalize_peer(peer) not in checked]

    def ask_workloads(self, roots: Sequence[str]) -> tuple[set[str], list[str]]:
        """Return the SPIFFE IDs of the workloads, and a sentence for each one whose SVID none of `roots` signed."""

        def ask(address: str) -> tuple[list[str], str]:
            try:
                pem = self.fetch(address)
                names = _read_uris(pem, address)
                if any(is_signed_by(pem, root) for root in roots):
                    return names, ""
            except (OSError, UnicodeError, CaError) as error:
                return [], f"{address} (cannot read its SVID: {error})"
            return names, f"{address} (no remaining authority signed its SVID)"

        with ThreadPoolExecutor(max_workers=32) as pool:
            answers = list(pool.map(ask, self.workloads))
        return {name for names, _problem in answers for name in names}, [text for _names, text in answers if text]

    def wait(self, find_obstacles: Callable[[], list[str]]) -> list[str]:
        """Poll until there has been no obstacle for SYNC_SECONDS. Return the obstacles that remain at the timeout."""
        deadline = self.clock() + self.timeout
        clear_since = None
        while True:
            obstacles, now = find_obstacles(), self.clock()
            if obstacles:
                if now >= deadline:
                    return obstacles
                clear_since = None
            elif clear_since is None:
                clear_since = now
            elif now - clear_since >= SYNC_SECONDS:
                return []
            self.sleep(POLL_SECONDS)


class Renewals:
    """The agents that must renew their SVID: those with a valid SVID at `now`, even if it expires later.

    Attributes:
        expired: SPIFFE IDs of the agents whose SVID had already expired.
    """

    def __init__(self, agents: Mapping[str, Agent], now: float) -> None:
        self._serials = {name: agent.serial for name, agent in agents.items() if agent.expires > now}
        self.expired = sorted(set(agents) - set(self._serials))

    def find_obstacles(self, agents: Mapping[str, Agent]) -> list[str]:
        """Return a sentence that names the agents that still have the same SVID, or an empty list."""
        names = [name for name, agent in agents.items() if self._serials.get(name) == agent.serial]
        text = (
            f"These agents have not renewed their SVID: {format_names(names)}. A running agent renews it after half of "
            "agent_ttl at the latest. Start the stopped agents, and evict the agents that no longer exist."
        )
        return [text] if names else []


def split_address(address: str) -> tuple[str, int]:
    """Return the host and the port of HOST:PORT or [ADDRESS]:PORT. Raises CaError."""
    try:
        parts = urlsplit(f"//{address}")
        if parts.hostname and parts.port and parts.netloc == address:
            return parts.hostname, parts.port
    except ValueError:
        pass
    raise CaError(f"Cannot use {address} in spire_workloads: it is not HOST:PORT. Nothing was changed.")


def format_id(value: Mapping[str, Any]) -> str:
    """Return a SPIFFE ID from its JSON form."""
    return f"spiffe://{value.get('trust_domain')}{value.get('path') or ''}"


def format_names(names: Sequence[str]) -> str:
    """Return a list of names for a message, shortened if it is long."""
    return join_names(sorted(names), _MAX_NAMES)


def _normalize_peer(peer: str) -> str:
    # Only the path of a SPIFFE ID is case-sensitive.
    domain, _slash, path = peer.split("://", 1)[-1].partition("/")
    return f"{domain.lower()}/{path}"


def _read_uris(pem: str, source: str) -> list[str]:
    names = read_extension(pem, x509.SubjectAlternativeName, source)
    if names is None:
        raise CaError("its certificate has no SPIFFE ID")
    return list(names.get_values_for_type(x509.UniformResourceIdentifier))
