# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Report the certificates of a file or of a server that expire soon."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from datetime import datetime, timedelta, timezone
from operator import attrgetter

from ...base.text_files import decode_text
from ...formats.pem import CERTIFICATE_LABELS, find_blocks
from ...formats.x509 import Certificate, parse_certificate
from ...net.peer_chain import PeerChain
from ..findings import Finding, create_finding

_BY_EXPIRY = attrgetter("not_after", "not_before")


def read_path(chain: PeerChain) -> list[Certificate]:
    """Return the certificates on which the client relies, from the server's own to the CA. Raises ValueError."""
    path = [parse_certificate(der) for der in chain.certificates]
    if chain.trusted is None:
        return path
    path, unused = path[:1], path[1:]
    while path[-1].issuer != path[-1].subject:
        name = path[-1].issuer
        # OpenSSL also prefers a trusted issuer, and so ignores a cross-signed copy of it.
        if anchors := _find_subject(name, chain.trusted):
            return [*path, max(anchors, key=_BY_EXPIRY)]
        issuers = [one for one in unused if one.subject == name]
        if not issuers:
            break
        path.append(max(issuers, key=_BY_EXPIRY))
        unused.remove(path[-1])
    return path


def _find_subject(name: bytes, bundle: Sequence[bytes]) -> list[Certificate]:
    candidates = []
    for der in bundle:
        with suppress(ValueError):
            if name in der:
                candidates.append(parse_certificate(der))
    return [one for one in candidates if one.subject == name]


def read_expiry_dates(data: bytes) -> list[datetime]:
    """Return the expiry date of each certificate in a PEM or DER file, in the order of the file.

    Raises ValueError if the data contains no certificate, or a damaged one.
    """
    blocks = find_blocks(decode_text(data, "replace"), *CERTIFICATE_LABELS)
    try:
        ders = [block.decode() for block in blocks] or [data]
        return [get_expiry(parse_certificate(der)) for der in ders]
    except ValueError:
        raise ValueError("it contains a damaged certificate" if blocks else "it contains no certificate") from None


def get_expiry(certificate: Certificate) -> datetime:
    """Return the end of the validity."""
    return datetime.fromtimestamp(certificate.not_after, timezone.utc)


def _is_before_renewal(certificate: Certificate, now: float) -> bool:
    """Return whether a fifth of the lifetime remains. An automatic renewal usually starts at a third."""
    return certificate.not_after - now > (certificate.not_after - certificate.not_before) / 5


def check_expiry(name: str, times: Sequence[datetime], now: datetime, days: float) -> list[Finding]:
    """Return a finding if a certificate of a file or endpoint has expired or expires soon, else an empty list.

    Args:
        name: the file's path, or the endpoint.
        times: expiry dates of its certificates.
        now: the current time, with a time zone.
        days: report a certificate that expires in fewer than this number of days.
    """
    earliest = min(times)
    if earliest - now >= timedelta(days=days):
        return []
    label = f"Certificate {times.index(earliest) + 1} of {len(times)} in {name}" if len(times) > 1 else name
    date = earliest.strftime("%Y-%m-%d %H:%M UTC")
    if earliest <= now:
        return [make_finding(name, f"{label} expired on {date}.", {"not_after": date}, "critical")]
    days_left = (earliest - now) / timedelta(days=1)
    return [make_finding(name, f"{label} expires on {date}, in {days_left:.1f} days.", {"not_after": date})]


def check_server(name: str, chain: PeerChain, timestamp: float, days: float) -> list[Finding]:
    """Check a server like check_expiry, but let its own certificate be short-lived. Raises ValueError."""
    now = datetime.fromtimestamp(timestamp, timezone.utc)
    path = read_path(chain)
    times = list(map(get_expiry, path))
    if _is_before_renewal(path[0], timestamp):
        times[0] = datetime.max.replace(tzinfo=timezone.utc)
    return check_expiry(name, times, now, days)


def make_finding(name: str, summary: str, evidence: dict[str, str], severity: str = "high") -> Finding:
    """Return a finding. Its fingerprint is the same for every problem with a given file or endpoint."""
    return create_finding("infrastructure.certificate", name, summary, evidence, ("certificate", name), severity)
