# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the snapshots that need previous key shares or a previous seal key.

A *key generation* lasts until the next rekey or change of the seal key.

On OpenBao with a Shamir seal, sys/rotate/root also starts a new generation, although the key shares stay valid.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence

from ...base.errors import FileError
from ...base.times import format_time
from ...net.deadline import start_in_thread
from ..snapshot.manifest import Manifest
from ..snapshot.passport import get_passport
from ..stores.base import StoredSnapshot
from .copies import Copy
from .lineage import Line, identify

MAX_READ = 128
"""Maximum number of manifests that `estimate_generations` reads."""

_SAMPLES = 32
_THREADS = 8


def read_generations(
    copies: Iterable[Copy], line: Line | None = None, *, with_flagged: bool = False
) -> dict[str | None, list[StoredSnapshot]]:
    """Group the valid snapshots by key generation, newest first. Those with an unreadable manifest are under None.

    Args:
        copies: the snapshots. Escrow snapshots and manifests without a passport are left out.
        line: consider only the snapshots of this line.
        with_flagged: include flagged snapshots.
    """
    newest_first = sorted(copies, key=lambda copy: copy.entry.taken_at, reverse=True)
    return _group(newest_first, dict(enumerate(_read_all(newest_first, line, with_flagged=with_flagged))))


def estimate_generations(
    copies: Iterable[Copy], line: Line | None, hints: Collection[str] = ()
) -> dict[str | None, list[StoredSnapshot]]:
    """Return the groups of `read_generations` from a sample of the manifests. Never delete a snapshot by this result.

    A bisection finds the limits of each generation. Snapshots between two of the same generation count toward it.

    Args:
        hints: names of snapshots to add to the sample.
    """
    with_manifest = (copy for copy in copies if copy.entry.has_manifest)
    newest_first = sorted(with_manifest, key=lambda copy: copy.entry.taken_at, reverse=True)
    last = len(newest_first) - 1
    wanted = sorted({last * step // (_SAMPLES - 1) for step in range(_SAMPLES) if newest_first})
    wanted += [number for number, copy in enumerate(newest_first) if copy.entry.name in hints and number not in wanted]
    found: dict[int, str | None] = {}
    gaps: list[tuple[int, int]] = []
    while wanted := wanted[: MAX_READ - len(found)]:
        found.update(zip(wanted, _read_all([newest_first[number] for number in wanted], line)))
        gaps = list(zip(sorted(found), sorted(found)[1:]))
        wanted = [(start + end) // 2 for start, end in gaps if end - start > 1 and found[start] != found[end]]
    for start, end in gaps:
        if found[start] and found[start] == found[end]:
            found.update(dict.fromkeys(range(start, end), found[start]))
    return _group(newest_first, found)


def _group(copies: Sequence[Copy], found: dict[int, str | None]) -> dict[str | None, list[StoredSnapshot]]:
    generations: dict[str | None, list[StoredSnapshot]] = {}
    for number in sorted(found):
        if found[number] != "":
            generations.setdefault(found[number], []).append(copies[number].entry)
    return generations


def _read_all(copies: Sequence[Copy], line: Line | None, *, with_flagged: bool = False) -> list[str | None]:
    """Return the generation of each copy: "" if the copy does not count, and None if its manifest is unreadable."""

    def read(copy: Copy) -> str | None:
        try:
            manifest = (copy.manifest() if copy.entry.has_manifest else None) or {}
        except FileError:
            return None
        is_other_cluster = line is not None and not line.relate(identify(manifest)).is_one_line
        return "" if is_other_cluster or (manifest.get("flagged") and not with_flagged) else _get_generation(manifest)

    def read_share(start: int) -> list[str | None]:
        return [read(copy) for copy in copies[start::_THREADS]]

    shares = [start_in_thread(read_share, start) for start in range(min(_THREADS, len(copies)))]
    return [shares[number % _THREADS].result()[number // _THREADS] for number in range(len(copies))]


def describe_previous(snapshots: Sequence[StoredSnapshot], store: str) -> str:
    """Return the note about snapshots of a previous key generation. `snapshots` must be sorted newest first."""
    names = snapshots[0].name if len(snapshots) == 1 else f"{snapshots[-1].name} to {snapshots[0].name}"
    return (
        f"The keys of the cluster changed after {format_time(snapshots[0].taken_at.timestamp())} (a rekey or a new "
        f"seal key). Snapshots in {store} that need the previous keys: {names}. Keep the previous key shares and seal "
        "key as long as you keep these snapshots."
    )


def describe_later_rekey(chosen: Copy, manifest: Manifest, copies: Iterable[Copy]) -> str | None:
    """Return a note if a later snapshot of the cluster needs different keys than the chosen snapshot, or None."""
    own = _get_generation(manifest)
    newer = [copy for copy in copies if own and copy.entry.taken_at > chosen.entry.taken_at]
    generations = estimate_generations(newer, Line(identify(manifest)))
    before = generations.pop(own, [chosen.entry])[0].taken_at
    changed = [entry.taken_at for name, entries in generations.items() if name for entry in entries]
    after = min((time for time in changed if time > before), default=None)
    if after is None:
        return None
    return (
        f"This snapshot is from before the rekey or seal key change between {format_time(before.timestamp())} and "
        f"{format_time(after.timestamp())}. It needs the key shares and the seal key from before that change."
    )


def _get_generation(manifest: Manifest) -> str:
    # Ignore escrow snapshots: the seal migration gives each of them its own generation, which would look like a rekey.
    return "" if manifest.get("escrow_of") else str(get_passport(manifest)["key_generation"])
