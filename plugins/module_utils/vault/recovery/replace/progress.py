# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The progress of one run that replaces a node. The next run observes all of it again."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any

from ..engine.stored import Stored


@dataclass
class ReplaceRun(Stored):
    """`RebuildRun` has the server of the new host, whose node is the last one of the run.

    Attributes:
        host: the new host. Its name is its Raft ID.
        cluster_id: that of the kit.
        node_ids: the Raft ID of each living host.
        leader, version, audit_logs: the leader's address, its version, and the files of its audit devices.
        lost: the Raft address of each peer that this run removes, by its ID.
        blocking: those of `lost` that have the ID or the address of the new node.
        signs_of_life: for each of `lost`, the plan's sentence on whether it still responds.
        takeover: the result of playbooks/tasks/take_over.yml.
    """

    host: str = ""
    cluster_id: str = ""
    node_ids: dict[str, str] = field(default_factory=dict)
    leader: str = ""
    version: str = ""
    audit_logs: list[str] = field(default_factory=list)
    lost: dict[str, str] = field(default_factory=dict)
    blocking: list[str] = field(default_factory=list)
    signs_of_life: dict[str, str] = field(default_factory=dict)
    takeover: dict[str, Any] = field(default_factory=dict)
