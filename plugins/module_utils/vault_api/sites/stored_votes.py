# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the votes of an OpenBao cluster from the database of one node, without a token.

OpenBao replicates the Raft configuration and the list of permanent non-voters to every node, and encrypts neither.
Sources: physical/raft/fsm.go, types.proto and raft_autopilot.go.
"""

from __future__ import annotations

from collections.abc import Container
from pathlib import Path
from typing import TypedDict

from ...base.disk.directories import open_directory
from ...base.disk.files import explain
from ...base.errors import FileError, VaultUnreachableError
from ...base.untrusted import DataError, load_json
from ...base.waiting import attempts
from ...formats.bolt import read_values
from ...formats.protobuf import Message

DATABASE = "vault.db"
CONFIGURATION = (b"config", b"latest_config")
_NAMES = ((b"config", b"latest_indexes"), CONFIGURATION, (b"data", b"autopilot/non-voters"))
_INDEX = 2
"""The field of the message IndexValue."""
_CONFIGURATION_INDEX, _SERVERS = 1, 2
"""The fields of the message ConfigurationValue."""
_SUFFRAGE, _ID, _ADDRESS = 1, 2, 3
"""The fields of the message Server."""


class Member(TypedDict):
    """A member of the cluster. Autopilot gives a vote to each member that is not a permanent non-voter."""

    id: str
    address: str
    is_voter: bool
    is_permanent_non_voter: bool


class StoredVotes(TypedDict):
    """The members of the cluster at the Raft index that the node has applied."""

    index: int
    members: list[Member]


def wait_for_votes(data_path: Path, index: int, timeout: float) -> StoredVotes:
    """Return the votes as soon as the node has applied `index`. Raises FileError or VaultUnreachableError."""
    for _attempt in attempts(timeout, 0.2):
        votes = read_votes(data_path)
        if votes["index"] >= index:
            return votes
    raise VaultUnreachableError(
        f"Cannot read the current votes: after {timeout:g} s, this node is still {index - votes['index']} Raft "
        "entries behind the active site. Check that the leader reaches this node's cluster port, and read the "
        "node's log."
    )


def read_votes(data_path: Path) -> StoredVotes:
    """Return the votes that the node has stored. Raises FileError."""
    problem = f"Cannot read the votes from {data_path / DATABASE}"
    try:
        with open_directory(data_path) as directory, directory.read(DATABASE) as file:
            indexes, configuration, non_voters = read_values(file.fileno(), _NAMES)
        return _parse_votes(indexes or b"", configuration or b"", non_voters or b"{}")
    except OSError as error:
        raise FileError(f"{problem}: {explain(error)}. Check the path, and run this as root.") from error
    except DataError as error:
        raise FileError(f"{problem}: {error}. Check the votes with 'bao operator raft autopilot state'.") from error


def parse_configuration(data: bytes, permanent_non_voters: Container[str] = ()) -> tuple[int, list[Member]]:
    """Return the Raft index and the members in the value of CONFIGURATION, also of Vault. Raises DataError."""
    message = Message(data)
    members = [_parse_member(Message(server), permanent_non_voters) for server in message.list_bytes(_SERVERS)]
    return message.get_number(_CONFIGURATION_INDEX), members


def _parse_votes(indexes: bytes, configuration: bytes, non_voters: bytes) -> StoredVotes:
    _index, members = parse_configuration(configuration, load_json(non_voters, dict))
    return {"index": Message(indexes).get_number(_INDEX), "members": members}


def _parse_member(server: Message, permanent_non_voters: Container[str]) -> Member:
    node_id, address = server.get_text(_ID), server.get_text(_ADDRESS)
    if not all(text and text.isprintable() for text in (node_id, address)):
        raise DataError("a Raft member has no valid ID or address")
    return {
        "id": node_id,
        "address": address,
        "is_voter": server.get_number(_SUFFRAGE) == 0,
        "is_permanent_non_voter": node_id in permanent_non_voters,
    }
