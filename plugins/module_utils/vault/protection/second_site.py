# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide what protect_vault does on the hosts of two sites."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from ...base.errors import ProtectionError
from ...settings.declaration import Options
from ...vault_api.sites.active import Sites
from ...vault_api.sites.record import SiteRecord, get_other, must_stay_stopped
from ..stores.spec import StoreSpec
from .nodes import Host


@dataclass(frozen=True, repr=False)
class SecondSite:
    """The hosts of both sites. An outdated host is not inspected, so it has no facts.

    Attributes:
        in_kit: the variables of each host in the existing kit.
    """

    sites: Sites
    hosts: Mapping[str, Host]
    in_kit: Mapping[str, Mapping[str, Any]]

    @property
    def follows(self) -> bool:
        """Whether the standby site runs as non-voters."""
        return bool(self.sites["record"].get("follows"))

    @property
    def running(self) -> list[Host]:
        """The hosts whose servers must run, beginning with the active site."""
        record: SiteRecord = {**self.sites["record"], "active": self.sites["active"]}
        names = (*self.sites["hosts"], *self.sites["standby_hosts"])
        return [self.hosts[name] for name in names if not must_stay_stopped(record, self._get_site(name), name)]

    @property
    def stopped(self) -> list[Host]:
        """The other hosts."""
        running = [host.name for host in self.running]
        return [host for name, host in self.hosts.items() if name not in running]

    def _get_site(self, name: str) -> str:
        return self.sites["active"] if name in self.sites["hosts"] else get_other(self.sites["active"])

    def check(self) -> None:
        """Raise ProtectionError unless site B is deployed, and each stopped host has an address."""
        records, outdated = self.sites["records"], self.sites["record"]["outdated"]
        new = [
            name for name in self.hosts if self._get_site(name) == "b" and not (records.get(name) or name in outdated)
        ]
        if new:
            raise ProtectionError(
                f"There is no readable site record on {', '.join(new)}. Run deploy_vault for site B first, and then "
                "this playbook."
            )
        if unknown := [host.name for host in self.stopped if not self.recall(host).get("vault_api_addr")]:
            raise ProtectionError(
                f"The server on {', '.join(unknown)} is stopped, so it cannot report its address. Set vault_api_addr "
                "for each of these hosts."
            )

    def choose_url(self, url: str) -> str:
        """Return `url`, or the address of the active site if `url` may still lead to the other one."""
        others = [self.hosts[name].configured_address for name in self.sites["standby_hosts"]]
        is_stale = self.sites["active"] == "b" or url.rstrip("/") in others
        return (is_stale and self.running and self.running[0].configured_address) or url

    def recall(self, host: Host) -> Options:
        """Return the kit's variables of a stopped host: from the inventory, the site record, the agent and the kit."""
        record: SiteRecord = self.sites["records"].get(host.name) or {}
        address = host.configured_address if host.variables.get("vault_api_addr") else ""
        known = self.in_kit.get(host.name, {})
        return describe_server(
            address or known.get("vault_api_addr") or host.agent.login.get("url"),
            {
                "service": record.get("service") or known.get("vault_recovery_service"),
                "data_path": record.get("data_path") or known.get("vault_recovery_data_path"),
                "node_id": known.get("vault_quorum_node_id"),
            },
        )

    def list_staging(self) -> list[str]:
        """Return the hosts of a stopped standby site that should have a staged snapshot."""
        sites = self.sites
        known = [name for name in sites["standby_hosts"] if name in sites["records"]]
        return [] if self.follows else [name for name in known if name not in sites["record"]["outdated"]]

    def plan_records(self) -> dict[str, Options]:
        """Return a site record for each running host that has none."""
        records = {}
        for host in self.running:
            if self.sites["records"].get(host.name, {}) is None:
                server: Mapping[str, Any] = host.facts["server"]
                found = {name: server[name] for name in ("service", "data_path") if server.get(name)}
                records[host.name] = dict(self.sites["record"], site=self._get_site(host.name)) | found
        return records

    def describe(self, stores: Sequence[StoreSpec], hosts: Sequence[Host]) -> Iterator[str]:
        """Yield the lines of the plan. `hosts` are those that get the agent."""
        standby, outdated = get_other(self.sites["active"]).upper(), self.sites["record"]["outdated"]
        if names := ", ".join(self.plan_records()):
            yield f"Write the site record on {names}"
        if names := ", ".join(name for name in self.hosts if name in outdated):
            yield f"Leave the outdated hosts {names} as they are. Run this again when they are back in the cluster"
        if not (stopped := [host.name for host in self.stopped if host.name not in outdated]):
            return
        if not (mirrors := [host.name for host in hosts if host.name in stopped]):
            yield f"Stage NO snapshot on site {standby}, because vault_snapshot_hosts has none of its hosts"
        elif not has_bucket(stores, hosts):
            yield (
                f"Stage NO snapshot on site {standby}, unless both sites mount the same directory: it cannot read a "
                "directory on the other site's nodes. Add a bucket to vault_store"
            )
        else:
            yield f"Stage each new snapshot on {', '.join(mirrors)}, for a failover to site {standby}"


def has_bucket(stores: Sequence[StoreSpec], hosts: Sequence[Host]) -> bool:
    """Return whether the agents on these hosts write to a store that another site can certainly read."""
    own = [store for host in hosts for store in host.list_own_stores(host.agent)]
    return not all(store.is_directory for store in (*stores, *own))


def describe_server(url: str | None, server: Mapping[str, Any]) -> Options:
    """Return the variables with which the kit finds and controls a server."""
    service = server.get("service")
    values = {
        "vault_api_addr": url,
        "vault_recovery_service": service,
        **{f"vault_recovery_{verb}_command": service and f"systemctl {verb} {service}" for verb in ("stop", "start")},
        "vault_recovery_data_path": server.get("data_path"),
        "vault_quorum_node_id": server.get("node_id"),
    }
    return {name: value for name, value in values.items() if value}
