# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Render the specifications as the jobs of a host: configurations, credentials and systemd units."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Any
from urllib.parse import urlsplit

from ....base.untrusted import DataError, load_json
from ....services.service_files import find_paths
from ....settings.declaration import Options
from ....vault_api.login.snapshot_access import Access
from ...backup.defaults import STATE_DIRECTORY
from ...node.agent.jobs import SECRET_ID, RestoreTestJob, SnapshotJob
from ...node.agent.units import RestoreTestUnits, SnapshotUnits
from ..host import Facts
from ..settings import RestoreTestSettings
from .agent import HostAgent
from .restore_test import RestoreTest


@dataclass(frozen=True, repr=False)
class AgentRenderer:
    """The snapshot agent on one host. `is_in_site` is True if the host belongs to one of two sites."""

    agent: HostAgent
    host: str
    facts: Facts
    is_in_site: bool = False

    @property
    def suffix(self) -> str:
        """The end of the names of this agent's files and units."""
        name = self.agent.settings.name
        return f"-{name}" if name else ""

    @property
    def directory(self) -> str:
        """The directory of the configuration and of the credentials."""
        return f"/etc/custodes/snapshot{self.suffix}" if self.suffix else "/etc/custodes"

    @property
    def has_sites(self) -> bool:
        """A named agent that does not depend on the leader backs up another cluster than the one on this host."""
        return self.is_in_site and (self.agent.settings.only_on_leader or not self.suffix)

    @property
    def access(self) -> Access:
        """The objects that the agent needs in Vault. Without the setting `admin`, the user manages them."""
        settings = self.agent.settings
        return Access(
            policy=settings.policy,
            recovery_role=settings.recovery_role or None,
            role=settings.approle if self.agent.lacks_login else None,
            approle_mount=settings.approle_mount,
            bound_cidrs=settings.bound_cidrs,
            secret_id_cidrs=self._list_source_addresses(),
            secret_id_ttl=settings.secret_id_ttl,
            new_secret_id=self.agent.lacks_login,
            current_secret_id=self.facts["credentials"].get(SECRET_ID),
            holder=f"{self.host}{self.suffix} {settings.vault['url']}",
            is_on_node=settings.only_on_leader,
            not_before=self.agent.logins_since,
        )

    def _list_source_addresses(self) -> list[str]:
        """If Vault's URL has an IP address of this host, the agent always connects from that address.

        If it has a name of this host, the agent connects from one of the host's subnets.
        """
        settings = self.agent.settings
        if settings.bound_cidrs or not settings.only_on_leader or settings.vault.get("proxies"):
            return []
        address = urlsplit(str(settings.vault["url"])).hostname
        if address and address in self.facts["addresses"]:
            return [address]
        server = self.facts["server"]
        networks = server.get("source_networks", [])
        return networks if networks and address == urlsplit(server["api_addr"]).hostname else []

    def get_admin(self, active_urls: Sequence[str]) -> Options:
        """Return the administrator's options. `active_urls` are those of the other site, if this host is stopped."""
        settings = self.agent.settings
        if "url" in settings.admin:
            return settings.admin
        if active_urls:
            return settings.admin | {"url": active_urls[0]}
        address = {name: value for name, value in settings.vault.items() if name in ("url", "tls_server_name")}
        return address | settings.admin

    def build_job(self, role_id: str, secret_id: str, *, checks_login: bool, is_requested: bool) -> SnapshotJob:
        """Return the job. `role_id` and `secret_id` count only if `access` creates the login."""
        settings = self.agent.settings
        config, credentials = self._build_config(), dict(settings.credentials)
        if self.agent.lacks_login:
            login = {"auth_method": "approle", "mount_point": settings.approle_mount, "role_id": role_id}
            config["vault"] = login | {"secret_id_credential": SECRET_ID} | settings.vault
            credentials[SECRET_ID] = secret_id
        directories = [store["path"] for store in settings.destinations if store.is_directory]
        return {
            "directory": self.directory,
            "config": config,
            "credentials": credentials,
            "units": self._format_units(config, list(credentials), directories),
            "directories": directories,
            "home": STATE_DIRECTORY if settings.name else settings.state_directory,
            "checks_login": checks_login,
            "verify": settings.verify,
            "is_requested": is_requested,
        }

    def _build_config(self) -> Options:
        settings = self.agent.settings
        config = settings.build_config()
        if settings.metrics_directory:
            config["metrics_file"] = f"{settings.metrics_directory}/vault_snapshot{self.suffix}.prom"
        if settings.only_on_leader:
            config |= self._describe_server()
        if self.has_sites:
            config["site_host"] = self.host
        if self.agent.data_directory:
            config["raft_log"] = {
                "data_directory": self.agent.data_directory,
                "rpo": settings.objective.log,
                "keep_days": settings.log_keep_days,
            }
        return config

    def _describe_server(self) -> Options:
        """A stopped server does not show its paths, so the installed agent keeps those that it has."""
        paths: Mapping[str, Any] = self.facts["configs"].get("snapshot", {})
        if server := self.facts["server"]:
            paths = {**server, "data_directory": server.get("data_path")}
        elif self.has_sites and self.facts["site_record"]:
            with suppress(DataError):
                paths = {"service": load_json(self.facts["site_record"], dict).get("service"), **paths}
        return {name: paths[name] for name in ("data_directory", "program", "service") if paths.get(name)}

    def _format_units(self, config: Options, credentials: list[str], directories: list[str]) -> dict[str, str]:
        settings = self.agent.settings
        units = SnapshotUnits(
            suffix=self.suffix,
            config_file=f"{self.directory}/snapshot.json",
            credentials={name: f"{self.directory}/credentials/{name}" for name in credentials},
            directories=directories,
            state_directory=settings.state_directory,
            metrics_directory=settings.metrics_directory,
            on_calendar=settings.on_calendar,
            randomized_delay=settings.randomized_delay,
            timeout=settings.timeout,
            io_class=settings.io_class,
            has_objective=bool(settings.rpo),
        )
        texts = units.format_snapshot()
        if self.has_sites:
            texts.update(units.format_standby())
        if "service" in config:
            texts.update(units.format_start_check())
        if self.agent.data_directory:
            # The parent of the interpreter's directory has its library.
            needed = [self.agent.data_directory, os.path.dirname(settings.python)]
            needed += [path for option, path in find_paths(config) if option != "path"]
            private = self.facts["server"].get("private_paths", [])
            texts.update(units.format_raft_log(needed, private, has_selinux=self.facts.get("has_selinux", False)))
        return texts


def describe_test_units(
    settings: RestoreTestSettings, *, is_on_node: bool, documentation: str = ""
) -> RestoreTestUnits:
    """Return the units of a restore test."""
    return RestoreTestUnits(
        settings.on_calendar, settings.timeout, settings.memory_max, settings.io_class, documentation, is_on_node
    )


def build_test_job(test: RestoreTest, documentation: str) -> RestoreTestJob:
    """Return the job of a restore test."""
    settings = test.settings
    config: Options = {
        "stores": [dict(store) for store in settings.stores],
        "node": settings.node,
        "canaries": settings.canaries,
        "max_key_loss_percent": settings.max_key_loss_percent,
        "state_directory": "/var/lib/custodes/restore-test",
        "metrics_file": None,
    }
    if settings.metrics_directory:
        config["metrics_file"] = f"{settings.metrics_directory}/vault_restore_test.prom"
    if test.server:
        config["server"] = test.server
    units = describe_test_units(settings, is_on_node=bool(test.server), documentation=documentation)
    return {
        "config": config,
        "credentials": settings.credentials,
        "units": units.format_all(),
        "is_wanted": test.is_wanted,
    }
