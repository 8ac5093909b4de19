# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the addresses for CRLs and issuers that an old CA would share with its successor.

Such an address can serve only one of the two CAs. OCSP is not affected, because each request names its issuer.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress

from ...base.errors import CaError
from ...base.text import join_names
from ...report.risks import Risk
from ..certificates import is_signed_by, read_extensions
from . import intermediates
from .family import Family, is_expired, is_root
from .state import Rotation
from .vault_cas import Ca, VaultCas

# The action checks chain.IMPORT_ERROR for missing libraries.
with suppress(ImportError):
    from cryptography import x509
    from cryptography.x509.oid import AuthorityInformationAccessOID

_OCSP = "ocsp_servers"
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
            named |= _select_shared(old, {"": _read_addresses(pem)})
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
    return {url for name, urls in settings.items() for url in urls if name != _OCSP and not ca.issuer.is_named_in(url)}


def _read_addresses(pem: str) -> list[str]:
    """Return the addresses at which a valid certificate has its CRLs and its issuer."""
    names: list[x509.GeneralName] = []
    with suppress(CaError):
        for value in () if is_expired(pem) else (extension.value for extension in read_extensions(pem, "The CA")):
            if isinstance(value, (x509.CRLDistributionPoints, x509.FreshestCRL)):
                names += [name for point in value for name in point.full_name or ()]
            elif isinstance(value, x509.AuthorityInformationAccess):
                method = AuthorityInformationAccessOID.CA_ISSUERS
                names += [entry.access_location for entry in value if entry.access_method == method]
    return [name.value for name in names if isinstance(name, x509.UniformResourceIdentifier)]
