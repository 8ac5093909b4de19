# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Turn a snapshot into the vault.db of a node, without a server or a key.

Source of the format: Vault's ``physical/raft/fsm.go`` and ``types.proto``. A server needs only this file in its data
directory. It treats the file as its newest Raft snapshot, and begins an empty log after it.
"""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import IO, NamedTuple

from ...formats.bolt import has_keys, read_values
from ...formats.bolt_writer import BoltWriter
from ...formats.protobuf import Message, encode_field, encode_number
from .rewrite import open_snapshot

_DATA, _CONFIG = b"data", b"config"
_INDEXES, _MEMBERS = b"latest_indexes", b"latest_config"
_ORIGIN = b"custodes_written_v1"
"""Our own key. Servers ignore it, and it is in none of their snapshots."""
_LEADER_LOCK = b"core/lock"
"""This entry names the leader of the source cluster, and is left out. Until the first election, the new nodes would
send their requests to that leader. If it still runs, Vault would tell them that they were removed from the cluster."""

_TERM, _INDEX = 1, 2
"""The fields of the message IndexValue."""
_CONFIGURATION_INDEX, _SERVERS = 1, 2
"""The fields of the message ConfigurationValue."""
_ID, _ADDRESS = 2, 3
"""The fields of the message Server. Without the field for its suffrage, a server is a voter."""
_ORIGIN_SHA256, _ORIGIN_INDEX = 1, 2
"""The fields of our own message."""
_FIRST_TERM = 1
"""Without a log, a server holds its first election in this term. The data must not be from a later one."""


class Member(NamedTuple):
    """A voter of the new cluster. `address` is host:port of its cluster port."""

    node_id: str
    address: str


class Written(NamedTuple):
    """The checksum of the snapshot from which a database was written, and whether no entry was applied since."""

    sha256: str
    is_unused: bool


def write_database(snapshot: Path, sha256: str, members: Sequence[Member], output: IO[bytes]) -> None:
    """Write a whole vault.db. The same input gives the same file. After an error, the file is no valid database.

    Args:
        sha256: the checksum of the verified snapshot.
        output: an empty, seekable file. The caller syncs it, and gives it its owner and its name.

    Raises:
        SnapshotError: the snapshot has changed since it was verified, or no server can have written its keys.
        OSError: a file cannot be read or written.
    """
    writer = BoltWriter(output)
    with open_snapshot(snapshot, sha256) as source:
        index = source.meta["Index"] + 1
        entries = ((key, value) for key, value, _size in source.iter_entries() if key != _LEADER_LOCK)
        writer.add_bucket(_DATA, entries)
    config = {
        _INDEXES: encode_number(_TERM, _FIRST_TERM) + encode_number(_INDEX, index),
        _MEMBERS: encode_number(_CONFIGURATION_INDEX, index) + b"".join(map(_encode_member, members)),
        _ORIGIN: encode_field(_ORIGIN_SHA256, sha256.encode()) + encode_number(_ORIGIN_INDEX, index),
    }
    writer.add_bucket(_CONFIG, sorted(config.items()))
    writer.finish()


def write_entries(entries: Mapping[bytes, bytes], member: Member, output: IO[bytes]) -> None:
    """Write the vault.db of a lone voter that has only these entries."""
    writer = BoltWriter(output)
    writer.add_bucket(_DATA, sorted(entries.items()))
    indexes = encode_number(_TERM, _FIRST_TERM) + encode_number(_INDEX, 1)
    members = encode_number(_CONFIGURATION_INDEX, 1) + _encode_member(member)
    writer.add_bucket(_CONFIG, sorted({_INDEXES: indexes, _MEMBERS: members}.items()))
    writer.finish()


def read_entries(descriptor: int, keys: Sequence[bytes]) -> dict[bytes, bytes]:
    """Return those of the entries that a vault.db has. A server may have it open. Raises DataError and OSError."""
    values = read_values(descriptor, [(_DATA, key) for key in keys])
    return {key: value for key, value in zip(keys, values) if value is not None}


def read_written(descriptor: int) -> Written | None:
    """Return the origin of a vault.db, which a server may have open. Raises DataError and OSError.

    None means that a server made the file. A follower also does that when the leader sends it a snapshot.
    """
    stored_origin, indexes = read_values(descriptor, [(_CONFIG, _ORIGIN), (_CONFIG, _INDEXES)])
    if stored_origin is None:
        return None
    origin = Message(stored_origin)
    is_unused = Message(indexes or b"").get_number(_INDEX) == origin.get_number(_ORIGIN_INDEX)
    return Written(origin.get_text(_ORIGIN_SHA256), is_unused)


def is_empty(descriptor: int) -> bool:
    """Return whether a vault.db is that of a server that was never initialized and has never joined a cluster.

    Raises:
        DataError, OSError: the file is damaged or cannot be read, so it may have had data.
    """
    if os.fstat(descriptor).st_size == 0:
        return True
    has_raft_state = any(read_values(descriptor, [(_CONFIG, _INDEXES), (_CONFIG, _MEMBERS)]))
    return not has_raft_state and not has_keys(descriptor, _DATA)


def _encode_member(member: Member) -> bytes:
    server = encode_field(_ID, member.node_id.encode()) + encode_field(_ADDRESS, member.address.encode())
    return encode_field(_SERVERS, server)
