# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read certificates and CRLs in DER without `cryptography`, which the hosts lack.

Sources: RFC 5280 and ITU-T X.690. Nothing is verified. All times are Unix times. Invalid data raises ValueError.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from itertools import islice
from typing import NamedTuple

from ..base.times import parse_datetime

_INTEGER, _UTC_TIME, _GENERALIZED_TIME, _SEQUENCE, _VERSION = 0x02, 0x17, 0x18, 0x30, 0xA0
_CRL_EXTENSIONS = 0xA0
_CRL_NUMBER = bytes.fromhex("551d14")
"""The object identifier 2.5.29.20."""
_COMMON_NAME = bytes.fromhex("550403")
_SUBJECT_KEY_ID = bytes.fromhex("551d0e")
_ALTERNATIVE_NAMES = bytes.fromhex("551d11")
_BASIC_CONSTRAINTS = bytes.fromhex("551d13")
_NAME_CONSTRAINTS = bytes.fromhex("551d1e")
_AUTHORITY_KEY_ID = bytes.fromhex("551d23")
_EXTENDED_KEY_USAGE = bytes.fromhex("551d25")
_CERTIFICATE_EXTENSIONS, _KEY_IDENTIFIER, _DNS_NAME, _PERMITTED, _EXCLUDED = 0xA3, 0x80, 0x82, 0xA0, 0xA1


class _Element(NamedTuple):
    tag: int
    content: bytes


class Certificate(NamedTuple):
    """The fields of a certificate that decide whether a client accepts a chain.

    Attributes:
        serial: the serial number as Vault writes it.
        key_id, parent_key_id: the subject's and the authority's key identifier, or empty.
        path_length: the number of intermediates that may follow, or None if it is unlimited.
        dns_names, permitted_domains, excluded_domains: the alternative names and name constraints, in lower case.
        purposes: the encoded object identifiers of the extended key usage.
    """

    der: bytes
    serial: str
    subject: bytes
    issuer: bytes
    common_name: str
    public_key: bytes
    key_id: bytes
    parent_key_id: bytes
    not_before: float
    not_after: float
    path_length: int | None
    dns_names: tuple[str, ...]
    permitted_domains: tuple[str, ...]
    excluded_domains: tuple[str, ...]
    purposes: tuple[bytes, ...]

    @property
    def is_root(self) -> bool:
        """Whether the certificate names itself as its parent."""
        return self.is_parent_of(self)

    def is_parent_of(self, child: Certificate) -> bool:
        """Return whether `child` names this CA. The roots of a rotation can have the same subject."""
        has_other_key = bool(self.key_id and child.parent_key_id) and self.key_id != child.parent_key_id
        return self.subject == child.issuer and not has_other_key

    def is_same_ca(self, other: Certificate) -> bool:
        """Return whether both have one subject and one key, as after a renewal or a cross-signature."""
        return self.subject == other.subject and self.public_key == other.public_key


def parse_certificate(der: bytes) -> Certificate:
    """Return the fields of a certificate."""
    if measure_der(der) > len(der):
        raise ValueError("the DER data ends early")
    serial, _algorithm, issuer, validity, subject, public_key = _read_signed_fields(der, _VERSION, 6)
    not_before, not_after = islice(_iter_elements(validity.content), 2)
    extensions = _read_extensions(der, _CERTIFICATE_EXTENSIONS)

    def read_fields(identifier: bytes) -> list[_Element]:
        return list(_iter_elements(extensions.get(identifier, b"")))

    path_length = dict(read_fields(_BASIC_CONSTRAINTS)).get(_INTEGER)
    constraints = dict(read_fields(_NAME_CONSTRAINTS))
    return Certificate(
        der=der,
        serial=serial.content.lstrip(b"\0").hex(":") or "00",
        subject=subject.content,
        issuer=issuer.content,
        common_name=_read_common_name(subject.content),
        public_key=public_key.content,
        key_id=extensions.get(_SUBJECT_KEY_ID, b""),
        parent_key_id=dict(read_fields(_AUTHORITY_KEY_ID)).get(_KEY_IDENTIFIER, b""),
        not_before=_parse_time(not_before),
        not_after=_parse_time(not_after),
        path_length=None if path_length is None else int.from_bytes(path_length, "big"),
        dns_names=_read_dns_names(extensions.get(_ALTERNATIVE_NAMES, b"")),
        permitted_domains=_read_subtrees(constraints.get(_PERMITTED, b"")),
        excluded_domains=_read_subtrees(constraints.get(_EXCLUDED, b"")),
        purposes=tuple(purpose.content for purpose in read_fields(_EXTENDED_KEY_USAGE)),
    )


