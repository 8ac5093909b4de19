# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Two hosts with a real Fluent Bit. The primary is the **simulated** Loki, and the secondary a real OpenSearch."""

from __future__ import annotations

import ipaddress
import json
import shutil
import time
from contextlib import ExitStack

from lab.default_output import use_defaults
from lab.fluent_bit import portable_fluent_bit
from lab.hosts import Hosts, as_root
from lab.loki import Loki
from lab.playbook import Playbook
from lab.processes import wait_for
from lab.search import SearchServer

from . import judge
from .gate import Gate
from .writer import Writer

HOSTS = ("web1", "web2")
BACKENDS = ("primary", "secondary")
STORAGE = "/var/lib/fluent-bit/storage"
SMALL_QUEUE_BYTES = 8_000_000
LOCAL_FILE_BYTES = 500_000

_LOCAL = "/var/lib/fluent-bit/local"


class Estate(ExitStack):
    """The directories of each host's application and local copy are also directories of this machine."""

    def __init__(self, directory, random, *, is_as_reported=False):
        super().__init__()
        self.directory = directory
        self.random = random
        self.since = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
        self.temporary = directory / "tmp"
        self.temporary.mkdir()
        self.loki = Loki(directory / "loki", is_as_reported=is_as_reported)
        self.index = SearchServer(directory / "opensearch", heap="512m")
        self.writers = {name: Writer(directory / name / "shop", random) for name in HOSTS}
        program = portable_fluent_bit(directory / "fluent-bit")
        self.hosts = Hosts(directory / "ssh", [], {program: "/srv/fluent-bit"})
        self.gates = {}

    def start(self):
        """Start the hosts and the backends, and write the inventory."""
        for server in (self.loki, self.index):
            self.callback(server.kill)
            server.launch()
        self.enter_context(self.hosts)
        for name in HOSTS:
            local = self.directory / name / "local"
            local.mkdir(mode=0o700)
            application = self.directory / name / "shop"
            self.hosts.add(name, [f"--volume={application}:/srv/logs/shop", f"--volume={local}:{_LOCAL}"])
        self._open_gates()
        self._write_inventory()
        self.loki.wait_ready()
        self.index.wait_ready(180)

    def describe_output(self, gate, kind):
        address, port = self.gates[gate].server_address
        return {"type": kind, "host": address, "port": port, "tls": False}

    def playbook(self, name, **environment):
        """Return a playbook that runs with Ansible's default configuration."""
        assert self.hosts.hosts, "Without the hosts, their addresses would not be local."
        environment.update(use_defaults(self.directory), TMPDIR=str(self.temporary), ANSIBLE_PIPELINING="true")
        inventory = self.directory / "inventory.json"
        return Playbook({}, self.directory / "operator", inventory, f"custodes.security_dr.{name}", environment)

    def prove(self, *arguments, **variables):
        return self.playbook("prove_log_pipeline").run(*arguments, timeout=300, **variables)

    def account(self, *arguments, **variables):
        return self.prove(*arguments, log_pipeline_since=self.since, **variables)

    def read_local(self, host):
        """Return the lines of a local copy. Fluent Bit can rotate or compress a file while the judge reads it."""
        readings = []

        def try_reading():
            try:
                readings.append(judge.read_local(self.directory / host / "local"))
            except (FileNotFoundError, EOFError):
                return False
            return True

        wait_for(f"the local copy of {host} is readable", try_reading)
        return readings[0]

    def read_backend(self, host, backend):
        if backend == "primary":
            return judge.read_loki(self.loki.url, host)
        return judge.read_index(self.index, host)

    def read_backends(self):
        return {(host, backend): self.read_backend(host, backend) for host in HOSTS for backend in BACKENDS}

    def wipe(self, backend):
        """Delete all lines of a backend."""
        if backend == "secondary":
            self.index.request("DELETE", "/logs")
            return
        self.loki.kill()
        shutil.rmtree(self.loki.directory / "data")
        self.loki.start()

    def write(self, host, count, padding=b""):
        """Write lines, and wait until Fluent Bit has read them."""
        writer = self.writers[host]
        writer.write(count, padding)

        def has_all_lines():
            return judge.count_texts(self.read_local(host)).total() >= writer.ledger.total()

        wait_for(f"the local copy of {host} has all lines", has_all_lines)

    def list_chunks(self, host):
        """Return the files of the queue that have the lines of the application."""
        # Fluent Bit can delete a file while grep runs.
        script = f"grep -l -s -a order= {STORAGE}/*/*.flb || true"
        return self.hosts.run(host, "sh", "-c", script).split()

    def wait_for_empty_queues(self):
        for host in HOSTS:
            wait_for(f"the queue of {host} is empty", lambda host=host: not self.list_chunks(host), 120)
        self.index.count()

    def _open_gates(self):
        # The role refuses two backends at one address. This address ends with the bridge.
        second_address = str(ipaddress.ip_network(self.hosts.subnet)[3])
        as_root("ip", "address", "add", f"{second_address}/32", "dev", self.hosts.bridge)
        self.gates["primary"] = Gate(self.hosts.gateway, self.loki.port)
        self.gates["secondary"] = Gate(second_address, self.index.port)
        self.gates["sink"] = Gate(second_address)
        for gate in self.gates.values():
            self.callback(gate.close)

    def _write_inventory(self):
        variables = {
            "fluent_bit_binary": "/srv/fluent-bit/fluent-bit",
            "fluent_bit_inputs": [{"type": "files", "path": "/srv/logs/shop/*.log"}],
            "fluent_bit_primary": self.describe_output("primary", "loki"),
            "fluent_bit_secondary": self.describe_output("secondary", "opensearch"),
            # Without a planned outage, the role accepts a small queue, and Fluent Bit retries without end.
            "fluent_bit_outage_hours": 0,
            "fluent_bit_queue_max_bytes": 100_000_000,
            "fluent_bit_dead_letter_max_bytes": 10_000_000,
            "fluent_bit_local_max_bytes": LOCAL_FILE_BYTES,
        }
        variables["fluent_bit_primary"]["queue_max_bytes"] = SMALL_QUEUE_BYTES
        hosts = {host.name: self.hosts.connection(host) for host in self.hosts.hosts}
        (self.directory / "inventory.json").write_text(json.dumps({"all": {"hosts": hosts, "vars": variables}}))
