# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The way from an empty bucket to a tested pair of keys. The lab's S3 simulates AWS, with IAM and KMS."""

import argparse
import io
import json
import os
import re
import shlex
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.agent.snapshot import Snapshot
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ProtectionError
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import OpenPoint
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import RiskError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.deployment.first_runs import check_lock
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection import access
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.destinations.kit_keys import (
    iter_read_problems,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.spec import StoreSpec
from integration.test_protect import User
from lab.pki import write_private


@pytest.fixture(scope="module")
def server(lab):
    cluster = lab.cluster("bucket-setup", nodes=1, awskms=False)
    cluster.initialize(wait_voters=False)
    yield cluster
    cluster.stop()


@pytest.fixture
def user(lab, server, monkeypatch, tmp_path):
    """The controller has no access to the bucket."""
    for name in [name for name in os.environ if name.startswith("AWS_")]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.chdir(tmp_path)
    user = User(server, lab.moto, locked=True, kms_key=lab.moto.key_id)
    user.accepted = {}
    for path in ("mounts/custodes", "auth/custodes", *(f"policies/acl/custodes-{role}" for role in access.ROLES)):
        user.root.request("DELETE", f"sys/{path}")
    return user


def plan(user):
    """Run --check, and return the content of the files that its commands name: the rules, and the two policies."""
    user.prepare(check_mode=True)
    commands = [shlex.split(line) for line in "\n".join(user.said).splitlines() if line.startswith("  aws ")]
    return [Path(word[7:]).read_text() for command in commands for word in command if word.startswith("file://")]


def set_up(user, moto, without=""):
    """Apply the files, and return the variables with the two keys. The kit's policy lacks one action."""
    rules, of_agent, of_kit = plan(user)
    user.s3.put_bucket_lifecycle_configuration(Bucket=user.bucket, LifecycleConfiguration=json.loads(rules))
    user.credentials = moto.create_key(of_agent)
    user.said.clear()
    return {"vault_kit_store_credentials": moto.create_key(of_kit.replace(f'"{without}"', '"s3:Nothing"'))}


def test_a_plan_needs_no_key_and_states_the_size(user):
    assert len(plan(user)) == 3
    assert user.questions == []
    assert [remark for remark in user.remarks if isinstance(remark, OpenPoint)] == []
    [size] = re.findall(r"Expected size .*\((\d+) bytes\), with snapshots of", "\n".join(user.said))
    assert 1 < int(size) / user.host.facts["server"]["program_bytes"] < 1.5


def test_a_plan_goes_on_without_a_place_for_its_files(user):
    Path("vault-bucket-setup").touch()
    assert plan(user) == []
    assert user.has_remark("are not written")


def test_the_three_files_leave_no_risk_and_survive_a_new_kms_key(user, lab, tmp_path):
    result = user.protect(**set_up(user, lab.moto))
    assert not user.has_remark("risk")
    assert "Statement" not in "".join(user.said)
    assert result["controller"]["stores"][0]["kms_key_id"] == lab.moto.key_id
    user.back_up(result, tmp_path / "state")
    lab.moto.set_default_key(user.bucket, lab.moto.create_kms_key())
    user.s3.put_object(Bucket=user.bucket, Key="prod/escrow/vault-20270101T000000Z.snap", Body=b"another key")
    assert list(iter_read_problems(list(map(StoreSpec, result["controller"]["kit_stores"])))) == []


@pytest.mark.parametrize(
    "action", ["kms:Decrypt", "s3:GetObject", "s3:GetObjectVersion", "s3:ListBucketVersions", "s3:ListBucket"]
)
def test_a_key_that_cannot_recover_stops_the_first_run(user, lab, action):
    variables = set_up(user, lab.moto, without=action)
    with pytest.raises(ProtectionError, match=f"A recovery from the kit would fail.*{action} on"):
        user.protect(**variables)
    assert user.kit == {}


@pytest.mark.parametrize("denied", ["prod/*.snap", "prod/*Z.snap.json", "prod/escrow/*", "prod/server-files/*"])
def test_the_key_reads_each_kind_of_object(user, lab, denied):
    key = set_up(user, lab.moto)["vault_kit_store_credentials"]
    for name in (
        "v-20270101T000000Z.snap",
        "v-20270101T000000Z.snap.json",
        "escrow/v-20270101T000000Z.snap",
        "server-files/0-1.snap",
    ):
        user.s3.put_object(Bucket=user.bucket, Key=f"prod/{name}", Body=b"{}")
    store = StoreSpec({"type": "s3", "bucket": user.bucket, "prefix": "prod", "endpoint_url": lab.moto.endpoint, **key})
    assert list(iter_read_problems([store])) == []
    statement = {"Effect": "Deny", "Action": "s3:GetObject", "Resource": f"arn:aws:s3:::{user.bucket}/{denied}"}
    lab.moto.set_bucket_policy(user.bucket, json.dumps({"Statement": statement}))
    assert len(list(iter_read_problems([store]))) == 1


@pytest.mark.parametrize(
    ("rules", "words"),
    [
        ([], "grows without limit"),
        ([{"Status": "Enabled", "Filter": {}, "Expiration": {"Days": 90}}], "escrow snapshot"),
    ],
)
def test_wrong_rules_are_a_risk_of_each_run(user, lab, rules, words):
    variables = set_up(user, lab.moto)
    user.s3.put_bucket_lifecycle_configuration(Bucket=user.bucket, LifecycleConfiguration={"Rules": rules})
    user.protect(**variables, custodes_accept_risks="bucket_at_risk")
    with pytest.raises(RiskError, match=f"(?s){words}.*custodes_accept_risks=bucket_at_risk"):
        user.protect(**variables)


def test_with_a_role_the_key_of_the_kit_reads_the_settings(user, lab):
    variables = set_up(user, lab.moto)
    assert user.protect(vault_store_credentials="role")["hosts"][user.host.name]["checks_lock"]
    assert user.has_remark("Only the nodes have access")
    user.kit = {}
    result = user.protect(vault_store_credentials="role", **variables)
    assert not user.has_remark("risk")
    assert result["controller"]["stores"][0]["kms_key_id"] == lab.moto.key_id
    assert variables["vault_kit_store_credentials"]["secret_key"] not in json.dumps(result["hosts"])


@pytest.mark.parametrize("is_locked", [True, False])
def test_a_node_tests_the_bucket_with_its_role(user, lab, monkeypatch, tmp_path, is_locked):
    bucket = lab.moto.create_bucket(f"role-{user.bucket}", locked=is_locked)
    # The environment stands for the role.
    for name, value in zip(("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"), lab.moto.create_keys(bucket)[0].values()):
        monkeypatch.setenv(name, value)
    store = {"type": "s3", "bucket": bucket, "endpoint_url": lab.moto.endpoint, "region": lab.moto.region}
    config = {
        "vault": {"url": user.root.connection.url, "token": "unused"},
        "state_directory": str(tmp_path),
        "destinations": [{**store, "retention": {"max_age_days": 1, "min_count": 1}, "required": True}],
    }
    write_private(tmp_path / "snapshot.json", json.dumps(config).encode())

    def run_agent(command):
        parser, out = argparse.ArgumentParser(), io.StringIO()
        Snapshot.add_arguments(parser)
        return Snapshot.run(parser.parse_args(command[2:]), {}, out), out.getvalue(), ""

    verdict = check_lock(run_agent, "a", str(tmp_path / "snapshot.json"))
    assert verdict.has_failed is not is_locked
    assert ("neither Object Lock nor versioning" in verdict.text) is not is_locked
