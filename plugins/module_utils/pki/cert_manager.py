# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Renew cert-manager Certificates until their content verifies with a root.

The revision and the Ready condition do not show which key signed a certificate, so they never count as proof. The only
write is the condition Issuing=True, which makes cert-manager replace the Secret after a successful issuance.
Source: the cert-manager API reference, cert-manager.io/v1.
"""

from __future__ import annotations

import base64
import time
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta, timezone
from typing import Any, Optional

from ..base.errors import CaError, CustodesError, KubernetesError
from ..base.times import format_utc, parse_timestamp
from ..base.waiting import poll
from ..net.kubernetes_api import KubernetesApi, build_path
from ..net.kubernetes_objects import get_condition, get_field
from .chain import Bundle, parse_certificates, verify_chain

_GROUP = "cert-manager.io"
_POLL_SECONDS = 1.0
_UPDATE_ATTEMPTS = 5
_MAX_CHAIN_LENGTH = 20
# The CA issuer does not backdate certificates, so a new certificate is not valid yet if the cluster's clock is ahead.
_CLOCK_SKEW = timedelta(minutes=5)
_SCHEMA = {
    "metadata": {"name": str, "uid": str, "generation": int, "annotations": dict, "ownerReferences": [dict]},
    "spec": {"secretName": str, "issuerRef": {"name": str, "kind": str, "group": str}},
    "status": {
        "revision": int,
        "certificate": str,
        "conditions": [{"type": str, "status": str, "reason": str, "message": str, "observedGeneration": int}],
    },
}


class IssuanceError(CaError):
    """The issuer is not ready, or cert-manager did not get a certificate from it."""


@dataclass
class Outcome:
    """The result for one Certificate.

    Attributes:
        renewed: whether a renewal was requested, or would be requested in check mode.
        problem: why the Certificate needs attention; empty if it does not.
        issuance_failed: whether the problem is an IssuanceError.
        fingerprint_sha256, issuer, not_after: fields of the certificate in the Secret; empty if there is none.
    """

    namespace: str
    name: str
    renewed: bool = False
    problem: str = ""
    issuance_failed: bool = False
    fingerprint_sha256: str = ""
    issuer: str = ""
    not_after: str = ""


class CertManager:
    """The Certificates of one cluster.

    Args:
        api: the API server.
        root: the root that the certificates must verify with.
        timeout: seconds to wait for each issuance.
        force: also renew certificates that verify, and wait for an issuer that is not ready.
        check_mode: send the update as a dry run, and wait for no issuance.
    """

    def __init__(
        self,
        api: KubernetesApi,
        root: Bundle,
        timeout: float,
        *,
        force: bool = False,
        check_mode: bool = False,
        clock: Callable[[], float] = time.time,
        sleep: Callable[[float], None] = time.sleep,
    ) -> None:
        self._api = api
        self._root = root
        self._timeout = timeout
        self._force = force
        self._check_mode = check_mode
        self._clock = clock
        self._sleep = sleep
        # For each issuer that signed with another root, the Certificate that showed it.
        self._wrong_issuers: dict[str, str] = {}

    def ensure(self, certificates: Iterable[Mapping[str, str]], *, renew: bool = True) -> list[Outcome]:
        """Verify and renew Certificates in the given order, so that an intermediate can precede its certificates."""
        outcomes = [Outcome(entry["namespace"], entry["name"]) for entry in certificates]
        for outcome in outcomes:
            try:
                if renew:
                    self._renew(outcome)
                else:
                    outcome.problem = self._find_problem(self._read(outcome), outcome)
            except (CustodesError, ValueError) as error:
                outcome.problem, outcome.issuance_failed = str(error), isinstance(error, IssuanceError)
        return outcomes

    def _renew(self, outcome: Outcome) -> None:
        for _attempt in range(_UPDATE_ATTEMPTS):
            certificate = self._read(outcome)
            if not self._find_problem(certificate, outcome) and not self._force:
                return
            issuer = self._check_issuer(certificate, outcome.namespace)
            if _is_issuing(certificate):
                if self._check_mode:
                    outcome.renewed = True
                    return
                # This issuance may have been signed before the issuer changed, so its result does not prove a fault.
                self._wait_for_issuance(outcome)
            elif self._request_renewal(certificate, outcome):
                break
        else:
            raise CaError(f"Cannot request a renewal: the Certificate changed during {_UPDATE_ATTEMPTS} attempts.")
        outcome.renewed = True
        if self._check_mode:
            return
        reference = get_field(certificate, "spec", "issuerRef")
        certificate = self._wait_for_issuance(outcome)
        issuing = get_condition(certificate, "Issuing")
        # With server-side apply, cert-manager sets the reason Issued instead of removing the condition.
        if issuing and issuing.get("reason") != "Issued":
            raise IssuanceError(
                f"The renewal failed: {_describe(issuing)}{self._describe_next_request(certificate, outcome)} The "
                "Secret was not changed."
            )
        if problem := self._find_problem(certificate, outcome):
            # Only a request to this issuer shows its answer. The owner of the namespace can modify the Secret, and can
            # create a request to another issuer.
            request = self._find_request(certificate, outcome, 0)
            chain = _decode(get_field(request, "status", "certificate"), "the CertificateRequest")
            if chain and get_field(request, "spec", "issuerRef") == reference and not self._verify(chain).chain_valid:
                self._wrong_issuers[issuer] = f"{outcome.namespace}/{outcome.name}"
            raise CaError(
                f"cert-manager renewed the certificate and replaced the Secret. {problem} Configure {issuer} to sign "
                "with the new root and to return its chain."
            )

    def _request_renewal(self, certificate: Any, outcome: Outcome) -> bool:
        """Set Issuing=True. Return False if the Certificate changed after it was read."""
        status = certificate.get("status") or {}
        # cert-manager replaces a failed request only if it failed before this time, which has whole seconds.
        last_failure = parse_timestamp(status["lastFailureTime"]) if status.get("lastFailureTime") else 0
        start = max(self._clock(), last_failure + 1)
        issuing = {
            "type": "Issuing",
            "status": "True",
            "reason": "ManuallyTriggered",
            "message": "Renewal requested by custodes.security_dr for a new root",
            "lastTransitionTime": format_utc(start),
            "observedGeneration": get_field(certificate, "metadata", "generation"),
        }
        others = [condition for condition in status.get("conditions") or [] if condition.get("type") != "Issuing"]
        body = {**certificate, "status": {**status, "conditions": [*others, issuing]}}
        path = _path(outcome, "certificates", outcome.name, "status") + ("?dryRun=All" if self._check_mode else "")
        try:
            self._api.request("PUT", path, dict, body)
        except KubernetesError as error:
            if error.status == 409:
                return False
            # Without a refusal, the server may have stored the update.
            outcome.renewed = not (self._check_mode or 400 <= error.status < 500)
            raise
        return True

    def _wait_for_issuance(self, outcome: Outcome) -> Any:
        certificate = self._poll(lambda: self._read(outcome), lambda current: not _is_issuing(current))
        if _is_issuing(certificate):
            request = self._describe_next_request(certificate, outcome)
            raise IssuanceError(
                f"The issuance did not finish in {self._timeout:g} s and is still in progress."
                + (request or " There is no CertificateRequest for it. Check that cert-manager is running.")
            )
        return certificate

    def _poll(self, read: Callable[[], Any], is_done: Callable[[Any], bool]) -> Any:
        return poll(read, self._timeout, _POLL_SECONDS, self._sleep, self._clock, until=is_done)

    def _read(self, outcome: Outcome) -> Any:
        certificate = self._api.find(_path(outcome, "certificates", outcome.name), _SCHEMA)
        if not get_field(certificate, "spec", "secretName"):
            raise CaError("The Certificate does not exist. Check its name, its namespace and the cluster.")
        return certificate

    def _find_problem(self, certificate: Any, outcome: Outcome) -> str:
        """Return why the Certificate still depends on another root, or an empty string. Updates `outcome`."""
        name = certificate["spec"]["secretName"]
        path = build_path("api", "v1", "namespaces", outcome.namespace, "secrets", name)
        data = get_field(self._api.find(path, {"data": {str: str}}), "data") or {}
        request = self._find_request(certificate, outcome, 0)
        source = f"tls.crt of the Secret {name}"
        try:
            chain = _decode(data.get("tls.crt"), source)
            if not chain:
                return f"The Secret {name} does not exist or contains no certificate."
            if len(chain) > _MAX_CHAIN_LENGTH:
                return f"{source} contains more than {_MAX_CHAIN_LENGTH} certificates."
            verdict = self._verify(chain)
            outcome.fingerprint_sha256, outcome.issuer = verdict.fingerprint_sha256, verdict.issuer
            outcome.not_after = verdict.not_after
            # If a Secret was filled by hand, only the request shows which key the issuer used.
            if verdict.chain_valid and (issued := get_field(request, "status", "certificate")):
                source = f"The certificate in the CertificateRequest {get_field(request, 'metadata', 'name')}"
                verdict = self._verify(_decode(issued, source) or chain)
            if not verdict.chain_valid:
                return f"{source} (issuer {verdict.issuer}) does not verify with the new root: {verdict.cause}"
            # Some issuers leave ca.crt empty, and others put an intermediate there.
            source = f"ca.crt of the Secret {name}"
            authorities = _decode(data.get("ca.crt"), source)
            if authorities and not any(self._verify([ca, *chain[1:]]).chain_valid for ca in authorities):
                return f"{source} contains {authorities[0].subject.rfc4514_string()}, which is not the new root."
        except (CustodesError, ValueError) as error:
            return f"Cannot read {source}: {str(error).rstrip('.')}."
        return ""

    def _verify(self, chain: list[Any]) -> Any:
        now = datetime.fromtimestamp(self._clock(), timezone.utc)
        return verify_chain(chain, self._root, at=min(max(now, chain[0].not_valid_before_utc), now + _CLOCK_SKEW))

    def _find_request(self, certificate: Any, outcome: Outcome, offset: int) -> Any:
        """Return the request of the current (0) or next (1) revision, or None, because requests may be deleted."""
        revision = str((get_field(certificate, "status", "revision") or 0) + offset)
        for request in self._api.items(_path(outcome, "certificaterequests"), _SCHEMA):
            # An earlier Certificate with the same name may have left requests with the same revisions.
            owners = [owner.get("uid") for owner in get_field(request, "metadata", "ownerReferences") or []]
            number = get_field(request, "metadata", "annotations", f"{_GROUP}/certificate-revision")
            if number == revision and get_field(certificate, "metadata", "uid") in owners:
                return request
        return None

    def _describe_next_request(self, certificate: Any, outcome: Outcome) -> str:
        request = self._find_request(certificate, outcome, 1)
        if request is None:
            return ""
        label = f" The CertificateRequest {get_field(request, 'metadata', 'name')}"
        for kind, state in (("Denied", "was denied"), ("InvalidRequest", "is invalid")):
            if (condition := get_condition(request, kind)).get("status") == "True":
                return f"{label} {state}: {_describe(condition)} Fix the cause, and delete that request."
        if condition := get_condition(request, "Ready"):
            return f"{label} reports: {_describe(condition)}"
        return f"{label} has no answer from its {'issuer' if get_condition(request, 'Approved') else 'approver'}."

    def _check_issuer(self, certificate: Any, namespace: str) -> str:
        """Return the name of the issuer for messages. Raises CaError unless the issuer is ready."""
        reference = get_field(certificate, "spec", "issuerRef") or {}
        group, kind = reference.get("group") or _GROUP, reference.get("kind") or "Issuer"
        name = reference.get("name") or ""
        version, resource = self._discover(group, kind)
        scope = ("namespaces", namespace) if resource.get("namespaced") else ()
        label = f"{kind}.{group} {'/'.join([*scope[1:], name])}"
        if label in self._wrong_issuers:
            raise CaError(f"Not renewed, because {label} issued a wrong chain for {self._wrong_issuers[label]}.")
        path = build_path("apis", group, version, *scope, resource["name"], name)
        schema = {"metadata": {"generation": int}, "status": {"conditions": get_field(_SCHEMA, "status", "conditions")}}
        issuer = self._poll(lambda: self._api.find(path, schema), self._is_settled)
        if not issuer:
            raise CaError(f"Not renewed, because {label} does not exist. Create it, or correct spec.issuerRef.")
        if not _is_observed(issuer):
            raise CaError(f"Not renewed, because {label} has no Ready condition for its current configuration.")
        if (ready := get_condition(issuer, "Ready")).get("status") != "True":
            raise IssuanceError(f"Not renewed, because {label} is not ready: {_describe(ready)} Fix the issuer.")
        return label

    def _is_settled(self, issuer: Any) -> bool:
        ready = get_condition(issuer, "Ready").get("status") == "True"
        return not issuer or (_is_observed(issuer) and (ready or not self._force))

    def _discover(self, group: str, kind: str) -> tuple[str, Any]:
        """Return the API version and the resource of a kind. External issuers choose their own plural and scope."""
        versions = self._api.find(build_path("apis", group), {"versions": [{"version": str}]})
        for version in [entry.get("version") or "" for entry in get_field(versions, "versions") or []]:
            listing = self._api.find(build_path("apis", group, version), {"resources": [{"name": str}]})
            for resource in get_field(listing, "resources") or []:
                if resource.get("kind") == kind and "/" not in (resource.get("name") or "/"):
                    return version, resource
        raise CaError(f"Not renewed, because the cluster has no kind {kind} in {group}. Check spec.issuerRef.")


def _path(outcome: Outcome, *segments: str) -> str:
    return build_path("apis", _GROUP, "v1", "namespaces", outcome.namespace, *segments)


def _is_issuing(certificate: Any) -> bool:
    return bool(get_condition(certificate, "Issuing").get("status") == "True")


def _is_observed(issuer: Any) -> bool:
    """Return whether the Ready condition refers to the current spec. External issuers may omit the generation."""
    ready, generation = get_condition(issuer, "Ready"), get_field(issuer, "metadata", "generation") or 0
    return bool(ready and (ready.get("observedGeneration") or generation) >= generation)


def _describe(condition: Any) -> str:
    return f"{condition.get('reason') or 'no reason'}: {(condition.get('message') or 'no message')[:500].rstrip('.')}."


def _decode(encoded: Optional[str], source: str) -> list[Any]:
    return parse_certificates(base64.b64decode(encoded or ""), source)
