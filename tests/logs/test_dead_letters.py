# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lines that a backend does not accept are kept, counted and replayed. `custodes dead-letters` runs as a program."""

from __future__ import annotations

import json
import signal
import subprocess
import sys
from collections import Counter
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import msgpack
import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.agent import zipapp
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.dead_letters import chunks
from lab.agent_file import write_agent
from lab.local_pipeline import LocalPipeline
from lab.log_backends import Backend, HttpBackend, SearchBackend, count_numbers, create_backend
from lab.log_backlog import DROPPED, number_lines
from lab.processes import wait_for

pytestmark = pytest.mark.usefixtures("fluent_bit_path")
TOKEN = 'the "token" of $the test'


class Host:
    """A Fluent Bit with a dead-letter queue, and the agent."""

    def __init__(self, directory: Path, backend: Backend, **options: Any) -> None:
        settings = {"dead_letter_max_bytes": 100_000_000, "outage_seconds": 5, **backend.options, **options}
        self.pipeline = LocalPipeline(directory, **settings)
        self.queue, self.metrics = directory / "storage/.rejected", directory / "dead_letters.prom"
        self._agent, self._config = directory / "custodes", directory / "dead-letters.json"
        write_agent(self._agent, zipapp.build(sys.executable))
        config = {
            "storage_path": str(directory / "storage"), "max_bytes": settings["dead_letter_max_bytes"],
            "binary": self.pipeline.params["binary"], "fluent_bit_config": str(self.pipeline.config),
            "metrics_file": str(self.metrics),
        }  # fmt: skip
        self._config.write_text(json.dumps(config))
        self.command = [str(self._agent), "dead-letters", "--config", str(self._config)]

    def agent(self, *arguments: str, code: int = 0) -> str:
        result = subprocess.run([*self.command, *arguments], capture_output=True, text=True, check=False)
        assert result.returncode == code, result.stdout + result.stderr
        return result.stdout + result.stderr

    def wait_dropped(self, lines: int) -> None:
        wait_for(f"{lines} dropped lines", lambda: self.pipeline.fluent_bit.count(DROPPED, "primary") >= lines, 120)

    def metric(self, name: str) -> float:
        self.agent("--run")
        return float(self.metrics.read_text().partition(f"\nlog_dead_letters_{name} ")[2].split()[0])


@pytest.fixture
def stack() -> Iterator[ExitStack]:
    with ExitStack() as new_stack:
        yield new_stack


def start(stack: ExitStack, directory: Path, backend: Backend, **options: Any) -> Host:
    stack.callback(backend.kill)
    backend.start()
    host = Host(directory, backend, **options)
    stack.enter_context(host.pipeline)
    return host


@pytest.mark.parametrize(("kind", "config_format"), [("http", "yaml"), ("opentelemetry", "classic"), ("loki", "yaml")])
def test_lines_refused_with_401_are_replayed_once_to_that_output(
    stack: ExitStack, tmp_path: Path, kind: str, config_format: str
) -> None:
    backend, lines = HttpBackend(kind), 30_000
    backend.token = "another token"
    primary = {**backend.options["primary"], "token_env": "TOKEN"}
    host = start(stack, tmp_path, backend, primary=primary, secrets={"TOKEN": TOKEN}, format=config_format)
    host.pipeline.append(*number_lines(0, lines))
    host.wait_dropped(lines)
    assert host.metric('bytes{name="primary"}') > lines * 100
    assert "primary: none" not in host.agent("--list")

    output = host.agent("--replay", "primary", code=1)
    assert f"accepted 0 lines; {lines} were kept" in output
    assert "401" in output
    assert TOKEN not in output

    backend.token = TOKEN
    assert f"Replayed {lines} lines to primary." in host.agent("--replay", "primary")
    assert "Replayed 0 lines" in host.agent("--replay", "primary")
    assert backend.numbers() == Counter(range(lines))
    assert count_numbers([(tmp_path / "local/all.log").read_text()]) == Counter(range(lines))
    assert host.metric('bytes{name="primary"}') == 0


def test_lines_refused_with_413_are_replayed_in_smaller_requests(stack: ExitStack, tmp_path: Path) -> None:
    backend = HttpBackend()
    backend.max_bytes = 20_000
    host = start(stack, tmp_path, backend)
    host.pipeline.append(*number_lines(0, 2000), "line=2000 " + "x" * 30_000, *number_lines(2001, 4000))
    wait_for("a response to each line", lambda: len(backend.numbers()) + count_dropped(host) == 4000)
    assert "; 1 were kept" in host.agent("--replay", "primary", "--batch-bytes", "10000", code=1)
    assert backend.numbers() == Counter(set(range(4000)) - {2000})


