# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A client for one S3 bucket. It limits the time and the size of every response, and explains every error."""

from __future__ import annotations

import os
import sys
import time
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, closing, suppress
from datetime import datetime
from functools import cache, partial
from typing import Any

from ...base.errors import InvalidResponseError, ManifestError, S3Error, S3RefusedError, StoreError
from ...base.hiding.command_output import hide_in_output
from ...base.hiding.redaction import Redactor
from ...base.text import escape_line
from ...base.times import parse_datetime
from ...base.untrusted import estimate_memory
from ...net.aws_mfa import refuse_mfa_prompt
from ...net.deadline import SlowResponseError
from ...net.proxies import ignore_system_proxies
from ...net.tls import explain_certificate_error
from .base import get_proxy_advice, get_retry_delay
from .options import RETRIES, TIMEOUT

TRANSPORT = "custodes-transport"
"""The ID of the event handler that sends the requests."""
MAX_PAGES = 10_000
MAX_LISTING_SECONDS = 600
"""Time limit for all pages together, or ten times the timeout of the store if that is longer."""
MAX_LISTING_MIB = 256
"""Memory limit for all pages together. An object needs about 1 KiB."""
_DEFAULT_PAGE_SIZE = 1000
_LISTING_FIELDS = {"IsTruncated", "Contents", "Uploads", "Versions", "Name", "Bucket", "KeyCount"}

