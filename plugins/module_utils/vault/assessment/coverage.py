# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Say how much of the estate a verdict "survives" rests on."""

from __future__ import annotations

from .agents import count_running_agents
from .estate import SURVIVES, Estate
from .facts import RUNNING, Unknown
from .recovery import judge_restore
from .standby import judge_standby


def describe_coverage(estate: Estate, disaster: str) -> str:
    """Return the words that follow "Covers"."""
    cluster, failover = estate.cluster, judge_standby(estate)
    if disaster == "node_lost" and not isinstance(cluster.voters, Unknown):
        return f"all {len(cluster.voters.hosts)} voters, as the leader reports them"
    if disaster == "all_restart":
        return (
            "the files on the disks and the seal's key, but not the data, the plugins or the network between the nodes"
        )
    if disaster == "seal_key_lost" and cluster.seal == "shamir":
        return f"the number of key shares, but not who holds the {cluster.shares} shares"
    if disaster == "site_lost" and estate.standby and failover and failover.verdict == SURVIVES:
        return f"the standby site {estate.standby.site}"
    usable = [store for store in estate.stores if judge_restore(estate, store, any_age=True).verdict == SURVIVES]
    covered = sum(not store.is_escrow_folder for store in usable)
    total = sum(not store.is_escrow_folder for store in estate.stores)
    escrow = "the escrow snapshot, " if any(store.is_escrow_folder for store in usable) else ""
    return f"the newest snapshot in {covered} of {total} stores, {escrow}{_describe_schedule(estate)}"


def _describe_schedule(estate: Estate) -> str:
    if estate.cluster.pods and estate.cluster.pods.cronjob == RUNNING:
        return "and the CronJob"
    if agents := count_running_agents(estate):
        return f"and the backup agents on {agents} of {len(estate.hosts or ())} hosts"
    return "but not the schedule of the backups"
