# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Conclude from the record of the recovery kit whether the kit is current, and can rebuild the machines.

Of a saved program, only the size and the start are read.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from ...vault_api.products import parse_version
from ..catalog.kit_content import Revision
from ..catalog.kit_record import KitRecord, compare, find_newest
from .estate import UNKNOWN, Estate, Finding
from .facts import Backups, Unknown

YES, NEEDS_BINARY, NO = "yes", "needs_vault_binary", "no"


class Rebuild(NamedTuple):
    """Whether the kit can rebuild the machines. `answer` is YES, NEEDS_BINARY, NO or UNKNOWN."""

    answer: str
    why: str


def judge_rebuild(estate: Estate) -> Rebuild:
    """Return the answer for the row cluster_lost. It changes no verdict, because an operator can install servers."""
    record = _find_record(estate)
    if record is None:
        return Rebuild(UNKNOWN, "No record was found that the kit can install Vault on new machines.")
    if record.obstacle:
        return Rebuild(NO, f"The kit cannot install Vault on new machines: {record.obstacle.rstrip('.')}.")
    needs_binary = "To install Vault on new machines, the kit needs vault_binary, because"
    if not record.has_program:
        return Rebuild(NEEDS_BINARY, f"{needs_binary} the Vault binary is not in the store.")
    if lost := _check_files(estate, record):
        return Rebuild(NEEDS_BINARY if lost.checked else UNKNOWN, lost.message)
    version = _get_version(estate)
    if any(parse_version(saved) < parse_version(version) for saved in record.versions):
        if estate.cluster.pods:
            return Rebuild(NO, f"The kit's Helm release is older than {version}.")
        return Rebuild(NEEDS_BINARY, f"{needs_binary} the saved binary is older than {version}.")
    return Rebuild(YES, "The kit can install Vault on new machines.")


def check_kit(estate: Estate) -> Iterator[Finding]:
    """Yield the findings kit_outdated and server_file_lost."""
    record = _find_record(estate)
    if record is None:
        for store in estate.stores:
            if isinstance(store.kit, Unknown):
                yield Finding("kit_outdated", f"The recovery kit may be outdated. {store.kit.reason}", checked=False)
        return
    nodes = _list_nodes(estate)
    if difference := compare(record, _get_version(estate), nodes):
        has_new_nodes = compare(record, None, nodes)
        fix = estate.fixes.protect_new_nodes() if has_new_nodes else estate.fixes.protect()
        yield Finding("kit_outdated", difference, fix)
    if lost := _check_files(estate, record) or _check_buckets(estate, record):
        yield lost
    for store in estate.deciding_stores:
        name = store.kit.revision if isinstance(store.kit, KitRecord) else ""
        if Revision.parse(name) and not isinstance(store.files, Unknown) and name not in store.files:
            message = f"{store.label} lacks the newest content of the recovery kit, so an older copy cannot fetch it."
            yield Finding("kit_outdated", message, estate.fixes.protect())


def _check_buckets(estate: Estate, record: KitRecord) -> Finding | None:
    """Each bucket must suffice for a recovery, because a disaster can take the others."""
    for store in estate.deciding_stores:
        if store.options["type"] == "filesystem" or isinstance(store.files, Unknown):
            continue
        expected = set(record.files).intersection(store.kit.files if isinstance(store.kit, KitRecord) else ())
        if lost := ", ".join(sha256[:12] for sha256 in sorted(expected.difference(store.files))):
            message = f"{store.label} has no usable copy of the program or plugin {lost}. Only another store has one."
            return Finding("server_file_lost", message, estate.fixes.protect())
    return None


def _check_files(estate: Estate, record: KitRecord) -> Finding | None:
    """The record says only what was uploaded once. A lifecycle rule may have deleted or archived it since."""
    readings = [store.files for store in estate.stores]
    found = {sha256 for files in readings if not isinstance(files, Unknown) for sha256 in files}
    lost = ", ".join(sha256[:12] for sha256 in record.files if sha256 not in found)
    if not lost:
        return None
    if unread := [files.reason for files in readings if isinstance(files, Unknown)]:
        return Finding("server_file_lost", f"The saved Vault program was not checked. {unread[0]}", checked=False)
    message = (
        f"The kit cannot install Vault on new machines: no store has a usable copy of the program or plugin {lost} "
        "in server-files/. Check the lifecycle rules."
    )
    return Finding("server_file_lost", message, estate.fixes.protect())


def check_moves(estate: Estate) -> Iterator[Finding]:
    """Yield the finding backups_moved. It has no fix, because any writer of the store can forge the note."""
    for store in estate.stores:
        if message := describe_move(estate, store):
            yield Finding("backups_moved", message)


def describe_move(estate: Estate, store: Backups) -> str:
    """Return why this store does not show the state of the backups, or ""."""
    places = ", ".join(estate.find_move(store))
    if not places:
        return ""
    return (
        f"The backups have moved from {store.label} to {places:.500}, according to a note in the former store. Use "
        "the newest recovery kit. Otherwise, confirm that the new store is yours, and set vault_store."
    )


def _list_nodes(estate: Estate) -> Sequence[str]:
    """A stored snapshot is the last resort, because no new one is taken while a node without an agent leads."""
    keys, voters = estate.cluster.keys, estate.cluster.voters
    if not isinstance(keys, Unknown):
        return keys["nodes"]
    if not isinstance(voters, Unknown) and voters.members:
        return voters.members
    return estate.snapshots[0].passport["nodes"]


def _find_record(estate: Estate) -> KitRecord | None:
    if not estate.snapshots:
        return None
    cluster_id = estate.cluster.id or estate.snapshots[0].manifest.get("cluster_id")
    return find_newest((store.kit for store in estate.stores), cluster_id)


def _get_version(estate: Estate) -> str | None:
    return estate.cluster.version or estate.snapshots[0].manifest.get("vault_version")
