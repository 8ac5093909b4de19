# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The gate in front of the lab's moto. It judges each request of a user's key by that key's policy.

It also adds what moto's S3 lacks: complete lifecycle rules, the lock of a multipart upload, and the refusal to shorten
a lock. The lab's own key may do everything, and calls the methods in `Gate.controls` with ``POST /_lab/NAME``.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterable
from datetime import UTC, datetime, timedelta
from typing import Any

from moto.core import DEFAULT_ACCOUNT_ID
from moto.kms.models import kms_backends
from moto.s3.models import FakeDeleteMarker, FakeKey, s3_backends
from werkzeug import Request, Response

from . import iam
from .lifecycle import Version, apply_rules

_CREDENTIAL = re.compile(r"AWS4-HMAC-SHA256 Credential=([^/]+)/[^/]*/[^/]*/([^/]*)/")
_ENCRYPTION, _KMS_KEY = "x-amz-server-side-encryption", "x-amz-server-side-encryption-aws-kms-key-id"
_LOCK_MODE, _LOCK_END = "x-amz-object-lock-mode", "x-amz-object-lock-retain-until-date"
_AWS_MANAGED_KEY = "alias/aws/s3"
"""Each user of the account may use this key through S3."""

Application = Callable[[dict[str, Any], Callable[..., Any]], Iterable[bytes]]


def _refuse(code: str, message: str, status: int = 403) -> Response:
    return Response(f"<Error><Code>{code}</Code><Message>{message}</Message></Error>", status, mimetype="text/xml")


def _format_time(time: datetime) -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ")


