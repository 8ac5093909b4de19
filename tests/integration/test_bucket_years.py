# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Let a year pass in a locked bucket with SSE-KMS, under lifecycle rules and missing permissions.

S3 and Vault are simulated. Each backup runs on a new node, which has no state.
"""

import hashlib
import json
import random
import shutil
import time
import uuid
from collections import Counter
from datetime import UTC, datetime, timedelta

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.facts import Snapshot
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.stores import observe_stores
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.servers import server_files
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.escrows import MARKS
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.kit_record import (
    describe_kit,
    write_kit_record,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.archive import verify_file
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.authentication import Keyring
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.manifest import Origin, build_manifest
from integration.test_s3_policies import read_documented_policies
from lab import archives
from lab.bucket_judge import list_unreadable, read_checksum
from lab.sealed import list_escrow_entries, list_kms_entries
from lab.stores import locate_escrow, open_store, spec
from pyrage import x25519
from unit.vault.assessment.test_assessment import CLUSTER
from unit.vault.backup.test_forecast import DEFAULT, RECOMMENDED, draw_rule, expire, move
from unit.vault.backup.test_job import serve
from unit.vault.backup.world import World
from unit.vault_api.fake import SEAL, URL, FakeVault, errors, node

DAY = timedelta(days=1)
NOISE = random.Random(0).randbytes(200_000)  # noqa: S311 - large enough for a transition
METRICS = ("bucket_at_risk", "escrow_outdated", "kit_outdated")
PERMISSIONS = [
    *(("agent", f"s3:{name}") for name in ("GetLifecycleConfiguration", "GetObject", "PutObject", "GetObjectVersion")),
    *(("kit", f"s3:{name}") for name in ("GetLifecycleConfiguration", "GetObject", "ListBucket", "GetObjectVersion")),
    *(("agent", "kms:Decrypt"), ("kit", "kms:Decrypt"), ("agent", "s3:PutObjectRetention")),
]


def make_archive(entries):
    state = b"".join(archives.encode_entry(*entry) for entry in [*entries, ("zz/noise", NOISE)])
    return archives.archive(archives.members(state))


class Estate:
    """A protected cluster. `ledger` has the checksums of the objects that its recovery reads."""

    def __init__(self, moto, directory, **options):
        self.moto, self.directory, self.ledger, self.policies = moto, directory, {}, {}
        self.bucket = moto.create_bucket(f"years-{uuid.uuid4().hex[:8]}", locked=True, kms_key=moto.key_id)
        self.keys = dict(zip(("agent", "kit"), moto.create_keys(self.bucket, "eu"), strict=True))
        place = {"type": "s3", "bucket": self.bucket, "prefix": "eu", "endpoint_url": moto.endpoint}
        self.place = {**place, "region": moto.region, "kms_key_id": moto.key_id, "retries": 0, "log_key": "ab" * 32}
        self.store = {**self.place, **self.keys["agent"], "retention": DEFAULT, **options}
        self.vault = FakeVault()
        node(self.vault, URL, 200)
        self.vault.clear("GET", "sys/seal-status", URL)
        self.vault.on("GET", "sys/seal-status", {**SEAL, "type": "awskms", "recovery_seal": True}, at=URL)
        self.vault.on("GET", "sys/storage/raft/autopilot/state", errors(), 404)
        self.vault.on("POST", "auth/approle/login", {"auth": {"client_token": "hvs.login"}})
        self.vault.on("POST", "auth/token/revoke-self", status=204)
        serve(self.vault, make_archive(list_kms_entries()))
        self.world = World(self.vault, directory)
        self.world.now = datetime.now(UTC) - timedelta(minutes=30)
        self.add_rules()
        self._protect(self.back_up().snapshot)
        assert self.back_up().outcome.is_success
        assert (self.read_metrics(), self.list_unreadable()) == ([0, 0, 0], [])

    def _protect(self, source):
        (program := self.directory / "vault").write_bytes(NOISE)
        sha256 = hashlib.sha256(NOISE).hexdigest()
        with program.open("rb") as file:
            server_files.upload(spec(self.store), file, sha256, pytest.fail)
        write_kit_record(open_store(self.store), describe_kit(source["cluster_id"], [], {}, "", True, [sha256]), 1)
        (file := self.directory / f"escrow-{source['name']}").write_bytes(make_archive(list_escrow_entries()))
        origin = Origin(cluster_id=source["cluster_id"], cluster_name="prod", seal_type="shamir")
        manifest = build_manifest(file.name, verify_file(file), origin, self.world.now)
        manifest["escrow_of"] = {name: source["passport"][name] for name in MARKS}
        folder = open_store(locate_escrow(self.store))
        with folder.writer(file.name) as writer:
            writer.write(file.read_bytes())
        folder.write_manifest(file.name, Keyring.of([folder]).authenticate(manifest))
        self.escrow, self.program = f"eu/escrow/{file.name}", f"eu/server-files/{sha256}-1.snap"
        self.lasting = [self.escrow, f"{self.escrow}.json", self.program, "eu/kit-record.snap.json"]
        self._record(self.lasting)

    def _record(self, keys):
        self.ledger.update({key: read_checksum(self.moto.s3(), self.bucket, key) for key in keys})

    def add_rules(self, *rules):
        configuration = {"Rules": [RECOMMENDED, *rules]}
        self.moto.s3().put_bucket_lifecycle_configuration(Bucket=self.bucket, LifecycleConfiguration=configuration)

    def deny(self, user, action):
        documented = dict(zip(self.keys, read_documented_policies(self.moto, self.bucket), strict=True))
        policy = self.policies.setdefault(user, json.loads(documented[user].replace("production", "eu")))
        policy["Statement"].append({"Effect": "Deny", "Action": action, "Resource": "*"})
        self.moto.set_policy(self.keys[user], json.dumps(policy))

    def back_up(self, **options):
        shutil.rmtree(self.directory / "state", ignore_errors=True)
        self.world.now += timedelta(minutes=1)
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr("requests.Session", self.vault.session)
            report = self.world.run(destinations=[self.store], program=str(self.directory / "vault"), **options)
        if report.result == "success":
            self.ledger = {key: sha256 for key, sha256 in self.ledger.items() if not key.startswith("eu/prod-")}
            self._record(f"eu/{report.snapshot['name']}{suffix}" for suffix in ("", ".json"))
        return report

    def wait(self, days):
        self.moto.age(self.bucket, days * DAY)
        self.moto.apply_lifecycle(self.bucket, datetime.now(UTC))

    def read_metrics(self):
        return [self.world.metric(name) for name in METRICS]

    def assess(self):
        """Return the facts that the assessment reads with the kit's key."""
        return observe_stores([spec({**self.place, **self.keys["kit"]})], CLUSTER, time.time())[0]

    def list_unreadable(self):
        return list_unreadable(self.moto.connect(self.keys["kit"]), self.bucket, self.ledger)


