# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Restore the objects of a plan, each after those that it needs."""

from __future__ import annotations

from contextlib import suppress

from ....base.errors import CustodesError, SecretsError, VaultPermissionError
from ..secrets_compare import Difference
from ..secrets_objects import ISSUER, MOUNT, PKI_ROLE, SSH_ROLE, Cluster, Collection
from ..secrets_write_back import KeepCopy, Outcome, write_back
from . import mounts, pki, ssh, transit
from .plan import ENGINES, pair_issuers
from .sides import Mounts, OpenStorage

_ORDER = (MOUNT, ISSUER, pki.KEY, pki.CRL, transit.KEY, ssh.CA)
"""The kinds that return before all others."""


def sort_for_restore(differences: list[Difference]) -> list[Difference]:
    """Return mounts, then keys and revocations, and then everything that needs them."""
    return sorted(differences, key=lambda one: _ORDER.index(one.kind) if one.kind in _ORDER else len(_ORDER))


class Writer:
    """Restores the results of a Plan, in the order of `sort_for_restore`."""

    def __init__(self, snapshot: Cluster, live: Cluster, keep_copy: KeepCopy) -> None:
        self._snapshot, self._live, self._keep_copy = snapshot, live, keep_copy
        self._unfinished: set[str] = set()
        self._paired: set[Collection] = set()

    def write(self, difference: Difference) -> Outcome:
        """Restore one object. Raises CustodesError."""
        source, target = difference.source, difference.target
        if source is None or target is None:
            raise SecretsError("The comparison found no way to restore it.")
        if difference.kind == MOUNT:
            return mounts.restore(self._snapshot, source, self._live, target)
        if difference.kind in _ORDER:
            return self._write_key(difference, self._open(source, target))
        if difference.kind in (PKI_ROLE, SSH_ROLE):
            self._prepare_role(*(one._replace(path=one.path.removesuffix("roles/")) for one in (source, target)))
        return write_back(self._snapshot, self._live, difference, self._keep_copy)

    def _write_key(self, difference: Difference, pair: Mounts) -> Outcome:
        try:
            outcome: Outcome = ENGINES[pair.source.kind].restore(pair, difference.path.removeprefix(pair.target.path))
        except CustodesError:
            self._unfinished.add(pair.target.path)
            raise
        return outcome

    def _prepare_role(self, source: Collection, target: Collection) -> None:
        if target.path in self._unfinished:
            raise SecretsError(f"It was not written, because a key or a revocation of {target.path} has failed.")
        if isinstance(self._snapshot, OpenStorage) and source not in self._paired:
            self._paired.add(source)
            # A token that may only write roles cannot list the issuers, and then needs no new ID either.
            with suppress(VaultPermissionError):
                pair_issuers(self._open(source, target))

    def _open(self, source: Collection, target: Collection) -> Mounts:
        if not isinstance(self._snapshot, OpenStorage):
            raise SecretsError("Keys need the key shares, and a snapshot of this cluster.")
        return Mounts(self._snapshot, source, self._live, target)
