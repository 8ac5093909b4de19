# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The collection's own users of the CA: the backup agent, the kit and Fluent Bit.

Both log stores are **simulated**. They are behind nginx and HAProxy, which present the certificates of their hosts.
"""

from __future__ import annotations

import secrets
from pathlib import Path

import yaml
from lab import simulated_loki
from lab.fluent_bit import fluent_bit_binary, portable_fluent_bit
from lab.hosts import agent_venv
from lab.processes import LabError, wait_for

from .authority import PORT
from .configs import LOG_PORT, LOG_STORE_PORT
from .ledger import verify_server

_STORE = "/var/backups/vault"
_LOG = "/var/log/shop.log"
_RECEIVERS = {"primary": "nginx", "secondary": "haproxy"}


def list_mounts(directory):
    mounts = {agent_venv(): "/srv/venv.tar", Path(simulated_loki.__file__): "/srv/simulated_loki.py"}
    if fluent_bit_binary():
        mounts[portable_fluent_bit(directory / "fluent-bit")] = "/srv/fluent-bit"
    return mounts


class Agents:
    """Each check returns its problem, or an empty string."""

    def __init__(self, site, operator):
        self._site = site
        self._operator = operator
        self._kit_password = secrets.token_hex(16)

    def install(self):
        self._protect_vault()
        if fluent_bit_binary():
            self._deploy_log_pipeline()

    def check(self):
        """Return the problem of each part."""
        problems = {"backup": self._check_backup(), "kit": self._check_kit()}
        if fluent_bit_binary():
            problems["log line"] = self._check_log_line()
        return problems

    def _protect_vault(self):
        self._site.shell("bao", f"tar -C / -xf /srv/venv.tar; mkdir -p {_STORE}")
        variables = {"vault_store": _STORE, "vault_kit_password": self._kit_password, "vault_snapshot_heartbeat": {}}
        self._run("protect_vault", vault_key_shares=[], custodes_accept_risks="unlocked_store", **variables)

    def _deploy_log_pipeline(self):
        variables = {
            "fluent_bit_binary": "/srv/fluent-bit/fluent-bit",
            "fluent_bit_inputs": [{"type": "files", "path": _LOG}],
            "fluent_bit_outage_hours": 1,
            "fluent_bit_bytes_per_second": 10000,
            "fluent_bit_queue_max_bytes": 350000000,
            "log_pipeline_marker_file": _LOG,
            "log_pipeline_search": {},
        }
        for output, host in _RECEIVERS.items():
            options = ("--address=127.0.0.1", f"--port={LOG_STORE_PORT}", "--data=/var/lib/log-store")
            self._site.start_unit(host, "log-store", "/srv/simulated_loki.py", *options)
            variables[f"fluent_bit_{output}"] = {"type": "loki", "host": host, "port": LOG_PORT, "ca_file": "ca.pem"}
            # The controller cannot resolve the names of the hosts.
            variables["log_pipeline_search"][output] = {"url": f"https://{self._site.address(host)}:{LOG_PORT}"}
        (self._operator.home / "host_vars/client.yml").write_text(yaml.safe_dump(variables))
        self._site.write("client", _LOG, "")
        self._run("deploy_log_pipeline", log_pipeline_hosts="client")

    def _run(self, playbook, **variables):
        finished = self._operator.run(playbook, **variables)
        if finished.rc:
            raise LabError(f"{playbook} exited with {finished.rc}:\n{finished.output}")

    def _check_backup(self):
        before = self._list_snapshots()
        try:
            output = self._site.hosts.run("bao", "custodes", "snapshot", "--once")
        except LabError as error:
            return str(error)
        return "" if self._list_snapshots() - before else f"{_STORE} has no new snapshot. The agent printed: {output}"

    def _list_snapshots(self):
        return set(self._site.hosts.run("bao", "find", _STORE, "-name", "*.snap", "-size", "+0").split())

    def _check_kit(self):
        problem = verify_server(self._site.address("bao"), PORT, self._operator.home / "vault-kit/vault-ca.pem")
        listed = self._operator.list_from_kit(self._kit_password)
        return problem or (listed.output if listed.rc else "")

    def _check_log_line(self):
        line = f"order-{secrets.token_hex(8)}"
        self._site.shell("client", f"echo {line} >> {_LOG}")
        try:
            wait_for(f"{line} is in both log stores", lambda: self._has_arrived(line), 90)
        except LabError as error:
            journal = self._site.hosts.run("client", "journalctl", "--unit=fluent-bit", "--lines=10")
            return f"{error}\n{journal}"
        return ""

    def _has_arrived(self, line):
        search = f"grep -rl {line} /var/lib/log-store || true"
        return all(self._site.shell(host, search) for host in _RECEIVERS.values())
