# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The names in the certificates of rebuilt nodes, and that of their temporary CA. Uses only the standard library."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from itertools import combinations, islice

from ..formats.pem import CERTIFICATE, find_complete, remove_blocks

TEMPORARY_CA = "custodes temporary CA"
"""The start of the CA's common name. Later runs recognize the CA by it."""
_MAX_CHOICES = 64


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


def is_temporary(pem: str) -> bool:
    """Return whether the first certificate of a text is a temporary CA, or is from one."""
    with suppress(IndexError, ValueError):
        return TEMPORARY_CA.encode() in find_complete(pem, CERTIFICATE)[0].decode()
    return False


def drop_temporary(pem: str) -> str:
    """Return a CA bundle without its temporary CAs."""
    return remove_blocks(pem, [block for block in find_complete(pem, CERTIFICATE) if is_temporary(block.text)])
