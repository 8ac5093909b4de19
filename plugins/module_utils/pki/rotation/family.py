# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Tell by their signatures which certificates and CRLs belong to the old root, and which to the new root."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from contextlib import suppress
from datetime import datetime, timezone
from functools import cache

from ...base.errors import CaError
from ..certificates import is_signed_by, parse_certificate, read_extension
from ..dependents import find_below
from ..users.files import find_trust_blocks
from ..users.found import Found
from .state import Rotation

# The action checks chain.IMPORT_ERROR for missing libraries.
with suppress(ImportError):
    from cryptography import x509
    from cryptography.exceptions import UnsupportedAlgorithm

# Most hosts have the same CAs.
_is_signed_by = cache(is_signed_by)


def split_pems(text: str) -> list[str]:
    """Return the certificates and CRLs of a text in their comparable form."""
    return [pem for block in find_trust_blocks(text) if (pem := block.normalize())]


def parse(pem: str) -> x509.Certificate:
    """Return a certificate. Raises CaError."""
    return parse_certificate(pem, "The CA")


def is_root(pem: str) -> bool:
    """Return whether a certificate is signed by its own key."""
    return _is_signed_by(pem, pem)


def is_expired(pem: str) -> bool:
    """Return whether a certificate has expired. Raises CaError."""
    return bool(parse(pem).not_valid_after_utc < datetime.now(timezone.utc))


@cache
def is_ca(pem: str) -> bool:
    """Return whether a certificate is readable, and may sign others."""
    try:
        constraints = read_extension(pem, x509.BasicConstraints, "The CA")
    except CaError:
        return False
    return bool(constraints and constraints.ca)


@cache
def is_crl_of(crl: str, ca: str) -> bool:
    """Return whether a CA has signed a CRL."""
    try:
        parsed, certificate = x509.load_pem_x509_crl(crl.encode()), parse(ca)
        return parsed.issuer == certificate.subject and parsed.is_signature_valid(certificate.public_key())  # type: ignore[arg-type]
    except (CaError, TypeError, ValueError, UnsupportedAlgorithm, x509.InvalidVersion):
        return False


def list_shown(found: Found) -> set[str]:
    """Return the certificates in the files and at the listeners of a host."""
    chains = [*(file.certificates for file in found.files), *(listener.chain for listener in found.listeners)]
    return {pem for chain in chains for pem in chain}


class Family:
    """The CAs below the two roots. If the new root has the old root's key, all intermediates count as new.

    Args:
        shown: further certificates, among which may be intermediates.
    """

    def __init__(self, rotation: Rotation, shown: Iterable[str] = ()) -> None:
        self.old_roots, self.new_root = set(rotation.old_roots), rotation.new_root
        new_roots = {rotation.new_root} - {""}
        pool = {pem for pem in (*rotation.cas, *shown) if is_ca(pem) and not is_root(pem)}
        self.new_cas = new_roots | find_below(new_roots, pool)
        self.old_cas = self.old_roots | (find_below(self.old_roots, pool) - self.new_cas)

    def is_new(self, pem: str) -> bool:
        """Return whether a new CA has signed a certificate."""
        return any(_is_signed_by(pem, ca) for ca in self.new_cas)

    def is_old(self, pem: str) -> bool:
        """Return whether an old CA, and no new one, has signed a certificate."""
        return any(_is_signed_by(pem, ca) for ca in self.old_cas) and not self.is_new(pem)

    def needs_old_root(self, chain: Sequence[str]) -> bool:
        """Return whether a chain leads only to the old root. It begins with the certificate of its owner."""
        if not chain or chain[0] in find_below({self.new_root} - {""}, chain):
            return False
        # A new intermediate may have an old key, which does not help while the chain has the old certificate.
        return self.is_old(chain[0]) or chain[0] in find_below(self.old_roots, chain)

    def is_old_crl(self, crl: str) -> bool:
        """Return whether an old CA, and no new one, has signed a CRL."""
        return any(is_crl_of(crl, ca) for ca in self.old_cas) and not any(is_crl_of(crl, ca) for ca in self.new_cas)