def test_a_hangup_stops_the_replay_and_keeps_the_lines(stack: ExitStack, tmp_path: Path) -> None:
    backend = HttpBackend()
    backend.status = 400
    host = start(stack, tmp_path, backend)
    host.pipeline.append(*number_lines(0, 10))
    host.wait_dropped(10)
    backend.status = 503
    with subprocess.Popen([*host.command, "--replay", "primary"]) as replay:
        wait_for("a retry", lambda: any("503" in file.read_text() for file in host.queue.glob("replay-*/log")))
        child = Path(f"/proc/{replay.pid}/task/{replay.pid}/children").read_text().split()[0]
        replay.send_signal(signal.SIGHUP)
    assert (replay.returncode, Path(f"/proc/{child}").exists()) == (2, False)
    backend.status = 204
    host.agent("--replay", "primary")
    assert backend.numbers() == Counter(range(10))


def count_dropped(host: Host) -> float:
    return host.pipeline.fluent_bit.count(DROPPED, "primary")


@pytest.mark.parametrize("kind", ["opensearch", "es"])
def test_lines_with_a_mapping_conflict_are_replayed_without_duplicates(
    stack: ExitStack, tmp_path: Path, kind: str
) -> None:
    backend = SearchBackend(tmp_path / "search", kind)
    host = start(stack, tmp_path, backend)
    backend.search.request("PUT", "/logs", {"mappings": {"properties": {"log": {"type": "long"}}}})
    host.pipeline.append("1", "line=0 ", "2", "line=1 ")
    host.wait_dropped(4)
    assert backend.search.count() == 2
    assert "failed to parse field [log]" in host.agent("--replay", "primary", code=1)

    backend.search.request("PUT", "/logs/_mapping", {"properties": {"log": {"type": "long", "ignore_malformed": True}}})
    host.agent("--replay", "primary")
    assert sorted(backend.read()) == ["1", "2", "line=0 ", "line=1 "]


@pytest.mark.parametrize("kind", ["opensearch", "loki"])
def test_lines_of_an_outage_beyond_the_bound_are_replayed(stack: ExitStack, tmp_path: Path, kind: str) -> None:
    backend = create_backend(kind, tmp_path / "backend")
    stack.callback(backend.kill)
    host = Host(tmp_path, backend)
    stack.enter_context(host.pipeline)
    host.pipeline.append(*number_lines(0, 20_000))
    host.wait_dropped(20_000)
    backend.start()
    host.agent("--replay", "primary")
    assert backend.numbers() == Counter(range(20_000))


def test_the_timer_enforces_the_limit_that_fluent_bit_ignores(stack: ExitStack, tmp_path: Path) -> None:
    backend, limit = HttpBackend(), 3_000_000
    backend.status = 400
    host = start(stack, tmp_path, backend, dead_letter_max_bytes=limit, outage_seconds=600)
    for first in range(0, 50_000, 10_000):
        host.pipeline.append(*number_lines(first, first + 10_000))
        host.wait_dropped(first + 10_000)
        # This command only seals the files.
        host.agent("--list")
    assert sum(file.stat().st_size for file in host.queue.iterdir()) > 2 * limit

    assert 0 < host.metric('bytes{name="primary"}') <= limit
    assert host.metric("last_discard_timestamp_seconds") > 0
    backend.status = 204
    host.agent("--replay", "primary")
    assert max(backend.numbers()) == 49_999


def test_a_backlog_that_is_refused_after_a_restart_is_kept(stack: ExitStack, tmp_path: Path) -> None:
    """By default, Fluent Bit cannot write a dead letter while 128 chunks are in memory."""
    backend, lines = HttpBackend(), 1000
    backend.status = 401
    stack.callback(backend.kill)
    backend.start()
    host = Host(tmp_path, backend, outage_seconds=600)
    backlog = tmp_path / "storage/tail.0"
    backlog.mkdir()
    for number, line in enumerate(number_lines(0, lines)):
        (backlog / f"1-{number}.1.flb").write_bytes(chunks.pack("files", msgpack.packb([1, {"log": line}])))
    stack.enter_context(host.pipeline)
    host.wait_dropped(lines)
    backend.status = 204
    host.agent("--replay", "primary")
    assert backend.numbers() == Counter(range(lines))
