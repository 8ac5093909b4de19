# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A real Fluent Bit whose lines a test reads from the local file. Both backends are down, so its queue keeps them."""

from __future__ import annotations

import json
import socket
from pathlib import Path
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.commands import run_program
from ansible_collections.custodes.security_dr.plugins.module_utils.logs import pipeline
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import Consent

from .fluent_bit import FluentBit, fluent_bit_binary
from .processes import free_port, wait_for


class LocalPipeline:
    """Fluent Bit with the files that `configure_host` writes. `changed` holds its arguments."""

    def __init__(self, directory: Path, **changed: Any) -> None:
        binary = fluent_bit_binary()
        assert binary
        self.directory, self.log, port = directory, directory / "app.log", free_port()
        backend = {"type": "loki", "port": free_port(), "tls": False, "hour_label": False}
        self.params: dict[str, Any] = {
            "inputs": [{"type": "files", "path": str(self.log)}],
            "primary": {**backend, "host": "127.0.0.1"}, "secondary": {**backend, "host": "127.0.0.2"},
            "local_file": {"path": str(directory / "local"), "max_bytes": 10_000_000},
            "queue_max_bytes": 50_000_000, "outage_seconds": 60, "bytes_per_second": 1000,
            "storage_path": str(directory / "storage"), "metrics_listen": None, "metrics_port": port, "secrets": {},
            "format": "yaml", "config_directory": str(directory), "binary": str(binary), "unit": None,
            "manifest": None, "state": "present", **changed,
        }  # fmt: skip
        (directory / "storage").mkdir(parents=True, exist_ok=True)
        self.log.touch()
        assert pipeline.configure(self.params, run_program, Consent(ask=lambda _question: "yes"), check_mode=False)[
            "validated"
        ]
        self.config = directory / ("custodes.yaml" if self.params["format"] == "yaml" else "custodes.conf")
        self.fluent_bit = FluentBit(binary, directory / "fluent-bit", "", port, self.params["secrets"])
        self.fluent_bit.command[-1] = str(self.config)

    def __enter__(self) -> LocalPipeline:
        self.fluent_bit.start()
        return self

    def __exit__(self, *_error: object) -> None:
        self.fluent_bit.kill()

    def append(self, *lines: str) -> None:
        """Append lines to the file that the default input reads."""
        with self.log.open("a") as log:
            log.writelines(f"{line}\n" for line in lines)

    def records(self) -> list[dict[str, Any]]:
        """Return the records in the local file. Raises ValueError for a line that is not a log record."""
        file = self.directory / "local/all.log"
        lines = file.read_text(errors="replace").split("\n")[:-1] if file.exists() else []
        return [json.loads(line.partition(": ")[2])[1] for line in lines]

    def wait_records(self, count: int) -> list[dict[str, Any]]:
        """Wait for at least this number of records, and return all. Raises LabError."""
        wait_for(f"{count} records in the local file", lambda: len(self.records()) >= count, 30)
        return self.records()

    def wait_logged(self, text: str) -> None:
        """Wait until Fluent Bit has logged this text. Raises LabError."""
        wait_for(f"the message {text}", lambda: text in self.fluent_bit.log_file.read_text(errors="replace"), 30)

    def queued(self) -> bytes:
        """Return the content of the queue on disk."""
        return b"".join(file.read_bytes() for file in (self.directory / "storage").rglob("*.flb"))


def send(port: int, data: bytes) -> None:
    """Send bytes over a new connection to 127.0.0.1."""
    with socket.create_connection(("127.0.0.1", port), timeout=30) as connection:
        connection.sendall(data)
