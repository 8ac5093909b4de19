# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A real Fluent Bit, a real OpenSearch and a simulated Loki. Killing any of them loses no line."""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.config import fluent_bit
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.config.formats import PARSERS_FILE
from lab.fluent_bit import fluent_bit_binary
from lab.log_pipeline import RATE, Pipeline
from lab.playbook import Finished, Playbook
from lab.processes import wait_for
from lab.receiver import Receiver

pytestmark = pytest.mark.usefixtures("fluent_bit_path")
OUTAGE = float(os.environ.get("LOG_PIPELINE_OUTAGE", "30"))
"""Seconds for which both backends are down."""


@pytest.fixture
def pipeline(tmp_path: Path) -> Iterator[Pipeline]:
    with Pipeline(tmp_path) as new_pipeline:
        yield new_pipeline


def show(capsys: pytest.CaptureFixture[str], text: str) -> None:
    with capsys.disabled():
        sys.stdout.write(f"\n{text}\n")


@pytest.mark.parametrize("config_format", ["yaml", "classic"])
@pytest.mark.parametrize("kind", ["loki", "http", "es", "opensearch", "opentelemetry"])
def test_fluent_bit_accepts_every_output_in_both_formats(tmp_path: Path, config_format: str, kind: str) -> None:
    options = {
        "inputs": [{"type": "containers"}, {"type": "journal"}, {"type": "files", "path": "/var/log/x.log"}],
        "outputs": {
            "primary": {"type": "loki", "host": "a.example.com", "port": 3100, "labels": {"cluster": "a"}},
            "secondary": {"type": kind, "host": "b.example.com", "port": 443, "user": "u", "token_env": "TOKEN"},
        },
        "local_file": {"path": "/var/lib/fluent-bit/local"},
        "queue_max_bytes": 1_000_000,
    }
    file = tmp_path / ("fluent-bit.yaml" if config_format == "yaml" else "fluent-bit.conf")
    file.write_text(fluent_bit.render(options, config_format))
    (tmp_path / PARSERS_FILE).write_text(fluent_bit.render_parsers(options))
    result = subprocess.run(
        [str(fluent_bit_binary()), "--dry-run", "-c", str(file)],
        cwd=tmp_path,
        env={"TOKEN": "x"},
        capture_output=True,
        text=True,
        check=False,
    )
    assert result.returncode == 0, result.stdout + result.stderr
    assert "configuration test is successful" in result.stdout + result.stderr


@pytest.mark.parametrize("state", ["down", "hung"])
def test_primary_outage_loses_no_line(pipeline: Pipeline, state: str, capsys: pytest.CaptureFixture[str]) -> None:
    writer = pipeline.write()
    server = pipeline.primary.server
    fail, repair = (server.kill, server.start) if state == "down" else (server.pause, server.resume)
    fail()
    start_time, last = time.monotonic(), writer.count
    wait_for("new lines in the secondary", lambda: max(pipeline.secondary.numbers()) > last)
    delay = time.monotonic() - start_time
    wait_for(
        "the lines of a longer outage in the secondary", lambda: max(pipeline.secondary.numbers()) > last + 15 * RATE
    )
    repair()
    count = writer.stop()
    catch_up = pipeline.wait_complete(pipeline.primary, count)
    pipeline.wait_complete(pipeline.secondary, count)
    show(
        capsys,
        f"primary {state}: secondary has new lines after {delay:.1f} s, primary is complete {catch_up:.1f} s after its "
        f"return, duplicates {pipeline.duplicates()}",
    )


