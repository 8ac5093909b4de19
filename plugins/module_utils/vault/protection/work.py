# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The work that remains after the preparation of protect_vault. Each later task gets only its own part.

Ansible carries the parts between tasks, and `signature.load` restores their types. They have secrets.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from ...settings.declaration import Options
from ...vault_api.sites.record import SiteRecord
from ..stores.spec import StoreSpec
from .hosts.agent import HostAgent
from .hosts.restore_test import RestoreTest
from .pods.plan import CronJob
from .retirement import Retirement


@dataclass(frozen=True)
class Packages:
    """The way in which a host gets the agent's Python packages. By default, it has them all.

    Attributes:
        wheels: path of the missing packages on the controller.
        are_missing: replaces `wheels` in check mode.
        uses_pip: the role's tasks install the packages, from the host's index or from the user's wheels.
        needs_optional: those tasks add the packages for Azure, Google Cloud Storage and age.
        needs_log: they add those for the archive of the Raft log.
    """

    wheels: str = ""
    are_missing: bool = False
    uses_pip: bool = False
    needs_optional: bool = False
    needs_log: bool = False


@dataclass(frozen=True, repr=False)
class HostProof:
    """The first restore test on the hosts, and the escrow snapshot.

    Attributes:
        provers: the hosts that may run the test now, the best one first.
        needs_all: each of them runs it.
        is_needed: run it even if its settings have not changed.
        is_forced: run it even if a node has recently passed.
        escrow: the fields of a `FirstEscrow`, or {}.
    """

    provers: list[str] = field(default_factory=list)
    needs_all: bool = False
    is_needed: bool = False
    is_forced: bool = False
    escrow: Options = field(default_factory=dict)

    def choose_provers(self, obstacles: Mapping[str, str | None]) -> list[str]:
        """Return the hosts that run the test now. `obstacles` has the reason why a host has not got its sandbox."""
        able = [name for name in self.provers if not obstacles.get(name)]
        return able if self.needs_all else able[:1]


@dataclass(repr=False)
class HostPlan:
    """All the work of one host, from protect_vault or from the variables of a role.

    Attributes:
        agent, restore_test: None leaves the service as it is.
        files: the content of public files, by their path.
        is_requested: take a snapshot even if the agent does not change.
        site_record: the record of a host that deploy_vault has not deployed.
        restore_note: see `Job`.
        inspects_standby: report the staged snapshots, for the assessment.
        proves_log: prove the archive of the Raft log, if this host ships it.
        checks_lock: see `Answers.node_checks_lock`.
        program_from: the option ``kubernetes`` of the pods whose program the restore test gets, or None.
    """

    agent: HostAgent | None = None
    restore_test: RestoreTest | None = None
    files: dict[str, str] = field(default_factory=dict)
    is_requested: bool = False
    site_record: SiteRecord | None = None
    restore_note: Options | None = None
    inspects_standby: bool = False
    proves_log: bool = False
    checks_lock: bool = False
    program_from: Options | None = None
    packages: Packages = field(default_factory=Packages)
    proof: HostProof = field(default_factory=HostProof)

    def list_stores(self) -> list[StoreSpec]:
        """Return the stores that the host uses."""
        stores = list(self.agent.settings.destinations) if self.agent else []
        if self.restore_test and self.restore_test.is_wanted:
            stores += self.restore_test.settings.stores
        return stores


@dataclass(frozen=True, repr=False)
class ControllerPlan:
    """The work of the controller after the hosts: the recovery kit and the assessment.

    Attributes:
        kit: the options of `write_kit`, without the path and the password.
        connection: the options with which the controller reaches the leader and logs in.
        rpo: the objective in seconds.
        expects_proof: a run that proves no restore has an open point.
        nodes, agents: the hosts with a running server, and those with a snapshot agent.
        kit_before: the fingerprint of the kit before this run, or {} if it is new.
        former_stores: the stores that get no more backups after this run.
        kit_stores: `stores` with the keys that the kit gets.
    """

    kit: Options
    kit_directory: str
    kit_password: str
    connection: Options
    stores: list[StoreSpec]
    escrow_stores: list[StoreSpec]
    rpo: float | None
    expects_proof: bool
    nodes: list[str] = field(default_factory=list)
    agents: list[str] = field(default_factory=list)
    kit_before: dict[str, str] = field(default_factory=dict)
    former_stores: list[StoreSpec] = field(default_factory=list)
    kit_stores: list[StoreSpec] = field(default_factory=list)
    retirement: Retirement = field(default_factory=Retirement)


@dataclass(frozen=True, repr=False)
class Work:
    """The result of the preparation.

    Attributes:
        continues: False if check mode ends with the plan.
        needs_snapshot: the store lacks a snapshot with the changes of this run.
        proof: the request of `proof.prove`, which is a documented result.
    """

    changed: bool
    continues: bool
    needs_snapshot: bool
    hosts: dict[str, HostPlan]
    cronjob: CronJob | None
    proof: Options
    controller: ControllerPlan
