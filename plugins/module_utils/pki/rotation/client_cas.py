# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Judge by the client CAs that a server names whether it knows the new root.

A name proves no acceptance, so it decides only where the test certificates show nothing.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from contextlib import suppress
from enum import Enum, auto

from ...base.errors import CaError
from .distinguished_names import Name, normalize_name
from .family import Family, parse


class Naming(Enum):
    """The CAs of the rotation among the names."""

    ONLY_OLD = auto()
    """It names the old root or only old intermediates, and no new CA."""
    NEW = auto()
    UNCLEAR = auto()
    """It names no CA, a subject that both families have, or an old intermediate beside unknown CAs."""
    OTHERS = auto()


def judge_names(client_cas: Iterable[bytes], family: Family, chain: Sequence[str] = ()) -> Naming:
    """Return the meaning of the subjects in a certificate request. `chain` is the server's own."""
    named: set[Name] = set()
    for der in client_cas:
        with suppress(ValueError):
            named.add(normalize_name(der))
    old_roots, old, new = map(_list_subjects, (family.old_roots, family.old_cas, family.new_cas))
    if not old and chain and not family.is_new(chain[0]):
        # The lost root is unknown, but the server's certificate may still be from it.
        old = old_roots = _list_issuers(chain) - new
    if named & (new - old):
        return Naming.NEW
    if named & new or not named:
        return Naming.UNCLEAR
    if named & old_roots or named <= old:
        return Naming.ONLY_OLD
    return Naming.UNCLEAR if named & old else Naming.OTHERS


def _list_subjects(pems: Iterable[str]) -> set[Name]:
    return {normalize_name(parse(pem).subject.public_bytes()) for pem in pems}


def _list_issuers(chain: Iterable[str]) -> set[Name]:
    with suppress(CaError):
        return {normalize_name(parse(pem).issuer.public_bytes()) for pem in chain}
    return set()
