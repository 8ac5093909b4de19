# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the addresses for CRLs and issuers that an old CA would share with its successor.

Such an address can serve only one of the two CAs. OCSP is not affected, because each request names its issuer.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Sequence

from ...base.text import join_names
from ...report.risks import Risk
from ..certificates import is_signed_by
from ..chain import has_readable_extensions
from . import intermediates
from .family import Family, is_expired, is_root, parse
from .state import Rotation
from .trial_certificates import OCSP_ADDRESS, find_addresses
from .vault_cas import Ca, VaultCas

_OCSP = ("ocsp_servers", OCSP_ADDRESS)
# The paths at which a mount serves its default issuer, such as /v1/pki/crl/pem or {{cluster_path}}/ca.
_OF_DEFAULT = re.compile(r"(/v1/.+|}})/((unified-)?crl(/delta)?(/pem)?|ca(/pem)?|ca_chain|issuer/default(/.*)?)$")


def iter_risks(rotation: Rotation, vault: VaultCas, cas: Sequence[Ca], certificates: Collection[str]) -> Iterator[Risk]:
    """Yield the risks of the activation. `certificates` are those in use, which may name earlier addresses."""
    family = Family(rotation)
    old_cas = [ca for ca in cas if ca.certificate in family.old_cas and not family.is_new(ca.certificate)]
    signers = [ca for ca in old_cas if ca.is_in_use and not intermediates.is_left_out(rotation, ca)]
    # A root also signs the new intermediates if it is not the default issuer.
    affected = [ca for ca in old_cas if ca in signers or (signers and is_root(ca.certificate))]
    in_use = {*certificates, *(ca.certificate for ca in signers)}
    successors = {old.label: new for old, new in intermediates.list_pairs(rotation, cas)}
    for old in affected:
        configured = vault.open_mount(old.mount).read_urls(old.issuer)
        named = _select_shared(old, configured)
        for pem in (pem for pem in in_use if not is_root(pem) and is_signed_by(pem, old.certificate)):
            if not is_expired(pem) and has_readable_extensions(parse(pem)):
                named |= _select_shared(old, find_addresses(parse(pem)))
        of_default = set(filter(_OF_DEFAULT.search, named))
        if of_default and old.is_default:
            yield Risk(
                f"default_issuer_url:{old.label}",
                f"The certificates of {old.label} name {join_names(sorted(of_default), 4)}. After the activation, "
                "Vault serves the new CA there. A client that fetches the CRL or the issuer then rejects the old "
                "certificates, or misses their revocation.",
            )
        own = successors[old.label].issuer.urls if old.label in successors else {}
        if outside := (named - of_default) & _select_shared(old, configured | own):
            yield Risk(
                f"shared_issuer_url:{old.label}",
                f"The certificates of {old.label} and of its successor would both name "
                f"{join_names(sorted(outside), 4)}. A client that fetches the CRL or the issuer there gets only one "
                "of the two CAs, and rejects the certificates of the other.",
            )


def list_unserved(rotation: Rotation, vault: VaultCas, cas: Sequence[Ca]) -> list[str]:
    """Return the addresses outside of Vault that must serve the new CAs, and that no old certificate loses by that."""
    unserved: set[str] = set()
    for old, new in intermediates.list_pairs(rotation, cas):
        pki = vault.open_mount(new.mount)
        urls = {url for of_setting in pki.read_urls(new.issuer).values() for url in of_setting}
        unserved |= urls if rotation.retires else urls - _select_shared(old, pki.read_urls(old.issuer))
    return sorted(url for url in unserved if "/v1/" not in url and "{{" not in url)


def _select_shared(ca: Ca, settings: dict[str, list[str]]) -> set[str]:
    urls = {url for name, of_setting in settings.items() if name not in _OCSP for url in of_setting}
    return {url for url in urls if not ca.issuer.is_named_in(url)}
