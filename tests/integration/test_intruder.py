# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The defaults of protect_vault against a thief with the keys of a node and of a kit. SeaweedFS enforces policies."""

import hashlib
import io
import json
import tarfile
import uuid
from datetime import UTC, datetime, timedelta

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import RiskError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup import locks
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.servers import (
    configuration_snapshots,
    server_files,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.settings import Settings
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import Request
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.destinations import exposure
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.destinations.bucket_setup import (
    format_iam_policy,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.cluster_lock import (
    lock_cluster,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.state.download import fetch_state
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.lock_probe import read_probe
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.spec import StoreSpec
from integration.test_protect import User
from lab.cloud import steal
from lab.disasters import start_worlds, store_escrow
from lab.stores import locate_escrow, open_store, spec
from pyrage import x25519
from unit.vault.catalog.test_fetch import make_snapshot
from unit.vault.kit import test_published as kits
from unit.vault.kit.test_kit import read_all, source  # noqa: F401
from unit.vault.raft_log import test_log_archive as log

DAY = timedelta(days=1)
RETENTION = {"max_age_days": 3, "min_count": 1, "daily": 10}


class Bucket:
    """A new bucket, and the options of the agents' store in it."""

    def __init__(self, s3, denied=(), allowed=(), **settings):
        self.server, self.name = s3, s3.create_bucket(f"intruder-{uuid.uuid4().hex[:8]}", **settings)
        self.place = {"type": "s3", "bucket": self.name, "prefix": "prod", "endpoint_url": s3.endpoint}
        self.place |= {"region": s3.region, "server_side_encryption": "none"}
        self.store = self.place | self.create_key(denied, allowed)

    def create_key(self, denied=(), allowed=(), **kind):
        policy = json.loads(format_iam_policy(self.place, **kind))
        objects = policy["Statement"][1]
        objects["Action"] = [action for action in (*objects["Action"], *allowed) if action not in denied]
        return self.server.create_key(json.dumps(policy))

    def read_lock(self, name):
        """Return the mode, and the remaining days."""
        head = self.server.s3().head_object(Bucket=self.name, Key=f"prod/{name}")
        until = head.get("ObjectLockRetainUntilDate")
        return head.get("ObjectLockMode"), until and (until - datetime.now(UTC)) / DAY

    def list_versions(self):
        listing = self.server.s3().list_object_versions(Bucket=self.name)
        return listing.get("Versions"), listing.get("DeleteMarkers")

    def find_risks(self, notes):
        return [risk.text for risk in exposure.iter_store_risks([StoreSpec(self.store)], notes.append, may_write=True)]


def put(store, age=timedelta(), cluster="prod"):
    name = f"{cluster}-{datetime.now(UTC) - age:%Y%m%dT%H%M%SZ}.snap"
    with store.writer(name) as writer:
        writer.write(b"data")
    remarks = store.check_protection(name)
    store.write_manifest(name, {"format": 1, "name": name, "size": 4, "sha256": hashlib.sha256(b"data").hexdigest()})
    return name, remarks


@pytest.fixture(scope="module")
def worlds(lab):
    with start_worlds(lab, "robbed") as get:
        yield get


@pytest.mark.parametrize("disaster", ["cluster_lost", "seal_key_lost"])
def test_the_recovery_has_the_right_data_after_a_theft(lab, worlds, disaster, tmp_path, monkeypatch):
    world, s3 = worlds("one").reset(tmp_path), lab.seaweedfs
    world.is_dirty = True
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
    user = User(world.cluster, s3, locked=True)
    user.accepted = {}
    with pytest.raises(RiskError, match="unlocked_store,writing_kit_key,bucket_at_risk"):
        user.protect()
    user.prepare(check_mode=True, vault_kit_directory=str(tmp_path / "kit"))
    files = {file.stem: file.read_text() for file in (tmp_path / "vault-bucket-setup").iterdir()}
    user.s3.put_bucket_lifecycle_configuration(
        Bucket=user.bucket, LifecycleConfiguration=json.loads(files["lifecycle"])
    )
    agent_key, kit_key = s3.create_key(files["agent-policy"]), s3.create_key(files["kit-policy"])

    result = user.prepare(["kit", "kit", *agent_key.values(), " ".join(kit_key.values()), ""])
    assert sum("key share" not in question for question in user.questions) == 5
    assert agent_key["secret_key"] not in json.dumps(user.kit)
    [of_kit], world.login = user.kit["vault_recovery_store"], user.kit["vault_recovery_auth"]
    old = user.back_up(result, tmp_path / "state").snapshot["name"]
    if disaster == "seal_key_lost":
        store_escrow(lab, world.cluster, world.shares, result["controller"]["stores"][0], tmp_path)
    world.cluster.client().secrets.kv.v2.create_or_update_secret("last", {"value": "right"})
    newest = user.back_up(result, tmp_path / "state", min_interval=0).snapshot["name"]
    assert world.assess(stores=[of_kit])["credentials_stolen"]["verdict"] == "survives"

    thief = s3.connect(agent_key)
    files = {end: thief.get_object(Bucket=user.bucket, Key=f"prod/{old}{end}")["Body"].read() for end in ("", ".json")}
    for key in (kit_key, agent_key):
        steal(s3.connect(key), user.bucket)
    assert "Contents" not in thief.list_objects_v2(Bucket=user.bucket)
    later = datetime.now(UTC) + timedelta(seconds=1)
    forged = f"{old.rpartition('-')[0]}-{later:%Y%m%dT%H%M%SZ}.snap"
    manifest = json.loads(files[".json"]) | {"name": forged, "taken_at": f"{later:%Y-%m-%dT%H:%M:%SZ}"}
    thief.put_object(Bucket=user.bucket, Key=f"prod/{forged}", Body=files[""])
    thief.put_object(Bucket=user.bucket, Key=f"prod/{forged}.json", Body=json.dumps(manifest))

    if disaster == "seal_key_lost":
        world.cluster.configure(seal=None)
    assert world.recover(of_kit, world.login, accept_risks=[f"skipped_unauthentic:{newest}"])
    assert (world.outcome.rc, forged in world.outcome.output) == (2, True)
    assert "lock is incomplete" not in world.outcome.output
    last = world.cluster.nodes[0].request("GET", "secret/data/last", token=world.origin.root_token)
    assert last.json()["data"]["data"] == {"value": "right"}


@pytest.mark.parametrize(("allowed", "verdict"), [([], "survives"), (["s3:BypassGovernanceRetention"], "fails")])
def test_the_escrow_has_the_verdict_of_the_key_that_writes_its_store(lab, worlds, allowed, verdict, tmp_path):
    world = worlds("one").reset(tmp_path)
    bucket = Bucket(lab.seaweedfs, allowed=allowed, locked=True)
    world.store = bucket.store
    world.protected()
    store_escrow(lab, world.cluster, world.shares, bucket.store, tmp_path)
    assert world.assess()["credentials_stolen"]["verdict"] == verdict


def test_a_lock_ends_before_the_retention_and_does_not_fail_a_deletion(lab):
    bucket = Bucket(lab.seaweedfs, locked=True)
    store = open_store({**bucket.store, "retention": RETENTION, "log_key": log.KEY}, log_days=0.5)
    name, remarks = put(store)
    store.write_file("log/segment", b"data")
    store.write_manifest("kit-record.snap", {})
    assert remarks == []
    for file, days in ((name, 3), (f"{name}.json", 3), ("log/segment", 0.5)):
        assert bucket.read_lock(file) == ("GOVERNANCE", pytest.approx(days - 0.05, abs=0.04))
    assert bucket.read_lock("kit-record.snap.json") == (None, None)
    store.delete(name)
    assert store.list_snapshots() == []


def test_the_daily_snapshot_and_the_escrow_stay_locked_for_as_long_as_the_retention_needs_them(lab, tmp_path):
    bucket = Bucket(lab.seaweedfs, locked=True)
    options = {**bucket.store, "retention": RETENTION}
    config = {"vault": {"url": "https://127.0.0.1:1"}, "destinations": [options], "state_directory": str(tmp_path)}
    [destination] = Settings.from_config(config, {}).destinations
    names = [put(destination.store, age)[0] for age in (DAY + timedelta(seconds=2), DAY, timedelta())]
    escrow = put(open_store(locate_escrow(options)), 100 * DAY)[0]
    locks.keep_escrow_locked(destination, datetime.now(UTC))
    locks.keep_locked(destination, destination.store.list_snapshots(), names, datetime.now(UTC))
    files = [*names, f"{names[1]}.json", f"escrow/{escrow}", f"escrow/{escrow}.json"]
    assert [int(bucket.read_lock(file)[1]) for file in files] == [2, 8, 2, 8, 11, 11]
    assert read_probe(destination.store)[:2] == (True, False)


def test_the_log_and_the_programs_survive_a_theft(lab):
    bucket = Bucket(lab.seaweedfs, locked=True)
    log.ship(log.open_archive(open_store(bucket.store | {"log_key": log.KEY}, 2)).begin(log.member(0), 1, 10), 2, 8)
    sha256 = hashlib.sha256(b"program").hexdigest()
    server_files.upload(spec(bucket.store), io.BytesIO(b"program"), sha256, pytest.fail)
    steal(bucket.server.connect(bucket.store), bucket.name)
    of_kit = bucket.place | bucket.create_key(only_reads=True) | {"log_key": log.KEY}
    assert log.read(log.open_archive(open_store(of_kit))) == (log.entries(0, 8), "")
    server_files.download([spec(of_kit)], sha256, len(b"program"), None)


def test_a_configuration_snapshot_survives_a_theft(lab, tmp_path):
    bucket, identity = Bucket(lab.seaweedfs, locked=True), x25519.Identity.generate()
    store = bucket.store | {"age_recipients": [str(identity.to_public())], "age_identity": str(identity)}
    tarfile.open(tmp_path / "vault-1.tar.gz", "w:gz").close()
    [saved] = configuration_snapshots.save([spec(store)], tmp_path, print, check_mode=False)["copies"]
    steal(bucket.server.connect(bucket.store), bucket.name)
    fetched = configuration_snapshots.fetch([spec(store)], "latest", tmp_path / "fetched")
    assert (fetched["name"], "was deleted" in fetched["problems"][0]) == (saved["name"], True)


def test_a_fetch_finds_a_snapshot_that_a_thief_has_deleted(lab, tmp_path):
    bucket = Bucket(lab.seaweedfs, locked=True)
    store, name, content = open_store(bucket.store), "prod-20270101T000000Z.snap", make_snapshot(1)
    with store.writer(name) as writer:
        writer.write(content)
    steal(bucket.server.connect(bucket.store), bucket.name)
    fetched = fetch_state([store], Request.parse("latest"), tmp_path, 1)
    assert fetched.path.read_bytes() == content
    assert "was tampered with" in " ".join(map(str, fetched.list_remarks()))


def test_a_key_that_may_not_lock_still_backs_up(lab):
    bucket, notes = Bucket(lab.seaweedfs, denied=["s3:PutObjectRetention"], locked=True), []
    store = open_store(bucket.store)
    name, [remark] = put(store)
    store.extend_lock(name, datetime.now(UTC) + DAY)
    assert (type(remark).__name__, bucket.read_lock(name), bucket.find_risks(notes)) == ("Note", (None, None), [])
    assert ["s3:PutObjectRetention" in note.text for note in (remark, *notes)] == [True, True]


@pytest.mark.parametrize(
    ("mode", "days", "of_snapshot", "longest"),
    [
        ("GOVERNANCE", 0, 3, 10),
        ("GOVERNANCE", 1, 3, 10),
        ("GOVERNANCE", 20, 20, 20),
        ("COMPLIANCE", 1, 1, 1),
        ("COMPLIANCE", 20, 20, 20),
    ],
)
def test_no_lock_is_shorter_than_the_default_retention_and_a_new_program_outlasts_them(
    lab, mode, days, of_snapshot, longest
):
    bucket, notes = Bucket(lab.seaweedfs, locked=True), []
    if days:
        settings = {"ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": {"Mode": mode, "Days": days}}}
        bucket.server.s3().put_object_lock_configuration(Bucket=bucket.name, ObjectLockConfiguration=settings)
    bucket.store["retention"] = RETENTION
    assert bucket.read_lock(put(open_store(bucket.store))[0]) == (mode, pytest.approx(of_snapshot, abs=0.1))
    sha256 = hashlib.sha256(b"program").hexdigest()
    server_files.upload(spec(bucket.store), io.BytesIO(b"program"), sha256, pytest.fail)
    # A lock that no one can lift is never longer than the bucket's owner has chosen.
    of_program = pytest.approx(days, abs=0.01) if mode == "COMPLIANCE" else pytest.approx(longest + 1.5, abs=0.51)
    for end in ("", ".json"):
        assert bucket.read_lock(f"server-files/{sha256}-1.snap{end}") == (mode, of_program)
    assert (bucket.find_risks(notes), len(notes)) == ([], longest < RETENTION["daily"])


@pytest.mark.parametrize("only_reads", [True, False])
def test_the_test_of_the_key_of_a_takeover_stores_nothing(lab, only_reads):
    bucket = Bucket(lab.seaweedfs, locked=True)
    refusal = exposure.find_write_refusal(StoreSpec(bucket.place | bucket.create_key(only_reads=only_reads)))
    assert (bool(refusal), bucket.list_versions()) == (only_reads, (None, None))


@pytest.mark.parametrize(
    ("settings", "allowed", "words"),
    [
        ({"locked": True}, [], ""),
        ({"locked": True}, ["s3:DeleteObjectVersion"], ""),
        ({"locked": True}, ["s3:BypassGovernanceRetention"], "lifted its lock"),
        ({"versioned": True}, [], ""),
        ({"versioned": True}, ["s3:DeleteObjectVersion"], "destroyed a test object"),
        ({}, [], "neither Object Lock nor versioning"),
    ],
)
def test_a_store_is_a_risk_if_the_key_of_a_node_can_destroy_it(lab, settings, allowed, words):
    risks = Bucket(lab.seaweedfs, allowed=allowed, **settings).find_risks([])
    assert [words in text for text in risks] == [True] * bool(words)


@pytest.mark.parametrize(
    ("allowed", "words"),
    [
        ([], ""),
        (["s3:PutObject"], "can write"),
        (["s3:DeleteObject"], "can delete"),
        (["s3:DeleteObjectVersion"], "can delete"),
    ],
)
def test_the_test_of_the_key_of_a_kit_destroys_nothing(lab, allowed, words):
    bucket = Bucket(lab.seaweedfs, versioned=True)
    store = open_store(bucket.store)
    put(store)
    before = store.list_snapshots(), bucket.list_versions()[0]
    risks = exposure.iter_kit_risks([StoreSpec(bucket.store)], [bucket.create_key(allowed=allowed, only_reads=True)])
    assert [words in risk.text for risk in risks] == [True] * bool(words)
    assert (store.list_snapshots(), bucket.list_versions()[0]) == before


@pytest.mark.parametrize("are_nodes_locked", [True, False])
def test_a_recovery_with_a_key_that_only_reads_needs_the_locks_of_the_nodes(lab, are_nodes_locked):
    bucket = Bucket(lab.seaweedfs, locked=True)
    results = [{"item": "a", "locked": are_nodes_locked}]
    result = lock_cluster(
        {"id": "1"}, ["a"], results, spec(bucket.place | bucket.create_key(only_reads=True)), "", writes=True
    )
    assert (result["store"], "problem" in result) == (False, not are_nodes_locked)


def test_a_thief_with_all_that_a_node_has_changes_no_byte_of_the_kit(lab, tmp_path, source, monkeypatch):  # noqa: F811
    bucket = Bucket(lab.seaweedfs, locked=True)
    team = kits.Team(tmp_path, {**bucket.store, "retention": RETENTION}, source, monkeypatch)
    newest = team.protect("second")
    mode, days = bucket.read_lock(f"kit/{newest}")
    assert (mode, days > RETENTION["daily"]) == ("GOVERNANCE", True)

    thief = lab.seaweedfs.connect({name: bucket.store[name] for name in ("access_key", "secret_key")})
    first = thief.get_object(Bucket=bucket.name, Key=f"prod/kit/{team.first}")["Body"].read()
    steal(thief, bucket.name)
    for name, body in ((newest, first), (f"9{newest}", first), (f"8{newest}", kits.forge(team, f"8{newest}"))):
        thief.put_object(Bucket=bucket.name, Key=f"prod/kit/{name}", Body=body)

    team.store = bucket.place | bucket.create_key(only_reads=True)
    assert team.fetch() == (["second"], [])
    assert read_all(team.safe) == read_all(team.kit)
