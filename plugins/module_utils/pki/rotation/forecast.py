# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find, only by reading, what Vault would refuse in the later steps of a rotation or recovery."""

from __future__ import annotations

from collections.abc import Container
from datetime import datetime, timezone
from typing import Optional

from ...base.errors import CaError, VaultPermissionError
from ...report.model import Note
from ...report.risks import Consent
from ...vault_api.client import VaultClient
from ..certificates import parse_certificate
from ..dependents import Dependents, find_below
from ..role_names import refuses_name
from ..vault_pki import Issuer, VaultPki, parse_duration
from .state import Rotation


class Forecast:
    """The checks for one run. `replaced` has the IDs of the intermediates that the run replaces itself."""

    def __init__(self, client: VaultClient, rotation: Rotation, replaced: Container[str], consent: Consent) -> None:
        self._client, self._rotation, self._settings, self._consent = client, rotation, rotation.settings, consent
        mount = self._settings.mount
        self._pki = VaultPki(client.request, mount, Dependents(client, mount, consent, replaced).require_none)
        self._issuers = self._pki.issuers()
        self._old = None if rotation.is_recovery else self._find(rotation.old_name)
        self._new = self._find(self._settings.new)
        self._new_pem = self._new.certificate if self._new else ""
        self._is_active = self._new is not None and self._new.id == self._pki.default_issuer_id()

    def check(self, dry_run: bool) -> None:
        """Raise CaError or VaultError if a later step would fail, and RiskError if it could do harm."""
        if self._old:
            self._require_root(self._old)
        if self._new:
            self._pki.activate(self._new.id, dry_run=True)
        elif self._old:
            self._check_expiry(self._old)
            self._require_permission(f"{self._pki.mount}/root/rotate/internal")
        if not self._is_active:
            self._require_permission(f"{self._pki.mount}/config/issuers")
        if self._old and (self._old.settings or self._old.has_chosen_algorithm) and not self._new:
            self._require_permission(f"{self._pki.mount}/issuer/{self._settings.new}", "patch")
        has_tasks = self._rotation.changes_issuers
        if has_tasks and not dry_run:
            return
        try:
            self._check_retirement()
            # The real run goes on, because the operator needs the new root to replace an intermediate.
            probes = [probe for probe in self._settings.probes if probe.get("role")]
            for probe in probes if dry_run else ():
                self._check_probe(probe.get("mount") or self._pki.mount, probe["role"], str(probe.get("name", "")))
        except CaError as error:
            if self._is_active or not has_tasks:
                raise
            self._consent.report(Note(f"The run will fail unless the activation resolves this: {error}"))

    def _find(self, name: str) -> Optional[Issuer]:
        return next((issuer for issuer in self._issuers if name and name in (issuer.id, issuer.name)), None)

    def _require_root(self, old: Issuer) -> None:
        certificate = parse_certificate(old.certificate, self._pki.mount)
        if certificate.issuer != certificate.subject:
            raise CaError(
                f"Cannot rotate {self._rotation.old_name} in {self._pki.mount}: it is an intermediate that "
                f"{certificate.issuer.rfc4514_string()} signed, not a root. Nothing was changed. Set ca_rotation_mount "
                "and ca_rotation_old to its root, or use the provider 'files' for a root outside Vault. To replace "
                "only the intermediate, let the same root sign a new one: the trust stores need no change."
            )

    def _check_expiry(self, old: Issuer) -> None:
        expiry = parse_certificate(old.certificate, self._pki.mount).not_valid_after_utc
        remaining = expiry - datetime.now(timezone.utc)
        if parse_duration(self._settings.ttl) < remaining.total_seconds():
            raise CaError(
                f"{self._settings.new} would expire before {self._rotation.old_name}, which is valid until "
                f"{expiry:%Y-%m-%d}. Nothing was changed. Raise ca_rotation_ttl."
            )

    def _check_retirement(self) -> None:
        old = self._old
        if not old or not self._settings.retire or old.is_retired(self._issuers):
            return
        self._pki.require_unused(old, self._issuers, self._new_pem)
        if old.is_renewed(self._issuers):
            self._require_permission(f"{self._pki.mount}/issuer/{old.id}", "patch")
        else:
            self._require_permission(f"{self._pki.mount}/issuer/{old.id}/revoke")

    def _check_probe(self, mount: str, name: str, common_name: str) -> None:
        pki = VaultPki(self._client.request, mount)
        self._require_permission(f"{pki.mount}/issue/{name}")
        try:
            role = pki.read_role(name)
        except VaultPermissionError as error:
            self._consent.report(Note(f"Cannot check the role {pki.mount}/{name} in advance: {error}"))
            return
        if not role:
            raise CaError(f"{pki.mount} has no role {name}. Nothing was changed. Correct ca_rotation_probes.")
        if refuses_name(role, common_name):
            domains = ", ".join(role.get("allowed_domains") or ()) or "none"
            raise CaError(
                f"The role {pki.mount}/{name} does not allow the name {common_name} (allowed_domains: {domains}). "
                "Nothing was changed. Correct the name in ca_rotation_probes, or the role's allow_* options."
            )
        reference = role.get("issuer_ref") or "default"
        if pki.mount == self._pki.mount and reference in ("default", self._settings.new):
            return
        chain = pki.read_chain(reference)
        if chain[0] not in find_below([self._new_pem], chain):
            raise CaError(
                f"The issuer {reference} of the role {pki.mount}/{name} does not verify with {self._settings.new}. "
                "Nothing was changed. Give the role an issuer below the new root. A rotation can do that in "
                "ca_rotation_activate_tasks."
            )

    def _require_permission(self, path: str, capability: str = "update") -> None:
        try:
            response = self._client.request("POST", "sys/capabilities-self", json={"paths": [path]})
        except VaultPermissionError as error:
            self._consent.report(Note(f"Cannot check the token's permissions in advance: {error}"))
            return
        granted = (response.get("data") or {}).get("capabilities") or []
        if "root" not in granted and capability not in granted:
            raise CaError(f"The token lacks {capability} on {path}. Nothing was changed. Add it to the token's policy.")
