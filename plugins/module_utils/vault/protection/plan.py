# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide what protect_vault does, from the facts and the user's answers. This sends no request, and changes nothing."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from enum import Enum, auto
from typing import Any

from ...report.model import Note, OpenPoint, Remark
from ...report.risks import Risk
from ...settings.declaration import Options
from ...settings.parsers import to_bool
from ...vault_api.login.key_shares import find_key_shares
from ..assessment.fixes import format_span
from ..backup.schedule import HOUR, get_interval
from ..catalog.escrows import Fit
from ..kit.stores import POD_STORES, list_stores
from ..stores.spec import StoreSpec
from . import access
from .destinations import log_archive, store_key
from .destinations.exposure import ACCEPTED, describe_acceptance
from .for_kit.saved_agent import AGENT, HEARTBEAT, HEARTBEAT_CA, NO_HEARTBEAT, POD_HEARTBEAT
from .nodes import Host
from .observation import Cluster, Protection
from .pods.target import Target
from .proving.placement import Place, Placement, wants_restore_test
from .proving.sandbox_place import SandboxPlace
from .run import Run

_GIVE_SHARES = "Enter them at the prompt, or set vault_key_shares. To go without, set it to []"


class ShareUse(Enum):
    """What this run would do with key shares."""

    NOTHING = auto()
    PROOF = auto()
    ESCROW = auto()


@dataclass(frozen=True, repr=False)
class Answers:
    """What the user has given in variables or at the prompt.

    Attributes:
        kit_keys: for each store, the credentials with which the kit reads it, or {} for those of the agent.
        test_nodes: the options of the restored node of each tester that can run the test.
        target: the place of the CronJob.
        heartbeat_ca: the certificates that verify `heartbeat_url`, or "" for those of the system.
        skips_shares: the user has answered the question for the key shares with nothing.
        skips_heartbeat: the same for the heartbeat. The kit remembers that.
        exposures: the risks of exposure.py. A takeover has None, because it tests nothing.
        starts_locking: a store can lock, but its snapshots so far are not locked.
        node_checks_lock: only the nodes have access to a bucket, so one of them tests it once it has its agent.
        history: the former stores that the kit remembers, with the keys that it may keep.
    """

    password: str
    stores: Sequence[StoreSpec]
    kit_keys: Sequence[Options]
    test_nodes: Mapping[str, Options]
    target: Target = field(default_factory=Target)
    heartbeat_url: str = ""
    heartbeat_ca: str = ""
    key_shares: Sequence[str] = ()
    skips_shares: bool = False
    skips_heartbeat: bool = False
    exposures: Sequence[Risk] | None = None
    starts_locking: bool = False
    node_checks_lock: bool = False
    history: Sequence[StoreSpec] = ()

    @property
    def kit_stores(self) -> list[StoreSpec]:
        """The stores with the keys that the kit gets."""
        return [store.merge(key) for store, key in zip(self.stores, self.kit_keys)]

    @property
    def readers(self) -> list[StoreSpec]:
        """The stores as the controller reads them: with the agents' key, or in place of their role with the kit's."""
        return [own if own.has_credentials else of_kit for own, of_kit in zip(self.stores, self.kit_stores)]


