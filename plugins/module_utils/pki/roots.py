# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Parse the roots in the options, and check whether a root can be removed. Uses only the standard library.

Sources: RFC 7468 for PEM; get_ca_certs() of Python's ssl, which returns the CA certificates according to
X509_check_ca(3).
"""

from __future__ import annotations

import hashlib
import re
import ssl
import tempfile
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from datetime import datetime, timezone
from typing import Any, NamedTuple, Optional

from ..base.errors import TlsError
from ..base.host.commands import NOT_STARTED, Runner
from ..base.text_files import UTF_16_ADVICE
from ..base.times import parse_datetime
from ..formats.pem import BEGIN, CERTIFICATE, find_blocks, has_private_key, to_der, to_pem

_STORED_KEYS = {"looked_at": "checked_at", "why": "reason"}
"""The keys in a scan that an earlier release has made, and their present names."""
_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,99}")
_SHORT_NAMES = {"commonName": "CN", "organizationName": "O", "organizationalUnitName": "OU", "countryName": "C"}


class Root(NamedTuple):
    """A root certificate.

    Attributes:
        name: name of its file and of its keystore alias.
        pem: the certificate in PEM, without other text.
        fingerprint: SHA-256 fingerprint, hexadecimal.
        subject: subject for messages; empty if this is not a CA certificate.
        not_after: time of expiry; None if this is not a CA certificate.
        present: whether the host must trust it.
        expired: whether it has expired. An expired root is not added to more trust stores.
    """

    name: str
    pem: bytes
    fingerprint: str
    subject: str
    not_after: Optional[datetime]
    present: bool
    expired: bool = False

    def to_dict(self) -> dict[str, str]:
        """Return the fields as plain values for a module result."""
        return {
            "name": self.name,
            "state": "present" if self.present else "absent",
            "subject": self.subject,
            "fingerprint_sha256": self.fingerprint,
            "not_after": self.not_after.isoformat() if self.not_after else "",
        }


def split_bundle(pem: bytes, source: str) -> dict[str, bytes]:
    """Return the certificates of a PEM file by fingerprint, in their order.

    Raises TlsError if a certificate is damaged.
    """
    pems = {}
    blocks = find_blocks(pem.decode("latin-1"), CERTIFICATE)
    # A client has read all earlier certificates when it reaches a truncated end.
    while blocks and not blocks[-1].is_complete:
        blocks.pop()
    for number, block in enumerate(blocks, 1):
        try:
            der = block.decode()
        except ValueError as error:
            raise TlsError(f"Certificate {number} of {source} is damaged: {error}.") from error
        pems[hashlib.sha256(der).hexdigest()] = to_pem(der).encode()
    return pems


def parse_roots(entries: Sequence[Mapping[str, Any]], now: datetime) -> list[Root]:
    """Parse options with `name`, `content` and `state`. Raises TlsError for invalid or duplicate roots."""
    roots = [_parse_root(entry["name"], entry["content"], entry["state"] == "present", now) for entry in entries]
    for number, root in enumerate(roots):
        for other in roots[:number]:
            # Debian's links and Java's aliases are not case-sensitive.
            if root.name.lower() == other.name.lower():
                raise TlsError(f"Two roots have the name {root.name}. Give each root its own name.")
            if root.fingerprint == other.fingerprint:
                raise TlsError(f"{other.name} and {root.name} are the same certificate. Remove one of them.")
    return roots


def _parse_root(name: str, content: str, present: bool, now: datetime) -> Root:
    if not _NAME.fullmatch(name):
        raise TlsError(f"{name!r:.120} is not a valid root name. Use letters, digits, '.', '_' and '-'.")
    if "\0" in content:
        raise TlsError(f"The content of {name} has a NUL character. {UTF_16_ADVICE}")
    if has_private_key(content):
        raise TlsError(
            f"The content of {name} includes a private key. Provide only the certificate, and keep the key secret."
        )
    count = content.count(BEGIN)
    pems = split_bundle(content.encode(), f"the content of {name}")
    if count != 1 or len(pems) != 1:
        raise TlsError(
            f"The content of {name} must be exactly one PEM certificate, but contains {count}. Give each certificate "
            "its own name."
        )
    fingerprint, root_pem = next(iter(pems.items()))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    try:
        context.load_verify_locations(cadata=to_der(root_pem.decode()))
        authorities: Sequence[Mapping[str, Any]] = context.get_ca_certs()
        validity = [_parse_time(details[field]) for details in authorities for field in ("notBefore", "notAfter")]
    except (ssl.SSLError, ValueError) as error:
        raise TlsError(f"The certificate of {name} is damaged: {getattr(error, 'reason', None) or error}.") from error
    # A host may trust a certificate that is not a root, and it must be possible to remove that certificate.
    if not authorities and not present:
        return Root(name, root_pem, fingerprint, "", None, present)
    if not authorities:
        raise TlsError(
            f"The certificate of {name} is not a CA certificate. Provide the root CA that the server certificates "
            "chain to."
        )
    details = authorities[0]
    subject, issuer = _format_name(details["subject"]), _format_name(details["issuer"])
    if present and subject.casefold().split() != issuer.casefold().split():
        raise TlsError(
            f"{name}, {subject}, is not a root: {issuer} signed it. Provide the self-signed root of that chain."
        )
    not_before, not_after = validity
    if present and not_before > now:
        raise TlsError(
            f"The root {name} is not valid before {not_before:%Y-%m-%d %H:%M} UTC. Check the clocks of this host "
            "and the CA."
        )
    return Root(name, root_pem, fingerprint, subject, not_after, present, not_after <= now)


@contextmanager
def temporary_pem(pem: bytes) -> Iterator[str]:
    """Yield the path of a private copy for OpenSSL, which needs a file. Raises TlsError if it cannot be written."""
    try:
        # Not through base/: the file is created exclusively, with a random name and mode 0600.
        with tempfile.NamedTemporaryFile(suffix=".pem") as file:
            file.write(pem)
            file.flush()
            yield file.name
    except OSError as error:
        raise TlsError(
            f"Cannot write a temporary copy of the certificates: {error.strerror}. Nothing was changed. Check the free "
            "space of the temporary directory, or set TMPDIR."
        ) from error


def check_signatures(roots: Iterable[Root], run: Runner) -> None:
    """Check that each root that must be present is signed by its own key. Raises TlsError.

    A cross-certificate can have the same subject and issuer. The standard library cannot verify a signature, so `run`
    runs openssl. It returns the exit code (127 if the program does not exist) and the output.
    """
    for root in (root for root in roots if root.present):
        with temporary_pem(root.pem) as path:
            options = ["-check_ss_sig", "-no_check_time", "-ignore_critical", "-trusted", path]
            result = run(["openssl", "verify", *options, path])
        if result.status == NOT_STARTED:
            raise TlsError(f"Cannot verify the signature of {root.name}: openssl is not on PATH. Install it.")
        if result.status:
            answer = next((line for line in result.output.splitlines() if line.startswith("error")), result.reason)
            raise TlsError(
                f"{root.name}, {root.subject}, does not verify with its own key. openssl verify returned: {answer}. "
                "Nothing was changed. Check that this is not a cross-certificate, and that the OpenSSL of this host "
                "supports its algorithm."
            )


def reject_expired(roots: Iterable[Root], existing: Iterable[str], location: str) -> None:
    """Raise TlsError if an expired root would be added. An expired root that is already trusted is kept."""
    for root in roots:
        if root.present and root.expired and root.fingerprint not in existing:
            raise TlsError(
                f"The root {root.name} expired on {root.not_after:%Y-%m-%d %H:%M} UTC, so it was not added to "
                f"{location}. Nothing was changed. Provide the new root."
            )


def check_endpoint_scan(
    roots_to_remove: Iterable[Root],
    endpoint_scan: Sequence[Mapping[str, Any]],
    max_age: float,
    now: datetime,
    listed_roots: Iterable[Root] = (),
) -> None:
    """Check that no certificate in a recent endpoint scan needs a root that is being removed.

    Args:
        roots_to_remove: roots that are trusted and will be removed.
        endpoint_scan: scan results, which are the `certificates` returned by tls_endpoint_info.
        max_age: maximum age of the scan in seconds.
        now: the current time.
        listed_roots: all roots in the options. A certificate does not need a root if it also verifies with one of these
            that stays.

    Raises TlsError if a certificate needs one of the roots, or if the scan cannot rule that out.
    """
    names = {root.fingerprint: root.name for root in roots_to_remove}
    if not names:
        return
    root_names = ", ".join(names.values())
    remaining = {root.fingerprint for root in listed_roots if root.present}
    advice = (
        "Run tls_endpoint_info for all endpoints with a bundle of all roots, and pass its 'certificates' as "
        "endpoint_scan."
    )
    if not endpoint_scan:
        raise TlsError(
            f"Cannot remove {root_names} without an endpoint scan showing that no server certificate chains "
            f"to it. {advice}"
        )
    for entry in endpoint_scan:
        try:
            result = {_STORED_KEYS.get(key, key): entry[key] for key in entry} | dict(entry)
            name, anchor, checked_at = (
                str(result["name"]),
                result.get("anchor"),
                parse_datetime(result["checked_at"]),
            )
            age = abs((now - checked_at).total_seconds())
            anchors = {anchor["fingerprint_sha256"], *result.get("anchors", ())} if anchor else set()
            intermediates = [names[key] for key in result.get("missing_intermediates", ()) if key in names]
        except (KeyError, TypeError, ValueError) as error:
            raise TlsError(
                f"The endpoint_scan option is not a tls_endpoint_info result: {type(error).__name__}, {error}. {advice}"
            ) from error
        if age > max_age:
            raise TlsError(
                f"{name} was scanned at {checked_at:%Y-%m-%d %H:%M} UTC, which differs from this host's clock by "
                f"{age:.0f} s. This exceeds endpoint_scan_max_age ({max_age:.0f} s). {advice}"
            )
        if not anchors:
            raise TlsError(
                f"The scan does not show which root {name} chains to: {result.get('reason') or 'no reason was given.'} "
                f"{root_names} stays trusted. Fix this endpoint, or remove it from the scan if no client uses it."
            )
        if intermediates:
            raise TlsError(
                f"{name} does not send the intermediate {intermediates[0]}, so that intermediate was not removed. Add "
                "it to the server's certificate file first."
            )
        needed = [] if anchors & remaining else [names[key] for key in names if key in anchors]
        if needed:
            raise TlsError(
                f"{name} still chains to {needed[0]}, so that root was not removed. Reissue the server's "
                "certificate from the new root first."
            )


def _format_name(name: Iterable[Iterable[tuple[str, str]]]) -> str:
    return ",".join(f"{_SHORT_NAMES.get(key, key)}={value}" for part in name for key, value in part)


def _parse_time(text: str) -> datetime:
    return datetime.fromtimestamp(ssl.cert_time_to_seconds(text), timezone.utc)
