# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A real Fluent Bit on a small tmpfs that fills up, with a real node_exporter and a real Prometheus."""

from __future__ import annotations

import os
import re
import socket
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.config import fluent_bit
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host import disk
from lab.debian import debian_program
from lab.log_files import Shipper
from lab.log_pipeline import RULES
from lab.processes import Server, free_port, wait_for
from lab.prometheus import Prometheus

pytestmark = pytest.mark.usefixtures("fluent_bit_path")


@pytest.fixture
def small(tmp_path: Path) -> Iterator[Path]:
    """A file system of 40 MiB."""
    directory = tmp_path / "small"
    directory.mkdir()
    if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=40m", "tmpfs", directory], check=False).returncode:
        pytest.skip("This account cannot mount a tmpfs.")
    yield directory
    subprocess.run(["umount", "--lazy", directory], check=True)


def fill(directory: Path) -> Path:
    with (directory / "filler").open("ab", buffering=0) as stream, suppress(OSError):
        while True:
            stream.write(bytes(65536))
    return directory / "filler"


@contextmanager
def monitor(shipper: Shipper, mountpoint: Path) -> Iterator[Prometheus]:
    """Run the role's rules with shorter windows. tests/integration/rules tests the real durations."""
    directory, port = mountpoint.with_name("monitoring"), free_port()
    directory.mkdir()
    text = RULES.read_text().replace("[1m]", "[12s]").replace("interval: 10s", "interval: 1s")
    (directory / "rules.yml").write_text(re.sub(r"\bfor: \w+", "for: 1s", text))
    command = [
        str(debian_program("prometheus-node-exporter", "prometheus-node-exporter")),
        f"--web.listen-address=127.0.0.1:{port}", "--collector.disable-defaults", "--collector.filesystem",
        "--collector.filesystem.mount-points-exclude=^$",
    ]  # fmt: skip

    def is_listening() -> bool:
        with socket.socket() as client:
            return client.connect_ex(("127.0.0.1", port)) == 0

    exporter, prometheus = Server("node", command, directory, ready=is_listening), Prometheus(directory)
    only_small = [{"source_labels": ["mountpoint"], "regex": re.escape(str(mountpoint)), "action": "keep"}]
    node = {"static_configs": [{"targets": [f"127.0.0.1:{port}"]}], "metric_relabel_configs": only_small}
    agent = {"static_configs": [{"targets": [f"127.0.0.1:{shipper.port}"]}]}
    jobs = {"node": node, "fluent-bit": {**agent, "metrics_path": "/api/v2/metrics/prometheus"}}
    prometheus.configure(jobs, [directory / "rules.yml"], scrape_interval="1s")
    try:
        exporter.start()
        prometheus.start()
        yield prometheus
    finally:
        exporter.kill()
        prometheus.kill()


def wait_for_alerts(prometheus: Prometheus, *names: str) -> None:
    """Wait until exactly these alerts of the log pipeline fire."""

    def firing() -> set[str]:
        return {name.removeprefix("LogPipeline") for name in prometheus.firing() if name.startswith("LogPipeline")}

    wait_for(f"the alerts {names}", lambda: firing() == set(names), 90)


def test_a_full_queue_disk_fires_alerts_and_the_lines_can_be_read_again(tmp_path: Path, small: Path) -> None:
    log = tmp_path / "app.log"
    inputs = [{"type": "files", "path": str(log)}]
    with Shipper(tmp_path, inputs, storage_path=str(small)) as shipper, monitor(shipper, small) as prometheus:
        shipper.wait(shipper.write(log))
        heartbeats = 'count_over_time(fluentbit_input_records_total{name="heartbeat"}[1m]) > 14'
        wait_for("a quiet period", lambda: bool(prometheus.query(heartbeats)))
        assert not prometheus.query('ALERTS{alertname=~"LogPipeline(Input|Disk|Queue).*"}')
        filler = fill(small)
        lost = shipper.write(log, 1000)
        wait_for_alerts(prometheus, "InputStalled", "DiskLow", "DiskFull")
        assert shipper.fluent_bit.count("fluentbit_output_dropped_records_total", "primary") == 0
        # The account searches the journal for this message.
        assert "no available chunk" in shipper.fluent_bit.log_file.read_text()

        filler.unlink()
        shipper.wait(shipper.write(log), "primary")
        wait_for_alerts(prometheus)
        assert set(lost).isdisjoint(shipper.lines() + shipper.lines("primary") + shipper.lines("secondary"))

        # The procedure in the runbook.
        shipper.fluent_bit.stop()
        for database in small.glob("tail-*.db*"):
            database.unlink()
        shipper.start()
        for output in ("primary", "secondary", "local"):
            shipper.wait(shipper.written, output)


def test_a_full_disk_of_the_local_file_fires_an_alert(tmp_path: Path, small: Path) -> None:
    log = tmp_path / "app.log"
    inputs = [{"type": "files", "path": str(log)}]
    with Shipper(tmp_path, inputs, local_file={"path": str(small)}) as shipper, monitor(shipper, small) as prometheus:
        filler = fill(small)
        lost = shipper.write(log, 1000)
        wait_for("the counter", lambda: shipper.fluent_bit.count("fluentbit_output_proc_records_total", "local") > 999)
        wait_for_alerts(prometheus, "DiskLow", "DiskFull")
        shipper.wait(lost, "primary")
        filler.unlink()
        shipper.wait(shipper.write(log))
        assert set(lost).isdisjoint(shipper.lines())


def test_an_outage_fires_the_queue_alert_and_passes_the_disk_check(tmp_path: Path, small: Path) -> None:
    log = tmp_path / "app.log"
    down = {"type": "http", "host": "127.0.0.1", "port": 1, "tls": False}
    outputs = {"primary": down, "secondary": down}
    options = {"storage_path": str(small), "queue_max_bytes": 12_000_000, "outputs": outputs}
    shipper = Shipper(tmp_path, [{"type": "files", "path": str(log)}], "yaml", **options)
    sections = fluent_bit.build_sections(shipper.options)
    sections["service"].pop("storage.rejected.limit", None)
    with shipper, monitor(shipper, small) as prometheus:
        shipper.write(log, 950, prefix="x" * 10_000)
        wait_for("the alert", lambda: "LogPipelineQueueFilling" in prometheus.firing())
        # Both backends wait for the same chunks, which exist once.
        status = os.statvfs(small)
        assert 9_000_000 < (status.f_blocks - status.f_bfree) * status.f_frsize < 18_000_000
        assert not [problem for problem in disk.problems(sections, "/") if str(small) in problem]
        fill(small)
        assert [problem for problem in disk.problems(sections, "/") if str(small) in problem]
