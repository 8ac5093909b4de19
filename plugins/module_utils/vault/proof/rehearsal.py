# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Do on isolated nodes what each disaster would need, with only the kit and the key shares."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial

from ...base.errors import CustodesError, NodeStartError, VaultConfigError, VaultError
from ...vault_api.client import VaultClient
from ...vault_api.login.generate_root import generate_root
from ...vault_api.mounts.secrets import check_secret
from ..catalog.escrows import Escrow
from ..catalog.fetch import FetchResult
from ..catalog.trials.proven import ESCROW, LOGIN, RESTORE, SECRET, SHARES
from ..sandbox.node import Restored
from ..sandbox.node_options import SEAL_TYPES
from ..snapshot.combination import combine
from ..snapshot.key_check import shares_match
from ..snapshot.keys import Keys
from ..state.escrow_choice import find_obstacle, list_candidates
from ..stores import open_store
from .bench import Bench, Request, Subject
from .checks import FAILED, NOT_TESTED, PROVEN, Check
from .content import find_secret
from .mount_check import check_mounts
from .shares import Shares, check_shares

_PROTECT = "protect_vault"
_NO_SEAL = (
    "An empty node does not start with the cluster's seal, so the snapshot was not tried. The node uses the cloud "
    "credentials in your environment, such as AWS_ACCESS_KEY_ID or AWS_PROFILE, or "
    "seal_credentials in vault_secrets_node."
)
_OFFLINE_METHODS = ("approle", "token", "userpass")
"""The auth methods that need no other system."""


