# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The errors that an operator can resolve. `describe_unexpected` has the message for any other exception.

Every message includes the request, the address, the response and the next step.
"""

from __future__ import annotations

import traceback
from collections.abc import Mapping, Sequence
from enum import Enum
from pathlib import PurePath
from typing import Optional, TypeVar

from .text import escape_message

_Error = TypeVar("_Error", bound="CustodesError")

INTERRUPTED = "The prompt was interrupted."
"""The message after Ctrl-C at a prompt."""


class Code(Enum):
    """Failures that a procedure acts on. Messages are for people, so no decision reads them."""

    ADDRESS_REFUSED = "address_refused"
    KEY_SHARE_REFUSED = "key_share_refused"
    LOGIN_REFUSED = "login_refused"
    MISSED_KEYS = "missed_keys"
    NEW_TOKEN_REFUSED = "new_token_refused"  # noqa: S105 - a code, not a token
    NO_AGE_KEY = "no_age_key"
    NO_RESPONSE = "no_response"
    NOT_PROCESSED = "not_processed"
    NOT_RAFT = "not_raft"
    NOT_RESTORED = "not_restored"
    NOT_SERVING = "not_serving"
    OTHER_SEAL_KEY = "other_seal_key"
    REMOVED = "removed"
    SEAL_FAILED = "seal_failed"
    SERVER_ERROR = "server_error"
    SHARED_ADDRESS = "shared_address"
    WRITE_CONFLICT = "write_conflict"


class CustodesError(Exception):
    """An error whose message states the operation, its target, the response, any changes made, and the next step."""

    fields: Mapping[str, object] = {}
    """Added to the result of the failed module. A role must decide by these, because a message quotes outside text."""
    cause: Optional[Code] = None

    def with_code(self: _Error, code: Optional[Code]) -> _Error:
        """Set the code of the cause, and return this error."""
        self.cause = code
        return self

    def __str__(self) -> str:
        """Return the message without control characters, because it often quotes a server or a file."""
        return escape_message(super().__str__())


class ConfigError(CustodesError):
    """A configuration file or one of its options is invalid. The message includes the option and the valid values."""


class FileError(CustodesError):
    """A file cannot be written, read or locked. The message includes the file, the cause and the next step."""


class NewerFormatError(FileError):
    """A later release wrote the file. It is not damaged, so it must not be reset, replaced or deleted."""


class ServiceError(CustodesError):
    """The agent cannot be installed, or its service is not running. The message gives the cause and the next step."""


class AlertingError(CustodesError):
    """An alerting operation failed. The message gives the action, the address, the response and the next step."""


class AuditError(CustodesError):
    """The review or the repair cannot run. The message says what was changed, and what to do next."""


class CaError(CustodesError):
    """A request to a certificate authority failed. The message includes the request, response and the next step."""


class ConfigurationError(CustodesError):
    """A configuration snapshot cannot be taken or used. The message says why, and what to do next."""


class DetectionError(CustodesError):
    """The scan cannot start or cannot store its findings. The message gives the cause and the next step."""


class DrillError(CustodesError):
    """A drill operation failed. The message includes the operation, the record or host, and the next step."""


class StoppedError(DrillError):
    """A drill operation failed, and the stop condition of the fault is met. The drill must not continue."""

    fields = {"stopped": True}  # noqa: RUF012 - the base class declares a read-only mapping


class EscrowError(CustodesError):
    """The escrow snapshot was refused or failed. The message includes the reason and the next step."""


class LogsError(CustodesError):
    """A log pipeline operation failed. The message gives the invalid option, its consequence and the next step."""


class HttpError(LogsError):
    """A backend returned an error. `status` is the HTTP status, and `reason` is a search server's explanation or ""."""

    status = 0
    reason = ""


class ResponseTooLargeError(LogsError):
    """A backend's response exceeds the size limit. A request for fewer lines may succeed."""


class ProtectionError(CustodesError):
    """protect_vault refuses to continue. The message includes the reason and the next step."""


class QuorumError(CustodesError):
    """The quorum recovery was refused or failed. The message includes the reason and the next step."""


class RecoveryError(CustodesError):
    """The recovery is refused or cannot continue. The message includes the reason and the next step."""


class RestoredNodeError(CustodesError):
    """The restored node cannot be started, unsealed or used."""


class ContentError(RestoredNodeError):
    """The content of the snapshot is the cause, so a recovery from this snapshot would fail too."""


class SecretsError(CustodesError):
    """Objects cannot be compared or restored."""


