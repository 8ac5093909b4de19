# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The cloud services for Vault and the snapshots: S3 and KMS simulated by moto, and SeaweedFS, a real S3 server.

Other accounts on this machine can connect to these servers, so each server accepts only its own random access key.
"""

from __future__ import annotations

import json
import secrets
import sys
from collections.abc import Mapping
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from functools import cached_property, partial
from pathlib import Path
from typing import Any

import boto3
import botocore.session
import requests
from botocore.config import Config
from botocore.exceptions import BotoCoreError, ClientError

from .binaries import SEAWEEDFS, binary
from .processes import Server, free_port

_REGION = "eu-central-1"

SMALL_PART_BYTES = 256 * 1024
"""The smallest part of an upload that the lab's moto accepts. S3 needs 5 MiB, which takes long to hash."""
ACCEPTS_FULL_KEY = {"custodes_accept_risks": ["unlocked_store", "writing_kit_key"]}
"""The variable with which protect_vault takes a server's own key, which has all permissions, for agents and kit."""


class S3Server(Server):
    """An S3 server at `endpoint`, with one access key that has all permissions."""

    region = _REGION
    endpoint: str

    @cached_property
    def access_key(self) -> str:
        """The access key of this server. Moto verifies no signatures, so its access key must stay secret."""
        return secrets.token_hex(16)

    @cached_property
    def secret_key(self) -> str:
        """The secret key of this server."""
        return secrets.token_hex(16)

    @property
    def environment(self) -> dict[str, str]:
        """Environment variables that make an AWS client use only this server."""
        return {
            "AWS_ACCESS_KEY_ID": self.access_key,
            "AWS_SECRET_ACCESS_KEY": self.secret_key,
            "AWS_REGION": self.region,
            "AWS_DEFAULT_REGION": self.region,
            "AWS_ENDPOINT_URL": self.endpoint,
            "AWS_EC2_METADATA_DISABLED": "true",
        }

    def create_bucket(self, name: str, *, versioned: bool = False, locked: bool = False, kms_key: str = "") -> str:
        """Create an S3 bucket and return its name. A bucket with object lock is always versioned.

        `kms_key` is the key of the bucket's default encryption.
        """
        s3 = self.s3()
        s3.create_bucket(
            Bucket=name,
            CreateBucketConfiguration={"LocationConstraint": self.region},
            ObjectLockEnabledForBucket=locked,
        )
        if versioned:
            s3.put_bucket_versioning(Bucket=name, VersioningConfiguration={"Status": "Enabled"})
        if kms_key:
            self.set_default_key(name, kms_key)
        return name

    def set_default_key(self, bucket: str, kms_key: str) -> None:
        """Make a KMS key the default for the new objects of a bucket."""
        rule = {"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "aws:kms", "KMSMasterKeyID": kms_key}}
        self.s3().put_bucket_encryption(Bucket=bucket, ServerSideEncryptionConfiguration={"Rules": [rule]})

    def create_key(self, policy: str) -> dict[str, str]:
        """Return the key of a new user with an IAM policy."""
        raise NotImplementedError

    def create_keys(self, bucket: str, prefix: str = "") -> tuple[dict[str, str], dict[str, str]]:
        """Return the keys of the agents and of the kit, with the policies that protect_vault writes."""
        store = {"bucket": bucket, "prefix": prefix}
        return self.create_key(self._format_policy(store, "agent")), self.create_key(
            self._format_policy(store, "reader")
        )

    def _format_policy(self, store: Mapping[str, Any], user: str) -> str:
        # The other users of this file may lack the collection.
        from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.destinations import (
            bucket_setup,
        )

        return bucket_setup.format_iam_policy(store, only_reads=user == "reader", has_kms=isinstance(self, Moto))

    def expire_versions(self, bucket: str) -> str:
        """Give a bucket the lifecycle rule without which its versions are a risk, and return its name."""
        actions = {
            "NoncurrentVersionExpiration": {"NoncurrentDays": 7},
            "Expiration": {"ExpiredObjectDeleteMarker": True},
        }
        rule = {"ID": "lab", "Status": "Enabled", "Filter": {"Prefix": ""}, **actions}
        self.s3().put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": [rule]})
        return bucket

    def s3(self) -> Any:
        """Return the S3 client of boto3. It is cached, because its creation takes 0.2 s of CPU time."""
        return self._s3

    @cached_property
    def _s3(self) -> Any:
        return self._client("s3")

    def connect(self, key: Mapping[str, str]) -> Any:
        """Return the S3 client of another key."""
        return self._client("s3", key)

    def _client(self, service: str, key: Mapping[str, str] | None = None) -> Any:
        # Ignore AWS_PROFILE, which may name a profile that does not exist.
        session = botocore.session.Session(session_vars={"profile": (None, None, None, None)})
        return boto3.session.Session(botocore_session=session).client(
            service,
            endpoint_url=self.endpoint,
            region_name=self.region,
            aws_access_key_id=key["access_key"] if key else self.access_key,
            aws_secret_access_key=key["secret_key"] if key else self.secret_key,
            config=Config(proxies={}, retries={"max_attempts": 1}),
        )


class Moto(S3Server):
    """S3 and KMS over HTTP. Buckets and keys are in memory and are lost when the process ends."""

    def __init__(self, directory: Path, address: str = "127.0.0.1") -> None:
        port = free_port()
        self.endpoint = f"http://{address}:{port}"
        # -I prevents the modules in this directory from shadowing other modules with the same name.
        command = [sys.executable, "-I", str(Path(__file__).with_name("moto_server.py")), address, str(port)]
        env = {"LAB_ACCESS_KEY": self.access_key, "S3_UPLOAD_PART_MIN_SIZE": str(SMALL_PART_BYTES)}
        super().__init__("moto", command, directory, ready=self._answers, env=env)

    def create_key(self, policy: str) -> dict[str, str]:
        """Return the key of a new user with an IAM policy, by which the gate judges each request."""
        key = {"access_key": secrets.token_hex(16), "secret_key": secrets.token_hex(16)}
        self.set_policy(key, policy)
        return key

    def get_key(self, user: str) -> dict[str, str]:
        """Return the key of the ``agent`` or of a ``reader``, with the policy of protect_vault for every bucket."""
        key = {"access_key": f"{self.access_key}-{user}", "secret_key": self.secret_key}
        self.set_policy(key, self._format_policy({"bucket": "*"}, user))
        return key

    def set_policy(self, key: Mapping[str, str], policy: str) -> None:
        """Replace the IAM policy of a key."""
        self._control("set_policy", key["access_key"], json.loads(policy))

    def revoke_key(self, key: Mapping[str, str]) -> None:
        """Make each further request of a key fail with InvalidAccessKeyId."""
        self._control("revoke_key", key["access_key"])

    def set_bucket_policy(self, bucket: str, policy: str) -> None:
        """Judge the requests of all keys from `create_key` also by this policy, whatever its Principal is."""
        self._control("set_bucket_policy", bucket, json.loads(policy))

    def list_denials(self) -> list[str]:
        """Return each permission that a request has lacked, as ``ACTION on resource: ARN``."""
        return list(self._control("list_denials"))

    def age(self, bucket: str, time: timedelta) -> None:
        """Move the time and the lock's end of each version and delete marker into the past."""
        self._control("age", bucket, time.total_seconds())

    def apply_lifecycle(self, bucket: str, at: datetime) -> None:
        """Run the bucket's lifecycle rules once, as S3 would at that time. A new delete marker gets the real time."""
        try:
            rules = self.s3().get_bucket_lifecycle_configuration(Bucket=bucket)["Rules"]
        except ClientError as error:
            if error.response["Error"]["Code"] != "NoSuchLifecycleConfiguration":
                raise
            return
        self._control("apply_lifecycle", bucket, json.dumps(rules, default=datetime.isoformat), at.isoformat())

    def count_bytes(self, bucket: str) -> int:
        """Return the size of all versions in a bucket."""
        return int(self._control("count_bytes", bucket))

    def _control(self, name: str, *arguments: Any) -> Any:
        with requests.Session() as session:
            session.trust_env = False
            url = f"{self.endpoint}/_lab/{name}"
            response = session.post(url, data=json.dumps(arguments), headers=self._unsigned(), timeout=60)
        response.raise_for_status()
        return response.json()

    def create_kms_key(self) -> str:
        """Create a symmetric key and return its ID."""
        return str(self._client("kms").create_key(Description="custodes lab")["KeyMetadata"]["KeyId"])

    @cached_property
    def key_id(self) -> str:
        """ID of the default key of all clusters, created on first use."""
        return self.create_kms_key()

    def _unsigned(self) -> dict[str, str]:
        credential = f"Credential={self.access_key}/20260101/{self.region}/s3/aws4_request"
        return {"Authorization": f"AWS4-HMAC-SHA256 {credential}, SignedHeaders=host, Signature=none"}

    def _answers(self) -> bool:
        with requests.Session() as session:
            session.trust_env = False
            try:
                return session.get(f"{self.endpoint}/moto-api/data.json", headers=self._unsigned(), timeout=2).ok
            except requests.RequestException:
                return False


class SeaweedFS(S3Server):
    """SeaweedFS, a real S3 server with checksums, versions, object locks and paginated listings."""

    def __init__(self, directory: Path, address: str = "127.0.0.1") -> None:
        ports = {name: free_port() for name in ("master", "volume", "filer", "s3", "admin")}
        self.endpoint = f"http://{address}:{ports['s3']}"
        # Each server has a second port, for gRPC.
        options = {f"{name}.port": port for name, port in ports.items()}
        options |= {f"{name}.port.grpc": free_port() for name in ports}
        switches = ["webdav=false", "admin.ui=false", "master.telemetry=false", "s3.iam.readOnly=false"]
        # Two servers would compete for the default ports of these unused services.
        switches += ["s3.port.iceberg=0", "s3.port.lance=0", "metricsPort=0"]
        command = [
            *(str(binary(SEAWEEDFS)), "mini", f"-dir={directory / 'data'}", f"-ip={address}", f"-ip.bind={address}"),
            *(f"-{name}={port}" for name, port in options.items()),
            *(f"-{switch}" for switch in switches),
        ]
        super().__init__("seaweedfs", command, directory, ready=self._answers, env=self._key())
        (directory / "data").mkdir(mode=0o700, parents=True)

    def create_key(self, policy: str) -> dict[str, str]:
        """Return the key of a new user with an IAM policy."""
        iam, name = self._client("iam"), f"user-{secrets.token_hex(4)}"
        iam.create_user(UserName=name)
        created = iam.create_policy(PolicyName=name, PolicyDocument=policy)
        iam.attach_user_policy(UserName=name, PolicyArn=created["Policy"]["Arn"])
        key = iam.create_access_key(UserName=name)["AccessKey"]
        return {"access_key": key["AccessKeyId"], "secret_key": key["SecretAccessKey"]}

    def revoke_key(self, key: Mapping[str, str]) -> None:
        """Delete a key of `create_key`."""
        iam = self._client("iam")
        for name in (user["UserName"] for user in iam.list_users()["Users"]):
            for held in iam.list_access_keys(UserName=name)["AccessKeyMetadata"]:
                if held["AccessKeyId"] == key["access_key"]:
                    iam.delete_access_key(UserName=name, AccessKeyId=key["access_key"])

    def replace_secret_key(self, secret_key: str) -> None:
        """Restart the server, so that it accepts only this secret key."""
        self.kill()
        self.secret_key = secret_key
        self.env |= self._key()
        del self._s3
        self.start()

    def _key(self) -> dict[str, str]:
        return {"AWS_ACCESS_KEY_ID": self.access_key, "AWS_SECRET_ACCESS_KEY": self.secret_key}

    def _answers(self) -> bool:
        try:
            self.s3().list_buckets()
        except (BotoCoreError, ClientError):
            return False
        return True


def steal(s3: Any, bucket: str) -> None:
    """Do what a thief with the backup's key would do: destroy each version that allows it, and hide the others."""
    soon = {"Mode": "GOVERNANCE", "RetainUntilDate": datetime.now(UTC) + timedelta(seconds=1)}
    for version in s3.list_object_versions(Bucket=bucket).get("Versions", ()):
        key = {"Bucket": bucket, "Key": version["Key"]}
        exact = {**key, "VersionId": version["VersionId"]}
        for request in (
            partial(s3.put_object_retention, **exact, Retention=soon, BypassGovernanceRetention=True),
            partial(s3.delete_object, **exact, BypassGovernanceRetention=True),
            partial(s3.delete_object, **exact),
            partial(s3.put_object, **key, Body=b"Pay us."),
            partial(s3.delete_object, **key),
        ):
            with suppress(ClientError):
                request()
