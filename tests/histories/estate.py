# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A real single node with its agent, a real transit seal, and a simulated S3 bucket."""

import itertools
import json
import math
import secrets
import shlex
import shutil
import sys
import time
from contextlib import suppress
from pathlib import Path

from lab import binaries, raft_log
from lab.faulty import FaultyS3
from lab.playbook import Origin
from lab.processes import LabError, wait_for
from lab.seed import seed
from lab.vault import VaultCluster
from lab.writer import MOUNT

from .agent_host import CLOCK_STEP
from .bucket import Bucket
from .ledger import Kind, Ledger, Marker

VERSIONS = {"openbao": (binaries.OPENBAO, binaries.OPENBAO_2_7), "vault": (binaries.VAULT, binaries.VAULT_2_0)}


class Estate:
    """`stack` ends all processes. `moments` are the times that the operator will request."""

    def __init__(self, lab, kms, stack, setup):
        self.lab, self.kms, self.stack = lab, kms, stack
        self.product, seal_type, mode = setup
        self.has_log = mode == "log"
        self.name = secrets.token_hex(4)
        self.ledger, self.numbers = Ledger(), itertools.count()
        self.moments, self.buckets = [], []
        self.is_upgraded = self.is_agent_stopped = self.has_failed_proof = False
        self.absent_since = math.inf
        self.seal = self._create_seal() if seal_type == "transit" else {}
        self.cluster = self.create_cluster("prod")
        [self.node] = self.cluster.nodes
        self.cluster.start()
        self.cluster.initialize(wait_voters=False)
        self.token, self.keys = self.cluster.root_token, tuple(self.cluster.keys[:2])
        self.admin = self.node.client(self.token)
        inventory = lab.inventory(self.cluster)
        self.origin = Origin(self.cluster, seed(self.cluster), self.token, self.keys, 2, (), inventory, Path())
        self.login = raft_log.prepare(self.cluster)
        self.add_store()
        self.proxy = stack.enter_context(FaultyS3(lab.moto.endpoint))
        self.agent = self.create_agent(self.node)

    @property
    def bucket(self):
        return self.buckets[-1]

    @property
    def store(self):
        return self.bucket.options

    def add_store(self):
        options = raft_log.create_store(self.lab.moto)
        if not self.has_log:
            del options["log_key"]
        if self.buckets:
            options = {**self.store, "bucket": options["bucket"]}
        self.buckets.append(Bucket(self.lab.moto.s3(), options))

    def _create_seal(self):
        self.kms.client().write(f"transit/keys/{self.name}")
        address = self.kms.addresses[0].replace("127.0.0.1", "localhost")
        seal = {"address": address, "token": self.kms.root_token, "tls_ca_cert": str(self.kms.ca_file)}
        return {"transit": {**seal, "mount_path": "transit", "key_name": self.name}}

    def make_directory(self, name):
        directory = self.lab.directory / self.name / f"{name}-{next(self.numbers)}"
        directory.mkdir(mode=0o700, parents=True)
        return directory

    def create_cluster(self, name):
        cluster = VaultCluster(self.make_directory(name), self.lab.authority, nodes=1, name=name)
        self.stack.callback(cluster.destroy)
        self.install(cluster, self.seal, is_upgraded=self.is_upgraded)
        return cluster

    def install(self, cluster, seal, *, is_upgraded):
        """Choose the seal and the program for the next start."""
        cluster.server = binaries.identify(binaries.binary(VERSIONS[self.product][is_upgraded]))
        cluster.nodes[0].command[0] = str(cluster.server.path)
        cluster.seal, cluster.auto_unseal = seal, bool(seal)
        cluster.configure(seal=seal or None)

    def start(self, cluster):
        cluster.start()
        if not self.seal:
            cluster.unseal_all(self.keys)
        cluster.wait_active()
        cluster.root_token = self.token

    def restore(self, cluster, snapshot):
        """Restore a file on an empty node, without the collection."""
        [node] = cluster.nodes
        cluster.wipe_and_start()
        cluster.initialize(wait_voters=False)
        restores = node.log_file.read_text().count("restored user snapshot")
        cluster.client().sys.force_restore_raft_snapshot(snapshot.read_bytes())
        wait_for("the restore ends", lambda: node.log_file.read_text().count("restored user snapshot") > restores)
        node.kill()
        self.start(cluster)

    def create_agent(self, node):
        directory = self.make_directory("agent")
        program = directory / "custodes"
        command = shlex.join([sys.executable, "-I", str(Path(__file__).with_name("agent_host.py"))])
        program.write_text(f'#!/bin/sh\nexec {command} "$@"\n')
        program.chmod(0o700)
        store = {**self.store, "endpoint_url": self.proxy.endpoint, "retention": {"max_age_days": 0, "min_count": 3}}
        config = {"vault": {"url": node.address, "ca_cert": str(node.ca_file), **self.login}, "destinations": [store]}
        if self.has_log:
            config["raft_log"] = {"data_directory": str(node.data), "rpo": 2}
        agent = raft_log.Agent(program, directory, config)
        self.stack.callback(agent.kill)
        return agent

    def start_agent(self):
        if self.has_log and not self.is_agent_stopped:
            self.agent.launch()

    def run_backup(self, agent, *options):
        """Return the output. A disturbed backup may fail."""
        for _attempt in range(10):
            try:
                return agent.run("snapshot", "--once", *options)
            except LabError as error:
                output = str(error)
            if "snapshot run" not in output.removesuffix(agent.log_tail()):
                break
        return output

    def wait_archived(self, agent, timeout=10):
        """Return whether the agent reports every write until now. A disturbed agent need not."""
        now = time.time() + CLOCK_STEP * (agent.directory / "clock-ahead").exists()
        if agent.running and self.absent_since == math.inf:
            with suppress(LabError):
                wait_for("the log is archived", lambda: now <= agent.read_metric("complete_until") < now + 999, timeout)
                return True
        return False

    def is_chain_ahead(self):
        """Return whether the newest chain has a segment from a stepped clock."""
        segments = [one for one in self.survey() if one.kind is Kind.SEGMENT and not one.is_damaged]
        newest = max((one.chain for one in segments), default="")
        milliseconds = [int(one.name.partition("-")[0]) for one in segments if one.chain == newest]
        return max(milliseconds, default=0) / 1000 > time.time() + CLOCK_STEP / 2

    def mark(self, label):
        """Write a marker, and return a time that is after it and before the next one."""
        name, sent = f"{next(self.numbers):03}-{label}", time.time()
        self.admin.write(f"{MOUNT}/markers/{name}", value=name)
        self.ledger.get_branch().markers.append(Marker(name, sent, time.time(), self.keys, self.is_upgraded))
        return time.time()

    def read_markers(self):
        self.cluster.wait_active()
        listing = self.admin.list(f"{MOUNT}/markers")
        return sorted(listing["data"]["keys"]) if listing else []

    def survey(self):
        return self.bucket.survey(self.ledger.get_branch())

    def copy_disk(self, cluster, agent):
        storage = json.loads(cluster.nodes[0].config_file.read_text())["storage"]
        storage["raft"]["node_id"] = self.node.name
        cluster.configure(storage=storage)
        self.node.pause()
        shutil.copytree(self.node.data, cluster.nodes[0].data)
        self.node.resume()
        shutil.copy(self.agent.directory / "state/state.json", agent.directory / "state")
