# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Return the next step for an S3 error, but only if the error is recognized exactly."""

from __future__ import annotations

from ..net.tls_errors import explain_certificate_error

_ADVICE = {
    "NoSuchBucket": "Create the bucket, or correct the bucket, region or endpoint_url option.",
    "NoSuchKey": "List the snapshots in this store, and use one of them.",
    "AccessDenied": "Grant the permissions listed in docs/guides/snapshot-stores.md, including those for the KMS key.",
    "RequestTimeTooSkewed": "Correct this host's clock.",
    "InvalidObjectState": (
        "The object is in an archive storage class. Restore it in S3 first, or use another copy. Check the storage "
        "class of both the snapshot and its manifest."
    ),
    "InvalidStorageClass": "Correct the storage_class option.",
    "PermanentRedirect": "Correct the region option.",
    "AuthorizationHeaderMalformed": "Correct the region option.",
    "IllegalLocationConstraintException": "Correct the region option.",
}
_CREDENTIAL_ERRORS = {
    "InvalidAccessKeyId",
    "SignatureDoesNotMatch",
    "ExpiredToken",
    "ExpiredTokenException",
    "InvalidToken",
    "TokenRefreshRequired",
}
_KMS_KEY_ERRORS = {"KMS.DisabledException", "KMS.NotFoundException", "KMS.KMSInvalidStateException"}
_THROTTLING_ERRORS = {"SlowDown", "Throttling", "RequestLimitExceeded", "TooManyRequests", "KMS.ThrottlingException"}


def get_advice(operation: str, code: str, status: int, reason: str) -> str:
    """Return the next step, or an empty string if the error is not recognized."""
    words = reason.lower().replace(" ", "")
    if code in _CREDENTIAL_ERRORS:
        return "Check that the credentials are valid and have not expired, and that this host's clock is correct."
    if code in _KMS_KEY_ERRORS:
        return "Check that the KMS key is enabled, is in the bucket's region, and can be used with these credentials."
    if "kmsisnotconfigured" in words:
        return "Configure a KMS in the service, or set server_side_encryption to none and remove kms_key_id."
    if "capexceeded" in words:
        return "Raise the usage cap of the storage account, or use another store."
    if status in (429, 502, 503, 504) or code in _THROTTLING_ERRORS:
        return "The service is overloaded or unavailable: run this again later, or contact its operator."
    if "missingobjectlockconfiguration" in words:
        return "Enable object lock for the bucket, or remove object_lock_mode and object_lock_days."
    if operation == "delete_object" and ("protectedbyobjectlock" in words or "wormprotected" in words):
        return (
            "Object lock protects the object: wait until the lock expires, and set retention.max_age_days higher than "
            "object_lock_days."
        )
    if code == "AccessDenied" and operation.startswith("list_objects"):
        return f"{_ADVICE[code]} A listing needs s3:ListBucket. Without it, request a snapshot by name."
    if code == "NoSuchKey" and operation.startswith("list_"):
        return "Check that endpoint_url has the port of the S3 API, and does not contain the bucket name."
    return _ADVICE.get(code, "")


def _get_tls_advice(reason: str) -> str:
    """Return the next step, or an empty string if the error is not recognized."""
    if "NO_CERTIFICATE_OR_CRL_FOUND" in reason or "Is a directory" in reason:
        return "Set ca_cert to a PEM file that contains CA certificates."
    explanation = explain_certificate_error(reason) or ""
    # The AWS CLI uses these settings and may work on the same host, so explain why this client fails.
    note = "AWS_CA_BUNDLE, REQUESTS_CA_BUNDLE and ca_bundle are ignored. " if "ca_cert" in explanation else ""
    return note + explanation[:1].upper() + explanation[1:]


def get_no_response_advice(error: Exception) -> str:
    """Return the next step, or an empty string if the error is not recognized."""
    name = type(error).__name__
    if name in ("NoCredentialsError", "PartialCredentialsError"):
        return (
            "Set the access_key and secret_key options, the profile option, or the AWS_ACCESS_KEY_ID environment "
            "variable. Alternatively, assign a role to this host."
        )
    if name == "SSLError":
        return _get_tls_advice(str(error))
    if name == "ProxyConnectionError":
        return "Correct or remove this destination's proxies option. Then run this again."
    if name == "ParamValidationError":
        return "Correct the options of this destination."
    if name in ("EndpointConnectionError", "ConnectTimeoutError", "ReadTimeoutError", "ConnectionClosedError"):
        return "Check endpoint_url, region, network and firewall, then run this again."
    return ""
