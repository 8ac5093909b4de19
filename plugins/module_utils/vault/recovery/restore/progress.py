# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The progress of one run of a restore."""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import Enum
from typing import Any

from ..engine.stored import Stored
from .planning.method import WrittenNode


class Restart(Enum):
    """Why the nodes must restart. The value appears in the record."""

    RAFT_KEYS = "the nodes load the restored Raft TLS keys"
    MISSED_KEYS = "a node missed the key change"
    OLD_THRESHOLD = "a node still expects the number of key shares of its previous data"
    STALE_NODE = "a node serves outdated data"
    STANDBY_READS = "standby nodes still serve the old data"
    TEMPORARY_NAME = "a node still reports the name of the temporary cluster"


@dataclass
class NeedsRestart(Stored):
    """A restart of all nodes repairs a node. `reason` is the name of a `Restart`."""

    reason: str


@dataclass
class HungNodes(Stored):
    """Joining nodes have not answered their last key share. Only their logs show why. `errors` is by address."""

    errors: dict[str, str]


@dataclass
class LockedOutNodes(Stored):
    """These nodes have never received the restored data, and can join only as empty nodes."""

    urls: list[str]


@dataclass
class RestorePlan(Stored):
    """The fields of `plan.Plan` that later steps need, and that `Run` lacks."""

    cluster_id: str | None = None
    leader: str | None = None
    standby_reads: bool = False
    set_aside: list[str] = field(default_factory=list)
    written_nodes: list[WrittenNode] = field(default_factory=list)


@dataclass
class RestoreRun(Stored):
    """What the steps of this run have found out.

    Attributes:
        origin_urls: addresses at which the source cluster may still run.
        origin_members: the addresses that were derived for each member in the snapshot. Without one, it is not asked.
        origin_responses: what hosts have just got from those addresses, by host. The next inspection takes them.
        living_pods: a sentence, if Kubernetes shows that the source cluster runs in another place.
        unseen_pods: why Kubernetes cannot show that, or "". Only a kit knows that place.
        locks_store, shows_plan: a failover turns these parts of the preflight off.
        reports: answers to the operation ``inspect``, by host.
        controls: whether the playbook can stop and start every node on its own.
        asks_for_state: the store has a newer state than the default one, and nobody has decided between them.
        proof: the evidence that the chosen snapshot can be restored, or "".
        writable_programs: those that the store's restore tests have proven on a written data directory.
        was_previewed: the run has shown its plan for questions that come before the step PLAN.
        lacks_login: no login is set, and the nodes refuse to generate a root token from key shares.
        lacks_target_token: the same is true for the cluster that the run replaces.
        is_half_initialized: the log of the first node shows that its initialization was interrupted.
        has_escrow: the nodes lack the snapshot's seal, and an escrow snapshot can take its place.
        has_asked_about_risks: the run has met a risk, so the operator may have taken minutes.
        safety_key_generation: identifies the keys of the cluster that is replaced.
        root_accessor: accessor of the generated root token that has sent the snapshot to that cluster.
        has_sealed: this run has seen that the restore sealed the cluster.
        halted_nodes: the written nodes that this run has stopped, to see whether a server has used their data.
        may_withdraw: no server has used that data.
        halt_problem: why that is unknown, or "".
        awaits_start: the stop command of a restart has run on every node.
        stop_problem: why that command has not stopped every node, or "".
        fault: what is wrong with a node after the restore, until a step has repaired it.
    """

    origin_urls: list[str] = field(default_factory=list)
    origin_responses: dict[str, list[dict[str, Any]]] = field(default_factory=dict)
    origin_members: dict[str, list[str]] = field(default_factory=dict)
    living_pods: str = ""
    unseen_pods: str = "Without a recovery kit, the run does not know where the source cluster ran."
    locks_store: bool = True
    shows_plan: bool = True
    reports: dict[str, dict[str, Any]] = field(default_factory=dict)
    controls: bool = False
    asks_for_state: bool = False
    proof: str = ""
    writable_programs: list[str] = field(default_factory=list)
    was_previewed: bool = False
    lacks_login: bool = False
    lacks_target_token: bool = False
    is_half_initialized: bool = False
    has_escrow: bool = False
    plan: RestorePlan = field(default_factory=RestorePlan)
    has_asked_about_risks: bool = False
    safety_key_generation: str | None = None
    root_accessor: str = ""
    has_sealed: bool = False
    halted_nodes: list[str] = field(default_factory=list)
    may_withdraw: bool = False
    halt_problem: str = ""
    awaits_start: bool = False
    stop_problem: str = ""
    fault: NeedsRestart | HungNodes | LockedOutNodes | None = None
