# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Give the stores the one key that authenticates their snapshots and their archived log, and keep it in the kit."""

from __future__ import annotations

import secrets
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any

from ....base.errors import FileError
from ....settings.declaration import Options
from ...catalog.copies import isolate_store
from ...kit.stores import POD_STORES, STORES, list_stores
from ...snapshot.authentication import KEY_OPTION, SINCE_OPTION, Keyring
from ...stores import open_store
from ...stores.spec import StoreSpec
from ..for_kit.saved_agent import SavedAgent
from ..run import Run


def add_key(run: Run, stores: Sequence[StoreSpec]) -> list[StoreSpec]:
    """Return the stores with their key: the user's, the agents', the kit's, or else a new one."""
    known = list(stores)
    for host in run.agents:
        known += host.describe_for_controller(host.agent.destinations)
    known = [store for store in known + list_stores(run.kit) if store.get(KEY_OPTION)]
    default: Mapping[str, Any] = known[0] if known else {KEY_OPTION: secrets.token_hex(32)}
    # Only the kit gets the time, from `add_since`. The agents' configuration would otherwise change in a second run.
    return [_copy_key(store.find_in(known) or default, store).without([SINCE_OPTION]) for store in stores]


def keep_key(kit: Mapping[str, Any], stores: Sequence[StoreSpec]) -> Options:
    """Return the variables that give an existing kit a new key and nothing else, or {} if it needs none."""
    saved = list_stores(kit)
    if all(store.get(KEY_OPTION) for store in saved):
        return {}
    return {STORES: [_copy_key(store.find_in(stores) or stores[0], store) for store in saved]}


def lacks_since(kit: Mapping[str, Any], stores: Sequence[StoreSpec]) -> bool:
    """Return whether the kit does not know yet that each of these stores has an authentic snapshot."""
    return any(_gets_every_snapshot(store) and not _recall_since(kit, store) for store in stores)


def add_since(kit: Mapping[str, Any], store: StoreSpec, now: str) -> StoreSpec:
    """Return a store for the kit. `now` is "" unless this run stores an authentic snapshot before it writes the kit."""
    since = _recall_since(kit, store) or (now if _gets_every_snapshot(store) else "")
    return store.merge({SINCE_OPTION: since}) if since else store


def note_snapshot(options: Options, now: str) -> Options:
    """Return the options of `write_kit` for a kit whose agents have stored an authentic snapshot after `now`."""
    variables = options["variables"]
    stores = []
    for store in list_stores(variables):
        # The kit keeps the options of the backups apart from those of the recovery.
        backup = SavedAgent.from_kit(variables).complete(store)
        backup = store.find_in(list_stores(variables, POD_STORES)) or backup
        is_new = store.get(KEY_OPTION) and not store.get(SINCE_OPTION) and _gets_every_snapshot(backup)
        stores.append(store.merge({SINCE_OPTION: now}) if is_new else store)
    return {**options, "variables": {**variables, STORES: stores}}


def is_authentic(kit: Mapping[str, Any], name: str) -> bool:
    """Return whether the first store of a kit shows that this snapshot is authentic."""
    with suppress(FileError):
        store = open_store(list_stores(kit)[0])
        with isolate_store(store):
            return Keyring.of([store]).authenticates(store.read_manifest(name))
    return False


def _recall_since(kit: Mapping[str, Any], store: StoreSpec) -> str:
    """A new key authenticates none of the earlier snapshots."""
    saved: Mapping[str, Any] = store.find_in(list_stores(kit)) or {}
    return str(saved.get(SINCE_OPTION, "")) if saved.get(KEY_OPTION) == store.get(KEY_OPTION) else ""


def _gets_every_snapshot(store: StoreSpec) -> bool:
    return store.get("required") is not False and not store.get("interval_hours")


def _copy_key(source: Mapping[str, Any], store: StoreSpec) -> StoreSpec:
    return store.merge({KEY_OPTION: source[KEY_OPTION]})
