# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Rotate the root CA of a Vault PKI mount.

The mount holds several issuers. A rotation creates a new root, makes it the default issuer, and revokes the old root.
Before the new root starts to sign, the caller must verify that every host trusts it. This module never deletes an
issuer or its key.

Source of paths and fields: Vault's API documentation, "PKI secrets engine" (since 1.11).
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any, Optional

from ..base.durations import WHOLE_SECONDS, format_duration
from ..base.errors import CaError, VaultApiError, VaultPermissionError
from ..base.untrusted import DataError, check_types
from ..vault_api.cli import format_command
from ..vault_api.listing import list_entries
from .authority import NewRoot
from .certificates import describe_issuer, describe_missing, fits_key, is_signed_by, parse_certificate, total_lifetime
from .limits import Limits, copy_key_usage, format_limits, read_limits, require_limits, to_parameters

ROOT_KEY_BITS = {"rsa": 4096, "ec": 384}
"""Key types of a root and their sizes in bits, chosen for a lifetime of years."""

_ISSUING = "issuing-certificates"
_URL_SETTINGS = ("issuing_certificates", "crl_distribution_points", "delta_crl_distribution_points", "ocsp_servers")
_TEMPLATING, _BEHAVIOR = "enable_aia_url_templating", "leaf_not_after_behavior"
_CRL_ALGORITHM = "revocation_signature_algorithm"
_REVOKING = {"crl-signing", "ocsp-signing"}

_BASIC_LIMITS = {"max_path_length", "permitted_dns_domains"}
"""The limits that every version of Vault and OpenBao can give a root."""

_FIELDS = {
    **dict.fromkeys(("issuer_id", "issuer_name", "issuer_ref", "key_id", "default", "certificate", "issuing_ca"), str),
    **dict.fromkeys(("revoked", "default_follows_latest_issuer"), bool),
    **dict.fromkeys(("usage", _CRL_ALGORITHM), str),
    "keys": [str],
    "ca_chain": [str],
}
"""Types of the fields that this file uses. See `host.untrusted.check_types`."""

Request = Callable[..., Any]
"""Function like VaultClient.request: takes method, path and ``json=``, returns the response, raises VaultError."""


@dataclass(frozen=True)
class Issuer:
    """One issuer of the mount.

    Attributes:
        id: ID of the issuer in Vault.
        name: name of the issuer, or empty if it has none.
        certificate: certificate in PEM.
        key_id: ID of the key, or empty if the mount does not have the key. In that case, the issuer cannot sign.
        revoked: whether the issuer is revoked.
        usage: the operations that Vault allows for the issuer.
        settings: those that shape its certificates, and differ from those of a new issuer.
        crl_algorithm: the signature algorithm of its CRLs, or empty for that of its key.
    """

    id: str
    name: str
    certificate: str
    key_id: str
    revoked: bool
    usage: tuple[str, ...]
    settings: Mapping[str, Any] = field(default_factory=dict, hash=False)
    crl_algorithm: str = ""

    @property
    def can_issue(self) -> bool:
        """Whether Vault signs certificates with this issuer."""
        return bool(self.key_id) and not self.revoked and _ISSUING in self.usage

    @property
    def urls(self) -> dict[str, list[str]]:
        """Its own addresses for CRLs, OCSP and its certificate, by the names of their settings."""
        return _select_urls(self.settings)

    @property
    def has_chosen_algorithm(self) -> bool:
        """Whether an operator has set `crl_algorithm`. Vault gives a new root the algorithm of its certificate."""
        if "SHA" not in self.crl_algorithm:
            return False
        if "PSS" in self.crl_algorithm or not is_signed_by(self.certificate, self.certificate):
            return True
        own_hash = parse_certificate(self.certificate, "The CA").signature_hash_algorithm
        return own_hash is None or own_hash.name.upper() not in self.crl_algorithm

    def is_named_in(self, url: str) -> bool:
        """Return whether an address is for this issuer alone, so that its successor gets another one."""
        return "{{issuer_id}}" in url or self.id in url or f"/issuer/{self.name}/" in url

    def is_renewed(self, issuers: Iterable[Issuer]) -> bool:
        """Return whether this is a root, and another root with the same key and subject issues certificates."""
        return any(
            other.id != self.id
            and other.key_id == self.key_id
            and not other.revoked
            and _ISSUING in other.usage
            and is_signed_by(self.certificate, other.certificate)
            and is_signed_by(other.certificate, self.certificate)
            for other in issuers
        )

    def is_retired(self, issuers: Iterable[Issuer]) -> bool:
        """Return whether `VaultPki.retire` has nothing left to do. `issuers` are all issuers of the mount."""
        return self.revoked or (_ISSUING not in self.usage and self.is_renewed(issuers))


