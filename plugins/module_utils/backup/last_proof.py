# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The result of the last run of prove_vault. It is one object in each store, so that no retention deletes it."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from typing import TypedDict

from ..base.errors import CustodesError
from ..base.untrusted import sanitize
from ..snapshot.passport import Passport
from ..stores.base import Store

NAME = "last-proof.snap"
FORMAT = 1
_KEY_MARKS = ("cluster_mark", "key_generation", "root_key_mark")
_SCHEMA = {"proven_at": str, "snapshot": str, "keys": {str: str}, "checks": {str: str}}


class LastProof(TypedDict):
    """`keys` identifies the keys of the snapshot. `checks` has the result of each check by its ID."""

    proven_at: str
    snapshot: str
    keys: dict[str, str]
    checks: dict[str, str]


def identify_keys(passport: Passport) -> dict[str, str]:
    """Return the marks that change with any key."""
    marks: Mapping[str, object] = passport
    return {name: str(marks[name]) for name in _KEY_MARKS}


def write_last_proof(store: Store, proof: LastProof) -> None:
    """Replace the result. Raises FileError."""
    store.write_manifest(NAME, {"format": FORMAT, **proof})


def read_last_proof(store: Store) -> LastProof | None:
    """Return the result, or None if there is no readable one."""
    with suppress(CustodesError):
        if stored := store.read_manifest(NAME):
            proof: LastProof = sanitize(stored, _SCHEMA)
            return proof
    return None
