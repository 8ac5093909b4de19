# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Combine simulated snapshots with an escrow snapshot, and choose the newest one that it opens."""

import gzip
import io
import tarfile
from datetime import datetime, timedelta, timezone

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import SnapshotError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.escrow_check import check_escrow
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.copies import list_store
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.archive import verify_file
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.combination import combine
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.keys import Keys
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.manifest import Origin, write_manifest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.passport import get_passport
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.state import escrow_choice
from lab.archives import SEALED, WRITTEN_AT, encode_entry, write_archive
from lab.sealed import ROOT_KEY, SHARE, list_escrow_entries, list_kms_entries
from lab.stores import open_store

NOW = datetime(2026, 12, 1, tzinfo=timezone.utc)
OTHER_KEY = bytes(32)
DATA = [("logical/1/large", bytes(range(256)) * 4000), ("sys/token/id/1", b"t")]


def save(path, entries):
    path.parent.mkdir(exist_ok=True)
    write_archive(path, entries)
    return path


@pytest.fixture
def escrow(tmp_path):
    return Keys.read_file(save(tmp_path / "escrow.snap", list_escrow_entries()))


@pytest.mark.parametrize("is_compressed_twice", [False, True])
def test_only_the_three_entries_of_the_seal_change(tmp_path, is_compressed_twice):
    own, of_escrow = list_kms_entries(), list_escrow_entries()
    escrow = Keys.read_file(save(tmp_path / "escrow.snap", of_escrow))
    source = save(tmp_path / "source.snap", own + DATA)
    if is_compressed_twice:
        source.write_bytes(gzip.compress(source.read_bytes()))
    expected = dict(own + DATA)
    del expected["core/recovery-config"]
    expected.update({name: dict(of_escrow)[name] for name in ("core/hsm/barrier-unseal-keys", "core/seal-config")})

    results = [combine(source, verify_file(source).sha256, escrow, tmp_path / name) for name in ("one", "two")]

    assert results == [verify_file(tmp_path / "one")] * 2
    assert (results[0].index, results[0].written_at, results[0].passport["seal_type"]) == (4711, WRITTEN_AT, "shamir")
    with tarfile.open(fileobj=io.BytesIO((tmp_path / "one").read_bytes())) as archive:
        assert archive.extractfile("state.bin").read() == b"".join(encode_entry(*one) for one in expected.items())
        assert archive.extractfile("SHA256SUMS.sealed").read() == SEALED


@pytest.mark.parametrize("change", ["replaced", "truncated"])
def test_a_source_that_changed_after_its_verification_gets_no_new_checksums(tmp_path, escrow, change):
    source = save(tmp_path / "source.snap", list_kms_entries() + DATA)
    sha256 = verify_file(source).sha256
    if change == "replaced":
        save(source, list_kms_entries() + DATA[:1])
    else:
        source.write_bytes(source.read_bytes()[:-100])
    with pytest.raises(SnapshotError):
        combine(source, sha256, escrow, tmp_path / "combined")
    assert sorted(file.name for file in tmp_path.iterdir()) == ["escrow.snap", "source.snap"]


def test_the_shares_give_the_root_key_which_opens_only_its_own_keyring(tmp_path, escrow):
    assert [escrow.find_root_key(shares) for shares in ([SHARE], [OTHER_KEY.hex()], [])] == [ROOT_KEY, None, None]
    later = [Keys.read_file(save(tmp_path / "s.snap", list_kms_entries(key))) for key in (ROOT_KEY, OTHER_KEY)]
    assert [keys.is_opened_by(ROOT_KEY) for keys in later] == [True, False]


def name_at(hours):
    return f"prod-{NOW + timedelta(hours=hours):%Y%m%dT%H%M%SZ}.snap"


@pytest.mark.parametrize(
    ("history", "expected"),
    [("sssss", 5), ("ssooo", 2), ("ooooo", None), ("s" * 37 + "o" * 60, 37), ("ss!!o!", 2), ("sssf!o", 3)],
)
def test_the_newest_snapshot_with_the_same_root_key_is_found_with_few_reads(tmp_path, history, expected):
    """Each letter is a snapshot: with the same key, with another one, damaged, or flagged."""
    save(tmp_path / "escrow" / name_at(0), list_escrow_entries())
    for hours, letter in enumerate(history, 1):
        file = save(tmp_path / name_at(hours), list_kms_entries(OTHER_KEY if letter == "o" else ROOT_KEY))
        if letter == "!":
            file.write_bytes(b"damaged")
        if letter == "f":
            file.with_name(f"{file.name}.json").write_text('{"flagged": "too small"}')
    [escrow], copies = (list_store(open_store(str(path))) for path in (tmp_path / "escrow", tmp_path))
    reads = []

    def opens(keys):
        reads.append(keys)
        return keys.is_opened_by(ROOT_KEY)

    found = escrow_choice.find_newest_opened(escrow, copies, opens)
    assert (found and found.entry.name) == (expected and name_at(expected))
    assert len(reads) <= 8


@pytest.mark.parametrize(
    ("manifest", "passport", "word"),
    [
        ({"vault_version": "1.21.0"}, {"product": "Vault"}, ""),
        ({"vault_version": "1.21.0+ent.hsm"}, {}, "Enterprise"),
        ({}, {"versions": ["1.19.0+ent"]}, "Enterprise"),
        ({}, {"product": "OpenBao"}, "OpenBao"),
    ],
)
def test_a_combination_that_was_never_tried_is_refused(manifest, passport, word):
    passports = [get_passport({"passport": one}) for one in (passport, {"product": "Vault"})]
    obstacle = escrow_choice.find_obstacle(manifest, *passports)
    assert word in obstacle
    assert bool(obstacle) is bool(word)


MARKS = {"root_key_mark": "a", "recovery_key_mark": "b"}


@pytest.mark.parametrize(
    ("escrows", "is_outdated", "word"),
    [
        ([MARKS], False, ""),
        ([{**MARKS, "root_key_mark": "old"}], True, "root key"),
        ([{**MARKS, "recovery_key_mark": "old"}], True, "previous recovery key shares"),
        ([MARKS, {**MARKS, "root_key_mark": "undone by a restore"}], False, ""),
        ([{"index": 1}], None, "unknown"),
        ([], None, "another store"),
    ],
)
def test_the_backup_compares_the_escrow_snapshot_with_the_newest_snapshot(tmp_path, escrows, is_outdated, word):
    store = open_store(str(tmp_path))
    for hours, marks in enumerate(escrows):
        file = save(tmp_path / name_at(hours), list_escrow_entries())
        manifest = write_manifest(file, verify_file(file), Origin(cluster_id="id"), NOW + timedelta(hours=hours))
        store.write_manifest(file.name, {**manifest, "escrow_of": marks})
    newest = {"cluster_id": "id", "passport": MARKS}
    found = check_escrow([store], newest, {"passport": {**MARKS, "root_key_mark": "old"}}, NOW)
    assert (found.is_outdated, len(found.remarks)) == (is_outdated, bool(word))
    assert word in "".join(map(str, found.remarks))
    assert check_escrow([store], {**newest, "cluster_id": "other"}, newest, NOW) == (None, [])
