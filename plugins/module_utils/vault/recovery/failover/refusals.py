# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the reasons against a failover. No function here has a side effect."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator

from ....report.commands import format_option
from ....report.model import Fix
from ....report.risks import Risk
from ....vault_api.sites.record import GROUPS
from ...node.check_results import FAILED
from .cases import AlreadyActive, Case, HandOver, RestoreStaged, promotes_copy
from .sites import Member, Sites, list_names, name_site

RUNBOOK = "See the runbook vault-site-lost.md."
_SEAL_FAILURE = re.compile(r"(?i)failed to unseal|configuring seal|seal configuration|KMS does not|was sealed with")
"""In a failed check of the start. No other cause refuses a failover, because it may not matter in a disaster."""


def find_problems(sites: Sites, case: Case, *, has_other_snapshot: bool) -> list[str]:
    """Return every reason against carrying out this case.

    Args:
        has_other_snapshot: a store or a file can replace a missing staged snapshot.
    """
    # The other checks need the reports of the hosts.
    if problems := list(_check_hosts(sites)):
        return problems
    if case.fences:
        problems += _check_election(sites)
        problems += _check_old_site(sites)
    problems += _check_data(sites, case, has_other_snapshot)
    if not case.restores:
        problems += _check_cluster_ids(sites)
    if case.fences:
        problems += _check_fence(sites, case)
    return problems


def _join(members: Iterable[Member]) -> str:
    return ", ".join(list_names(members))


def _check_hosts(sites: Sites) -> Iterator[str]:
    if unknown := sorted(set(sites.lost) - set(list_names(sites.members))):
        yield f"vault_failover_lost names hosts that are in neither site: {', '.join(unknown)}."
    missing = [member for member in sites.target if not member.report]
    for member in missing:
        yield f"Cannot inspect {member.name}, which is in {sites.site}: {member.error.rstrip('.')}."
    if missing and len(missing) < len(sites.target):
        yield f"To continue without {_join(missing)}, add them to vault_failover_lost."
    for member in sites.members:
        if not member.report:
            continue
        if not member.report["service"]:
            yield f"{member.name} has no systemd unit of the server. Set vault_recovery_service for that host."
        elif member in sites.target and not member.report["data_path"]:
            yield f"{member.name} has no data directory. Set vault_recovery_data_path for that host."


def _check_election(sites: Sites) -> Iterator[str]:
    alive = [member for member in sites.unsealed_voters if member.name not in sites.lost]
    if sites.may_elect and sites.is_majority(alive):
        option = format_option("vault_failover_lost", ",".join(list_names(sites.voters)))
        yield (
            f"A majority of {sites.old_site} is running and unsealed ({_join(alive)}), but has elected no leader. That "
            "site is not lost: read the logs of these nodes, and check the network between them. To give it up and "
            f"accept the loss of writes, add {option}"
        )


def _check_old_site(sites: Sites) -> Iterator[str]:
    """Yield the signs that the old site lives. They no longer count once an interrupted run has begun to fence it."""
    if sites.is_committed:
        yield from _check_declared(sites)
        return
    old = sites.select_current(sites.others)
    unstoppable = [member for member in sites.unreachable if member.health.cluster_id]
    if cut_off := _list_cut_off(sites):
        yield (
            f"{', '.join(cut_off)} still run: {sites.site} reaches them, although this controller does not. A site "
            "that is only cut off from the controller is not lost. Run the playbook where it reaches both sites, or "
            "have the servers stopped."
        )
    elif unstoppable:
        yield (
            f"{_join(unstoppable)} still serve the API, but the playbook cannot stop them: "
            f"{unstoppable[0].error.rstrip('.')}. Repair the connection, or stop the servers yourself."
        )
    else:
        yield from _check_declared(sites)
    for member in old:
        hangs = member.report.get("running") and not member.health.reachable
        if hangs and member.name not in sites.lost:
            yield (
                f"The server on {member.name} runs, but does not answer this controller: {member.health.problem} "
                "If it hangs, add the host to vault_failover_lost, and the playbook stops it."
            )


def _list_cut_off(sites: Sites) -> list[str]:
    """Return the old hosts, or else the Raft peers, that the target site reaches although this controller does not."""
    unsealed: set[str] = set()
    open_peers: set[str] = set()
    for member in sites.target:
        unsealed.update(member.report["unsealed"])
        open_peers.update(member.report["open_peers"])
    silent = [member for member in sites.select_current(sites.others) if not member.health.reachable]
    if hosts := [member.name for member in silent if member.name in unsealed]:
        return hosts
    unknown_peers = sorted(peer for peer in open_peers if peer not in sites.known_node_ids)
    return unknown_peers if sites.unreachable else []


def _check_declared(sites: Sites) -> Iterator[str]:
    if undeclared := [member for member in sites.unreachable if member.name not in sites.lost]:
        option = format_option("vault_failover_lost", ",".join(dict.fromkeys([*sites.lost, *list_names(undeclared)])))
        yield (
            f"Cannot reach {_join(undeclared)}: {undeclared[0].error.rstrip('.')}. An unreachable site can still "
            f"accept writes and rotate database passwords. If these hosts are lost, add {option}"
        )


