# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the issuers in all PKI mounts and namespaces of a Vault that still need a root."""

from __future__ import annotations

from collections.abc import Container, Iterable
from datetime import datetime, timezone
from typing import NamedTuple

from ..base.errors import CaError, VaultError, VaultPermissionError
from ..base.untrusted import DataError, check_types
from ..report.risks import Consent, Risk
from ..vault_api.client import VaultClient
from ..vault_api.mounts.pki import find_mounts
from ..vault_api.survey import Survey
from .certificates import is_signed_by, parse_certificate

_TIME_LIMIT = 600.0


class ListedIssuer(NamedTuple):
    """An issuer as anybody can read it. `mount` includes the namespace, and `chain` begins with the certificate."""

    mount: str
    id: str
    name: str
    certificate: str
    chain: list[str]


def find_below(roots: Iterable[str], certificates: Iterable[str]) -> set[str]:
    """Return the certificates that lead to one of the roots, directly or through each other. All are in PEM."""
    below: set[str] = set()
    parents, candidates = set(roots), set(certificates)
    while parents:
        parents = {pem for pem in candidates - below if any(is_signed_by(pem, parent) for parent in parents)}
        below |= parents
    return below


class Dependents:
    """The search for the dependents of a root in `mount`. `ignored` has the IDs of the issuers that the caller stops.

    Attributes:
        gaps: a sentence for each place in which the last search may have missed a dependent.
    """

    def __init__(self, client: VaultClient, mount: str, consent: Consent, ignored: Container[str] = ()) -> None:
        self._ignored = ignored
        self._survey = Survey(client, _TIME_LIMIT)
        namespace = (client.connection.namespace or "").strip("/")
        self._namespace = "" if namespace in ("", "root") else f"{namespace}/"
        self._mount = f"{self._namespace}{mount.strip('/')}/"
        self._consent = consent
        self.gaps: list[str] = []

    def require_none(self, name: str, root: str, successor: str) -> None:
        """Raise CaError if an issuer needs the root, and RiskError if the search cannot exclude that.

        `successor` is the new root, or empty if it does not exist yet.
        """
        try:
            selected = self._select(self.list_issuers(), root, successor)
        except (VaultError, DataError) as error:
            raise CaError(
                f"Issuer {name} was not revoked, because the search for its intermediates failed: {error} "
                "The search reads sys/mounts in each namespace, and the issuers of each PKI mount."
            ) from error
        if dependents := [issuer for issuer in selected if issuer.id not in self._ignored]:
            paths = [f"{issuer.mount}issuer/{issuer.name}" for issuer in dependents]
            raise CaError(
                f"Issuer {name} was not revoked, because these issuers still depend on it: {', '.join(paths)}. "
                "An issuer that the token cannot read counts as in use. "
                "Replace each with an intermediate below the new root, and reissue its certificates. Then stop it from "
                f"issuing, for example: vault patch {paths[0]} usage=read-only,crl-signing,ocsp-signing"
            )
        if self.gaps:
            text = f"An intermediate that still needs {name} could become invalid. {' '.join(self.gaps)}"
            self._consent.require(Risk("unseen_intermediates", text))

    def list_issuers(self) -> list[ListedIssuer]:
        """Return the issuers of all PKI mounts that the token sees. Raises VaultError, DataError and CaError."""
        self.gaps = []
        return [issuer for mount in self._list_mounts() for issuer in self._read_issuers(mount)]

    def _list_mounts(self) -> list[str]:
        found = find_mounts(self._survey)
        paths, errors = found.paths, found.errors
        if self._namespace and self._namespace not in found.namespaces:
            own = find_mounts(self._survey, start=self._namespace)
            paths, errors = paths + own.paths, errors | own.errors
        for namespace, error in errors.items():
            # A token may be limited to the root's own mount, or to one namespace.
            if not isinstance(error, VaultPermissionError):
                raise error
            self.gaps.append(
                f"The search for intermediates is incomplete in and below the namespace /{namespace}: {error}"
            )
        return list(dict.fromkeys([*paths, self._mount]))

    def _read_issuers(self, mount: str) -> list[ListedIssuer]:
        issuers = []
        # These two paths need no permission.
        for key in self._survey.keys(f"{mount}issuers"):
            data = self._survey.read(f"{mount}issuer/{key}/json")
            check_types(data, {"certificate": str, "ca_chain": [str], "issuer_name": str})
            pem, chain = data.get("certificate") or "", data.get("ca_chain") or []
            parse_certificate(pem, f"{mount}issuer/{key}")
            issuers.append(ListedIssuer(mount, key, data.get("issuer_name") or key, pem, [pem, *chain]))
        return issuers

    def _select(self, issuers: list[ListedIssuer], root: str, successor: str) -> list[ListedIssuer]:
        known = {pem for issuer in issuers for pem in issuer.chain}
        traced = find_below((pem for pem in known if is_signed_by(pem, pem)), known)
        for issuer in issuers:
            if issuer.certificate not in traced and self._may_issue(issuer):
                self.gaps.append(
                    f"Cannot find the root of {issuer.mount}issuer/{issuer.name}: Vault lacks its full chain."
                )
        below = find_below([root], known)
        moved = [issuer for issuer in issuers if issuer.certificate in find_below([successor], issuer.chain)]
        # In the root's own mount, the caller checks which version of a cross-signed issuer the roles use.
        settled = [root, *(issuer.certificate for issuer in moved if issuer.mount == self._mount)]
        dependents = []
        for issuer in issuers:
            if issuer.certificate not in below or issuer in moved:
                continue
            is_settled = issuer.mount == self._mount and any(_share_key(issuer.certificate, pem) for pem in settled)
            if not is_settled and self._may_issue(issuer):
                dependents.append(issuer)
        return dependents

    def _may_issue(self, issuer: ListedIssuer) -> bool:
        if parse_certificate(issuer.certificate, issuer.mount).not_valid_after_utc < datetime.now(timezone.utc):
            return False
        try:
            data = self._survey.read(f"{issuer.mount}issuer/{issuer.id}")
        except VaultPermissionError:
            return True
        return bool(data.get("key_id")) and "issuing-certificates" in str(data.get("usage"))


def _share_key(first: str, second: str) -> bool:
    return parse_certificate(first, "Vault").public_key() == parse_certificate(second, "Vault").public_key()
