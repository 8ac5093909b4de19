# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Both sites, as the hosts and their nodes report them. These are facts: cases.py decides what to do about them.

A failover and a failback are the same procedure. It makes one site, the target, the active one.

A run may find the traces of an interrupted one. They appear in this order:

1. The plan is confirmed: the journal has the facts, `Sites.earlier`. The next run may still choose another case.
2. Only in a handover, the last snapshot is verified: the facts have ``stopping``.
3. The fence: the hosts' record names the target as active, but is not ``complete``. Moving the votes has no fence.
4. The record is ``complete``, which is `Sites.is_settled`.

From 2 or 3 on, there is no way back, which is `Sites.is_committed`.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any

from ....vault_api.nodes.health import NodeHealth
from ....vault_api.products import OPENBAO
from ....vault_api.sites.copies import list_indexes
from ....vault_api.sites.record import SiteRecord, choose_newest, get_other
from ..engine.facts import Failover


@dataclass(frozen=True)
class Member:
    """A host. `report` is the result of the action ``inspect``, or empty if there is only an `error`."""

    name: str
    site: str
    health: NodeHealth
    report: Mapping[str, Any]
    error: str = ""


def list_names(members: Iterable[Member]) -> list[str]:
    """Return the names of these hosts."""
    return [member.name for member in members]


def read_indexes(members: Iterable[Member]) -> dict[str, int]:
    """Return the last Raft index of each of these hosts whose node reports one."""
    return list_indexes({member.name: member.health for member in members})


def name_site(site: str) -> str:
    """Return the name of the site ``a`` or ``b`` for a message."""
    return f"site {site.upper()}"


@dataclass(frozen=True)
class Sites:
    """The view of both sites.

    Attributes:
        to: the target site.
        lost: hosts that the operator has declared lost.
        earlier: the facts of an interrupted run. Empty if there was none.
    """

    members: Sequence[Member]
    to: str
    lost: Sequence[str]
    earlier: Failover

    @property
    def site(self) -> str:
        """The name of the target site."""
        return name_site(self.to)

    @property
    def old_site(self) -> str:
        """The name of the other site."""
        return name_site(get_other(self.to))

    @cached_property
    def record(self) -> SiteRecord:
        """The newest record of the active site that a host has."""
        return choose_newest(member.report.get("record") for member in self.members)

    @property
    def follows(self) -> bool:
        """Whether the standby site runs as non-voters (OpenBao). Otherwise it is stopped (Vault)."""
        for member in self.members:
            if member.health.product:
                return member.health.product == OPENBAO
        return bool(self.record.get("follows"))

    @property
    def is_settled(self) -> bool:
        """Whether the hosts already record the target as the active site, and the change as complete."""
        return self.record["active"] == self.to and self.record["complete"]

    @property
    def is_committed(self) -> bool:
        """Whether an interrupted run may have stopped the old site. This run must then finish that case."""
        if not self.earlier:
            return False
        return bool(self.earlier.get("stopping")) or self.record["active"] == self.to

    @cached_property
    def target(self) -> list[Member]:
        """The hosts that become the active site."""
        return [member for member in self.members if member.site == self.to and member.name not in self.lost]

    @cached_property
    def others(self) -> list[Member]:
        """The hosts of the old site, and those of the target site that are declared lost."""
        return [member for member in self.members if member not in self.target]

    @property
    def unreachable(self) -> list[Member]:
        """The other hosts that have given no report, and that no earlier failover has fenced."""
        return self.select_current(member for member in self.others if not member.report)

    @property
    def voters(self) -> list[Member]:
        """The hosts of the site that the record names as active."""
        return self.select_current(member for member in self.members if member.site == self.record["active"])

    @property
    def old_voters(self) -> list[Member]:
        """The voters that lose their vote."""
        return [member for member in self.voters if member in self.others]

    @property
    def unsealed_voters(self) -> list[Member]:
        """The voters that answer this controller, and can take part in an election."""
        return [member for member in self.voters if member.health.sealed is False]

    @cached_property
    def leader(self) -> Member | None:
        """The host that leads the cluster with the current data."""
        # Before its restore, a leader in the target site has only the temporary cluster.
        can_target_lead = self.follows or self.is_settled
        for member in self.select_current(self.members if can_target_lead else self.others):
            if member.health.http_status == 200:
                return member
        return None

    @property
    def may_elect(self) -> bool:
        """Whether the active site has no leader, but enough unsealed nodes to elect one."""
        is_untouched = self.record["complete"] and not self.earlier.get("stopping")
        return self.leader is None and is_untouched and self.is_majority(self.unsealed_voters)

    @property
    def staged(self) -> dict[str, Any] | None:
        """The newest snapshot that a host of the target site has staged, with that host in ``host``."""
        copies = [{"host": one.name, **one.report["staged"]} for one in self.target if one.report.get("staged")]
        return max(copies, key=lambda staged: str(staged["taken_at"]), default=None)

    @property
    def known_node_ids(self) -> set[str | None]:
        """The Raft node IDs that the hosts have reported."""
        return {member.report.get("node_id") for member in self.members}

    def is_outdated(self, member: Member) -> bool:
        """Return whether an earlier failover has left this host's data behind."""
        return member.name in self.record["outdated"]

    def select_current(self, members: Iterable[Member]) -> list[Member]:
        """Return those of the hosts that are not outdated."""
        return [member for member in members if not self.is_outdated(member)]

    def is_majority(self, members: Sequence[Member]) -> bool:
        """Return whether these voters are enough to elect a leader."""
        return len(members) * 2 > len(self.voters)

    def find_addresses(self) -> dict[str, list[str]]:
        """Return the IP addresses of each other host. The key "" has those of Raft peers without a reachable host."""
        addresses: dict[str, set[str]] = {"": set()}
        for member in self.target:
            for name, found in member.report["addresses"].items():
                addresses.setdefault(name, set()).update(found)
            for peer, found in member.report["peer_addresses"].items():
                if self.unreachable and peer not in self.known_node_ids:
                    addresses[""].update(found)
        return {name: sorted(found) for name, found in addresses.items()}
