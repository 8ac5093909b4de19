# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""One type for each procedure, with the options that only this procedure has. A run has exactly one of them."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Union


@dataclass(frozen=True)
class RestoreOptions:
    """Recover a cluster from a snapshot. The options are variables of the role vault_recovery."""

    confirm: str = ""
    drop_leases: list[str] = field(default_factory=list)
    seal_lost: bool | None = None


@dataclass(frozen=True)
class DrillOptions:
    """Restore an isolated copy that is deleted afterwards. `lock_id` replaces the ID of the locks in the journal."""

    lock_id: str = ""


@dataclass(frozen=True)
class QuorumOptions:
    """Recover a cluster from its surviving nodes. The options are variables of the role vault_quorum."""

    lost: list[str] = field(default_factory=list)
    data_path: str = ""
    wait_timeout: float = 120.0


@dataclass(frozen=True)
class ReplaceOptions:
    """Replace a lost node. `confirm` is the variable vault_replace_confirm."""

    confirm: list[str] = field(default_factory=list)


@dataclass(frozen=True, repr=False)
class FailoverOptions:
    """Make the site `to` active. The options are those of vault_recovery_failover. `command` may have a secret."""

    to: str
    confirm: str = ""
    lost: list[str] = field(default_factory=list)
    command: str = ""
    planned_only: bool = False


ProcedureOptions = Union[RestoreOptions, DrillOptions, QuorumOptions, ReplaceOptions, FailoverOptions]
