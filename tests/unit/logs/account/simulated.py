# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A directory as the host of a pipeline, and a simulated backend in memory."""

from __future__ import annotations

import json
import time
from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.module_utils.logs.account.host import HostAccount
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.account.keys import make_key
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.account.period import SECOND, Period
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.account.search import read_lines
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.dead_letters import chunks
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host.installed import Installed
from unit.closed_port import CLOSED

MINUTE = 60 * SECOND
HOUR = 60 * MINUTE
DAY = 24 * HOUR
END = int(time.time()) * SECOND
START = END - HOUR
PERIOD = Period(START, END)


def make_lines(count, start=START, step=SECOND):
    """Return the time and the record of numbered lines."""
    return [(start + number * step, {"log": f"line {number}", "hostname": "web"}) for number in range(count)]


def format_copy(lines) -> bytes:
    """Return lines as Fluent Bit's file output writes them."""
    rows = [f"files: [{stamp // SECOND}.{stamp % SECOND:09}, {json.dumps(record)}]\n" for stamp, record in lines]
    return "".join(rows).encode()


class MemoryBackend:
    """A simulated `Stored`, with a simulated `Send`."""

    def __init__(self, lines=()):
        self.lines, self.notes = list(lines), []

    def read_keys(self, _span):
        return (make_key(*line) for line in self.lines)

    def find_oldest(self, span):
        return min((stamp for stamp, _record in self._select(span)), default=None)

    def send(self, batches):
        for batch in batches:
            self.lines.extend(chunks.decode(batch))
        return set(), ""

    def _select(self, span):
        start, end = span
        return [line for line in self.lines if start <= line[0] < end]


class Host:
    """The files of a pipeline. Its Fluent Bit does not answer."""

    def __init__(self, directory: Path):
        self.directory = directory
        self.copy = directory / "local" / "all.log"
        self.queue = directory / "storage" / "tail.0"
        self.copy.parent.mkdir(mode=0o700)
        self.queue.parent.mkdir(mode=0o700)
        self.queue.mkdir()
        (directory / "custodes.env").touch()
        rotation = {"alias": "local", "rotate_max_files": "10", "rotate_max_size": "100000000"}
        outputs = {
            "local": {"name": "file", "path": str(self.copy.parent), "file": self.copy.name, **rotation},
            "primary": {"name": "loki", "host": "loki", "port": "3100", "labels": "job=fluent-bit, host=${HOSTNAME}"},
            "secondary": {"name": "opensearch", "host": "search", "port": "9200"},
        }
        address, port = CLOSED.split(":")
        service = {"storage.path": str(self.queue.parent), "http_listen": address, "http_port": port}
        self.installed = Installed(str(directory / "custodes.yaml"), [], outputs, service=service)

    def write(self, lines) -> None:
        with self.copy.open("ab") as file:
            file.write(format_copy(lines))

    def enqueue(self, lines, created_at=START // SECOND) -> Path:
        records = b"".join(chunks.encode(*line) for line in lines)
        path = self.queue / f"1-{created_at}.{len(list(self.queue.iterdir()))}.flb"
        path.write_bytes(chunks.pack("files", records))
        return path

    def account(self, backend, period=PERIOD, *, retention=0, refills=False, **options):
        """Return the results of the count and of the comparison, as one dictionary."""
        account = HostAccount(self.installed, period, "run")
        local = account.count()
        local["damaged"] += account.note_queue(END // SECOND)
        keys = self.directory / "keys"
        with keys.open("wb") as file:
            search = read_lines(backend, period, retention, file)
        search |= {"keys": str(keys), "may_wait": True, "is_index": False, "hidden_before": 0, **options}
        accounts = account.compare({"primary": search}, refills=refills)
        account.discard()
        return {**local, **accounts["primary"]}
