# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Measure the cost of a canary run against the same steps with the CLI, and the time from a fault to the receiver.

    python -m benchmarks.canary [cost] [alert]

For the alert, a loop in this process replaces the systemd timer. The fault begins immediately after a run.
"""

from __future__ import annotations

import os
import re
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.agent import zipapp
from benchmarks._measure import BenchmarkError, Row, Run, cpu_ratio, main, note, ratio, run, vault_version
from lab import Lab
from lab.agent_file import write_agent
from lab.alertmanager import Alertmanager
from lab.canary import enable_audit, follow_guide, write_config
from lab.debian import debian_program
from lab.documented import ROOT
from lab.processes import Server, free_port, wait_for
from lab.prometheus import Prometheus
from lab.vault import VaultCluster, VaultNode

RUNS = 30
RULES = ROOT / "roles" / "vault_canary" / "files" / "vault-canary.rules.yml"
SCRIPT = """set -e
VAULT_TOKEN=$(printf %s "$SECRET_ID" | "$CLI" write -field=token auth/approle/login role_id="$ROLE_ID" secret_id=-)
export VAULT_TOKEN
"$CLI" kv get custodes-canary/read
"$CLI" kv put custodes-canary/write/host custodes-canary=1
"$CLI" write pki/issue/custodes-canary common_name=custodes-canary.invalid ttl=60s
"""


def read_counters(cluster: VaultCluster, audit_log: Path) -> dict[tuple[str, str], float]:
    """Return the server's counters by name and unit, without causing an audit entry."""
    node = cluster.nodes[0]
    ticks = Path(f"/proc/{node.pid}/stat").read_text().rpartition(")")[2].split()[11:13]
    return {
        ("requests", "requests"): len(re.findall(rb'"type":"request"', audit_log.read_bytes())),
        ("audit log", "KiB"): audit_log.stat().st_size / 1024,
        ("Raft entries", "entries"): node.request("GET", "sys/leader").json()["raft_committed_index"],
        ("CPU time of the server", "ms"): sum(map(int, ticks)) * 1000 / os.sysconf("SC_CLK_TCK"),
    }


def measure_cost(cluster: VaultCluster, audit_log: Path, canary: list[str], vault: dict[str, Any]) -> Iterator[Row]:
    """Run both sides alternately. The size of a snapshot shows the growth of the stored data."""
    env = {"VAULT_ADDR": vault["url"], "VAULT_CACERT": vault["ca_cert"], "CLI": str(cluster.server.path)}
    env |= {"ROLE_ID": vault["role_id"], "SECRET_ID": vault["secret_id"]}
    sides = {"canary": canary, "CLI": ["sh", "-c", SCRIPT]}
    runs: dict[str, list[Run]] = {side: [] for side in sides}
    totals = {side: dict.fromkeys(read_counters(cluster, audit_log), 0.0) for side in sides}
    size = len(cluster.client().sys.take_raft_snapshot().content)
    for _run in range(RUNS):
        for side, command in sides.items():
            before = read_counters(cluster, audit_log)
            runs[side].append(run(command, env))
            for key, value in read_counters(cluster, audit_log).items():
                totals[side][key] += value - before[key]
    growth = len(cluster.client().sys.take_raft_snapshot().content) - size
    row = ratio("canary run vs the same steps with the CLI", zip(runs["canary"], runs["CLI"], strict=True), 1.0)
    yield from (row, cpu_ratio(row))
    for name, unit in totals["canary"]:
        yield from (Row(f"{name} per run, {side}", totals[side][name, unit] / RUNS, unit) for side in sides)
    yield Row(f"growth of a snapshot after {RUNS} runs of each side", max(growth, 0), "bytes", 1024)


@contextmanager
def blocked_audit_device(node: VaultNode, audit_log: Path) -> Iterator[None]:
    """Replace the audit log with a full FIFO that has no active reader."""
    audit_log.unlink()
    os.mkfifo(audit_log)
    pipe = os.open(audit_log, os.O_RDWR | os.O_NONBLOCK)
    with suppress(BlockingIOError):
        while True:
            os.write(pipe, bytes(4096))
    if node.pid:
        os.kill(node.pid, signal.SIGHUP)
    try:
        yield
    finally:
        node.kill()
        os.close(pipe)


def measure_alert(lab: Lab, cluster: VaultCluster, audit_log: Path, canary: list[str]) -> Iterator[Row]:
    """Block the audit device, with real node_exporter, Prometheus and Alertmanager."""
    address, hook = f"127.0.0.1:{free_port()}", f"{lab.receiver.http}/page"
    command = [str(debian_program("prometheus-node-exporter", "prometheus-node-exporter"))]
    command += [f"--web.listen-address={address}", "--collector.disable-defaults", "--collector.textfile"]
    command += [f"--collector.textfile.directory={cluster.directory}"]
    route = {"receiver": "page", "group_by": ["..."], "group_wait": "10s"}
    config = {"route": route, "receivers": [{"name": "page", "webhook_configs": [{"url": hook}]}]}
    alertmanager, prometheus = Alertmanager(lab.directory, hook, config), Prometheus(lab.directory)
    prometheus.configure({"node": [address]}, [RULES], [alertmanager.address], scrape_timeout="5s")
    with ExitStack() as stack:
        for server in (Server("node_exporter", command, lab.directory, ready=lambda: True), alertmanager, prometheus):
            stack.callback(server.stop)
            server.start()
        wait_for("Prometheus has the canary's metrics", lambda: bool(prometheus.query("vault_canary_step_failed")))
        start = time.time()
        run(canary)
        stack.enter_context(blocked_audit_device(cluster.nodes[0], audit_log))
        fault = time.time()
        time.sleep(start + 61 - fault)
        note(f"sys/health with a blocked audit device: HTTP {cluster.nodes[0].health()}")
        subprocess.run(canary, check=False)
        missing, arrived = lab.receiver.wait("page", [{"alertname": "VaultRequestsFailing"}, "step login failed"])
        if missing:
            raise BenchmarkError(f"The receiver did not get {missing}.")
        yield Row("blocked audit device until VaultRequestsFailing is at the receiver", arrived - fault, "s", 120)


def measure(parts: list[str]) -> Iterator[Row]:
    note(vault_version())
    with Lab() as lab:
        cluster = lab.cluster(nodes=1, awskms=False)
        cluster.initialize()
        audit_log, config = enable_audit(cluster, lab.directory), follow_guide(cluster)
        write_agent(lab.directory / "custodes", zipapp.build(sys.executable))
        canary = [str(lab.directory / "custodes"), *write_config(config, lab.directory)]
        run(canary)
        if "cost" in parts:
            yield from measure_cost(cluster, audit_log, canary, config["vault"])
        if "alert" in parts:
            yield from measure_alert(lab, cluster, audit_log, canary)


if __name__ == "__main__":
    sys.exit(main(lambda: measure(sys.argv[1:] or ["cost", "alert"])))