class Gate:
    """A WSGI application. Moto verifies no signature, so each access key is a secret."""

    def __init__(self, moto: Application, access_key: str) -> None:
        self._moto, self._access_key = moto, access_key
        self._s3 = s3_backends[DEFAULT_ACCOUNT_ID]["aws"]
        self._policies: dict[str, iam.Policy] = {}
        self._bucket_policies: dict[str, iam.Policy] = {}
        self._upload_locks: dict[str, tuple[str | None, str | None]] = {}
        self._denials: list[str] = []
        self.controls: dict[str, Callable[..., Any]] = {
            "set_policy": self._policies.__setitem__,
            "revoke_key": self._policies.__delitem__,
            "set_bucket_policy": self._bucket_policies.__setitem__,
            "list_denials": self._denials.copy,
            "age": self._age,
            "apply_lifecycle": self._apply_lifecycle,
            "count_bytes": self._count_bytes,
        }
        # A listing of versions copies each object with its content, only to mark the latest ones.
        FakeKey.__deepcopy__ = lambda key, _memo: key  # type: ignore[attr-defined]

    def __call__(self, environ: dict[str, Any], start_response: Callable[..., Any]) -> Iterable[bytes]:
        """Answer one request."""
        return self._answer(Request(environ, populate_request=False))(environ, start_response)

    def _answer(self, http: Request) -> Application:
        match = _CREDENTIAL.match(http.headers.get("Authorization", ""))
        access_key, service = match.groups() if match else ("", "")
        policy = self._policies.get(access_key)
        if access_key != self._access_key and policy is None:
            return _refuse("InvalidAccessKeyId", "This is not an access key of this lab.")
        bucket, _slash, key = http.path[1:].partition("/")
        if policy is None and bucket == "_lab":
            return Response(json.dumps(self.controls[key](*json.loads(http.get_data()))))
        if service != "s3":
            return self._moto if policy is None else _refuse("AccessDenied", "This key is only for S3.")
        headers = {name.lower(): value for name, value in http.headers}
        request = iam.Request(http.method, bucket, key, http.args, headers)
        if policy is not None and (missing := self._find_missing_permission(policy, request)):
            self._denials.append(missing)
            return _refuse("AccessDenied", f"User is not authorized to perform: {missing}")
        if bucket not in self._s3.buckets:
            return self._moto
        response = self._serve(http, request)
        if policy is not None and not iam.is_allowed([policy], "s3:GetObjectRetention", request.resource, {}):
            del response.headers[_LOCK_MODE], response.headers[_LOCK_END]
        return response

    def _find_missing_permission(self, policy: iam.Policy, request: iam.Request) -> str:
        """Return the first action with its resource that the policies do not allow, or ""."""
        # The parts of an upload have no encryption headers. A bucket policy has judged those of its first request.
        of_bucket = None if "uploadId" in request.query else self._bucket_policies.get(request.bucket)
        policies = [policy, of_bucket] if of_bucket else [policy]
        context = {f"s3:{name}": [value] for name, value in (*request.headers.items(), *request.query.items())}
        needs = [(action, request.resource) for action in iam.list_s3_actions(request)]
        if request.bucket in self._s3.buckets and request.key:
            if request.method in ("GET", "HEAD") and not self._find_version(request):
                # Without this permission, S3 does not reveal that an object is missing.
                needs.append(("s3:ListBucket", request._replace(key="").resource))
            if (actions := iam.list_kms_actions(request)) and (kms_key := self._find_kms_key(request)):
                arn, context["kms:ResourceAliases"] = self._describe_kms_key(request.bucket, kms_key)
                context["kms:ViaService"] = [f"s3.{self._s3.buckets[request.bucket].region_name}.amazonaws.com"]
                context["kms:EncryptionContext:aws:s3:arn"] = [request.resource]
                needs += [(action, arn) for action in actions]
        for action, resource in needs:
            if not iam.is_allowed(policies, action, resource, context):
                return f"{action} on resource: {resource}"
        return ""

    def _find_version(self, request: iam.Request) -> FakeKey | None:
        return self._s3.get_object(request.bucket, request.key, request.query.get("versionId"))

    def _find_kms_key(self, request: iam.Request) -> str:
        """Return the customer's KMS key that encrypts the object of the request, or ""."""
        bucket = self._s3.buckets[request.bucket]
        if request.starts_upload:
            encryption, key = request.headers.get(_ENCRYPTION), request.headers.get(_KMS_KEY)
        elif "uploadId" in request.query:
            upload = bucket.multiparts.get(request.query["uploadId"])
            encryption, key = (upload.sse_encryption, upload.kms_key_id) if upload else ("none", "")
        else:
            version = self._find_version(request)
            encryption, key = (version.encryption or "none", version.kms_key_id) if version else ("none", "")
        if not encryption and bucket.encryption:
            default = bucket.encryption["Rule"]["ApplyServerSideEncryptionByDefault"]
            encryption, key = default["SSEAlgorithm"], default.get("KMSMasterKeyID")
        return key if key and key != _AWS_MANAGED_KEY and str(encryption).startswith("aws:kms") else ""

    def _describe_kms_key(self, bucket: str, name: str) -> tuple[str, list[str]]:
        """Return the ARN and the aliases of a key that is named by its ID, its ARN or an alias."""
        region = self._s3.buckets[bucket].region_name
        short = name.rpartition(":")[2].removeprefix("key/")
        for key in kms_backends[DEFAULT_ACCOUNT_ID][region].keys.values():
            if short == key.id or short in key.aliases:
                return key.arn, list(key.aliases)
        return name if name.startswith("arn:") else f"arn:aws:kms:{region}:{DEFAULT_ACCOUNT_ID}:key/{name}", []

    def _serve(self, http: Request, request: iam.Request) -> Response:
        bucket = self._s3.buckets[request.bucket]
        if "lifecycle" in request.query:
            return self._serve_lifecycle(http, bucket)
        if "retention" in request.query and (version := self._find_version(request)):
            return self._serve_retention(http, version)
        asks_for_any_key = request.headers.get(_ENCRYPTION) == "aws:kms" and _KMS_KEY not in request.headers
        if asks_for_any_key and bucket.encryption:
            # Moto would take the bucket's default key.
            http.environ["HTTP_" + _KMS_KEY.upper().replace("-", "_")] = _AWS_MANAGED_KEY
        response = Response.from_app(self._moto, http.environ, buffered=True)
        response.automatically_set_content_length = False
        if request.method == "POST" and response.status_code == 200:
            self._lock_upload(request, response)
        return response

    def _serve_lifecycle(self, http: Request, bucket: Any) -> Response:
        """Keep the rules as they were sent, because moto drops the filters on the size and other fields."""
        if http.method != "GET":
            bucket.lifecycle_xml = http.get_data()
            return Response(status=200 if http.method == "PUT" else 204)
        if not getattr(bucket, "lifecycle_xml", b""):
            return _refuse("NoSuchLifecycleConfiguration", "The lifecycle configuration does not exist", 404)
        minimum = {"x-amz-transition-default-minimum-object-size": "all_storage_classes_128K"}
        return Response(bucket.lifecycle_xml, headers=minimum, mimetype="text/xml")

    def _serve_retention(self, http: Request, version: FakeKey) -> Response:
        if http.method == "GET":
            if not version.lock_mode:
                return _refuse("NoSuchObjectLockConfiguration", "The object has no lock", 404)
            fields = f"<Mode>{version.lock_mode}</Mode><RetainUntilDate>{version.lock_until}</RetainUntilDate>"
            return Response(f"<Retention>{fields}</Retention>", mimetype="text/xml")
        wanted = dict(re.findall(r"<(Mode|RetainUntilDate)>([^<]+)", http.get_data(as_text=True)))
        mode, end = wanted.get("Mode"), wanted.get("RetainUntilDate")
        if version.is_locked(governance_bypass="x-amz-bypass-governance-retention" in http.headers):
            is_shorter = not end or datetime.fromisoformat(end) < datetime.fromisoformat(version.lock_until)
            if is_shorter or mode != version.lock_mode:
                return _refuse("AccessDenied", "Access Denied because object protected by object lock.")
        version.lock_mode, version.lock_until = mode, end
        return Response()

    def _lock_upload(self, request: iam.Request, response: Response) -> None:
        """Give the object of a multipart upload the lock that the first request has asked for, or the bucket's."""
        bucket = self._s3.buckets[request.bucket]
        if "uploads" in request.query:
            [upload_id] = re.findall(r"<UploadId>([^<]+)", response.get_data(as_text=True))
            self._upload_locks[upload_id] = request.headers.get(_LOCK_MODE), request.headers.get(_LOCK_END)
        elif "uploadId" in request.query and bucket.object_lock_enabled:
            mode, end = self._upload_locks.pop(request.query["uploadId"], (None, None))
            if not mode and bucket.has_default_lock:
                mode, end = bucket.default_lock_mode, bucket.default_retention()
            if mode:
                self._s3.put_object_retention(request.bucket, request.key, None, (mode, end))

    def _list_versions(self, bucket: str) -> list[Any]:
        return [version for _key, versions in self._s3.buckets[bucket].keys.lists() for version in versions]

    def _count_bytes(self, bucket: str) -> int:
        return sum(version.size for version in self._list_versions(bucket) if isinstance(version, FakeKey))

    def _age(self, bucket: str, seconds: float) -> None:
        for version in self._list_versions(bucket):
            version.last_modified -= timedelta(seconds=seconds)
            if getattr(version, "lock_until", None):
                end = datetime.fromisoformat(version.lock_until) - timedelta(seconds=seconds)
                version.lock_until = _format_time(end)

    def _apply_lifecycle(self, name: str, rules: str, time: str) -> None:
        bucket, at = self._s3.buckets[name], datetime.fromisoformat(time).astimezone(UTC)
        parsed = json.loads(rules, object_hook=_parse_date)
        for key, stored in list(bucket.keys.lists()):
            by_id = {version.version_id: version for version in stored}
            before = [self._describe(version, at) for version in stored]
            remaining: list[Any] = []
            for version in apply_rules(parsed, key, before, at, is_versioned=bucket.is_versioned):
                # The marker gets the real time, because moto orders the versions by their times.
                remaining.append(by_id[version.id] if version.id else FakeDeleteMarker(remaining[-1]))
                if not version.is_marker:
                    remaining[-1].set_storage_class(version.storage_class)
            bucket.keys.setlist(key, remaining)
            if not remaining:
                bucket.keys.pop(key)

    def _describe(self, version: Any, at: datetime) -> Version:
        modified = version.last_modified.replace(tzinfo=UTC)
        if isinstance(version, FakeDeleteMarker):
            return Version(version.version_id, modified, is_marker=True)
        is_retained = bool(version.lock_until) and datetime.fromisoformat(version.lock_until) > at
        return Version(
            version.version_id,
            modified,
            version.size,
            storage_class=version.storage_class,
            is_locked=is_retained or version.lock_legal_status == "ON",
            tags=self._s3.tagger.get_tag_dict_for_resource(version.arn),
        )


def _parse_date(fields: dict[str, Any]) -> dict[str, Any]:
    return {**fields, "Date": datetime.fromisoformat(fields["Date"])} if "Date" in fields else fields
