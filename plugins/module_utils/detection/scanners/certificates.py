# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the expiry dates of PEM and DER certificates, which the standard library cannot do.

Format reference: RFC 5280, section 4.1 (the certificate and its validity), and ITU-T X.690 (DER).
"""

from __future__ import annotations

import binascii
import re
from collections.abc import Sequence
from contextlib import suppress
from datetime import datetime, timedelta, timezone
from typing import NamedTuple

from ...base.text_files import decode_text
from ...base.times import parse_datetime
from ...net.peer_chain import PeerChain
from ..findings import Finding, create_finding

_BEGIN = re.compile(rb"-----BEGIN (?:X509 |TRUSTED )?CERTIFICATE-----")
_PEM = re.compile(rb"-----BEGIN ((?:X509 |TRUSTED )?CERTIFICATE)-----([A-Za-z0-9+/=\s]*)-----END \1-----")
_INTEGER, _UTC_TIME, _GENERALIZED_TIME, _SEQUENCE, _VERSION = 0x02, 0x17, 0x18, 0x30, 0xA0


class Fields(NamedTuple):
    """The validity of a certificate, and its names in DER format."""

    not_after: datetime
    not_before: datetime
    issuer: bytes
    subject: bytes

    def is_before_renewal(self, now: datetime) -> bool:
        """Return whether a fifth of the lifetime remains. An automatic renewal usually starts at a third."""
        return self.not_after - now > (self.not_after - self.not_before) / 5


def read_path(chain: PeerChain) -> list[Fields]:
    """Return the certificates on which the client relies, from the server's own to the CA. Raises ValueError."""
    path = [_read_fields(der) for der in chain.certificates]
    if chain.trusted is None:
        return path
    path, unused = path[:1], path[1:]
    while path[-1].issuer != path[-1].subject:
        name = path[-1].issuer
        # OpenSSL also prefers a trusted issuer, and so ignores a cross-signed copy of it.
        if anchors := _find_subject(name, chain.trusted):
            return [*path, max(anchors)]
        issuers = [one for one in unused if one.subject == name]
        if not issuers:
            break
        path.append(max(issuers))
        unused.remove(path[-1])
    return path


def _find_subject(name: bytes, bundle: Sequence[bytes]) -> list[Fields]:
    candidates = []
    for der in bundle:
        with suppress(ValueError):
            if name in der:
                candidates.append(_read_fields(der))
    return [one for one in candidates if one.subject == name]


def read_expiry_dates(data: bytes) -> list[datetime]:
    """Return the expiry date of each certificate in a PEM or DER file, in the order of the file.

    Raises ValueError if the data contains no certificate, or a damaged one.
    """
    pem = decode_text(data, "replace").encode()
    header_count = len(_BEGIN.findall(pem))
    if not header_count:
        return [read_not_after(data)]
    blocks = _PEM.findall(pem)
    if len(blocks) != header_count:
        raise ValueError("it contains a truncated certificate")
    return [read_not_after(binascii.a2b_base64(text)) for _label, text in blocks]


def read_not_after(der: bytes) -> datetime:
    """Return the expiry date of a DER certificate. Raises ValueError if the data is not a certificate."""
    return _read_fields(der).not_after


def _read_fields(der: bytes) -> Fields:
    start, end = _read_element(der, 0, len(der), _SEQUENCE)
    offset, end = _read_element(der, start, end, _SEQUENCE)
    if der[offset : offset + 1] == bytes([_VERSION]):
        offset = _read_element(der, offset, end, _VERSION)[1]
    for tag in (_INTEGER, _SEQUENCE, _SEQUENCE):  # serial number, signature algorithm, issuer
        start, offset = _read_element(der, offset, end, tag)
    issuer = der[start:offset]
    offset, validity_end = _read_element(der, offset, end, _SEQUENCE)
    not_before, offset = _read_time(der, offset, validity_end)
    not_after, offset = _read_time(der, offset, validity_end)
    start, stop = _read_element(der, validity_end, end, _SEQUENCE)
    return Fields(not_after, not_before, issuer, der[start:stop])


def _read_time(der: bytes, offset: int, end: int) -> tuple[datetime, int]:
    """Return the time at `offset`, and the offset after it."""
    start, stop = _read_element(der, offset, end, _UTC_TIME, _GENERALIZED_TIME)
    return _parse_time(der[offset], der[start:stop]), stop


def _read_element(der: bytes, offset: int, end: int, *tags: int) -> tuple[int, int]:
    """Return the content range of the element at `offset`. The element must match `tags` and not exceed `end`."""
    if offset + 2 > end or der[offset] not in tags:
        raise ValueError("it contains no certificate")
    size, start = der[offset + 1], offset + 2
    if size >= 0x80:
        count = size - 0x80
        if not 1 <= count <= 4 or start + count > end:
            raise ValueError("it contains no certificate")
        size, start = int.from_bytes(der[start : start + count], "big"), start + count
    if start + size > end:
        raise ValueError("it contains a truncated certificate")
    return start, start + size


def _parse_time(tag: int, value: bytes) -> datetime:
    digits = value[:-1].decode("ascii", "replace")
    if value[-1:] != b"Z" or not re.fullmatch("[0-9]{12}" if tag == _UTC_TIME else "[0-9]{14}", digits):
        raise ValueError("it contains a certificate with a date that RFC 5280 does not allow")
    if tag == _UTC_TIME:
        digits = ("19" if digits >= "50" else "20") + digits
    return parse_datetime(f"{digits[:8]}T{digits[8:]}Z")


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
    times = [one.not_after for one in path]
    if path[0].is_before_renewal(now):
        times[0] = datetime.max.replace(tzinfo=timezone.utc)
    return check_expiry(name, times, now, days)


def make_finding(name: str, summary: str, evidence: dict[str, str], severity: str = "high") -> Finding:
    """Return a finding. Its fingerprint is the same for every problem with a given file or endpoint."""
    return create_finding("infrastructure.certificate", name, summary, evidence, ("certificate", name), severity)
