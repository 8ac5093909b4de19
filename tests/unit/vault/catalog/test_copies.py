# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A cluster, its copies and its successors back up to one directory. Vault is simulated, and the archives synthetic."""

import argparse
import io
import json
from datetime import timedelta
from functools import partial
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.agent.restore_test import RestoreTest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    MixedClustersError,
    ProtectionError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import RiskError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup import restore_note
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.sites.staging import (
    list_staged,
    stage_newest,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.clusters import is_same_line
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.fetch import fetch
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.history import read_history
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.lineage import describe_source
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import Request
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.retrieval import choose_in_stores
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.single_secrets import (
    _refuse_other_cluster,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.observation import _read_history
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.filesystem import FilesystemStore
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.spec import StoreSpec
from lab import archives
from lab.stores import open_store
from unit.vault.backup.test_job import STATE, serve
from unit.vault.backup.world import CLUSTER_ID, World
from unit.vault_api.fake import HEALTH, URL, errors, node

PROD, STAGING = ("prod", "p"), ("staging", "s")
SAME_NAME, SAME_NODES = ("prod", "s"), ("staging", "p")
COPIES = pytest.mark.parametrize("copy", [STAGING, SAME_NAME, SAME_NODES], ids="-".join)
SHORT = {"max_age_days": 1, "min_count": 1}


class Prefix(World):
    @property
    def shared(self):
        return open_store(str(self.directory / "store"))

    def back_up(self, cluster, index, hours=1, retention=None, result="success", term=3, **options):
        name, hosts = cluster
        self.now += timedelta(hours=hours)
        self.vault.clear("GET", "sys/health", URL).on("GET", "sys/health", {**HEALTH, "cluster_name": name}, at=URL)
        servers = {"Servers": [{"ID": "node1", "Address": f"{host}:8201"} for host in hosts.split()]}
        meta = archives.meta_json(len(STATE), Index=index, Term=term, Configuration=servers)
        serve(self.vault, archives.archive(archives.members(STATE, meta)))
        store = {"type": "filesystem", "path": self.shared.label, "retention": retention}
        self.report = self.run(
            destinations=[store], state_directory=str(self.directory / f"{name}-{hosts}"), metrics_file=None, **options
        )
        assert self.report.result == result, self.report
        return self.report.snapshot["name"]

    def choose(self, name="latest", **options):
        dest = self.directory / "download"
        fetch_from = partial(
            fetch, request=Request.parse(name), dest=dest, candidates=3, now=self.now, check=True, **options
        )
        self.chosen = choose_in_stores([self.shared], 3, fetch_from)
        return self.chosen.copy.entry.name

    def names(self):
        return {entry.name for entry in self.shared.list_snapshots()}


@pytest.fixture
def prefix(vault, tmp_path, monkeypatch):
    node(vault, URL, 200)
    vault.on("GET", "sys/storage/raft/autopilot/state", errors(), 404)
    vault.on("POST", "auth/approle/login", {"auth": {"client_token": "hvs.login"}})
    vault.on("POST", "auth/token/revoke-self", status=204)
    # These histories skip weeks. Simulate a store whose clock confirms every time.
    monkeypatch.setattr(FilesystemStore, "clock_offset", 10**9, raising=False)
    return Prefix(vault, tmp_path)


def share(prefix, copy):
    return prefix.back_up(PROD, 100), prefix.back_up(copy, 500), prefix.back_up(PROD, 110)


@COPIES
def test_a_copy_does_not_flag_production_and_is_not_chosen(prefix, copy):
    _first, theirs, own = share(prefix, copy)
    assert any(theirs in one.text for one in prefix.report.remarks)
    theirs = prefix.back_up(copy, 510)
    for seal_type in (None, prefix.report.snapshot["seal_type"]):
        with pytest.raises(MixedClustersError, match=f"{theirs}.*{own}"):
            prefix.choose(seal_type=seal_type)
    assert prefix.choose(own) == own


@COPIES
def test_a_busy_copy_neither_hides_nor_deletes_a_dead_production(prefix, copy):
    first, _theirs, last = share(prefix, copy)
    for index in range(501, 524):
        prefix.back_up(copy, index, hours=4)
    with pytest.raises(MixedClustersError, match=last):
        prefix.choose()
    newest = prefix.back_up(copy, 600, hours=48, retention=SHORT)
    assert prefix.names() == {first, last, newest}
    with pytest.raises(MixedClustersError, match=last):
        prefix.choose()


@COPIES
def test_a_copy_that_has_left_stops_counting(prefix, copy):
    share(prefix, copy)
    assert prefix.back_up(PROD, 120, hours=72) == prefix.choose()
    prefix.back_up(PROD, 130, retention=SHORT)
    assert prefix.back_up(PROD, 140, hours=72, retention=SHORT) == prefix.choose()


@COPIES
def test_a_copy_does_not_make_production_skip_its_backup(prefix, copy):
    prefix.back_up(PROD, 100)
    prefix.back_up(copy, 500, hours=24)
    assert prefix.back_up(PROD, 110, hours=0.1, min_interval=3600) in prefix.names()


@pytest.mark.parametrize("moves", [[SAME_NAME], [SAME_NODES], [SAME_NAME, PROD]], ids=["moved", "renamed", "returned"])
def test_a_successor_continues_the_backups(prefix, moves):
    for index, cluster in enumerate([PROD, *moves], 100):
        assert prefix.back_up(cluster, index) == prefix.choose()
    assert {prefix.back_up(moves[-1], 200, hours=31 * 24, retention=SHORT)} == prefix.names()


@pytest.mark.parametrize("copy", [SAME_NAME, SAME_NODES], ids="-".join)
@pytest.mark.parametrize(("hours", "term", "is_doubted"), [(1, 4, True), (24, 3, True), (24, 4, False)])
def test_a_sudden_change_may_be_a_copy_while_it_is_new_or_shows_a_restore(prefix, copy, hours, term, is_doubted):
    prefix.back_up(PROD, 90)
    last = prefix.back_up(PROD, 100)
    for index in range(500, 525):
        prefix.back_up(copy, index, hours, term=term)
    prefix.choose()
    assert (last in prefix.chosen.possible_copy) == is_doubted


@pytest.mark.parametrize("later", [1, 25])
def test_nodes_that_were_replaced_one_by_one_are_no_copy(prefix, later):
    for index, hosts in enumerate(["a b c", "b c d", "c d e", *["d e f"] * later], 100):
        newest = prefix.back_up(("prod", hosts), index)
    assert (prefix.choose(), prefix.chosen.doubts) == (newest, [])


@pytest.mark.parametrize("copy", [SAME_NAME, SAME_NODES], ids="-".join)
def test_single_secrets_do_not_come_from_a_possible_copy(prefix, copy):
    own, _theirs = prefix.back_up(PROD, 100), prefix.back_up(copy, 500)
    prefix.choose()
    with pytest.raises(RiskError, match=own):
        _refuse_other_cluster(prefix.chosen, {"id": CLUSTER_ID, "name": copy[0]})


def test_a_successor_with_another_name_needs_one_confirmation(prefix):
    prefix.back_up(PROD, 100)
    prefix.back_up(STAGING, 200, hours=100)
    with pytest.raises(MixedClustersError, match="--accept-flagged"):
        prefix.choose()
    prefix.back_up(STAGING, 210, accept_flagged=True)
    assert prefix.back_up(STAGING, 220) == prefix.choose()
    assert not prefix.chosen.possible_copy
    # The confirmation was wrong if the old cluster still runs.
    prefix.back_up(PROD, 110)
    prefix.back_up(STAGING, 230)
    with pytest.raises(MixedClustersError):
        prefix.choose()


def test_protect_refuses_the_prefix_of_the_original_without_its_kit(prefix):
    own, path = prefix.back_up(PROD, 100), prefix.shared.label
    agents = [SimpleNamespace(facts={"directories": {path: read_history(prefix.shared)}})]
    staging = SimpleNamespace(health=SimpleNamespace(cluster_id=HEALTH["cluster_id"], cluster_name="staging"))
    store = StoreSpec({"type": "filesystem", "path": path})
    with pytest.raises(ProtectionError, match=own):
        _read_history(SimpleNamespace(agents=agents, kit={}), staging, store)
    assert _read_history(SimpleNamespace(agents=agents, kit={"vault_rpo": "1h"}), staging, store)["newest"] == own


def test_a_standby_keeps_staging_its_own_cluster(prefix, tmp_path):
    directory = tmp_path / "stage"
    directory.mkdir(mode=0o700)
    prefix.back_up(PROD, 100)
    assert stage_newest([(prefix.shared, True)], str(directory), prefix.now) == ([], [])
    own, theirs = prefix.back_up(PROD, 110), prefix.back_up(STAGING, 500)
    [problem], _warnings = stage_newest([(prefix.shared, True)], str(directory), prefix.now)
    assert theirs in problem
    assert list_staged(str(directory), prefix.now)[0].entry.name == own


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ({"cluster_name": "prod"}, True),
        ({"cluster_name": "prod", "cluster_id": "other"}, False),
        ({"cluster_name": "staging"}, False),
        ({"cluster_name": "dr", "site": "b", "site_generation": 1}, True),
        ({"name": "staging-20261124T020000Z.snap", "passport": None, "age": "x"}, False),
        ({"cluster_name": "prod", "escrow_of": describe_source({"cluster_name": "staging"})}, False),
        ({"cluster_name": "ephemeral", "escrow_of": {"index": 1}}, True),
    ],
    ids=["new nodes", "other ID", "copy", "failover", "encrypted copy", "escrow of a copy", "older escrow"],
)
def test_two_manifests(fields, expected):
    prod = {"cluster_id": "id", "cluster_name": "prod", "site": "a", "passport": {"nodes": ["p"]}}
    other = {"cluster_id": "id", "passport": {"nodes": ["s"]}, **fields}
    assert is_same_line(prod, other) == is_same_line(other, prod) == expected


