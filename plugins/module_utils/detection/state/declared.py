# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keep the declarations of plays: "the changes from my start to my end are mine".

While a declaration lasts, a scan gives its changes the severity low. Its end accepts them, see accept.py. If the end
never comes, they get their own severity when the declaration expires.
"""

from __future__ import annotations

import os
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from typing import Any, NamedTuple

from ...base.disk.files import write_json
from ...base.errors import FileError
from ...base.untrusted import check_types
from ..findings import POSTPONED, UNCHECKED, Finding, Scan
from ..rules import RULES, can_accept
from . import records

FORMAT = 1
KEEP_SECONDS = 86400
"""A play that takes longer than it has declared can still accept its changes for this long."""

_SCANNERS = ("files", "listeners", "packages")
_FROM_SWEEP = ("persistence.setuid", "file.modified", "file.unpackaged")


class Declaration(NamedTuple):
    """One play's declaration, with what the scan at its start has found.

    Attributes:
        token: the random name by which the play ends it.
        by: the operator and the play.
        started, seconds: its start in seconds since the epoch, and its duration.
        fingerprints: the earlier findings.
        subjects: those of the earlier findings that need attention. A play that adds a key to a file must not make an
            intruder's key in that file legitimate.
        blind_spots: the places that the scan could not read.
    """

    token: str
    by: str
    started: float
    seconds: float
    fingerprints: list[str]
    subjects: list[str]
    blind_spots: list[str]

    @classmethod
    def create(cls, by: str, now: float, seconds: float, scans: Mapping[str, Scan]) -> Declaration:
        """Return a declaration that covers none of the findings of these scans."""
        earlier = [finding for scan in scans.values() for finding in scan.findings if _is_change(finding)]
        subjects = {finding.subject for finding in earlier if _needs_attention(finding)}
        fingerprints = [finding.fingerprint for finding in earlier]
        return cls(os.urandom(8).hex(), by, now, seconds, fingerprints, sorted(subjects), _list_blind_spots(scans))

    def select(self, scans: Mapping[str, Scan], root: str) -> set[str]:
        """Return the fingerprints of the findings that have appeared since the start."""
        if not set(self.blind_spots).issubset(_list_blind_spots(scans)):
            # An older change may have come into view.
            return set()
        subjects = set(self.subjects)
        changes = (finding for scan in scans.values() for finding in scan.findings if _is_change(finding))
        new = (one for one in changes if one.subject not in subjects and not self._was_only_found_later(one, root))
        return {finding.fingerprint for finding in new}.difference(self.fingerprints)

    def _was_only_found_later(self, finding: Finding, root: str) -> bool:
        """The daily sweep can find an old file during the play."""
        with suppress(OSError):
            return finding.rule in _FROM_SWEEP and os.lstat(root + finding.subject).st_ctime < self.started
        return False


def _is_change(finding: Finding) -> bool:
    is_in_a_baseline = can_accept(finding.rule) and not RULES[finding.rule].is_past_event
    return is_in_a_baseline and finding.severity not in ("info", "critical")


def _needs_attention(finding: Finding) -> bool:
    return finding.severity != "low" or finding.summary.endswith((POSTPONED, UNCHECKED))


def _list_blind_spots(scans: Mapping[str, Scan]) -> list[str]:
    return [message for name in _SCANNERS if name in scans for message in scans[name].blind_spots]


def postpone(directory: str, scans: Mapping[str, Scan], now: float, root: str) -> dict[str, Scan]:
    """Return the scans, with the severity low for the changes of the running plays. A damaged record covers nothing."""
    declarations: Iterable[Declaration] = ()
    with suppress(FileError):
        declarations = [one for one in load(directory) if 0 <= now - one.started < one.seconds]
    authors = {fingerprint: one.by for one in declarations for fingerprint in one.select(scans, root)}

    def lower(finding: Finding) -> Finding:
        if not authors or finding.fingerprint not in authors:
            return finding
        summary = f"{finding.summary.rstrip('.')}. A play is changing this host: {authors[finding.fingerprint]}"
        return finding._replace(severity="low", summary=summary)

    return {name: Scan(list(map(lower, scan.findings)), scan.blind_spots) for name, scan in scans.items()}


def load(directory: str) -> list[Declaration]:
    """Return the declarations in a state directory. Raises FileError."""
    return records.load(os.path.join(directory, records.DECLARED), FORMAT, "declarations", _parse)


def _parse(row: Mapping[str, Any]) -> Declaration:
    declaration = Declaration(**row)
    for value, schema in zip(declaration, (str, str, float, float, [str], [str], [str])):
        check_types(value, schema)
    return declaration


def save(directory: str, declarations: Sequence[Declaration], now: float) -> None:
    """Replace the record, without its old entries. The caller holds the lock of the scan. Raises FileError."""
    rows = [one._asdict() for one in declarations if abs(now - one.started) < one.seconds + KEEP_SECONDS]
    write_json(os.path.join(directory, records.DECLARED), {"format": FORMAT, "declarations": rows})
