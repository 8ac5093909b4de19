# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The risks of a store and of a kit's key are accepted once. estate.py simulates the hosts and the keys."""

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.notify import heartbeat
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import OpenPoint
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import RiskError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.deployment.first_runs import check_lock
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.destinations import exposure
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.summary import summarize
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.spec import read_stores
from unit.vault.protection.estate import CA, Estate

WRITER = {"access_key": "writer", "secret_key": "writes"}
FIRST = {"vault_store": "s3://backups/prod", "vault_store_credentials": WRITER}


@pytest.fixture
def estate(tmp_path, monkeypatch):
    estate = Estate(tmp_path, monkeypatch)
    estate.accepted = {}
    return estate


@pytest.mark.parametrize(
    "answers", [{"Key for the kit": " reader  reads "}, {"for the kit": "reader", "of that key": "reads"}]
)
def test_the_first_run_asks_for_the_key_of_the_kit(estate, answers):
    estate.protect(FIRST, **answers)
    estate.protect({})
    store = estate.kit["vault_recovery_store"]
    assert (store["access_key"], store["secret_key"]) == ("reader", "reads")
    assert "writes" not in str(estate.kit)


def reading(name):
    return {"vault_kit_store_credentials": {"access_key": name, "secret_key": f"{name}-secret"}}


@pytest.mark.parametrize("deletes_in", ["backups", "other", None])
@pytest.mark.parametrize("later", [reading("new") | {"vault_store_credentials": WRITER}, {}])
def test_a_former_store_keeps_only_a_key_that_changes_nothing(estate, deletes_in, later):
    estate.deleters = {("old", deletes_in)}
    estate.protect(FIRST | reading("old") | {"custodes_accept_risks": "writing_kit_key"})
    estate.protect({"vault_store": "s3://other/prod", "vault_store_credentials": "role"} | later)
    estate.take_over(WRITER)
    assert ("old-secret" in str(estate.kit)) == (deletes_in is None)
    # The new key may read the record of the former store.
    assert ("vault_store_history" in estate.kit) == bool(later or deletes_in is None)


def test_a_replaced_key_leaves_no_copy_in_a_former_store(estate):
    estate.deleters = {("writer", "backups"), ("old", "other")}
    accepted = FIRST | {"custodes_accept_risks": "writing_kit_key"}
    estate.protect(accepted)
    estate.protect(accepted | reading("old") | {"vault_store": "s3://other/prod"})
    estate.protect(reading("new"))
    assert [secret in str(estate.kit) for secret in ("writes", "old-secret")] == [False, False]


@pytest.mark.parametrize("deletes_in", ["escrow", "backups"])
def test_the_key_of_an_escrow_store_is_a_risk_if_it_can_delete(estate, deletes_in):
    escrow = {"type": "s3", "bucket": "escrow", "access_key": "escrow", "secret_key": "escrow-secret"}
    estate.protect(FIRST | reading("new") | {"vault_escrow_stores": [escrow]})
    estate.deleters = {("escrow", deletes_in)}
    with pytest.raises(RiskError, match="writing_kit_key"):
        estate.protect({})


@pytest.mark.parametrize("answer", ["reader reads", ""])
def test_with_a_role_the_kit_is_offered_a_key_once(estate, answer):
    estate.protect(FIRST | {"vault_store_credentials": "role"}, **{"Key for the kit": answer})
    estate.protect({}, **{"Key for the kit": "asked again"})
    estate.take_over({})
    assert estate.kit["vault_recovery_store"].get("secret_key") == ("reads" if answer else None)
    assert "'reads'" not in str(estate.files)


@pytest.mark.parametrize("is_accepted", [False, True])
def test_a_node_tests_a_bucket_that_only_its_role_reads(estate, is_accepted):
    estate.weakness = f"It is not known, {exposure.NO_ACCESS}."
    accepted = {"custodes_accept_risks": "unlocked_store"} if is_accepted else {}
    for variables in (FIRST | {"vault_store_credentials": "role"} | accepted, {}):
        hosts = estate.protect(variables).hosts
        assert [name for name, plan in hosts.items() if plan.checks_lock] == ([] if is_accepted else ["a"])
        assert bool(estate.kit.get(exposure.ACCEPTED)) == is_accepted


@pytest.mark.parametrize("status", [0, 1])
def test_the_weakness_that_a_node_finds_is_an_open_point(status):
    verdict = check_lock(lambda *_arguments: (status, "It has no lock.", ""), "a", "snapshot.json")
    proof = {"text": "Proven", "has_failed": False, "is_proven": True}
    remarks = summarize(proof, {}, {"a": {"lock_check": verdict._asdict()}}, expects_proof=True).remarks
    assert [(type(remark), "It has no lock." in remark.text) for remark in remarks] == [(OpenPoint, True)] * status