@dataclass(frozen=True, repr=False)
class Plan:
    """The plan of one run.

    Attributes:
        changes: the objects to create or to update in Vault.
        controller_obstacle: why the controller cannot prove a snapshot with a Shamir seal, or "".
        notes: the parts of the connection that stay on the controller.
        strays: the secret IDs that this run does not destroy.
        sandbox: where the proof of a Shamir seal runs.
    """

    run: Run
    cluster: Cluster
    protection: Protection
    answers: Answers
    changes: Sequence[access.Change]
    placement: Placement
    controller_obstacle: str = ""
    notes: Sequence[str] = ()
    sandbox: SandboxPlace = field(default_factory=SandboxPlace)
    strays: Sequence[Remark] = ()

    @property
    def needs_proof(self) -> bool:
        """Whether no earlier proof counts."""
        return self.run.settings.prove_again or not self.protection.standing.proof

    @property
    def needs_escrow(self) -> bool:
        """Whether no escrow snapshot is known to fit today's keys."""
        return not self.cluster.is_shamir and self.protection.escrow is not Fit.CURRENT

    @property
    def share_use(self) -> ShareUse:
        """The purpose for which the user is asked for key shares."""
        if self.cluster.is_shamir:
            return ShareUse.PROOF if self.needs_proof and not self.controller_obstacle else ShareUse.NOTHING
        can_escrow = bool(self.placement.provers) and self.cluster.threshold > 0
        return ShareUse.ESCROW if self.needs_escrow and can_escrow else ShareUse.NOTHING

    @property
    def _lacks_shares(self) -> bool:
        return not self.answers.key_shares and not self.run.check_mode

    @property
    def _declines_shares(self) -> bool:
        given = self.run.settings.key_shares
        return self.answers.skips_shares or (given is not None and not find_key_shares(given))

    @property
    def expects_proof(self) -> bool:
        """Whether this run has to end with a proven snapshot. It has, unless the user has decided otherwise."""
        run = self.run
        has_backups = run.is_in_pods or bool(run.agents)
        if run.check_mode or not has_backups or not takes_snapshot(run, self.cluster):
            return False
        return not self._declines_shares if self.cluster.is_shamir else wants_restore_test(run)

    @property
    def missing_for_proof(self) -> str:
        """Why this run cannot prove a snapshot, or ""."""
        if not self.cluster.is_shamir:
            return self.placement.reason
        if self.share_use is ShareUse.PROOF and self._lacks_shares:
            return f"it needs {self.cluster.threshold} unseal key shares. {_GIVE_SHARES}"
        return self.controller_obstacle

    @property
    def missing_for_escrow(self) -> str:
        """Why this run makes no escrow snapshot although it is needed, or ""."""
        if not self.needs_escrow:
            return ""
        if not self.cluster.threshold:
            return "the cluster has no recovery keys. The assessment has the command that creates them"
        if self.placement.place is Place.NOWHERE and not self.run.is_in_pods:
            return "no host runs the restore test. Use the playbook escrow_vault_snapshot"
        if not self.placement.provers:
            return self.placement.reason
        if self._lacks_shares:
            return f"it needs {self.cluster.threshold} recovery key shares. {_GIVE_SHARES}"
        return ""

    @property
    def changes_vault(self) -> bool:
        """Whether an object or a login is created or updated."""
        return bool(self.changes or self.protection.missing_roles)

    @property
    def starts_authentication(self) -> bool:
        """Whether this run shows that the backups are authentic, which the kit does not know yet."""
        runs_backup = self.answers.target.applies if self.run.is_in_pods else bool(self.run.agents)
        is_new = store_key.lacks_since(self.run.kit, self.answers.stores)
        return runs_backup and is_new and takes_snapshot(self.run, self.cluster)

    @property
    def changes_keys(self) -> bool:
        """Whether this run begins a change of the keys, or continues one."""
        return self.run.settings.replace_keys or store_key.is_changing(self.run.kit, self.answers.stores)

    @property
    def needs_snapshot(self) -> bool:
        """Whether a new snapshot must be taken, even if no agent changes."""
        if not takes_snapshot(self.run, self.cluster):
            return False
        # Without a Job, the controller takes this snapshot, and may have no access to the store.
        if self.run.is_in_pods and not self.answers.target.applies and self.protection.history is None:
            return False
        repeats_proof = self.run.settings.prove_again or bool(self.protection.standing.failures)
        if self.starts_authentication or self.changes_keys or (repeats_proof and not self.missing_for_proof):
            return True
        lacks_snapshot = self.protection.lacks_snapshot or self.answers.starts_locking
        return self.changes_vault or bool(self.answers.key_shares) or lacks_snapshot

    def repeats(self, kit: Mapping[str, Any]) -> bool:
        """Return whether the operator knows this plan from an earlier run. `kit` has the new variables."""

        def describe(variables: Mapping[str, Any]) -> list[Any]:
            stores = list_stores(variables) + list_stores(variables, POD_STORES)
            # The kit has its own copy of each CA file.
            places = [store.without(["ca_cert"]) for store in stores]
            return [places, variables.get(AGENT), variables.get("vault_recovery_rpo")]

        run = self.run
        has_new_host = len(run.installed_agents) < len(run.agents)
        has_work = self.changes_vault or self.needs_snapshot or has_new_host or self.answers.heartbeat_url
        return not (run.check_mode or has_work) and describe(kit) == describe(run.kit)

    @property
    def is_watched(self) -> bool:
        """Whether a heartbeat service learns when the backups stop."""
        if self.answers.heartbeat_url or self.pod_heartbeat or self.lost_heartbeat:
            return True
        return any(variables.get("vault_snapshot_heartbeat") for variables in self.run.merge_agents())

    @property
    def declines_heartbeat(self) -> bool:
        """Whether the operator has decided against a heartbeat, unless the backups have one."""
        has_variable = any("vault_snapshot_heartbeat" in one for one in (self.run.variables, *self.run.merge_agents()))
        return has_variable or self.answers.skips_heartbeat or bool(self.run.kit.get(NO_HEARTBEAT))

    @property
    def pod_heartbeat(self) -> str:
        """The heartbeat URL of a CronJob, or ""."""
        return self.answers.heartbeat_url or self.run.kit.get(POD_HEARTBEAT, "")

    @property
    def heartbeat_ca(self) -> str:
        """The certificates that verify a heartbeat URL from the prompt of this run or an earlier one, or ""."""
        return self.answers.heartbeat_ca if self.answers.heartbeat_url else self.run.kit.get(HEARTBEAT_CA, "")

    @property
    def lost_heartbeat(self) -> Options:
        """The heartbeat in the kit, if no host has an agent that remembers it."""
        return {} if self.run.is_in_pods or self.run.installed_agents else dict(self.run.kit.get(HEARTBEAT, {}))

    @property
    def source(self) -> Host | None:
        """The host that takes the next snapshot."""
        return find_source(self.run, self.cluster)

    def describe(self, weakenings: Sequence[str], former: Sequence[str] = (), sizes: Sequence[str] = ()) -> str:
        """Return the plan for the user. `former` has the labels of the stores that get no more backups."""
        title = f"Plan for {self.cluster.health.cluster_name} ({self.cluster.seal_type}):"
        return "\n  - ".join([title, *self._iter_steps(former), *weakenings, *sizes])

    def iter_risks(self, weakenings: Sequence[str]) -> Iterator[Risk]:
        """Yield the harms of this plan."""
        if weakenings:
            text = f"The plan would {'. It would '.join(weakenings)}."
            yield Risk(f"weaker_store:{self.cluster.health.cluster_name}", text)
        yield from self.answers.target.risks
        yield from (risk for risk in self.answers.exposures or () if not self._was_accepted(risk))

    def _was_accepted(self, risk: Risk) -> bool:
        return describe_acceptance(risk.name, self.answers.stores) in self.run.kit.get(ACCEPTED, ())

    @property
    def accepted_risks(self) -> list[str]:
        """The kit's variable ACCEPTED. It loses a risk that has ended, so that its return is a new question."""
        if self.answers.exposures is None:
            return list(self.run.kit.get(ACCEPTED, ()))
        return [describe_acceptance(risk.name, self.answers.stores) for risk in self.answers.exposures]

    def _iter_steps(self, former: Sequence[str]) -> Iterator[str]:
        run, stores = self.run, self.answers.stores
        verifies = takes_snapshot(run, self.cluster)
        yield from _group([change.text for change in self.changes])
        if run.settings.replace_keys:
            yield "Replace the password of the recovery kit, the kit key, the log_key and all logins"
        elif self.protection.is_renewal:
            yield f"Replace the logins, which are older than {access.LOGIN_DAYS} days"
        elif roles := self.protection.missing_roles:
            yield f"Issue a secret ID for the login {', and for '.join(roles)}"
        labels = [store.label for store in stores]
        if run.agents or run.is_in_pods:
            where = ", ".join(host.name for host in run.agents) or "a CronJob"
            yield f"Take snapshots on {where} into {', '.join(labels)} {self._describe_schedule()}"
        else:
            yield f"Schedule no snapshots into {', '.join(labels)}, because no host gets the agent"
        yield from self.answers.target.iter_steps(runs_job=verifies)
        yield from log_archive.describe(run, proves=verifies)
        if self.answers.heartbeat_url:
            yield "Call the heartbeat URL after each backup. It has just accepted a test call"
        yield from (f"Stop writing to {label}, whose snapshots stay, and note the move there" for label in former)
        yield from run.second.describe(stores, run.agents) if run.second else ()
        yield from self._describe_proof()
        if self.needs_escrow and not self.missing_for_escrow:
            host = self.placement.provers[0]
            yield f"Make an escrow snapshot on {host}, in the same sandbox. The key shares stay in that host's memory"
        if run.nodes:
            programs = ", and their programs in the store" if run.settings.save_program else ""
            yield f"Save the servers' configuration in the kit, without their secrets{programs}"
        yield f"Keep the recovery kit up to date in {run.settings.kit_directory}"

    def _describe_proof(self) -> Iterator[str]:
        placement, hosts = self.placement, ", ".join(self.placement.hosts)
        if placement.place is Place.NODES:
            which = "the only node" if self.cluster.has_one_node else "one standby node"
            yield f"Restore a snapshot every night in a sandbox on {which} ({hosts}), with limits on CPU and memory"
        elif placement.place is Place.TESTERS:
            yield f"Restore a snapshot every night in a sandbox on {hosts}"
        if self.needs_proof and self.missing_for_proof:
            yield f"Leave the snapshot unproven: {self.missing_for_proof}"
        elif self.needs_proof and self.sandbox.host:
            yield f"Prove a snapshot now. {self.sandbox.describe()}"
        elif self.needs_proof:
            yield f"Prove a snapshot now, by restoring it on {next(iter(placement.provers), 'the controller')}"

    def _describe_schedule(self) -> str:
        if self.run.is_in_pods:
            own = self.answers.target.variables.get("vault_snapshot_kubernetes_schedule")
        else:
            own = self.source and self.run.merge_agent(self.source).get("vault_snapshot_on_calendar")
        if own:
            return f"on the schedule {own}"
        rpo = self.run.objective.snapshots or 0
        interval = get_interval(rpo)
        count, unit = (interval // 60, "minute") if interval < HOUR else (interval // HOUR, "hour")
        schedule = f"every {unit if count == 1 else f'{count} {unit}s'}"
        return schedule if self.run.objective.log else f"{schedule}, so that at most {format_span(rpo)} are lost"

    def iter_remarks(self) -> Iterator[Remark]:
        """Yield the open points and the notes that are known before the hosts are changed."""
        yield from self.cluster.remarks
        yield from (
            Note(f"Accepted risk: {risk.text}") for risk in self.answers.exposures or () if self._was_accepted(risk)
        )
        yield from (OpenPoint(one.text) if self.changes_keys else one for one in self.strays)
        yield from map(Note, (*self.notes, *self.answers.target.notes, *self.placement.notes))
        if self.missing_for_escrow:
            expects_escrow = self.expects_proof and self.cluster.threshold > 0 and not self._declines_shares
            text = f"No current escrow snapshot protects you from the loss of the seal key: {self.missing_for_escrow}."
            yield OpenPoint(text) if expects_escrow else Note(text)
        if not (self.is_watched or self.declines_heartbeat):
            yield Note(
                "Nobody is notified if the backups stop, unless your Prometheus has the rules of deploy_monitoring. "
                "To use a heartbeat service, set vault_snapshot_heartbeat to {url: ...}, and run this playbook again."
            )


def find_source(run: Run, cluster: Cluster) -> Host | None:
    """Return the host that takes the next snapshot."""
    return min(run.agents, key=lambda host: not cluster.leads(host.name), default=None)


def takes_snapshot(run: Run, cluster: Cluster) -> bool:
    """Return False if vault_snapshot_verify forbids a snapshot in this run."""
    source = find_source(run, cluster)
    variables = source.variables if source else run.variables
    return to_bool(variables.get("vault_snapshot_verify", True))


def _group(texts: Sequence[str]) -> Iterator[str]:
    """Join the lines that differ only in their last word, which is the name of an object."""
    names: dict[str, list[str]] = {}
    for text in texts:
        start, _space, name = text.rpartition(" ")
        names.setdefault(start, []).append(name)
    return (f"{start} {', '.join(group)}" for start, group in names.items())
