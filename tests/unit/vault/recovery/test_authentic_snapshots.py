# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A writer of the store can neither forge the state of a recovery, nor make an old one look new.

The server is simulated.
"""

import json
import re
import shutil
from dataclasses import replace
from datetime import datetime, timezone
from functools import partial
from pathlib import Path
from unittest import mock

import pyrage
import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.files import write_json
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ConfigError, StoreError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.times import format_utc
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import RiskError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.pruning import select_expired
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.retention import Retention
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.sites import staging
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.copies import MAX_UNAUTHENTIC
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.fetch import preview
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.history import read_history
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.lineage import Line, identify
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.listing import summarize_stores
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.retrieval import choose_in_stores
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof import restore_test
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine import loop
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.builder import (
    RunResult,
    build_record,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore import (
    preflight_steps,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.decide import RESTORE
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.planning import plan_summary
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.authentication import Keyring
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.manifest import read_manifest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.state import without_seal
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.options import locate_snapshot
from lab import archives
from lab.recovery_settings import make_terminal, read_recovery
from lab.stores import open_store, spec
from unit.vault.catalog.test_roll_forward import KEY, Cluster, make_downloads

KEYRING = Keyring((KEY,))
OTHER_KEY = "77" * 32


class Estate(Cluster):
    def add(self, key=KEY, **options):
        """Store a snapshot with one more write. Without a key, it looks like one of an earlier release."""
        self.apply(self.put(f"logical/b/{self.index}"))
        name = self.back_up(**{"named": False, **options})
        self.store.write_manifest(name, Keyring.parse(key).authenticate(self.store.read_manifest(name)))
        return name

    def edit(self, snapshot, **fields):
        write_json(self.path / f"{snapshot}.json", {**self.store.read_manifest(snapshot), **fields})

    def redate(self, name):
        """Copy a snapshot and its manifest to a name with a newer time."""
        self.time += 60
        copy = f"prod-{datetime.fromtimestamp(self.time, timezone.utc):%Y%m%dT%H%M%SZ}.snap"
        for suffix in ("", ".json"):
            shutil.copy(self.path / f"{name}{suffix}", self.path / f"{copy}{suffix}")
        return copy

    def run_script(self, name):
        """Store a newer snapshot without a manifest. Only its tar header has its time."""
        self.time += 60
        parts = (replace(part, mtime=int(self.time)) for part in archives.members())
        (self.path / name).write_bytes(archives.archive(parts))
        return name

    def remember_start(self):
        """Give the store the option of a kit that protect_vault writes now."""
        self.options["authenticated_since"] = format_utc(self.time + 1)


@pytest.fixture
def estate(tmp_path):
    return Estate(tmp_path / "store", start=datetime.now(timezone.utc).timestamp() - 86400)


@pytest.fixture
def choose(start, estate):
    """Run the first step of an unattended recovery, and return its context."""

    def run(**options):
        context = start(**{"snapshot": "latest", "store": estate.options, "auth": {"token": "t0ken"}, **options})
        context.terminal = make_terminal(print, ask=lambda _question: None)
        loop.advance(RESTORE, context, 1)
        assert context.outcome == {}
        return context

    return run


def judge(context):
    """Return the chosen snapshot, its voucher, and the risks that the refusal tells the operator to accept."""
    chosen, risks = context.state["chosen"], []
    try:
        preflight_steps.judge_risks(context, [])
    except RiskError as error:
        risks = re.search(r"custodes_accept_risks=(\S+)", str(error))[1].split(",")
    return chosen["name"], chosen["vouched_by"], risks


def _redate_with_manifest(estate, old, **fields):
    name = estate.redate(old)
    estate.edit(name, name=name, taken_at=format_utc(estate.time), **fields)
    return name


def _borrow_tags(estate, old):
    name = estate.add(None)
    estate.edit(name, authentication=estate.store.read_manifest(old)["authentication"])
    return name


def _drop_manifest(estate, _old):
    name = estate.add(None)
    (estate.path / f"{name}.json").unlink()
    return estate.run_script(name)


def _drop_flag(estate, _old):
    name = estate.add(flagged="it has fewer keys")
    estate.edit(name, flagged=None)
    return name


def _edit_metadata(estate, _old):
    name = estate.add()
    estate.edit(name, vault_version="1.0.0")
    return name


FORGERIES = {
    "like an earlier release": lambda estate, _old: estate.add(None),
    "another key": lambda estate, _old: estate.add(OTHER_KEY),
    "flagged, to be offered": lambda estate, _old: estate.add(None, flagged="it has fewer keys"),
    "renamed": Estate.redate,
    "renamed with its manifest": _redate_with_manifest,
    "renamed and stripped": lambda estate, old: _redate_with_manifest(estate, old, authentication=None),
    "invalid tags": lambda estate, old: _redate_with_manifest(estate, old, authentication={"format": 1, "tag": "é"}),
    "after a claimed recovery": lambda estate, old: _redate_with_manifest(
        estate, old, restored_at=int(estate.time) + 30
    ),
    "of another cluster": lambda estate, old: _redate_with_manifest(estate, old, cluster_id="other"),
    "borrowed tags": _borrow_tags,
    "no manifest": _drop_manifest,
    "no flag": _drop_flag,
    "other metadata": _edit_metadata,
}


@pytest.mark.parametrize("forge", FORGERIES.values(), ids=FORGERIES)
def test_every_job_takes_the_newest_authentic_snapshot_and_a_newer_one_is_a_risk(estate, choose, forge):
    old, newest = estate.add(), estate.add()
    forged = forge(estate, old)
    risk = f"skipped_unauthentic:{newest}"
    assert judge(choose()) == (newest, "key", [risk])
    assert judge(choose(accept_risks=[risk])) == (newest, "key", [])
    assert judge(choose(snapshot=forged)) == (forged, "operator", [])
    assert summarize_stores([estate.store], 10, datetime.now(timezone.utc))["latest"]["name"] == newest
    assert read_history(estate.store)["newest"] == newest
    assert restore_test._find_newest([estate.store]) == newest


def test_a_directory_a_time_and_previous_get_no_forged_snapshot(estate, choose):
    first, forged = estate.add(), estate.add(None)
    time = format_utc(estate.time + 30)
    assert judge(choose(snapshot=str(estate.path))) == (first, "key", [f"skipped_unauthentic:{first}"])
    last = estate.add()
    for request in (time, "previous"):
        assert judge(choose(snapshot=request)) == (first, "key", [f"skipped_unauthentic:{first}"])
    listed = summarize_stores([estate.store], 10, datetime.now(timezone.utc))["snapshots"]
    assert [(one["name"], one["authentic"]) for one in listed] == [(last, True), (first, True), (forged, False)]


def read_variables(vault_store, **options):
    """Return the settings about stores as the playbook reads them."""
    settings = read_recovery(vault_store=vault_store, **options)
    return {name: getattr(settings, name) for name in ("snapshot", "store", "key_stores")}


@pytest.mark.parametrize(("option", "form"), [("snapshot", "{}/"), ("snapshot", "file://{}"), ("store", "{}")])
def test_the_key_of_vault_store_authenticates_a_place_that_another_variable_names(estate, choose, option, form):
    authentic, forged = estate.add(), estate.add(OTHER_KEY)
    options = {option: form.format(estate.path)}
    assert judge(choose(**read_variables(estate.options, **options))) == (
        authentic,
        "key",
        [f"skipped_unauthentic:{authentic}"],
    )
    estate.remember_start()
    estate.store.delete(authentic)
    assert judge(choose(**read_variables(estate.options, **options)))[2] == [f"unauthentic_snapshot:{forged}"]


def test_the_url_of_a_store_gets_the_key_of_vault_store():
    store = read_variables({"url": "s3://bucket/prod", "log_key": KEY}, snapshot="s3://bucket/copy")["store"]
    assert (store["prefix"], store["log_key"]) == ("copy", KEY)


def test_a_store_without_a_key_lets_no_forged_snapshot_in(estate, choose, tmp_path):
    authentic = estate.add()
    other = Estate(tmp_path / "other", start=estate.time - 60)
    other.apply(other.put("logical/forged"))
    assert other.add(None) == authentic
    other.add(None)
    stores = {"store": {"type": "filesystem", "path": str(other.path)}, "other_stores": [estate.options]}
    for request, risks in (("latest", [f"skipped_unauthentic:{authentic}"]), (authentic, [])):
        context = choose(snapshot=request, **stores)
        assert (judge(context), context.state["chosen"]["store"]) == ((authentic, "key", risks), str(estate.path))


def test_the_kit_notices_that_no_authentic_snapshot_is_left(estate, choose):
    backdated = estate.add(None)
    estate.remember_start()
    estate.store.delete(estate.add())
    risk = f"unauthentic_snapshot:{backdated}"
    for options in ({}, {"takeover": False}, {"snapshot": format_utc(estate.time)}):
        assert judge(choose(**options)) == (backdated, "store", [risk])
    assert judge(choose(accept_risks=[risk]))[2] == []


def test_a_flood_does_not_hide_the_authentic_snapshot_from_the_kit(estate, choose):
    estate.remember_start()
    authentic = estate.add()
    for _number in range(MAX_UNAUTHENTIC + 30):
        _redate_with_manifest(estate, authentic, cluster_id="other")
    assert judge(choose()) == (authentic, "key", [f"skipped_unauthentic:{authentic}"])


def test_the_date_of_a_forged_snapshot_does_not_hide_a_deleted_authentic_one(estate, tmp_path):
    """A second directory simulates the earlier versions of a bucket."""
    authentic = estate.add()
    versions = open_store(str(shutil.copytree(estate.path, tmp_path / "versions")))
    estate.store.delete(authentic)
    estate.add(None)
    taken_at = versions.list_snapshots()[0].taken_at
    estate.store.open_earlier = lambda since, start: [versions] if since <= taken_at and start <= authentic else []
    found = choose_in_stores(
        [estate.store], 3, partial(preview, candidates=3, now=datetime.now(timezone.utc), max_bytes=0)
    )
    assert (found.title, found.to_dict()["vouched_by"], bool(found.tampering)) == (authentic, "key", True)


def test_a_recovery_without_the_seal_key_falls_back_to_no_forged_snapshot(estate, monkeypatch):
    """The escrow snapshot is simulated. It opens every snapshot but the newest."""
    authentic = estate.add()
    estate.add(None)
    estate.add()
    monkeypatch.setattr(without_seal, "find_newest_opened", lambda _escrow, copies, _opens: copies[0])
    wanted, usable = estate.fetch(), mock.Mock(opens=lambda _keys: False)
    usable.candidate.escrow.manifest = wanted.manifest
    usable.candidate.escrow.state.is_newer_than.return_value = False
    usable.candidate.taken_at = wanted.moment
    found, _used = without_seal._choose(make_downloads(estate), wanted, [usable])
    assert found.title == authentic


@pytest.mark.parametrize("earlier_key", [None, OTHER_KEY], ids=["upgrade", "changed key"])
def test_earlier_snapshots_meet_no_risk(estate, choose, earlier_key):
    estate.add(earlier_key)
    earlier, time = estate.add(earlier_key), format_utc(estate.time + 10)
    assert judge(choose()) == (earlier, "store", [])
    estate.time += 20
    estate.remember_start()
    authentic = estate.add()
    assert judge(choose()) == (authentic, "key", [])
    for request in ("previous", time):
        assert judge(choose(snapshot=request)) == (earlier, "store", [])


def test_the_files_of_a_script_and_a_run_without_a_key_meet_no_risk(estate, choose):
    own = estate.run_script("backup-1.snap")
    assert judge(choose()) == (own, "store", [])
    authentic = estate.add()
    estate.run_script("backup-2.snap")
    context = choose()
    assert judge(context) == (authentic, "key", [])
    assert [one["reason"] for one in context.state["chosen"]["passed_over"]] == ["no_manifest"]
    assert judge(choose(store={"type": "filesystem", "path": str(estate.path)})) == (authentic, "store", [])


@pytest.mark.parametrize("commit", ["32a75d5d", "a6cb43ae", "7d3df535", "fec4a4d"])
def test_a_released_store_has_the_same_latest_snapshot_with_a_key(commit, tmp_path):
    path = shutil.copytree(Path(__file__).parents[3] / "released" / commit / "snapshot_store", tmp_path / "released")
    with_key, without = (read_history(open_store({"path": str(path), "log_key": key})) for key in (KEY, None))
    assert with_key["newest"] == without["newest"] != ""


def test_the_plan_and_the_record_name_the_voucher_and_not_the_key(estate, choose):
    earlier, _authentic = estate.add(None), estate.add()
    lines = set()
    for request, voucher in (("latest", "key"), ("previous", "store"), (earlier, "operator")):
        context = choose(snapshot=request)
        lines.update(fact for fact in plan_summary.iter_data(context) if fact.label == "Trust")
        context.state["snapshot"] = context.state["chosen"]
        record = build_record(context.journal, RunResult("recovered", 900, 1e12), datetime.now(timezone.utc))
        assert record["snapshot"]["vouched_by"] == voucher
        assert KEY not in json.dumps([record, context.journal.data]) + repr(estate.fetch())
    assert len(lines) == 3


def test_a_replay_is_authentic_only_with_the_key(estate, choose):
    estate.add(named=True)
    estate.ship()
    replayed = estate.fetch()
    assert (replayed.replay["index"], replayed.to_dict()["vouched_by"]) == (estate.index, "key")
    assert judge(choose(snapshot=str(replayed.path)))[1:] == ("key", [])
    context = choose(store={"type": "filesystem", "path": str(estate.path)}, accept_unauthenticated_log=True)
    assert judge(context)[1] == "store"
    assert "authentication" not in read_manifest(Path(context.state["chosen"]["path"]))


@pytest.mark.parametrize("is_encrypted", [False, True])
def test_an_encrypted_and_a_staged_copy_stay_authentic(estate, choose, tmp_path, is_encrypted):
    identity = pyrage.x25519.Identity.generate()
    writes = {"age_recipients": [str(identity.to_public())]} if is_encrypted else {}
    reads = {"age_identity": str(identity)} if is_encrypted else {}
    options = {**estate.options, "path": str(tmp_path / "copies")}
    store, names = open_store(options | writes), [estate.add(), estate.add(None)]
    for name in names:
        with store.writer(name) as writer:
            writer.write((estate.path / name).read_bytes())
        store.write_manifest(name, estate.store.read_manifest(name))
    assert judge(choose(store=options | reads)) == (names[0], "key", [f"skipped_unauthentic:{names[0]}"])
    (stage := tmp_path / "stage").mkdir(mode=0o700)
    staging.stage_newest(staging.open_sources([spec(options | writes)]), str(stage), datetime.now(timezone.utc))
    assert judge(choose(store=options | reads | {"path": str(stage)})) == (names[0], "key", [])


def _select_expired(estate, **rule):
    """Return what a CronJob deletes, which knows only its newest snapshot."""
    entries = estate.store.list_snapshots()
    line = Line(identify(estate.store.read_manifest(entries[0].name)))
    retention, now = Retention(max_age_days=0, **rule), datetime.now(timezone.utc)
    expired = select_expired(estate.store, entries, now, retention, line, {entries[0].name}, pytest.fail)
    return [entry.name for entry in expired]


def test_forged_snapshots_do_not_make_the_retention_delete_authentic_ones(estate):
    authentic = [estate.add(), estate.add()]
    for key in (None, None, KEY):
        estate.add(key)
    assert set(_select_expired(estate, min_count=3)).isdisjoint(authentic)


def test_the_retention_counts_and_deletes_the_snapshots_of_both_releases(estate):
    names = [estate.add(None), estate.add(None), estate.add(), estate.add()]
    assert (_select_expired(estate, min_count=3), _select_expired(estate, min_count=1)) == (names[:1], names[:3])


def test_another_place_gets_the_key_but_not_the_time():
    known = {"type": "s3", "bucket": "b", "prefix": "prod", "log_key": KEY, "authenticated_since": format_utc(1e9)}
    for url, has_time in (("s3://b/prod", True), ("s3://b/script", False), ("file:///var/copy", False)):
        store, _name = locate_snapshot(url, "x", [known])
        assert (store["log_key"], "authenticated_since" in store) == (KEY, has_time)


def test_invalid_options_are_refused(estate):
    with pytest.raises(StoreError, match="authenticated_since"):
        open_store({**estate.options, "authenticated_since": "yesterday"})
    with pytest.raises(ConfigError, match="log_key"):
        Keyring.parse("short")
