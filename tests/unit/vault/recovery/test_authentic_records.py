# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A writer of the store can forge neither the evidence of restores nor an escrow snapshot.

The server and the escrow are simulated.
"""

import json
import shutil
import time
from datetime import datetime, timezone
from pathlib import Path
from unittest import mock

import pyrage
import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.files import write_json
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import SecretsError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.times import format_utc
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.stores import observe_stores
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.restore_schedule import check_schedule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.escrows import (
    Fit,
    find_best,
    get_marks,
    list_escrows,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.history import (
    judge_newest,
    read_history,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.trials.evidence import (
    read_record,
    read_tallies,
    read_trials,
    summarize,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.trials.proven import (
    RESTORE,
    RESTORE_TEST,
    Servers,
    make_trial,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects import single_secrets
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof import restore_test
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.destinations import store_key
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore import (
    newer_state,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.authentication import Keyring
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.keys import Keys
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.passport import get_passport
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.state import without_seal
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.state.escrow_choice import Candidate
from lab.stores import locate_escrow, open_store, spec
from unit.vault.assessment.test_assessment import CLUSTER
from unit.vault.catalog.test_newer_escrow import add_escrow
from unit.vault.catalog.test_roll_forward import KEY, make_context, make_downloads
from unit.vault.recovery.test_authentic_snapshots import KEYRING, OTHER_KEY, estate  # noqa: F401

# ruff: noqa: F811


def open_with(estate, key=KEY):
    return open_store({**estate.options, "log_key": key})


def run_test(estate, key=KEY, result="passed", at=None):
    """Store the result of a nightly test of the newest snapshot, as a host with this key does."""
    at, found = at or time.time(), estate.fetch()
    outcome = {"passed" if result == "passed" else "failed": [RESTORE]}
    trial = make_trial(RESTORE_TEST, at, summarize(found.manifest), **outcome)
    trial["overdue_at"] = int(at) + 3600
    report = {"result": result, "seconds": 1, "problem": None, "snapshot": found.title, "started": format_utc(at)}
    assert list(restore_test._publish([open_with(estate, key)], found, report, trial, is_nightly=True)) == []


def judge(estate):
    """Return whether the newest snapshot is proven, and whether a failure is shown."""
    standing = judge_newest(read_history(open_with(estate)), 0, Servers())
    return bool(standing.proof), bool(standing.failures)


@pytest.mark.parametrize("key", [None, OTHER_KEY])
def test_a_forged_pass_ends_no_failure_and_is_not_taken_over(estate, key):
    estate.add()
    run_test(estate, result="failed")
    run_test(estate, key)
    assert judge(estate) == (False, True)
    assert read_tallies(estate.store) == []
    run_test(estate)
    assert (judge(estate), len(read_record(estate.store))) == ((True, False), 1)


def test_an_edited_record_does_not_count(estate):
    estate.add()
    run_test(estate, result="failed")
    [trial] = estate.store.read_manifest("restore-evidence.snap")["trials"]
    estate.edit("restore-evidence.snap", trials=[{**trial, "passed": [RESTORE], "failed": []}])
    assert judge(estate) == (False, True)


@pytest.mark.parametrize(("key", "is_skipped"), [(KEY, True), (None, False), (OTHER_KEY, False)])
def test_only_authentic_damage_moves_latest(estate, key, is_skipped):
    older, newest = estate.add(), estate.add()
    run_test(estate, key, "damaged")
    assert estate.fetch().title == (older if is_skipped else newest)


def test_an_authentic_result_counts_for_no_other_snapshot(estate):
    older = estate.add()
    run_test(estate, result="damaged")
    newest = estate.add()
    [result] = estate.path.glob("*.restore-test.snap.json")
    moved = {**json.loads(result.read_text()), "sha256": estate.store.read_manifest(newest)["sha256"]}
    write_json(estate.path / result.name.replace(older[:-5], newest[:-5]), moved)
    assert estate.fetch().title == newest


def test_a_new_pass_beside_a_snapshot_from_before_the_key_does_not_count(estate):
    estate.add(None)
    run_test(estate, None)
    (estate.path / "restore-evidence.snap.json").unlink()
    estate.add()
    assert judge(estate) == (False, False)


@pytest.mark.parametrize("earlier_key", [None, OTHER_KEY], ids=["upgrade", "changed key"])
@pytest.mark.parametrize("has_kit", [False, True])
def test_the_tests_from_before_the_key_count_and_are_kept(estate, earlier_key, has_kit):
    estate.add(earlier_key)
    run_test(estate, earlier_key, at=estate.time + 5)
    estate.time += 20
    if has_kit:
        estate.remember_start()
    estate.add()
    assert judge(estate) == (True, False)
    run_test(estate)
    assert len(read_record(estate.store)) == sum(tally["passed"] for tally in read_tallies(estate.store)) == 2


def test_a_test_without_the_key_does_not_fail_the_heartbeat(estate):
    estate.add(None)
    run_test(estate, None, "failed", at=estate.time + 5)
    estate.time += 20
    estate.add()
    run_test(estate, None)
    assert check_schedule([estate.store], {**estate.fetch().manifest, "seal_type": "transit"}, time.time()) == ""


@pytest.mark.parametrize("record", sorted(Path(__file__).parents[3].glob("released/**/restore-evidence.snap.json")))
def test_released_evidence_is_the_same_with_a_key(record, tmp_path):
    path = str(shutil.copytree(record.parent, tmp_path / "released"))
    options = {"path": path, "log_key": KEY, "authenticated_since": "2100-01-01T00:00:00Z"}
    assert read_trials(open_store(options)) == read_trials(open_store(path)) != []
    assert read_tallies(open_store(options)) == read_tallies(open_store(path))


def test_single_secrets_do_not_come_from_a_snapshot_that_may_be_forged(estate, tmp_path):
    estate.remember_start()
    forged = estate.add(None)
    node = restore_test.NodeOptions(work_directory=str(tmp_path / "work"))
    job = single_secrets.Job(None, [open_with(estate)], node, tmp_path, 0, {})
    with pytest.raises(SecretsError, match=forged), job.open_sides(restore_test.NEWEST, pytest.fail):
        pass


def store_escrow(estate, seconds, key=KEY, mark="new"):
    name, folder = add_escrow(estate, seconds, estate.index + seconds), open_store(locate_escrow(estate.options))
    manifest = folder.read_manifest(name)
    manifest["escrow_of"].update(root_key_mark=mark, recovery_key_mark="shares")
    folder.write_manifest(name, Keyring.parse(key).authenticate(manifest))
    return name


def list_stored(estate):
    return list_escrows(open_store(locate_escrow(estate.options)), datetime.now(timezone.utc))


def find_fit(estate):
    today = get_passport({"passport": {"root_key_mark": "new", "recovery_key_mark": "shares"}})
    return find_best(list_stored(estate), "id", today)[1]


@pytest.mark.parametrize("seconds", [-50, 50], ids=["earlier", "later"])
def test_a_forged_escrow_does_not_hide_an_outdated_one(estate, seconds):
    store_escrow(estate, 0, mark="old")
    store_escrow(estate, seconds, None)
    assert find_fit(estate) is Fit.OTHER_ROOT_KEY
    store_escrow(estate, 90)
    assert find_fit(estate) is Fit.CURRENT


def test_an_escrow_without_a_tag_is_current_only_from_before_the_key(estate):
    name = store_escrow(estate, -50, None)
    estate.remember_start()
    assert find_fit(estate) is Fit.CURRENT
    open_store(locate_escrow(estate.options)).delete(name)
    store_escrow(estate, 50, None)
    assert find_fit(estate) is Fit.UNKNOWN


def test_an_agent_notices_edited_marks_in_an_encrypted_store(estate, tmp_path):
    name = store_escrow(estate, 0)
    recipients = [str(pyrage.x25519.Identity.generate().to_public())]
    store = open_store({"path": str(tmp_path / "encrypted"), "age_recipients": recipients})
    with store.writer(name) as writer:
        writer.write(b"data")
    store.write_manifest(name, list_stored(estate)[0].manifest)
    public = store.read_manifest(name)
    edited = {**public, "escrow_of": {**public["escrow_of"], "root_key_mark": "other"}}
    assert (KEYRING.authenticates(public), KEYRING.authenticates(edited)) == (True, False)


def choose_without_seal(estate, *, opens):
    """Return the choice among the snapshots and the escrow snapshots, and the names of its risks."""
    wanted, context = estate.fetch(), mock.Mock(**vars(make_context(estate)))
    keys, downloads = Keys.read_file(wanted.path), make_downloads(estate)
    usable = [without_seal.Usable(Candidate(escrow, keys), lambda _keys: opens) for escrow in list_stored(estate)]
    found = without_seal._take_place(downloads, without_seal._choose(downloads, wanted, usable)[0], wanted)
    context.state = {"chosen": found.to_dict()}
    risks = newer_state._find_forgery(found.to_dict()) + newer_state._find_unauthentic(context)
    return found.title, [risk.name for risk in risks]


def test_a_newer_escrow_replaces_an_authentic_snapshot_only_if_it_is_authentic(estate):
    snapshot = estate.add()
    store_escrow(estate, 50, None)
    assert choose_without_seal(estate, opens=True) == (snapshot, [f"skipped_unauthentic:{snapshot}"])
    authentic = store_escrow(estate, 20)
    assert choose_without_seal(estate, opens=True)[0] == authentic


@pytest.mark.parametrize("key", [KEY, None])
def test_the_data_of_an_escrow_without_a_tag_is_a_risk(estate, key):
    escrow = store_escrow(estate, 5, key)
    estate.time += 20
    estate.add()
    assert choose_without_seal(estate, opens=False) == (escrow, [] if key else [f"unauthentic_snapshot:{escrow}"])


@pytest.mark.parametrize(("seconds", "is_reported"), [(-50, False), (50, True)], ids=["before the key", "after it"])
def test_the_assessment_reports_only_a_new_escrow_without_a_tag(estate, seconds, is_reported):
    estate.remember_start()
    store_escrow(estate, seconds, None)
    estate.add()
    escrow = observe_stores([spec(estate.options)], CLUSTER, time.time())[1].snapshot
    assert (bool(escrow.tampering), get_marks(escrow.manifest)["root_key_mark"] == "") == (is_reported, is_reported)


@pytest.mark.parametrize("key", [KEY, None])
def test_the_takeover_of_pods_checks_that_the_saved_agent_authenticates(estate, key):
    assert store_key.is_authentic({"vault_recovery_store": [estate.options]}, estate.add(key)) is bool(key)