@pytest.fixture
def recover(prefix, monkeypatch):
    """Return a function that leaves the note of a recovery of the last snapshot, with these further keys."""
    monkeypatch.setattr(restore_note, "NOTE_FILE", str(prefix.directory / "etc/restored.json"))

    def leave_note(more_keys=(), cluster_id=CLUSTER_ID):
        counts = prefix.report.snapshot["key_counts"] | dict(more_keys)
        time = int(prefix.now.timestamp()) + 60
        restore_note.write_note(restore_note.RestoreNote(cluster_id, "earlier.snap", counts, ["prod"], time))

    return leave_note


@pytest.mark.parametrize("cluster", [PROD, STAGING, SAME_NAME, SAME_NODES], ids="-".join)
def test_the_backup_after_a_recovery_from_an_earlier_snapshot_is_the_latest(prefix, recover, cluster):
    last = prefix.back_up(PROD, 900)
    grown = prefix.report.snapshot | {"key_counts": {"logical": 9000}, "seal_type": "gcpckms"}
    prefix.shared.write_manifest(last, grown)
    (prefix.directory / "prod-p/state.json").write_text(json.dumps({"format": 1, "last_good": grown}))
    recover({"sys/expire": 9000})
    assert prefix.back_up(cluster, 100, min_interval=7200) == prefix.choose()
    prefix.back_up(cluster, 90, result="flagged")


