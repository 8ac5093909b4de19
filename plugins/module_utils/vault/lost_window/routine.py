# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Recognize the two routine changes that are no findings: the backup's logout, and the canary's write.

Display names, role names and paths prove nothing, because a client can choose them. Tokens and entities decide.
"""

from __future__ import annotations

from collections.abc import Sequence

from . import kinds
from .events import LIKE_CANARY, Event
from .scan import Scan
from .spool import Change, is_confirmed, unite

BACKUP_SECONDS = 3600
"""Maximum time from the backup's login to its logout. It stores and verifies the snapshot between them."""
CANARY_SECONDS = 60
"""Maximum time from the canary's read to its write."""
MAX_CANARY_PATHS = 10_000


class Routine:
    """Decides whether a change is routine. Every method raises sqlite3.Error.

    Args:
        backups: the requests that may have taken the restored snapshot.
    """

    def __init__(self, scan: Scan, backups: Sequence[Change]) -> None:
        self._spool = scan.spool
        # The backup notes the time before it sends its request.
        delays = [(one.requested_at or 0) - scan.window.start for one in backups]
        ranked = sorted(zip(delays, backups), key=lambda pair: (pair[0] < 0, abs(pair[0])))
        self._backup = ranked[0][1].event if ranked else None
        self._first_writes: dict[str, Change] = {}
        for change in self._spool.list_changes([kinds.SECRET_WRITTEN, kinds.METADATA_WRITTEN], LIKE_CANARY):
            path = _name_secret(change.event)
            first = self._first_writes.get(path)
            is_first = change.event.time < first.event.time if first else len(self._first_writes) < MAX_CANARY_PATHS
            if is_first and self._follows_canary_read(change):
                self._first_writes[path] = change

    def includes(self, change: Change) -> bool:
        """Return whether the change is the backup's logout or the canary's write."""
        event = change.event
        if event.kind == kinds.TOKEN_REVOKED and event.path == "revoke-self":
            return all(self._is_backup_logout(*copy) for copy in change.copies)
        if event.mode != LIKE_CANARY or not (first := self._first_writes.get(_name_secret(event))):
            return False
        # A path belongs to the first canary that writes it. Each audit device has its own HMAC of a token.
        is_same_token = any(event.subject == one.subject for one, _witnesses in first.copies)
        is_owner = event.entity == first.event.entity if event.entity else is_same_token
        return is_owner and self._follows_canary_read(change)

    def _is_backup_logout(self, event: Event, witnesses: int) -> bool:
        """Return whether the backup's login has issued the token, and the token has taken a snapshot."""
        if not (backup := self._backup):
            return False
        snapshots = [
            (one, mask)
            for one, mask in self._spool.find_responses(event.subject, kinds.SNAPSHOT, event.time, BACKUP_SECONDS)
            if one.id == backup.id or (one.entity and one.entity == backup.entity)
        ]
        if not _is_proven(snapshots, witnesses):
            return False
        logins = self._spool.find_responses(event.subject, kinds.LOGIN, event.time, BACKUP_SECONDS)
        return _is_proven(logins, witnesses)

    def _follows_canary_read(self, change: Change) -> bool:
        for event, witnesses in change.copies:
            reads = self._spool.find_responses(event.subject, kinds.CANARY_READ, event.time, CANARY_SECONDS)
            # The secret that the canary reads is the operator's.
            if not _is_proven(reads, witnesses) or any(
                _name_secret(one) == _name_secret(event) for one, _mask in reads
            ):
                return False
        return True


def _is_proven(evidence: Sequence[tuple[Event, int]], witnesses: int) -> bool:
    """Return whether there is evidence, with witnesses as good as those of a change. One backend must not hide it."""
    mask = unite(mask for _event, mask in evidence)
    return bool(evidence) and (is_confirmed(mask) or not witnesses & ~mask)


def _name_secret(event: Event) -> str:
    return event.mount + event.path.removeprefix("metadata/" if event.kind == kinds.METADATA_WRITTEN else "data/")