TWO = {
    "vault_store": [
        {"url": f"s3://{name}", "access_key": name, "secret_key": f"{name}-writes"} for name in ("one", "two")
    ]
}
READERS = [{"access_key": "reader", "secret_key": f"{name}-reads"} for name in ("one", "two")]


@pytest.mark.parametrize("is_typed", [False, True])
def test_each_store_takes_its_reading_key(estate, is_typed):
    if is_typed:
        estate.protect(TWO, **{"reads s3://one": "reader one-reads", "reads s3://two": "reader two-reads"})
    else:
        estate.protect(TWO | {"vault_kit_store_credentials": READERS})
    work = estate.protect({})
    for stores in (estate.kit["vault_recovery_store"], work.controller.kit_stores):
        assert [store["secret_key"] for store in stores] == ["one-reads", "two-reads"]
    assert "-writes" not in str(estate.kit)
    assert "-reads" not in str(estate.files)
    assert "write and delete" not in (estate.kit_path / "README.md").read_text()


def test_one_reading_key_leaves_the_risk_of_the_second_store(estate):
    with pytest.raises(RiskError, match="agents' key for s3://two"):
        estate.protect(TWO | {"vault_kit_store_credentials": READERS[0]})


@pytest.mark.parametrize("further_keys", [{"s3://two": {"access_key": "two", "secret_key": "two-again"}}, {}])
def test_a_takeover_writes_to_a_second_store_only_with_its_key(estate, further_keys):
    estate.protect(TWO | {"vault_kit_store_credentials": READERS})
    for _disaster in range(2):
        estate.take_over(WRITER, further_keys)
        buckets = [store["bucket"] for store in estate.files["a"]["snapshot"]["config"]["destinations"]]
        assert buckets == (["one", "two"] if further_keys else ["one"])
        assert any("do not write to s3://two" in remark.text for remark in estate.remarks) == (not further_keys)
        assert [store["secret_key"] for store in estate.kit["vault_recovery_store"]] == ["one-reads", "two-reads"]
        assert "-reads" not in str(estate.files)


@pytest.mark.parametrize("variable", ["vault_store_credentials", "vault_kit_store_credentials"])
def test_a_session_token_is_a_risk(estate, variable):
    variables = FIRST | reading("new")
    with pytest.raises(RiskError, match="custodes_accept_risks=expiring_key"):
        estate.protect(variables | {variable: variables[variable] | {"session_token": "hours"}})


def test_the_ca_of_a_heartbeat_reaches_each_later_agent(estate, monkeypatch):
    def ping(options, **_result):
        return None if options["ca_cert"] == str(CA) else "The certificate is invalid: self-signed certificate."

    monkeypatch.setattr(heartbeat, "ping", ping)
    estate.protect(FIRST | reading("new"), heartbeat="https://ping.example.com/1")
    for step in (lambda: estate.protect({}), lambda: estate.take_over(WRITER)):
        step()
        path = estate.files["a"]["snapshot"]["config"]["heartbeat"]["ca_cert"]
        assert estate.files["a"]["files"][path] == CA.read_text()


def test_a_risk_is_accepted_once_for_its_store_and_survives_a_takeover(estate):
    estate.weakness = "It has no lock."
    with pytest.raises(RiskError, match="custodes_accept_risks=unlocked_store,writing_kit_key"):
        estate.protect(FIRST)
    assert not estate.kit_path.exists()
    estate.protect(FIRST, **{"Key for the kit": "", "Type yes": "yes"})
    estate.take_over({})
    estate.protect({}, **{"Key for the kit": "not asked"})
    assert sum(remark.text.startswith("Accepted risk") for remark in estate.remarks) == 2
    with pytest.raises(RiskError, match="unlocked_store,writing_kit_key"):
        estate.protect(FIRST | {"vault_store": "s3://other/prod"})


def test_a_risk_that_returns_is_a_new_question(estate):
    estate.weakness = "It has no lock."
    estate.protect(FIRST | {"vault_store_credentials": "role", "custodes_accept_risks": "unlocked_store"})
    estate.weakness = ""
    estate.protect({})
    estate.weakness = "It has no lock."
    with pytest.raises(RiskError, match="unlocked_store"):
        estate.protect({})


@pytest.mark.parametrize(
    ("others", "is_risk"), [([], True), (["gs://b?object_lock_mode=COMPLIANCE&object_lock_days=1"], False)]
)
def test_a_directory_is_a_risk_unless_another_store_is_locked(others, is_risk):
    risks = exposure.iter_store_risks(read_stores([*others, "/mnt/backups"]), pytest.fail, may_write=False)
    assert [risk.name for risk in risks] == ["unlocked_store"] * is_risk
