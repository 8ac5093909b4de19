# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Give the stores the one key that authenticates their snapshots and their archived log, and keep it in the kit.

A change of the key has three steps, so that the kit authenticates every backup, wherever a run is killed. The kit gets
the new key, and the former one without an end. Then the agents get the new one. At last, `end_change` sets the end.
"""

from __future__ import annotations

import math
import secrets
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any

from ....base.errors import FileError, ProtectionError
from ....settings.declaration import Options
from ...catalog.copies import isolate_store
from ...kit.stores import POD_STORES, STORES, list_stores
from ...snapshot.authentication import KEY_OPTION, SINCE_OPTION, Keyring, join_keys, split_keys
from ...stores import open_store
from ...stores.spec import StoreSpec
from ..for_kit.saved_agent import SavedAgent
from ..run import Run


def add_key(run: Run, stores: Sequence[StoreSpec]) -> list[StoreSpec]:
    """Return the stores with their key: the user's, the agents', the kit's, or else a new one.

    The other known keys become former keys. Raises ProtectionError if the user's variables insist on one of these.
    """
    known = list(stores)
    for host in run.agents:
        known += host.describe_for_controller(host.agent.destinations)
    known = [store for store in known + list_stores(run.kit) if store.get(KEY_OPTION)]
    new = [secrets.token_hex(32)] if run.settings.replace_keys or not known else []
    keyed = []
    for store in stores:
        sources = [one for one in known if store.find_in([one])] or known[:1]
        option = _combine([*new, *(one[KEY_OPTION] for one in sources)])
        # Only the kit gets the time, from `add_since`. A second run would otherwise change the agents.
        keyed.append(store.merge({KEY_OPTION: option}).without([SINCE_OPTION]))
    _refuse_former_key(run.settings.stores, keyed)
    return keyed


def _combine(options: Sequence[str]) -> str:
    """The agents need no second installation for the end of a former key, so they get the time of this plan."""
    keyring, now = Keyring.join(options), time.time()
    current, *others = keyring.keys
    former = [*((key, math.inf) for key in others), *keyring.former]
    return join_keys({current: math.inf, **{key: now if until == math.inf else until for key, until in former}})


def _refuse_former_key(given: Sequence[StoreSpec], keyed: Sequence[StoreSpec]) -> None:
    """The other playbooks and the roles would go on to use the key in vault_store."""
    for store in keyed:
        own: Mapping[str, Any] = store.find_in(given) or {}
        if own.get(KEY_OPTION) and _get_current(own) != _get_current(store):
            raise ProtectionError(
                f"vault_store has a log_key for {store.label} that is replaced. Remove that option, because the kit "
                "and the agents keep the key."
            )


def _get_current(store: Mapping[str, Any]) -> str:
    return next(iter(split_keys(store.get(KEY_OPTION) or "")), "")


def _for_kit(kit: Mapping[str, Any], store: StoreSpec) -> StoreSpec:
    """Only `end_change` ends a key that the kit has."""
    keys, saved = split_keys(store.get(KEY_OPTION, "")), Keyring.join(_list_options(list_stores(kit)))
    ends = dict.fromkeys(saved.keys, math.inf) | dict(saved.former)
    return store.merge({KEY_OPTION: join_keys({key: ends.get(key, keys[key]) for key in keys})}) if keys else store


def _list_options(stores: Sequence[StoreSpec]) -> list[str]:
    return [store[KEY_OPTION] for store in stores if store.get(KEY_OPTION)]


def is_changing(kit: Mapping[str, Any], stores: Sequence[StoreSpec]) -> bool:
    """Return whether a former key of these stores has no end yet, because an agent may still use it."""
    keyring = Keyring.join(_list_options([_for_kit(kit, store) for store in stores]))
    return any(until == math.inf for _key, until in keyring.former)


def end_change(kit: Mapping[str, Any], now: float) -> Options:
    """Return the variables of a kit whose agents all have the new key."""
    stores = []
    for store in list_stores(kit):
        current, *former = split_keys(store[KEY_OPTION]).items()
        ended = [(key, now if until == math.inf else until) for key, until in former]
        stores.append(store.merge({KEY_OPTION: join_keys(dict([current, *ended]))}))
    return {**kit, STORES: stores}


def keep_key(kit: Mapping[str, Any], stores: Sequence[StoreSpec]) -> Options:
    """Return the variables that give an existing kit a new key and nothing else, or {} if it needs none."""
    saved = list_stores(kit)
    keyed = []
    for store in saved:
        source = store.find_in(stores) or (store if store.get(KEY_OPTION) else stores[0])
        keyed.append(_for_kit(kit, store.merge({KEY_OPTION: source[KEY_OPTION]})))
    return {} if keyed == saved else {STORES: keyed}


def lacks_since(kit: Mapping[str, Any], stores: Sequence[StoreSpec]) -> bool:
    """Return whether the kit does not know yet that each of these stores has an authentic snapshot."""
    return any(_gets_every_snapshot(store) and not _recall_since(kit, store) for store in stores)


def add_since(kit: Mapping[str, Any], store: StoreSpec, now: str) -> StoreSpec:
    """Return a store for the kit. `now` is "" unless this run stores an authentic snapshot before it writes the kit."""
    since = _recall_since(kit, store) or (now if _gets_every_snapshot(store) else "")
    return _for_kit(kit, store.merge({SINCE_OPTION: since}) if since else store)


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
    """A new key without its predecessor authenticates none of the earlier snapshots."""
    saved: Mapping[str, Any] = store.find_in(list_stores(kit)) or {}
    return str(saved.get(SINCE_OPTION, "")) if _get_current(saved) in split_keys(store.get(KEY_OPTION, "")) else ""


def _gets_every_snapshot(store: StoreSpec) -> bool:
    return store.get("required") is not False and not store.get("interval_hours")
