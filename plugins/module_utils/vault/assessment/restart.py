# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide whether the cluster survives a restart of all nodes: a quorum of its voters must start and unseal again."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace

from ...vault_api.pods.next_start import PodStart
from ..node.check_results import FAILED, PASSED
from ..node.start.check import NodeStart
from .estate import ALL, FAILS, NONE, SURVIVES, UNKNOWN, Estate, Finding, Verdict
from .facts import Unknown
from .hosts import Host
from .recovery import list_present_keys

_ADVICE = "Restart no node before you have followed the runbook docs/runbooks/alerts/vault-would-not-start.md."


def restart_all(estate: Estate) -> Verdict:
    """Return the outcome of a reboot of all nodes, as after a patch night or a power failure."""
    cluster = estate.cluster
    if cluster.storage == "inmem":
        return Verdict(FAILS, ALL, f"The data exists only in memory. {estate.migration}")
    if cluster.pods:
        return _restart_pods(cluster.pods.start, cluster.storage)
    hosts = [(host, host.start) for host in estate.hosts or () if host.start]
    if not hosts:
        why = "No node was checked. That needs the inventory group vault, root, and a systemd unit."
        return Verdict(UNKNOWN, UNKNOWN, why, estate.fixes.assess_sites())
    # The data of a stopped server may name earlier voters.
    voters = dict.fromkeys(next((start["voters"] for host, start in hosts if host.node_id), []), "")
    if not isinstance(cluster.voters, Unknown):
        voters = {elector.id: elector.host for elector in cluster.voters.electors if elector.is_voter} or voters
    results = {voter: start["result"] for host, start in hosts if (voter := _find_voter(host, start, voters))}
    passed, failed = (list(results.values()).count(result) for result in (PASSED, FAILED))
    quorum = len(voters) // 2 + 1
    causes = [f"{host.name}: {start['detail']}" for host, start in hosts if start["result"] != PASSED]
    if unseen := ", ".join(voter for voter in voters if voter not in results):
        causes.append(f"Not checked: {unseen}.")
    why = " ".join([f"{passed} of {len(voters)} voters would start again, and the quorum is {quorum}.", *causes])
    if passed >= quorum:
        return Verdict(SURVIVES, NONE, why, needs=list_present_keys(cluster))
    if voters and len(voters) - failed < quorum:
        return Verdict(FAILS, UNKNOWN, f"{why} {_ADVICE}")
    return Verdict(UNKNOWN, UNKNOWN, why if voters else " ".join(["The voters are not known.", *causes]))


def _find_voter(host: Host, start: NodeStart, voters: Mapping[str, str]) -> str:
    """Return the ID for which a check counts, or "". `voters` has the host of each ID."""
    if start["node_id"] in voters:
        # A voter that has lost its data would start, but could not vote.
        return start["node_id"] if start["result"] != PASSED or start["voters"] else ""
    if start["result"] != FAILED:
        return ""
    # Broken files hide the node's ID, or have another one.
    known = host if host.node_id in voters else replace(host, node_id="")
    return next((voter for voter, name in voters.items() if known.runs_peer(voter, name)), "")


def _restart_pods(start: PodStart, storage: str) -> Verdict:
    if not start.has_disk and storage in ("raft", "file"):
        return Verdict(FAILS, ALL, "No volume outlasts its pod. In the Helm chart, enable server.dataStorage.")
    if start.missing:
        return Verdict(
            FAILS, UNKNOWN, f"A new pod would wait for {', '.join(start.missing)}, which is missing. {_ADVICE}"
        )
    why = "No Secret or ConfigMap of the pods was found missing. Their content and the seal cannot be tried in a pod."
    return Verdict(UNKNOWN, UNKNOWN, why)


def check_starts(estate: Estate) -> Iterator[Finding]:
    """Yield a finding for each node that would not start, also if the others are a quorum."""
    for host in estate.hosts or ():
        if host.start and host.start["result"] == FAILED:
            yield Finding("start_failing", f"{host.name} would not start again. {host.start['detail']}")
