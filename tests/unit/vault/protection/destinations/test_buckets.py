# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What protect_vault tests and prints for a bucket. AWS is simulated: it allows what the given policy allows."""

import json
from contextlib import suppress

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import S3Error, S3RefusedError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.destinations import buckets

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

    def prepare(self, store=STORE, installed=()):
        self.said = []
        return buckets.prepare_bucket(store, "", installed, self.said.append, self.said.append)

    def attach_printed_policy(self):
        policy = json.loads(self.said[0][self.said[0].index("{") : self.said[0].rindex("}") + 1])
        self.allowed = {action for statement in policy["Statement"] for action in statement["Action"]}


@pytest.fixture
def account(monkeypatch):
    account = Account()
    monkeypatch.setattr(buckets, "open_for_tests", lambda _store: account)
    return account


@pytest.mark.parametrize("requires_kms", [False, True])
def test_the_printed_policy_leads_to_the_default_key_and_allows_a_later_lock(account, requires_kms):
    account.allowed, account.requires_kms = set(READ), requires_kms
    with suppress(S3Error):
        account.prepare()
    account.attach_printed_policy()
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


def test_the_iam_policy_covers_only_the_prefix_and_the_key():
    policy = json.loads(buckets.format_iam_policy({**STORE, "region": "cn-north-1", "kms_key_id": "1234"}))
    assert [one["Resource"] for one in policy["Statement"]] == [
        "arn:aws-cn:s3:::new",
        "arn:aws-cn:s3:::new/prod/*",
        "arn:aws-cn:kms:cn-north-1:*:key/1234",
    ]
    assert "arn:aws:s3:::new/*" in buckets.format_iam_policy({"bucket": "new"})


@pytest.mark.parametrize(("endpoint", "region"), [(None, "eu-west-1"), ("https://minio.example.com", None)])
def test_only_the_region_that_aws_reports_becomes_an_option(account, endpoint, region):
    account.allowed, account.signing_region = {*READ, "s3:PutObject"}, "us-east-1"
    store = {name: value for name, value in {**STORE, "region": None, "endpoint_url": endpoint}.items() if value}
    assert account.prepare(store).get("region") == region