def read_crl_updates(start: bytes) -> tuple[float, float]:
    """Return ``thisUpdate`` and ``nextUpdate`` from the start of a CRL in DER. They precede the revoked serials."""
    _algorithm, _issuer, this_update, next_update = _read_signed_fields(start, _INTEGER, 4)
    return _parse_time(this_update), _parse_time(next_update)


def read_crl_number(der: bytes) -> int:
    """Return the number that the issuer raises with each new CRL."""
    extensions = _read_extensions(der, _CRL_EXTENSIONS)
    if _CRL_NUMBER not in extensions:
        raise ValueError("the CRL has no number")
    return int.from_bytes(extensions[_CRL_NUMBER], "big")


def is_der_sequence(data: bytes) -> bool:
    """Return whether a file begins like a certificate or a long key in DER, which no text does."""
    return data.startswith(b"\x30\x82")


def measure_der(start: bytes) -> int:
    """Return the size of the sequence that begins with these bytes, including its header."""
    if len(start) < 2 or start[0] != _SEQUENCE:
        raise ValueError("the data is not a DER sequence")
    return _locate_content(start, 0)[1]


def split_der(der: bytes) -> list[_Element]:
    """Return the tag and the content of each element of one level."""
    position = 0
    while position + 2 <= len(der):
        position = _locate_content(der, position)[1]
    if position != len(der):
        raise ValueError("the DER data ends early")
    return list(_iter_elements(der))


def _read_extensions(der: bytes, tag: int) -> dict[bytes, bytes]:
    """Return the content of each extension's outer element, by object identifier."""
    fields = dict(_iter_elements(_open_sequence(_open_sequence(der))))
    if tag not in fields:
        return {}
    extensions = {}
    for extension in _iter_elements(_open_sequence(fields[tag])):
        identifier, *_critical, value = _iter_elements(extension.content)
        # A private extension need not contain DER.
        outer = next(_iter_elements(value.content), None)
        extensions[identifier.content] = outer.content if outer else b""
    return extensions


def _read_common_name(name: bytes) -> str:
    for part in _iter_elements(name):
        for attribute in _iter_elements(part.content):
            identifier, value = _iter_elements(attribute.content)
            if identifier.content == _COMMON_NAME:
                return value.content.decode(errors="replace")
    return ""


def _read_dns_names(names: bytes) -> tuple[str, ...]:
    return tuple(name.content.decode("latin-1").lower() for name in _iter_elements(names) if name.tag == _DNS_NAME)


def _read_subtrees(subtrees: bytes) -> tuple[str, ...]:
    return tuple(domain for subtree in _iter_elements(subtrees) for domain in _read_dns_names(subtree.content))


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
        start, end = _locate_content(der, position)
        yield _Element(der[position], der[start:end])
        position = end


def _locate_content(der: bytes, position: int) -> tuple[int, int]:
    """Return where the content of an element starts and ends, according to its header."""
    length, start = der[position + 1], position + 2
    if length & 0x80:
        size = length & 0x7F
        length = int.from_bytes(der[start : start + size], "big")
        start += size
    return start, start + length


def _parse_time(element: _Element) -> float:
    text = element.content.decode("latin-1")
    if element.tag == _UTC_TIME:
        text = ("20" if text < "50" else "19") + text
    if element.tag not in (_UTC_TIME, _GENERALIZED_TIME) or not re.fullmatch(r"[0-9]{14}Z", text):
        raise ValueError("a date is not a valid DER time")
    return parse_datetime(f"{text[:8]}T{text[8:]}").timestamp()