_PARSER_ERRORS = (ValueError, ArithmeticError, TypeError, LookupError, AttributeError)
_MAX_MESSAGE_LENGTH = 500
_MAX_TIMESTAMP_LENGTH = 64
_HEAD_CODES = {"403": "AccessDenied", "Forbidden": "AccessDenied", "404": "NoSuchKey", "301": "PermanentRedirect"}
"""Error codes for responses to HEAD requests, which have no body with a code."""
_ADVICE = {
    "NoSuchBucket": "Create the bucket, or correct the bucket, region or endpoint_url option.",
    "NoSuchKey": "List the snapshots in this store, and use one of them.",
    "AccessDenied": "Grant the permissions in docs/reference/backup-rules.md, including those for the KMS key.",
    "RequestTimeTooSkewed": "Correct this host's clock.",
    "InvalidObjectState": (
        "The object is in an archive storage class. Restore it in S3 first, or use another copy. Check the storage "
        "class of both the snapshot and its manifest."
    ),
    "ConditionalRequestConflict": "Another request has changed this key. Run this again to start a new upload.",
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
_CREDENTIAL_REQUESTS = ("AssumeRole", "GetRoleCredentials", "CreateOAuth2Token")
_KMS_KEY_ERRORS = {"KMS.DisabledException", "KMS.NotFoundException", "KMS.KMSInvalidStateException"}
_THROTTLING_ERRORS = {"SlowDown", "Throttling", "RequestLimitExceeded", "TooManyRequests", "KMS.ThrottlingException"}


class InvalidObjectError(StoreError, ManifestError):
    """The headers of one object cannot be parsed. Its writer chooses them, so the other objects are not affected."""


class _InterruptedError(StoreError):
    """The connection ended during a download. botocore retries a request only until its headers have arrived."""


def format_label(options: Mapping[str, Any]) -> str:
    """Return ``s3://bucket/prefix``."""
    return f"s3://{options['bucket']}/{str(options.get('prefix') or '').strip('/')}".rstrip("/")


def make_client(options: Mapping[str, Any], timeout: int, retries: int, *, signs: bool = True) -> Any:
    """Return a botocore client without sending a request.

    If the options have no credentials, the default AWS credential chain is used: the environment, the AWS
    profile, or the instance role.
    Endpoints, proxies and CA bundles in the environment or the AWS configuration are ignored, because they could send
    snapshots to an unexpected host.

    Args:
        options: Options of the destination.
        timeout: Read timeout in seconds.
        retries: Number of retries of a request. The delays are up to 1, 2, 4, ... seconds.
        signs: False for anonymous requests.

    Returns:
        The client.

    Raises:
        StoreError: botocore is not installed, or an option is invalid.
    """
    label = format_label(options)
    try:
        from botocore import UNSIGNED  # noqa: PLC0415
        from botocore.config import Config  # noqa: PLC0415 - not needed for directories
        from botocore.exceptions import BotoCoreError  # noqa: PLC0415
        from botocore.session import Session  # noqa: PLC0415

        from .s3_transport import Transport  # noqa: PLC0415
    except ImportError as error:
        raise StoreError(
            f"Cannot use {label}: {sys.executable} cannot import boto3 ({error}). Install it: {sys.executable} -m pip "
            "install boto3."
        ) from error
    ca_cert = options.get("ca_cert")
    if ca_cert and not os.access(ca_cert, os.R_OK):
        raise StoreError(f"Cannot use {label}: its ca_cert {ca_cert} cannot be read. Correct the path or its mode.")
    # These settings select other AWS host names or signatures, so they would override or break endpoint_url.
    variants = {"use_dualstack_endpoint": False, "use_fips_endpoint": False, "signature_version": "s3v4"}
    config = Config(
        **(variants if options.get("endpoint_url") else {}),
        defaults_mode="legacy",
        retries={"mode": "standard", "total_max_attempts": retries + 1},
        proxies={},
        ignore_configured_endpoint_urls=True,
        # The upload has its own checksum, computed once. The caller verifies data that is read back.
        request_checksum_calculation="when_required",
        response_checksum_validation="when_required",
        s3={
            "addressing_style": options.get("addressing_style") or "auto",
            "use_accelerate_endpoint": False,
            **({"use_dualstack_endpoint": False} if options.get("endpoint_url") else {}),
            # The signature covers the checksum, and the checksum covers the body. With TLS, one hash is enough.
            "payload_signing_enabled": str(options.get("endpoint_url") or "").startswith("http://"),
        },
        user_agent_extra="custodes.security_dr",
    )
    ignore_system_proxies()
    try:
        session = Session(profile=options.get("profile"), session_vars=_get_session_variables(options))
        refuse_mfa_prompt(session, options.get("region"))
        session.register_component("data_loader", _get_loader())
        session.get_component("response_parser_factory").set_parser_defaults(timestamp_parser=timestamp)
        if options.get("proxies"):
            # The providers of credentials create their own clients, such as the one for STS.
            session.set_default_client_config(Config(proxies=dict(options["proxies"])))
        client = session.create_client(
            "s3",
            region_name=options.get("region"),
            endpoint_url=options.get("endpoint_url"),
            aws_access_key_id=options.get("access_key"),
            aws_secret_access_key=options.get("secret_key"),
            aws_session_token=options.get("session_token"),
            config=config if signs else config.merge(Config(signature_version=UNSIGNED)),
        )
    except (BotoCoreError, ValueError, OSError) as error:
        reason = quote_safely(options, error)
        raise StoreError(f"Cannot use {label}: {reason}. Check its options and the environment variables.") from None
    client.meta.events.register("before-send.s3", Transport(options, label, timeout).send, unique_id=TRANSPORT)
    client.meta.events.register_first("needs-retry.s3", partial(_get_rate_limit_delay, retries))
    return client


@cache
def _get_loader() -> Any:
    """Return one loader for all clients, because each loader keeps its own copy of the large service models."""
    from botocore.loaders import Loader  # noqa: PLC0415

    # A file in AWS_DATA_PATH or ~/.aws/models could replace the rules that select the endpoint.
    return Loader([Loader.BUILTIN_DATA_PATH], include_default_search_paths=False)


def quote_safely(options: Mapping[str, Any], text: object) -> str:
    """Return a text of botocore or of the service, shortened and without the secrets of the destination.

    The agent and action plugins report errors without a module's redaction. A traceback would show the original
    text, so raise the new error without its cause.
    """
    if type(text).__name__ == "CredentialRetrievalError":
        text = hide_in_output(str(text))  # The error quotes the output of a credential_process.
    redactor = Redactor([options, {"token": os.environ.get("AWS_SESSION_TOKEN")}])
    return escape_line(redactor.text(str(text)[: 100 * _MAX_MESSAGE_LENGTH])[:_MAX_MESSAGE_LENGTH])


def _get_session_variables(options: Mapping[str, Any]) -> dict[str, tuple[None, None, Any, None]]:
    """Return the botocore settings that have a fixed value, regardless of the environment."""
    # Client-side monitoring sends the access key and the session token of each request to a UDP port.
    fixed: dict[str, Any] = {"csm_enabled": False}
    if options.get("access_key") and options.get("region") and not options.get("profile"):
        # The options are complete, so an unknown AWS_PROFILE or a damaged file must not stop a backup.
        fixed.update(profile=None, config_file=os.devnull, credentials_file=os.devnull)
    return {name: (None, None, value, None) for name, value in fixed.items()}


def _get_rate_limit_delay(retries: int, response: Any, attempts: int, operation: Any, **_event: Any) -> float | None:
    """Return the seconds until the retry after HTTP 429 or a conflict of two writes. botocore retries neither."""
    if response is None or attempts > retries:
        return None
    is_conflict = response[1].get("Error", {}).get("Code") == "ConditionalRequestConflict"
    if is_conflict and operation.name == "CompleteMultipartUpload":
        # S3 requires a new upload with all parts, and those are no longer in memory.
        return None
    return get_retry_delay(response[0].headers, attempts) if is_conflict or response[0].status_code == 429 else None


def timestamp(value: Any) -> datetime:
    """Parse a response timestamp as UTC. Raise ValueError if it is invalid.

    Listing timestamps are parsed without dateutil, which would double the time that a long listing takes.
    """
    from botocore.utils import parse_timestamp  # noqa: PLC0415 - as above

    # dateutil takes quadratic time for a long number, and blocks all threads meanwhile, so no deadline would apply.
    if isinstance(value, str) and len(value) > _MAX_TIMESTAMP_LENGTH:
        raise ValueError(f"a timestamp is longer than {_MAX_TIMESTAMP_LENGTH} characters")
    # S3's XML has ISO 8601 times, but its headers have HTTP dates.
    with suppress(ValueError):
        return parse_datetime(value)
    parsed: datetime = parse_timestamp(value)
    return parsed


class Bucket:
    """Send requests to one bucket. Each request returns a response or raises StoreError.

    Attributes:
        options: Options of the destination.
        label: ``s3://bucket/prefix``.
    """

    def __init__(self, options: Mapping[str, Any], client: Any = None) -> None:
        self.options = options
        self.label = format_label(options)
        self.name: str = options["bucket"]
        self._retries: int = options.get("retries", RETRIES)
        self._client = client or make_client(options, options.get("timeout", TIMEOUT), self._retries)

    @property
    def signing_region(self) -> str:
        """The region from the options, from the environment, or botocore's default."""
        return str(self._client.meta.region_name)

    def without_retries(self) -> Bucket:
        """Return the same bucket with a short timeout and without retries."""
        return Bucket(self.options, make_client(self.options, timeout=10, retries=0))

    def ask_without_key(self) -> Mapping[str, str]:
        """Return the headers with which the service answers an anonymous request, or {}. AWS names the region there."""
        with suppress(StoreError):
            return self.connect()
        return {}

    def connect(self) -> Mapping[str, str]:
        """Like `ask_without_key`, but raise StoreError if the service does not answer."""
        from botocore.exceptions import BotoCoreError, ClientError  # noqa: PLC0415

        try:
            response = make_client(self.options, timeout=10, retries=1, signs=False).head_bucket(Bucket=self.name)
        except ClientError as error:
            response = error.response
        except BotoCoreError as error:
            raise self._explain(error, "find the bucket", "head_bucket") from None
        return dict(response["ResponseMetadata"]["HTTPHeaders"])

    def send(self, operation: str, action: str, **arguments: Any) -> dict[str, Any]:
        """Send one request, with retries for temporary errors.

        Args:
            operation: Name of the botocore method, such as ``upload_part``.
            action: Text that follows "Cannot" in an error message: ``upload vault-20261124T053000Z.snap``.
            arguments: Arguments of the botocore method.

        Returns:
            The response.

        Raises:
            S3Error: The service returned an error.
            StoreError: The service did not respond.
        """
        from botocore.exceptions import BotoCoreError, ClientError  # noqa: PLC0415
        from botocore.parsers import ResponseParserError  # noqa: PLC0415

        try:
            response: dict[str, Any] = getattr(self._client, operation)(Bucket=self.name, **arguments)
        except (ClientError, BotoCoreError) as error:
            raise self._explain(error, action, operation) from None
        except (ResponseParserError, *_PARSER_ERRORS) as error:
            kind = InvalidObjectError if operation == "get_object" else InvalidResponseError
            raise kind(str(self.invalid_response(action, operation, quote_safely(self.options, error)))) from None
        except StoreError:
            raise
        except RecursionError:
            reason = "it repeats a redirect, or is nested too deeply"
            raise self.invalid_response(action, operation, reason) from None
        except Exception as error:  # noqa: BLE001 - it becomes a StoreError
            raise self.invalid_response(action, operation, type(error).__name__) from None
        return response

    def list_pages(self, operation: str, action: str, **arguments: Any) -> Iterator[dict[str, Any]]:
        """Yield every page of a listing.

        The paginators of botocore stop without an error if a truncated page has no continuation token. A service that
        supports only version 1 of ListObjects sends such pages, and the newest snapshots are on the last page.

        Args:
            operation: ``list_objects_v2``, ``list_object_versions`` or ``list_multipart_uploads``.
            action: See `send`.
            arguments: Arguments of the botocore method.

        Raises:
            StoreError: A request failed, the listing is too large, or the service does not deliver its end.
        """
        position: dict[str, str] = {}
        visited = set()
        size = 0
        seconds = max(MAX_LISTING_SECONDS, 10 * (self.options.get("timeout") or 0))
        deadline = time.monotonic() + seconds
        for _page_number in range(MAX_PAGES):
            if operation == "list_objects" and "StartAfter" in arguments:
                arguments["Marker"] = arguments.pop("StartAfter")
            try:
                page = self.send(operation, action, **{**arguments, **position})
            except S3Error as error:
                if (operation, error.status) != ("list_objects_v2", 501) or position:
                    raise
                operation = "list_objects"
                continue
            if not _LISTING_FIELDS & set(page):
                raise self.invalid_response(action, operation, "the response is not a listing")
            size += estimate_memory(page)
            if size > MAX_LISTING_MIB * 2**20:
                reason = f"the listing needs more than {MAX_LISTING_MIB} MiB of memory"
                raise self.invalid_response(action, operation, reason)
            yield page
            if not _is_truncated(page, position):
                return
            next_operation, position = _get_next_request(operation, page)
            if not position or str(position) in visited:
                raise self.invalid_response(action, operation, "the listing is incomplete, and has no next page")
            # SeaweedFS replaces a control character in its token, so the next page would begin after other keys.
            if "\ufffd" in "".join(position.values()):
                reason = "a page ends with a key that has an invalid character"
                raise self.invalid_response(action, operation, reason)
            if time.monotonic() > deadline:
                raise self.invalid_response(action, operation, f"the listing was not complete after {seconds} seconds")
            visited.add(str(position))
            operation = next_operation
        raise self.invalid_response(action, operation, f"the listing has more than {MAX_PAGES} pages")

    def invalid_response(self, action: str, operation: str, reason: str) -> StoreError:
        """Return the error for a successful response that cannot be used."""
        return InvalidResponseError(f"{self._describe(action, operation)} returned an invalid response: {reason}.")

    def chunks(self, body: Any, key: str, action: str, size: int, **version: str) -> Iterator[bytes]:
        """Stream the body of an object, and resume it after a lost connection. Raises StoreError."""
        offset = 0
        with ExitStack() as stack:
            for retries_left in range(self._retries, -1, -1):
                try:
                    for chunk in self._read_body(body, action, size):
                        offset += len(chunk)
                        yield chunk
                except _InterruptedError:
                    if not retries_left:
                        raise
                    response = self.send(
                        "get_object", action, Key=key, **version, **({"Range": f"bytes={offset}-"} if offset else {})
                    )
                    body = stack.enter_context(closing(response["Body"]))
                    if offset and not response.get("ContentRange", "").startswith(f"bytes {offset}-"):
                        raise
                else:
                    return

    def _read_body(self, body: Any, action: str, size: int) -> Iterator[bytes]:
        from botocore.exceptions import BotoCoreError  # noqa: PLC0415

        try:
            yield from body.iter_chunks(size)
        except BotoCoreError as error:
            # botocore wraps the exception of urllib3, which wraps the exception of the socket.
            if isinstance(cause := getattr(error.__context__, "__context__", None), SlowResponseError):
                raise self.invalid_response(action, "get_object", str(cause)) from None
            failure = self._explain(error, action, "get_object")
            is_interrupted = type(error).__name__ in ("ResponseStreamingError", "IncompleteReadError")
            raise (_InterruptedError(str(failure)) if is_interrupted else failure) from None
        except Exception as error:  # noqa: BLE001 - it becomes a StoreError
            # botocore does not wrap every exception of urllib3, such as the one for an invalid TLS record.
            raise self.invalid_response(action, "get_object", type(error).__name__) from None

    def _describe(self, action: str, operation: str) -> str:
        endpoint = str(self._client.meta.endpoint_url)
        proxy = (self.options.get("proxies") or {}).get(endpoint.partition(":")[0], "")
        proxy_note = f" through the proxy {proxy.rpartition('@')[2]}" if proxy else ""
        request = self._client.meta.method_to_api_mapping[operation]
        return f"Cannot {action} in {self.label} at {quote_safely(self.options, endpoint)}{proxy_note}: {request}"

    def _explain(self, error: Any, action: str, operation: str) -> StoreError:
        start = self._describe(action, operation)
        if not isinstance(getattr(error, "response", None), dict):
            reason = quote_safely(self.options, error).rstrip(".")
            if operation == "get_object" and (cause := _find_header_error(error)):
                return InvalidObjectError(
                    f"{start} returned headers that cannot be parsed ({cause}). Remove the object's metadata."
                )
            if type(error).__name__.startswith(("CredentialRetrieval", "Login")):
                return StoreError(f"{start} got no credentials. {reason}.")
            advice = _get_no_response_advice(error, self.options)
            return StoreError(f"{start} got no response: {reason}. {advice}".rstrip())
        response, meta = error.response.get("Error", {}), error.response.get("ResponseMetadata", {})
        code, status = str(response.get("Code") or "?"), int(meta.get("HTTPStatusCode") or 0)
        code = "NoSuchBucket" if (operation, code) == ("head_bucket", "404") else _HEAD_CODES.get(code, code)
        tries = f" (tried {meta['RetryAttempts'] + 1} times)" if meta.get("RetryAttempts") else ""
        reason = quote_safely(self.options, response.get("Message") or "no reason given").rstrip(".")
        if (request := getattr(error, "operation_name", "")).startswith(_CREDENTIAL_REQUESTS):
            return StoreError(f"{start} got no credentials. {request} failed with {status}: {reason}.")
        advice = _get_advice(operation, code, status, reason)
        kind = S3RefusedError if code in ("AccessDenied", "InvalidObjectState") else S3Error
        message = f"{start} failed with {status} {quote_safely(self.options, code)}: {reason}{tries}. {advice}"
        return kind(message.rstrip(), code, status, recognized=bool(advice))


def _is_truncated(page: dict[str, Any], position: dict[str, str]) -> bool:
    # botocore parses every spelling other than "true" as False, so a token counts unless the page only repeats it.
    token = page.get("NextContinuationToken") or page.get("NextMarker")
    if token and (token not in position.values() or page.get("Contents") or page.get("CommonPrefixes")):
        return True
    if "IsTruncated" in page:
        return bool(page["IsTruncated"])
    count = sum(len(page.get(field, ())) for field in ("Contents", "CommonPrefixes", "Uploads"))
    is_full = count >= (page.get("MaxKeys") or page.get("MaxUploads") or _DEFAULT_PAGE_SIZE)
    return is_full or any(page.get(field) for field in ("NextContinuationToken", "NextMarker", "NextKeyMarker"))


def _get_next_request(operation: str, page: dict[str, Any]) -> tuple[str, dict[str, str]]:
    """Return the operation and the arguments that select the next page. The arguments are empty if there are none."""
    if operation == "list_multipart_uploads":
        last = (page.get("Uploads") or [{}])[-1]
        markers = {
            "KeyMarker": page.get("NextKeyMarker") or last.get("Key"),
            "UploadIdMarker": page.get("NextUploadIdMarker") or last.get("UploadId"),
        }
        return operation, {name: value for name, value in markers.items() if value}
    if operation == "list_object_versions":
        markers = {"KeyMarker": page.get("NextKeyMarker"), "VersionIdMarker": page.get("NextVersionIdMarker")}
        return operation, {name: value for name, value in markers.items() if value}
    if page.get("NextContinuationToken"):
        return operation, {"ContinuationToken": page["NextContinuationToken"]}
    keys = [entry.get("Key", "") for entry in page.get("Contents", ())]
    keys += [entry.get("Prefix", "") for entry in page.get("CommonPrefixes", ())]
    marker = page.get("NextMarker") or max(keys, default="")
    return "list_objects", {"Marker": marker} if marker else {}


def _get_advice(operation: str, code: str, status: int, reason: str) -> str:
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


def _get_no_response_advice(error: Exception, options: Mapping[str, Any]) -> str:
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
        return "Check endpoint_url, region, network and firewall, then run this again." + get_proxy_advice(options)
    return ""


def _find_header_error(error: Exception) -> str | None:
    """Return the reason if a botocore exception wraps a failure to parse the response headers, or None."""
    from http.client import HTTPException, LineTooLong  # noqa: PLC0415 - not needed for directories

    cause = getattr(error, "kwargs", {}).get("error")
    # The subclasses of HTTPClientError indicate network problems.
    if type(error).__name__ == "HTTPClientError" and isinstance(cause, (*_PARSER_ERRORS, RecursionError)):
        return type(cause).__name__
    # urllib3 passes the exception of http.client as an argument. Its other subclasses indicate a broken connection.
    for argument in getattr(cause, "args", ()):
        if type(argument) in (HTTPException, LineTooLong):
            return str(argument)
    return None
