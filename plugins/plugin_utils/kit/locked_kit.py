# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the recovery kit of a run, and read what it shows without its password."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from ansible.errors import AnsibleError

from ...module_utils.base.errors import FileError
from ...module_utils.vault.catalog.kit_record import KitRecord
from ...module_utils.vault.kit.copies import Edition, describe_edition
from ...module_utils.vault.kit.former_stores import HISTORY, read_records
from ...module_utils.vault.kit.location import find_kit
from ...module_utils.vault.kit.staleness import Staleness, check_staleness
from ...module_utils.vault.kit.stores import list_stores
from ...module_utils.vault.protection.for_kit.saved_agent import AGENT
from ...module_utils.vault.stores.spec import StoreSpec
from ..inputs.variables import read_set
from ..values import hide
from . import this_run
from .files import read_kit_without_secrets, read_public_variables


def choose_directory(task_vars: Mapping[str, Any], given: str = "") -> str:
    """Return `given`, or else vault_kit_directory, the kit that the run is inside of, or vault-kit."""
    variables = read_set(task_vars["hostvars"]["localhost"], ["vault_kit_directory"])
    enclosing = find_kit(task_vars["ansible_inventory_sources"])
    return str(given or variables.get("vault_kit_directory") or enclosing or "vault-kit")


def read_edition(path: Path) -> Edition:
    """Return what tells this copy of the kit from the others. Raises FileError."""
    variables = {}
    # A kit of format 1 has only encrypted variables.
    with suppress(FileError):
        variables = read_public_variables(path)
    return describe_edition(path, variables)._replace(problem=this_run.get("problem", ""))


def find_edition(task_vars: Mapping[str, Any]) -> Edition | None:
    """Return the edition of the kit that the run is inside of. The step that needs a damaged file reports it."""
    path = find_kit(task_vars.get("ansible_inventory_sources", ()))
    with suppress(FileError):
        return read_edition(path) if path else None
    return None


def read_former_records(task_vars: Mapping[str, Any], stores: Sequence[StoreSpec]) -> Mapping[str, KitRecord]:
    """Return the records in the former stores of the kit that the run is inside of. `stores` are those of the run."""
    with suppress(AnsibleError, FileError):
        of_kit = read_set(task_vars["hostvars"]["localhost"], [HISTORY])
        return read_records(list_stores(of_kit, HISTORY), stores)
    return {}


def check_kit(task_vars: Mapping[str, Any], stores: Sequence[StoreSpec]) -> Staleness:
    """Return whether the backups have left these stores, or a newer kit exists. The sentences have no secret."""
    found = check_staleness(stores, find_edition(task_vars), read_former_records(task_vars, stores))
    for sentences in (found.moves, found.differences, found.unchecked):
        sentences[:] = [hide(sentence, {"stores": stores}, []) for sentence in sentences]
    return found


def read_agent_settings(path: Path) -> dict[str, Any]:
    """Return only the kit's variable with the agents' settings, or {}. The run reports a damaged kit later."""
    with suppress(FileError):
        return {name: value for name, value in read_kit_without_secrets(path).items() if name == AGENT}
    return {}
