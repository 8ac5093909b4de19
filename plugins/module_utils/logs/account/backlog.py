# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the lines that still wait on this host, in Fluent Bit's chunk files and in its metrics."""

from __future__ import annotations

import glob
import os
import re
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any, NamedTuple, Optional

from ...base.disk.files import read_regular
from ...base.untrusted import MAX_BYTES
from ...net import http_api, transport
from ..config.queues import parse_size
from ..dead_letters import chunks
from ..dead_letters import queue as dead_letters
from ..host.installed import Installed
from .keys import make_key
from .period import SECOND, Period

_CHUNK_NAME = re.compile(r"\d+-(\d+)\.\d+\.flb")
"""The process ID, and the time of the creation."""
_MAX_CHUNK_BYTES = 256 * 2**20
_IN_TRANSIT_SECONDS = 10
"""A younger chunk is on its way in a healthy pipeline too."""
_LOKI_MAX_AGE_SECONDS = 7 * 86400
"""Loki rejects older lines by default, and the first start ships the whole journal."""
_SAMPLE = re.compile(r'(?m)^fluentbit_output_(\w+)\{name="(\w+)"\} (\S+)')


class Chunk(NamedTuple):
    """A file of the queue. `created_at` is a Unix time."""

    path: str
    created_at: int
    size: int


@dataclass
class Backlog:
    """The queue of a pipeline. All outputs share its files, which do not say for which outputs they wait.

    Attributes:
        damaged: the chunk files that the methods could not read.
    """

    installed: Installed
    damaged: set[str] = field(default_factory=set)

    def describe(self, now: float) -> dict[str, Any]:
        """Return the number of lines that have been ``waiting`` at a Unix time, and the state of the ``outputs``."""
        files = self._list_chunks()
        old = [chunk for chunk in files if chunk.created_at < now - _IN_TRANSIT_SECONDS]
        young_bytes = sum(chunk.size for chunk in files) - sum(chunk.size for chunk in old)
        metrics = self._read_metrics()
        outputs = {
            alias: self._describe_output(alias, metrics.get(alias), young_bytes) for alias in dead_letters.BACKENDS
        }
        return {"waiting": sum(map(self._count_lines, old)), "outputs": outputs, "is_running": bool(metrics)}

    def read_keys(self, period: Period, now: float) -> Iterator[tuple[int, int, bool]]:
        """Yield the key of each line of a period, and whether it is still in transit at a Unix time."""
        for chunk in self._list_chunks():
            try:
                for time, record in chunks.decode(self._read_records(chunk)):
                    if period.start <= time < period.end:
                        yield (*make_key(time, record), chunk.created_at >= now - _IN_TRANSIT_SECONDS)
            except (ValueError, RecursionError):
                self.damaged.add(chunk.path)

    def _list_chunks(self) -> list[Chunk]:
        files = []
        for path in glob.glob(f"{glob.escape(self.installed.storage_path)}/*/*.flb"):
            if match := _CHUNK_NAME.fullmatch(os.path.basename(path)):
                # Fluent Bit deletes a chunk when it is delivered.
                with suppress(FileNotFoundError):
                    files.append(Chunk(path, int(match[1]), os.lstat(path).st_size))
        return files

    def _read_records(self, chunk: Chunk) -> bytes:
        """Raises ValueError."""
        try:
            content = read_regular(chunk.path, _MAX_CHUNK_BYTES)
        except FileNotFoundError:
            return b""
        except OSError as error:
            raise ValueError(str(error)) from error
        return chunks.unpack(content) if chunks.has_logs(content) else b""

    def _count_lines(self, chunk: Chunk) -> int:
        try:
            return sum(count for _records, count in chunks.split(self._read_records(chunk), _MAX_CHUNK_BYTES))
        except ValueError:
            self.damaged.add(chunk.path)
            return 0

    def _was_too_old(self, path: str) -> bool:
        """Return whether the age of its first line explains a dead letter."""
        try:
            status = os.lstat(path)
            first = next(chunks.decode(self._read_records(Chunk(path, 0, status.st_size))), None)
        except (OSError, ValueError, RecursionError):
            return False
        return first is not None and status.st_mtime - first[0] / SECOND > _LOKI_MAX_AGE_SECONDS

    def _describe_output(self, alias: str, metrics: Optional[Mapping[str, float]], young_bytes: int) -> dict[str, Any]:
        letters = glob.glob(f"{glob.escape(self.installed.storage_path)}/{dead_letters.DIRECTORY}/*{alias}*")
        state = {"has_dead_letters": bool(letters), "may_wait": True, "accepted": None, "retries": None}
        state["has_recent_dead_letters"] = not all(map(self._was_too_old, letters))
        if metrics is None:
            return state
        limit = parse_size(self.installed.outputs[alias].get("storage.total_limit_size")) or 0
        queued_bytes = limit * (1 - metrics.get("chunk_available_capacity_percent", 0) / 100)
        retries = metrics.get("retries_total", 0) + metrics.get("errors_total", 0)
        accepted = metrics.get("proc_records_total", 0)
        return {**state, "may_wait": queued_bytes > young_bytes + 1, "accepted": int(accepted), "retries": int(retries)}

    def _read_metrics(self) -> dict[str, dict[str, float]]:
        """Return the metrics by output, or nothing if Fluent Bit does not answer."""
        metrics: dict[str, dict[str, float]] = {}
        with suppress(transport.HttpError, ValueError):
            text = http_api.request("GET", self.installed.metrics_url, 5, MAX_BYTES).body.decode(errors="replace")
            for name, alias, value in _SAMPLE.findall(text):
                metrics.setdefault(alias, {})[name] = float(value)
        return metrics
