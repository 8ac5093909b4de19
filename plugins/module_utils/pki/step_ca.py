# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the health and the roots of step-ca, and request certificates from it.

The step-ca API cannot change roots: step-ca reads them at startup from the files specified in ``ca.json``. This module
therefore cannot prepare or activate a root. It only shows whether step-ca serves the root that the operator installed.

Source of paths and fields: smallstep/certificates v0.30.2, ``api/api.go``, ``api/sign.go`` and
``authority/provisioner/jwk.go``.
"""

from __future__ import annotations

import json
import secrets
import ssl
import time
from collections.abc import Callable, Mapping
from functools import cached_property
from typing import Any, Optional
from urllib.parse import quote

from ..base.errors import CaError
from ..base.untrusted import estimate_memory, load_json
from ..net import http_api, transport
from ..net.tls import (
    create_library_context,
    explain_certificate_error,
    find_system_trust_store,
    prepare_ca_file,
)
from .certificates import describe_issuer
from .jose import decrypt_key, sign_jwt

MAX_RESPONSE_BYTES = 16 * 1024 * 1024
MAX_LISTING_MIB = 64
"""Memory limit for all pages of provisioners together."""
MAX_PAGES = 100
"""Prevents an endless loop if a cursor repeats."""
TOKEN_TTL_SECONDS = 300
"""Lifetime of a one-time token in seconds. Matches the step CLI."""


class StepCa:
    """Client for one step-ca server.

    Args:
        url: URL with scheme, host and port.
        ca_cert: PEM file of the root that verifies step-ca's certificate. If None, the system trust store is used.
        timeout: request timeout in seconds.
        send: replacement for http_api.request in tests.
        clock: function that returns the current Unix time.
    """

    def __init__(
        self,
        url: str,
        ca_cert: Optional[str] = None,
        timeout: float = 10.0,
        send: Callable[..., transport.Response] = http_api.request,
        clock: Callable[[], float] = time.time,
    ) -> None:
        self.url = url.rstrip("/")
        if not self.url.startswith("https://"):
            raise CaError(f"'{url}' is not a valid step-ca URL. Set the url option to https://HOST:PORT.")
        self._ca_cert = ca_cert
        self._timeout = timeout
        self._send = send
        self._clock = clock

    def check_health(self) -> None:
        """Check that step-ca is healthy. Raises CaError if it is not."""
        status = self._call("GET", "health").get("status")
        if status != "ok":
            raise CaError(f"{self.url}/health returned the status {status!r}, not 'ok'. Check the step-ca log.")

    def describe_issuers(self) -> list[dict[str, Any]]:
        """See CertificateAuthority. Return the roots, then the signing intermediates."""
        self.check_health()
        issuers = []
        for state, pem in [("trusted", root) for root in self.roots()] + [
            ("active", intermediate) for intermediate in self.intermediates()
        ]:
            details = describe_issuer(pem, self.url)
            issuers.append({"id": details["fingerprint_sha256"] or "", "name": "", "state": state, **details})
        return issuers

    def roots(self) -> list[str]:
        """Return the roots that step-ca serves to its clients, in PEM. Raises CaError."""
        return self._fetch_certificates("roots")

    def intermediates(self) -> list[str]:
        """Return the signing intermediates in PEM, or an empty list for step-ca before 0.26. Raises CaError."""
        try:
            return self._fetch_certificates("intermediates")
        except CaNotFoundError:
            return []

    def provisioners(self) -> list[dict[str, Any]]:
        """Return all provisioners as step-ca describes them. Raises CaError."""
        entries: list[dict[str, Any]] = []
        cursor, size = "", 0
        # The maximum page size is 100.
        for number in range(MAX_PAGES):
            response = self._call("GET", f"provisioners?limit=100{f'&cursor={cursor}' if number else ''}")
            size += estimate_memory(response)
            if size > MAX_LISTING_MIB * 2**20:
                raise CaError(
                    f"Cannot list the provisioners of {self.url}: the list needs more than {MAX_LISTING_MIB} MiB of "
                    "memory. Check that the url option is the address of step-ca."
                )
            page = response.get("provisioners")
            entries += [entry for entry in page if isinstance(entry, dict)] if isinstance(page, list) else []
            cursor = quote(str(response.get("nextCursor") or ""), safe="", errors="replace")
            if not cursor:
                return entries
        raise CaError(
            f"Cannot list the provisioners of {self.url}: the list has more than {MAX_PAGES} pages. Check that the url "
            "option is the address of step-ca, and that no proxy removes the cursor from the request."
        )

    def sign(self, name: str, request: str, provisioner: str, password: str, ttl: str = "") -> list[str]:
        """Sign a request with a one-time token from a JWK provisioner.

        Args:
            name: DNS name in the request.
            request: signing request in PEM.
            provisioner: name of the provisioner.
            password: password of the provisioner's encrypted key.
            ttl: lifetime of the certificate as a Go duration (``5m``). Defaults to the provisioner's setting.

        Returns:
            The chain in PEM, with the certificate first.

        Raises:
            CaError: the provisioner does not exist, the password is wrong, or step-ca rejected the request.
        """
        token = self._create_token(name, self._fetch_private_jwk(provisioner, password), provisioner)
        body = {"csr": request, "ott": token, **({"notAfter": ttl} if ttl else {})}
        response = self._call("POST", "1.0/sign", body)
        chain = response.get("certChain") or [pem for pem in (response.get("crt"), response.get("ca")) if pem]
        if not chain or not isinstance(chain, list) or not all(isinstance(pem, str) for pem in chain):
            raise CaError(
                f"{self.url}/1.0/sign returned no certificate. Check that the url option is the address of step-ca."
            )
        return list(chain)

    def _fetch_private_jwk(self, provisioner: str, password: str) -> dict[str, Any]:
        provisioners = self.provisioners()
        matches = [
            entry
            for entry in provisioners
            if entry.get("name") == provisioner and str(entry.get("type")).upper() == "JWK"
        ]
        if not matches:
            names = ", ".join(f"{entry.get('name')} ({entry.get('type')})" for entry in provisioners) or "none"
            raise CaError(f"{self.url} has no JWK provisioner '{provisioner}'. Available provisioners: {names}.")
        encrypted = matches[0].get("encryptedKey")
        if not encrypted:
            raise CaError(
                f"The provisioner '{provisioner}' of {self.url} does not publish its encrypted key. Set the "
                "provisioner option to a JWK provisioner that publishes its key."
            )
        key = matches[0].get("key")
        return {**decrypt_key(str(encrypted), password), "kid": key.get("kid", "") if isinstance(key, dict) else ""}

    def _create_token(self, name: str, jwk: Mapping[str, Any], provisioner: str) -> str:
        now = int(self._clock())
        claims = {
            "aud": f"{self.url}/1.0/sign",
            "iss": provisioner,
            "sub": name,
            "sans": [name],
            "jti": secrets.token_hex(32),
            "iat": now,
            "nbf": now,
            "exp": now + TOKEN_TTL_SECONDS,
        }
        return sign_jwt(claims, jwk)

    def _fetch_certificates(self, path: str) -> list[str]:
        pems = self._call("GET", path).get("crts")
        if not isinstance(pems, list) or not all(isinstance(pem, str) for pem in pems):
            raise CaError(
                f"{self.url}/{path} returned no certificates. Check that the url option is the address of step-ca."
            )
        return pems

    @cached_property
    def _context(self) -> ssl.SSLContext:
        # Ignore the environment, because a CA bundle there would override the operator's settings.
        path = prepare_ca_file(self._ca_cert) or find_system_trust_store()
        try:
            return create_library_context(path)
        except OSError as error:
            raise CaError(f"Cannot use the CA certificates {path}: {error.strerror}. Check ca_cert.") from error

    def _call(self, method: str, path: str, body: Any = None) -> Mapping[str, Any]:
        request_url, limit = f"{self.url}/{path}", MAX_RESPONSE_BYTES
        content = None if body is None else json.dumps(body).encode()
        headers = {"Content-Type": "application/json"} if content else {}
        headers.update(http_api.read_login(self.url))
        try:
            response = self._send(
                method, request_url, self._timeout, limit + 1, content, headers, context=self._context
            )
        except transport.HttpError as error:
            raise CaError(f"{method} {request_url} failed ({str(error).rstrip('.')}). {_explain(error)}") from error
        if len(response.body) > limit:
            raise CaError(
                f"{method} {request_url} returned an invalid response: it is larger than {limit} bytes. "
                "Check that the url option is the address of step-ca."
            )
        try:
            data = load_json(response.body)
        except ValueError:
            data = None
        if response.status == 404:
            raise CaNotFoundError(
                f"{method} {request_url} returned HTTP 404. Check that the url option is the address of step-ca."
            )
        if not 200 <= response.status < 300:
            reason = data.get("message") if isinstance(data, dict) else None
            raise CaError(
                f"{method} {request_url} returned HTTP {response.status}: {reason or 'no reason given'}. "
                "See the step-ca log."
            )
        if not isinstance(data, dict):
            raise CaError(
                f"{method} {request_url} returned a response that is not JSON. "
                "Check that the url option is the address of step-ca."
            )
        return data


def _explain(error: transport.HttpError) -> str:
    """Return advice for a recognized error. For other TLS errors, return the reason that OpenSSL reports."""
    if error.kind == "tls":
        return f"Cause: {explain_certificate_error(error.reason) or error.reason}"
    if error.kind == "request":
        return "Correct the host name in the url option."
    return "Check that step-ca is running."


class CaNotFoundError(CaError):
    """The authority does not have the requested path."""
