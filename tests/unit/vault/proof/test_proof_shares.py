# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test how a proof finds the wrong key shares."""

from __future__ import annotations

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof.shares import check_shares

SHARES = {name: f"{number:02x}" * 33 for number, name in enumerate("abcdXY", 1)} | {"?": "cut-off"}
RIGHT = {SHARES[name] for name in "abcd"}


@pytest.mark.parametrize(
    ("entered", "result", "positions", "has_quorum"),
    [
        ("abcd", "proven", [], True),
        ("aba", "proven", [], True),
        ("abX", "failed", [3], True),
        ("XaYb?", "failed", [1, 3, 5], True),
        ("aX", "failed", [], False),
        ("aa", "failed", [], False),
        ("", "not tested", [], False),
    ],
)
def test_each_wrong_share_is_named_by_its_position(entered, result, positions, has_quorum):
    check, quorum, _wrong = check_shares([SHARES[name] for name in entered], 2, lambda shares: set(shares) <= RIGHT)
    assert (check.result, bool(quorum)) == (result, has_quorum)
    assert [number for number in range(1, 7) if f"position {number}" in check.detail] == positions
    assert not any(share in check.detail for share in SHARES.values())
