# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Open the state that a recovery would choose, with or without the seal key."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Any

from ...base.disk.paths import make_directory
from ...base.errors import RecoveryError, RestoredNodeError, UnknownFormatError
from ...report.model import Note, Remark
from ...vault_api.configuration import Configuration
from ...vault_api.login import auth
from ..catalog.fetch import FetchResult
from ..catalog.request import Request
from ..sandbox.node import Restored, restored_node
from ..sandbox.node_options import NodeOptions
from ..sandbox.workspace import remove_directory
from ..snapshot.keys import Keys
from ..state.download import Downloads, pass_over_escrows, refuse_forged
from ..state.escrow_choice import Candidate, find_obstacle, list_candidates
from ..state.opening import require_root_key
from ..state.without_seal import choose_opened, give_seal, list_usable, require_usable
from ..stores import open_store
from ..stores.spec import StoreSpec
from .rescue_sources import FileSource, NodeSource, Source


@dataclass(repr=False)
class Opener:
    """Opens a state for some paths. With key shares, it needs a node only for what the reader does not know.

    Attributes:
        stack: ends the node.
        downloads: the way to a directory that this object creates, and empties before a further attempt.
        stores, escrow_stores: the options of the stores in `downloads`, and of those with escrow snapshots.
        is_seal_lost: do not try the KMS.
        equip: returns the options with the server's program. Raises CustodesError if this machine cannot run a node.
        add_seal_secret: returns the options with the secret of the seal.
        say: shows the progress.
        report: adds a remark about the wanted state to the result.
    """

    stack: ExitStack
    downloads: Downloads
    stores: Sequence[StoreSpec]
    escrow_stores: Sequence[StoreSpec]
    request: Request
    patterns: Sequence[str]
    is_seal_lost: bool
    equip: Callable[[NodeOptions], NodeOptions]
    add_seal_secret: Callable[[NodeOptions], NodeOptions] = replace
    say: Callable[[str], None] = lambda _text: None
    report: Callable[[Remark], None] = lambda _remark: None
    _is_used: bool = field(default=False, init=False)

    @cached_property
    def wanted(self) -> FetchResult:
        """The state that the request selects. Raises CustodesError."""
        self.say(f"Downloading the snapshot {self.request.text}.")
        make_directory(self.downloads.dest)
        found = self.downloads.get_state(self.request)
        pass_over_escrows(found, self.stores)
        for remark in found.list_remarks():
            self.report(remark)
        if found.rekey:
            self.report(Note(found.rekey))
        return found

    def open(self, node: NodeOptions, login: Mapping[str, Any], environ: Mapping[str, str]) -> Source:
        """Raises CustodesError. The escrow comes before the KMS, whose credentials may be among the lost secrets.

        Args:
            node: the options of a node, with the key shares.
            login: replaces the key shares.
        """
        self._renew_used_state()
        keys = Keys.read_file(self.wanted.path)
        seal_type = keys.passport["seal_type"]
        if seal_type == "shamir":
            return self._open_with_shares(node, self.wanted, None)
        if self.is_seal_lost or self._has_escrow(keys, node.key_shares):
            return self._open_with_escrow(node)
        self.say(f"Using the {seal_type} seal. If its key is lost, add -e vault_recovery_seal_lost=true.")
        try:
            source = self._start(self.add_seal_secret(self.equip(node)), self.wanted, environ)
        except RestoredNodeError as failure:
            if not node.key_shares:
                raise
            return self._open_after_failure(node, failure)
        if not source.client.token:
            auth.authenticate(source.client, login, environ)
        return NodeSource(source)

    def _renew_used_state(self) -> None:
        """A node leaves its data next to the state, and may have consumed the file."""
        if self._is_used:
            remove_directory(self.downloads.dest)
            del self.wanted
            self._is_used = False

    @cached_property
    def _escrows(self) -> list[Candidate]:
        return list_candidates([*map(open_store, self.escrow_stores)], self.wanted.to_dict(), self.downloads.note)

    def _has_escrow(self, keys: Keys, shares: Sequence[str]) -> bool:
        """Return whether the key shares open this very state. Raises RecoveryError if they are known to be wrong."""
        if not shares:
            return False
        # After a rekey, the right shares unseal no earlier escrow snapshot.
        marks = [one.keys.passport["recovery_key_mark"] for one in self._escrows]
        unseal = require_usable if keys.passport["recovery_key_mark"] in marks else list_usable
        fitting = [one.candidate.keys.passport for one in unseal(self._escrows, shares) if one.opens(keys)]
        return bool(fitting) and not find_obstacle(self.wanted.manifest or {}, keys.passport, fitting[0])

    def _open_after_failure(self, node: NodeOptions, failure: RestoredNodeError) -> Source:
        self._renew_used_state()
        try:
            source = self._open_with_escrow(node)
        except RecoveryError as error:
            # The cause shows whether the node has refused the key shares.
            raise RecoveryError(f"{failure} {error}") from failure
        self.downloads.note(str(failure))
        return source

    def _open_with_escrow(self, node: NodeOptions) -> Source:
        usable = require_usable(self._escrows, node.key_shares)
        return self._open_with_shares(node, *choose_opened(self.downloads, self.wanted, usable))

    def _open_with_shares(self, node: NodeOptions, found: FetchResult, escrow: Candidate | None) -> Source:
        refuse_forged(found)
        keys = escrow.keys if escrow else Keys.read_file(found.path)
        source = None
        try:
            root_key = require_root_key(keys, node.key_shares, found.copy.entry.name)
            source = FileSource(found, root_key, node.namespace, self.patterns)
            if not source.for_node:
                return source
        except UnknownFormatError as error:
            self.downloads.note(f"Only a server can read {found.title}: {error}.")
        try:
            node = _without_kms(self.equip(node))
        except RestoredNodeError as error:
            if source is None:
                raise
            source.no_node = str(error)
            return source
        return NodeSource(self._start(node, give_seal(found, escrow, self.downloads.dest) if escrow else found, {}))

    def _start(self, node: NodeOptions, snapshot: FetchResult, environ: Mapping[str, str]) -> Restored:
        self.say("Restoring the snapshot on an isolated node.")
        self._is_used = True
        return self.stack.enter_context(restored_node(node, snapshot, environ))


def _without_kms(node: NodeOptions) -> NodeOptions:
    has_kms_plugin = Configuration.parse(node.extra_config).kms_plugins
    return replace(node, allowed_hosts=(), extra_config="" if has_kms_plugin else node.extra_config)
