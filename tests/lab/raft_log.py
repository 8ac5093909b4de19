# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the real agent's `custodes raft-log` beside each node of a loopback cluster, in place of systemd."""

import json
import secrets
import subprocess
import sys
import time

from ansible_collections.custodes.security_dr.plugins.module_utils.agent import zipapp
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log import metrics
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login.approle import snapshot_policy

from .agent_file import write_agent
from .backup import RECOVERY_ROLE
from .pki import write_private
from .processes import LabError, Server, wait_for
from .recovery import Recovery
from .seed import create_approle
from .writer import MOUNT, Writer

_SECRETS = ("secret_id", "secret_key", "log_key")


def create_store(s3, endpoint=None):
    """Create a bucket, and return the options of a store with an archive. `endpoint` is that of a proxy."""
    return {
        "type": "s3",
        "bucket": s3.create_bucket(f"log-{secrets.token_hex(4)}"),
        "prefix": "prod",
        "endpoint_url": endpoint or s3.endpoint,
        "region": s3.region,
        "server_side_encryption": "none",
        "access_key": s3.access_key,
        "secret_key": s3.secret_key,
        "log_key": secrets.token_hex(32),
    }


def prepare(cluster):
    """Add the writer's mount to a seeded cluster, and return a login with the backup's policy."""
    admin = cluster.client()
    admin.sys.enable_secrets_engine("kv", path=MOUNT)
    login = create_approle(admin, "agent", "agent", snapshot_policy(RECOVERY_ROLE))
    return {"auth_method": "approle", "role_id": login.role_id, "secret_id": login.secret_id}


def create_writer(origin, interval=0.1):
    """Return a writer to all nodes."""
    addresses = {node.name: f"127.0.0.1:{node.port}" for node in origin.cluster.nodes}
    return Writer(addresses, str(origin.cluster.ca_file), origin.root_token, interval)


def list_lost(origin, writer):
    """Return the acknowledged writes that the cluster does not have."""
    listing = origin.cluster.wait_active().client(origin.root_token).list(writer.prefix)
    return writer.list_lost(listing["data"]["keys"] if listing else [])


def recover(origin, store, moment="latest", **settings):
    """Replace the nodes with empty ones, and run the recovery. Return its outcome. Raises LabError if it fails."""
    origin.cluster.wipe_and_start()
    directory = origin.cluster.directory / secrets.token_hex(4)
    outcome = Recovery.of(origin, directory, store=store, snapshot=moment).run(**settings)
    if outcome.rc:
        raise LabError(f"The recovery failed:\n{outcome.output}")
    return outcome


def list_segments(s3, store):
    """Return the size of each object of the archive, by key."""
    pages = s3.s3().get_paginator("list_objects_v2").paginate(Bucket=store["bucket"], Prefix=f"{store['prefix']}/log/")
    return {one["Key"]: one["Size"] for page in pages for one in page.get("Contents", ())}


class Agent(Server):
    """The agent of one node. The process is its log service."""

    def __init__(self, program, directory, config):
        (directory / "credentials").mkdir(mode=0o700, parents=True)
        self._program, self._config = str(program), directory / "snapshot.json"
        self._metrics_file = directory / "vault_snapshot.prom"
        command = [self._program, "raft-log", "--config", str(self._config)]
        super().__init__("raft-log", command, directory, ready=lambda: True, env={"AWS_EC2_METADATA_DISABLED": "true"})
        own = {
            "vault": self._move_secrets(config["vault"]),
            "destinations": [self._move_secrets(store) for store in config["destinations"]],
            "state_directory": str(directory / "state"),
            "metrics_file": str(self._metrics_file),
        }
        (directory / "state").mkdir(mode=0o700)
        write_private(self._config, json.dumps({**config, **own}).encode())

    def _move_secrets(self, options):
        options = dict(options)
        for name in options.keys() & _SECRETS:
            write_private(self.directory / "credentials" / name, options.pop(name).encode())
            options[f"{name}_credential"] = name
        return options

    def run(self, *arguments):
        """Run another command of the agent, and return its output. Raises LabError if it fails."""
        command = [self._program, *arguments, "--config", str(self._config)]
        result = subprocess.run(command, env=self.env, capture_output=True, text=True, timeout=120, check=False)
        if result.returncode:
            raise LabError(f"custodes {' '.join(arguments)} failed:\n{result.stdout}{result.stderr}{self.log_tail()}")
        return result.stdout

    def read_metric(self, name):
        """Return a metric of the log service, or 0."""
        file = metrics.locate(self._metrics_file)
        lines = file.read_text().splitlines() if file.exists() else []
        return next((float(line.split()[-1]) for line in lines if line.startswith(metrics.PREFIX + name)), 0)


class Agents:
    """Context manager that runs the services, and kills them at its end. `store` needs the option `log_key`."""

    def __init__(self, cluster, login, store, rpo=10, program=None, **config):
        self._cluster = cluster
        directory = cluster.directory / f"agents-{secrets.token_hex(4)}"
        directory.mkdir(mode=0o700)
        write_agent(directory / "custodes", program or zipapp.build(sys.executable, compiled=False))
        self.by_node = {}
        for node in cluster.nodes:
            own = {
                "vault": {"url": node.address, "ca_cert": str(cluster.ca_file), **login},
                "destinations": [store],
                "raft_log": {"data_directory": str(node.data), "rpo": rpo, "keep_days": 2},
            }
            self.by_node[node] = Agent(directory / "custodes", directory / node.name, {**own, **config})

    def __enter__(self):
        for agent in self.by_node.values():
            agent.launch()
        return self

    def __exit__(self, *_error):
        self.kill()

    def kill(self):
        """Kill the services, so that none of them can store a last segment."""
        for agent in self.by_node.values():
            agent.kill()

    @property
    def leader(self):
        """The agent of the active node."""
        return self.by_node[self._cluster.wait_active()]

    def wait_archived(self, timeout=60, until=None):
        """Wait until a service reports that the store has every write until a time, by default now."""
        now, agents = until or time.time(), self.by_node.values()

        def is_archived():
            if not any(agent.running for agent in agents):
                raise LabError("No log service is running.")
            return any(agent.read_metric("complete_until") >= now for agent in agents)

        try:
            wait_for("the log is archived", is_archived, timeout)
        except LabError as error:
            raise LabError("\n".join([str(error), *(agent.log_tail() for agent in agents)])) from error
