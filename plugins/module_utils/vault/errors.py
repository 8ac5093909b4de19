# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Vault request errors, grouped by the action that the operator must take.

Every message includes the request, the address, the response and the next step.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Optional

from ..errors import CustodesError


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


class VaultRateLimitError(VaultUnreachableError):
    """A rate limit rejected the request before Vault processed it."""


class VaultAuthError(VaultError):
    """Vault refused the login or the token."""


class VaultPermissionError(VaultError):
    """The token is valid, but its policies do not allow the request."""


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
