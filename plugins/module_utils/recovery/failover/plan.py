# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plan a failover or a failback from what the hosts and the nodes report. No function here has a side effect.

Both are the same procedure: it makes one site, the target, the active one.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from ...base.errors import RecoveryError
from ...node.check_results import FAILED
from ...vault.health import NodeHealth
from ...vault.products import OPENBAO
from ...vault.site_copies import list_indexes, recommend_copy
from ...vault.sites import GROUPS, choose_newest, get_other
from ..engine.facts import Failover, SitePlan

RUNBOOK = "See the runbook vault-site-lost.md."


@dataclass(frozen=True)
class Member:
    """A host. `report` is the result of the action ``inspect``, or empty if there is only an `error`."""

    name: str
    site: str
    health: NodeHealth
    report: Mapping[str, Any]
    error: str = ""


def _names(members: Sequence[Member]) -> list[str]:
    return [member.name for member in members]


def _list(members: Sequence[Member]) -> str:
    return ", ".join(_names(members))


class Planner:
    """The view of both sites.

    Args:
        to: the target site.
        lost: hosts that the operator has declared lost.
        earlier: the facts of an interrupted run, if any.
    """

    def __init__(self, members: Sequence[Member], to: str, lost: Sequence[str], earlier: Failover | None) -> None:
        self.members, self.to, self.lost, self.earlier = members, to, lost, earlier or Failover()
        self.site, self.old_site = f"site {to.upper()}", f"site {get_other(to).upper()}"
        record = self.record = choose_newest(member.report.get("record") for member in members)
        self.target = [member for member in members if member.site == to and member.name not in lost]
        self.others = [member for member in members if member not in self.target]
        products = [member.health.product for member in members if member.health.product]
        self.follows = products[0] == OPENBAO if products else bool(record.get("follows"))
        self.outdated = [member for member in members if member.name in record["outdated"]]
        self.current = [member for member in members if member not in self.outdated]
        is_active = record["active"] == to
        self.is_settled = is_active and record["complete"]
        self.restores = not self.follows and not self.is_settled
        # Before its restore, a leader in the target site has only the temporary cluster.
        sources = [member for member in self.current if not (self.restores and member in self.target)]
        self.leader = next((member for member in sources if member.health.http_status == 200), None)
        # Once the old site may be stopped, an interrupted run cannot turn into the other kind.
        self.is_committed = bool(self.earlier.get("stopping") or (self.earlier and is_active))
        self.planned = self.earlier["planned"] if self.is_committed else self.leader is not None
        self.promotes = self.follows and self.leader is None
        self.fences = self.restores or self.promotes
        self.unreachable = [member for member in self.others if not member.report and member not in self.outdated]
        self.staged = max(
            ({"host": one.name, **one.report["staged"]} for one in self.target if one.report.get("staged")),
            key=lambda staged: str(staged["taken_at"]),
            default=None,
        )

    @property
    def _electorate(self) -> list[Member]:
        """The hosts that vote while the record is complete."""
        return [member for member in self.current if member.site == self.record["active"]]

    def _list_unsealed(self) -> list[Member]:
        return [member for member in self._electorate if member.health.sealed is False]

    def _is_majority(self, members: Sequence[Member]) -> bool:
        return len(members) * 2 > len(self._electorate)

    @property
    def may_elect(self) -> bool:
        """Whether the active site has no leader, but enough unsealed nodes to elect one."""
        is_untouched = self.record["complete"] and not self.earlier.get("stopping")
        return self.leader is None and is_untouched and self._is_majority(self._list_unsealed())

    def _check_election(self) -> Iterator[str]:
        alive = [member for member in self._list_unsealed() if member.name not in self.lost]
        if self.may_elect and not self.is_settled and self._is_majority(alive):
            yield (
                f"A majority of {self.old_site} is running and unsealed ({_list(alive)}), but has elected no leader. "
                "That site is not lost: read the logs of these nodes, and check the network between them. To give it "
                f"up and accept the loss of writes, add -e vault_failover_lost={','.join(_names(self._electorate))}"
            )

    def _list_returned(self) -> list[Member]:
        """Return the outdated hosts that this run stops, and whose server may have accepted writes."""
        running = [one for one in self.outdated if one.report.get("running") and one in self.others and not self.fences]
        # A blocked host was not stopped at the fence. Nobody knows for how long its server has run since then.
        unwatched = [
            one
            for one in self.outdated
            if one in self.target and (one.name in self.record["blocked"] or not one.report["held"])
        ]
        with_data = [one for one in unwatched if one.report["peers"] and not self.is_settled]
        return [one for one in self.outdated if one in with_data or one in running]

    def _read_old_indexes(self) -> dict[str, int]:
        return list_indexes({one.name: one.health for one in self.others if one in self._electorate})

    def _knows_last_write(self) -> bool:
        """Return whether the voters that report no index are too few to acknowledge a write without the others."""
        peers = [one.report["peers"] for one in self.target]
        counts = [sum(not peer.get("non_voter") for peer in known) for known in peers]
        voters = max([len(self._electorate), *counts])
        silent = voters - len(self._read_old_indexes())
        return silent * 2 <= voters

    def _advise(self) -> str:
        """Return which copy is newer, if the old site has lost its quorum but not all of its nodes."""
        survivors = [one for one in self.others if one in self._electorate and one.health.initialized]
        if self.planned or self.is_committed or not survivors:
            return ""
        copies = list_indexes({one.name: one.health for one in self.target if one in self.current})
        if self.restores:
            staged = self.staged or {}
            copies = {staged["host"]: staged["index"]} if staged.get("index") else {}
        return recommend_copy(self._read_old_indexes(), copies, self.to)

    def plan(self, *, accepts_seal: bool, has_other_snapshot: bool) -> SitePlan:
        """Return the plan. Raises RecoveryError with every reason against it."""
        problems = list(self._check_hosts()) or [
            *self._check_election(),
            *self._check_loss(),
            *self._check_state(has_other_snapshot),
            *self._check_fence(),
            *(() if accepts_seal else self._check_seal()),
        ]
        if problems:
            raise RecoveryError(f"Cannot make {self.site} active:\n- " + "\n- ".join(problems))
        reachable = [member for member in self.others if member.report]
        returned = [
            one for one in reachable if one in self.outdated and (one.report["running"] or not one.report["held"])
        ]
        seals = [member.health.seal for member in self.members if member.health.seal and member.health.initialized]
        return {
            "follows": self.follows,
            "planned": self.planned,
            "restores": self.restores,
            "promotes": self.promotes,
            "hands_over": self.restores and self.planned and not self.is_committed,
            "settled": self.is_settled,
            "record": self.record,
            "leader": self.leader.name if self.leader else "",
            "to_reset": _names([member for member in self.target if member in self.outdated]),
            "to_start": _names([one for one in self.target if one in self.outdated or not one.report["running"]]),
            "to_stop": _names(reachable if self.fences else returned),
            "returned": _names(self._list_returned()),
            "voters": _names(self.target),
            "left_out": [one.name for one in self.others if one.site == self.to],
            "old_indexes": self._read_old_indexes(),
            "knows_last_write": self._knows_last_write(),
            "advice": self._advise(),
            "to_block": _names(self.unreachable if self.fences else []),
            "addresses": self._find_addresses(),
            "staged": self.staged if self.restores and not self.planned else None,
            "seal_type": next((seal["type"] for seal in seals), None),
            "key_threshold": next((seal["threshold"] or 0 for seal in seals if seal["type"] == "shamir"), 0),
        }

    def _check_hosts(self) -> Iterator[str]:
        if unknown := sorted(set(self.lost) - set(_names(self.members))):
            yield f"vault_failover_lost names hosts that are in neither site: {', '.join(unknown)}."
        missing = [member for member in self.target if not member.report]
        for member in missing:
            yield f"Cannot inspect {member.name}, which is in {self.site}: {member.error.rstrip('.')}."
        if missing and len(missing) < len(self.target):
            yield f"To continue without {_list(missing)}, add them to vault_failover_lost."
        for member in self.members:
            if member.report and not member.report["service"]:
                yield f"{member.name} has no systemd unit of the server. Set vault_recovery_service for that host."
            elif member.report and member in self.target and not member.report["data_path"]:
                yield f"{member.name} has no data directory. Set vault_recovery_data_path for that host."

    def _check_loss(self) -> Iterator[str]:
        """Yield the reasons against fencing the old site."""
        if not self.fences:
            return
        seen = {name for member in self.target for name in member.report["unsealed"]}
        known_ids = {member.report.get("node_id") for member in self.members}
        peers = {peer for member in self.target for peer in member.report["open_peers"]} - known_ids
        old = [member for member in self.others if member in self.current and not self.is_committed]
        cut_off = [member for member in old if member.name in seen and not member.health.reachable]
        if cut_off or (peers and self.unreachable and not self.is_committed):
            yield (
                f"{_list(cut_off) or ', '.join(sorted(peers))} still run: {self.site} reaches them, although this "
                "controller does not. A site that is only cut off from the controller is not lost. Run the playbook "
                "where it reaches both sites, or have the servers stopped."
            )
        elif alive := [member for member in old if member in self.unreachable and member.health.cluster_id]:
            yield (
                f"{_list(alive)} still serve the API, but the playbook cannot stop them: {alive[0].error.rstrip('.')}. "
                "Repair the connection, or stop the servers yourself."
            )
        elif unnamed := [member for member in self.unreachable if member.name not in self.lost]:
            names = ",".join(dict.fromkeys([*self.lost, *_names(unnamed)]))
            yield (
                f"Cannot reach {_list(unnamed)}: {unnamed[0].error.rstrip('.')}. An unreachable site can still accept "
                f"writes and rotate database passwords. If these hosts are lost, add -e vault_failover_lost={names}"
            )
        for member in old:
            if member.report.get("running") and not member.health.reachable and member.name not in self.lost:
                yield (
                    f"The server on {member.name} runs, but does not answer this controller: {member.health.problem} "
                    "If it hangs, add the host to vault_failover_lost, and the playbook stops it."
                )

    def _check_state(self, has_other_snapshot: bool) -> Iterator[str]:
        record, kept = self.record, [member for member in self.target if member in self.current]
        with_data = [member for member in kept if member.report["peers"]]
        if not record["complete"] and (record["active"] != self.to or (self.restores and not self.earlier)):
            yield (
                f"The hosts record an unfinished change to site {record['active'].upper()}. Finish it with the "
                f"playbook and the directory that began it, or undo it. {RUNBOOK}"
            )
        elif self.is_settled and self.leader is None:
            yield f"The active site is {self.site}, but it has no leader. Unseal it, or use recover_vault_quorum."
        elif self.promotes and not with_data:
            yield f"No node of {self.site} has current data, and {self.old_site} has no leader. {RUNBOOK}"
        elif self.restores and with_data and not self.earlier:
            yield (
                f"{_list(with_data)} hold Raft data, although a standby of Vault is empty. Check the group "
                f"{GROUPS[self.to]}. If the data is not needed, stop the servers there, and move it aside."
            )
        elif self.restores and not (self.planned or self.staged or has_other_snapshot or self.earlier.get("fetched")):
            yield f"No host of {self.site} has a staged snapshot. Set vault_recovery_store or vault_recovery_snapshot."
        if self.leader and not self.restores:
            ids = (None, self.leader.health.cluster_id)
            if strangers := [member for member in kept if member.health.cluster_id not in ids]:
                yield f"{_list(strangers)} belong to another cluster than {self.leader.name}. Check the inventory."

    def _find_addresses(self) -> dict[str, list[str]]:
        """Return the IP addresses of each other host. The key "" has those of Raft peers without a reachable host."""
        known_ids = {member.report.get("node_id") for member in self.members}
        addresses: dict[str, set[str]] = {"": set()}
        for member in self.target:
            for name, found in member.report["addresses"].items():
                addresses.setdefault(name, set()).update(found)
            for peer, found in member.report["peer_addresses"].items():
                addresses[""].update(found if peer not in known_ids and self.unreachable else ())
        return {name: sorted(found) for name, found in addresses.items()}

    def _check_fence(self) -> Iterator[str]:
        blocked = self.unreachable if self.fences else []
        addresses = self._find_addresses()
        own = {address for member in self.target for address in member.report["own_addresses"]}
        for member in blocked:
            if not addresses.get(member.name) or own & {*addresses[member.name], *addresses[""]}:
                yield (
                    f"Cannot block {member.name}: on {self.site}, the name in {member.health.url} has no IP address, "
                    "or has one of that site itself. Add the host's address to /etc/hosts there, or correct "
                    "vault_api_addr."
                )
        needs_nft = [*(self.target if blocked else ()), *(self.others if self.restores and self.planned else ())]
        if lacking := [member for member in needs_nft if member.report and not member.report["has_nft"]]:
            yield f"{_list(lacking)} lack the program nft. Install the package nftables there."

    def _check_seal(self) -> Iterator[str]:
        for member in self.target if not self.is_settled else ():
            if (seal := member.report["seal"])["result"] == FAILED:
                yield (
                    f"{member.name} cannot use the seal key: {seal['detail'].rstrip('.')}. To continue anyway, add "
                    "seal_key to vault_recovery_accept_risks."
                )


