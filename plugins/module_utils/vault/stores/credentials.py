# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Name the options of a store that are credentials."""

from __future__ import annotations

from ...base.errors import RefusedError, S3Error, S3RefusedError, StoreError
from .base import TYPES

QUESTIONS = {kind: store.questions for kind, store in TYPES.items() if store.scheme}
"""The credentials to ask for, by type of store."""
TEMPORARY_CREDENTIALS = tuple(name for store in TYPES.values() for name in store.temporary_credentials)
CREDENTIALS = (
    *(name for names in QUESTIONS.values() for name in names),
    *TEMPORARY_CREDENTIALS,
    *(name for store in TYPES.values() for name in store.other_credentials),
)


def is_refusal(error: StoreError) -> bool:
    """Return whether a bucket has refused the credentials, so that others may work."""
    if not isinstance(error, S3Error):
        return isinstance(error, RefusedError)
    if error.code == "RequestTimeTooSkewed":
        return False
    return error.status in (401, 403) or error.code in ("ExpiredToken", "InvalidToken")


def explain_to_agent(error: Exception) -> str:
    """Return the message of a backup's error. If the store has refused the key, it says how to enter a new one."""
    lacks_permission = isinstance(error, S3RefusedError) or isinstance(error.__cause__, PermissionError)
    if isinstance(error, StoreError) and is_refusal(error) and not lacks_permission:
        return f"{error} To enter a new key, run protect_vault with -e vault_store_credentials=ask."
    return str(error)
