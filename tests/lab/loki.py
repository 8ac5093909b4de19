# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The log store of the lab: a simulation of Loki, or the user's own Loki if ``LOKI_BIN`` names it."""

from __future__ import annotations

import json
import os
import sys
from pathlib import Path
from typing import Any

import requests

from .pki import Authority
from .processes import LabError, Server, free_port

STATES = ("up", "hung", "down")
SIMULATION = Path(__file__).with_name("simulated_loki.py")


def real_loki() -> Path | None:
    """Return the program that ``LOKI_BIN`` names, or None if the lab runs the simulation."""
    value = os.environ.get("LOKI_BIN")
    return Path(value).expanduser().absolute() if value else None


def loki_description() -> str:
    """Return what the lab runs as Loki, for output."""
    program = real_loki()
    return f"Loki ({program})" if program else "simulated Loki"


class Loki(Server):
    """One simulated or real Loki, by default on loopback.

    Args:
        directory: directory for its data, configuration and log.
        address: the listen address.
        authority: the CA that issues Loki's certificate. If it is not set, Loki serves plain HTTP.
        is_as_reported: see the option --as-reported of the simulation.
    """

    def __init__(
        self,
        directory: Path,
        address: str = "127.0.0.1",
        authority: Authority | None = None,
        *,
        is_as_reported: bool = False,
    ) -> None:
        self.port = free_port()
        self.address = address
        self.url = f"{'https' if authority else 'http'}://{address}:{self.port}"
        self._verify = str(authority.ca_file) if authority else False
        tls = [str(file) for file in authority.issue("loki", [address, "localhost"])] if authority else []
        if program := real_loki():
            config = loki_config(directory / "data", address, self.port, free_port())
            if tls:
                config["server"]["http_tls_config"] = {"cert_file": tls[0], "key_file": tls[1]}
            directory.mkdir(mode=0o700, parents=True, exist_ok=True)
            # JSON is YAML.
            (directory / "loki.json").write_text(json.dumps(config, indent=2))
            command = [str(program), f"-config.file={directory / 'loki.json'}"]
        else:
            # With -I, the modules next to the script cannot hide those of the standard library.
            command = [sys.executable, "-I", str(SIMULATION), "--address", address, "--port", str(self.port)]
            command += ["--data", str(directory / "data"), *(["--cert", tls[0], "--key", tls[1]] if tls else [])]
            command += ["--as-reported"] if is_as_reported else []
        super().__init__("loki", command, directory, ready=self.ready)

    def ready(self) -> bool:
        """Return whether ``/ready`` answers 200."""
        with requests.Session() as session:
            session.trust_env = False
            try:
                return session.get(f"{self.url}/ready", timeout=2, verify=self._verify).status_code == 200
            except requests.RequestException:
                return False

    def become(self, state: str) -> None:
        """Start Loki, make it hang (accept connections but never respond), or kill it. Raises LabError."""
        if state not in STATES:
            raise LabError(f"Unknown state {state}. Valid states: {', '.join(STATES)}")
        if state == "up":
            self.resume()
            self.start()
        elif state == "hung":
            self.pause()
        else:
            self.kill()


def loki_config(data: Path, address: str, port: int, grpc_port: int) -> dict[str, Any]:
    """Return a real Loki's configuration, without TLS. Source: Loki's documentation, "Configuration parameters"."""
    schema = {
        "from": "2024-01-01",
        "store": "tsdb",
        "object_store": "filesystem",
        "schema": "v13",
        "index": {"prefix": "index_", "period": "24h"},
    }
    return {
        "auth_enabled": False,
        "server": {
            "http_listen_address": address,
            "http_listen_port": port,
            "grpc_listen_address": "127.0.0.1",
            "grpc_listen_port": grpc_port,
            "log_level": "warn",
        },
        "common": {
            "instance_addr": "127.0.0.1",
            "path_prefix": str(data),
            "replication_factor": 1,
            "ring": {"instance_addr": "127.0.0.1", "kvstore": {"store": "inmemory"}},
            "storage": {
                "filesystem": {"chunks_directory": str(data / "chunks"), "rules_directory": str(data / "rules")}
            },
        },
        "schema_config": {"configs": [schema]},
        # By default, Loki waits for other ingesters, and is not ready for the first 15 s.
        "ingester": {"lifecycler": {"min_ready_duration": "0s", "final_sleep": "0s"}},
        # By default, Loki looks up its own address every 10 s, and is not ready before that.
        "frontend": {"scheduler_dns_lookup_period": "100ms"},
        "frontend_worker": {"dns_lookup_duration": "100ms"},
        "analytics": {"reporting_enabled": False},
    }
