# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Download the state that a recovery would choose: a snapshot, and its archived Raft log."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime, timezone
from pathlib import Path

from ...base.errors import CustodesError, FileError, SecretsError
from ..catalog.choice import CANDIDATES, Reason
from ..catalog.clusters import is_same_line
from ..catalog.escrows import list_escrows, locate_escrow
from ..catalog.fetch import FetchResult, fetch
from ..catalog.request import Request
from ..catalog.retrieval import choose_in_stores
from ..catalog.roll_forward import Goal, roll_forward
from ..snapshot.chosen import Replay
from ..snapshot.manifest import read_manifest, verify
from ..snapshot.names import SUFFIX
from ..snapshot.passport import get_passport
from ..stores import open_store
from ..stores.base import Store
from ..stores.spec import StoreSpec
from .escrow_choice import Opens


@dataclass(frozen=True)
class Downloads:
    """The way from the stores to this machine. The methods raise SnapshotError and FileError.

    Attributes:
        dest: a directory that keeps each state, or one snapshot file that each state replaces.
        candidates: the maximum number of snapshots to try.
        seal: the only seal type to consider, or "".
        check_mode: write no file.
        accepts_unauthenticated_log: replay a log that no key authenticates.
        note: receives a sentence about a state that was skipped.
    """

    stores: Sequence[Store]
    dest: Path
    candidates: int = CANDIDATES
    seal: str = ""
    check_mode: bool = False
    accepts_unauthenticated_log: bool = False
    note: Callable[[str], None] = lambda _text: None

    def get_state(self, request: Request, repeats: Replay | None = None) -> FetchResult:
        """Return the snapshot with its log, or with as much of the log as an earlier replay had."""
        return self.add_log(self.get_snapshot(request), repeats)

    def get_snapshot(self, request: Request) -> FetchResult:
        """Return the verified snapshot, without its log."""

        def fetch_from(stores: Sequence[Store]) -> FetchResult:
            now = datetime.now(timezone.utc)
            return fetch(stores, request, self.dest, self.candidates, now, self.check_mode, self.seal or None)

        return choose_in_stores(self.stores, self.candidates, fetch_from)

    def add_log(self, found: FetchResult, repeats: Replay | None = None, opens: Opens | None = None) -> FetchResult:
        """Return a snapshot with its log. See `Goal`."""
        directory = None if found.path == self.dest else self.dest
        goal = Goal(directory, self.check_mode, self.accepts_unauthenticated_log, repeats, opens)
        return roll_forward(found, self.stores, goal)


def download(
    stores: Sequence[Store],
    request: Request,
    directory: Path,
    candidates: int = CANDIDATES,
    seal: str = "",
    repeats: Replay | None = None,
) -> FetchResult:
    """Write one state to a work directory. See `Downloads`."""
    return Downloads(stores, directory / f"restore{SUFFIX}", candidates, seal).get_state(request, repeats)


def fetch_state(
    stores: Sequence[Store],
    request: Request,
    dest: Path,
    candidates: int,
    check: bool = False,
    seal_type: str | None = None,
) -> FetchResult:
    """Download a snapshot for the operator, and apply its archived log. See `fetch`."""
    before = None
    with suppress(CustodesError, OSError):
        if dest.is_file() and (read_manifest(dest) or {}).get("replayed_to"):
            before = verify(dest).sha256
    found = Downloads(stores, dest, candidates, seal_type or "", check).get_state(request)
    if found.replay and found.replay["sha256"] == before:
        found.changed = False
    return found


def pass_over_escrows(found: FetchResult, stores: Sequence[StoreSpec]) -> None:
    """Add a newer escrow snapshot to the states that were left out. It can be made from a file that no store has."""
    if get_passport(found.to_dict())["seal_type"] in ("", "shamir"):
        return
    unreachable = [one["store"] for one in found.unreachable]
    reachable = [options for options in stores if options.label not in unreachable]
    for options in reachable:
        with suppress(FileError):
            escrows = list_escrows(open_store(locate_escrow(options)), datetime.now(timezone.utc), found.keyring)
            trusted = [escrow for escrow in escrows if not escrow.is_doubted]
            own = [escrow.state for escrow in trusted if is_same_line(found.manifest or {}, escrow.manifest)]
            if own and own[0].is_newer_than(found.state):
                found.pass_over(own[0].reject(Reason.OTHER_SEAL, "it is an escrow snapshot, for nodes without a seal"))


def refuse_forged(snapshot: FetchResult) -> None:
    """Raise SecretsError if the source of the secrets may be forged. A snapshot that the operator has named passes."""
    if snapshot.unauthentic:
        raise SecretsError(
            f"{snapshot.unauthentic} Nothing was changed. If the key has changed, use the newest kit. If you trust "
            f"{snapshot.copy.entry.name} in {snapshot.copy.store.label}, name it in vault_secrets_snapshot."
        )
