# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A real Fluent Bit that ships files to two simulated HTTP backends and to the local file, and a real logrotate."""

from __future__ import annotations

import json
import os
import re
import subprocess
from collections import Counter
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.logs.config import fluent_bit
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.config.formats import PARSERS_FILE
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host import rotation

from .debian import debian_program
from .fluent_bit import FluentBit, fluent_bit_binary
from .processes import free_port, wait_for
from .receiver import Receiver


def run_logrotate(config: Path) -> None:
    """Rotate every file in the configuration now."""
    library = debian_program("libpopt0", "libpopt.so.0", f"usr/lib/{os.uname().machine}-linux-gnu")
    program = debian_program("logrotate", "logrotate", "usr/sbin")
    command = [str(program), "--force", f"--state={config}.state", str(config)]
    environment = {**os.environ, "LD_LIBRARY_PATH": str(library.parent)}
    result = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stderr


class Shipper:
    """Fluent Bit with the configuration of a host. `start` runs the script for rotated files as the systemd unit does.

    Args:
        changed: options that differ from the defaults.
    """

    def __init__(
        self, directory: Path, inputs: list[dict[str, Any]], config_format: str = "yaml", **changed: Any
    ) -> None:
        self.receiver, self.port = Receiver(), free_port()
        http = {"type": "http", "host": "127.0.0.1", "port": int(self.receiver.http.rpartition(":")[2]), "tls": False}
        options = {
            "inputs": inputs,
            "outputs": {alias: {**http, "uri": f"/{alias}"} for alias in ("primary", "secondary")},
            "local_file": {"path": str(directory / "local")},
            "queue_max_bytes": 50_000_000,
            "storage_path": str(directory / "storage"),
            "metrics_port": self.port,
            **changed,
        }
        self.options, self.notes = rotation.exclude_rotated(options, "/")
        self.storage = Path(self.options["storage_path"])
        self.storage.mkdir(parents=True, exist_ok=True)
        self.local_file = Path(self.options["local_file"]["path"], "all.log")
        self.written: list[str] = []
        self._script = rotation.render_script(self.options) or ""
        binary = fluent_bit_binary()
        assert binary
        config = fluent_bit.render(self.options, config_format)
        self.fluent_bit = FluentBit(binary, directory / "fluent-bit", config, self.port)
        if config_format == "classic":
            self.fluent_bit.config_file = directory / "fluent-bit.conf"
            self.fluent_bit.command = [str(binary), "-c", str(self.fluent_bit.config_file)]
            (directory / PARSERS_FILE).write_text(fluent_bit.render_parsers(self.options))

    def __enter__(self) -> Shipper:
        self.receiver.start()
        self.start()
        return self

    def __exit__(self, *_error: object) -> None:
        self.fluent_bit.kill()
        self.receiver.stop()

    def start(self) -> None:
        subprocess.run(["sh", "-c", self._script], check=True)
        self.fluent_bit.launch()
        subprocess.run(["sh", "-c", self._script, "sh", str(self.fluent_bit.pid)], check=True)
        self.fluent_bit.wait_ready()

    def write(self, file: Path, count: int = 3, prefix: str = "") -> list[str]:
        """Append lines with unique names to a file, and return the names."""
        names = [f"line={len(self.written) + number:07}" for number in range(count)]
        self.written += names
        file.parent.mkdir(parents=True, exist_ok=True)
        with file.open("a") as stream:
            stream.writelines(f"{prefix}{name}\n" for name in names)
        return names

    def lines(self, output: str = "local") -> Counter[str]:
        """Return how often each line has arrived at an output."""
        if output == "local":
            text = self.local_file.read_text(errors="replace") if self.local_file.exists() else ""
        else:
            text = json.dumps([arrival.body for arrival in self.receiver.arrived(output) if arrival.status == 200])
        return Counter(re.findall(r"line=\d{7}", text))

    def wait(self, names: Iterable[str], output: str = "local") -> None:
        """Wait until the lines have arrived at an output. Raises LabError."""
        expected = set(names)
        wait_for(f"{len(expected)} lines in the {output} output", lambda: expected <= set(self.lines(output)), 40)

    def wait_for_scan(self, directory: Path) -> None:
        """Wait until Fluent Bit has searched for new files, and has shipped the small ones."""
        for _ in range(2):
            self.wait(self.write(directory / f"scan{len(self.written)}x.log", 1))

    def duplicates(self) -> list[str]:
        return sorted(name for name, count in self.lines().items() if count > 1)
