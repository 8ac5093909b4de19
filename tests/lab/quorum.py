# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run the procedure of a quorum recovery in this process, against real servers. See recovery.py."""

import json
import time
from dataclasses import dataclass
from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node import raft_data as directory
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.lock import lock_node
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.membership import inspect_member
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.peers_json import write_peers
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.procedure_options import (
    QuorumOptions,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.settings import Host, Settings
from unit.fake_systemd import answer

from .recovery import Recovery
from .recovery_settings import change_settings


@dataclass
class QuorumRecovery(Recovery):
    """A quorum recovery that can run repeatedly.

    Attributes:
        unreachable: hosts for which a failed connection is simulated.
        open_seconds: time for a started node to open its database.
    """

    unreachable: tuple[str, ...] = ()
    open_seconds: float = 30

    @classmethod
    def of_cluster(cls, cluster, inventory: Path, path: Path, **settings):
        """Return the recovery of a lab cluster."""
        variables = json.loads(inventory.read_text())["vault"]["hosts"]
        hosts = [
            Host(name, one["vault_api_addr"], node_id=one["vault_quorum_node_id"]) for name, one in variables.items()
        ]
        defaults = Settings(
            directory=str(path),
            procedure=QuorumOptions(),
            hosts=hosts,
            ca_cert=str(cluster.ca_file),
            generate_root_enabled=cluster.opens_generate_root,
        )
        return cls(change_settings(defaults, **settings), variables)

    def answer(self, operation, terminal, check):
        """Do what recovery.requests.perform does."""
        name, options, host = operation["name"], operation["options"], self.variables[operation["host"]]
        path = Path(host["vault_quorum_data_path"])
        if operation["host"] in self.unreachable:
            return {"error": "Simulated: no route to host", "host_unreachable": True}
        try:
            if name == "lock":
                lock = host["vault_recovery_lock_path"]
                return lock_node(lock, options["holder"], options["force_unlock"], path, not check)
            if name == "read_data":
                return inspect_member(path, options["urls"], answer(127, ""), None, options["port"])
            if name == "await_data":
                deadline = time.monotonic() + self.open_seconds
                while not (data := directory.inspect_data(path))["in_use"] and time.monotonic() < deadline:
                    time.sleep(0.1)
                return data
            if name == "write_peers":
                return {"changed": write_peers(path, options["peers"])[0]}
            if name in ("copy", "set_aside"):
                directory.wait_until_closed(path, 60)
                return {"backup_path": str(directory.back_up_data(path, options["timestamp"], name == "set_aside")[1])}
        except CustodesError as error:
            return {"error": str(error)}
        return super().answer(operation, terminal, check)
