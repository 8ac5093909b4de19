# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The revoked certificates of a PKI mount, and the numbers of its CRLs."""

from __future__ import annotations

import base64
import time
from collections.abc import Callable, Collection, Iterator, Mapping
from contextlib import contextmanager, suppress
from typing import NamedTuple

from ....base.errors import CustodesError, SecretsError, VaultApiError
from ....formats.pem import find_blocks, to_der, to_pem
from ....formats.x509 import Certificate, parse_certificate, read_crl_number
from .sides import Mounts

_MAX_ROTATIONS = 2000
_MAX_SECONDS = 60.0
"""The API cannot set the number. Each new CRL raises it by one or two."""
_MAX_REBUILDS = 10
"""Up to this number of revocations, the mount's settings stay untouched, and each revocation may rebuild the CRL."""
_PROGRESS_STEP = 250
_IMPORT_MARK = "1s137ms"
"""The ``auto_rebuild_grace_period`` during an import. It shows a later run that the operator has not set
``auto_rebuild``. It is short, because the server demands a period below the CRL's expiry."""


class Scope(NamedTuple):
    """The issuers that decide which revocations return.

    Attributes:
        old: the certificate of each issuer of the snapshot, by its ID.
        wanted: the IDs of those issuers whose revocations count.
        live: the certificates of the issuers of the live mount.
    """

    old: Mapping[str, str]
    wanted: Collection[str]
    live: Collection[str]


def find_missing(mounts: Mounts, scope: Scope) -> dict[str, str]:
    """Return the unexpired certificates, by serial number, that only the snapshot has revoked."""
    old_issuers = {one: _parse(pem, f"the issuer {one}") for one, pem in scope.old.items()}
    live_issuers = {_parse(pem, "a live issuer").der for pem in scope.live}
    wanted = [old_issuers[one] for one in scope.wanted]
    revoked = {_to_entry_name(serial) for serial in mounts.list_live("certs/revoked")}
    missing = {}
    for serial in sorted(set(map(_to_entry_name, mounts.list_old("certs/revoked"))) - revoked):
        entry = mounts.snapshot.read_entry(mounts.source, f"revoked/{serial}")
        pem = to_pem(base64.b64decode(entry["certificate_bytes"]))
        certificate = _parse(pem, f"the revocation {serial}")
        # A server lists no expired certificate, and revokes its own issuers by another request.
        if certificate.not_after <= time.time() or certificate.der in live_issuers:
            continue
        recorded_issuer = old_issuers.get(entry.get("issuer_id") or "")
        if any(_is_on_crl(issuer, certificate, recorded_issuer) for issuer in wanted):
            missing[serial] = pem
    return missing


def _is_on_crl(issuer: Certificate, certificate: Certificate, recorded_issuer: Certificate | None) -> bool:
    """Issuers with one key and one subject share a CRL, and a revocation records the ID of any one of them."""
    if recorded_issuer:
        return issuer.is_same_ca(recorded_issuer)
    # The revocation of an issuer records no ID. Without a key identifier, the subject alone may be another CA's.
    return bool(issuer.key_id and certificate.parent_key_id) and issuer.is_parent_of(certificate)


def _parse(pem: str, owner: str) -> Certificate:
    try:
        return parse_certificate(to_der(pem))
    except ValueError as error:
        raise SecretsError(f"Cannot read the certificate of {owner}: {error}. Try another snapshot.") from error


def revoke_missing(mounts: Mounts, scope: Scope) -> None:
    """Revoke the result of `find_missing`. The live mount needs the issuers, but not their keys."""
    missing = find_missing(mounts, scope)
    with _deferring_rebuilds(mounts, len(missing)):
        for number, certificate in enumerate(missing.values(), 1):
            mounts.write("revoke", certificate=certificate)
            if number % _PROGRESS_STEP == 0:
                mounts.show_progress(f"{mounts.target.path}: revoked {number} of {len(missing)} certificates again.")
    if left := find_missing(mounts, scope):
        raise SecretsError(f"The live mount has accepted, but does not list, {len(left)} revocations: {min(left)}.")


def is_interrupted(mounts: Mounts) -> bool:
    """Return whether a killed run has left ``auto_rebuild`` on. `revoke_missing` turns it off."""
    return mounts.read_live("config/crl").get("auto_rebuild_grace_period") == _IMPORT_MARK


@contextmanager
def _deferring_rebuilds(mounts: Mounts, count: int) -> Iterator[None]:
    """Turn ``auto_rebuild`` on for many revocations. Without it, the server reads all earlier ones for each."""
    settings = mounts.read_live("config/crl")
    grace_period = settings.get("auto_rebuild_grace_period")
    if grace_period == _IMPORT_MARK:
        # The live period was lost with the killed run. It has no effect without auto_rebuild.
        grace_period = mounts.read_old("config/crl").get("auto_rebuild_grace_period")
    elif settings.get("auto_rebuild") or count <= _MAX_REBUILDS:
        yield
        return

    def turn_off() -> None:
        # This write also rebuilds the CRL.
        mounts.write("config/crl", auto_rebuild=False, auto_rebuild_grace_period=grace_period)

    mounts.write("config/crl", auto_rebuild=True, auto_rebuild_grace_period=_IMPORT_MARK)
    try:
        yield
    except BaseException:
        # The first error names the cause. If this write fails too, the next run finds the mark.
        with suppress(CustodesError):
            turn_off()
        raise
    turn_off()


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
    if not any(block.body.strip() for block in find_blocks(pem)):
        return 0
    try:
        return read_crl_number(to_der(pem))
    except ValueError as error:
        raise SecretsError(f"Cannot read the number of the CRL of the issuer {issuer_id}: {error}.") from error


def _to_entry_name(serial: str) -> str:
    return serial.replace(":", "-").lower()
