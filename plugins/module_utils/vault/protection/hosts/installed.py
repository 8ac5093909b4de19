# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read back the settings of the agents on a host. This is the reverse of jobs.py."""

from __future__ import annotations

import os
from dataclasses import dataclass, replace
from functools import cached_property

from ....settings.declaration import Basis, Kept, Options, Settings
from ....vault_api.own_objects import AUTH_MOUNT, CANARY, RECOVERY, get_role_path
from ...backup.objective import Deployed, Objective
from ...node.agent.jobs import SECRET_ID
from ...stores.installed import read_destinations
from ...stores.spec import StoreSpec
from ..host import UNIT_OPTIONS, Facts
from ..merge import Installed
from ..settings import HostSettings, RestoreTestSettings


@dataclass(frozen=True, repr=False)
class InstalledAgent:
    """The snapshot agent of a host. Without one, `config` is empty.

    Attributes:
        login: its connection and its login.
        added_labels: the destinations that came from vault_store.
    """

    config: Options
    login: Options
    units: dict[str, str]
    credentials: dict[str, str]
    added_labels: list[str]

    @classmethod
    def from_facts(cls, facts: Facts) -> InstalledAgent:
        """Return the agent. A host that was not inspected has none."""
        config = facts.get("configs", {}).get("snapshot", {})
        units = facts.get("units", {}).get("snapshot", {})
        return cls(
            config, config.get("vault") or {}, units, facts.get("credentials", {}), facts.get("added_stores", [])
        )

    def lend_to(self, heir: InstalledAgent) -> InstalledAgent:
        """Return this agent without its login, as the model for a host that has none."""
        shared = {name: secret for name, secret in self.credentials.items() if name != SECRET_ID}
        return replace(self, login={}, credentials=shared | heir.credentials)

    @cached_property
    def destinations(self) -> list[StoreSpec]:
        """Its stores. They refer to their secrets by name."""
        return read_destinations(self.config)

    @property
    def added_stores(self) -> list[StoreSpec]:
        """The destinations that came from vault_store."""
        return [store for store in self.destinations if store.label in self.added_labels]

    @property
    def objective(self) -> Objective:
        """Its vault_rpo."""
        return Objective.from_config(self.config)

    @property
    def deployed(self) -> Deployed:
        """The limits and the retention that an objective must not shorten."""
        return Deployed(self.config, self.destinations, self.units.get("TimeoutStartSec", ""))

    @property
    def uses_our_login(self) -> bool:
        """Whether protect_vault has created its login."""
        return bool(self.config.get("vault", {}).get("mount_point") == AUTH_MOUNT)

    @property
    def is_protected(self) -> bool:
        """Whether protect_vault has set it up, and not only the role."""
        return bool(self.added_stores or self.objective.log or self.uses_our_login)

    def read_settings(self) -> Installed:
        """Return its settings. Raises CustodesError."""
        values = _read_values(HostSettings, self.config, self.units)
        if "keep_days" in (self.config.get("raft_log") or {}):
            values["log_keep_days"] = self.config["raft_log"]["keep_days"]
        if self.config.get("only_on_leader", True) or not self.objective.seconds:
            values.pop("randomized_delay", None)
        if not self.objective.seconds:
            # The schedule of a nightly backup would defeat the first objective.
            values.pop("on_calendar", None)
        earlier = {"vault_rpo": self.objective.seconds, "vault_snapshot_name": self.config.get("name")}
        defaults = HostSettings.list_defaults(Basis(earlier))
        del defaults["only_on_leader"]
        if self.uses_our_login:
            defaults["recovery_role"] = get_role_path(RECOVERY)
        return Installed(values, defaults)


def read_test_settings(facts: Facts) -> Installed:
    """Return the settings of a host's restore test. Raises CustodesError."""
    config = facts["configs"]["restore-test"]
    if not config:
        return Installed()
    values = _read_values(RestoreTestSettings, config, facts["units"]["restore-test"])
    values["state"] = "present"
    defaults = RestoreTestSettings.list_defaults(Basis({}))
    node = config.get("node") or {}
    if node.get("restored_mount_point") == AUTH_MOUNT:
        values["node"] = {name: value for name, value in node.items() if not name.startswith("restored_")}
        if values.get("canaries") == [CANARY]:
            del values["canaries"]
    if "server" in config:
        del values["node"], defaults["on_calendar"]
        of_agent = _read_values(HostSettings, facts["configs"]["snapshot"], facts["units"]["snapshot"])
        defaults["metrics_directory"] = of_agent.get("metrics_directory", "")
    return Installed(values, defaults)


def _read_values(group: type[Settings], config: Options, units: dict[str, str]) -> Options:
    if not config:
        return {}
    names = [setting.name for setting in group.list_settings() if Kept.CONFIG in setting.kept]
    values = {name: "" if config[name] is None else config[name] for name in names if name in config}
    values["metrics_directory"] = os.path.dirname(config.get("metrics_file") or "")
    for option, name in UNIT_OPTIONS.items():
        if option in units:
            values[name] = units[option]
    return values
