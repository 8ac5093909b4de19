# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A SIMULATED year, which passes outside of the product. It begins `DAYS` days ago, and ends now.

The controller, the backup agents and the store share the shifted clock. Programs in Go cannot be shifted, so Vault and
Prometheus stay in the present, and so does the scanner. Prometheus scrapes the agents through a proxy that moves their
timestamps into the present. On the last day, all clocks agree, so the recovery runs without any of this.
"""

import http.client
import os
import re
import shutil
import signal
import subprocess
import sys
import threading
from contextlib import closing, contextmanager
from datetime import UTC, datetime, timedelta
from email.utils import parsedate_to_datetime
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import urlsplit

from lab.hosts import HOST_PYTHON
from lab.processes import wait_for

DAYS = 400
MOUNT = "/usr/local/lib/clock"
INSTALL = f"ln -sf {MOUNT}/sitecustomize.py /etc/python{HOST_PYTHON}/sitecustomize.py"
"""The command that shifts the Python of a host on which `Clock.directory` is mounted at MOUNT."""

_LOCK = Path(__file__).parents[1] / "lab/servers/time-machine/requirements.lock"
_AGENT_TIMESTAMP = re.compile(rb"(?m)^(vault_\w+_timestamp_seconds(?:\{.*\})?) ([1-9]\S*)$")


class Clock:
    """`day` counts from 0 to DAYS."""

    def __init__(self, directory):
        self.directory = shutil.copytree(Path(__file__).with_name("shifted"), directory)
        self._stores = []
        for python in {HOST_PYTHON, f"{sys.version_info.major}.{sys.version_info.minor}"}:
            pip = [sys.executable, "-m", "pip", "install", "--quiet", "--only-binary=:all:", "--no-compile"]
            target = [f"--python-version={python}", f"--target={directory}/python{python}", "--prefix="]
            subprocess.run([*pip, *target, "--requirement", _LOCK], env=os.environ | {"PIP_USER": "0"}, check=True)
        self.go_to(0)

    @property
    def offset(self):
        return timedelta(days=self.day - DAYS)

    def now(self):
        return datetime.now(UTC) + self.offset

    def go_to(self, day):
        self.day = day
        unfinished = self.directory / "offset.new"
        unfinished.write_text(str(self.offset.total_seconds()))
        unfinished.replace(self.directory / "offset")
        for store in self._stores:
            os.kill(store.pid, signal.SIGUSR1)
            wait_for(f"the store is on day {day}", lambda store=store: self._is_shown_by(store))

    def start_store(self, store):
        """Start the lab's moto with this clock."""
        store.command.insert(store.command.index("-I") + 1, str(self.directory / "follow.py"))
        store.start()
        self._stores.append(store)

    @contextmanager
    def in_the_present(self):
        """Give Ansible the real time, for a playbook that deals with Prometheus or the scanner."""
        (self.directory / "present").touch()
        try:
            yield
        finally:
            (self.directory / "present").unlink()

    @contextmanager
    def serve_proxy(self, address, find_host):
        """Yield the URL of the proxy for node_exporter. `find_host` returns the address of a living host, or None."""
        clock = self

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self):
                target = urlsplit(self.path)
                if not (host := find_host(target.hostname)):
                    self.send_error(502)
                    return
                with closing(http.client.HTTPConnection(host, target.port, timeout=10)) as exporter:
                    exporter.request("GET", target.path)
                    metrics = clock._move_to_present(exporter.getresponse().read())
                self.send_response(200)
                self.end_headers()
                self.wfile.write(metrics)

            def log_message(self, *_arguments):
                """Keep the scrapes out of the test's output."""

        with ThreadingHTTPServer((address, 0), Handler) as server:
            # The scrape of a host that reboots fails, as it would without the proxy.
            server.handle_error = lambda *_arguments: None
            threading.Thread(target=server.serve_forever, daemon=True).start()
            try:
                yield f"http://{address}:{server.server_port}"
            finally:
                server.shutdown()

    def _move_to_present(self, metrics):
        behind = -self.offset.total_seconds()
        return _AGENT_TIMESTAMP.sub(lambda sample: b"%s %f" % (sample[1], float(sample[2]) + behind), metrics)

    def _is_shown_by(self, store):
        date = store.s3().list_buckets()["ResponseMetadata"]["HTTPHeaders"]["date"]
        return abs(parsedate_to_datetime(date) - self.now()) < timedelta(hours=1)
