# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the valid certificates of the old root that Vault has issued, but that no host has shown.

A certificate counts as renewed if a newer one, on a host or from the new root, has the same names. An outside holder of
a shared name is therefore missed.
"""

from __future__ import annotations

import time
from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from datetime import datetime, timedelta
from typing import NamedTuple

from ...base import activity
from ...base.errors import CaError, VaultError
from ...vault_api.fast_reads import FastReader
from ...vault_api.survey import Survey
from ..chain import get_alt_names, has_readable_extensions
from .family import Family, is_expired, parse, split_pems
from .vault_cas import Ca, VaultCas

# The action checks chain.IMPORT_ERROR for missing libraries.
with suppress(ImportError):
    from cryptography.x509.oid import NameOID

MAX_SECONDS = 60
_SHORT_LIFETIME = timedelta(minutes=6)
"""Test certificates last five minutes, and Vault backdates each certificate."""


class Issued(NamedTuple):
    """The certificates outside of the inventory.

    Attributes:
        expiry_by_name: the end of the last certificate with each name.
        renewed: the number of those that are left out, because a newer certificate has the same names.
        certificates: those that are not left out.
    """

    expiry_by_name: dict[str, datetime]
    renewed: int
    certificates: Sequence[str] = ()


def find_issued(vault: VaultCas, cas: Sequence[Ca], family: Family, shown: Collection[str]) -> Issued:
    """Read the stored certificates of all mounts. `shown` are those of the hosts. Gaps go to `vault`."""
    stored = set(_iter_valid(vault, cas))
    newest: dict[tuple[str, ...], datetime] = {}
    for pem in [*filter(family.is_new, stored.union(shown)), *filter(family.is_old, shown)]:
        start = parse(pem).not_valid_before_utc
        newest[_list_names(pem)] = max(start, newest.get(_list_names(pem), start))
    expiry_by_name: dict[str, datetime] = {}
    renewed, certificates = 0, []
    for pem in filter(family.is_old, stored.difference(shown, (ca.certificate for ca in cas))):
        certificate, names = parse(pem), _list_names(pem)
        end = certificate.not_valid_after_utc
        if end - certificate.not_valid_before_utc <= _SHORT_LIFETIME:
            continue
        if names in newest and certificate.not_valid_before_utc <= newest[names]:
            renewed += 1
        else:
            name = names[0] if names else f"{certificate.serial_number:x}"
            expiry_by_name[name] = max(end, expiry_by_name.get(name, end))
            certificates.append(pem)
    return Issued(dict(sorted(expiry_by_name.items())), renewed, certificates)


def _list_names(pem: str) -> tuple[str, ...]:
    certificate = parse(pem)
    common_names = [str(one.value) for one in certificate.subject.get_attributes_for_oid(NameOID.COMMON_NAME)]
    alt_names = get_alt_names(certificate) if has_readable_extensions(certificate) else []
    return tuple(dict.fromkeys([*common_names, *sorted(alt_names)]))


def _iter_valid(vault: VaultCas, cas: Sequence[Ca]) -> Iterator[str]:
    deadline, reader = time.monotonic() + MAX_SECONDS, FastReader(vault.everywhere)
    unstored = [f"{ca.mount}/roles/{name}" for ca in cas for name, role in ca.roles.items() if role.get("no_store")]
    vault.gaps.update(dict.fromkeys(unstored, "Vault does not store the certificates of this role."))
    for mount in dict.fromkeys(ca.mount for ca in cas):
        try:
            serials = list(Survey(vault.everywhere, MAX_SECONDS).keys(f"{mount}/certs"))
            with activity.waiting(f"for the {len(serials)} certificates of {mount}"):
                for count, serial in enumerate(serials):
                    if time.monotonic() > deadline:
                        vault.gaps[f"{mount}/certs"] = f"Only {count} of the {len(serials)} certificates were read."
                        break
                    path = f"{mount}/cert/{serial}"
                    data = (reader.get(path) or vault.everywhere.get_optional(path) or {}).get("data") or {}
                    if not data.get("revocation_time"):
                        yield from _select_valid(str(data.get("certificate")))
        except VaultError as error:
            vault.gaps[f"{mount}/certs"] = str(error)


def _select_valid(text: str) -> list[str]:
    with suppress(CaError):
        return [pem for pem in split_pems(text) if not is_expired(pem)]
    return []
