# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The controller's steps of rebuild_vault around the unpacked configuration snapshot."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import Any

from ...filter.controller_path import controller_path
from ...module_utils.base.disk.files import explain, new_file, read_regular
from ...module_utils.base.disk.paths import make_directory, remove_tree
from ...module_utils.base.door.marks import on_controller
from ...module_utils.base.untrusted import MAX_BYTES
from ...module_utils.report.model import OpenPoint
from ...module_utils.vault.backup.servers.configuration_risks import find_risks
from .. import run_state
from ..ansible_core import to_plain
from ..door.task import Task
from ..inputs.stores import find_key

_FETCHED = "__rebuild_saved"
"""The variable with the result of configuration_snapshot_fetch. It can contain a secret, so it is no argument."""


@on_controller
def prepare(task: Task, directory: str) -> dict[str, Any]:
    """Create the recovery's private directory. Return the ``dest`` of the files and the ``key``. Use no_log."""
    make_directory(controller_path(directory))
    return {"dest": str(Path(controller_path(directory), "unpacked")), "key": find_key(task.templar)}


@on_controller
def confirm(task: Task, hosts: Sequence[str]) -> dict[str, str]:
    """Stop at the risks of the snapshot. Return the path of its ``ca_cert``, or ""."""
    fetched = to_plain(task.variables[_FETCHED])
    task.consent.require(*find_risks(fetched, hosts))
    saved = fetched["hosts"][hosts[0]]["variables"].get("vault_server_ca_cert")
    if not saved:
        return {"ca_cert": ""}
    # The commands in the record of the recovery name this file, so it must outlast the unpacked ones.
    kept = Path(fetched["path"]).parent.with_name("saved-ca.pem")
    with new_file(kept) as file:
        file.write(read_regular(saved, MAX_BYTES))
    return {"ca_cert": str(kept)}


@on_controller
def clean(task: Task) -> None:
    """Remove the decrypted files, also those of earlier runs. Each run unpacks its own."""
    unpacked = Path(task.variables[_FETCHED]["path"]).parent
    try:
        remove_tree(unpacked)
    except OSError as error:
        run_state.report(OpenPoint(f"Cannot remove {unpacked}: {explain(error)}. It can contain secrets. Remove it."))
