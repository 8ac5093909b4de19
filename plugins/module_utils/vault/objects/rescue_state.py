# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Open the state that a recovery would choose, with or without the seal key."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from ...base.errors import RecoveryError, RestoredNodeError, SecretsError, UnknownFormatError
from ...vault_api.configuration import Configuration
from ...vault_api.login import auth
from ...vault_api.login.key_shares import check_key_shares, drop_repeated, marking_refused_shares
from ..catalog.fetch import FetchResult
from ..recovery.engine.context import Context, Terminal
from ..recovery.engine.journal import Journal
from ..recovery.engine.run import Run
from ..recovery.engine.settings import Settings
from ..recovery.restore import escrow_steps
from ..recovery.restore.escrow_choice import Candidate
from ..recovery.restore.snapshot_choice import find_snapshot, make_downloads
from ..sandbox.node import restored_node
from ..sandbox.node_options import NodeOptions
from ..sandbox.workspace import remove_directory
from ..snapshot.keys import Keys
from ..snapshot.passport import get_passport
from .confirmation import refuse_forged
from .expected_shares import ExpectedShares
from .rescue_sources import FileSource, NodeSource, Source


def download_state(settings: Settings, work: Path, terminal: Terminal) -> tuple[Context, FetchResult]:
    """Return a recovery without nodes and without a stored journal, and its choice. Raises CustodesError."""
    journal = Journal(work, {}, writes=False)
    journal.put(Run(nodes=[], hosts={}, holder={}))
    context = Context(settings, journal, terminal)
    context.say([f"Downloading the snapshot {settings.snapshot}."])
    wanted = find_snapshot(context)
    context.state["chosen"] = wanted.to_dict()
    for text in filter(None, (*map(str, wanted.list_remarks()), wanted.rekey)):
        context.note(text)
    return context, wanted


def expect_shares(context: Context, wanted: FetchResult) -> ExpectedShares:
    """Return the knowledge about the shares of a downloaded state. Its log can contain a rekey."""
    return ExpectedShares.find(wanted.to_dict(), escrow_steps.list_escrow_stores(context))


@dataclass(repr=False)
class Opener:
    """Opens a state for some paths. With key shares, it needs a node only for what the reader does not know.

    Attributes:
        stack: ends the node.
        node: the options of a node, with the key shares.
        login: replaces the key shares.
        equip: returns the options with the server's program. Raises CustodesError if this machine cannot run a node.
    """

    stack: ExitStack
    context: Context
    patterns: Sequence[str]
    node: NodeOptions
    login: Mapping[str, Any]
    environ: Mapping[str, str]
    equip: Callable[[NodeOptions], NodeOptions]
    add_seal_secret: Callable[[NodeOptions], NodeOptions]

    @marking_refused_shares()
    def open(self, wanted: FetchResult) -> Source:
        """Raises CustodesError. The escrow comes before the KMS, whose credentials may be among the lost secrets."""
        context, shares = self.context, self.node.key_shares
        context.settings = replace(context.settings, key_shares=list(shares))
        seal_type = get_passport(wanted.to_dict())["seal_type"]
        if seal_type == "shamir":
            return self._open_with_shares(wanted, None)
        has_escrow = bool(shares) and escrow_steps.is_opened(context, wanted)
        if has_escrow or context.settings.restore.seal_lost:
            return self._open_with_shares(*escrow_steps.choose_opened(context, wanted))
        context.say([f"Using the {seal_type} seal. If its key is lost, add -e vault_recovery_seal_lost=true."])
        try:
            # A further attempt does not ask for the seal's secret again.
            self.node = self.add_seal_secret(self.equip(self.node))
            return self._start(self.node, wanted, self.environ)
        except RestoredNodeError as error:
            if not shares:
                raise
            return self._open_after_failure(error)

    def download_again(self) -> FetchResult:
        """Return the state for a further attempt. A node leaves its data there, and may have consumed the file."""
        remove_directory(make_downloads(self.context))
        return find_snapshot(self.context)

    def _open_after_failure(self, failure: RestoredNodeError) -> Source:
        try:
            found, escrow = escrow_steps.choose_opened(self.context, self.download_again())
        except RecoveryError as error:
            # The cause shows whether the node has refused the key shares.
            raise RecoveryError(f"{failure} {error}") from failure
        self.context.note(str(failure))
        return self._open_with_shares(found, escrow)

    def _open_with_shares(self, found: FetchResult, escrow: Candidate | None) -> Source:
        refuse_forged(found)
        keys = escrow.keys if escrow else Keys.read_file(found.path)
        source = None
        try:
            root_key = find_root_key(keys, self.node.key_shares, found.copy.entry.name)
            source = FileSource(found, root_key, self.node.namespace, self.patterns)
            if not source.for_node:
                return source
        except UnknownFormatError as error:
            self.context.note(f"Only a server can read {found.title}: {error}.")
        try:
            node = _without_kms(self.equip(self.node))
        except RestoredNodeError as error:
            if source is None:
                raise
            source.no_node = str(error)
            return source
        return self._start(node, escrow_steps.give_seal(self.context, found, escrow) if escrow else found, {})

    def _start(self, node: NodeOptions, snapshot: FetchResult, environ: Mapping[str, str]) -> Source:
        self.context.say(["Restoring the snapshot on an isolated node."])
        restored = self.stack.enter_context(restored_node(node, snapshot, environ))
        if not restored.client.token:
            auth.authenticate(restored.client, self.login, self.environ)
        return NodeSource(restored)


def find_root_key(keys: Keys, shares: Sequence[str], name: str) -> bytes:
    """Return the root key under a Shamir seal. Raises SecretsError for wrong shares, and UnknownFormatError."""
    check_key_shares(shares)
    threshold = keys.passport["threshold"]
    distinct = drop_repeated(shares)
    if len(distinct) < threshold:
        raise SecretsError(
            f"Cannot unseal {name}: it needs {threshold} unseal key shares, and key_shares has {len(distinct)}. "
            "Nothing was started."
        )
    if not keys.passport["key_check"]:
        raise UnknownFormatError("its root key has an unknown format")
    # A server stops reading shares when it has enough.
    if root_key := keys.find_root_key(distinct[:threshold]):
        return root_key
    raise SecretsError(
        f"Cannot unseal {name}: the first {threshold} key shares do not decrypt its root key. Nothing was written. "
        "Enter the shares that were valid when it was taken."
    )


def _without_kms(node: NodeOptions) -> NodeOptions:
    has_kms_plugin = Configuration.parse(node.extra_config).kms_plugins
    return replace(node, allowed_hosts=(), extra_config="" if has_kms_plugin else node.extra_config)
