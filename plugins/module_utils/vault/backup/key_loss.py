# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare the lasting keys of a new snapshot with those of an earlier one, whose manifest may not have their number.

If the earlier snapshot is from release 1.3 or before and cannot be read, as in an encrypted store, the comparison
leaves out only the tokens, leases and counters of the root namespace.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress

from ...base.errors import FileError, SnapshotError
from ..catalog.copies import Copy, isolate_store
from ..snapshot.archive import SnapshotInfo, SnapshotReader
from ..snapshot.counts import describe_key_loss
from ..snapshot.expiring import EXPIRING_PREFIXES
from ..snapshot.manifest import Manifest
from ..snapshot.passport import get_passport
from ..stores.base import limit_size
from .take import Upload


class KeyComparison:
    """The comparisons of one run. `max_percent` of the lasting keys may be lost."""

    def __init__(self, uploads: Sequence[Upload], max_percent: float) -> None:
        # An optional destination must not stall the snapshot.
        self._uploads = [upload for upload in uploads if upload.destination.required]
        self._max_percent = max_percent
        self._recounted: dict[str, int] = {}

    def describe_loss(self, info: SnapshotInfo, earlier: Manifest) -> str | None:
        """Describe a loss that flags the snapshot, or return None."""
        count = info.passport["lasting_keys"]
        if recorded := get_passport(earlier)["lasting_keys"]:
            return describe_key_loss(count, recorded, self._max_percent)
        # Up to release 1.3, a manifest does not show the expiring keys within mounts and namespaces.
        estimate = _estimate(earlier.get("key_counts") or {})
        if not describe_key_loss(count, estimate, self._max_percent):
            return None
        if recounted := self._recount(earlier):
            return describe_key_loss(count, recounted, self._max_percent)
        return describe_key_loss(_estimate(info.key_counts), estimate, self._max_percent)

    def _recount(self, manifest: Manifest) -> int:
        """Return the lasting keys of a stored snapshot, or 0 if this host can read no copy."""
        name, sha256 = manifest.get("name"), manifest.get("sha256")
        if not sha256:
            return 0
        if sha256 not in self._recounted:
            copies = [Copy(one.store, entry) for one in self._uploads for entry in one.entries if entry.name == name]
            counts = (_read_count(copy, sha256) for copy in copies)
            self._recounted[sha256] = next(filter(None, counts), 0)
        return self._recounted[sha256]


def _estimate(key_counts: Mapping[str, int]) -> int:
    return sum(count for prefix, count in key_counts.items() if prefix not in EXPIRING_PREFIXES)


def _read_count(copy: Copy, sha256: str) -> int:
    reader, entry = SnapshotReader(), copy.entry
    with suppress(FileError, SnapshotError), isolate_store(copy.store), copy.store.reader(entry.name) as chunks:
        for chunk in limit_size(chunks, entry.name, entry.size):
            reader.feed(chunk)
        info = reader.finish()
        if info.sha256 == sha256:
            return info.passport["lasting_keys"]
    return 0
