# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A client for one S3 bucket. Every request has a timeout, and every error message includes the response."""

from __future__ import annotations

import os
import sys
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, closing, suppress
from datetime import datetime
from functools import partial
from typing import Any

from ..base.command_output import hide_in_output
from ..base.errors import InvalidResponseError, ManifestError, RefusedError, StoreError
from ..base.redaction import Redactor
from ..base.text import escape_line
from ..base.times import parse_retry_after
from ..net.ca_file import find_system_trust_store
from ..net.deadline import SlowResponseError
from .response_limit import limit_responses
from .s3_advice import get_advice, get_no_response_advice

CONNECT_TIMEOUT = 5
"""Timeout in seconds. urllib3 also uses it while it sends a body, so a stalled upload times out too."""

TIMEOUT = 60
RETRIES = 3

_PARSER_ERRORS = (ValueError, ArithmeticError, TypeError, LookupError, AttributeError)
_MAX_MESSAGE_LENGTH = 500
_MAX_TIMESTAMP_LENGTH = 64
_HEAD_CODES = {"403": "AccessDenied", "Forbidden": "AccessDenied", "404": "NoSuchKey", "301": "PermanentRedirect"}
"""Error codes for responses to HEAD requests, which have no body with a code."""


class S3Error(StoreError):
    """The service returned an error.

    Attributes:
        code: S3 error code, such as ``NoSuchKey``.
        status: HTTP status.
        recognized: True if the cause is known, and the message includes the next step.
    """

    def __init__(self, message: str, code: str, status: int, recognized: bool = False) -> None:
        super().__init__(message)
        self.code = code
        self.status = status
        self.recognized = recognized


class S3RefusedError(S3Error, RefusedError):
    """The service denies access, or has archived the object."""


class InvalidObjectError(StoreError, ManifestError):
    """The headers of one object cannot be parsed. Its writer chooses them, so the other objects are not affected."""


class _InterruptedError(StoreError):
    """The connection ended during a download. botocore retries a request only until its headers have arrived."""


def format_label(options: Mapping[str, Any]) -> str:
    """Return ``s3://bucket/prefix``."""
    return f"s3://{options['bucket']}/{str(options.get('prefix') or '').strip('/')}".rstrip("/")


def make_client(options: Mapping[str, Any], timeout: int, retries: int) -> Any:
    """Return a botocore client without sending a request.

    If the options have no credentials, the default AWS credential chain is used: the environment, the AWS
    profile, or the instance role.
    Endpoints, proxies and CA bundles in the environment or the AWS configuration are ignored, because they could send
    snapshots to an unexpected host.

    Args:
        options: Options of the destination.
        timeout: Read timeout in seconds.
        retries: Number of retries of a request. The delays are up to 1, 2, 4, ... seconds.

    Returns:
        The client.

    Raises:
        StoreError: botocore is not installed, or an option is invalid.
    """
    label = format_label(options)
    try:
        from botocore.config import Config  # noqa: PLC0415 - not needed for directories
        from botocore.exceptions import BotoCoreError  # noqa: PLC0415
        from botocore.loaders import Loader  # noqa: PLC0415
        from botocore.session import Session  # noqa: PLC0415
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
        connect_timeout=CONNECT_TIMEOUT,
        read_timeout=timeout,
        retries={"mode": "standard", "total_max_attempts": retries + 1},
        proxies=dict(options.get("proxies") or {}),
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
    try:
        session = Session(profile=options.get("profile"), session_vars=_get_session_variables(options))
        # A file in AWS_DATA_PATH or ~/.aws/models could replace the rules that select the endpoint.
        loader = Loader([Loader.BUILTIN_DATA_PATH], include_default_search_paths=False)
        session.register_component("data_loader", loader)
        session.get_component("response_parser_factory").set_parser_defaults(timestamp_parser=timestamp)
        if options.get("proxies"):
            # The providers of credentials create their own clients, such as the one for STS.
            session.set_default_client_config(Config(proxies=dict(options["proxies"])))
        client = session.create_client(
            "s3",
            region_name=options.get("region"),
            endpoint_url=options.get("endpoint_url"),
            verify=ca_cert or find_system_trust_store(),
            aws_access_key_id=options.get("access_key"),
            aws_secret_access_key=options.get("secret_key"),
            aws_session_token=options.get("session_token"),
            config=config,
        )
    except (BotoCoreError, ValueError, OSError) as error:
        reason = quote_safely(options, error)
        raise StoreError(f"Cannot use {label}: {reason}. Check its options and the environment variables.") from None
    limit_responses(client, label, timeout)
    client.meta.events.register_first("needs-retry.s3", partial(_get_rate_limit_delay, retries))
    return client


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


