# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare the copies of the data in two sites by their Raft indexes."""

from __future__ import annotations

from collections.abc import Mapping

from ..nodes.health import NodeHealth
from .record import PLAYBOOKS, get_other


def list_indexes(nodes: Mapping[str, NodeHealth]) -> dict[str, int]:
    """Return the index of the last Raft entry on each host. A node that is sealed or down reports none."""
    return {host: node.raft_committed_index for host, node in nodes.items() if node.raft_committed_index is not None}


def recommend_copy(survivors: Mapping[str, int], copies: Mapping[str, int], standby: str) -> str:
    """Return whether a quorum recovery or a failover keeps more data, for a site that has lost its quorum.

    Args:
        survivors: the Raft index of each surviving node of the active site, by host.
        copies: the same for the standby site. For Vault, it is the index of the staged snapshot.
        standby: the standby site, ``a`` or ``b``.
    """
    if not survivors or not copies:
        silent = get_other(standby) if copies else standby
        return (
            f"Cannot tell which site has the newer data: no node of site {silent.upper()} reports its Raft index. "
            "Only a running, unsealed node does."
        )
    survivor = max(survivors, key=survivors.__getitem__)
    copy = max(copies, key=copies.__getitem__)
    indexes = f"{survivor} has the Raft index {survivors[survivor]}, and the copy on {copy} has {copies[copy]}."
    if survivors[survivor] > copies[copy]:
        return f"{indexes} Recommended: recover_vault_quorum, because {survivor} has the newer data."
    return f"{indexes} Recommended: {PLAYBOOKS[standby]}, because site {standby.upper()} has all data of {survivor}."
