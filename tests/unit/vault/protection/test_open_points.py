# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A missing proof or escrow snapshot is open, unless the user has decided against it. estate.py simulates the hosts."""

from unittest.mock import Mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.report.outcome import Outcome
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.deployment.first_runs import Verdict
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.proving.key_shares import (
    make_with_right_shares,
)
from unit.vault.protection.estate import Estate

STORE = {"vault_store": "s3://backups/prod", "vault_store_credentials": "role"}
RIGHT, OTHER, WRONG = (digit * 66 for digit in "123")


@pytest.mark.parametrize(
    ("variables", "answers", "is_open", "expects_proof"),
    [
        ({}, {"key share": RIGHT}, False, True),
        ({}, {"key share": ""}, False, True),
        ({"vault_key_shares": []}, {}, False, True),
        ({}, {}, True, True),
        ({"vault_protect_test_on_nodes": False}, {}, False, False),
        ({"vault_restore_test_verify": False}, {}, False, False),
        ({"vault_restore_test_state": "absent"}, {}, False, False),
        ({"vault_snapshot_verify": False}, {}, False, False),
    ],
)
def test_only_a_decision_excuses_the_escrow(tmp_path, monkeypatch, variables, answers, is_open, expects_proof):
    estate = Estate(tmp_path, monkeypatch)
    assert estate.protect(STORE | variables, **answers).controller.expects_proof == expects_proof
    assert ["escrow" in point.text for point in Outcome(estate.remarks).open_points] == [True] * is_open


@pytest.mark.parametrize(("variables", "expects_proof"), [({}, True), ({"vault_key_shares": ""}, False)])
def test_no_answer_does_not_excuse_the_proof_of_a_shamir_seal(tmp_path, monkeypatch, variables, expects_proof):
    estate = Estate(tmp_path, monkeypatch)
    estate.seal = "shamir"
    assert estate.protect(STORE | variables).controller.expects_proof == expects_proof


@pytest.mark.parametrize(
    ("error", "typed", "has_failed"),
    [("refused key share 2", [OTHER], False), ("refused key share 2", [None], True), ("No space", [], True)],
)
def test_only_refused_recovery_shares_are_asked_for_again(error, typed, has_failed):
    def make(request):
        return Verdict(f"{error} {WRONG}", has_failed=True) if WRONG in request["key_shares"] else Verdict("Made.")

    ask = Mock(side_effect=typed)
    verdict = make_with_right_shares(make, {"key_shares": [RIGHT, WRONG], "threshold": 2}, ask)
    assert (verdict.has_failed, ask.call_count) == (has_failed, len(typed))
    assert WRONG not in verdict.text