def _get_rate_limit_delay(retries: int, response: Any, attempts: int, **_event: Any) -> float | None:
    """Return the seconds until the retry after HTTP 429. botocore retries only the error codes that AWS uses."""
    if response is None or response[0].status_code != 429 or attempts > retries:
        return None
    return float(min(max(1, parse_retry_after(response[0].headers.get("Retry-After", "")) or 2**attempts), 90))


def timestamp(value: Any) -> datetime:
    """Parse a response timestamp as UTC. Raise ValueError if it is invalid.

    Listing timestamps are parsed without dateutil, which would double the time that a long listing takes.
    """
    from botocore.utils import parse_timestamp  # noqa: PLC0415 - as above

    # dateutil takes quadratic time for a long number, and blocks all threads meanwhile, so no deadline would apply.
    if isinstance(value, str) and len(value) > _MAX_TIMESTAMP_LENGTH:
        raise ValueError(f"a timestamp is longer than {_MAX_TIMESTAMP_LENGTH} characters")
    # S3's XML has ISO 8601 times with Z. Before Python 3.11, fromisoformat does not support Z.
    if isinstance(value, str) and value.endswith("Z"):
        with suppress(ValueError):
            return datetime.fromisoformat(f"{value[:-1]}+00:00")
    parsed: datetime = parse_timestamp(value)
    return parsed


class Bucket:
    """Send requests to one bucket. Each request returns a response or raises StoreError.

    Attributes:
        options: Options of the destination.
        label: ``s3://bucket/prefix``.
        prefix: Prefix of the keys. It ends with a slash unless it is empty.
        timeout: Read timeout in seconds.
    """

    def __init__(self, options: Mapping[str, Any], client: Any = None) -> None:
        self.options = options
        self.label = format_label(options)
        self.name: str = options["bucket"]
        prefix = str(options.get("prefix") or "").strip("/")
        self.prefix = f"{prefix}/" if prefix else ""
        timeout, retries = options.get("timeout"), options.get("retries")
        self.timeout: int = TIMEOUT if timeout is None else timeout
        self._retries: int = RETRIES if retries is None else retries
        self._client = client or make_client(options, self.timeout, self._retries)

    def without_retries(self) -> Bucket:
        """Return the same bucket with a short timeout and without retries."""
        return Bucket(self.options, make_client(self.options, timeout=10, retries=0))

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

    def invalid_response(self, action: str, operation: str, reason: str) -> StoreError:
        """Return the error for a successful response that cannot be used."""
        return InvalidResponseError(f"{self._describe(action, operation)} returned an invalid response: {reason}.")

    def chunks(self, body: Any, key: str, action: str, size: int) -> Iterator[bytes]:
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
                        "get_object", action, Key=key, **({"Range": f"bytes={offset}-"} if offset else {})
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
            return StoreError(f"{start} got no response: {reason}. {get_no_response_advice(error)}".rstrip())
        response, meta = error.response.get("Error", {}), error.response.get("ResponseMetadata", {})
        code, status = str(response.get("Code") or "?"), int(meta.get("HTTPStatusCode") or 0)
        code = "NoSuchBucket" if (operation, code) == ("head_bucket", "404") else _HEAD_CODES.get(code, code)
        tries = f" (tried {meta['RetryAttempts'] + 1} times)" if meta.get("RetryAttempts") else ""
        reason = quote_safely(self.options, response.get("Message") or "no reason given").rstrip(".")
        if (request := getattr(error, "operation_name", "")).startswith(("AssumeRole", "GetRoleCredentials")):
            return StoreError(f"{start} got no credentials. {request} failed with {status}: {reason}.")
        advice = get_advice(operation, code, status, reason)
        kind = S3RefusedError if code in ("AccessDenied", "InvalidObjectState") else S3Error
        message = f"{start} failed with {status} {quote_safely(self.options, code)}: {reason}{tries}. {advice}"
        return kind(message.rstrip(), code, status, recognized=bool(advice))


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
