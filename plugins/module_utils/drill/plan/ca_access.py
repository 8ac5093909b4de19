# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read certificates from the controller: those of a file, of Vault's PKI mounts, and of an endpoint."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from typing import Optional
from urllib.parse import quote

from ...base.errors import CustodesError, FileError
from ...net import http_api
from ...net.tls import create_tls_context
from ...pki.endpoints import Endpoint, fetch_peer_chain
from ...pki.rotation.family import is_ca, parse, split_pems
from ..faults.fault_options import read_ca
from .hosts import Json

# The action checks chain.IMPORT_ERROR for missing libraries.
with suppress(ImportError):
    from OpenSSL import SSL

_TIMEOUT, _MAX_BYTES, _MAX_MOUNTS = 3.0, 2**20, 10
_USUAL_ROOT_MOUNTS = ("pki", "pki_root")


def read_roots(path: str) -> list[str]:
    """Return the CAs in a file. The part reports a file that it cannot read."""
    with suppress(FileError):
        return list(filter(is_ca, split_pems(read_ca(path)))) if path else []
    return []


def read_vault_cas(urls: Sequence[str], ca_cert: Optional[str], mounts: Sequence[str]) -> list[str]:
    """Return the CA chains of these mounts from the first node that answers. They need no login."""
    paths = [quote(mount) for mount in dict.fromkeys([*mounts[:_MAX_MOUNTS], *_USUAL_ROOT_MOUNTS])]
    for url in urls:
        with suppress(CustodesError, OSError):
            context = create_tls_context(ca_cert)
            chains = [f"{url.rstrip('/')}/v1/{path}/ca_chain" for path in paths]
            responses = [http_api.request("GET", chain, _TIMEOUT, _MAX_BYTES, context=context) for chain in chains]
            if pems := [pem for one in responses for pem in split_pems(one.body.decode(errors="replace"))]:
                return list(filter(is_ca, pems))
    return []


def presents(endpoint: Json, pem: str) -> bool:
    """Return whether the controller gets this certificate from an endpoint."""
    with suppress(OSError, ValueError, SSL.Error):
        return parse(pem) in fetch_peer_chain(Endpoint(**endpoint), _TIMEOUT)
    return False
