# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Limits that a pipeline reaches only during or after a long outage."""

from __future__ import annotations

import socket
import time
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.config import queues
from lab.local_pipeline import LocalPipeline
from lab.log_backends import TYPES, BucketBackend, HttpBackend, LokiBackend, count_numbers
from lab.log_backlog import DELIVERED, DROPPED, number_lines, run_backlog
from lab.processes import wait_for

pytestmark = pytest.mark.usefixtures("fluent_bit_path")


@pytest.mark.parametrize("kind", TYPES)
def test_a_backlog_arrives_completely_and_once(tmp_path: Path, kind: str) -> None:
    result = run_backlog(kind, tmp_path, 100_000)
    assert (result.lost, result.duplicates) == (0, 0)


@pytest.mark.parametrize("kind", ["loki", "http", "opensearch", "opentelemetry", "s3"])
def test_a_backend_that_hangs_does_not_stop_the_other_outputs(
    tmp_path: Path, kind: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """By default, Fluent Bit stops at 128 chunks in memory. A short flush interval creates more in seconds."""
    monkeypatch.setattr(queues, "flush_seconds", lambda _options: 0.05)
    with socket.create_server(("127.0.0.1", 0), backlog=1024) as hung:
        port = hung.getsockname()[1]
        bucket = {"bucket": "logs", "region": "us-east-1", "endpoint": f"http://127.0.0.1:{port}", "upload_seconds": 1}
        options: dict[str, Any] = (
            {"s3": bucket, "secrets": {"AWS_ACCESS_KEY_ID": "the-key-id", "AWS_SECRET_ACCESS_KEY": "the-key"}}
            if kind == "s3"
            else {"primary": {"type": kind, "host": "127.0.0.1", "port": port, "tls": False}}
        )
        with LocalPipeline(tmp_path, **options) as pipeline:
            for count, line in enumerate(number_lines(0, 200), 1):
                pipeline.append(line)
                pipeline.wait_records(count)


def test_uploads_to_s3_survive_an_outage_and_a_kill(tmp_path: Path) -> None:
    bucket = BucketBackend(tmp_path / "bucket")
    with ExitStack() as stack:
        stack.callback(bucket.kill)
        pipeline = stack.enter_context(LocalPipeline(tmp_path, **bucket.options))
        lines = iter(number_lines(0, 10_000))

        def has_failed_often() -> bool:
            pipeline.append(next(lines))
            return pipeline.fluent_bit.log_file.read_text().count("PutObject request failed") > 6

        # By default, the output gives up after five retries.
        wait_for("seven failed uploads", has_failed_often, 120)
        assert pipeline.fluent_bit.count("fluentbit_output_errors_total", "s3") > 0
        pipeline.fluent_bit.kill()
        bucket.start()
        pipeline.fluent_bit.start()
        last = next(lines)
        pipeline.append(last)
        wait_for("all lines in the bucket", lambda: set(bucket.numbers()) == set(range(max(count_numbers([last])) + 1)))


@pytest.mark.parametrize("hour_label", [True, False])
def test_loki_accepts_lines_that_are_hours_behind_its_newest_line(tmp_path: Path, hour_label: bool) -> None:
    """The timestamps simulate an outage whose newest chunk is retried first. Loki hides older lines for a while."""
    log = tmp_path / f"pod_namespace_container-{'0' * 64}.log"
    loki = LokiBackend(tmp_path / "loki")
    options = {
        "inputs": [{"type": "containers", "path": str(log)}],
        "primary": {**loki.options["primary"], "hour_label": hour_label},
    }
    with ExitStack() as stack:
        stack.callback(loki.kill)
        loki.start()
        pipeline = stack.enter_context(LocalPipeline(tmp_path, **options))
        count = pipeline.fluent_bit.count
        for minutes in ([0], range(1, 150)):
            with log.open("a") as file:
                for minute in minutes:
                    stamp = time.strftime("%Y-%m-%dT%H:%M:%S.0Z", time.gmtime(time.time() - 60 * minute))
                    file.write(f"{stamp} stdout F line={minute} \n")
            wait_for("the newest line", lambda: count(DELIVERED, "primary") > 0)
        wait_for("a response to each line", lambda: count(DELIVERED, "primary") + count(DROPPED, "primary") == 150)
        if hour_label:
            assert count(DROPPED, "primary") == 0
            assert set(loki.numbers()) == set(range(150))
        else:
            assert "too far behind" in pipeline.fluent_bit.log_file.read_text()


@pytest.mark.parametrize("kind", ["http", "opentelemetry"])
def test_a_backend_receives_the_host_and_the_file_of_a_line(tmp_path: Path, kind: str) -> None:
    backend = HttpBackend(kind)
    with ExitStack() as stack:
        stack.callback(backend.kill)
        backend.start()
        pipeline = stack.enter_context(LocalPipeline(tmp_path, secrets={"HOSTNAME": "the-host"}, **backend.options))
        pipeline.append("line=0 ")
        wait_for("the line", lambda: bool(backend.numbers()))
    (request,) = backend.read()
    assert "the-host" in request
    assert str(pipeline.log) in request