def test_long_outage_with_many_files_loses_no_line(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    """By default, Fluent Bit keeps 128 chunks in memory. With one tag per file, many files fill them in seconds."""
    files = [tmp_path / "many" / f"{number}.log" for number in range(60)]
    files[0].parent.mkdir()
    with Pipeline(tmp_path, inputs=[{"type": "files", "path": str(tmp_path / "many" / "*.log")}]) as pipeline:
        pipeline.primary.kill()
        start_time, count = time.monotonic(), 0
        while time.monotonic() < start_time + 20:
            for file in files:
                with file.open("a") as log:
                    log.write(f"line={count} of the test\n")
                count += 1
            time.sleep(0.5)
        lag = pipeline.wait_complete(pipeline.secondary, count)
        pipeline.primary.start()
        catch_up = pipeline.wait_complete(pipeline.primary, count)
        show(
            capsys,
            f"60 files, primary down for 20 s: secondary is complete {lag:.1f} s after the last of {count} lines, "
            f"primary {catch_up:.1f} s after its return",
        )


def test_an_outage_of_both_backends_loses_no_line(pipeline: Pipeline, capsys: pytest.CaptureFixture[str]) -> None:
    writer = pipeline.write()
    for backend in pipeline.backends:
        backend.kill()
    time.sleep(OUTAGE)
    for backend in pipeline.backends:
        backend.start()
    count = writer.stop()
    catch_up = [round(pipeline.wait_complete(backend, count), 1) for backend in pipeline.backends]
    wait_for("all lines in the local file", lambda: set(pipeline.local_lines()) == set(range(count)), 10)
    duplicates = pipeline.duplicates()
    show(
        capsys,
        f"both down for {OUTAGE:g} s: {count} lines, complete {catch_up} s after the return, duplicates {duplicates}",
    )
    # Delivery is at least once: only the requests in progress when the backends were killed may be repeated.
    assert max(duplicates) <= 5 * RATE


def test_killing_fluent_bit_loses_no_line(pipeline: Pipeline, capsys: pytest.CaptureFixture[str]) -> None:
    writer = pipeline.write()
    pipeline.primary.kill()
    count_at_outage = writer.count
    # Each kill interrupts a chunk at a different position.
    for seconds in (3.1, 2.4, 2.8):
        time.sleep(seconds)
        pipeline.fluent_bit.kill()
        time.sleep(1)
        pipeline.fluent_bit.start()
    count_at_recovery = writer.count
    pipeline.primary.start()
    time.sleep(2)
    count = writer.stop()
    catch_up = [round(pipeline.wait_complete(backend, count), 1) for backend in pipeline.backends]
    wait_for("all lines in the local file", lambda: set(pipeline.local_lines()) == set(range(count)), 10)
    duplicates = pipeline.duplicates()
    show(
        capsys,
        f"Fluent Bit killed three times: {count} lines, complete {catch_up} s after its return, duplicates "
        f"{duplicates}",
    )
    # Delivery is at least once: after a restart, Fluent Bit sends the chunks that wait for the primary to every output.
    assert max(duplicates) <= 3 * (count_at_recovery - count_at_outage + 5 * RATE)


def test_a_full_queue_drops_the_oldest_lines(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    limit = 2_000_000
    with Pipeline(tmp_path, queue_max_bytes=limit) as pipeline:
        pipeline.prometheus.start()
        writer = pipeline.write(padding=2000)
        pipeline.secondary.kill()
        wait_for(
            "dropped lines",
            lambda: pipeline.fluent_bit.count("fluentbit_output_dropped_records_total", "secondary") > 0,
            90,
        )
        # Wait until twice the queue limit has been written.
        peak_bytes = 0
        for _second in range(20):
            time.sleep(1)
            peak_bytes = max(peak_bytes, pipeline.stored())
        wait_for("an alert", lambda: "secondary" in pipeline.firing("LogPipeline.*Dropped"), 60)
        pipeline.secondary.start()
        last = writer.count
        wait_for("the newest lines", lambda: max(pipeline.secondary.numbers(), default=0) >= last, 60)
        count = writer.stop()
        pipeline.wait_complete(pipeline.primary, count)
        wait_for("an empty queue", lambda: not any(tmp_path.glob("storage/tail.*/*.flb")))
        delivered = pipeline.secondary.numbers()
        lost = sorted(set(range(count)) - set(delivered))
        show(
            capsys,
            f"limit of {limit}: at most {peak_bytes} bytes on disk, {len(lost)} of {count} lines lost",
        )
        assert peak_bytes <= 1.5 * limit
        assert lost
        # Only the oldest waiting lines are lost.
        assert max(lost) < last - 100


def test_alerts_fire_if_the_secondary_rejects_the_token(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    with Receiver() as receiver:
        receiver.answer("ingest", 401)
        port = int(receiver.http.rpartition(":")[2])
        secondary = {"type": "http", "host": "127.0.0.1", "port": port, "tls": False, "uri": "/ingest"}
        with Pipeline(tmp_path, {**secondary, "token_env": "TOKEN"}) as pipeline:
            pipeline.prometheus.start()
            writer = pipeline.write()
            start_time = time.monotonic()
            wait_for("an alert", lambda: "secondary" in pipeline.firing("LogPipelineDown"), 120)
            alert_seconds = time.monotonic() - start_time
            last = writer.count
            wait_for("new lines in the primary", lambda: max(pipeline.primary.numbers()) > last)
            assert pipeline.firing("LogPipelineDown") == {"secondary"}
            # If the output type is `http`, Fluent Bit drops the lines after an HTTP 401 response.
            wait_for("an alert on dropped lines", lambda: pipeline.firing("LogPipeline.*Dropped") == {"secondary"}, 60)
            count = writer.stop()
            pipeline.wait_complete(pipeline.primary, count)
            wait_for("all lines in the local file", lambda: set(pipeline.local_lines()) == set(range(count)), 10)
            arrivals = receiver.arrived("ingest")
            assert arrivals
            assert all(arrival.authorization_sha256 for arrival in arrivals)
        show(capsys, f"401 from the secondary: LogPipelineDown after {alert_seconds:.0f} s")


def describe_backends(pipeline: Pipeline) -> list[dict[str, str]]:
    return [
        {"name": "primary", "type": "opensearch", "url": pipeline.primary.search.url},
        {"name": "secondary", "type": "loki", "url": pipeline.secondary.url},
    ]


def verify_delivery(pipeline: Pipeline, **variables: Any) -> Finished:
    defaults = {
        "log_pipeline_backends": describe_backends(pipeline),
        "log_pipeline_marker_file": str(pipeline.log),
        "ansible_python_interpreter": sys.executable,
        "ansible_become": False,
    }
    inventory = pipeline.directory / "hosts.json"
    hosts = {"one": {"ansible_connection": "local"}, "two": {"ansible_connection": "local"}}
    inventory.write_text(json.dumps({"all": {"hosts": hosts}}))
    playbook = Playbook(defaults, pipeline.directory / "runs", inventory, "playbooks/prove_log_pipeline.yml")
    return playbook.run(**variables)


def test_a_line_of_every_host_reaches_both_backends(pipeline: Pipeline, capsys: pytest.CaptureFixture[str]) -> None:
    result = verify_delivery(pipeline)
    assert result.rc == 0, result.output
    delays = re.findall(r"primary after ([\d.]+) s, secondary after ([\d.]+) s", result.output)
    assert len(delays) == 2, result.output
    show(capsys, f"a line of each host is in both backends after {delays} s")

    pipeline.secondary.kill()
    result = verify_delivery(pipeline, log_pipeline_wait=5)
    assert result.rc != 0
    assert "The proof has failed on 2 of 2 hosts." in result.flat_output, result.output
    assert re.search(
        r"secondary did not return the line \S+ within 5 seconds\. secondary \(http://127", result.flat_output
    )
    assert "is not responding: [Errno 111] Connection refused." in result.flat_output

    result = verify_delivery(pipeline, log_pipeline_backends=describe_backends(pipeline)[:1])
    assert result.rc != 0
    assert "a list of at least two backends" in result.flat_output
