# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A backup notices a flaw of the escrow snapshot, and gives it to each bucket. Directories simulate the buckets."""

import os
from datetime import timedelta
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import S3RefusedError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup import holdings
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.settings import Destination
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.take import Upload
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.upkeep import Upkeep
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.escrows import MARKS
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.archive import verify_file
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.authentication import Keyring
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.manifest import Origin, build_manifest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.filesystem import FilesystemStore
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.spec import StoreSpec
from lab import archives
from lab.stores import open_store
from unit.vault.backup.world import CLUSTER_ID, LINE, NOW

PASSPORT = dict.fromkeys(MARKS, "mark")


class Site:
    """`last` is the manifest of the last backup."""

    def __init__(self, directory):
        self.directory, self.destinations, self.last = directory, [], None
        self.add_store("one")
        self.file = self.add_escrow("one", days=9)

    def add_store(self, name, **options):
        (self.directory / name / "escrow").mkdir(parents=True)
        paths = (self.directory / name, self.directory / name / "escrow")
        store, folder = (open_store({"path": str(path), "log_key": "ab" * 32}) for path in paths)
        self.destinations.append(Destination(store, escrow_store=folder, options=StoreSpec({"type": "s3", **options})))

    def add_escrow(self, name, days, *, is_authentic=True):
        taken_at = NOW - timedelta(days=days)
        file = self.directory / name / "escrow" / f"prod-{taken_at:%Y%m%dT%H%M%SZ}.snap"
        file.write_bytes(archives.dated(taken_at.timestamp(), 100 - days))
        manifest = build_manifest(file.name, verify_file(file), Origin(cluster_id=CLUSTER_ID), taken_at)
        manifest["escrow_of"] = PASSPORT
        folder = open_store({"path": str(file.parent), "log_key": "ab" * 32})
        folder.write_manifest(file.name, Keyring.of([folder]).authenticate(manifest) if is_authentic else manifest)
        return file

    def back_up(self):
        """Return whether the escrow snapshot is outdated, and the notes."""
        uploads = list(map(Upload, self.destinations))
        upkeep = Upkeep(SimpleNamespace(destinations=self.destinations, accept_flagged=False), uploads, NOW, [])
        upkeep.observe(LINE, self.last)
        self.last = {"cluster_id": CLUSTER_ID, "passport": PASSPORT, "stores": upkeep.describe()}
        for upload in uploads:
            upkeep.repair(upload, SimpleNamespace(is_first_of_day=lambda _label: False, own_snapshots={}))
        return upkeep.check_escrow(self.last, None), " ".join(note.text for note in upkeep.remarks)

    def list_escrows(self, name):
        return sorted(file.name for file in (self.directory / name / "escrow").glob("*.snap"))


@pytest.fixture
def site(tmp_path, monkeypatch):
    monkeypatch.setattr(holdings, "_open_escrow_folder", lambda destination: destination.escrow_store)
    return Site(tmp_path)


@pytest.mark.parametrize(("extra", "words"), [(0, "wrong checksum"), (1, "wrong size"), (-1, "wrong size")])
def test_a_changed_escrow_snapshot_is_outdated(site, extra, words):
    assert site.back_up() == (False, "")
    site.file.write_bytes(b"x" * (site.file.stat().st_size + extra))
    os.utime(site.file, (1, 1))
    site.add_store("two")
    for _run in range(2):
        is_outdated, notes = site.back_up()
        assert (is_outdated, words in notes) == (True, True)
    assert site.list_escrows("two") == []


def test_an_unchanged_escrow_snapshot_is_downloaded_once(site, monkeypatch):
    site.back_up()
    monkeypatch.setattr(holdings, "_is_intact", lambda *_arguments: False)
    assert site.back_up() == (False, "")


@pytest.mark.parametrize(("code", "words"), [("AccessDenied", "is unreadable"), ("InvalidObjectState", "archive")])
def test_an_escrow_snapshot_that_the_store_withholds_is_outdated(site, monkeypatch, code, words):
    def refuse(*_arguments):
        raise S3RefusedError("simulated", code, 403)

    monkeypatch.setattr(FilesystemStore, "reader", refuse)
    is_outdated, notes = site.back_up()
    assert (is_outdated, words in notes) == (True, True)


def test_a_lost_escrow_snapshot_stays_outdated(site):
    site.back_up()
    for file in site.file.parent.iterdir():
        file.unlink()
    assert [site.back_up()[0] for _run in range(2)] == [True, True]


@pytest.mark.parametrize("options", [{}, {"type": "filesystem"}, {"age_recipients": ["other"]}])
def test_each_bucket_with_the_same_age_keys_gets_the_escrow_snapshot(site, options):
    site.add_store("two", **options)
    site.back_up()
    assert site.list_escrows("two") == ([] if options else [site.file.name])
    del site.destinations[0]
    assert site.back_up()[0] is (None if options else False)


def test_only_the_newest_authentic_escrow_snapshot_is_copied(site):
    site.add_store("two")
    newer = site.add_escrow("two", days=5)
    forged = site.add_escrow("two", days=1, is_authentic=False)
    site.back_up()
    assert site.list_escrows("one") == [site.file.name, newer.name]
    assert site.list_escrows("two") == [newer.name, forged.name]


@pytest.mark.parametrize("is_refused", [False, True])
def test_a_refused_lock_puts_the_bucket_at_risk(site, is_refused):
    [destination] = site.destinations
    destination.store.default_lock = SimpleNamespace(refusal=is_refused)
    upkeep = Upkeep(SimpleNamespace(destinations=[destination]), [Upload(destination)], NOW, [])
    assert upkeep.check_buckets({}) is is_refused
