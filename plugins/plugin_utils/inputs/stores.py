# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the stores and the snapshot that a variable names."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any

from ansible.errors import AnsibleError
from ansible.template import Templar

from ...filter.controller_path import controller_path
from ...module_utils.base.door.marks import as_filter
from ...module_utils.base.errors import CustodesError
from ...module_utils.report.model import Note
from ...module_utils.vault.catalog.sources import find_source
from ...module_utils.vault.snapshot.authentication import KEY_OPTION
from ...module_utils.vault.stores.options import lend_key
from ...module_utils.vault.stores.prefixes import describe_stray_character
from ...module_utils.vault.stores.spec import StoreSpec, read_stores
from .. import run_state
from .variables import render_optional


def read_given(value: object, name: str, *, controller: bool = True) -> list[StoreSpec]:
    """Return the stores of a variable. With `controller`, a directory becomes an absolute path there."""
    found = read_stores(value, name, (lambda path: controller_path(os.path.expandvars(path))) if controller else None)
    for store in found:
        if problem := describe_stray_character(store, name):
            run_state.report(Note(problem))
    return found


@as_filter
def stores(value: object, name: str = "stores", controller: bool = False) -> list[dict[str, Any]]:
    """Return the options of each store for a template."""
    return list(map(dict, read_given(value, name, controller=controller)))


@as_filter
def log_key(values: Sequence[object]) -> str:
    """Return the first log_key in the values of some store variables, or ""."""
    known = [store for value in values for store in read_stores(value, "vault_store")]
    return str(lend_key(known).get(KEY_OPTION, ""))


def find_key(templar: Templar) -> dict[str, Any]:
    """Return the option log_key of the usual variables, or {}. They may refer to secrets that this playbook lacks."""
    known = []
    for name in ("vault_recovery_store", "vault_store"):
        with suppress(AnsibleError, CustodesError):
            known += read_stores(render_optional(templar, name), name)
    return lend_key(known)


@as_filter
def with_key(stores: Sequence[Mapping[str, Any]], others: Sequence[Mapping[str, Any]]) -> list[dict[str, Any]]:
    """Return the stores, each with its own log_key, or else with the first one of these and the other options."""
    return [{**store, **lend_key([store, *stores, *others])} for store in stores]


@as_filter
def snapshot_source(
    value: object, name: str, stores: Sequence[Mapping[str, Any]], controller: bool = False
) -> dict[str, Any]:
    """Return the stores and the name of the snapshot."""
    resolve = controller_path if controller else None
    found, snapshot = find_source(str(value or ""), name, [*map(StoreSpec, stores)], resolve, run_state.report)
    return {"stores": list(map(dict, found)), "snapshot": snapshot}
