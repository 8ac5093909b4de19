# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Measure the seconds from a fault to the receiver for every alert, with real Prometheus and Alertmanager.

    python -m benchmarks.alerts [--all]

An exporter replays the simulated metrics of lab/situations.yml, all at the same time. Without --all, the benchmark
omits the alerts with a budget of more than two minutes. With --all, it takes 70 minutes.
"""

from __future__ import annotations

import json
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import ExitStack
from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.config import (
    Secrets,
    build_alertmanager_config,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alerts.budget import OBJECTIVE
from benchmarks._measure import BenchmarkError, Row, main, note
from lab.alertmanager import Alertmanager
from lab.exporter import Exporter
from lab.prometheus import Prometheus
from lab.receiver import Receiver
from lab.situations import HISTORY, RULE_FILES, SITUATIONS, STEP, Series, Situation, Target


class Replay:
    """The metrics of all situations, as they are at the current time."""

    def __init__(self, situations: Sequence[Situation]) -> None:
        self.fault_time = time.time() + HISTORY
        self.series: dict[Target, list[Series]] = defaultdict(list)
        for series in (series for situation in situations for series in situation.simulate()):
            self.series[series.target].append(series)

    def _read(self, target: Target) -> dict[str, float | None]:
        step, delay = divmod(time.time() - self.fault_time, STEP)
        return {
            series.name: list(series.values(self.fault_time, HISTORY // STEP, int(step) + 1, delay))[-1]
            for series in self.series[target]
        }

    def scrape(self, path: str) -> str:
        """Return the metrics of the target /CLUSTER/JOB/INSTANCE. An invalid text fails the scrape."""
        values = self._read(Target(*path.split("/")[1:]))
        if not values.pop("up{}"):
            return "this target is down\n"
        return "".join(f"{name} {value}\n" for name, value in values.items() if value is not None)

    def discover(self, address: str) -> str:
        """Return the current targets in the format of file_sd_configs."""
        targets = [target for target in self.series if self._read(target)["up{}"] is not None]
        labels = [{**target._asdict(), "__metrics_path__": "/" + "/".join(target)} for target in targets]
        return json.dumps([{"targets": [address], "labels": item} for item in labels])


def start_servers(stack: ExitStack, targets: Path) -> Receiver:
    """Start Prometheus and Alertmanager with the defaults of the roles. Return the receiver of all alerts."""
    receiver = stack.enter_context(Receiver())
    url = f"{receiver.http}/alerts"
    routes = {"receivers": {"a": {"type": "webhook", "url": url}}, "default": ["a"], "critical": ["a"], "watchdog": []}
    alertmanager = Alertmanager(targets.parent, url, build_alertmanager_config(routes, Secrets({}, "")))
    prometheus = Prometheus(targets.parent)
    prometheus.configure({"all": {"file_sd_configs": [{"files": [str(targets)]}]}}, RULE_FILES, [alertmanager.address])
    for server in (alertmanager, prometheus):
        stack.callback(server.kill)
        server.start()
    return receiver


def measure() -> Iterator[Row]:
    """Yield a row when the alert of a situation arrives."""
    waiting = {case.alert: case for case in SITUATIONS if case.budget <= OBJECTIVE or "--all" in sys.argv}
    seconds = max(case.budget for case in waiting.values()) + 60
    replay = Replay(list(waiting.values()))
    note("The metrics of the targets in the alerts benchmark are simulated.")
    with ExitStack() as stack:
        targets = Path(stack.enter_context(tempfile.TemporaryDirectory()), "targets.json")
        address = stack.enter_context(Exporter(replay.scrape)).address
        targets.write_text(replay.discover(address))
        receiver = start_servers(stack, targets)
        while waiting and time.time() < replay.fault_time + seconds:
            if (discovered := replay.discover(address)) != targets.read_text():
                targets.write_text(discovered)
            for request in receiver.arrived("alerts"):
                for labels in (alert["labels"] for alert in request.body["alerts"] if alert["status"] == "firing"):
                    name, cluster = labels["alertname"], labels.get("cluster")
                    if cluster == f"{name}-near-miss" or (cluster == name and request.time < replay.fault_time):
                        raise BenchmarkError(f"{name} fired without its fault: {labels}")
                    if cluster == name and name in waiting:
                        yield Row(name, request.time - replay.fault_time, "s", waiting.pop(name).budget)
            time.sleep(1)
    if waiting:
        raise BenchmarkError(f"These alerts did not arrive: {', '.join(waiting)}")


if __name__ == "__main__":
    sys.exit(main(measure))
