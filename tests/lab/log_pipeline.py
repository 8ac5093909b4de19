# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A real Fluent Bit with the rendered configuration, its backends, and a writer of numbered lines."""

from __future__ import annotations

import threading
import time
from collections import Counter
from pathlib import Path
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.logs.config import fluent_bit

from .fluent_bit import FluentBit, fluent_bit_binary
from .log_backends import Backend, LokiBackend, SearchBackend, count_numbers
from .playbook import ROOT
from .processes import free_port, wait_for
from .prometheus import Prometheus

RATE = 50
"""Lines per second."""
RULES = ROOT / "roles/monitoring_rules/files/monitoring-health.rules.yml"


class Writer:
    """Writes numbered lines to a file until it is stopped.

    Args:
        padding: additional length of each line, in bytes.
    """

    def __init__(self, file: Path, padding: int = 0) -> None:
        self.count = 0
        self._file, self._padding = file, "x" * padding
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._write, daemon=True)
        self._thread.start()

    def _write(self) -> None:
        with self._file.open("a", buffering=1) as log:
            while not self._stop.wait(1 / RATE):
                log.write(f"line={self.count} of the test {self._padding}\n")
                self.count += 1

    def stop(self) -> int:
        self._stop.set()
        self._thread.join()
        return self.count


class Pipeline:
    """Two backends, a Fluent Bit that ships one file to them, and a Prometheus that scrapes it.

    The primary is a real OpenSearch. The secondary is the simulated Loki, or the one in LOKI_BIN.

    Args:
        secondary: another output instead of Loki.
        changed: options that differ from the defaults.
    """

    def __init__(self, directory: Path, secondary: dict[str, Any] | None = None, **changed: Any) -> None:
        self.directory = directory
        self.log = directory / "app.log"
        self.primary = SearchBackend(directory / "opensearch", "opensearch")
        self.secondary = LokiBackend(directory / "loki", page=1000)
        self.backends: list[Backend] = [self.primary] if secondary else [self.primary, self.secondary]
        self.port = free_port()
        self.options: dict[str, Any] = {
            "inputs": [{"type": "files", "path": str(self.log)}],
            "outputs": {
                "primary": self.primary.options["primary"],
                "secondary": secondary or self.secondary.options["primary"],
            },
            "local_file": {"path": str(directory / "local")},
            "queue_max_bytes": 50_000_000,
            "storage_path": str(directory / "storage"),
            "metrics_port": self.port,
            **changed,
        }
        (directory / "storage").mkdir(parents=True)
        self.log.touch()
        binary = fluent_bit_binary()
        assert binary
        config = fluent_bit.render(self.options, "yaml")
        self.fluent_bit = FluentBit(binary, directory / "fluent-bit", config, self.port, {"TOKEN": "t0ken-of-the-test"})
        self.prometheus = Prometheus(directory / "prometheus")
        self.prometheus.configure({"fluent-bit": self._scrape()}, [RULES])

    def _scrape(self) -> dict[str, Any]:
        return {
            "metrics_path": "/api/v2/metrics/prometheus",
            "static_configs": [{"targets": [f"127.0.0.1:{self.port}"]}],
        }

    def __enter__(self) -> Pipeline:
        for server in (*self.backends, self.fluent_bit):
            server.start()
        return self

    def __exit__(self, *_error: object) -> None:
        for server in (self.fluent_bit, self.primary, self.secondary, self.prometheus):
            server.kill()

    def write(self, padding: int = 0) -> Writer:
        """Start to log, and return once lines arrive."""
        writer = Writer(self.log, padding)
        wait_for("lines in every backend", lambda: all(backend.numbers() for backend in self.backends))
        return writer

    def wait_complete(self, backend: Backend, count: int) -> float:
        """Wait until the backend has all lines, and return the wait time in seconds. Raises LabError."""
        start_time = time.monotonic()
        wait_for(f"{count} lines in {backend.server.name}", lambda: len(backend.numbers()) >= count, 120)
        seconds = time.monotonic() - start_time
        assert set(backend.numbers()) == set(range(count))
        return seconds

    def duplicates(self) -> list[int]:
        """Return the number of duplicate lines in each backend."""
        return [sum(times - 1 for times in backend.numbers().values()) for backend in self.backends]

    def local_lines(self) -> Counter[int]:
        """Return the numbers of the lines in the local file and its rotated files."""
        return count_numbers(file.read_text() for file in (self.directory / "local").iterdir() if file.is_file())

    def firing(self, name: str) -> set[str]:
        """Return the outputs for which alerts with this prefix fire."""
        rows = self.prometheus.query(f'ALERTS{{alertstate="firing", alertname=~"{name}.*"}}')
        return {row["metric"].get("name", "") for row in rows}

    def stored(self) -> int:
        """Return the size of the chunks on disk, in bytes."""
        return sum(file.stat().st_size for file in (self.directory / "storage").rglob("*.flb"))
