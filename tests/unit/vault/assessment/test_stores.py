# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which snapshot in a store counts. The archives are synthetic, and the responses of AWS are simulated."""

import gzip
import json
from datetime import datetime, timezone

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import S3Error, S3RefusedError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment import locks as assessment_locks
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment import stores as assessment_stores
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.cluster import observe_cluster
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.facts import (
    Backups,
    Lock,
    NoSnapshot,
    Unknown,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.escrows import list_escrows
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.history import EMPTY
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.trials.proven import (
    PROOF,
    judge,
    make_trial,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection import observation
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.archive import verify_file
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.manifest import Origin, write_manifest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.filesystem import FilesystemStore
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from lab import archives
from lab.stores import open_store, spec
from unit.closed_port import CLOSED
from unit.vault.assessment.test_assessment import BUCKET, CLUSTER, KEY, NOW, OWN_SERVER


def observe(directory):
    [found] = assessment_stores.observe_stores([spec(str(directory))], CLUSTER, NOW)
    return found.snapshot


def judge_store(directory):
    [found] = assessment_stores.observe_stores([spec(str(directory))], CLUSTER, NOW)
    return judge(found.trials, found.snapshot.manifest, NOW)


def own(directory, age, cluster_id="ours", test=None):
    taken_at = datetime.fromtimestamp(NOW - age, timezone.utc)
    file = directory / f"prod-{taken_at:%Y%m%dT%H%M%SZ}.snap"
    file.write_bytes(archives.dated(NOW - age, 10_000 - age))
    manifest = write_manifest(file, verify_file(file), Origin(cluster_id=cluster_id), taken_at)
    if test:
        result = {"result": test, "sha256": manifest["sha256"], "tested_at": taken_at.isoformat(), "problem": "x"}
        file.with_suffix(".restore-test.snap.json").write_text(json.dumps(result))
    return file


@pytest.mark.parametrize(("code", "permission"), [("InvalidObjectState", ""), ("AccessDenied", "s3:GetObject")])
def test_an_archived_snapshot_is_no_missing_permission(tmp_path, monkeypatch, code, permission):
    def refuse(*_arguments):
        raise S3RefusedError("simulated", code, 403)

    own(tmp_path, 60)
    monkeypatch.setattr(FilesystemStore, "reader", refuse)
    assert observe(tmp_path) == Unknown("simulated", permission)


def test_a_proxy_does_not_hide_that_this_machine_is_a_node(monkeypatch):
    monkeypatch.setattr(VaultClient, "uses_proxy", True)
    assert observe_cluster(Connection(f"https://{CLOSED}", retries=0), {}, {}, needs_keys=False).is_local


def flip(file):
    data = bytearray(file.read_bytes())
    data[len(data) // 2] ^= 1
    file.write_bytes(data)


@pytest.mark.parametrize(
    "spoil",
    [
        lambda directory: flip(own(directory, 60)),
        lambda directory: own(directory, 60).write_bytes(b""),
        lambda directory: own(directory, 60, test="damaged"),
        lambda directory: (directory / "cut.snap").write_bytes(archives.dated(NOW - 60)[:-100]),
    ],
    ids=["flipped bit", "empty", "damaged content", "cut by another tool"],
)
def test_an_unusable_snapshot_does_not_count(tmp_path, spoil):
    spoil(tmp_path)
    assert isinstance(observe(tmp_path), NoSnapshot)
    own(tmp_path, 600)
    assert (observe(tmp_path).taken_at, observe(tmp_path).doubt) == (NOW - 600, None)


@pytest.mark.parametrize("wrap", [bytes, gzip.compress])
def test_a_snapshot_of_another_tool_counts_until_one_has_a_manifest(tmp_path, wrap):
    (tmp_path / "raft.snap.gz").write_bytes(wrap(archives.dated(NOW - 60)))
    assert (observe(tmp_path).name, observe(tmp_path).was_read) == ("raft.snap.gz", True)
    older = own(tmp_path, 600).name
    assert (observe(tmp_path).name, observe(tmp_path).newer) == (older, "raft.snap.gz")


def test_snapshots_of_two_clusters_stop_a_recovery(tmp_path):
    own(tmp_path, 60)
    own(tmp_path, 600, "theirs")
    assert observe(tmp_path).is_mixed


def test_a_large_snapshot_needs_a_manifest(tmp_path, monkeypatch):
    monkeypatch.setattr(assessment_stores, "MAX_DOWNLOAD", 100)
    (tmp_path / "raft.snap").write_bytes(archives.dated(NOW - 60))
    assert observe(tmp_path).doubt
    assert observe(tmp_path).taken_at == NOW - 60
    name = own(tmp_path, 600).name
    assert (observe(tmp_path).name, observe(tmp_path).was_read, observe(tmp_path).doubt) == (name, False, None)


def test_the_last_restore_test_counts_for_later_snapshots(tmp_path):
    own(tmp_path, 60)
    own(tmp_path, 900, test="passed")
    assert judge_store(tmp_path).proven_at == NOW - 900
    own(tmp_path, 600, test="failed")
    assert judge_store(tmp_path).failures


def test_an_escrow_snapshot_that_has_failed_or_is_damaged_is_replaced_and_named(tmp_path):
    own(tmp_path, 60)
    (folder := tmp_path / "escrow").mkdir()
    file = own(folder, 600)
    [escrow] = list_escrows(open_store(str(folder)), datetime.fromtimestamp(NOW, timezone.utc))
    for age, is_usable in ((900, True), (300, False)):
        history = {**EMPTY, "trials": [make_trial(PROOF, NOW - age, {}, failed=["escrow"])]}
        assert observation._is_usable(escrow, history) is is_usable
    flip(file)
    assert not observation._is_usable(escrow, EMPTY)
    assert file.name in assessment_stores.observe_stores([spec(str(tmp_path))], CLUSTER, NOW)[0].rejected[0]


def test_an_escrow_snapshot_opens_the_newest_data_despite_a_date_in_the_future(tmp_path, monkeypatch):
    own(tmp_path, 60)
    misdated = tmp_path / f"prod-{datetime.fromtimestamp(NOW + 86400, timezone.utc):%Y%m%dT%H%M%SZ}.snap"
    misdated.write_bytes(archives.dated(NOW + 86400, 5))
    origin = Origin(cluster_id="ours")
    write_manifest(misdated, verify_file(misdated), origin, datetime.fromtimestamp(NOW + 86400, timezone.utc))
    (folder := tmp_path / "escrow").mkdir()
    own(folder, 600)
    ordinary, escrow = (assessment_stores._observe(spec(str(path)), CLUSTER, NOW) for path in (tmp_path, folder))
    monkeypatch.setattr(type(escrow.backups.snapshot), "is_escrow", True)
    monkeypatch.setattr(assessment_stores, "predict_by_marks", lambda *_arguments: lambda _keys: True)
    opened = assessment_stores._add_opened(escrow, [ordinary.found], [], NOW).snapshot.opened
    assert opened[0] == ordinary.backups.snapshot.name != misdated.name


def test_a_refusal_by_the_kms_names_its_permission():
    error = S3RefusedError("User is not authorized to perform: kms:Decrypt", "AccessDenied", 403)
    assert assessment_stores._describe_failure(error) == Unknown(str(error), "kms:Decrypt")


def test_a_damaged_manifest_does_not_hide_older_snapshots(tmp_path):
    own(tmp_path, 60).with_suffix(".snap.json").write_text("{")
    assert isinstance(observe(tmp_path), Unknown)
    name = own(tmp_path, 600).name
    assert observe(tmp_path).name == name


def test_what_was_not_searched_is_unknown(tmp_path):
    assert isinstance(observe(tmp_path), NoSnapshot)
    assert isinstance(observe(tmp_path / "on-the-nodes"), Unknown)
    (tmp_path / "daily").mkdir()
    assert isinstance(observe(tmp_path), Unknown)


class SimulatedBucket:
    """Answers as AWS does for a versioned bucket."""

    label = "s3://b"

    def __init__(self, owner="", denied="", is_locked=False):
        self.owner, self.denied, self.is_locked = owner, denied, is_locked

    def send(self, operation, _action, **arguments):
        if operation == self.denied or arguments.get("ExpectedBucketOwner", self.owner) != self.owner:
            raise S3Error("denied", "AccessDenied", 403)
        answers = {"head_bucket": {"BucketRegion": "eu-west-1"}, "get_bucket_versioning": {"Status": "Enabled"}}
        if self.is_locked:
            answers["get_object_retention"] = {"Retention": {"Mode": "COMPLIANCE"}}
            answers["list_object_versions"] = {"Versions": [{"Key": "key", "VersionId": "1"}]}
            answers["head_object"] = {"ContentLength": 1}
        if operation not in answers:
            raise S3Error("no lock", "InvalidRequest", 400)
        return answers[operation]


def observe_bucket(options=BUCKET, **settings):
    return assessment_locks.observe_bucket(Backups("s3://b", options, None), SimulatedBucket(**settings), "key", KEY)


def test_only_aws_can_confirm_the_account_of_a_bucket():
    assert (observe_bucket().region, observe_bucket().lock) == ("eu-west-1", Lock(is_versioned=True))
    assert observe_bucket(owner="111122223333").shares_account
    assert not observe_bucket(owner="444455556666").shares_account
    assert not observe_bucket(OWN_SERVER, owner="111122223333").shares_account


def test_a_denied_request_names_its_permission():
    assert observe_bucket(denied="get_object_retention").lock.permission == "s3:GetObjectRetention"
    assert observe_bucket(denied="get_bucket_versioning").lock.permission == "s3:GetBucketVersioning"
    assert observe_bucket(is_locked=True).lock.versions is None
    for operation, permission in (("list_object_versions", "ListBucketVersions"), ("head_object", "GetObjectVersion")):
        assert observe_bucket(is_locked=True, denied=operation).lock.versions.permission == f"s3:{permission}"


def test_a_large_snapshot_keeps_the_sealed_namespaces_of_its_manifest(tmp_path, monkeypatch):
    monkeypatch.setattr(assessment_stores, "MAX_DOWNLOAD", 100)
    file = own(tmp_path, 60).with_suffix(".snap.json")
    file.write_text(json.dumps({**json.loads(file.read_text()), "passport": {"sealed_namespaces": 2}}))
    assert observe(tmp_path).passport["sealed_namespaces"] == 2


@pytest.mark.parametrize(
    ("code", "status", "is_refused"), [("InvalidAccessKeyId", 403, True), ("SlowDown", 503, False)]
)
def test_a_revoked_key_differs_from_an_outage(monkeypatch, code, status, is_refused):
    def send(*_arguments, **_request):
        raise S3Error("simulated", code, status)

    monkeypatch.setattr(assessment_stores.Bucket, "send", send)
    store = {"type": "s3", "bucket": "b", "region": "eu-west-1", "access_key": "a", "secret_key": "s"}
    [found] = assessment_stores.observe_stores([spec({**store, "endpoint_url": "http://127.0.0.1:1"})], CLUSTER, NOW)
    assert (found.snapshot.is_key_refused, found.snapshot.permission) == (is_refused, "")
