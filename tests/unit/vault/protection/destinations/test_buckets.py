# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What protect_vault tests for a bucket. AWS is simulated: it allows what the given policy allows."""

import json

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    ProtectionError,
    S3Error,
    S3RefusedError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.destinations import (
    bucket_setup,
    buckets,
)
from lab.stores import spec

KEY = "arn:aws:kms:eu-west-1:111122223333:key/default"
STORE = {"type": "s3", "bucket": "new", "prefix": "prod", "region": "eu-west-1", "access_key": "a", "secret_key": "s"}
LOCK = {"object_lock_mode": "COMPLIANCE", "object_lock_days": 7}
READ = {"s3:ListBucket", "s3:GetEncryptionConfiguration"}


class Account:
    def __init__(self):
        self.allowed, self.said, self.requires_kms, self.uploads = set(), [], False, 0

    def send(self, operation, action, **request):
        needed = {"head_bucket": {"s3:ListBucket"}, "get_bucket_encryption": READ}.get(operation, {"s3:PutObject"})
        needed |= {"s3:PutObjectRetention"} if "ObjectLockMode" in request else set()
        needed |= {"kms:GenerateDataKey"} if "SSEKMSKeyId" in request else set()
        encryption = request.get("ServerSideEncryption")
        if needed - self.allowed or (self.requires_kms and encryption == "AES256"):
            raise S3RefusedError(f"Cannot {action}", "AccessDenied", 403)
        self.uploads += operation == "create_multipart_upload"
        rules = {"Rules": [{"ApplyServerSideEncryptionByDefault": {"KMSMasterKeyID": KEY}}]}
        fixed = {"BucketRegion": "eu-west-1", "UploadId": "1", "ServerSideEncryptionConfiguration": rules}
        return {**fixed, "ServerSideEncryption": encryption}

    def prepare(self, store=STORE, installed=(), seal_key="", real_seal_key=""):
        self.said = []
        return buckets.prepare_bucket(spec(store), seal_key, installed, self.said.append, {}, lambda: real_seal_key)

    def attach_policy(self):
        policy = json.loads(bucket_setup.format_iam_policy(STORE, has_kms=True))
        self.allowed = {action for statement in policy["Statement"] for action in statement["Action"]}


@pytest.fixture
def account(monkeypatch):
    account = Account()
    monkeypatch.setattr(buckets, "open_for_tests", lambda _store: account)
    return account


@pytest.mark.parametrize("requires_kms", [False, True])
def test_our_policy_leads_to_the_default_key_and_allows_a_later_lock(account, requires_kms):
    account.requires_kms = requires_kms
    account.attach_policy()
    store = account.prepare()
    assert store["kms_key_id"] == KEY
    assert account.prepare({**store, **LOCK}, [store]) == {**store, **LOCK}
    assert {"s3:ListBucketVersions", "s3:GetObjectVersion", "s3:GetObjectRetention"} <= account.allowed


@pytest.mark.parametrize("allowed", [READ, set()], ids=["key refused", "setting unreadable"])
def test_a_fallback_from_the_default_key_is_reported(account, allowed):
    account.allowed = {*allowed, "s3:PutObject"}
    assert account.prepare()["server_side_encryption"] == "AES256"
    assert "AES256" in account.said[-1].text


def test_a_store_in_use_is_tested_only_if_it_changes(account):
    account.allowed = {*READ, "s3:PutObject"}
    store = {**STORE, "server_side_encryption": "AES256"}
    assert (account.prepare(store, [store]), account.uploads) == (store, 0)
    with pytest.raises(S3Error, match="s3:PutObjectRetention"):
        account.prepare({**store, **LOCK}, [store])


def test_a_snapshot_shows_whether_the_alias_of_the_seal_is_the_default_key(account):
    account.requires_kms = True
    account.attach_policy()
    assert account.prepare(seal_key="alias/vault", real_seal_key="other")["kms_key_id"] == KEY
    for real_seal_key in (KEY, ""):
        with pytest.raises(ProtectionError, match=r"may be Vault's seal key.*kms_key_id"):
            account.prepare(seal_key="alias/vault", real_seal_key=real_seal_key)
    for named in (KEY, "alias/vault"):
        with pytest.raises(ProtectionError, match="is Vault's seal key"):
            account.prepare({**STORE, "kms_key_id": named}, seal_key="alias/vault", real_seal_key=KEY)


def test_the_iam_policy_covers_only_the_prefix():
    policy = json.loads(bucket_setup.format_iam_policy({**STORE, "region": "cn-north-1"}, has_kms=True))
    *of_s3, of_kms = policy["Statement"]
    resources = ["arn:aws-cn:s3:::new", "arn:aws-cn:s3:::new/prod/*"]
    assert [one["Resource"] for one in of_s3] == resources
    assert of_kms["Condition"] == {
        "StringLike": {"kms:ViaService": "s3.*", "kms:EncryptionContext:aws:s3:arn": resources}
    }
    assert "arn:aws:s3:::new/*" in bucket_setup.format_iam_policy({"bucket": "new"})


@pytest.mark.parametrize(("endpoint", "region"), [(None, "eu-west-1"), ("https://minio.example.com", None)])
def test_only_the_region_that_aws_reports_becomes_an_option(account, endpoint, region):
    account.allowed, account.signing_region = {*READ, "s3:PutObject"}, "us-east-1"
    store = {name: value for name, value in {**STORE, "region": None, "endpoint_url": endpoint}.items() if value}
    assert account.prepare(store).get("region") == region
