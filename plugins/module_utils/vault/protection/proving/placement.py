# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide where the snapshots of a cluster with auto-unseal are restored. This sends no request."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from enum import Enum, auto

from ....settings.declaration import Options
from ...sandbox.bubblewrap import NO_BUBBLEWRAP
from ...sandbox.node_options import SEAL_TYPES
from ...stores.spec import StoreSpec
from ..host import Facts
from ..nodes import Host
from ..observation import Cluster
from ..run import Run

ON_NODES = "vault_protect_test_on_nodes"
_TESTERS = "a host in the inventory group vault_restore_test"


class Place(Enum):
    """The kind of host that runs the restore test."""

    TESTERS = auto()
    NODES = auto()
    CONTROLLER = auto()
    NOWHERE = auto()


@dataclass(frozen=True)
class Placement:
    """The hosts that get the restore test.

    Attributes:
        provers: those of `hosts` that can run it now. Of the nodes, only the first that has its sandbox does.
        reason: why there is no prover.
        notes: why a host does not get the test.
    """

    place: Place
    hosts: Sequence[str] = ()
    provers: Sequence[str] = ()
    reason: str = ""
    notes: Sequence[str] = field(default_factory=tuple)

    def without_proof(self, reason: str) -> Placement:
        """Return the same hosts for a run in which none of them restores a snapshot."""
        return replace(self, provers=(), reason=self.reason or reason)


def choose_placement(run: Run, cluster: Cluster, store: StoreSpec, tester_problems: Mapping[str, str]) -> Placement:
    """Return the placement. `tester_problems` has the reason why each tester cannot run the test, or ""."""
    if run.is_in_pods and not cluster.is_shamir and all(tester_problems.values()):
        return _place_on_controller(cluster, store, _describe(tester_problems))
    if run.testers:
        usable = [name for name, problem in tester_problems.items() if not problem]
        notes = _describe(tester_problems)
        if not usable:
            return Placement(Place.NOWHERE, reason="no host of the group vault_restore_test can run it", notes=notes)
        return _select_provers(run, Placement(Place.TESTERS, usable, usable, notes=notes))
    if reason := _find_cluster_obstacle(run, cluster, store):
        return Placement(Place.NOWHERE, reason=reason)
    problems = {host.name: _find_node_obstacle(run, host, cluster, store) for host in run.nodes if host in run.agents}
    usable = [name for name, problem in problems.items() if not problem]
    provers = [name for name in usable if cluster.has_one_node or not cluster.leads(name)]
    if not provers:
        reason = f"no standby node with the agent can run it, so it needs {_TESTERS}"
        return Placement(Place.NOWHERE, reason=reason, notes=_describe(problems))
    return _select_provers(run, Placement(Place.NODES, usable, provers, notes=_describe(problems)))


def _select_provers(run: Run, placement: Placement) -> Placement:
    verifying = [host.name for host in (*run.agents, *run.testers) if run.read_restore_test(host).verify]
    if provers := [name for name in placement.provers if name in verifying]:
        return replace(placement, provers=provers)
    return placement.without_proof("vault_restore_test_verify is false")


def wants_restore_test(run: Run) -> bool:
    """Return False if the user's settings leave no host on which this run may restore a snapshot."""
    if not (run.testers or run.settings.test_on_nodes):
        return False
    tests = [run.read_restore_test(host) for host in run.testers or run.agents]
    return not tests or any(test.verify and test.state != "absent" for test in tests)


def find_refusal(run: Run, host: Host) -> str:
    """Return the setting with which the user keeps the restore test off a host, or ""."""
    return "vault_restore_test_state is absent" if run.read_restore_test(host).state == "absent" else ""


def _place_on_controller(cluster: Cluster, store: StoreSpec, notes: Sequence[str]) -> Placement:
    if cluster.seal_type not in SEAL_TYPES:
        reason = f"an isolated node cannot use the {cluster.seal_type} seal"
    elif cluster.pod_obstacle:
        reason = f"{cluster.pod_obstacle}. It needs {_TESTERS} that can use the seal"
    elif store.lacks_age_identity:
        reason = "the controller needs age_identity in vault_store to decrypt the snapshot"
    else:
        note = f"No schedule repeats the proof. A nightly restore test needs {_TESTERS}."
        return Placement(Place.CONTROLLER, provers=["the controller"], notes=[*notes, note])
    return Placement(Place.NOWHERE, reason=reason, notes=notes)


def find_tester_obstacle(host: Host, cluster: Cluster, node: Options, store: StoreSpec) -> str:
    """Return why a tester with these options of the restored node cannot run the test, or ""."""
    if cluster.is_shamir:
        return "an unattended test cannot unseal a Shamir seal"
    if not host.facts["has_program"] and "vault_binary" not in node:
        return "it lacks the program vault or bao"
    if "vault_restore_test_stores" in host.variables:
        return ""
    if store.is_directory and store["path"] not in host.facts["directories"]:
        return f"it lacks the directory {store['path']}"
    return "it needs vault_restore_test_stores with age_identity" if store.get("age_recipients") else ""


def _describe(problems: Mapping[str, str]) -> list[str]:
    """Return one sentence for all hosts with the same problem."""
    hosts: dict[str, list[str]] = {}
    for name, problem in problems.items():
        hosts.setdefault(problem, []).append(name)
    return [f"The restore test is not scheduled on {', '.join(names)}: {one}." for one, names in hosts.items() if one]


def _find_cluster_obstacle(run: Run, cluster: Cluster, store: StoreSpec) -> str:
    if cluster.is_shamir:
        return "an unattended test cannot unseal a Shamir seal"
    if not run.settings.test_on_nodes:
        return f"{ON_NODES} is false, so it needs {_TESTERS}"
    if cluster.seal_type not in SEAL_TYPES:
        return f"an isolated node cannot use the {cluster.seal_type} seal"
    if store.get("age_recipients"):
        return f"the nodes must not have the store's private age key, so it needs {_TESTERS}"
    return ""


def _find_node_obstacle(run: Run, host: Host, cluster: Cluster, store: StoreSpec) -> str:
    facts, server = host.facts, host.facts["server"]
    installed = facts["configs"]["restore-test"]
    if refusal := find_refusal(run, host):
        return refusal
    if installed and "server" not in installed:
        return "it already has a restore test with other settings"
    if obstacle := find_server_obstacle(facts, store, is_only_node=cluster.has_one_node):
        return obstacle
    if cluster.seal_type not in server["seals"]:
        return f"the {cluster.seal_type} seal was not found in the server's configuration"
    return ""


def find_server_obstacle(facts: Facts, store: StoreSpec, *, is_only_node: bool) -> str:
    """Return why a node cannot restore a snapshot of this store with its server's program, or ""."""
    server = facts["server"]
    if not server:
        return "the server's process was not found (set vault_recovery_service)"
    if server["is_in_container"]:
        return "the server runs in a container, or its program has been replaced"
    # The installation adds that package.
    if facts["sandbox_obstacle"] not in ("", NO_BUBBLEWRAP):
        return facts["sandbox_obstacle"]
    is_local = store.is_directory and store["path"] not in facts["shared_directories"]
    if is_local and not is_only_node:
        return f"a standby cannot read the leader's directory {store['path']}"
    return ""
