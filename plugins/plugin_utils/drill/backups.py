# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Add the state of the snapshot stores to the record of the running drill."""

from __future__ import annotations

from dataclasses import asdict, dataclass
from functools import partial
from pathlib import Path

from ansible.errors import AnsibleError

from ...module_utils.base.door.marks import Flat, Private, on_controller
from ...module_utils.base.durations import parse_duration
from ...module_utils.base.errors import CustodesError
from ...module_utils.drill.backups import observe_backups
from ...module_utils.drill.history.record import Drill
from ...module_utils.drill.settings import Settings
from ...module_utils.report.model import OpenPoint
from .. import run_state
from ..door.task import Task
from ..inputs.stores import read_given
from ..recovery.options import parse_settings
from ..recovery.stores import add_stores
from ..values import hide
from .settings import reading_settings


@dataclass(frozen=True)
class Stores:
    """The value of vault_store, and the variables of the recovery without their prefix. None of them is checked yet."""

    vault_store: Private[object]
    store: Private[object] = None
    other_stores: Private[object] = None
    age_identity: Private[object] = None


@on_controller
def record(task: Task, stores: Flat[Stores], rpo: str = "") -> None:
    """Record the recovery point objective, the lag of the log archive and the numbers of restore tests."""
    try:
        first = stores.store or read_given(stores.vault_store, "vault_store")
        recovery = parse_settings({"vault_recovery_age_identity": stores.age_identity})
        options = add_stores(recovery, first, stores.other_stores).stores
        objective = parse_duration(rpo) if rpo else None
        with reading_settings(task) as settings:
            backups = observe_backups(options, objective, partial(_read_index, task, settings))
        Drill(Path(settings.records), task.check_mode).add_backups(backups)
    except (CustodesError, AnsibleError, ValueError) as error:
        # The Vault part reports invalid settings too, and then the drill still writes its record.
        reason = hide(str(error), asdict(stores), [])
        run_state.report(OpenPoint(f"Cannot read the snapshot stores and vault_rpo for the report: {reason}"))


def _read_index(task: Task, settings: Settings) -> int:
    connection = {name: value for name, value in settings.vault_connection.items() if value is not None}
    index = 0
    for url in filter(None, settings.addresses(settings.production_hosts)):
        # The index needs no login, so a placeholder keeps the operator's token at home.
        options = {**connection, "url": url, "token": "no-token"}
        health = task.run_module("custodes.security_dr.vault_health_info", options)
        index = max(index, health.get("raft_applied_index") or 0)
    return index
