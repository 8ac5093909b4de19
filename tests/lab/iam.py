# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Judge S3 requests by IAM policies, as AWS documents it. This simulation imports no product code.

The actions of each request are those of the S3 API reference. Principals and other accounts are not simulated.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from fnmatch import fnmatchcase
from typing import Any, NamedTuple

Policy = Mapping[str, Any]
Context = Mapping[str, Sequence[str]]
"""The values of each condition key that a request has."""

_SETTINGS = {
    "versioning": "BucketVersioning",
    "object-lock": "BucketObjectLockConfiguration",
    "encryption": "EncryptionConfiguration",
    "publicAccessBlock": "BucketPublicAccessBlock",
    "lifecycle": "LifecycleConfiguration",
    "policy": "BucketPolicy",
    "policyStatus": "BucketPolicyStatus",
    "location": "BucketLocation",
    "replication": "ReplicationConfiguration",
    "acl": "BucketAcl",
    "tagging": "BucketTagging",
}
_OBJECT_SETTINGS = {
    "retention": "ObjectRetention",
    "legal-hold": "ObjectLegalHold",
    "tagging": "ObjectTagging",
    "acl": "ObjectAcl",
}
_ACTIONS_OF_HEADERS = {
    "x-amz-object-lock-mode": "s3:PutObjectRetention",
    "x-amz-object-lock-legal-hold": "s3:PutObjectLegalHold",
    "x-amz-tagging": "s3:PutObjectTagging",
    "x-amz-bypass-governance-retention": "s3:BypassGovernanceRetention",
}


class Request(NamedTuple):
    """An S3 request. `key` is empty for a request to the bucket. The names of the headers are in lower case."""

    method: str
    bucket: str
    key: str
    query: Mapping[str, str]
    headers: Mapping[str, str]

    @property
    def resource(self) -> str:
        """The ARN of the bucket or the object."""
        return f"arn:aws:s3:::{self.bucket}" + (f"/{self.key}" if self.key else "")

    @property
    def starts_upload(self) -> bool:
        """Whether this is PutObject or CreateMultipartUpload."""
        return _name_action(self) == "PutObject" and "uploadId" not in self.query


def _name_action(request: Request) -> str:
    method, query = request.method, request.query
    is_read = method in ("GET", "HEAD")
    for name, setting in (_OBJECT_SETTINGS if request.key else _SETTINGS).items():
        if name in query:
            return ("Get" if is_read else "Put") + setting
    if not request.bucket:
        return "ListAllMyBuckets"
    if not request.key:
        if not is_read:
            return {"PUT": "CreateBucket", "DELETE": "DeleteBucket"}.get(method, "Unknown")
        if "versions" in query:
            return "ListBucketVersions"
        return "ListBucketMultipartUploads" if "uploads" in query else "ListBucket"
    if "uploadId" in query:
        return {"DELETE": "AbortMultipartUpload", "GET": "ListMultipartUploadParts"}.get(method, "PutObject")
    if is_read or method == "DELETE":
        return ("GetObject" if is_read else "DeleteObject") + ("Version" if "versionId" in query else "")
    return "RestoreObject" if "restore" in query else "PutObject"


def list_s3_actions(request: Request) -> list[str]:
    """Return the actions that the request needs on its resource."""
    further = [action for header, action in _ACTIONS_OF_HEADERS.items() if header in request.headers]
    return [f"s3:{_name_action(request)}", *further]


def list_kms_actions(request: Request) -> list[str]:
    """Return the actions that the request needs on the object's KMS key, if a customer manages that key."""
    action = _name_action(request)
    if action == "PutObject":
        return ["kms:GenerateDataKey"] if request.starts_upload else ["kms:Decrypt"]
    if action not in ("GetObject", "GetObjectVersion"):
        return []
    if request.method == "GET":
        return ["kms:Decrypt"]
    return ["kms:GenerateDataKey", "kms:Decrypt"] if "x-amz-checksum-mode" in request.headers else []


def is_allowed(policies: Collection[Policy], action: str, resource: str, context: Context) -> bool:
    """Return whether a statement allows the action, and none denies it."""
    effects = {effect for policy in policies for effect in _iter_effects(policy, action, resource, context)}
    return effects == {"Allow"}


def _iter_effects(policy: Policy, action: str, resource: str, context: Context) -> Iterator[str]:
    for statement in _as_list(policy["Statement"]):
        actions = [name.lower() for name in _as_list(statement["Action"])]
        if not (_matches(action.lower(), actions) and _matches(resource, _as_list(statement["Resource"]))):
            continue
        conditions = statement.get("Condition", {})
        if all(
            _holds(operator, context.get(name, ()), _as_list(wanted))
            for operator, tests in conditions.items()
            for name, wanted in tests.items()
        ):
            yield statement["Effect"]


def _holds(operator: str, values: Sequence[str], wanted: Sequence[str]) -> bool:
    """Raise KeyError for an operator that is not simulated."""
    is_equal = any(value in wanted for value in values)
    return {
        "StringEquals": is_equal,
        "ForAnyValue:StringEquals": is_equal,
        "StringNotEquals": not is_equal,
        "StringNotEqualsIfExists": not is_equal,
        "StringLike": any(_matches(value, wanted) for value in values),
        "Null": str(not values).lower() in wanted,
    }[operator]


def _matches(value: str, patterns: Sequence[str]) -> bool:
    # IAM has only the wildcards * and ?.
    return any(fnmatchcase(value, pattern.replace("[", "[[]")) for pattern in patterns)


def _as_list(value: Any) -> list[Any]:
    return value if isinstance(value, list) else [value]
