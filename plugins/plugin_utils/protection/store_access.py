# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Choose the stores and the keys for a playbook of a kit. The decision is in module_utils/vault/kit/store_access.py."""

from __future__ import annotations

import os
from collections.abc import Mapping
from contextlib import suppress
from functools import partial
from typing import Any, Literal

from ansible.errors import AnsibleError

from ...module_utils.base.door.marks import on_controller
from ...module_utils.base.errors import CustodesError, StoreError
from ...module_utils.vault.kit.store_access import VARIABLE, StoreAccess
from ...module_utils.vault.stores.options import is_url
from ...module_utils.vault.stores.spec import StoreSpec
from .. import run_state
from ..door.task import Task
from ..inputs.stores import read_given
from ..inputs.variables import read_set
from ..kit import fetching, this_run
from ..kit.locked_kit import check_kit
from ..recovery.stores import is_outside_store
from ..terminal.prompts import ask

_STORE, _OTHERS = "vault_recovery_store", "vault_recovery_other_stores"


@on_controller
def choose(
    task: Task, required: bool = True, snapshot: str = "", old_kit: Literal["risk", "note", "unchecked"] = "risk"
) -> dict[str, Any]:
    """Return the ``variables`` of the kit that change for this run, or a ``problem``. The task needs no_log.

    Args:
        required: whether the playbook needs the store, unless `snapshot` is a path.
        snapshot: the operator's choice.
        old_kit: what it means if a store says that the backups have moved, or that a newer kit exists.
    """
    variables = task.variables["hostvars"]["localhost"]
    try:
        chosen = _choose(variables, snapshot, required)
        stores = chosen.get(_STORE) or _read_stores(variables, _STORE)
        # The operator may have typed a key only now, or have started the playbook without the kit's file.
        if not this_run.get("is_read", False) and (_STORE in chosen or this_run.get("is_read") is None):
            fetching.update(task, stores, may_go_on=False)
        if old_kit != "unchecked":
            found = check_kit(task.variables, stores)
            if old_kit == "risk" and found.risks:
                task.open_consent(variables).require(*found.risks)
            else:
                run_state.report(*found.notes)
    except (AnsibleError, CustodesError, ValueError) as error:
        return {"variables": {}, "problem": str(error)}
    return {"variables": chosen}


def _choose(variables: Mapping[str, Any], snapshot: str, is_required: bool) -> dict[str, Any]:
    is_file = snapshot.startswith("file:") if is_url(snapshot) else is_outside_store(snapshot)
    has_other_source = is_file or bool(variables.get(_OTHERS))
    access = StoreAccess(
        credentials=read_set(variables, [VARIABLE]).get(VARIABLE),
        is_required=is_required and not has_other_source,
        environ=os.environ,
        ask=partial(ask, is_secret=True),
        report=run_state.report,
    )
    chosen = {_STORE: access.choose(_read_stores(variables, _STORE), _read_stores(variables, "vault_store"))}
    for name in (_OTHERS, "vault_escrow_stores"):
        # The playbook that needs such a variable reports a mistake in it.
        with suppress(AnsibleError, StoreError):
            chosen[name] = access.renew(_read_stores(variables, name))
    return {name: stores for name, stores in chosen.items() if stores != _read_stores(variables, name)}


def _read_stores(variables: Mapping[str, Any], name: str) -> list[StoreSpec]:
    return read_given(read_set(variables, [name]).get(name), name)
