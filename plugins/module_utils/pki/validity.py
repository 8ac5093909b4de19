# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the dates of certificates and CRLs without `cryptography`, which the snapshot agent lacks. Source: RFC 5280.

Nothing is verified. All times are Unix times. Every function raises ValueError for invalid data.
"""

from __future__ import annotations

import base64
import math
import re
from collections.abc import Iterator, Sequence
from datetime import datetime, timezone
from itertools import islice
from typing import NamedTuple

MAX_CHAIN = 64
_INTEGER, _UTC_TIME, _GENERALIZED_TIME, _SEQUENCE, _VERSION = 0x02, 0x17, 0x18, 0x30, 0xA0
_CRL_EXTENSIONS = 0xA0
_CRL_NUMBER = bytes.fromhex("551d14")
"""The object identifier 2.5.29.20."""


class _Element(NamedTuple):
    tag: int
    content: bytes


class _Certificate(NamedTuple):
    subject: bytes
    issuer: bytes
    not_after: float


def read_expiry(pem: str, chain: Sequence[str] = ()) -> float:
    """Return the time at which a certificate or one of its parents in `chain` expires.

    A renewed or cross-signed parent has several certificates. A client needs only one path, so the longest counts.
    """
    parents = [_parse_certificate(one) for one in chain[:MAX_CHAIN]]
    ends: dict[bytes, float] = {}
    # Each round passes the dates one level down.
    for _round in parents:
        known, ends = ends, {}
        for parent in parents:
            ends[parent.subject] = max(_get_end(parent, known), ends.get(parent.subject, -math.inf))
    return _get_end(_parse_certificate(pem), ends)


def _get_end(certificate: _Certificate, ends: dict[bytes, float]) -> float:
    if certificate.subject == certificate.issuer:
        return certificate.not_after
    return min(certificate.not_after, ends.get(certificate.issuer, math.inf))


def read_crl_updates(start: bytes) -> tuple[float, float]:
    """Return ``thisUpdate`` and ``nextUpdate`` from the start of a CRL in DER. They precede the revoked serials."""
    _algorithm, _issuer, this_update, next_update = _read_signed_fields(start, _INTEGER, 4)
    return _parse_time(this_update), _parse_time(next_update)


def read_crl_number(pem: str) -> int:
    """Return the number that the issuer raises with each new CRL."""
    fields = dict(_iter_elements(_open_sequence(_open_sequence(_decode(pem)))))
    for extension in _iter_elements(_open_sequence(fields.get(_CRL_EXTENSIONS, b""))):
        identifier, *_critical, value = _iter_elements(extension.content)
        if identifier.content == _CRL_NUMBER:
            (number,) = _iter_elements(value.content)
            return int.from_bytes(number.content, "big")
    raise ValueError("the CRL has no number")


def _decode(pem: str) -> bytes:
    return base64.b64decode(re.sub(r"-----[A-Z0-9 ]+-----", "", pem))


def _parse_certificate(pem: str) -> _Certificate:
    _serial, _algorithm, issuer, validity, subject = _read_signed_fields(_decode(pem), _VERSION, 5)
    _not_before, not_after = islice(_iter_elements(validity.content), 2)
    return _Certificate(subject.content, issuer.content, _parse_time(not_after))


def _read_signed_fields(der: bytes, version_tag: int, count: int) -> list[_Element]:
    """Return the first fields after the optional version."""
    signed = _open_sequence(_open_sequence(der))
    fields = list(islice(_iter_elements(signed), count + 1))
    if fields and fields[0].tag == version_tag:
        del fields[0]
    if len(fields) < count:
        raise ValueError("the DER data ends early")
    return fields[:count]


def _open_sequence(der: bytes) -> bytes:
    element = next(_iter_elements(der), None)
    if element is None or element.tag != _SEQUENCE:
        raise ValueError("the data is not a DER sequence")
    return element.content


def _iter_elements(der: bytes) -> Iterator[_Element]:
    """Yield the elements of one level. The content of the last one may be cut off."""
    position = 0
    while position + 2 <= len(der):
        tag, length = der[position : position + 2]
        position += 2
        if length & 0x80:
            size = length & 0x7F
            length = int.from_bytes(der[position : position + size], "big")
            position += size
        yield _Element(tag, der[position : position + length])
        position += length


def _parse_time(element: _Element) -> float:
    text = element.content.decode("latin-1")
    if element.tag == _UTC_TIME:
        text = ("20" if text < "50" else "19") + text
    if element.tag not in (_UTC_TIME, _GENERALIZED_TIME) or not re.fullmatch(r"[0-9]{14}Z", text):
        raise ValueError("a date is not a valid DER time")
    return datetime.strptime(text, "%Y%m%d%H%M%SZ").replace(tzinfo=timezone.utc).timestamp()