class SnapshotError(CustodesError):
    """A snapshot cannot be used. The message includes its name, the reason and the next step."""

    skipped: Mapping[str, object] = {}
    """For a failed choice, the fields ``rejected`` and ``passed_over`` of a chosen snapshot."""


class SnapshotCorruptError(SnapshotError):
    """The data is not a complete and valid Vault Raft snapshot."""


class MixedClustersError(SnapshotError):
    """The snapshots to choose from belong to several clusters."""


class UnknownFormatError(SnapshotError):
    """A snapshot has entries that only a server can read."""


class SnapshotMismatchError(SnapshotError):
    """The snapshot is valid, but it is not the expected one."""


class ManifestError(FileError):
    """One manifest cannot be used. The other snapshots in its store are not affected."""


class NewerManifestError(ManifestError, NewerFormatError):
    """A later release wrote the manifest."""


class StoreError(FileError):
    """A store (a directory or a bucket) cannot be used, or does not have the snapshot."""


class InvalidResponseError(StoreError):
    """A response is invalid or exceeds a limit. If it is a listing, a snapshot can still be requested by name."""


class RefusedError(StoreError):
    """A store denies access, or has archived the object. The same request would be refused again."""


class TlsError(CustodesError):
    """An option is invalid, or a trust store update failed. Not raised when a scanned certificate is invalid."""


class VaultError(CustodesError):
    """Base class for all Vault errors."""


class VaultConfigError(VaultError):
    """An option is invalid, such as a malformed URL, the wrong CA certificate, or a missing credential."""


class VaultProxyError(VaultConfigError):
    """A proxy refused the request, so the status says nothing about the token or the path."""


class VaultUnreachableError(VaultError):
    """There was no usable response: connection refused or lost, timeout, unknown host name, or no leader."""


class VaultMissedRestoreError(VaultUnreachableError):
    """A node still uses the keys from before a restore, which may cut it off from the leader. Restart Vault."""

    cause = Code.MISSED_KEYS


class VaultRateLimitError(VaultUnreachableError):
    """A rate limit rejected the request before Vault processed it."""


class VaultAuthError(VaultError):
    """Vault refused the login or the token."""

    cause = Code.LOGIN_REFUSED


class VaultPermissionError(VaultError):
    """The token is valid, but its policies do not allow the request."""

    cause = Code.LOGIN_REFUSED


class VaultSealedError(VaultError):
    """The node is sealed."""


class VaultApiError(VaultError):
    """Vault returned another error.

    Attributes:
        status: the HTTP status code.
        errors: Vault's own messages.
    """

    def __init__(self, message: str, status: int, errors: Optional[Sequence[str]] = None) -> None:
        super().__init__(message)
        self.status = status
        self.errors = list(errors or [])
        self.cause = Code.SERVER_ERROR if status == 500 else None


class BusyError(FileError):
    """Another run is in progress."""


class KubectlError(CustodesError):
    """kubectl failed. `reason` is the status of the API server, such as NotFound or Forbidden, or is empty."""

    def __init__(self, message: str, reason: str = "") -> None:
        super().__init__(message)
        self.reason = reason


class KubernetesError(CaError):
    """A request to a Kubernetes API server failed. `status` is the HTTP status, or 0 if there is no valid response."""

    def __init__(self, message: str, status: int = 0) -> None:
        super().__init__(message)
        self.status = status


class S3Error(StoreError):
    """An S3 service returned an error.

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


class BaselineMissing(DetectionError):  # noqa: N818 - names the state, as the report does
    """No baseline exists at that path."""


class BaselineDamaged(DetectionError):  # noqa: N818
    """A baseline exists but cannot be read or trusted."""


class BaselineTooNew(DetectionError):  # noqa: N818
    """A later release has written the baseline."""


class NodeStartError(RestoredNodeError):
    """The empty node does not start with its seal, so the snapshot was not tried."""


def describe_unexpected(error: Exception) -> str:
    """Return the cause and the place of an exception that no code has handled. The caller hides the secrets in it."""
    frames = traceback.extract_tb(error.__traceback__)
    frame = next((one for one in reversed(frames) if "security_dr" in one.filename), frames[-1])
    place = f"{frame.name} ({PurePath(frame.filename).name}:{frame.lineno})"
    if isinstance(error, MemoryError):
        cause, advice = "it has run out of memory", "Give it more memory"
    else:
        cause = f"{type(error).__name__}: {error}".removesuffix(": ")
        advice = "Fix the cause" if isinstance(error, OSError) else "Check the input, or report this as a bug"
    return f"The task has stopped in {place}: {cause}. It may have made some of its changes. {advice}."
