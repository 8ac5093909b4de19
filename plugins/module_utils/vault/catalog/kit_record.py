# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Record in a store which cluster the recovery kit describes, and compare that with today's cluster.

An agent cannot see the kit. Any writer of the store can forge the record, so a recovery only reports it.
In a store that the backups have left, the record is the note of that move. A move back replaces it like any record.

The record has the cluster's ID, the versions, vault_rpo and the name of the kit's content, but no secret. It is never
encrypted with age. It has only the nodes of the inventory, so any other member makes the kit outdated.
"""

from __future__ import annotations

import hashlib
import os
from collections.abc import Iterable, Mapping, Sequence
from functools import partial
from typing import NamedTuple

from ...base.errors import FileError, ManifestError, NewerFormatError
from ...base.untrusted import sanitize
from ...net.deadline import run_within
from ...report.model import Note, Remark
from ...vault_api.products import parse_version
from ..snapshot.manifest import Manifest
from ..snapshot.passport import describe_node, get_passport
from ..stores import open_store
from ..stores.base import KIT_RECORD, Store
from ..stores.spec import StoreSpec
from .copies import isolate_store
from .trials.evidence import read_if_present

FORMAT = 1
OUTDATED = "The recovery kit is outdated"
ADVICE = "Run protect_vault, for hosts with an inventory of the current nodes."
_SECONDS = 60.0
"""The time that one store may add to a backup."""
_FIELDS = {
    "cluster_id": str,
    "versions": [str],
    "nodes": [str],
    "obstacle": str,
    "has_program": int,
    "written_at": int,
    "files": [str],
    "revision": str,
    "parts": {str: str},
    "rpo": int,
    "moved_to": [str],
}


class KitRecord(NamedTuple):
    """The cluster at the time when the kit was written.

    Attributes:
        versions: the versions of its servers.
        nodes: a hash of each Raft member, because a store with age does not encrypt the record.
        obstacle: the reason why the kit cannot rebuild the machines, or "".
        has_program: whether the servers' program was saved in the store.
        written_at: Unix time of the last change in a store.
        files: the checksums of the programs and plugins that the kit expects in the store.
        revision, parts, rpo: see `kit.copies.Edition.describe`. They are empty before 1.4.0.
        moved_to: the labels of the stores that get the backups, if this store no longer does.
    """

    cluster_id: str
    versions: Sequence[str]
    nodes: Sequence[str]
    obstacle: str
    has_program: bool
    written_at: int
    files: Sequence[str] = ()
    revision: str = ""
    parts: Mapping[str, str] = {}
    rpo: int = 0
    moved_to: Sequence[str] = ()


def describe_kit(
    cluster_id: str,
    versions: Iterable[str],
    nodes: Mapping[str, str],
    obstacle: str,
    has_program: bool,
    files: Iterable[str] = (),
    edition: Mapping[str, object] | None = None,
) -> KitRecord:
    """Return the record of a kit.

    Args:
        nodes: the Raft address of each member, such as ``a:8201``, by its Raft ID.
        edition: the fields ``revision``, ``parts`` and ``rpo``.
    """
    marks = sorted(_mark(describe_node(*node)) for node in nodes.items())
    known_versions = sorted(set(filter(parse_version, versions)))
    record = KitRecord(cluster_id, known_versions, marks, obstacle, has_program, 0, sorted(files))
    # A long or unprintable text must equal its stored form, or each run would write it again.
    return parse_kit_record({**record._asdict(), **(edition or {})})


def _mark(node: str) -> str:
    return hashlib.sha256(node.encode()).hexdigest()[:16]


def parse_kit_record(stored: object) -> KitRecord:
    """Return the record in a JSON value. A missing or invalid field is empty."""
    record = KitRecord(**sanitize(stored, _FIELDS))
    return record._replace(has_program=bool(record.has_program))


def read_kit_record(store: Store) -> KitRecord | None:
    """Return the record of a store, if it has one. Raises FileError."""
    stored = read_if_present(store, KIT_RECORD)
    return parse_kit_record(stored) if stored else None


def write_kit_record(store: Store, record: KitRecord, now: float) -> bool:
    """Replace a different or damaged record. Return whether the store has changed. Raises FileError."""
    try:
        stored = read_kit_record(store)
    except NewerFormatError:
        raise
    except ManifestError:
        stored = None
    if stored and stored._replace(written_at=0) == record:
        return False
    with isolate_store(store):
        store.write_manifest(KIT_RECORD, {"format": FORMAT, **record._asdict(), "written_at": int(now)})
    return True


def write_everywhere(stores: Iterable[Store], record: KitRecord, now: float) -> tuple[bool, list[str]]:
    """Return whether a store has changed, and the errors of the stores that did not get the record."""
    has_changed, problems = False, []
    for store in stores:
        try:
            has_changed |= write_kit_record(store, record, now)
        except FileError as error:
            problems.append(str(error))
    return has_changed, problems


def leave_note(former: StoreSpec, record: KitRecord, moved_to: Sequence[str], now: float) -> bool:
    """Note the move in the store `former`. Return whether it has changed. Raises FileError."""
    store = open_store(former)
    if former.is_directory and not os.path.isdir(former["path"]):
        raise FileError("The directory does not exist.")
    note = parse_kit_record({**record._asdict(), "moved_to": list(moved_to)})
    return write_kit_record(store, note, now)


def explain_missing_note(label: str, reason: object) -> str:
    """Return the text for a former store that has not got its note."""
    return (
        f"Cannot note in {label} that the backups have moved. {reason} An old copy of the kit would restore outdated "
        "data from there unnoticed, so replace every copy."
    )


def find_newest(records: Iterable[object], cluster_id: str | None) -> KitRecord | None:
    """Return the newest record of this cluster. A store that was unavailable has an older one."""
    own = [one for one in records if isinstance(one, KitRecord) and one.cluster_id == cluster_id]
    return max(own, key=lambda record: record.written_at, default=None)


def compare(record: KitRecord, version: str | None, nodes: Sequence[str]) -> str:
    """Return why the kit is outdated, or "". `nodes` is as in a passport. An empty value is not compared."""
    changes = []
    others = [one for one in record.versions if parse_version(one) != parse_version(version)]
    if version and others:
        changes.append(f"it describes version {', '.join(others)}, but the cluster runs {version}")
    if nodes and record.nodes:
        if added := [node for node in nodes if _mark(node) not in record.nodes]:
            changes.append(f"it lacks the nodes [{', '.join(added)}]")
        if removed := set(record.nodes) - set(map(_mark, nodes)):
            changes.append(f"the cluster no longer has {len(removed)} of the kit's nodes")
    return f"{OUTDATED}: {'; '.join(changes)}. {ADVICE}" if changes else ""


def check_kit(stores: Iterable[Store], newest: Manifest) -> tuple[bool | None, list[Remark]]:
    """Return whether the kit is outdated for a snapshot, or None without a record, and the backup's notes."""
    records: list[KitRecord | None] = []
    notes: list[Remark] = []
    for store in stores:
        try:
            problem = run_within(partial(_collect, store, records), _SECONDS)
        except FileError as error:
            problem = str(error)
        if problem:
            notes.append(Note(f"Cannot check the record of the recovery kit in {store.label}: {problem}"))
    record = find_newest(records, newest.get("cluster_id"))
    if record is None:
        return None, notes
    if difference := compare(record, newest.get("vault_version"), get_passport(newest)["nodes"]):
        notes.append(Note(difference))
    return bool(difference), notes


def _collect(store: Store, records: list[KitRecord | None]) -> None:
    records.append(read_kit_record(store))
