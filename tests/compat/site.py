# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Hosts with systemd, on which the playbooks install a server."""

from __future__ import annotations

import json
import secrets
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import hvac
from lab import Lab
from lab.binaries import Program, binary
from lab.hosts import Hosts
from lab.molecule import SCENARIOS, vault_inventory
from lab.pki import write_private
from lab.playbook import Finished, Playbook


@dataclass
class Site:
    """Hosts and their inventory. `variables` are those of the group vault."""

    hosts: Hosts
    lab: Lab
    inventory: dict[str, Any]
    variables: dict[str, Any]

    def run(self, playbook: str, *arguments: str, rc: int = 0, **extra_variables: Any) -> Finished:
        file = self.lab.directory / "inventory.json"
        write_private(file, json.dumps(self.inventory).encode())
        environment = {"ANSIBLE_PIPELINING": "true"}
        run = Playbook(extra_variables, self.lab.directory / "recovery", file, f"playbooks/{playbook}.yml", environment)
        finished = run.run(*arguments, timeout=1200)
        assert finished.rc == rc, finished.output
        return finished

    def clients(self, token: str = "") -> list[hvac.Client]:
        ca_file = str(self.lab.authority.ca_file)
        clients = [hvac.Client(f"https://{host.address}:8200", token, verify=ca_file) for host in self.hosts.hosts]
        for client in clients:
            client.session.trust_env = False
        return clients


@contextmanager
def create_site(directory: Path, product: str, nodes: int, **programs: Program) -> Iterator[Site]:
    """Start the hosts with each program at /srv/NAME. `deploy_vault` installs the one named ``server``."""
    files = {binary(program): f"/srv/{name}" for name, program in programs.items()}
    # The hosts have no package repository, so logrotate is simulated.
    mounts = {**SCENARIOS["default"].mounts(directory), **files, Path("/bin/true"): "/usr/local/sbin/logrotate"}
    with Hosts(directory, SCENARIOS["default"].names[:nodes], mounts) as hosts, Lab(address=hosts.gateway) as lab:
        inventory = vault_inventory(hosts, lab, directory)
        inventory["all"]["vars"]["vault_recovery_ca_cert"] = str(lab.authority.ca_file)
        inventory["vault"]["vars"] = {
            "vault_product": product,
            "vault_server_install_method": "binary",
            "vault_server_binary": "/srv/server",
            "vault_server_checksum": "{{ lab_checksums[vault_server_binary] }}",
            "vault_server_binary_on_host": True,
            "vault_server_tls_cert": "{{ lab_cert_file }}",
            "vault_server_tls_key": "{{ lab_key_file }}",
            "vault_server_audit_file": f"/var/log/{product}/audit.log",
            "vault_server_seal_type": "awskms",
            "vault_server_seal_options": {"endpoint": lab.moto.endpoint, "kms_key_id": lab.moto.key_id},
            "vault_server_environment": {**lab.moto.environment, "SEAL_KEY": secrets.token_hex(32)},
        }
        yield Site(hosts, lab, inventory, inventory["vault"]["vars"])
