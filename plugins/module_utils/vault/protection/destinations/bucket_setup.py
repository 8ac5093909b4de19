# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write what the owner of an S3 bucket applies before the first run: two IAM policies and the lifecycle rules."""

from __future__ import annotations

import json
import re
import shlex
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from ....base.disk.files import explain, new_file
from ....base.disk.paths import make_directory
from ....base.errors import FileError
from ...stores.identity import has_same_bucket
from ...stores.regions import is_aws
from ...stores.s3_encryption import open_for_tests
from ...stores.s3_lifecycle import format_lifecycle_rules
from ...stores.spec import StoreSpec

DIRECTORY = "vault-bucket-setup"
"""It is beside the kit. It has the files of the first S3 store, and a subdirectory for each further one."""
HOW_TO_GET = "protect_vault --check writes"
AGENT_POLICY, KIT_POLICY, LIFECYCLE = "agent-policy.json", "kit-policy.json", "lifecycle.json"

_READS_OF_BUCKET = (
    *("ListBucket", "ListBucketVersions", "GetBucketVersioning", "GetBucketObjectLockConfiguration"),
    *("GetLifecycleConfiguration", "GetEncryptionConfiguration"),
)
_READS_OF_OBJECTS = ("GetObject", "GetObjectVersion", "GetObjectRetention")
_PARTITIONS = {"cn-": "aws-cn", "us-gov-": "aws-us-gov", "eusc-": "aws-eusc"}


def format_iam_policy(store: Mapping[str, Any], *, only_reads: bool = False, has_kms: bool = False) -> str:
    """Return the IAM policy of the agents, or that of the kit. Only AWS accepts the statement of `has_kms`."""
    region = str(store.get("region") or "")
    partition = next((name for start, name in _PARTITIONS.items() if region.startswith(start)), "aws")
    bucket = f"arn:{partition}:s3:::{store['bucket']}"
    objects = f"{bucket}/{store.get('prefix', '').strip('/')}".rstrip("/") + "/*"
    actions = {bucket: list(_READS_OF_BUCKET), objects: list(_READS_OF_OBJECTS)}
    if not only_reads:
        actions[bucket] += ["ListBucketMultipartUploads", "GetBucketPublicAccessBlock"]
        actions[objects] += ["PutObject", "PutObjectRetention", "AbortMultipartUpload", "DeleteObject"]
        actions[objects] += ["PutObjectTagging"] if store.get("tags") else []
    statements: list[dict[str, Any]] = [
        {"Effect": "Allow", "Resource": resource, "Action": [f"s3:{name}" for name in names]}
        for resource, names in actions.items()
    ]
    if has_kms:
        # The statement names no key, so it stays right when the bucket gets another one. With a bucket key, the
        # context is the bucket, and otherwise the object.
        condition = {"kms:ViaService": "s3.*", "kms:EncryptionContext:aws:s3:arn": [bucket, objects]}
        statements.append(
            {
                "Effect": "Allow",
                "Resource": f"arn:{partition}:kms:*:*:key/*",
                "Action": ["kms:Decrypt"] if only_reads else ["kms:Decrypt", "kms:GenerateDataKey"],
                "Condition": {"StringLike": condition},
            }
        )
    return json.dumps({"Version": "2012-10-17", "Statement": statements}, indent=2) + "\n"


def write_setup(stores: Sequence[StoreSpec], kit_directory: str) -> list[str]:
    """Write the files of each S3 store, and return its instructions. This needs no key. Raises FileError."""
    buckets, instructions = [store for store in stores if store["type"] == "s3"], []
    for store in buckets:
        name = re.sub(r"[^A-Za-z0-9.]+", "-", store.label.removeprefix("s3://"))
        directory = Path(kit_directory).with_name(DIRECTORY) / ("" if store is buckets[0] else name)
        headers = open_for_tests(store).ask_without_key()
        # A company may reach AWS under a name of its own.
        is_amazon = is_aws(store) or headers.get("server") == "AmazonS3"
        options = {"region": headers.get("x-amz-bucket-region"), **store} if is_aws(store) else store
        prefixes = [other.get("prefix", "") for other in buckets if has_same_bucket(store, other)]
        files = {
            AGENT_POLICY: format_iam_policy(options, has_kms=is_amazon),
            KIT_POLICY: format_iam_policy(options, only_reads=True, has_kms=is_amazon),
            LIFECYCLE: format_lifecycle_rules(prefixes),
        }
        try:
            make_directory(directory)
        except OSError as error:
            raise FileError(f"Cannot create {directory}: {explain(error)}.") from error
        for file_name, text in files.items():
            with new_file(directory / file_name) as file:
                file.write(text.encode())
        instructions.append(_describe(store, directory, f"custodes-{name[:48]}"))
    return instructions


def _describe(store: StoreSpec, directory: Path, user_start: str) -> str:
    endpoint = ["--endpoint-url", store["endpoint_url"]] if store.get("endpoint_url") else []
    rules = ["--bucket", store["bucket"], "--lifecycle-configuration", f"file://{directory / LIFECYCLE}"]
    commands = [["s3api", "put-bucket-lifecycle-configuration", *rules, *endpoint]]
    for holder, file in (("agent", AGENT_POLICY), ("kit", KIT_POLICY)):
        user = ["--user-name", f"{user_start}-{holder}", *([] if is_aws(store) else endpoint)]
        policy = ["--policy-name", "custodes", "--policy-document", f"file://{directory / file}"]
        commands += [["iam", "create-user", *user], ["iam", "put-user-policy", *user, *policy]]
        commands.append(["iam", "create-access-key", *user])
    title = (
        f"{directory} has the lifecycle rules of {store.label}, and the policies of its two keys. The first command "
        "replaces all rules of the bucket, so add the existing ones to its file. To apply the files, run:"
    )
    return "\n  ".join([title, *(shlex.join(["aws", *command]) for command in commands)])
