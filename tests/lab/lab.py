# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The lab: one directory, one certificate authority, and the servers that a test or a demo needs."""

from __future__ import annotations

import json
import os
import shlex
import shutil
import tempfile
from collections.abc import Callable
from functools import cached_property
from pathlib import Path
from types import TracebackType

from .cloud import Moto, SeaweedFS
from .emulators import Azurite, FakeGcs
from .loki import Loki
from .pki import Authority
from .postgres import Postgres
from .receiver import Receiver
from .vault import VaultCluster


class Lab:
    """Context manager that owns a temporary directory (mode 0700) and the servers of the lab.

    If root runs the lab, the data of PostgreSQL is in another directory.

    The lab removes its directory when it ends. It keeps the directory if `keep` is set, or if an exception ends the lab
    while LAB_KEEP is set in the environment. Servers that other hosts have to reach listen at `address`.
    """

    def __init__(self, *, keep: bool = False, address: str = "127.0.0.1") -> None:
        self.keep = keep
        self.address = address
        self.directory = Path(tempfile.mkdtemp(prefix="custodes-lab-"))
        self._stops: list[Callable[[], None]] = []

    def __enter__(self) -> Lab:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self.keep = self.keep or (kind is not None and bool(os.environ.get("LAB_KEEP")))
        self.stop()

    @cached_property
    def authority(self) -> Authority:
        """The authority that issues the certificates of all servers in this lab."""
        return Authority(self.directory / "pki")

    @cached_property
    def moto(self) -> Moto:
        """S3 and KMS, started on first use."""
        moto = Moto(self.directory / "moto", self.address)
        self._stops.append(moto.stop)
        moto.start()
        return moto

    @cached_property
    def seaweedfs(self) -> SeaweedFS:
        """A real S3 server without a KMS, started on first use."""
        s3 = SeaweedFS(self.directory / "seaweedfs", self.address)
        self._stops.append(s3.kill)
        s3.start(180)
        return s3

    @cached_property
    def gcs(self) -> FakeGcs:
        """An emulator of Google Cloud Storage, started on first use."""
        emulator = FakeGcs(self.directory / "gcs", self.authority)
        self._stops.append(emulator.kill)
        emulator.start()
        return emulator

    @cached_property
    def azure(self) -> Azurite:
        """An emulator of Azure Blob Storage, started on first use."""
        emulator = Azurite(self.directory / "azure", self.authority)
        self._stops.append(emulator.kill)
        emulator.start()
        return emulator

    @cached_property
    def postgres(self) -> Postgres:
        """PostgreSQL, started on first use."""
        postgres = Postgres(self.directory / "postgres", self.address)
        self._stops += [postgres.remove, postgres.stop]
        postgres.start()
        return postgres

    @cached_property
    def loki(self) -> Loki:
        """The simulated Loki with TLS, started on first use."""
        loki = Loki(self.directory / "loki", self.address, self.authority)
        self._stops.append(loki.stop)
        loki.start()
        return loki

    @cached_property
    def receiver(self) -> Receiver:
        """A receiver of webhooks, started on first use."""
        receiver = Receiver(self.address, self.authority.issue("receiver", [self.address, "localhost"]))
        self._stops.append(receiver.stop)
        receiver.start()
        return receiver

    def cluster(
        self, name: str = "vault", *, nodes: int = 3, awskms: bool = True, key_id: str | None = None, start: bool = True
    ) -> VaultCluster:
        """Return an uninitialized Vault cluster, sealed by the KMS of this lab or by Shamir shares."""
        cluster = VaultCluster(
            self.directory / name,
            self.authority,
            nodes=nodes,
            kms=self.moto if awskms else None,
            key_id=key_id,
            name=name,
        )
        self._stops.append(cluster.stop)
        if start:
            cluster.start()
        return cluster

    def inventory(self, cluster: VaultCluster) -> Path:
        """Write an Ansible inventory in which the cluster's nodes are hosts of the group `vault`."""
        hosts = {
            f"vault-{number}": {
                "vault_api_addr": node.address,
                "vault_recovery_stop_command": cluster.command(node, "stop"),
                "vault_recovery_start_command": cluster.command(node, "start"),
                "vault_recovery_log_command": shlex.join(["cat", str(node.log_file)]),
                "vault_recovery_service": "",
                # All nodes run on the same host.
                "vault_recovery_lock_path": str(node.config_file.with_name("recovery.lock")),
                "vault_quorum_data_path": str(node.data),
                "vault_quorum_node_id": node.name,
            }
            for number, node in enumerate(cluster.nodes, start=1)
        }
        nodes = {
            "ansible_connection": "local",
            "ansible_python_interpreter": "{{ ansible_playbook_python }}",
            # The nodes run as the user of the lab.
            "ansible_become": False,
        }
        groups = {
            # The recovery also runs on localhost, which is only in the group all.
            "all": {
                "vars": {
                    "vault_recovery_ca_cert": str(cluster.ca_file),
                    "vault_recovery_generate_root_enabled": cluster.opens_generate_root,
                }
            },
            "vault": {"hosts": hosts, "vars": nodes},
        }
        file = cluster.directory / "inventory.json"
        file.write_text(json.dumps(groups, indent=2) + "\n")
        return file

    def logs(self, command: str) -> str:
        """Return a hint for the error message of `command`: where the server logs are, or how to keep them."""
        if self.keep or os.environ.get("LAB_KEEP"):
            return f"The servers' logs are in {self.directory}."
        return f"The servers' logs were removed. To keep those of another run: LAB_KEEP=1 {command}"

    def on_stop(self, stop: Callable[[], None]) -> None:
        """Stop a further server with the lab."""
        self._stops.append(stop)

    def stop(self) -> None:
        """Stop all servers in reverse order, and remove the directory."""
        while self._stops:
            self._stops.pop()()
        if not self.keep:
            shutil.rmtree(self.directory, ignore_errors=True)
