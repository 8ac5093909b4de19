# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Measure the time from the first notification to a hanging receiver until the second receiver gets the alert about it.

    python -m benchmarks.receivers

All cases run simultaneously, each with its own Prometheus and Alertmanager. The receivers are simulated.
"""

from __future__ import annotations

import json
import socket
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from contextlib import ExitStack, suppress
from functools import partial
from pathlib import Path
from typing import Any

import requests
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.config import (
    GROUP_WAIT,
    Secrets,
    build_alertmanager_config,
)
from benchmarks._measure import BenchmarkError, Row, main
from lab.alertmanager import Alertmanager
from lab.documented import ROOT
from lab.processes import free_port, wait_for
from lab.prometheus import Prometheus
from lab.receiver import Receiver

ALERT = "AlertmanagerDeliveryFailing"
RULES = ROOT / "roles" / "monitoring_rules" / "files" / "monitoring-health.rules.yml"
CASES = {
    "silent": "a webhook never responds",
    "connect": "the connection to a webhook never completes",
    "trickle": "a webhook sends one byte per second",
    "heartbeat": "a heartbeat URL never responds",
    "mail": "a mail server never responds",
    "cluster": "a webhook never responds to a cluster of two",
}


def trickle(server: socket.socket) -> None:
    """Send an endless header to each client in turn, until the server is closed."""
    with suppress(OSError):
        while True:
            with server.accept()[0] as client, suppress(OSError):
                client.sendall(b"HTTP/1.1 200 OK\r\nX: ")
                while client.send(b"a"):
                    time.sleep(1)


def listen(stack: ExitStack, case: str) -> str:
    """Return the address of a receiver that hangs."""
    server = stack.enter_context(socket.create_server(("127.0.0.1", 0), backlog=0 if case == "connect" else 100))
    if case == "connect":
        # Linux drops connection requests while the backlog is full.
        stack.enter_context(socket.create_connection(server.getsockname()))
    if case == "trickle":
        threading.Thread(target=trickle, args=(server,), daemon=True).start()
    return f"127.0.0.1:{server.getsockname()[1]}"


def build_config(case: str, hanging: str, hook: str) -> dict[str, Any]:
    """Return the role's configuration for one receiver that hangs and one that works."""
    first = (
        {"type": "email", "to": "a@example.com"} if case == "mail" else {"type": "webhook", "url": f"http://{hanging}"}
    )
    options = {
        "receivers": {"first": first, "second": {"type": "webhook", "url": hook}},
        "critical": ["second"] if case == "heartbeat" else ["first", "second"],
        "watchdog": ["first"] if case == "heartbeat" else [],
        "default": [],
        "smtp": {"smarthost": hanging, "from": "b@example.com"},
    }
    return build_alertmanager_config(options, Secrets({}, ""))


def start(stack: ExitStack, rules: Path, case: str, hook: str) -> tuple[Prometheus, list[Alertmanager]]:
    """Start the servers of one case."""
    directory, config = Path(tempfile.mkdtemp(dir=rules.parent)), build_config(case, listen(stack, case), hook)
    peers = [f"127.0.0.1:{free_port()}" for _peer in range(2)]
    alertmanagers = [
        Alertmanager(directory / str(number), hook, config, cluster=cluster)
        for number, cluster in enumerate([peers, peers[::-1]] if case == "cluster" else [[]])
    ]
    prometheus, addresses = Prometheus(directory), [server.address for server in alertmanagers]
    prometheus.configure({"alertmanager": addresses}, [rules], addresses)
    for server in (*alertmanagers, prometheus):
        stack.callback(server.kill)
        server.start()
    return prometheus, alertmanagers


def is_ready(prometheus: Prometheus, alertmanagers: list[Alertmanager]) -> bool:
    """Return whether Prometheus has the counters from before the fault. A cluster has settled by then."""
    return len(prometheus.query("sum_over_time(up[1m]) >= 3")) == len(alertmanagers)


def measure() -> Iterator[Row]:
    rule = next(r for g in yaml.safe_load(RULES.read_text())["groups"] for r in g["rules"] if r.get("alert") == ALERT)
    with tempfile.TemporaryDirectory(prefix="custodes-") as directory, Receiver() as hooks, ExitStack() as stack:
        rules = Path(directory, "rules.json")
        rules.write_text(json.dumps({"groups": [{"name": "delivery", "rules": [rule]}]}))
        sites = {case: start(stack, rules, case, f"{hooks.http}/{case}") for case in CASES}
        for site in sites.values():
            wait_for("three scrapes", partial(is_ready, *site), 120)
        fired = time.time()
        for _prometheus, alertmanagers in sites.values():
            for server in alertmanagers:
                alerts = [{"labels": {"alertname": name, "severity": "critical"}} for name in ("Watchdog", "Fire")]
                requests.post(f"{server.url}/api/v2/alerts", json=alerts, timeout=30).raise_for_status()
        for case in sites:
            what = f"{CASES[case]}, until {ALERT} is at the second receiver"
            missing, arrived = hooks.wait(case, [{"alertname": ALERT}], seconds=240)
            if missing:
                raise BenchmarkError(f"{what}: the alert did not arrive.")
            group_wait = 0 if case == "heartbeat" else int(GROUP_WAIT["critical"].removesuffix("s"))
            yield Row(what, arrived - fired - group_wait, "s", 120)


if __name__ == "__main__":
    sys.exit(main(measure))
