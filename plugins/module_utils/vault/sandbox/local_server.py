# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the restore test on a Vault node: only on a standby, and with the program and the seal of that server.

Each run reads the seal from the running server, so that no second copy of its credentials can become outdated. The
nodes have their timers at different times, and a node skips its run if another one has recently passed.
"""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Any

from ...base.errors import CustodesError, RestoredNodeError
from ...base.host.commands import run_program
from ...base.settings import Kind, read
from ...vault_api.client import VaultClient
from ...vault_api.connection import Connection
from ...vault_api.nodes.health import NodeHealth, read_health
from ..catalog.trials.proven import Servers
from ..node.server.config import read_configuration
from ..node.server.process import find_server_unit
from ..node.server.seal import get_program, mark_server, read_audit_config, read_plugin_config, read_seals
from .node_options import NodeOptions

_SPEC: dict[str, tuple[Kind, Any]] = {
    "vault": (dict, ...),
    "service": (str, ""),
    "port": (int, 8200),
    "is_only_node": (bool, False),
    "logins_since": (int, 0),
}


@dataclass(frozen=True)
class LocalServer:
    """The section ``server`` of the configuration.

    Attributes:
        vault: the options of the connection to this node.
        service, port: the ways to find its process.
        is_only_node: the cluster has no standby, so the test runs on the leader.
        logins_since: Unix time before which a snapshot lacks the logins, so that its proof does not count.
    """

    vault: Mapping[str, Any]
    service: str
    port: int
    is_only_node: bool
    logins_since: int

    @classmethod
    def from_config(cls, config: Mapping[str, Any]) -> LocalServer:
        """Validate the section. Raises ConfigError."""
        return cls(**read(config, "server", _SPEC))

    def find_obstacle(self) -> str:
        """Return why this node must not run a restored node now, or "". Raises VaultConfigError."""
        health = self._read_health()
        if not health.serving:
            return f"the server on this node does not serve requests ({health.problem or health.state})"
        is_leader = health.http_status == 200
        return "this node is the leader" if is_leader and not self.is_only_node else ""

    def describe(self) -> Servers:
        """Return what identifies this server to a proof. It is empty if the server cannot be read."""
        with suppress(CustodesError):
            process, _unit = find_server_unit(run_program, self.service, self.port)
            return Servers(self._read_health().version or "", [mark_server(process, read_configuration(process))])
        return Servers()

    def complete(self, options: NodeOptions) -> NodeOptions:
        """Return the options with the server's program, seal and plugins. Raises CustodesError."""
        process, _unit = find_server_unit(run_program, self.service, self.port)
        config = read_configuration(process)
        seals = read_seals(process, config)
        status: Mapping[str, Any] = self._read_health().seal or {}
        reported = status.get("type")
        options = replace(options, vault_binary=get_program(process), extra_config=read_plugin_config(process, config))
        options = replace(options, server_mark=mark_server(process, config))
        if reported == "shamir" and not status.get("recovery_seal"):
            return options
        # An old server reports only that it unseals itself.
        seal = seals.get(reported or next(iter(seals), ""))
        if seal is None:
            raise RestoredNodeError(
                f"Cannot find the {reported} seal in the configuration of the process {process.pid}."
            )
        return replace(
            options,
            seal_options=seal.options,
            audit_config=read_audit_config(config),
            environment=seal.environment,
            allowed_hosts=[*options.allowed_hosts, *seal.list_metadata_hosts()],
        )

    def _read_health(self) -> NodeHealth:
        return read_health(VaultClient(Connection.from_options({"proxies": {}, **self.vault})), use_token=False)
