# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test single steps of a recovery. The nodes, the store and the upload are simulated."""

from contextlib import nullcontext
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    Code,
    RecoveryError,
    VaultApiError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.copies import Copy
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.fetch import FetchResult
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import Request
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.trials.proven import (
    PROOF,
    RESTORE,
    make_trial,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.api_restore.verified_upload import (
    mark_unchanged,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.common import canary_steps, join_steps
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.common.one_plan import OnePlan
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine import (
    context as context_module,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.settings import Host
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore import data_steps as restore
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore import (
    preflight_steps as prepare,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore import snapshot_choice
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore import verify_steps as verify
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.plan import (
    INITIALIZE,
    REPLACE,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.progress import (
    RestorePlan,
    RestoreRun,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.names import UNKNOWN_TIME
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.state import download
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.base import StoredSnapshot
from unit.vault_api.fake import URL, errors, node

NODE = "https://vault-1.example.com:443"
CHOSEN = {"path": "/a.snap", "sha256": "chosen", "passport": {"key_generation": "a"}, "rejected": []}
RESTORED = SimpleNamespace(cluster_id="restored", seconds={}, sealed=False, leader=URL)


def found(address=None):
    entry = StoredSnapshot("a.snap", UNKNOWN_TIME, 1, False)
    result = FetchResult(Copy(Mock(read_manifest=lambda _name: None), entry), Path("a.snap"), None)
    result.request = Request.named("a.snap")
    result.to_dict = lambda: {**CHOSEN, "name": "a.snap", "taken_at": None, "manifest": {"node": address}}
    return result


def choose(context, monkeypatch, address):
    monkeypatch.setattr(snapshot_choice, "find", lambda *_arguments: found(address))
    monkeypatch.setattr(context, "observe", dict)
    prepare.choose(context)
    return context.journal.get(RestoreRun).origin_urls


@pytest.mark.parametrize(
    ("address", "expected"),
    [
        ("https://old:8200/?key=300 d ago", ["https://old:8200"]),
        ("https://user:300 d ago@old:8200/path", ["https://old:8200"]),
        ("http://[::1]:8200/", ["http://[::1]:8200"]),
        ("https://proxy/vault/", []),
        ("token=300 d ago", []),
        (None, []),
    ],
)
def test_uses_only_the_address_of_the_node_in_a_manifest(start, monkeypatch, address, expected):
    assert choose(start(nodes=["https://proxy/vault"]), monkeypatch, address) == expected


@pytest.mark.parametrize(
    ("address", "listed", "same"),
    [
        (f"{NODE}//", NODE, True),
        ("HTTPS://Vault-1.Example.com:443", NODE, True),
        ("https://vault-1.example.com.:443", NODE, True),
        (NODE[:-4], NODE, True),
        ("https://[2001:DB8:0::1]:8200", "https://[2001:db8::1]:8200", True),
        ("https://vault-1.example.com:8200", NODE, False),
        ("https://proxy/a", "https://proxy/A", False),
        ("https://[broken", NODE, False),
    ],
)
def test_recovery_recognizes_its_nodes(start, monkeypatch, address, listed, same):
    hosts = [Host("one", address.rstrip("/"))]
    context = start(nodes=[listed], hosts=hosts, production=hosts)
    origins = choose(context, monkeypatch, address if same else "")
    expected = ({listed: "one"}, []) if same else ({}, [address])
    assert (context.run.hosts, origins) == expected


def test_a_failed_restore_test_is_in_the_plan(start, monkeypatch):
    failure = make_trial(PROOF, 1, {}, failed=[RESTORE], problem="It stayed sealed.")
    monkeypatch.setattr(prepare, "read_trials", lambda *_arguments: [failure])
    context = start()
    choose(context, monkeypatch, None)
    assert "It stayed sealed." in " ".join(context.journal.get(OnePlan).list_lines())


def test_downloads_are_separate_from_records_and_safety_snapshots(start, tmp_path, monkeypatch):
    monkeypatch.setattr(download, "fetch", fetch := Mock(return_value=found()))
    prepare.choose(start(snapshot="latest", store={"type": "filesystem", "path": str(tmp_path)}))
    assert fetch.call_args.args[2].parent == tmp_path


@pytest.fixture
def replacing(start, vault, monkeypatch):
    """Return the context of a run that replaces a cluster."""
    context = start(target_token="hvs.t")
    context.run.action, context.run.seal_type = "replace", "awskms"
    context.journal.put(RestoreRun(plan=RestorePlan(cluster_id="old", leader=URL)))
    context.state["chosen"] = CHOSEN
    monkeypatch.setattr(restore, "create_marker", Mock())
    upload = Mock(gather_peers=Mock(return_value=0), wait_for_nodes=Mock(return_value=(0, None)))
    upload.restore.return_value = RESTORED
    monkeypatch.setattr(restore, "upload", upload)
    return context


@pytest.mark.parametrize(
    ("journal", "expected"),
    [
        ({}, "new"),
        ({"safety_snapshot": "old", "restore": None}, "new"),
        ({"restore": "begun"}, "new"),
        ({"safety_snapshot": "old", "restore": "begun"}, "old"),
        ({"safety_snapshot": "old", "restore": None, "keeps_safety_snapshot": True}, "old"),
    ],
)
def test_every_run_takes_a_safety_snapshot_and_keeps_the_original(replacing, monkeypatch, journal, expected):
    monkeypatch.setattr(restore, "read_cluster", Mock())
    monkeypatch.setattr(restore, "take_snapshot", lambda *_: Mock(path="new", info=Mock(passport=CHOSEN["passport"])))
    replacing.save(journal)
    restore.take_safety_snapshot(replacing)
    state = replacing.state
    assert (state["safety_snapshot"], state["keeps_safety_snapshot"]) == (expected, expected == "old")
    assert state["steps"][-1]["detail"] == {"safety_snapshot": "new", "has_other_keys": False}


@pytest.mark.parametrize(("safety", "expected"), [(None, False), ("a", True), ("b", False)])
def test_journal_records_whether_the_restore_keeps_the_keys(replacing, safety, expected):
    replacing.journal.get(RestoreRun).safety_key_generation = safety
    restore.restore(replacing)
    assert replacing.state["restore_keeps_keys"] is expected
    assert restore.upload.restore.call_args.kwargs["sha256"] == CHOSEN["sha256"]


def test_an_upload_onto_written_nodes_must_prove_that_it_has_replaced_their_data(replacing, monkeypatch):
    monkeypatch.setattr(verify, "check_marker", Mock(return_value="denied"))
    replacing.save({"written": [URL], "restore": "done"})
    assert verify._check_marker(replacing) == ""
    restore.restore(replacing)
    assert verify._check_marker(replacing) == "denied"


def refusal(code, unchanged=True):
    return mark_unchanged(VaultApiError("refused", 400, ["refused"]).with_code(code), unchanged)


@pytest.mark.parametrize(
    ("seal", "answers", "forces"),
    [
        ("shamir", [RESTORED], [True]),
        ("awskms", [RESTORED], [False]),
        ("gcpckms", [refusal(Code.OTHER_SEAL_KEY), RESTORED], [False, True]),
    ],
)
def test_record_says_whether_the_restore_needed_force(replacing, seal, answers, forces):
    replacing.run.seal_type, restore.upload.restore.side_effect = seal, answers
    restore.restore(replacing)
    assert [call.kwargs["force"] for call in restore.upload.restore.call_args_list] == forces
    assert replacing.state["steps"][-1]["detail"]["forced"] is forces[-1]


@pytest.mark.parametrize(("seal", "forced"), [("shamir", True), ("awskms", None)])
def test_journal_has_the_force_before_the_upload(replacing, seal, forced):
    replacing.run.seal_type, restore.upload.restore.side_effect = seal, KeyboardInterrupt
    with pytest.raises(KeyboardInterrupt):
        restore.restore(replacing)
    assert replacing.state["steps"][-1]["detail"].get("forced") is forced


@pytest.mark.parametrize(
    ("seal", "error", "state"),
    [
        ("static", refusal(Code.OTHER_SEAL_KEY), None),
        ("transit", refusal(Code.OTHER_SEAL_KEY), None),
        ("awskms", refusal(None), None),
        ("awskms", refusal(Code.SERVER_ERROR, unchanged=False), "begun"),
    ],
)
def test_other_failures_are_not_forced_and_only_a_refusal_is_forgotten(replacing, seal, error, state):
    replacing.run.seal_type, restore.upload.restore.side_effect = seal, error
    with pytest.raises(VaultApiError):
        restore.restore(replacing)
    assert [call.kwargs["force"] for call in restore.upload.restore.call_args_list] == [False]
    assert replacing.state["restore"] == state


def test_remaining_marker_makes_the_next_run_restore_again(replacing, monkeypatch):
    monkeypatch.setattr(verify, "check_marker", Mock(side_effect=RecoveryError("not restored")))
    replacing.save({"restore": "done"})
    with pytest.raises(RecoveryError):
        verify.read_canaries(replacing)
    assert replacing.state["restore"] is None


@pytest.mark.parametrize(("problem", "count"), [("", 0), ("denied", 1)])
def test_record_lists_a_restore_without_proof(start, vault, monkeypatch, problem, count):
    node(vault, URL, 200)
    context = start(auth={"token": "hvs.t"})
    context.state["restore"] = "done"
    monkeypatch.setattr(verify, "check_marker", Mock(return_value=problem))
    monkeypatch.setattr(verify, "read_everywhere", Mock(return_value=Mock(stale_nodes=[], checks=[], describe=list)))
    verify.read_again(context)
    monkeypatch.setattr(
        canary_steps, "check_cluster", Mock(return_value={"problems": [], "leases": [], "unchecked": []})
    )
    canary_steps.postcheck(context)
    assert len(context.state["postcheck"]["unchecked"]) == count


@pytest.mark.parametrize("auth", [{"token": "of-the-operator"}, {}])
def test_journal_has_no_token_that_a_server_quotes(start, vault, tmp_path, monkeypatch, auth):
    node(vault, URL, 200)
    token = auth.get("token", "generated-root")
    monkeypatch.setattr(context_module, "generate_root", lambda *_arguments: token)
    vault.on("GET", "sys/internal/ui/mounts/kv/a", errors(f"bad header {token}"), 400)
    vault.on("GET", "kv/a", errors(f"bad header {token}"), 400)
    found = {"problems": [f"bad header {token}"], "leases": [], "unchecked": [f"bad header {token}"]}
    monkeypatch.setattr(canary_steps, "check_cluster", Mock(return_value=found))
    context = start(auth=auth, dynamic_canaries=["kv/a"])
    context.state["secrets"] = []
    vault.on("POST", "auth/token/revoke-self", b"", 204)
    with context.cleanup:
        canary_steps.issue_credentials(context)
        with pytest.raises(RecoveryError):
            canary_steps.postcheck(context)
    assert len(vault.sent("POST", "auth/token/revoke-self")) == (0 if auth else 1)
    journal = (tmp_path / "journal.json").read_text()
    assert (journal.count("bad header"), token in journal) == (3, False)


@pytest.mark.parametrize(
    ("threshold", "action", "token", "refused"),
    [
        (0, INITIALIZE, "", ""),
        (0, REPLACE, "token", ""),
        (1, INITIALIZE, "", "vault_key_shares"),
        (0, REPLACE, "", "vault_recovery_target_key_shares"),
    ],
)
def test_a_placeholder_is_refused_only_if_the_plan_needs_it(start, monkeypatch, threshold, action, token, refused):
    context = start(key_shares=["CHANGEME"], target_key_shares=["CHANGEME"], target_token=token)
    context.state["chosen"] = CHOSEN
    context.run.key_threshold, context.run.action = threshold, action
    monkeypatch.setattr(prepare, "assess", assess := Mock(return_value=[]))
    with pytest.raises(RecoveryError, match=refused) if refused else nullcontext():
        prepare.check_risks(context)
    assert assess.called != bool(refused)


@pytest.mark.parametrize(("leader", "expected"), [("https://b", "https://b"), (None, URL)])
def test_the_restore_goes_to_the_leader_of_the_plan(start, leader, expected):
    context = start(nodes=[URL, "https://b"])
    context.journal.put(RestoreRun(plan=RestorePlan(leader=leader)))
    assert restore._get_leader(context) == expected


@pytest.mark.parametrize(("size", "seconds"), [(50_000, 120), (8 * 10**9, 1120)])
def test_the_nodes_get_more_time_to_receive_a_large_snapshot(start, monkeypatch, size, seconds):
    context, wait_for = start(), Mock(return_value=Mock(nodes=[]))
    context.save({"chosen": {**CHOSEN, "state_size": size}})
    monkeypatch.setattr(join_steps, "wait_for", wait_for)
    monkeypatch.setattr(join_steps, "join_empty_nodes", Mock(return_value=[]))
    join_steps.join_nodes(context, context.nodes)
    assert wait_for.call_args.args[1:3] == ("serving", seconds)
