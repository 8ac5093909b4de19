# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The names in the certificates of rebuilt nodes, and that of their temporary CA. Uses only the standard library."""

from __future__ import annotations

import base64
import re
from collections.abc import Sequence
from contextlib import suppress
from itertools import combinations, islice

TEMPORARY_CA = "custodes temporary CA"
"""The start of the CA's common name. Later runs recognize the CA by it."""
_MAX_CHOICES = 64
_CERTIFICATE = re.compile(r"-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----\n?")


def list_choices(required: Sequence[str], optional: Sequence[str]) -> list[list[str]]:
    """Return the sets of names to request: first all names, and last only the required ones.

    A PKI role takes the names from the request, and refuses all of them if it does not allow one.
    """
    needed = _normalize(required)
    others = [name for name in _normalize(optional) if name not in needed]
    subsets = (subset for size in range(len(others), 0, -1) for subset in combinations(others, size))
    choices = [[*needed, *subset] for subset in islice(subsets, _MAX_CHOICES)]
    return [*choices, needed]


def _normalize(names: Sequence[str]) -> list[str]:
    return list(dict.fromkeys(name.lower().rstrip(".") for name in names))


def split_certificates(pem: str) -> list[str]:
    """Return each certificate of a text."""
    return [f"{block.strip()}\n" for block in _CERTIFICATE.findall(pem)]


def is_temporary(pem: str) -> bool:
    """Return whether the first certificate of a text is a temporary CA, or is from one."""
    with suppress(IndexError, ValueError):
        encoded = split_certificates(pem)[0].split("-----")[2]
        return TEMPORARY_CA.encode() in base64.b64decode(encoded)
    return False


def drop_temporary(pem: str) -> str:
    """Return a CA bundle without its temporary CAs."""
    return _CERTIFICATE.sub(lambda match: "" if is_temporary(match[0]) else match[0], pem)
