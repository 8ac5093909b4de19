# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A missing proof or escrow snapshot is open, unless the user has decided against it. estate.py simulates the hosts."""

from unittest.mock import Mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import VaultPermissionError
from ansible_collections.custodes.security_dr.plugins.module_utils.report.outcome import Outcome
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection import former_hosts
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.proving.proof import FirstEscrow
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login.key_shares import SHARES_REFUSED
from ansible_collections.custodes.security_dr.plugins.plugin_utils.protection.proof import make_escrow
from ansible_collections.custodes.security_dr.plugins.plugin_utils.terminal import share_questions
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
    ("is_refused", "typed", "has_failed"), [(True, [OTHER], False), (True, [None], True), (False, [], True)]
)
def test_only_refused_recovery_shares_are_asked_for_again(is_refused, typed, has_failed, monkeypatch):
    attempts = []

    def make(job):
        attempts.append(job.key_shares)
        failure = {"failed": True, "msg": f"It has failed with {WRONG}.", SHARES_REFUSED: is_refused}
        return failure if WRONG in job.key_shares else {"name": "escrow.snap"}

    monkeypatch.setattr(share_questions, "_ask_hidden", ask := Mock(side_effect=typed))
    verdict = make_escrow(FirstEscrow([RIGHT, WRONG], 2), make)
    assert (verdict.has_failed, ask.call_count) == (has_failed, len(typed))
    assert attempts.count([RIGHT, WRONG]) == 1
    assert WRONG not in verdict.text


@pytest.mark.parametrize(("holder", "is_open"), [(None, True), ("REMOVED_NODE", True), ("UNKNOWN", False)])
def test_the_login_of_a_lost_host_is_open_if_the_token_cannot_destroy_it(monkeypatch, holder, is_open):
    approle = Mock(**{"list_secret_ids.return_value": {"accessor": {}}, "get_holder.return_value": "lost"})
    if not holder:
        approle.list_secret_ids.side_effect = VaultPermissionError("Denied.")
    monkeypatch.setattr(former_hosts, "approle", approle)
    monkeypatch.setattr(former_hosts, "find_missing_permissions", lambda *_arguments: ["destroy"])
    monkeypatch.setattr(former_hosts, "_judge", lambda *_arguments: former_hosts.Holder[holder])
    run = Mock(is_in_pods=False, nodes=[], agents=[], kit_hosts=["lost"], host_names=[])
    changes, [remark] = former_hosts.plan_cleanup(Mock(), run, Mock())
    assert (changes, "lost" in remark.text, remark.kind == "open_point") == ([], True, is_open)
