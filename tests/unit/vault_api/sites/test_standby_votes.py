# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test how the votes are read from a node's database, and which nodes of the standby site are demoted."""

from __future__ import annotations

import json
import struct
from contextlib import nullcontext
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    FileError,
    VaultError,
    VaultUnreachableError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.formats import bolt
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.sites.standby_votes import (
    Demotion,
    demote_standby,
    plan_demotion,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.sites.stored_votes import (
    StoredVotes,
    read_votes,
    wait_for_votes,
)
from unit.formats.bolt_pages import PAGE, branch, leaf, meta
from unit.vault_api.fake import URL, Answer, FakeVault

STANDBY = ["https://b1:8200", "https://B2:8200"]
LIST = b"autopilot/non-voters"


def server(name: bytes, suffrage: bytes) -> bytes:
    content = suffrage + b"\x12\x02" + name + b"\x1a\x07" + name + b":8201"
    return b"\x12" + bytes([len(content)]) + content


def write_database(directory: Path, transactions: tuple[int, int] = (8, 9)) -> None:
    """Write two transactions. The first lists b1 as a permanent non-voter, and the second has lost that entry."""
    members = server(b"a1", b"") + server(b"b1", b"\x08\x01")
    config = bytes(16) + leaf({b"latest_indexes": b"\x08\x03\x10\x2a", b"latest_config": b"\x08\x07" + members})
    pages = [
        meta(2, transactions[0]),
        meta(4, transactions[1]),
        leaf({b"config": config, b"data": struct.pack("=QQ", 3, 0)}),
        leaf({LIST: json.dumps({"b1": True}).encode()}),
        leaf({b"config": config, b"data": struct.pack("=QQ", 5, 0)}),
        branch({b"audit/1": 6, b"auth/1": 7, b"core/1": 8}),
        leaf({b"audit/1": b""}),
        leaf({b"auth/1": b"", LIST: json.dumps({"b2": True}).encode()}),
        leaf({b"core/1": b""}),
    ]
    (directory / "vault.db").write_bytes(b"".join(page.ljust(PAGE, b"\0") for page in pages))


@pytest.mark.parametrize(("transactions", "is_listed"), [((8, 9), False), ((10, 9), True)])
def test_only_the_newest_transaction_counts(tmp_path: Path, transactions: tuple[int, int], is_listed: bool) -> None:
    write_database(tmp_path, transactions)
    assert read_votes(tmp_path) == {
        "index": 42,
        "members": [
            {"id": "a1", "address": "a1:8201", "is_voter": True, "is_permanent_non_voter": False},
            {"id": "b1", "address": "b1:8201", "is_voter": False, "is_permanent_non_voter": is_listed},
        ],
    }


@pytest.mark.parametrize(("page", "is_listed"), [(0, False), (1, True)])
def test_a_meta_page_with_any_damaged_byte_is_ignored(tmp_path, page, is_listed):
    write_database(tmp_path)
    intact = (tmp_path / "vault.db").read_bytes()
    for offset in range(16, 80):
        damaged = bytearray(intact)
        damaged[page * PAGE + offset] ^= 0x40
        (tmp_path / "vault.db").write_bytes(damaged)
        assert read_votes(tmp_path)["members"][1]["is_permanent_non_voter"] is is_listed


def test_a_write_during_the_reading_repeats_it(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    write_database(tmp_path)
    pread = bolt.os.pread

    def read_and_commit(descriptor: int, size: int, offset: int) -> bytes:
        if offset >= 7 * PAGE:
            write_database(tmp_path, (10, 9))
        return pread(descriptor, size, offset)

    monkeypatch.setattr(bolt.os, "pread", read_and_commit)
    assert read_votes(tmp_path)["members"][1]["is_permanent_non_voter"]


@pytest.mark.parametrize("pages", [0, 1, 5, 7])
def test_a_database_that_is_cut_off_is_an_error(tmp_path: Path, pages: int) -> None:
    write_database(tmp_path)
    database = tmp_path / "vault.db"
    database.write_bytes(database.read_bytes()[: pages * PAGE])
    with pytest.raises(FileError):
        read_votes(tmp_path)


def test_the_votes_of_a_node_that_lags_do_not_count(tmp_path: Path) -> None:
    write_database(tmp_path)
    assert wait_for_votes(tmp_path, 42, 0)["index"] == 42
    with pytest.raises(VaultUnreachableError):
        wait_for_votes(tmp_path, 43, 0)


def copy(voters: str, listed: str, index: int = 1, names: str = "a1 a2 b1 b2") -> StoredVotes:
    members = [
        {"id": name, "address": f"{name}:8201", "is_voter": name in voters, "is_permanent_non_voter": name in listed}
        for name in names.split()
    ]
    return {"index": index, "members": members}


@pytest.mark.parametrize(
    ("copies", "demote"),
    [
        pytest.param([copy("a1 a2", "b1 b2")], [], id="no vote"),
        pytest.param([copy("a1 a2 b2", "b1")], ["b2"], id="a voter"),
        pytest.param([copy("a1 a2", "b1")], ["b2"], id="will be promoted"),
        pytest.param([copy("a1 a2 b1", "b1 b2")], ["b1"], id="listed, but still votes"),
        pytest.param([copy("a1 a2", "b1 b2"), copy("a1 a2", "b2", index=2)], ["b1"], id="the newest copy"),
    ],
)
def test_each_node_that_votes_or_will_vote_is_demoted(copies: list[StoredVotes], demote: list[str]) -> None:
    assert plan_demotion(copies, STANDBY) == Demotion(demote, ["a1", "a2"])


@pytest.mark.parametrize(
    "votes",
    [
        pytest.param(copy("b1 b2", "a1 a2"), id="the votes have moved"),
        pytest.param(copy("a1 a2", "", names="a1 a2"), id="no node of the site"),
        pytest.param(copy("", "", names=""), id="no configuration"),
    ],
)
def test_votes_that_contradict_the_sites_are_an_error(votes: StoredVotes) -> None:
    with pytest.raises(VaultError):
        plan_demotion([votes], STANDBY)


def simulate_leader(status: int) -> FakeVault:
    vault = FakeVault()

    def report(_request: object) -> Answer:
        is_demoted = bool(vault.sent("POST", "sys/storage/raft/demote")) and status == 204
        servers = {name: {"healthy": True, "node_type": "voter"} for name in ("a1", "b1")}
        if is_demoted:
            servers["b1"]["node_type"] = "non-voter"
        voters = ["a1"] if is_demoted else ["a1", "b1"]
        return Answer(200, {"data": {"healthy": True, "leader": "a1", "voters": voters, "servers": servers}})

    vault.on("GET", "sys/leader", {"ha_enabled": True, "is_self": True, "leader_address": URL})
    vault.on("GET", "auth/token/lookup-self", {"data": {}})
    vault.on("GET", "sys/storage/raft/autopilot/state", call=report)
    return vault.on("POST", "sys/storage/raft/demote", None if status == 204 else {"errors": ["denied"]}, status)


def test_the_leader_demotes_the_node() -> None:
    vault = simulate_leader(204)
    demote_standby(Demotion(["b1"], ["a1"]), lambda: nullcontext(vault.client(token="token")), 5)
    assert [request.json for request in vault.sent("POST", "sys/storage/raft/demote")] == [{"server_id": "b1"}]


def test_a_refused_demotion_names_the_command() -> None:
    vault = simulate_leader(403)
    with pytest.raises(VaultError, match="raft demote b1"):
        demote_standby(Demotion(["b1"], ["a1"]), lambda: nullcontext(vault.client(token="token")), 5)