def _check_data(sites: Sites, case: Case, has_other_snapshot: bool) -> Iterator[str]:
    """Yield the first reason why the target cannot get the data in this way."""
    record = sites.record
    # Only the journal of the interrupted run has the snapshot and the temporary keys of its restore.
    can_finish = record["active"] == sites.to and (bool(sites.earlier) or not case.restores)
    with_data = [member for member in sites.select_current(sites.target) if member.report["peers"]]
    has_snapshot = sites.staged or has_other_snapshot or sites.earlier.get("fetched")
    if not record["complete"] and not can_finish:
        yield (
            f"The hosts record an unfinished change to {name_site(record['active'])}. Finish it with the playbook and "
            f"the directory that began it, or undo it. {RUNBOOK}"
        )
    elif isinstance(case, AlreadyActive) and sites.leader is None:
        yield f"The active site is {sites.site}, but it has no leader. Unseal it, or use recover_vault_quorum."
    elif promotes_copy(case) and not with_data:
        yield f"No node of {sites.site} has current data, and {sites.old_site} has no leader. {RUNBOOK}"
    elif case.restores and with_data and not sites.earlier:
        yield (
            f"{_join(with_data)} hold Raft data, although a standby of Vault is empty. Check the group "
            f"{GROUPS[sites.to]}. If the data is not needed, stop the servers there, and move it aside."
        )
    elif isinstance(case, RestoreStaged) and not has_snapshot:
        yield f"No host of {sites.site} has a staged snapshot. Set vault_store or vault_recovery_snapshot."


def _check_cluster_ids(sites: Sites) -> Iterator[str]:
    if sites.leader is None:
        return
    expected = (None, sites.leader.health.cluster_id)
    strangers = [member for member in sites.select_current(sites.target) if member.health.cluster_id not in expected]
    if strangers:
        yield f"{_join(strangers)} belong to another cluster than {sites.leader.name}. Check the inventory."


def _check_fence(sites: Sites, case: Case) -> Iterator[str]:
    addresses = sites.find_addresses()
    own = {address for member in sites.target for address in member.report["own_addresses"]}
    for member in sites.unreachable:
        found = addresses.get(member.name, [])
        blocks_itself = not own.isdisjoint([*found, *addresses[""]])
        if not found or blocks_itself:
            yield (
                f"Cannot block {member.name}: on {sites.site}, the name in {member.health.url} has no IP address, or "
                "has one of that site itself. Add the host's address to /etc/hosts there, or correct vault_api_addr."
            )
    needs_nft = list(sites.target) if sites.unreachable else []
    if isinstance(case, HandOver):
        # The old site blocks its clients.
        needs_nft += [member for member in sites.others if member.report]
    if lacking := [member for member in needs_nft if not member.report["has_nft"]]:
        yield f"{_join(lacking)} lack the program nft. Install the package nftables there."


def find_fence_risks(sites: Sites, case: Case) -> Iterator[Risk]:
    """Yield a risk if the hosts to block may send from other addresses than the blocked ones."""
    if not (case.fences and sites.unreachable):
        return
    listed = {address for found in sites.find_addresses().values() for address in found}
    known = set(listed)
    for member in sites.target:
        known.update(address for found in member.report["peer_addresses"].values() for address in found)
    callers = {address for member in sites.target for address in member.report.get("callers", ())}
    sources = {address for member in sites.others for address in member.report.get("sources", ())}
    # The nodes of a stopped standby were no Raft peers of the old site, so that site never calls them.
    needs_proof = sites.follows and not sites.is_committed
    if unknown := ", ".join(sorted((callers | sources) - known)):
        yield Risk(
            "open_fence",
            f"The fence may miss {_join(sites.unreachable)}, because {sites.site} is contacted from {unknown}, which "
            "is no node's listed address. That is a sign of NAT, or of a second network.",
        )
    elif needs_proof and listed.isdisjoint(callers):
        yield Risk(
            "open_fence",
            f"The fence may miss {_join(sites.unreachable)}, because no host of {sites.site} has seen from which "
            f"address {sites.old_site} connects. NAT cannot be excluded.",
        )


def list_unfenced(sites: Sites) -> list[str]:
    """Return the blocked hosts that reach the active site, unless every blocked host is kept stopped."""
    blocked = [member for member in sites.others if member.name in sites.record["blocked"]]
    if not sites.is_settled or all(member.report.get("held") for member in blocked):
        return []
    return [member.name for member in blocked if member.report.get("reaches_target")]


def find_seal_risks(sites: Sites, case: Case) -> Iterator[Risk]:
    """Yield a risk for each host that is to become active, and would not start or unseal."""
    members = () if isinstance(case, AlreadyActive) else sites.target
    checks = {member.name: member.report["seal"] for member in members}
    failures = {host: check["detail"].rstrip(".") for host, check in checks.items() if check["result"] == FAILED}
    lacking = [host for host, detail in failures.items() if _SEAL_FAILURE.search(detail)]
    for host, detail in failures.items():
        name = "wrong_seal_key" if len(lacking) == len(members) else f"seal_key:{host}"
        if host in lacking:
            yield Risk(name, f"{host} cannot use the seal key: {detail}.")
        else:
            yield Risk(name, f"{host} would not start: {detail}.", Fix("Remove that cause."))
