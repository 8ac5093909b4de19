# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The behavior of every store. The clouds are emulated: S3 by moto, GCS by fake-gcs-server, and Azure by Azurite."""

from __future__ import annotations

import gc
import io
import itertools
import json
import os
from datetime import datetime, timedelta, timezone
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.agent import cli
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    CustodesError,
    ManifestError,
    RecoveryError,
    RefusedError,
    StoreError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.job import run_job
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.fetch import fetch
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import NEWEST
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.cluster_lock import (
    lock_store,
    unlock_store,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.base import TYPES
from azure.storage.blob import generate_container_sas
from integration.test_snapshot_stores import NAME, OLD, PREFIX, SMALL, content, make_options, put
from integration.test_snapshot_stores import closed_address as closed_address  # noqa: PLC0414 - a fixture
from lab import Lab
from lab.playbook import make_origin
from lab.recovery import Recovery
from lab.stores import open_store
from pyrage import x25519
from unit.vault.raft_log import test_log_archive as log

IDENTITY = x25519.Identity.generate()
RECIPIENTS = {"age_recipients": [str(IDENTITY.to_public())]}
_numbers = itertools.count()


def create(lab: Lab, kind: str) -> dict[str, Any]:
    name = f"contract-{next(_numbers)}"
    if kind == "s3":
        return make_options(lab.moto, lab.moto.create_bucket(name), part_size_mib=5)
    return {**(lab.gcs if kind == "gcs" else lab.azure).create(name), "prefix": PREFIX, "part_size_mib": 5}


@pytest.fixture(params=list(TYPES))
def options(lab: Lab, request: pytest.FixtureRequest, tmp_path: Path) -> dict[str, Any]:
    if request.param == "filesystem":
        return {"type": "filesystem", "path": str(tmp_path / "snapshots")}
    return create(lab, request.param)


@pytest.mark.parametrize("size", [0, 1000, 10 * 2**20, 11 * 2**20])
def test_written_snapshot_is_stored(options: dict[str, Any], size: int) -> None:
    store, data = open_store(options), os.urandom(size)
    sha256 = put(store, data)
    assert content(open_store(options)) == data
    assert store.checksum_matches(NAME, sha256) is (None if options["type"] in ("filesystem", "azure") else True)
    assert [(one.name, one.size, one.has_manifest) for one in store.list_snapshots()] == [(NAME, size, False)]
    assert store.look_up(NAME) == store.list_snapshots()[0]
    assert store.look_up(NAME).stored_at > store.look_up(NAME).taken_at
    assert store.look_up(NAME).taken_at == datetime(2026, 11, 24, 5, 30, tzinfo=timezone.utc)
    assert store.check_protection(NAME) == []


def test_manifest_is_stored_and_deleted_with_its_snapshot(options: dict[str, Any]) -> None:
    store = open_store(options)
    put(store, SMALL)
    assert store.read_manifest(NAME) is None
    for index in (6, 7):
        store.write_manifest(NAME, {"index": index})
    assert store.list_snapshots()[0].has_manifest
    assert store.look_up(NAME).has_manifest
    assert store.read_manifest(NAME) == {"index": 7}
    store.write_manifest(NAME, {"index": "damaged"})
    with pytest.raises(ManifestError):
        store.read_manifest(NAME)
    store.delete(NAME)
    store.delete(NAME)
    assert (store.list_snapshots(), store.read_manifest(NAME), store.clean(timedelta(0))) == ([], None, [])


def test_recovery_lock_is_not_listed_as_a_snapshot(options: dict[str, Any]) -> None:
    store, nodes, now = open_store(options), ["https://vault-1:8200"], datetime(2026, 11, 24, 3, tzinfo=timezone.utc)
    alice, bob = ({"id": name, "since": now.isoformat()} for name in ("alice", "bob"))
    lock_store(store, alice, nodes, "", now, writes=True)
    assert (store.list_snapshots(), store.list_locks()) == ([], ["recovery-lock-alice.snap"])
    with pytest.raises(RecoveryError, match=f"Its lock is {store.label}/recovery-lock-alice.snap.json"):
        lock_store(store, bob, nodes, "", now, writes=True)
    unlock_store(store, alice)
    assert not store.list_locks()


def test_no_snapshot_is_overwritten(options: dict[str, Any]) -> None:
    store = open_store(options)
    store.write_manifest(NAME, {})  # Its name starts with the name of the snapshot.
    put(store, SMALL)
    with pytest.raises(StoreError, match="already exists and was not overwritten"):
        put(store, b"other")
    if options["type"] == "azure":
        # Another writer is faster. fake-gcs-server checks the precondition only at the start of an upload.
        with pytest.raises(StoreError, match="HTTP 409"), store.writer(OLD):
            put(store, SMALL, OLD)
    assert content(store) == SMALL


@pytest.mark.parametrize("encryption", [{}, RECIPIENTS], ids=["plain", "age"])
def test_interrupted_upload_leaves_nothing(options: dict[str, Any], encryption: dict[str, Any]) -> None:
    store = open_store({**options, **encryption})
    for size in (10, 6 * 2**20):
        with pytest.raises(ZeroDivisionError), store.writer(NAME) as writer:  # noqa: PT012
            writer.write(bytes(size))
            raise ZeroDivisionError
    del writer
    gc.collect()
    assert (store.list_snapshots(), store.clean(timedelta(0))) == ([], [])


def test_listing_stays_under_its_prefix(options: dict[str, Any]) -> None:
    option = "path" if "path" in options else "prefix"
    own = options[option]
    parent = str(Path(own).parent) if option == "path" else ""
    put(open_store(options), SMALL)
    for other in (parent, f"{own}/below", f"{own}-west"):
        put(open_store({**options, option: other}), SMALL, OLD)
    assert [one.name for one in open_store(options).list_snapshots()] == [NAME]
    assert [one.name for one in open_store({**options, option: parent}).list_snapshots()] == [OLD]


def test_prefix_with_a_space_stays_reachable_and_is_named_as_the_cause(options: dict[str, Any], tmp_path: Path) -> None:
    if "prefix" not in options:
        assert open_store({**options, "path": options["path"] + " "}).label == options["path"]
        return

    def find(prefix: str) -> str:
        with pytest.raises(CustodesError) as caught:
            fetch([open_store({**options, "prefix": prefix})], NEWEST, tmp_path, 3, datetime.now(timezone.utc), True)
        return str(caught.value)

    put(open_store({**options, "prefix": "clean"}), SMALL)
    assert "The prefix 'clean ' in the option prefix has a space" in find("clean ")
    put(open_store({**options, "prefix": "spaced "}), SMALL)
    assert [one.name for one in open_store({**options, "prefix": "spaced "}).list_snapshots()] == [NAME]
    assert "has files under the prefix 'spaced '" in find("spaced")
    assert "prefix" not in find("unused")


def test_files_in_date_folders_are_listed_and_read(options: dict[str, Any]) -> None:
    option = "path" if "path" in options else "prefix"
    for folder in ("", "2026-12-01", "2026-12-01/west", "2026-12-02", "staging"):
        put(open_store({**options, option: f"{options[option]}/{folder}"}), SMALL)
    store = open_store(options)
    listing = store.list_files()
    assert listing.sizes == {folder + NAME: len(SMALL) for folder in ("", "2026-12-01/", "2026-12-02/")}
    assert sorted(listing.folders) == ["2026-12-01/west/", "staging/"]
    assert store.look_up(f"staging/{NAME}").size == len(SMALL)
    with store.reader(f"2026-12-01/{NAME}") as chunks:
        assert b"".join(chunks) == SMALL


def test_missing_snapshot_or_invalid_name_is_refused(options: dict[str, Any]) -> None:
    store = open_store(options)
    for name, message in ((NAME, store.label), (f"../{NAME}", "not a valid snapshot name")):
        with pytest.raises(StoreError, match=message):
            store.look_up(name)
        with pytest.raises(StoreError, match=message), store.reader(name):
            pass
    for method in (store.read_manifest, store.delete, lambda name: put(store, SMALL, name)):
        with pytest.raises(StoreError, match="not a valid snapshot name"):
            method(f"../{NAME}")


def test_errors_name_the_store(options: dict[str, Any], monkeypatch: pytest.MonkeyPatch, closed_address: str) -> None:
    for variable in ("HTTPS_PROXY", "HTTP_PROXY", "STORAGE_EMULATOR_HOST", "REQUESTS_CA_BUNDLE"):
        monkeypatch.setenv(variable, f"http://{closed_address}")
    assert open_store(options).list_snapshots() == []
    changes: list[dict[str, Any]] = [
        {"container" if "container" in options else "bucket": "missing"},
        {"endpoint_url": f"https://{closed_address}/lab", "retries": 1},
        *([{"ca_cert": None, "retries": 0}] if "ca_cert" in options else []),
    ]
    if "path" in options:
        changes = [{"path": f"{options['path']}/{PREFIX}"}]
    for change in changes:
        with pytest.raises(StoreError, match=PREFIX):
            open_store({**options, **change}).list_snapshots()


def test_a_protection_that_the_service_does_not_report_fails_the_copy(lab: Lab) -> None:
    # The emulator has neither customer-managed keys nor object retention.
    options = {**create(lab, "gcs"), "object_lock_mode": "COMPLIANCE", "object_lock_days": 3, "kms_key_id": "a/key"}
    put(open_store(options), SMALL)
    with pytest.raises(StoreError, match="does not report the key a/key"):
        open_store(options).check_protection(NAME)
    [note] = open_store({**options, "on_missing_protection": "warn"}).check_protection(NAME)
    assert (note.kind, "does not report" in note.text) == ("note", True)


def test_azure_checks_the_credentials_and_errors_hide_them(lab: Lab, closed_address: str) -> None:
    options = create(lab, "azure")
    expiry = datetime.now(timezone.utc) + timedelta(hours=1)
    token = generate_container_sas("lab", options["container"], options["account_key"], permission="rl", expiry=expiry)
    options = {**options, "account_key": None, "sas_token": token}
    assert open_store(options).list_snapshots() == []
    with pytest.raises(RefusedError, match="HTTP 403"):
        put(open_store(options), SMALL)
    with pytest.raises(StoreError) as error:
        open_store({**options, "endpoint_url": f"https://{closed_address}/lab", "retries": 0}).list_snapshots()
    assert token.rpartition("sig=")[2][:8] not in str(error.value)


def test_an_encrypted_snapshot_is_recovered_from_the_store_that_has_the_newest(lab: Lab, tmp_path: Path) -> None:
    origin = make_origin(lab, "sealed", nodes=1, database=False)
    cluster, retention = origin.cluster, {"max_age_days": 0.000001, "min_count": 2}
    gcs, azure = ({**create(lab, kind), **RECIPIENTS} for kind in ("gcs", "azure"))
    config = {
        "name": "sealed",
        "vault": {"url": cluster.addresses[0], "ca_cert": str(cluster.ca_file), "token": origin.root_token},
        "destinations": [{**gcs, "interval_hours": 168}, {**azure, "retention": retention, "max_mib_per_second": 5}],
        "state_directory": str(tmp_path / "state"),
        "metrics_file": str(tmp_path / "metrics.prom"),
    }
    reports = []
    for number in range(3):
        cluster.client().write("kv1/later", number=number)
        reports.append(run_job(config, {}, now=lambda: datetime.now(timezone.utc) + timedelta(seconds=5 * number - 15)))  # noqa: B023
        assert (reports[-1].problem, reports[-1].remarks) == (None, [])
    assert [one["verification_method"] for one in reports[0].destinations] == ["checksum", "read back"]
    assert [len(open_store(one).list_snapshots()) for one in (gcs, azure)] == [1, 2]
    assert (
        'vault_snapshot_last_run_result{result="success",vault="sealed"} 1' in (tmp_path / "metrics.prom").read_text()
    )
    outsider = open_store({**azure, "age_recipients": None})
    newest = outsider.list_snapshots()[0].name
    assert content(outsider, newest).startswith(b"age-encryption.org/v1\n")
    assert "kv1" not in json.dumps({**(outsider.read_manifest(newest) or {}), "age": ""})

    def command(*arguments: str, code: int = 0) -> str:
        out = io.StringIO()
        assert cli.main(["snapshot", *arguments, f"--config={tmp_path}/config.json"], {}, out) == code, out.getvalue()
        return out.getvalue()

    for name, text in (("config.json", json.dumps(config)), ("key", IDENTITY), ("other", x25519.Identity.generate())):
        (tmp_path / name).write_text(str(text))
        (tmp_path / name).chmod(0o600)
    key = f"--identity={tmp_path}/key"
    assert command("list").count("verified") == 3
    assert command("verify", key).count("is valid") == 2
    assert "age_identity" in command("verify", code=1)
    assert "another key" in command("fetch", f"--identity={tmp_path}/other", code=1)
    assert "kv1/later" in command("diff", key)
    assert json.loads(command("fetch", key, "--json", f"--dest={tmp_path}"))["path"] == str(tmp_path / newest)

    # The store can neither change a snapshot, nor replace it with an unencrypted one.
    reader = open_store({**azure, "age_identity": str(IDENTITY)})
    put(outsider, content(outsider, newest)[:-1], OLD)
    outsider.write_manifest(OLD, {"index": 1})
    for read, message in ((lambda: content(reader, OLD), "damaged"), (lambda: reader.read_manifest(OLD), "not encr")):
        with pytest.raises(CustodesError, match=message):
            read()

    put(outsider, content(outsider, newest), disguised := "a.restore-test.snap")
    with pytest.raises(StoreError, match="not the name of a snapshot"):
        content(reader, disguised)

    cluster.wipe_and_start()
    stores = {"store": gcs, "other_stores": [azure], "age_identity": str(IDENTITY)}
    run = Recovery.of(origin, tmp_path, snapshot="latest", **stores).run()
    assert run.rc == 0, run.output[-5000:]
    assert cluster.client(token=origin.root_token).read("kv1/later")["data"] == {"number": 2}
    records = "".join(file.read_text() for file in run.directory.glob("recovery-*"))
    assert not [one for one in (str(IDENTITY), azure["account_key"]) if one in run.output + records]
    cluster.destroy()


def test_log_is_archived_continued_and_pruned(options: dict[str, Any]) -> None:
    store = open_store({**options, "log_key": log.KEY})
    archive = log.open_archive(store)
    log.ship(archive.begin(log.member(0), 1, 10), 2, 20)
    log.ship(archive.read_head(), 22)
    archive.read_head().name_snapshot(log.member(21))
    assert log.read(archive) == (log.entries(0, 22), "")
    log.prune(archive, log.at(22))
    assert archive.read_after(log.member(0).sha256) is None
    assert len(list(archive.iter_backward(archive.read_head().name, 0))) == 2
    assert log.read(archive, 21) == (log.entries(21, 22), "")
    assert (store.list_snapshots(), store.list_files().folders) == ([], ["log/"])
    assert not any(getattr(store, name, None) for name in ("_written", "_requested", "_checksums"))


def test_folder_is_listed_after_a_name_and_keeps_its_content(options: dict[str, Any]) -> None:
    store = open_store({**options, **RECIPIENTS})
    for name in ("1-a/x", "2-a/x", "3-a/x", "4"):
        store.write_file(f"log/chain/{name}", b"x")
    for folder in ("3-a/", "4/", "missing/below/"):
        store.delete_empty_folder(f"log/chain/{folder}")
    assert sorted(store.list_folder("log/chain/", "2")) == ["2-a/", "3-a/", "4"]
    assert sorted(store.list_folder("log/chain/", "2-a/")) == ["3-a/", "4"]
    assert store.list_folder("log/chain/", "4") == []


def test_empty_directory_is_deleted(tmp_path: Path) -> None:
    (tmp_path / "log/chain").mkdir(parents=True)
    store = open_store({"type": "filesystem", "path": str(tmp_path)})
    store.delete_empty_folder("log/chain/")
    assert store.list_folder("log/") == []
