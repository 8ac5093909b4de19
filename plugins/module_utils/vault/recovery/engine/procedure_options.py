# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""One type for each procedure, with the options that only this procedure has. A run has exactly one of them."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any, Union

from ....base.durations import SECONDS
from ....net.addresses import split_host_port
from ....settings.declaration import Settings, declare
from ....settings.parsers import or_none, to_list, to_strict_bool, to_text


def to_paths(value: Any) -> list[str]:
    """Return a list of paths in Vault, or a single one. Raises ValueError."""
    if isinstance(value, (list, tuple)):
        return list(map(to_text, value))
    if "," in str(value) or str(value).startswith(("[", "{")):
        raise ValueError(
            "it must be a list, because a path may contain a comma. -e NAME=VALUE always sets a string, so use a "
            "variables file or JSON"
        )
    return [str(value)]


def _to_endpoints(value: object) -> list[str]:
    endpoints = to_list(value)
    try:
        list(map(split_host_port, endpoints))
    except ValueError:
        raise ValueError("each item must be HOST:PORT") from None
    return endpoints


def _to_login_paths(value: object) -> list[str]:
    return [path.strip("/ ") for path in to_paths(value)]


@dataclass(frozen=True)
class RestoreOptions(Settings):
    """Recover a cluster from a snapshot. The options are variables of the role vault_recovery."""

    PREFIX = "vault_recovery_"

    confirm: str = declare("", to_text)
    drop_leases: list[str] = declare([], _to_login_paths)
    reachable: list[str] = declare([], _to_endpoints)
    seal_lost: bool | None = declare(None, or_none(to_strict_bool))


@dataclass(frozen=True)
class DrillOptions:
    """Restore an isolated copy that is deleted afterwards. `lock_id` replaces the ID of the locks in the journal."""

    lock_id: str = ""


@dataclass(frozen=True)
class QuorumOptions(Settings):
    """Recover a cluster from its surviving nodes. The options are variables of the role vault_quorum."""

    PREFIX = "vault_quorum_"

    lost: list[str] = declare([], to_list)
    data_path: str = declare("", to_text)
    wait_timeout: float = declare(120, SECONDS)


@dataclass(frozen=True)
class ReplaceOptions(Settings):
    """Replace a lost node. `confirm` has the IDs of the peers to remove, or else the name of the new host."""

    confirm: list[str] = declare([], to_list, variable="vault_replace_confirm")


@dataclass(frozen=True, repr=False)
class FailoverOptions:
    """Make the site `to` active. The options are those of vault_recovery_failover. `command` may have a secret."""

    to: str
    confirm: str = ""
    lost: list[str] = field(default_factory=list)
    command: str = ""
    planned_only: bool = False


ProcedureOptions = Union[RestoreOptions, DrillOptions, QuorumOptions, ReplaceOptions, FailoverOptions]
