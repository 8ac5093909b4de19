# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a host with the agent gives to a sandbox: its stores, its server's program and its seal."""

from __future__ import annotations

import os
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any

from ....base.errors import RestoredNodeError
from ....base.host.commands import run_program
from ....services.config import read_config
from ....settings.declaration import Options
from ...catalog.escrows import locate_escrow
from ...node.agent.environment import INTERPRETER
from ...proof.local_server import LocalServer
from ...sandbox.bubblewrap import find_obstacle
from ...sandbox.node_options import NodeOptions
from ...stores.spec import StoreSpec, read_stores
from ..host import Facts, inspect_host
from .sandbox_place import Candidate, judge_node

_OPERATORS_OPTIONS = (
    *("key_shares", "restored_role_id", "restored_secret_id", "restored_mount_point", "restore_timeout", "namespace"),
)
"""The other options of a restored node describe the controller."""


@dataclass(frozen=True)
class SandboxHost:
    """This host, as the inventory describes it. `agent` is vault_snapshot_name. The methods raise CustodesError."""

    name: str
    is_node: bool
    is_only_node: bool = False
    agent: str = ""
    service: str = ""
    port: int = 8200
    directory: str = "/etc/custodes"

    @cached_property
    def _config(self) -> Options:
        folder = f"snapshot-{self.agent}/" if self.agent else ""
        file = f"{folder}snapshot.json" if self.is_node else "restore-test.json"
        return read_config(f"{self.directory}/{file}", os.environ)

    @property
    def _stores(self) -> list[StoreSpec]:
        key = "destinations" if self.is_node else "stores"
        return read_stores(self._config[key], key)

    @property
    def server(self) -> LocalServer:
        """The server of a node."""
        return LocalServer(self._config["vault"], self.service, self.port, self.is_only_node, 0)

    @cached_property
    def facts(self) -> Facts:
        """The facts from which protect_vault also decides."""
        options = {"python": INTERPRETER, "name": self.agent, "service": self.service, "port": self.port}
        return inspect_host({**options, "directories": []}, run_program)

    def judge(self) -> Candidate:
        """Return this host as a candidate."""
        store = self._stores[0]
        if not self.is_node:
            return Candidate(self.name, find_obstacle(), is_node=False)
        if obstacle := self.server.find_obstacle():
            return Candidate(self.name, obstacle)
        return judge_node(self.name, self.facts, store, is_standby=True, is_only_node=self.is_only_node)

    def adapt_node(self, given: NodeOptions) -> NodeOptions:
        """Return the options of a restored node with the operator's login, and this host's program and seal."""
        if not self.is_node:
            own = NodeOptions.from_options(self._config["node"])
        elif obstacle := self.server.find_obstacle():
            raise RestoredNodeError(f"Cannot run the sandbox, because {obstacle}. Nothing was started. Run this again.")
        else:
            own = self.server.complete(NodeOptions())
        return replace(own, **{name: getattr(given, name) for name in _OPERATORS_OPTIONS})

    def adapt_stores(self, stores: Sequence[Mapping[str, Any]]) -> list[Options]:
        """Return the stores with the agent's access, where it has one. The operator's may need the controller."""
        known = self._stores + [StoreSpec(locate_escrow(store)) for store in self._stores]
        adapted = []
        for store in stores:
            own = StoreSpec(store).find_in(known)
            if store["type"] == "filesystem" and not own:
                raise RestoredNodeError(
                    f"Cannot use the directory {store['path']}, because it is not a store of this host's agent. "
                    "Nothing was started. Use a store of the agent, or a controller with a sandbox."
                )
            kept = {name: value for name, value in store.items() if value and name.startswith(("age_", "object_lock"))}
            adapted.append(dict(own or store) | kept)
        return adapted

    @property
    def audit_config(self) -> str:
        """The HCL for OpenBao's audit devices."""
        return self.facts["server"].get("audit_config", "")


@dataclass(frozen=True)
class BorrowingHost(SandboxHost):
    """A host of the restore test that uses the program and the seal of a pod. `lend` adds them to a node."""

    lend: Callable[[NodeOptions], NodeOptions] = replace
    lent_audit_config: str = ""

    def adapt_node(self, given: NodeOptions) -> NodeOptions:
        """See SandboxHost."""
        return self.lend(super().adapt_node(given))

    @property
    def audit_config(self) -> str:
        """See SandboxHost."""
        return self.lent_audit_config