@pytest.mark.parametrize("is_encrypted", [False, True])
def test_a_new_node_stores_again_what_has_expired(lab, tmp_path, is_encrypted):
    age = {"age_recipients": [str(x25519.Identity.generate().to_public())]} if is_encrypted else {}
    estate = Estate(lab.moto, tmp_path, **age)
    estate.add_rules(expire(90, Prefix="eu/"))
    estate.wait(89)
    estate.back_up()
    assert estate.read_metrics() == [1, 0, 0]
    assert "escrow snapshot" in str(estate.assess().forecast.problems)
    estate.wait(3)
    notes = [remark.text for remark in estate.back_up().remarks if "again" in remark.text]
    assert (len(notes), estate.read_metrics()) == (3, [1, 0, 0])
    # With age, the program is encrypted again.
    for key in [key for key in estate.lasting if not (age and key == estate.program)]:
        assert read_checksum(lab.moto.s3(), estate.bucket, key) == estate.ledger[key]


@pytest.mark.parametrize("rule", [move(90), expire(90, Prefix="eu/escrow/")], ids=["archived", "destroyed"])
def test_a_lost_escrow_snapshot_stays_reported_until_the_operator_accepts_it(lab, tmp_path, rule):
    estate = Estate(lab.moto, tmp_path)
    estate.add_rules(rule)
    for days in (91, 5):
        estate.wait(days)
    estate.add_rules()
    assert estate.escrow in estate.list_unreadable()
    for _run in range(2):
        estate.back_up()
        assert estate.read_metrics() == [0, 1, 0]
    estate.back_up(accept_flagged=True)
    assert estate.world.metric("escrow_outdated") == (1 if "Transitions" in rule else None)


def test_a_run_or_an_alert_comes_before_each_failed_recovery(lab, tmp_path_factory):
    outcomes = Counter()
    for seed in range(12):
        draw = random.Random(seed)  # noqa: S311
        estate = Estate(lab.moto, tmp_path_factory.mktemp("estate"))
        rules = [draw_rule(draw) for _ in range(draw.randint(0, 3))]
        denied = draw.sample(PERMISSIONS, draw.randint(0, 2))
        estate.add_rules(*rules)
        for user, action in denied:
            estate.deny(user, action)
        # Only the runs before the first lifecycle run count.
        has_failed = not estate.back_up().outcome.is_success
        facts = estate.assess()
        has_finding = not isinstance(facts.snapshot, Snapshot) or bool(facts.forecast.warnings)
        has_warned = has_failed or has_finding or 1 in estate.read_metrics()
        unreadable = []
        for days in (35, 60, 270):
            estate.wait(days)
            estate.back_up()
            estate.wait(1)
            unreadable += estate.list_unreadable()
        assert has_warned or not unreadable, (seed, rules, denied, unreadable)
        outcomes[bool(unreadable), has_warned] += 1
    assert min(outcomes[True, True], outcomes[False, False]) >= 2, outcomes
