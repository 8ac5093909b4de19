# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Real SPIRE servers and agents, and workloads that use mutual TLS with their SVIDs.

The datastore is PostgreSQL, because SQLite needs cgo and several servers cannot share it.
"""

from __future__ import annotations

import json
import os
import secrets
import shutil
import socket
import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any, TypeVar

from .binaries import SPIRE_AGENT, SPIRE_SERVER, SPIRE_WORKLOAD, binary
from .pki import Authority, write_private
from .postgres import Postgres
from .processes import LabError, Server, free_port, wait_for

TIMEOUT = 180
AnyServer = TypeVar("AnyServer", bound=Server)


class SpireServer(Server):
    """One server of a trust domain. `settings` are added to the `server` section of its configuration."""

    def __init__(self, domain: Domain, name: str, settings: dict[str, str]) -> None:
        directory = domain.directory / name
        self.program = str(binary(SPIRE_SERVER))
        self.socket = directory / "api.sock"
        self.keys = directory / "keys.json"
        self.port = free_port()
        self._domain, self._settings = domain, settings
        super().__init__(name, [self.program, "run", "-config", "server.conf"], directory, ready=self._answers)

    def launch(self) -> None:
        """Write the configuration and start the server."""
        self.directory.mkdir(exist_ok=True)
        write_private(
            self.directory / "server.conf",
            f"""
            server {{
                bind_address = "127.0.0.1"
                bind_port = {self.port}
                socket_path = "{self.socket}"
                trust_domain = "{self._domain.name}"
                data_dir = "{self.directory}"
                {" ".join(f"{key} = {json.dumps(value)}" for key, value in self._settings.items())}
            }}
            plugins {{
                DataStore "sql" {{ plugin_data {{
                    database_type = "postgres"
                    connection_string = "{self._domain.database_url}"
                    max_open_conns = 5
                }} }}
                KeyManager "disk" {{ plugin_data {{ keys_path = "{self.keys}" }} }}
                NodeAttestor "join_token" {{ plugin_data {{}} }}
                NodeAttestor "x509pop" {{ plugin_data {{ ca_bundle_path = "{self._domain.nodes.ca_file}" }} }}
                {self._domain.plugins}
            }}
            """.encode(),
        )
        super().launch()

    def run(self, *arguments: str, stdin: str = "") -> str:
        """Run a command of spire-server and return its output. Raises LabError."""
        command = [self.program, *arguments, "-socketPath", str(self.socket)]
        result = subprocess.run(command, input=stdin, capture_output=True, text=True, check=False)
        if result.returncode != 0:
            raise LabError(f"spire-server {' '.join(arguments)} exited with {result.returncode}: {result.stderr}")
        return result.stdout

    def ask(self, *arguments: str) -> Any:
        """Run a command of spire-server and return its parsed output. Raises LabError."""
        return json.loads(self.run(*arguments, "-output", "json"))

    def slot(self, name: str) -> str:
        """Return the ID of the active, prepared or old authority."""
        return str(self.ask("localauthority", "x509", "show")[name]["authority_id"])

    def taints(self) -> list[bool]:
        """Return for each root in the bundle whether it is tainted."""
        return [root["tainted"] for root in self.ask("bundle", "show")["x509_authorities"]]

    def serials(self) -> dict[str, str]:
        """Return the serial number of each agent by its SPIFFE ID."""
        agents = self.ask("agent", "list")["agents"]
        return {"spiffe://{trust_domain}{path}".format(**item["id"]): item["x509svid_serial_number"] for item in agents}

    def _answers(self) -> bool:
        return _listens(self.port) and self.socket.exists()


class SpireAgent(Server):
    """An agent. It attests with a certificate and can attest again, unless it uses a join token."""

    def __init__(self, domain: Domain, server: SpireServer, name: str, join_token: bool) -> None:
        directory = domain.directory / name
        directory.mkdir()
        self.socket = directory / "api.sock"
        self.spiffe_id = ""
        (directory / "bootstrap.pem").write_text(server.run("bundle", "show"))
        certificate, key = domain.nodes.issue(name)
        attestor = f'"x509pop" {{ plugin_data {{ certificate_path = "{certificate}" private_key_path = "{key}" }} }}'
        token = ""
        if join_token:
            attestor, token = '"join_token" { plugin_data {} }', server.ask("token", "generate")["value"]
        write_private(
            directory / "agent.conf",
            f"""
            agent {{
                server_address = "127.0.0.1"
                server_port = {server.port}
                socket_path = "{self.socket}"
                trust_domain = "{domain.name}"
                trust_bundle_path = "{directory}/bootstrap.pem"
                data_dir = "{directory}"
                join_token = "{token}"
            }}
            plugins {{
                NodeAttestor {attestor}
                KeyManager "disk" {{ plugin_data {{ directory = "{directory}" }} }}
                WorkloadAttestor "unix" {{ plugin_data {{}} }}
            }}
            """.encode(),
        )
        command = [str(binary(SPIRE_AGENT)), "run", "-config", "agent.conf"]
        super().__init__(name, command, directory, ready=self._answers)

    def _answers(self) -> bool:
        with socket.socket(socket.AF_UNIX) as probe:
            return probe.connect_ex(str(self.socket)) == 0


class Workload(Server):
    """A workload that connects to its peer ten times a second."""

    def __init__(self, agent: SpireAgent, port: int, peer: int) -> None:
        self.address = f"127.0.0.1:{port}"
        command = [str(binary(SPIRE_WORKLOAD)), str(agent.socket), self.address, f"127.0.0.1:{peer}"]
        super().__init__("workload", command, agent.directory, ready=lambda: bool(self.results()))

    def results(self) -> list[str]:
        """Return one line for each connection: ``ok``, or the error."""
        return self.log_file.read_text().split("\n")[:-1]


class Traffic:
    """Two workloads that connect to each other."""

    def __init__(self, workloads: list[Workload]) -> None:
        self.workloads = workloads
        self._start = time.monotonic()

    def failures(self) -> list[str]:
        """Return the errors of all failed connections."""
        return [line for workload in self.workloads for line in workload.results() if line != "ok"]

    def wait(self, count: int = 100) -> None:
        """Wait until each workload has made `count` more connections."""
        goals = {workload: len(workload.results()) + count for workload in self.workloads}
        wait_for("handshakes", lambda: all(len(item.results()) >= goal for item, goal in goals.items()), TIMEOUT)

    def __str__(self) -> str:
        total = sum(len(workload.results()) for workload in self.workloads)
        return f"{total} handshakes, {len(self.failures())} failures, {time.monotonic() - self._start:.0f} s"


class Domain:
    """A trust domain with its own database. Use `trust_domain` to create one.

    Attributes:
        plugins: additional plugins in the configuration of the servers.
    """

    def __init__(self, postgres: Postgres, name: str, directory: Path, stack: ExitStack) -> None:
        self.name, self.directory = name, directory
        self.plugins = ""
        self.nodes = Authority(directory / "nodes")
        self._postgres, self._stack = postgres, stack
        self._database = f"spire_{secrets.token_hex(4)}"
        postgres.query(f"CREATE DATABASE {self._database} OWNER {postgres.user}")
        login = f"{postgres.user}:{postgres.password}@{postgres.address}:{postgres.port}"
        self.database_url = f"postgresql://{login}/{self._database}?sslmode=disable"

    def server(self, name: str = "server", **settings: str) -> SpireServer:
        """Start a server. All servers of the domain share the datastore."""
        return self._start(SpireServer(self, name, settings))

    def agent(self, server: SpireServer, name: str, *, join_token: bool = False) -> SpireAgent:
        """Start an agent."""
        before = set(server.serials())
        agent = self._start(SpireAgent(self, server, name, join_token))
        (agent.spiffe_id,) = set(server.serials()) - before
        return agent

    def register(self, server: SpireServer, agent: SpireAgent, name: str, *options: str) -> None:
        """Give the processes of this user an SVID from the agent."""
        identity = ["-parentID", agent.spiffe_id, "-spiffeID", f"spiffe://{self.name}/{name}"]
        server.run("entry", "create", *identity, "-selector", f"unix:uid:{os.getuid()}", *options)

    def traffic(self, server: SpireServer, first: SpireAgent, second: SpireAgent, ttl: int = 0) -> Traffic:
        """Start a workload at each agent. `ttl` is the lifetime of their SVIDs in seconds, or 0 for the default."""
        ports = free_port(), free_port()
        workloads = [Workload(first, *ports), Workload(second, *reversed(ports))]
        for agent, workload in zip((first, second), workloads, strict=True):
            self.register(server, agent, agent.name, "-x509SVIDTTL", str(ttl))
            self._stack.callback(workload.kill)
            workload.launch()
        for workload in workloads:
            workload.wait_ready(TIMEOUT)
        return Traffic(workloads)

    def back_up_datastore(self) -> None:
        """Copy the database. No server may be running."""
        self._postgres.query(f"CREATE DATABASE {self._database}_backup TEMPLATE {self._database}")

    def restore_datastore(self) -> None:
        """Drop the database and create it from the copy."""
        self._postgres.query(
            f"DROP DATABASE {self._database} WITH (FORCE);"
            f"CREATE DATABASE {self._database} TEMPLATE {self._database}_backup OWNER {self._postgres.user}"
        )

    def _start(self, process: AnyServer) -> AnyServer:
        self._stack.callback(process.kill)
        process.start(TIMEOUT)
        return process


@contextmanager
def trust_domain(postgres: Postgres, name: str = "example.org") -> Iterator[Domain]:
    """Create a trust domain, and stop all its processes afterwards. LAB_KEEP keeps its directory."""
    # The path of a socket has at most 107 bytes, so the directory of a test can be too long.
    directory = Path(tempfile.mkdtemp(prefix="custodes-spire-"))
    with ExitStack() as stack:
        if not os.environ.get("LAB_KEEP"):
            stack.callback(shutil.rmtree, directory)
        yield Domain(postgres, name, directory, stack)


def _listens(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0
