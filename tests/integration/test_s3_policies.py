# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The product's requests under the policies that we publish, and the simulated S3 that judges them."""

import hashlib
import json
import re
import uuid
from datetime import UTC, datetime, timedelta

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import StoreError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.lock_probe import probe_lock
from botocore.exceptions import ClientError
from lab.playbook import ROOT
from lab.stores import open_store

pytestmark = pytest.mark.quick

DAY = timedelta(days=1)
SMALL, IN_PARTS = "vault-20270101T000000Z.snap", "vault-20270102T000000Z.snap"
LARGE = b"x" * 200_000


@pytest.fixture
def moto(lab):
    return lab.moto


@pytest.fixture
def bucket(moto):
    return moto.create_bucket(f"policies-{uuid.uuid4().hex[:8]}", locked=True, kms_key=moto.key_id)


def read_documented_policies(moto, bucket):
    """Return the manual's policies of the agents and of the kit, with the names of this lab."""
    text = (ROOT / "docs/reference/backup-rules.md").read_text().replace("example-vault-backups", bucket)
    return [block for block in re.findall(r"```json\n(.*?)```", text, re.DOTALL) if '"Statement"' in block]


def connect(moto, bucket, key, **options):
    place = {"type": "s3", "bucket": bucket, "prefix": "production", "endpoint_url": moto.endpoint}
    encryption = {"server_side_encryption": "aws:kms", "kms_key_id": moto.key_id}
    return open_store({**place, **encryption, "region": moto.region, "retries": 0, **key, **options})


def read(store, name):
    with store.reader(name) as chunks:
        return b"".join(chunks)


def get_code(request, **arguments):
    with pytest.raises(ClientError) as caught:
        request(**arguments)
    return caught.value.response["Error"]["Code"]


@pytest.mark.parametrize("source", ["protect_vault", "manual"])
def test_each_key_does_its_job_and_no_more(moto, bucket, source):
    if source == "manual":
        agent_key, kit_key = map(moto.create_key, read_documented_policies(moto, bucket))
    else:
        agent_key, kit_key = moto.create_keys(bucket, "production")
    agent = connect(moto, bucket, agent_key, object_lock_mode="GOVERNANCE", object_lock_days=2, part_size_mib=5)
    kit = connect(moto, bucket, kit_key)
    earlier_denials = moto.list_denials()
    started = datetime.now(UTC) - DAY
    for name, content in {SMALL: b"small", IN_PARTS: b"x" * (6 * 2**20)}.items():
        with agent.writer(name) as writer:
            writer.write(content)
        assert agent.checksum_matches(name, hashlib.sha256(content).hexdigest()) is not False
        assert agent.check_protection(name) == []
        agent.write_file(f"{name}.json", b"{}")
        agent.extend_lock(name, started + 9 * DAY)
        assert read(agent, name) == read(kit, name) == content
    agent.delete(SMALL)
    assert agent.clean(DAY) == []
    assert not [text for text in agent.list_weaknesses() if "cannot check" in text]
    assert [stored.name for stored in kit.list_snapshots()] == [IN_PARTS]
    assert kit.look_up(IN_PARTS).has_manifest
    [earlier] = kit.open_earlier(started, "")
    assert read(earlier, SMALL) == b"small"
    assert moto.list_denials() == earlier_denials

    probe = probe_lock(agent)
    assert (probe.is_locked, probe.can_destroy) == (True, False)
    with pytest.raises(StoreError, match="s3:PutObject"):
        kit.write_file("record.json", b"{}")
    with pytest.raises(StoreError, match="s3:PutObject"):
        connect(moto, bucket, agent_key, prefix="other").write_file("record.json", b"{}")


def test_a_read_needs_the_kms_key_and_a_listing_does_not(moto, bucket):
    moto.s3().put_object(Bucket=bucket, Key="a", Body=b"a")
    policy = {"Statement": [{"Effect": "Allow", "Action": ["s3:List*", "s3:Get*"], "Resource": "*"}]}
    key = moto.create_key(json.dumps(policy))
    s3 = moto.connect(key)
    assert s3.list_objects_v2(Bucket=bucket)["KeyCount"] == 1
    assert get_code(s3.get_object, Bucket=bucket, Key="a") == "AccessDenied"
    policy["Statement"][0]["Action"].append("kms:Decrypt")
    moto.set_policy(key, json.dumps(policy))
    assert s3.get_object(Bucket=bucket, Key="a")["Body"].read() == b"a"
    moto.revoke_key(key)
    assert get_code(s3.list_objects_v2, Bucket=bucket) == "InvalidAccessKeyId"


def set_rules(moto, bucket, *rules):
    complete = [{"Status": "Enabled", "Filter": {"Prefix": ""}, **rule} for rule in rules]
    moto.s3().put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": complete})


def test_an_expiration_hides_each_object_and_frees_it_after_its_lock(moto, bucket):
    s3, now = moto.s3(), datetime.now(UTC)
    s3.put_object(Bucket=bucket, Key="free", Body=b"1")
    s3.put_object(
        Bucket=bucket, Key="held", Body=b"22", ObjectLockMode="GOVERNANCE", ObjectLockRetainUntilDate=now + 20 * DAY
    )
    earlier = {"NoncurrentVersionExpiration": {"NoncurrentDays": 1}, "Expiration": {"ExpiredObjectDeleteMarker": True}}
    set_rules(moto, bucket, {"Expiration": {"Days": 10}}, earlier)
    seen = []
    for days in (9, 2, 2, 8):
        moto.age(bucket, days * DAY)
        moto.apply_lifecycle(bucket, datetime.now(UTC))
        markers = s3.list_object_versions(Bucket=bucket).get("DeleteMarkers", [])
        seen.append((s3.list_objects_v2(Bucket=bucket)["KeyCount"], len(markers), moto.count_bytes(bucket)))
    assert seen == [(2, 0, 3), (0, 2, 3), (0, 1, 2), (0, 0, 0)]


def test_a_transition_skips_small_objects_unless_its_filter_names_a_size(moto, bucket):
    s3, archive = moto.s3(), {"Transitions": [{"Days": 30, "StorageClass": "GLACIER"}]}
    for key, body in {"large": LARGE, "small": b"1", "sized": b"22"}.items():
        s3.put_object(Bucket=bucket, Key=key, Body=body)
    set_rules(moto, bucket, archive, {**archive, "Filter": {"And": {"Prefix": "s", "ObjectSizeGreaterThan": 1}}})
    moto.apply_lifecycle(bucket, datetime.now(UTC) + 31 * DAY)
    assert s3.get_object(Bucket=bucket, Key="small")["Body"].read() == b"1"
    for key in ("large", "sized"):
        assert get_code(s3.get_object, Bucket=bucket, Key=key) == "InvalidObjectState"
