# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Restore the objects of a plan, each after those that it needs."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from functools import cached_property

from ....base.errors import CustodesError, SecretsError, VaultPermissionError
from .. import expiry, versioned_secrets
from ..secrets_compare import Difference
from ..secrets_objects import ISSUER, KV2, MOUNT, PKI_ROLE, ROLE_SETTING, SETTING, SSH_ROLE, Cluster, Collection
from ..secrets_write_back import KeepCopy, Outcome, write_back
from ..versioned_secrets import Secret
from . import aliases, default_issuer, described, identities, mounts, pki, ssh, transit
from .entries import Stored
from .plan import ENGINES, pair_issuers
from .sides import Mounts, OpenStorage

_KEYS = (ISSUER, pki.KEY, pki.CRL, transit.KEY, ssh.CA)
_CONNECTIONS, _OTHERS = "config/", "others"
_ORDER = (
    identities.PASSWORD_POLICY,
    MOUNT,
    SETTING,
    *_KEYS,
    _CONNECTIONS,
    _OTHERS,
    ROLE_SETTING,
    identities.IDENTITY,
    aliases.ALIASES,
)


def sort_for_restore(differences: list[Difference]) -> list[Difference]:
    """Return mounts and their settings, then keys and revocations, and then everything that needs them."""
    return sorted(differences, key=_rank)


def _rank(difference: Difference) -> tuple[int, int]:
    source = difference.source
    if difference.kind == identities.IDENTITY and source:
        return _ORDER.index(difference.kind), identities.DIRECTORIES.index(source.path)
    if difference.kind in _ORDER:
        return _ORDER.index(difference.kind), 0
    is_connection = source is not None and source.directory == _CONNECTIONS
    return _ORDER.index(_CONNECTIONS if is_connection else _OTHERS), 0


class Writer:
    """Restores the results of a Plan, in the order of `sort_for_restore`.

    Args:
        read_stored: compares a new snapshot of the live cluster. Only a setting or a role makes the writer call it.
    """

    def __init__(
        self,
        snapshot: Cluster,
        live: Cluster,
        keep_copy: KeepCopy,
        show_progress: Callable[[str], None] = lambda _text: None,
        read_stored: Callable[[], Stored] = lambda: Stored("The stored entries were not read."),
    ) -> None:
        self._snapshot, self._live, self._keep_copy = snapshot, live, keep_copy
        self._show_progress, self._read_stored = show_progress, read_stored
        self._written: dict[str, described.Described] = {}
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

    def judge(self) -> dict[str, str]:
        """Take a new snapshot. Return the reason for each written path whose entry does not prove its restore."""
        if not self._written:
            return {}
        self._show_progress("Checking the stored entries of a new snapshot.")
        stored = self._read_stored()
        return {path: reason for path, one in self._written.items() if (reason := one.judge(stored))}

    @cached_property
    def _before(self) -> Stored:
        return self._read_stored()

    @cached_property
    def _identities(self) -> identities.Identities:
        return identities.Identities(aliases.Pairing(self._snapshot, self._live))

    def _write(self, difference: Difference, source: Collection, target: Collection) -> Outcome:
        name = difference.path.removeprefix(target.path)
        if difference.kind == MOUNT:
            return mounts.restore(self._snapshot, source, self._live, target)
        if difference.kind == aliases.ALIASES:
            return aliases.restore(self._snapshot, source, self._live, target)
        if difference.kind in (identities.IDENTITY, identities.PASSWORD_POLICY):
            return self._identities.restore(difference, source.path, self._keep_copy)
        if difference.kind == default_issuer.DEFAULT_ISSUER:
            return default_issuer.restore(self._snapshot, source, self._live, difference, self._keep_copy)
        if difference.kind in _KEYS:
            outcome: Outcome = ENGINES[source.kind].restore(self._open(source, target), name)
            return outcome
        if difference.kind in (PKI_ROLE, SSH_ROLE):
            self._prepare_role(source.locate(source.type, ""), target.locate(target.type, ""))
        if difference.kind == KV2:
            old, live = Secret(self._snapshot, source, name), Secret(self._live, target, name)
            return expiry.check(difference, live, versioned_secrets.restore(old, live, difference, self._keep_copy))
        if source.directory:
            return self._write_described(difference, source, target, name)
        return write_back(self._snapshot, self._live, difference, self._keep_copy)

    def _write_described(self, difference: Difference, source: Collection, target: Collection, name: str) -> Outcome:
        is_judged = described.has_entry_to_judge(source)
        live = None if difference.seen == "absent" else self._live
        stored = self._before if is_judged and live else Stored()
        one = described.Described(self._snapshot, live, stored, (source, target, name), difference.choice)
        outcome = one.restore(self._live, difference, self._keep_copy)
        if is_judged:
            self._written[difference.path] = one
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
        return Mounts(self._snapshot, source, self._live, target, show_progress=self._show_progress)