def _list_settings(data: Mapping[str, Any]) -> dict[str, Any]:
    settings = {name: data[name] for name in (*_URL_SETTINGS, _TEMPLATING) if data.get(name)}
    if (behavior := data.get(_BEHAVIOR)) not in (None, "", "err"):
        settings[_BEHAVIOR] = behavior
    return settings


def _select_urls(settings: Mapping[str, Any]) -> dict[str, list[str]]:
    return {name: list(settings[name]) for name in _URL_SETTINGS if settings.get(name)}


def _redirect(url: str, old: Issuer, new: Issuer) -> str:
    """Return the address of the new issuer's CRL or certificate, if `url` is Vault's address of the old one's."""
    for reference in filter(None, (old.id, old.name)):
        url = url.replace(f"/issuer/{reference}/", f"/issuer/{new.id}/")
    return url.replace(old.id, new.id)


class VaultPki:
    """The issuers of one PKI mount. `check_dependents` is `Dependents.require_none`, which reads the other mounts."""

    def __init__(
        self, request: Request, mount: str = "pki", check_dependents: Optional[Callable[[str, str, str], None]] = None
    ) -> None:
        self._check_dependents = check_dependents
        self._request = request
        self.mount = mount.strip("/")

    def issuer(self, reference: str) -> Issuer:
        """Read one issuer by ID, name or ``default``."""
        data = self._call("GET", f"issuer/{reference}")
        return Issuer(
            id=self._require_field(data, "issuer_id", f"issuer/{reference}"),
            name=data.get("issuer_name") or "",
            certificate=data.get("certificate") or "",
            key_id=data.get("key_id") or "",
            revoked=bool(data.get("revoked")),
            usage=tuple((data.get("usage") or _ISSUING).split(",")),
            settings=_list_settings(data),
            crl_algorithm=data.get(_CRL_ALGORITHM) or "",
        )

    def issuers(self) -> list[Issuer]:
        """Return all issuers of the mount in the order that Vault lists them."""
        return [self.issuer(key) for key in self._list("issuers")]

    def _list(self, path: str) -> list[str]:
        try:
            return list(list_entries(lambda name, query: self._call("GET", name, params=query), path))
        except VaultApiError as error:
            if error.status == 404:
                return []
            raise

    def default_issuer_id(self) -> str:
        """Return the ID of the default issuer, or empty if the mount has none."""
        return self._call("GET", "config/issuers").get("default") or ""

    def describe_issuers(self) -> list[dict[str, Any]]:
        """See CertificateAuthority. The active issuer is the default of the mount."""
        default = self.default_issuer_id()
        rows, issuers = {}, []
        keys = self._list("issuers")
        for key in keys:
            try:
                issuers.append((key, self.issuer(key)))
            except (CaError, VaultApiError) as error:
                state = "active" if key == default else "unknown"
                rows[key] = {"id": key, "name": "", "state": state, **describe_missing(error)}
        for key, issuer in issuers:
            if issuer.is_retired(other for _key, other in issuers):
                state = "retired"
            elif issuer.id == default:
                state = "active"
            else:
                state = "standby" if issuer.key_id else "trusted"
            details = describe_issuer(issuer.certificate, self.mount)
            rows[key] = {"id": issuer.id, "name": issuer.name, "state": state, **details}
        return [rows[key] for key in keys]

    def prepare(self, root: NewRoot, dry_run: bool = False) -> tuple[Optional[str], bool]:
        """See RotatingAuthority. The root's key never leaves Vault.

        A repeated call finds the root by name or ID, so an interrupted rotation can continue. The default issuer does
        not change, even if default_follows_latest_issuer is set, because no host trusts the new root yet.

        Raises CaError if the root with this name is retired, lacks a limit of the old root, or lasts less than `ttl`.
        """
        requested_seconds, ttl = parse_duration(root.ttl), format_duration(root.ttl, "vault")
        issuers = self.issuers()
        root_issuer, created = (
            next((issuer for issuer in issuers if root.name in (issuer.name, issuer.id)), None),
            False,
        )
        if root_issuer and root_issuer.is_retired(issuers):
            raise CaError(
                f"Cannot prepare {root.name} in {self.mount}: this issuer is retired. Nothing was changed. "
                "Use another name for the new root."
            )
        old_root = root.old_root or self._find_signing_root(issuers)
        if root_issuer is None:
            limits = read_limits(old_root) if old_root else {}
            self._require_parameters(root, limits)
            self._require_lifetime(root)
            if dry_run:
                return None, True
            root_issuer, created = self._generate_root(root, limits, old_root), True
        if old_root:
            advice = (
                f"{root.name} {'was created' if created else 'exists'} in {self.mount}, but hosts must not trust it. "
                "Delete this issuer, and create or import a root with these limits."
            )
            require_limits(old_root, root_issuer.certificate, advice)
        lifetime = total_lifetime(root_issuer.certificate, self.mount)
        if lifetime < requested_seconds:
            # The first root of a mount becomes its default issuer.
            usage = "already" if self.default_issuer_id() == root_issuer.id else "not"
            tuning = format_command(f"secrets tune -max-lease-ttl={ttl}", self.mount)
            raise CaError(
                f"The root {root.name} of {self.mount} is valid for {lifetime / 86400:.0f} days, not for {root.ttl}: "
                "it was created with a shorter lifetime, or Vault has capped that at the mount's max_lease_ttl. "
                f"This root is {usage} the default issuer. To keep it, shorten ca_rotation_ttl, or the module's option "
                f"ttl. Otherwise, raise the maximum ({tuning}), and choose a new name for the root."
            )
        old = next((issuer for issuer in issuers if issuer.certificate.strip() == old_root.strip()), None)
        is_patched = old is not None and self.pass_on_settings(old, root_issuer, dry_run)
        return root_issuer.id, created or is_patched

    def pass_on_settings(self, old: Issuer, new: Issuer, dry_run: bool = False) -> bool:
        """Give a successor the settings of the old issuer that it lacks. Return whether it lacked one.

        Vault takes the URLs of a certificate either all from its issuer, or all from the mount. So if the mount's URLs
        name the old issuer, the successor needs a whole set of its own.
        """
        of_mount = self._read_mount_urls()
        old_source, new_source = (one.settings if _select_urls(one.settings) else of_mount for one in (old, new))
        wanted = {**_select_urls(old_source), **_select_urls(new.settings)}
        wanted = {name: [_redirect(url, old, new) for url in urls] for name, urls in wanted.items()}
        changes: dict[str, Any] = {}
        if wanted and wanted != _select_urls(new_source):
            changes = {**wanted, _TEMPLATING: _TEMPLATING in old_source or _TEMPLATING in new.settings}
        if _BEHAVIOR in old.settings and _BEHAVIOR not in new.settings:
            changes[_BEHAVIOR] = old.settings[_BEHAVIOR]
        lacks_algorithm = not new.has_chosen_algorithm and new.crl_algorithm != old.crl_algorithm
        if old.has_chosen_algorithm and lacks_algorithm and fits_key(old.crl_algorithm, new.certificate):
            changes[_CRL_ALGORITHM] = old.crl_algorithm
        # An issuer that no longer issues may have lost further usages for that reason.
        if old.can_issue and (forbidden := _REVOKING.intersection(new.usage).difference(old.usage)):
            changes["usage"] = [usage for usage in new.usage if usage not in forbidden]
        if changes and not dry_run:
            self.patch(f"issuer/{new.id}", **changes)
        return bool(changes)

    def read_urls(self, issuer: Issuer) -> dict[str, list[str]]:
        """Return the addresses that an issuer writes into its certificates, by the names of their settings."""
        return issuer.urls or _select_urls(self._read_mount_urls())

    def _read_mount_urls(self) -> dict[str, Any]:
        try:
            data = self._call("GET", "config/urls")
        except VaultPermissionError:
            return {}  # They apply to the successor too.
        return _list_settings({**data, _TEMPLATING: data.get("enable_templating")})

    def _find_signing_root(self, issuers: list[Issuer]) -> str:
        default = self.default_issuer_id() if issuers else ""
        pem = next((issuer.certificate for issuer in issuers if issuer.id == default), "")
        return pem if is_signed_by(pem, pem) else ""

    def _require_parameters(self, root: NewRoot, limits: Limits) -> None:
        """Refuse limits that the server's help does not list, because the server ignores unknown parameters."""
        if limits.keys() <= _BASIC_LIMITS:
            return
        try:
            response = self._request("GET", f"{self.mount}/root/rotate/internal", params="help=1")
        except (VaultApiError, VaultPermissionError):
            return  # The check of the created root still finds a missing limit.
        words = str(response.get("help")).split()
        unknown = {key: limit for key, limit in limits.items() if key not in words}
        if unknown:
            raise CaError(
                f"Cannot create {root.name}: this server cannot give a root these limits of the old root: "
                f"{format_limits(unknown)}. Nothing was changed. Create the root with another tool, import it with its "
                f"key at {self.mount}/issuers/import/bundle, and name the issuer {root.name}."
            )

    def _require_lifetime(self, root: NewRoot) -> None:
        try:
            response = self._request("GET", f"sys/mounts/{self.mount}/tune")
        except (VaultApiError, VaultPermissionError):
            return  # The check of the created root still finds a short lifetime.
        maximum = (response.get("data") or {}).get("max_lease_ttl")
        if isinstance(maximum, int) and 0 < maximum < parse_duration(root.ttl):
            raise CaError(
                f"The root {root.name} would be valid for {maximum // 86400} days, not for {root.ttl}: Vault caps the "
                "lifetime at the mount's max_lease_ttl. Nothing was changed. Request a shorter lifetime, or run: "
                + format_command(f"secrets tune -max-lease-ttl={format_duration(root.ttl, 'vault')}", self.mount)
            )

    def keep_default(self) -> None:
        """Stop the mount from making its next new issuer the default."""
        config = self._call("GET", "config/issuers")
        if config.get("default") and config.get("default_follows_latest_issuer"):
            self._call("POST", "config/issuers", _build_default_config(config["default"]))

    def _generate_root(self, root: NewRoot, limits: Limits, old_root: str) -> Issuer:
        self.keep_default()
        body: dict[str, Any] = {"issuer_name": root.name, "key_name": root.name, "common_name": root.common_name}
        body.update(
            {
                "ttl": format_duration(root.ttl, "vault"),
                "key_type": root.key_type,
                "key_bits": ROOT_KEY_BITS[root.key_type],
            }
        )
        body.update(root.subject or {})
        body.update(to_parameters(limits))
        body.update(copy_key_usage(old_root) if old_root else {})
        if limits:
            # Vault would make the common name an alternative name, which the name constraints may not permit.
            body["exclude_cn_from_sans"] = True
        response = self._call("POST", "root/rotate/internal", body)
        return self.issuer(self._require_field(response, "issuer_id", "root/rotate/internal"))

    def activate(self, reference: str, dry_run: bool = False) -> bool:
        """Make an issuer the default and verify the result. Return whether anything changed. A dry run changes nothing.

        Raises:
            CaError: the issuer cannot sign or has an invalid certificate, or Vault did not store it.
        """
        issuer = self.issuer(reference)
        if not issuer.can_issue:
            problem = f"lacks the usage {_ISSUING}" if issuer.key_id else "has no key in this mount"
            problem = "is revoked" if issuer.revoked else problem
            raise CaError(
                f"Issuer {reference} of {self.mount} {problem}, so it cannot sign and was not made the default. "
                "Specify another issuer, or prepare a new one."
            )
        parse_certificate(issuer.certificate, self.mount)
        if self.default_issuer_id() == issuer.id:
            return False
        if dry_run:
            return True
        self._call("POST", "config/issuers", _build_default_config(issuer.id))
        if self.default_issuer_id() != issuer.id:
            raise CaError(
                f"{self.mount}/config/issuers accepted {issuer.id} as the default, but reports a different default. "
                "Check whether another program is changing this mount, then run the module again."
            )
        return True

    def retire(self, reference: str, dry_run: bool = False) -> bool:
        """Revoke an issuer permanently. Return whether anything changed. A dry run changes nothing.

        A root that was renewed with the same key only loses the right to issue. Vault would list it on the CRL that
        both roots share, and clients that still trust it and check CRLs would reject every certificate.

        Raises:
            CaError: the issuer is the default, or a role or an intermediate needs it.
            VaultError: the token may not read all roles.
        """
        issuer, issuers = self.issuer(reference), self.issuers()
        if issuer.is_retired(issuers):
            return False
        default = self.default_issuer_id()
        if default == issuer.id:
            raise CaError(
                f"Issuer {reference} is still the default of {self.mount}, so it was not revoked. "
                "Activate its successor first."
            )
        successor = next((other.certificate for other in issuers if other.id == default), "")
        self.require_unused(issuer, issuers, successor)
        if dry_run:
            return True
        if issuer.is_renewed(issuers):
            self.stop_issuing(issuer)
        else:
            self._call("POST", f"issuer/{issuer.id}/revoke", {})
        if not self.issuer(issuer.id).is_retired(issuers):
            raise CaError(
                f"{self.mount} accepted the retirement of {reference}, but does not report the issuer as retired. "
                "Check the issuer: " + format_command("read", f"{self.mount}/issuer/{issuer.id}")
            )
        return True

    def stop_issuing(self, issuer: Issuer) -> None:
        """Take the right to issue from an issuer. It still signs its CRL."""
        self.patch(f"issuer/{issuer.id}", usage=[usage for usage in issuer.usage if usage != _ISSUING])

    def patch(self, path: str, **body: Any) -> None:
        """Change some settings of an issuer or a role. POST would reset the others."""
        headers = {"Content-Type": "application/merge-patch+json"}
        self._request("PATCH", f"{self.mount}/{path}", json=body, headers=headers)

    def require_unused(self, issuer: Issuer, issuers: list[Issuer], successor: str) -> None:
        """Raise CaError if a role or an intermediate needs the issuer. `successor` is the new root in PEM, or empty."""
        reference = issuer.name or issuer.id
        bound_roles = self._find_roles_using(issuer, issuers)
        if bound_roles:
            raise CaError(
                f"Issuer {reference} was not revoked because these roles in {self.mount} still use it: "
                f"{', '.join(bound_roles)}. Their issuer_ref is this issuer, or an intermediate that it signed. "
                f"Set another issuer for each role, for example: vault patch {self.mount}/roles/{bound_roles[0]} "
                "issuer_ref=default"
            )
        if self._check_dependents and not issuer.is_renewed(issuers):
            self._check_dependents(reference, issuer.certificate, successor)

    def read_chain(self, reference: str) -> list[str]:
        """Return the certificate of an issuer, followed by its chain. This needs no permission."""
        path = f"issuer/{reference}/json"
        data = self._call("GET", path)
        return [self._require_field(data, "certificate", path), *(data.get("ca_chain") or ())]

    def issue(self, name: str, role: str, ttl: str = "") -> list[str]:
        """Issue a test certificate from a role and discard its key.

        Uses ``issue``, because ``sign`` rejects requests whose key type differs from the role's.

        Args:
            name: DNS name of the certificate.
            role: name of the role in the mount.
            ttl: lifetime of the certificate; defaults to the role's TTL.

        Returns:
            The certificate and the chain that Vault lists for it, in PEM. With manual_chain, that list can be wrong.
        """
        body = {"common_name": name, **({"ttl": ttl} if ttl else {})}
        data = self._call("POST", f"issue/{role}", body)
        certificate = self._require_field(data, "certificate", f"issue/{role}")
        ca_chain = data.get("ca_chain") or [self._require_field(data, "issuing_ca", f"issue/{role}")]
        return [certificate, *ca_chain]

    def _find_roles_using(self, issuer: Issuer, issuers: list[Issuer]) -> list[str]:
        """Return the roles that refer to the issuer, or to an intermediate below it, by ID or name."""
        affected = [issuer]
        # The intermediates of a renewed root also verify with its successor.
        for parent in () if issuer.is_renewed(issuers) else affected:
            affected.extend(
                [
                    child
                    for child in issuers
                    if child not in affected and is_signed_by(child.certificate, parent.certificate)
                ]
            )
        references = {reference for entry in affected for reference in (entry.id, entry.name) if reference}
        return [name for name, role in self.read_roles().items() if role.get("issuer_ref") in references]

    def read_roles(self) -> dict[str, Mapping[str, Any]]:
        """Return all roles by their names."""
        return {name: self.read_role(name) for name in self._list("roles")}

    def read_role(self, name: str) -> Mapping[str, Any]:
        """Return a role, or an empty mapping if it does not exist."""
        try:
            return self._call("GET", f"roles/{name}")
        except VaultApiError as error:
            if error.status == 404:
                return {}
            raise

    def _call(self, method: str, path: str, body: Any = None, **options: str) -> Mapping[str, Any]:
        try:
            response = self._request(method, f"{self.mount}/{path}", json=body, **options)
        except VaultApiError as error:
            if error.status == 404 and "no handler for route" in str(error):
                raise CaError(
                    f"{method} {self.mount}/{path} failed: Vault has no mount {self.mount}. Check the pki_mount "
                    "option and the namespace. To rebuild a lost mount, run: "
                    + format_command("secrets enable", "pki", flags={"path": self.mount, "max-lease-ttl": "87600h"})
                ) from error
            raise
        data = response.get("data") if isinstance(response, Mapping) else None
        if data is None and method == "POST":
            return {}
        if not isinstance(data, Mapping):
            raise CaError(
                f"{method} {self.mount}/{path} returned no data. "
                f"Check that {self.mount} is a PKI mount of Vault 1.11 or newer."
            )
        try:
            check_types(data, _FIELDS, "data")
        except DataError as error:
            raise CaError(
                f"{method} {self.mount}/{path} returned an invalid response: {error}. "
                f"Check that {self.mount} is a PKI mount."
            ) from error
        return data

    def _require_field(self, data: Mapping[str, Any], key: str, path: str) -> str:
        value = data.get(key)
        if not isinstance(value, str) or not value:
            raise CaError(f"Vault's response to {self.mount}/{path} has no {key}. Vault 1.11 or newer is required.")
        return value


def _build_default_config(issuer: str) -> dict[str, Any]:
    # If default_follows_latest_issuer stayed enabled, the next new root or imported cross-signed certificate would
    # automatically become the default.
    return {"default": issuer, "default_follows_latest_issuer": False}


def parse_duration(ttl: str) -> int:
    """Convert the option ttl, such as ``87600h`` or ``10y``, to seconds. Raises CaError."""
    try:
        seconds = int(WHOLE_SECONDS(ttl))
    except ValueError as error:
        raise CaError(f"The option ttl is not a valid duration: {error}.") from None
    if seconds < 0:
        raise CaError("The option ttl is not a valid duration: it is negative.")
    return seconds