class Rehearsal:
    """The checks of one snapshot.

    Attributes:
        checks: the results by ID. A check that is missing had no running node.
        quorum: just enough of today's key shares.
        wrong_shares: the positions of the entered shares that do not fit that quorum, from 1.
        escrow: the name of the escrow snapshot whose root key fits, or "".
        has_tried: whether a node was asked to restore the snapshot.
        restorable: the forms of the snapshot that a node has restored: with its own seal, and with the escrow's.
    """

    def __init__(self, request: Request, bench: Bench, snapshot: FetchResult) -> None:
        self._request, self._bench, self._subject = request, bench, Subject(snapshot)
        self.checks: dict[str, Check] = {}
        self.quorum: Sequence[str] = ()
        self.wrong_shares: Sequence[int] = ()
        self.escrow = ""
        self.has_tried = False
        self.restorable: list[Subject] = []

    def run(self) -> None:
        """Fill the attributes. Raises CustodesError only for a problem of this machine."""
        subject = self._subject
        if not subject.is_shamir:
            self.checks[RESTORE] = self._restore_with_kms()
            self.checks[ESCROW] = self._open_with_escrow()
            return
        self._note_shares(self._check_offline(subject.passport["threshold"], subject.passport["key_check"]))
        self.checks[RESTORE] = Check(NOT_TESTED, "It needs enough right key shares.")
        if self.quorum:
            self.checks[RESTORE] = self._restore(replace(subject, key_shares=self.quorum))

    def _note_shares(self, shares: Shares) -> None:
        self.checks[SHARES], self.quorum, self.wrong_shares = shares

    def _check_offline(self, threshold: int, key_check: str) -> Shares:
        return check_shares(self._request.key_shares, threshold, lambda shares: bool(shares_match(shares, key_check)))

    def _restore_with_kms(self) -> Check:
        seal, node = self._subject.passport["seal_type"], self._request.node
        if seal not in SEAL_TYPES:
            return Check(NOT_TESTED, f"An isolated node cannot use the {seal} seal.")
        if not (node.seal_options or node.seal_credentials):
            return Check(NOT_TESTED, f"It needs the options of the {seal} seal in vault_secrets_node.")
        return self._restore(self._subject)

    def _restore(self, subject: Subject) -> Check:
        self.has_tried = True
        try:
            with self._bench.restore(subject) as node:
                return self._use(node, subject)
        except NodeStartError as error:
            return Check(NOT_TESTED, str(error) if subject.is_shamir else f"{_NO_SEAL} {error}")
        except CustodesError as error:
            return Check(FAILED, str(error))

    def _use(self, node: Restored, subject: Subject) -> Check:
        """Run the checks that need a node, unless an earlier node has. Return the result of the restore."""
        if not subject.is_shamir:
            accepts = partial(_generates_root, node.client)
            self._note_shares(check_shares(self._request.key_shares, subject.passport["threshold"], accepts))
        kit = VaultClient(node.client.connection)
        self.checks.setdefault(LOGIN, self._log_in(kit))
        if node.client.token and SECRET not in self.checks:
            self.checks[SECRET] = _read_secret(node.client)
        self.restorable.append(subject)
        seconds = f"and unsealed in {sum(node.seconds.values()):.0f} s"
        if not (client := node.client if node.client.token else kit).token:
            return Check(PROVEN, f"The snapshot was restored {seconds}. Without a login, no mount was tested.")
        mounts = check_mounts(node._replace(client=client))
        if mounts.problems:
            return Check(FAILED, " ".join(mounts.problems))
        return Check(PROVEN, " ".join([f"The snapshot was restored {seconds}.", *map(str, mounts.notes)]))

    def _log_in(self, client: VaultClient) -> Check:
        recovery = self._request.recovery
        login = recovery.login
        if not login:
            return Check(NOT_TESTED, "vault_recovery_auth is not set.")
        if (method := login.get("auth_method") or "token") not in _OFFLINE_METHODS:
            return Check(NOT_TESTED, f"The auth method {method} needs a system that an isolated node cannot reach.")
        try:
            session = self._request.log_in(client.connection)
            if not recovery.canaries:
                session.request("GET", "auth/token/lookup-self")
            reader = VaultClient(replace(client.connection, namespace=recovery.canary_namespace or None), session.token)
            problems = [check_secret(reader, path).problem for path in recovery.canaries]
        except VaultError as error:
            return Check(FAILED, f"{error} Run protect_vault.", _PROTECT)
        # A token of a namespace cannot test the mounts of the root namespace.
        client.token = None if recovery.login_namespace else session.token
        if any(problems):
            return Check(FAILED, " ".join(filter(None, problems)))
        return Check(PROVEN, f"It has read {', '.join(recovery.canaries) or 'its own token'}.")

    def _open_with_escrow(self) -> Check:
        subject, problems = self._subject, list[str]()
        manifest, recovery = subject.snapshot.manifest or {}, self._request.recovery
        if obstacle := find_obstacle(manifest, subject.passport, subject.passport):
            return Check(NOT_TESTED, f"No escrow snapshot can open the snapshot: {obstacle}.")
        stores = [open_store(options) for options in recovery.list_escrow_stores(recovery.stores)]
        flawed: list[Escrow] = []
        escrows = list_candidates(stores, subject.snapshot.to_dict(), problems.append, flawed.append)
        if flawed and not escrows:
            return Check(FAILED, " ".join(["No escrow snapshot is readable.", *problems]), _PROTECT)
        if not escrows:
            missing = "No escrow snapshot of this cluster was found."
            if problems:
                return Check(NOT_TESTED, " ".join([missing, *problems]))
            return Check(FAILED, f"{missing} Run protect_vault to make one.", _PROTECT)
        if not self._request.key_shares:
            return Check(NOT_TESTED, "It needs the recovery key shares.")
        newest = Keys.read_file(subject.snapshot.path)
        for escrow, keys in escrows:
            name = escrow.location
            shares = self._check_offline(keys.passport["threshold"], keys.passport["key_check"])
            if keys.passport["recovery_key_mark"] == subject.passport["recovery_key_mark"]:
                self.checks.setdefault(SHARES, shares.check)
            root_key = keys.find_root_key(shares.quorum) if shares.quorum else None
            if root_key and newest.is_opened_by(root_key):
                if obstacle := find_obstacle(manifest, subject.passport, keys.passport):
                    return Check(FAILED, f"A recovery would not open the snapshot with {name}: {obstacle}.")
                self.escrow = escrow.copy.entry.name
                return self._restore_combined(name, keys, shares.quorum)
            problems.append(f"{name} has another root key." if root_key else f"The shares do not unseal {name}.")
        advice = "If the shares are right, run protect_vault for a new escrow."
        return Check(FAILED, " ".join([*problems[:3], advice]), _PROTECT)

    def _restore_combined(self, name: str, keys: Keys, quorum: Sequence[str]) -> Check:
        snapshot, path = self._subject.snapshot, self._bench.directory / "combined.snap"
        info = combine(snapshot.path, snapshot.to_dict()["sha256"], keys, path)
        check = self._restore(Subject(replace(snapshot, path=path, info=info), quorum))
        return check._replace(detail=f"{check.detail} The node had no KMS, only {name}.")


def _generates_root(client: VaultClient, shares: Sequence[str]) -> bool:
    """If the shares are right, the client keeps the root token."""
    with suppress(VaultConfigError):
        client.token = generate_root(VaultClient(client.connection), shares)
        return True
    return False


def _read_secret(root: VaultClient) -> Check:
    if not (path := find_secret(root)):
        return Check(NOT_TESTED, "No KV mount of the root namespace has a secret.")
    return Check(PROVEN, f"A root token from the key shares has read a secret in {path}.")
