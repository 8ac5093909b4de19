# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check the certificates that the listed endpoints and the listeners of the hosts serve."""

from __future__ import annotations

import socket
from collections.abc import Collection, Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from typing import Any

from ...base import activity
from ...base.errors import CaError, TlsError
from ...base.times import format_now
from ...base.waiting import attempts
from ...formats.pem import to_pem
from ..chain import Bundle, ChainVerdict, verify_chain
from ..endpoints import Endpoint, EndpointResult, fetch_peer_chain, verify_endpoints
from ..users.found import Listener
from .answers import TIMEOUT
from .family import Family, list_shown, parse
from .roots import bundle_both, read_text
from .run import Run
from .state import Host, Rotation
from .verifiers import Server

# The action checks chain.IMPORT_ERROR for missing libraries.
with suppress(ImportError):
    from cryptography.hazmat.primitives.serialization import Encoding
    from OpenSSL import SSL

POLL_SECONDS = 2.0
Scan = list[dict[str, Any]]
"""The ``certificates`` of tls_endpoint_info."""


def scan_listed(rotation: Rotation, bundle: Bundle) -> Scan:
    """Verify the listed endpoints."""
    return [_describe(result) for result in verify_endpoints(rotation.endpoints, [], bundle)]


def fetch_listed_chains(rotation: Rotation) -> list[list[str]]:
    """Return the chain of each listed endpoint, which is empty if it cannot be read."""

    def fetch(endpoint: Endpoint) -> list[str]:
        with suppress(OSError, ValueError, SSL.Error):
            return [to_pem(one.public_bytes(Encoding.DER)) for one in fetch_peer_chain(endpoint, 10.0)]
        return []

    with ThreadPoolExecutor(64) as pool:
        return list(pool.map(fetch, rotation.endpoints))


def bundle_new(rotation: Rotation) -> Bundle:
    """Return the new root alone."""
    return Bundle(rotation.new_root.encode(), str(rotation.locate("new.pem")))


def bundle_of_host(rotation: Rotation, host: str) -> Bundle:
    """Return the controller's copy of a host's trust store. Raises TlsError."""
    path = rotation.locate(f"{host}.bundle.pem")
    return Bundle(read_text(path).encode(), str(path))


def require_listed(rotation: Rotation) -> Scan:
    """Wait until the listed endpoints chain to the new root, and verify them with every trust store. Raises CaError."""
    if not rotation.endpoints:
        return []
    with activity.waiting("for the listed endpoints to serve their new certificates"):
        for _attempt in attempts(rotation.settings.wait, POLL_SECONDS):
            scan = scan_listed(rotation, bundle_new(rotation))
            if not _list_problems(scan):
                break
    _require_valid(scan)
    # One host stands for all with the same trust store.
    hosts = {read_text(rotation.locate(f"{host}.bundle.pem")): host for host in rotation.hosts}
    scans = [scan_listed(rotation, bundle_of_host(rotation, host)) for host in hosts.values()]
    for one in scans:
        _require_valid(one)
    return [entry for one in scans for entry in one] or scan


def _list_problems(scan: Scan) -> list[str]:
    return [f"{entry['name']}: {entry['reason']}" for entry in scan if not entry["valid"]]


def _require_valid(scan: Scan) -> None:
    if problems := _list_problems(scan):
        raise CaError(f"{len(problems)} of {len(scan)} certificates have problems. {' '.join(problems)}")


def list_broken(rotation: Rotation, before: Host, after: Sequence[Listener]) -> list[str]:
    """Return a sentence for each listener of the CA that has gone, or whose new certificate clients would reject."""
    family = Family(rotation, list_shown(before.found))
    old = [one for one in before.found.listeners if family.needs_old_root(one.chain)]
    silent = sorted({one.port for one in old}.difference(one.port for one in after))
    problems = [f"{before.name}:{port} no longer answers a TLS handshake." for port in silent]
    both = bundle_both(rotation)
    valid = {one.port for one in old if any(verdict.chain_valid for verdict in _verify_chains([one.chain], both))}
    # The clients of a server that has never sent its intermediate must have it themselves.
    excused = {one.port for one in old} - valid
    unchanged = [one.chain for one in before.found.listeners if one.chain and not family.is_new(one.chain[0])]
    labels_by_cause: dict[str, list[str]] = {}
    for listener in (one for one in after if one.chain and one.chain not in unchanged and one.port not in excused):
        # An earlier run may have installed the certificate.
        is_checked = listener.port in valid or family.is_new(listener.chain[0])
        for verdict in _verify_chains([listener.chain] if is_checked else [], both):
            if not verdict.chain_valid:
                labels_by_cause.setdefault(verdict.cause, []).append(label_listener(before.name, listener))
    return problems + [f"{', '.join(labels)}: {cause}" for cause, labels in labels_by_cause.items()]


def list_verifiers(run: Run, hosts: Collection[str] | None = None) -> list[Server]:
    """Return the listed endpoints, and the listeners that ask for a client certificate on these hosts or on all."""
    found = []
    for host in (host for host in run.hosts if hosts is None or host.name in hosts):
        for listener in (listener for listener in host.found.listeners if listener.asks_clients):
            endpoint = Endpoint(listener.address, listener.port, listener.server_name or None)
            label = label_listener(host.name, listener)
            found.append(Server(label, endpoint, run.route(host.name, listener), listener.service))
    for endpoint in run.rotation.endpoints:
        connect = partial(socket.create_connection, (endpoint.host, endpoint.port), TIMEOUT)
        name = f" ({endpoint.server_name})" if endpoint.server_name else ""
        # Only an exact entry leaves out a server that the operator has listed.
        if endpoint.name not in run.rotation.settings.leave_out:
            found.append(Server(f"{endpoint.name}{name}", endpoint, connect))
    return found


def label_listener(host: str, listener: Listener) -> str:
    """Return a listener for a message."""
    return f"{host}:{listener.port}" + (f" ({listener.server_name})" if listener.server_name else "")


def scan_found(rotation: Rotation, hosts: Iterable[Host]) -> Scan:
    """Return the evidence for the trust role: the new root, and the listeners that lead to it."""
    new = bundle_new(rotation)
    results = [EndpointResult(rotation.settings.new, verify_chain([parse(rotation.new_root)], new))]
    for host in hosts:
        for listener in host.found.listeners:
            verdicts = [verdict for verdict in _verify_chains([listener.chain], new) if verdict.chain_valid]
            results += [EndpointResult(f"{host.name}:{listener.port}", verdict) for verdict in verdicts]
    return [_describe(result) for result in results]


def _verify_chains(chains: Iterable[Sequence[str]], bundle: Bundle) -> list[ChainVerdict]:
    verdicts = []
    for chain in filter(None, chains):
        with suppress(CaError, TlsError):
            verdicts.append(verify_chain([parse(pem) for pem in chain], bundle))
    return verdicts


def _describe(result: EndpointResult) -> dict[str, Any]:
    return {**result.to_dict(0), "checked_at": format_now()}
