# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The revoked certificates of a PKI mount, and the numbers of its CRLs."""

from __future__ import annotations

import base64
import ssl
import time
from collections.abc import Callable, Mapping

from ....base.errors import SecretsError, VaultApiError
from ....pki.validity import read_crl_number, read_expiry
from .sides import Mounts

_MAX_ROTATIONS = 2000
_MAX_SECONDS = 60.0
"""The API cannot set the number. Each new CRL raises it by one or two."""


def find_missing(mounts: Mounts, issuers: Mapping[str, str]) -> dict[str, str]:
    """Return the unexpired certificates, by serial number, that only the snapshot has revoked.

    Args:
        issuers: the certificate of each of the snapshot's issuers whose revocations count, by its ID.
    """
    revoked = {_to_entry_name(serial) for serial in mounts.list_live("certs/revoked")}
    missing = {}
    for serial in sorted(set(map(_to_entry_name, mounts.list_old("certs/revoked"))) - revoked):
        entry = mounts.snapshot.read_entry(mounts.source, f"revoked/{serial}")
        certificate = ssl.DER_cert_to_PEM_cert(base64.b64decode(entry["certificate_bytes"]))
        is_issuer = certificate.split() in [one.split() for one in issuers.values()]
        # A server lists no expired certificate, and revokes its own issuers by another request.
        if entry.get("issuer_id") in issuers and read_expiry(certificate) > time.time() and not is_issuer:
            missing[serial] = certificate
    return missing


def revoke_missing(mounts: Mounts, issuers: Mapping[str, str]) -> None:
    """Revoke the result of `find_missing`. The live mount needs the issuers, but not their keys."""
    for certificate in find_missing(mounts, issuers).values():
        mounts.write("revoke", certificate=certificate)
    if left := find_missing(mounts, issuers):
        raise SecretsError(f"The live mount has accepted, but does not list, {len(left)} revocations: {min(left)}.")


def find_lag(mounts: Mounts, issuer_ids: Mapping[str, str]) -> int:
    """Return the most by which a live CRL's number is below that of the snapshot. Takes the live ID by the old one."""
    lags = (_read_number(mounts.read_old, old) - _read_number(mounts.read_live, new) for old, new in issuer_ids.items())
    return max(lags, default=0)


def raise_numbers(mounts: Mounts, issuer_ids: Mapping[str, str]) -> int:
    """Publish new CRLs until their numbers are above those of the snapshot. Return the result of `find_lag`."""
    deadline = time.monotonic() + _MAX_SECONDS
    mounts.read_live("crl/rotate")
    lag = find_lag(mounts, issuer_ids)
    while 0 <= lag <= _MAX_ROTATIONS and time.monotonic() < deadline:
        mounts.read_live("crl/rotate")
        before, lag = lag, find_lag(mounts, issuer_ids)
        if lag >= before:
            break
    return lag


def _read_number(read: Callable[[str], Mapping[str, str]], issuer_id: str) -> int:
    """Return 0 for an issuer without a CRL."""
    try:
        pem = read(f"issuer/{issuer_id}/crl").get("crl") or ""
    except VaultApiError as error:
        # This is the answer between the import of a key and the first CRL.
        if error.status != 500:
            raise
        return 0
    if not any(line for line in pem.splitlines() if not line.startswith("-----")):
        return 0
    try:
        return read_crl_number(pem)
    except ValueError as error:
        raise SecretsError(f"Cannot read the number of the CRL of the issuer {issuer_id}: {error}.") from error


def _to_entry_name(serial: str) -> str:
    return serial.replace(":", "-").lower()
