# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that a recovery succeeds only if the restore replaced the data, or reports that this is not known."""

from __future__ import annotations

import time
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.marker import (
    TTL,
    check_marker,
    create_marker,
)
from unit.vault_api.fake import OTHER, URL, Answer, FakeVault, errors, node

LOOKUP, WRAP, PEERS = "sys/wrapping/lookup", "sys/wrapping/wrap", "sys/storage/raft/configuration"
WRAPPED = {"wrap_info": {"token": "hvs.marker", "ttl": TTL}}
REMOVED = Answer(400, errors("wrapping token is not valid or does not exist"))


@dataclass
class Marker:
    nodes: list[Any]
    directory: Path

    def create(self) -> str:
        return create_marker(self.nodes, self.directory, time.time())

    def check(self) -> str:
        return check_marker(self.nodes, self.directory, time.time())


@pytest.fixture
def marker(vault: FakeVault, tmp_path: Path) -> Marker:
    node(vault, URL, 200)
    node(vault, OTHER, 429)
    return Marker([vault.client(url, token="hvs.t") for url in (OTHER, URL)], tmp_path)


def create(vault: FakeVault, marker: Marker, afterwards: Answer) -> None:
    """Create a marker with a token that lacks the default policy. The standby always finds the marker."""
    vault.on("POST", WRAP, errors("permission denied"), 403).on("GET", PEERS, WRAPPED)
    vault.on("POST", LOOKUP, {}, at=OTHER)
    vault.on("POST", LOOKUP, {}, at=URL).on("POST", LOOKUP, afterwards.body, afterwards.status, at=URL)
    assert marker.create() == ""


def test_remaining_marker_fails_the_recovery(vault: FakeVault, marker: Marker) -> None:
    create(vault, marker, Answer(200, {}))
    with pytest.raises(CustodesError, match=f"The snapshot was not restored: {URL}"):
        marker.check()


def test_marker_that_only_a_false_leader_knows_is_not_a_proof(vault: FakeVault, marker: Marker) -> None:
    node(vault, OTHER, 200)
    vault.on("POST", WRAP, WRAPPED).on("GET", PEERS, WRAPPED)
    vault.on("POST", LOOKUP, {}, at=OTHER).on("POST", LOOKUP, REMOVED.body, REMOVED.status, at=URL)
    assert "no valid wrapping token" in marker.create()


def test_removed_marker_is_a_proof_until_it_may_have_expired(vault: FakeVault, marker: Marker, tmp_path: Path) -> None:
    create(vault, marker, REMOVED)
    assert marker.check() == ""
    assert "expired" in check_marker([vault.client()], tmp_path, float("inf"))


@pytest.mark.parametrize("status", [400, 403, 500])
def test_other_error_is_not_a_proof(vault: FakeVault, marker: Marker, status: int) -> None:
    create(vault, marker, Answer(status, errors("blocked")))
    assert "blocked" in marker.check()


@pytest.mark.parametrize(("body", "status"), [(errors("permission denied"), 403), ({}, 200), (WRAPPED, 200)])
def test_missing_marker_is_reported_and_does_not_fail(vault: FakeVault, marker: Marker, body: Any, status: int) -> None:
    assert "does not exist" in marker.check()
    vault.on("POST", WRAP, body, status).on("GET", PEERS, body, status).on("POST", LOOKUP, REMOVED.body, 400)
    assert marker.create() == marker.check() != ""
