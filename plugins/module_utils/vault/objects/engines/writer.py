# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Restore the objects of a plan, each after those that it needs."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress

from ....base.errors import CustodesError, SecretsError, VaultPermissionError
from ..secrets_compare import Difference
from ..secrets_objects import ISSUER, MOUNT, PKI_ROLE, ROLE_SETTING, SETTING, SSH_ROLE, Cluster, Collection
from ..secrets_write_back import KeepCopy, Outcome, write_back
from . import aliases, described, mounts, pki, ssh, transit
from .plan import ENGINES, pair_issuers
from .sides import Mounts, OpenStorage

_KEYS = (ISSUER, pki.KEY, pki.CRL, transit.KEY, ssh.CA)
_CONNECTIONS, _OTHERS = "config/", "others"
_ORDER = (MOUNT, SETTING, *_KEYS, _CONNECTIONS, _OTHERS, ROLE_SETTING, aliases.ALIASES)


def sort_for_restore(differences: list[Difference]) -> list[Difference]:
    """Return mounts and their settings, then keys and revocations, and then everything that needs them."""
    return sorted(differences, key=_rank)


def _rank(difference: Difference) -> int:
    if difference.kind in _ORDER:
        return _ORDER.index(difference.kind)
    is_connection = difference.source is not None and difference.source.directory == _CONNECTIONS
    return _ORDER.index(_CONNECTIONS if is_connection else _OTHERS)


class Writer:
    """Restores the results of a Plan, in the order of `sort_for_restore`."""

    def __init__(
        self,
        snapshot: Cluster,
        live: Cluster,
        keep_copy: KeepCopy,
        show_progress: Callable[[str], None] = lambda _text: None,
    ) -> None:
        self._snapshot, self._live, self._keep_copy = snapshot, live, keep_copy
        self._show_progress = show_progress
        self._unconfigured: set[str] = set()
        self._unfinished: set[str] = set()
        self._paired: set[Collection] = set()

    def write(self, difference: Difference) -> Outcome:
        """Restore one object. Raises CustodesError."""
        source, target = difference.source, difference.target
        if source is None or target is None:
            raise SecretsError("The comparison found no way to restore it.")
        if target.mount_path in self._unconfigured:
            raise SecretsError(f"It was not written, because a setting of {target.mount_path} has failed.")
        try:
            return self._write(difference, source, target)
        except CustodesError:
            # An issuer would sign certificates without the mount's URLs. A KV secret needs no setting.
            if difference.kind in (MOUNT, SETTING) and source.type not in ("kv", "generic"):
                self._unconfigured.add(target.mount_path)
            elif difference.kind in _KEYS:
                self._unfinished.add(target.path)
            raise

    def _write(self, difference: Difference, source: Collection, target: Collection) -> Outcome:
        name = difference.path.removeprefix(target.path)
        if difference.kind == MOUNT:
            return mounts.restore(self._snapshot, source, self._live, target)
        if difference.kind == aliases.ALIASES:
            return aliases.restore(self._snapshot, source, self._live, target)
        if difference.kind in _KEYS:
            outcome: Outcome = ENGINES[source.kind].restore(self._open(source, target), name)
            return outcome
        if difference.kind in (PKI_ROLE, SSH_ROLE):
            self._prepare_role(source.locate(source.type, ""), target.locate(target.type, ""))
        if source.directory:
            return described.restore(self._snapshot, self._live, source, name, difference, self._keep_copy)
        return write_back(self._snapshot, self._live, difference, self._keep_copy)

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
        return Mounts(self._snapshot, source, self._live, target, show_progress=self._show_progress)
