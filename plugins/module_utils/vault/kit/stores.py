# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The stores in the variables of a kit."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from ...base.hiding.secret_patterns import STORE_SECRETS
from ..stores.base import TYPES
from ..stores.credentials import CREDENTIALS, TEMPORARY_CREDENTIALS
from ..stores.options import LOCK_OPTIONS
from ..stores.spec import StoreSpec, read_stores

STORES = "vault_recovery_store"
"""The stores as a recovery reads them."""
POD_STORES = "vault_protect_store"
"""The same stores with the options of the backups, if a CronJob takes these."""
_BACKUP_ONLY_OPTIONS = {
    *("required", "retention", "interval_hours", "max_mib_per_second", "storage_class", "part_size_mib"),
    *LOCK_OPTIONS,
    *(name for store in TYPES.values() for name in store.backup_only_options),
}


def list_stores(kit: Mapping[str, Any], variable: str = STORES) -> list[StoreSpec]:
    """Return the stores in a variable of a kit, which a person may have edited. Raises StoreError."""
    return read_stores(kit.get(variable), variable)


def drop_backup_options(store: StoreSpec) -> StoreSpec:
    """Return the store with only the options that a recovery uses."""
    return store.without_unset().without(_BACKUP_ONLY_OPTIONS)


def describe_access(store: StoreSpec) -> Iterator[str]:
    """Yield what the controller needs to read the store."""
    if store.is_directory:
        yield (
            f"The backup has no bucket. The controller needs a copy of {store['path']}, because that directory is lost "
            "if this host is lost."
        )
    elif store.keys() & TEMPORARY_CREDENTIALS:
        yield "The bucket's session token will expire. Replace the credentials of the store with permanent ones."
    elif not store.keys() & CREDENTIALS & set(STORE_SECRETS):
        yield "The backup uses the role or profile of its host. The controller needs its own access to the bucket."
