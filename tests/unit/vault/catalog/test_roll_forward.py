# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The choice of a snapshot continues it with the archived log. The server is simulated."""

import errno
import shutil
from datetime import datetime, timezone
from types import SimpleNamespace
from unittest import mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.files import write_json
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    ContentError,
    RecoveryError,
    StoreError,
    VaultApiError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.base.times import format_exact_time
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import OpenPoint
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog import diff, roll_forward
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import NEWEST, Request
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window import job as lost_window
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window import kinds
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window.changes import Timeline
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof import restore_test
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log import replay
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.archive import open_archive
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.chain import Member
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.journal import Journal
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.builder import (
    RunResult,
    build_record,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.remarks import derive_remarks
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore import (
    data_steps,
    snapshot_choice,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.node_options import NodeOptions
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.manifest import (
    Origin,
    build_manifest,
    manifest_path,
    verify,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.state.download import Downloads, fetch_state
from lab.recovery_settings import make_settings
from lab.stores import open_store
from unit.fake_systemd import answer
from unit.vault.raft_log.simulated_server import Server, delete

KEY = "5c" * 32
SECRETS = [f"logical/a/{number}" for number in range(40)]


class Cluster(Server):
    def __init__(self, path, start=None):
        super().__init__(SECRETS)
        path.mkdir(mode=0o700, exist_ok=True)
        self.path, self.chain, self.time = path, None, start or self.time
        self.options = {"type": "filesystem", "path": str(path), "log_key": KEY}
        self.store = open_store(self.options)

    def back_up(self, *, named=True, flagged=None):
        self.time = int(self.time) + 60
        taken_at = datetime.fromtimestamp(self.time, timezone.utc)
        file, sha256 = self.save(self.path / f"prod-{taken_at:%Y%m%dT%H%M%SZ}.snap", self.index)
        origin = Origin("prod", "id", dependencies={"audit_devices": []})
        write_json(manifest_path(file), build_manifest(file.name, verify(file), origin, taken_at, flagged))
        member = Member(file.name, sha256, self.index, self.time)
        if named and self.chain:
            self.chain.name_snapshot(member)
        elif named:
            self.chain = open_archive(self.store).begin(member, 3, 10)
        return file.name

    def ship(self, *operations):
        self.time += 60
        for operation in operations or [self.put(f"logical/b/{self.index}")]:
            self.apply(operation)
        self.time = int(self.time) + 1
        self.chain.append(self.entries[self.chain.index - 100 :], self.time)
        return format_exact_time(self.time)

    def fetch(self, name="latest", *, others=(), file="", check=False):
        (dest := self.path.with_name("out")).mkdir(exist_ok=True)
        return fetch_state([*others, self.store], Request.parse(name), dest / file, 3, check)

    def get_segment(self, index):
        [path] = self.path.glob(f"log/*/*/*-entries-{index - 1}.*-{index}.*")
        return path

    def has(self, found, index):
        return verify(found.path).state_sha256 == self.sha256(index)


@pytest.fixture
def cluster(tmp_path):
    cluster = Cluster(tmp_path / "store")
    cluster.first = cluster.back_up()
    cluster.times = [cluster.ship() for _ in range(3)]
    return cluster


def make_context(cluster, **options):
    directory = cluster.path.with_name("recovery")
    settings = make_settings(**{"directory": str(directory), "snapshot": "latest", "store": cluster.options, **options})
    run = SimpleNamespace(check_mode=False)
    return SimpleNamespace(settings=settings, directory=directory, state={}, run=run, note=lambda _text: None)


def make_downloads(cluster, **options):
    (directory := cluster.path.with_name("downloads")).mkdir(exist_ok=True)
    return Downloads([open_store(cluster.options)], directory, **options)


def test_only_latest_and_a_time_use_the_log(cluster):
    second = cluster.back_up()
    cluster.ship()
    for name, index in {"latest": 104, cluster.times[1]: 102, second: 103, "previous": 100}.items():
        found = cluster.fetch(name)
        assert (cluster.has(found, index), found.doubts) == (True, []), name
    assert "before the requested time" in cluster.fetch(format_exact_time(cluster.time + 5)).doubts[0]


@pytest.mark.parametrize("file", ["", "x.snap"])
def test_check_mode_predicts_the_file_and_a_second_fetch_changes_nothing(cluster, file):
    predicted = cluster.fetch(file=file, check=True)
    assert not list(predicted.path.parent.iterdir())
    found = cluster.fetch(file=file)
    assert (predicted.path, predicted.info, predicted.changed, found.changed) == (found.path, found.info, True, True)
    assert [cluster.fetch(file=file, check=check).changed for check in (True, False)] == [False, False]
    assert (cluster.has(found, 103), len(list(found.path.parent.iterdir()))) == (True, 2 if file else 4)


def test_an_idle_cluster_loses_no_time_and_keeps_its_sealed_snapshot(cluster):
    name = cluster.back_up()
    cluster.chain.append([], cluster.time + 300)
    found = cluster.fetch()
    assert (found.path.name, found.moment.timestamp()) == (name, cluster.time + 300)


def test_only_latest_stops_before_a_mass_deletion(cluster):
    cluster.ship(*map(delete, SECRETS))
    cluster.back_up(flagged="it has fewer keys")
    end = cluster.ship().replace(".000", "")
    found = cluster.fetch()
    assert (cluster.has(found, 103), "mass deletion" in found.log_notes[0], end in found.log_notes[0]) == (True,) * 3
    assert cluster.has(cluster.fetch(end), cluster.index)


@pytest.mark.parametrize(
    ("limit", "share", "stops"), [(100, 1, False), (10, 0.4, True), (None, 0.4, False), ("9", 1, True)]
)
def test_latest_takes_the_limit_of_a_mass_deletion_from_the_backup(cluster, limit, share, stops):
    name = cluster.back_up()
    cluster.store.write_manifest(name, {**cluster.store.read_manifest(name), "max_key_loss_percent": limit})
    cluster.ship(*map(delete, list(SECRETS)[: int(len(SECRETS) * share)]))
    assert any("mass deletion" in note for note in cluster.fetch().log_notes) == stops


@pytest.mark.parametrize("file", ["", "x.snap"])
@pytest.mark.parametrize("flaw", ["unnamed", "damaged"])
def test_an_older_base_replaces_the_newest_snapshot(cluster, flaw, file):
    name = cluster.back_up(named=flaw != "unnamed")
    if flaw == "damaged":
        (cluster.path / name).write_bytes(b"damaged")
    cluster.ship()
    found = cluster.fetch(file=file)
    assert (cluster.has(found, 104), found.copy.entry.name) == (True, cluster.first)


@pytest.mark.parametrize("harm", [lambda path: path.unlink(), lambda path: path.write_bytes(b"forged")])
def test_a_flaw_ends_the_replay_unless_another_store_reaches_further(cluster, tmp_path, harm):
    intact = open_store({**cluster.options, "path": str(shutil.copytree(cluster.path, tmp_path / "copy"))})
    harm(cluster.get_segment(102))
    found = cluster.fetch()
    assert (cluster.has(found, 101), format_exact_time(found.moment)) == (True, cluster.times[0])
    assert "later writes are lost" in found.log_notes[0]
    assert cluster.has(cluster.fetch(others=[cluster.store, intact]), 103)


def test_an_untrusted_log_is_not_replayed(cluster):
    cluster.chain.end_trust("it differs", cluster.time)
    found = cluster.fetch()
    assert (cluster.has(found, 100), "it differs" in found.log_notes[0]) == (True, True)


@pytest.mark.parametrize("step", [(roll_forward, "list_offers"), (replay, "replay"), (roll_forward, "write_json")])
@pytest.mark.parametrize("error", [OSError(errno.ENOSPC, "cause"), StoreError("cause"), KeyError("cause")], ids=repr)
def test_no_failure_loses_the_snapshot_or_fills_the_disk(cluster, step, error):
    with mock.patch.object(*step, side_effect=error):
        found = cluster.fetch()
    assert (cluster.has(found, 100), found.replay, "cause" in found.log_notes[0]) == (True, None, True)
    assert len(list(found.path.parent.iterdir())) == 2


@pytest.mark.parametrize("flagged", [None, "its Raft index is lower"])
def test_a_newer_history_wins_and_a_time_still_finds_the_abandoned_one(cluster, flagged):
    cluster.back_up()
    abandoned = cluster.ship()
    recovered = Cluster(cluster.path, cluster.time)
    recovered.apply(*map(delete, SECRETS))
    recovered.back_up(flagged=flagged)
    recovered.ship()
    assert recovered.has(cluster.fetch(), 102)
    assert cluster.has(cluster.fetch(abandoned), 104)


def test_an_abandoned_log_does_not_replace_a_newer_snapshot_without_a_chain(cluster):
    recovered = Cluster(cluster.path, cluster.time)
    recovered.apply(recovered.put("logical/new"))
    recovered.back_up(named=False)
    assert recovered.has(cluster.fetch(), 101)


def test_the_result_describes_a_rekey_and_a_new_audit_device(cluster):
    cluster.ship(cluster.put("core/recovery-key"), cluster.put("core/audit"))
    before, after = cluster.fetch(cluster.times[2]), cluster.fetch()
    assert (before.rekey, before.manifest["dependencies"]) == (None, {"audit_devices": []})
    assert "has a rekey" in after.rekey
    assert after.manifest["passport"] == after.info.passport != before.info.passport
    assert "replayed log" in after.manifest["dependencies"]["unreadable"]["audit_devices"]


def test_a_store_without_an_archive_costs_one_listing(cluster):
    shutil.rmtree(cluster.path / "log")
    cluster.store.log_key = None
    with mock.patch.object(cluster.store, "list_folder", wraps=cluster.store.list_folder) as listing:
        assert (cluster.fetch().doubts, listing.call_count) == ([], 1)


def test_diff_compares_two_moments(cluster, tmp_path):
    sources = [([cluster.store], Request.parse(cluster.times[0])), ([cluster.store], NEWEST)]
    assert diff.compare(sources, tmp_path)["counts"]["added"] == 2


def test_a_copied_directory_needs_the_key_or_consent(cluster):
    def find(**options):
        return snapshot_choice.find_snapshot(make_context(cluster, **{"snapshot": str(cluster.path), **options}))

    keyless = find(store={})
    assert cluster.has(keyless, 100)
    assert all(text in keyless.log_notes[0] for text in (cluster.times[2], roll_forward.ACCEPT_VARIABLE))
    assert cluster.has(find(store={}, accept_unauthenticated_log=True), 103)
    assert cluster.has(find(store={"log_key": "00" * 32}, accept_unauthenticated_log=True), 100)
    replayed = find()
    assert cluster.has(replayed, 103)
    with pytest.raises(RecoveryError, match=roll_forward.ACCEPT_VARIABLE):
        find(snapshot=str(replayed.path))


@pytest.mark.parametrize("lost", ["store/log", "recovery/downloads"])
def test_a_resumed_run_keeps_its_choice_until_the_nodes_are_empty(cluster, tmp_path, lost):
    context = make_context(cluster)
    first = context.state["snapshot"] = snapshot_choice.describe_found(context, snapshot_choice.find_snapshot(context))
    cluster.ship()
    cluster.back_up()
    shutil.rmtree(tmp_path / lost)
    with mock.patch.object(snapshot_choice, "starts_over", side_effect=[False, True]):
        assert snapshot_choice.find_snapshot(context).replay == first["replay"]
        assert cluster.has(snapshot_choice.find_snapshot(context), 104)


def test_the_loss_and_the_lost_window_begin_where_the_replay_ends(cluster, tmp_path):
    now = datetime.fromtimestamp(cluster.time + 7, timezone.utc)
    journal = Journal.new(tmp_path, [], now)
    journal.data["snapshot"] = cluster.fetch().to_dict()
    record = build_record(journal, RunResult("recovered", 900, 10), now)
    window = lost_window._build_window({"start": None, "end": None, "overlap": 0}, record)
    assert (record["rpo_seconds"], record["rpo_met"], window.start) == (7, True, cluster.time)
    # A later backup has nothing to do with the restored state.
    scan = mock.MagicMock(window=window._replace(overlap=300))
    backup = mock.Mock(requested_at=cluster.time + 4, event=mock.Mock(time=cluster.time + 5), witnesses=1)
    scan.spool.list_changes = lambda wanted, *_rest: [backup] * (wanted == [kinds.SNAPSHOT])
    assert (Timeline(scan).before, Timeline(scan).after) == (cluster.time - 2, cluster.time + 2)


@pytest.mark.parametrize(("notes", "is_met"), [([], None), (["A segment is missing."], False)])
def test_the_outage_before_a_recovery_is_no_proof_of_a_missed_objective(cluster, tmp_path, notes, is_met):
    now = datetime.fromtimestamp(cluster.time + 600, timezone.utc)
    journal = Journal.new(tmp_path, [], now)
    journal.data["snapshot"] = {**cluster.fetch().to_dict(), "log_notes": notes}
    record = build_record(journal, RunResult("recovered", 900, 10), now)
    assert (record["rpo_seconds"], record["rpo_met"]) == (600, is_met)


def test_a_transaction_with_an_unknown_outcome_is_an_open_point(cluster, tmp_path):
    def list_open_points():
        now = datetime.fromtimestamp(cluster.time + 600, timezone.utc)
        journal = Journal.new(tmp_path, [], now)
        journal.data["snapshot"] = cluster.fetch().to_dict()
        record = build_record(journal, RunResult("recovered", 900, 10), now)
        assert record["rpo_met"] is None
        return [type(one) for one in derive_remarks(record) if "transaction" in one.text]

    transaction = cluster.begin(cluster.put("a"), cluster.put("b"))
    cluster.ship()
    cluster.back_up()
    cluster.apply(*transaction)
    cluster.ship(delete("c"))
    assert list_open_points() == []
    cluster.ship(delete("b"))
    assert list_open_points() == [OpenPoint]


def test_a_time_in_the_future_is_named_as_such(cluster):
    assert "time zone" in cluster.fetch("2999-01-01T00:00:00Z").doubts[0]


def test_a_bad_replay_fails_the_restore_test_but_not_its_snapshot(cluster, tmp_path):
    node = NodeOptions(work_directory=str(tmp_path / "work"))
    settings = restore_test.Settings([cluster.store], node, ["canary"], 50, tmp_path / "state", None)
    restore = mock.Mock(side_effect=[ContentError("damaged"), restore_test._Outcome({}, "", "", "api")])
    with mock.patch.multiple(restore_test, _restore=restore, run_program=answer(127, "")):
        report = restore_test.run(settings, {})
    assert [call.args[1].info.index for call in restore.call_args_list] == [103, 100]
    assert (report["result"], cluster.fetch().restore_test["result"]) == ("failed", "passed")


@pytest.mark.parametrize("seal_type", ["static", "awskms"])
def test_nothing_is_forced_if_the_seal_refuses_the_base(cluster, seal_type):
    found = cluster.fetch()
    context = mock.Mock(state={"chosen": found.to_dict()}, run=mock.Mock(is_shamir=False, seal_type=seal_type))
    context.load_seconds = 0
    check, upload = mock.Mock(side_effect=VaultApiError("refused", 500, ["hash check failed"])), mock.Mock()
    with mock.patch.multiple(data_steps, check_seal=check, upload=upload), pytest.raises(VaultApiError):
        data_steps._upload(context, mock.Mock(), [], None)
    assert (check.call_args.args[1:3], upload.restore.called) == ((found.base.path, found.base.info.sha256), False)


@pytest.mark.parametrize("archives_log", [True, False])
def test_only_a_backup_that_archives_its_log_can_lack_one(tmp_path, archives_log):
    cluster = Cluster(tmp_path / "store")
    name = cluster.back_up(named=False)
    cluster.store.write_manifest(name, {**cluster.store.read_manifest(name), "archives_log": archives_log})

    assert any("No archived log" in note for note in cluster.fetch().log_notes) == archives_log
