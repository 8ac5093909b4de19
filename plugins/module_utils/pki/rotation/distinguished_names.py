# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare distinguished names as TLS libraries do: regardless of string type, case and repeated spaces.

Sources: RFC 5280, sections 4.1.2.4 and 7.1; X.690, section 8.1.
"""

from __future__ import annotations

from ...formats.x509 import split_der

Name = tuple[frozenset[tuple[bytes, str]], ...]
"""The object identifiers and the normalized values of each relative distinguished name."""

# TeletexString, UniversalString and BMPString. The other string types are subsets of UTF-8.
_ENCODINGS = {0x14: "latin-1", 0x1C: "utf-32-be", 0x1E: "utf-16-be"}


def normalize_name(der: bytes) -> Name:
    """Return the comparable form of a name in DER. Raises ValueError if the encoding is invalid."""
    ((_tag, sequence),) = split_der(der)
    return tuple(_normalize_attributes(attributes) for _tag, attributes in split_der(sequence))


def _normalize_attributes(der: bytes) -> frozenset[tuple[bytes, str]]:
    attributes = set()
    for _tag, attribute in split_der(der):
        (_identifier_tag, identifier), (string_type, value) = split_der(attribute)
        text = value.decode(_ENCODINGS.get(string_type, "utf-8"), errors="backslashreplace")
        attributes.add((identifier, " ".join(text.lower().split())))
    return frozenset(attributes)
