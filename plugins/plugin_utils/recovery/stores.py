# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the stores of a recovery, and the meaning of its snapshot."""

from __future__ import annotations

from dataclasses import replace

from ansible.errors import AnsibleError
from ansible.module_utils.common.arg_spec import ArgumentSpecValidator

from ...filter.controller_path import controller_path
from ...module_utils.base.errors import CustodesError
from ...module_utils.report.model import Note
from ...module_utils.vault.catalog.request import LATEST, Kind
from ...module_utils.vault.catalog.sources import find_namesake, read_request
from ...module_utils.vault.kit.stores import drop_backup_options
from ...module_utils.vault.recovery.engine.settings import Settings
from ...module_utils.vault.stores.options import is_url, lend_authentication, lend_key, locate_snapshot
from ...module_utils.vault.stores.spec import STORES_SPEC, StoreSpec, read_stores
from .. import run_state
from ..inputs.variables import Reader

STORE, OTHER_STORES = "vault_recovery_store", "vault_recovery_other_stores"


def is_outside_store(snapshot: str) -> bool:
    """Return whether vault_recovery_snapshot names a file, a directory or a URL, and not a snapshot in a store."""
    is_path = read_request(snapshot, has_store=True).is_path
    return is_path or bool(find_namesake(snapshot, controller_path))


def choose_stores(settings: Settings, reader: Reader, *, is_optional: bool) -> Settings:
    """Return the result of `add_stores`. It has vault_store only if the recovery needs a store and has none."""
    first = reader.get(STORE)
    needs_store = not is_outside_store(settings.snapshot)
    if needs_store and not first:
        read = read_optional_stores if is_optional else _read_stores
        first = [drop_backup_options(store) for store in read(reader, "vault_store")]
        settings = replace(settings, has_default_store=bool(first))
    if needs_store and first:
        settings = replace(settings, snapshot=settings.snapshot or LATEST)
    return add_stores(settings, first, reader.get(OTHER_STORES))


def add_stores(settings: Settings, first: object, others: object = None) -> Settings:
    """Return the settings with the values of both variables. A snapshot that is a URL replaces these stores."""
    stores = read_stores(first, STORE, controller_path)
    store, *other_stores = [*(stores or [StoreSpec()]), *read_stores(others, OTHER_STORES, controller_path)]
    snapshot, namesake = settings.snapshot, ""
    if is_url(snapshot):
        named, name = locate_snapshot(snapshot, "vault_recovery_snapshot", list(filter(None, [store, *other_stores])))
        if named["type"] == "filesystem":
            snapshot = read_stores(snapshot, "")[0]["path"]
        else:
            store, other_stores, snapshot = StoreSpec(named), [], name
    else:
        namesake = find_namesake(snapshot, controller_path)
    return replace(
        settings,
        store=_convert_store(store),
        other_stores=list(map(_convert_store, other_stores)),
        snapshot=read_request(snapshot, controller_path, has_store=bool(store)).text,
        namesake=namesake,
    )


def add_common_key(settings: Settings, reader: Reader) -> Settings:
    """Let the ``log_key`` of vault_store also authenticate a directory or a store that another variable names."""
    if settings.has_default_store or settings.is_quorum or lend_key(settings.stores):
        return settings
    if settings.request.kind is Kind.DIRECTORY:
        return replace(settings, key_stores=read_optional_stores(reader, "vault_store"))
    if not settings.from_store:
        return settings
    lent = lend_authentication(read_optional_stores(reader, "vault_store"), settings.store)
    unset = [name for name in lent if not settings.store.get(name)]
    return replace(settings, store=StoreSpec(lent) | settings.store.without(unset))


def read_optional_stores(reader: Reader, name: str) -> list[StoreSpec]:
    """Return stores that most runs do not need, so a mistake in their variable must not stop a run."""
    try:
        return list(map(_convert_store, _read_stores(reader, name)))
    except (AnsibleError, CustodesError, ValueError) as error:
        run_state.report(Note(f"This recovery ignores {name}, which is invalid ({type(error).__name__})."))
        return []


def _read_stores(reader: Reader, name: str) -> list[StoreSpec]:
    return read_stores(reader.get(name), name, controller_path)


def _convert_store(store: StoreSpec) -> StoreSpec:
    """Return a store with converted options. An invalid store stays unchanged, because `open_store` explains it."""
    result = ArgumentSpecValidator(STORES_SPEC).validate({"stores": [dict(store)]})
    converted = store if result.error_messages else result.validated_parameters["stores"][0]
    return StoreSpec({name: converted[name] for name in store})