def describe(plan: SitePlan, to: str, age: str) -> list[str]:
    """Return the plan for the operator. `age` is that of the staged snapshot."""
    site, old_site, staged = f"site {to.upper()}", f"site {get_other(to).upper()}", plan["staged"]
    stops = ", ".join(plan["to_stop"])
    fence = [
        (stops, f"stop and disable the server on {stops}"),
        (plan["to_block"], f"block {', '.join(plan['to_block'])} on {site} with nftables, until the failback"),
    ]
    source = f"{staged['name']} ({age} old, staged on {staged['host']})" if staged else "the snapshot"
    start = f"start the server on {', '.join(plan['to_start'])}"
    steps = [
        (plan["to_reset"], f"set the outdated data aside on {', '.join(plan['to_reset'])}, and stop blocking them"),
        (plan["planned"] and plan["to_start"], start),
        (plan["hands_over"], f"check {site} with a trial snapshot, and prepare the restore"),
        (plan["hands_over"], f"block the clients of {old_site}, and take a last snapshot"),
        *fence,
        (not plan["planned"] and plan["to_start"], start),
        (plan["restores"], f"restore {source} on {site}"),
        (plan["promotes"], f"restart the node of {site} that has the most advanced copy as the leader"),
        (plan["promotes"], "set the copies of the other nodes aside, and let them join it"),
        (plan["follows"], f"ensure that only the nodes of {site} vote, and that one of them leads"),
        (True, "read the canaries, run vault_failover_command if it is set, and write the record"),
    ]
    pause = "one election" if plan["follows"] else "the restore"
    kind = f"PLANNED: no acknowledged write is lost, and the clients wait for {pause}."
    if plan["returned"]:
        kind = f"PLANNED: {site} gets every write of {old_site}, and the clients wait for {pause}."
    if not plan["planned"]:
        loss = "that had not reached it" if plan["follows"] else "since the snapshot"
        kind = f"UNPLANNED, because {old_site} has no leader. The writes {loss} are lost."
    lines = [f"The active site stays {site}." if plan["settled"] else f"Make {site} the active site. {kind}"]
    lines += [f"  {number}. {text}" for number, text in enumerate((text for is_due, text in steps if is_due), 1)]
    if plan["left_out"]:
        count = len(plan["voters"])
        tolerance = "" if count > 2 else " It will not tolerate the loss of a node."
        lines.append(
            f"WARNING: without {', '.join(plan['left_out'])}, {site} will have {count} voter{'s' * (count != 1)}."
            f"{tolerance}"
        )
    if plan["advice"]:
        lines.append(f"WARNING: a node of {old_site} is alive. {plan['advice']}")
    if plan["to_block"]:
        lines.append(
            f"WARNING: while {old_site} is unreachable, it can still accept writes and rotate database passwords. "
            "The fence protects only the data of the new site. Have those hosts switched off."
        )
    if plan["returned"]:
        lines.append(f"WARNING: {describe_returned(plan['returned'])} If clients used it, take its snapshot first.")
    return lines


def describe_returned(hosts: Sequence[str]) -> str:
    """Return the finding about hosts of the old site whose server runs again."""
    return (
        f"The failover has left outdated data on {', '.join(hosts)}, and the server there was not kept stopped. It may "
        "have accepted writes that the active site lacks, and rotated database passwords."
    )
