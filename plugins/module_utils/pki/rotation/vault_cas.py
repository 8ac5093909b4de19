# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the CAs below both roots from all PKI mounts of a Vault."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any

from ...base.errors import CaError, VaultError
from ...base.untrusted import DataError
from ...report.risks import Consent
from ...vault_api.client import VaultClient
from ..dependents import Dependents, ListedIssuer
from ..users.found import Gaps
from ..vault_pki import Issuer, VaultPki
from .family import Family, is_expired, is_root, split_pems
from .state import Rotation


@dataclass(frozen=True)
class Ca:
    """An issuer whose key is in Vault.

    Attributes:
        mount: its path with the namespace, and without a final slash.
        roles: those that sign with it, by their names.
    """

    mount: str
    issuer: Issuer
    certificate: str
    is_default: bool
    roles: Mapping[str, Mapping[str, Any]]

    @property
    def label(self) -> str:
        """The mount and the name."""
        return f"{self.mount}/{self.issuer.name or self.issuer.id}"

    @property
    def path(self) -> str:
        """The start of the requests that name it."""
        return f"{self.mount}/issuer/{self.issuer.id}"

    @property
    def is_in_use(self) -> bool:
        """Whether a request without an issuer of its own reaches it."""
        return self.issuer.can_issue and (self.is_default or bool(self.roles)) and not is_expired(self.certificate)

    @property
    def pinned_roles(self) -> list[str]:
        """The roles that would keep it after a change of the default."""
        return [name for name, role in self.roles.items() if (role.get("issuer_ref") or "default") != "default"]


class VaultCas:
    """The PKI mounts of a Vault. A token may be limited to the root's mount, so a refused read is only a gap.

    Attributes:
        client: has the operator's namespace.
        everywhere: takes paths that include their namespace.
        gaps: the parts that were not read.
    """

    def __init__(self, client: VaultClient) -> None:
        self.client = client
        self.everywhere = VaultClient(replace(client.connection, namespace=None), client.token)
        self.gaps: Gaps = {}

    @cached_property
    def namespace(self) -> str:
        """The operator's namespace with a final slash, or ""."""
        namespace = (self.client.connection.namespace or "").strip("/")
        return "" if namespace in ("", "root") else f"{namespace}/"

    def open_mount(self, mount: str) -> VaultPki:
        """Return a mount by its path with the namespace."""
        return VaultPki(self.everywhere.request, mount)

    def list_issuers(self, mount: str) -> list[ListedIssuer]:
        """Return the issuers of all mounts. `mount` is that of the roots."""
        search = Dependents(self.client, mount, Consent())
        try:
            return search.list_issuers()
        except (VaultError, DataError, CaError) as error:
            self.gaps["mounts"] = f"The PKI mounts of Vault were not listed: {error}"
            return []
        finally:
            if search.gaps:
                self.gaps["namespaces"] = " ".join(search.gaps)

    def read(self, rotation: Rotation) -> list[Ca]:
        """Return the CAs of both roots, and add the intermediates to `rotation`."""
        listed = self.list_issuers(rotation.settings.mount)
        shown = [pem for issuer in listed for text in issuer.chain for pem in split_pems(text)]
        family = Family(rotation, shown)
        members = family.old_cas | family.new_cas
        rotation.cas = sorted(pem for pem in members if not is_root(pem))
        mounts = [issuer.mount.rstrip("/") for issuer in listed if members.intersection(split_pems(issuer.certificate))]
        cas = []
        for mount in dict.fromkeys([self.namespace + rotation.settings.mount.strip("/"), *mounts]):
            try:
                cas += [ca for ca in self._read_mount(mount) if ca.certificate in members]
            except (VaultError, CaError) as error:
                self.gaps[f"{mount}/issuers"] = f"The issuers of {mount} were not read: {error}"
        return cas

    def _read_mount(self, mount: str) -> list[Ca]:
        pki = self.open_mount(mount)
        default, issuers = pki.default_issuer_id(), pki.issuers()
        try:
            roles = pki.read_roles()
        except VaultError as error:
            self.gaps[f"{mount}/roles"] = f"The roles of {mount} were not read: {error}"
            roles = {}
        cas = []
        for issuer in (issuer for issuer in issuers if issuer.key_id):
            references = {issuer.id, issuer.name, "default" if issuer.id == default else issuer.id}
            own = {name: role for name, role in roles.items() if (role.get("issuer_ref") or "default") in references}
            cas += [Ca(mount, issuer, pem, issuer.id == default, own) for pem in split_pems(issuer.certificate)]
        return cas

    def read_crl(self, ca: Ca) -> str:
        """Return the CRL of a CA. Raises CaError and VaultError."""
        path = f"{ca.path}/crl"
        crls = split_pems(str((self.everywhere.request("GET", path).get("data") or {}).get("crl")))
        if not crls:
            raise CaError(f"{path} returned no CRL, which a CRL file needs. No host was changed. Enable the CRL.")
        return crls[0]


def find_ca(cas: Sequence[Ca], certificate: str) -> Ca | None:
    """Return the CA with this certificate."""
    return next((ca for ca in cas if ca.certificate == certificate), None)
