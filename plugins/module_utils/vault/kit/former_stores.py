# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Remember the stores that a kit has left, and read their records.

A takeover with an older copy sends the backups there again. That copy cannot write a note to the newer store.

vault_store_history has the last four stores with their CAs. It has their keys only if a test shows that they cannot
write, or if the kit has the agents' key for the first store anyway.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from concurrent.futures import wait
from contextlib import suppress
from pathlib import Path
from typing import Any

from ...base.errors import FileError
from ...net.deadline import start_in_thread
from ..catalog.kit_record import KitRecord, read_kit_record
from ..stores import open_store
from ..stores.spec import PROBE, StoreSpec
from .content import read_certificates
from .stores import list_stores

HISTORY = "vault_store_history"
"""The kit's variable. It sorts after vault_recovery_store, whose CA file therefore keeps its name."""
_MAX_STORES = 4


def list_history(kit: Mapping[str, Any], current: Sequence[StoreSpec]) -> list[StoreSpec]:
    """Return the former stores, newest first, of the kit with the variables `kit` when it gets the stores `current`."""
    in_use = {store.identity for store in current}
    earlier = list_stores(kit) + list_stores(kit, HISTORY)
    return [store for store in earlier if store.identity not in in_use][:_MAX_STORES]


def describe_history(stores: Sequence[StoreSpec]) -> list[StoreSpec]:
    """Return the value of HISTORY."""
    history = []
    for store in stores:
        with suppress(FileError):
            history.append(_describe(store))
    return history


def _describe(store: StoreSpec) -> StoreSpec:
    store = store.for_record().without(PROBE)
    if ca_file := store.get("ca_cert"):
        # The update may give this file the CA of the new store.
        return store | {"ca_cert": read_certificates(Path(ca_file)).decode()}
    return store


def read_records(history: Sequence[StoreSpec], current: Sequence[StoreSpec]) -> Mapping[str, KitRecord]:
    """Return the records by the labels of their stores. A former store is often deleted, so it may fail in silence."""
    reads = [(store.label, start_in_thread(_read, store, current)) for store in history]
    finished = wait([read for _label, read in reads], PROBE["timeout"]).done
    return {label: record for label, read in reads if read in finished and (record := read.result())}


def _read(store: StoreSpec, current: Sequence[StoreSpec]) -> KitRecord | None:
    for options in list_with_keys(store, current) or [store]:
        with suppress(FileError):
            return read_kit_record(open_store(options.for_record()))
    return None


def list_with_keys(former: StoreSpec, stores: Sequence[StoreSpec]) -> list[StoreSpec]:
    """Return the store with its own key, which may be revoked, and with each current key of the same server."""
    candidates = [former] if former.has_credentials else []
    for store in stores:
        has_same_server = store["type"] == former["type"] and store.identity.server == former.identity.server
        renewed = former.merge(store.key)
        if has_same_server and store.has_credentials and renewed not in candidates:
            candidates.append(renewed)
    return candidates
