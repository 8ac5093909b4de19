# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The state file of the DR cluster, and the decision whether the data on its nodes belongs to a drill."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import NamedTuple, Optional, TypedDict, cast

from ...base.disk.files import damaged_file_error, parse_json, read_regular
from ...base.untrusted import MAX_BYTES
from ..history.versions import check_version

STATE_FILE = "dr-cluster.restored"
"""The file in the records directory that exists while the DR cluster may contain production secrets."""


class State(TypedDict):
    """The content of the state file.

    Attributes:
        hosts: the names of the hosts, separated by spaces.
        cluster_id: the ID of the restored copy, which is also that of production. Empty until a drill has initialized
            the cluster: a node that reports this ID earlier has joined production, and must keep its data.
        recovery: the name of the recovery's directory, which has the keys of the temporary cluster.
    """

    hosts: str
    cluster_id: str
    recovery: str


class Node(NamedTuple):
    """The answer of a node. It may hold data unless it reports that it is not initialized. A sealed node has no ID."""

    empty: bool
    cluster_id: str = ""
    accepts_token: bool = False


def read_state(file: Path) -> Optional[State]:
    """Return the saved state, or None. Raises FileError if the file is damaged or has an unknown version."""
    try:
        content = read_regular(file, MAX_BYTES).strip()
    except FileNotFoundError:
        return None
    if content and not content.startswith(b"{"):
        # The earlier layout is one line of host names. The newest keys are those of that drill's temporary cluster.
        recovery = max((keys.parent.name for keys in file.parent.glob("recovery-*/init.json")), default="")
        return {"hosts": content.decode(), "cluster_id": "", "recovery": recovery}
    state = parse_json(content, file)
    check_version(state, file)
    if not {"hosts", "cluster_id", "recovery"} <= state.keys():
        raise damaged_file_error(file, "it is not the state of a DR cluster")
    return cast("State", state)


def list_drill_clusters(nodes: Mapping[str, Node], restored_ids: Sequence[str]) -> list[str]:
    """Return the IDs of the restored copy and of the temporary cluster.

    Other nodes form the temporary cluster only if each accepts its root token, because one node may be compromised.
    """
    others = [node for node in nodes.values() if node.cluster_id and node.cluster_id not in restored_ids]
    temporary = [node.cluster_id for node in others] if all(node.accepts_token for node in others) else []
    return list(dict.fromkeys(filter(None, [*restored_ids, *temporary])))


def may_wipe(nodes: Mapping[str, Node], drill_clusters: Sequence[str], initialized_now: bool) -> bool:
    """Return whether the nodes hold data, and all of it belongs to a drill.

    Another cluster may have been initialized on these hosts since a drill was killed. If no node reports an ID, the
    data belongs to the drill only if this run has initialized the cluster.
    """
    reported = {node.cluster_id for node in nodes.values() if node.cluster_id}
    has_data = not all(node.empty for node in nodes.values())
    return has_data and reported <= set(drill_clusters) and (bool(reported) or initialized_now)