@pytest.mark.parametrize("cluster", [PROD, STAGING], ids="-".join)
@pytest.mark.parametrize("index", [100, 950])
def test_a_mass_deletion_after_a_recovery_is_flagged(prefix, recover, cluster, index):
    prefix.back_up(PROD, 900)
    recover({"logical": 9000})
    prefix.back_up(cluster, index, result="flagged")


def test_a_note_that_is_damaged_or_about_another_cluster_excuses_nothing(prefix, recover):
    prefix.back_up(PROD, 900)
    recover(cluster_id="another")
    prefix.back_up(PROD, 100, result="flagged")
    (prefix.directory / "etc/restored.json").write_text(json.dumps({"format": 1, "cluster_id": CLUSTER_ID}))
    prefix.back_up(PROD, 100, result="flagged")


@pytest.mark.parametrize("third", [PROD, ("third", "t")], ids="-".join)
def test_a_second_recovery_from_the_first_cluster_also_replaces_its_successor(prefix, recover, third):
    prefix.back_up(PROD, 100)
    recover()
    prefix.back_up(STAGING, 900)
    recover()
    for index in (110, 120):
        assert prefix.back_up(third, index) == prefix.choose()


def test_the_new_nodes_of_a_takeover_are_not_suspected_to_be_a_copy(prefix, recover):
    prefix.back_up(PROD, 100)
    recover()
    assert prefix.back_up((PROD[0], "new"), 110) == prefix.choose()
    assert not prefix.chosen.doubts


def test_the_agent_reports_the_marks_of_its_escrow_snapshots(prefix, tmp_path):
    name, marks = prefix.back_up(PROD, 100), {"root_key_mark": "root", "recovery_key_mark": "shares"}
    manifest = (tmp_path / "store").rename(tmp_path / "escrow") / f"{name}.json"
    manifest.write_text(json.dumps({**json.loads(manifest.read_text()), "escrow_of": marks}))
    login = {"restored_role_id": "role", "restored_secret_id_credential": "login"}
    (tmp_path / "login").write_text("dummy")
    (tmp_path / "config").write_text(json.dumps({"stores": [str(tmp_path)], "canaries": ["a/b"], "node": login}))
    parser, out = argparse.ArgumentParser(), io.StringIO()
    RestoreTest.add_arguments(parser)
    options = parser.parse_args(["--list-escrows", f"--config={tmp_path}/config"])
    RestoreTest.run(options, {"CREDENTIALS_DIRECTORY": str(tmp_path)}, out)
    assert json.loads(out.getvalue()) == [{"cluster_id": CLUSTER_ID, "escrow_of": marks}]
