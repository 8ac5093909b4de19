# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keep the nodes of OpenBao's standby site without a vote.

OpenBao can lose an entry of its list of permanent non-voters while nodes join. Autopilot then promotes that node.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager
from typing import NamedTuple
from urllib.parse import urlsplit

from ...base.errors import VaultError
from ..cli import format_command
from ..client import VaultClient
from ..nodes.health import read_autopilot
from ..products import OPENBAO
from .stored_votes import Member, StoredVotes
from .voters import PERMISSIONS, move_votes


class Demotion(NamedTuple):
    """The IDs of the standby site's nodes that vote or will vote, and of the nodes that keep their votes."""

    demote: list[str]
    keep: list[str]


def plan_demotion(copies: Sequence[StoredVotes], standby_urls: Sequence[str]) -> Demotion:
    """Return the change that the newest copy of the votes calls for. Raises VaultError if there is no safe change.

    The role gives each node a cluster address on the host of its API address, so the host identifies a member.
    """
    hosts = {urlsplit(url).hostname for url in standby_urls}
    members = max(copies, key=lambda copy: copy["index"])["members"]
    own = [member for member in members if _get_host(member) in hosts]
    if not own:
        raise VaultError(
            "Cannot check the votes: the stored Raft configuration has no node of the standby site. Compare "
            "'bao operator raft list-peers' with vault_api_addr."
        )
    others = [member for member in members if member not in own]
    demote = [member["id"] for member in own if member["is_voter"] or not member["is_permanent_non_voter"]]
    keep = [member for member in others if not member["is_permanent_non_voter"]]
    active_site_votes = any(member["is_voter"] for member in keep)
    if demote and not active_site_votes:
        raise VaultError(
            f"Cannot demote {', '.join(demote)} of the standby site: the active site has no permanent voter. No vote "
            "was changed. If a failover or a failback was interrupted, run it again. Otherwise, check which site is "
            "active with 'bao operator raft autopilot state'."
        )
    return Demotion(demote, [member["id"] for member in keep])


def demote_standby(
    demotion: Demotion, log_in: Callable[[], AbstractContextManager[VaultClient]], timeout: float
) -> None:
    """Demote the nodes, and wait until the leader reports that. Raises VaultError."""
    try:
        with log_in() as client:
            _check_access(client)
            move_votes(client.for_leader, demotion.keep, timeout)
    except VaultError as error:
        raise VaultError(_describe_failure(demotion, error)) from error


def _check_access(client: VaultClient) -> None:
    """Fail early, because move_votes would wait for the whole timeout if the token cannot read the state."""
    if read_autopilot(client) is None:
        raise VaultError("The token cannot read the autopilot state.")


def _get_host(member: Member) -> str | None:
    return urlsplit(f"//{member['address']}").hostname


def _describe_failure(demotion: Demotion, error: VaultError) -> str:
    commands = (format_command("operator raft demote", name, product=OPENBAO) for name in demotion.demote)
    needed = {path: rights for path, rights in PERMISSIONS.items() if not path.endswith("/promote")}
    permissions = ", ".join(f"{rights} on {path}" for path, rights in needed.items())
    return (
        f"Cannot demote {', '.join(demotion.demote)} of the standby site: {str(error).rstrip('.')}. The site follows, "
        "but these nodes vote or will be promoted, so the quorum of the active site depends on them. "
        f"Set BAO_TOKEN or vault_server_auth ({permissions}), and run the playbook again. Or first run: "
        + "; ".join(filter(None, commands))
    )
