# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Time assess_monitoring on two real Prometheus servers with the collection's rules. The 200 hosts are simulated."""

from __future__ import annotations

import json
import sys
import tempfile
import time
from contextlib import ExitStack, contextmanager
from pathlib import Path

from benchmarks._measure import Cost, Row, main, ratio, run
from lab.alertmanager import Alertmanager
from lab.exporter import Exporter
from lab.processes import LabError, wait_for
from lab.prometheus import Prometheus
from lab.receiver import Receiver
from lab.watched import ROOT, build_our_routes, build_our_rules, find_promtool, write_rules

FEW, MANY = 20, 200
NOISE = {
    "name": "noise",
    "rules": [{"alert": "Noise", "expr": "node_filesystem_avail_bytes or scrape_samples_scraped"}],
}
STARTED_AT = int(time.time())


def simulate(path):
    """Return the metrics of the target /JOB/NUMBER."""
    job, number = path.split("/")[1:]
    now = time.time()
    lines = int(100 * (now - STARTED_AT))
    series = {"process_start_time_seconds": STARTED_AT - 9000}
    if job == "node":
        series |= {"node_boot_time_seconds": STARTED_AT - 9000, "node_time_seconds": now}
        series["host_detection_last_run_timestamp_seconds"] = now - 60
        sizes = {
            "avail_bytes": 8e10,
            "size_bytes": 1e11,
            "files": 1e6,
            "files_free": 9e5,
            "readonly": 0,
            "device_error": 0,
        }
        for mount in ("/", "/var", "/srv"):
            series |= {
                f'node_filesystem_{name}{{mountpoint="{mount}",fstype="xfs"}}': size for name, size in sizes.items()
            }
        series |= {"x509_cert_not_after": STARTED_AT + 80 * 86400, "x509_cert_not_before": STARTED_AT - 10 * 86400}
        if number == "0":
            series['vault_snapshot_last_success_timestamp_seconds{vault="prod"}'] = now - 600
    elif job == "fluent-bit":
        series['fluentbit_input_records_total{name="journal"}'] = lines
        counts = {"proc_records": lines, "retries": 0, "errors": 0, "dropped_records": 0}
        for output in ("primary", "secondary", "local"):
            series |= {f'fluentbit_output_{name}_total{{name="{output}"}}': count for name, count in counts.items()}
    elif job == "vault":
        series |= {"vault_core_unsealed": 1, "vault_core_active": int(number == "0")}
    else:
        series["grafana_build_info"] = 1
    return "".join(f"{name} {value}\n" for name, value in series.items())


@contextmanager
def start_estate(directory, hosts, is_troubled):
    """Yield the address of one Prometheus. A troubled estate routes no alert, and has 1,000 firing ones."""
    with ExitStack() as stack:
        routes = build_our_routes(f"{stack.enter_context(Receiver()).http}/pager", directory)
        if is_troubled:
            inhibition = {"source_match": {"alertname": "Noise"}, "target_match": {"a": "b"}, "equal": ["instance"]}
            routes = {"route": {"receiver": "null"}, "receivers": [{"name": "null"}], "inhibit_rules": [inhibition]}
        alertmanagers = [Alertmanager(directory / name, "", routes) for name in ("am-1", "am-2")]
        servers = [Prometheus(directory, name) for name in ("mon-1", "mon-2")]
        addresses = [one.address for one in alertmanagers]
        jobs = {"alertmanager": addresses, "prometheus": [f"127.0.0.1:{one.port}" for one in servers]}
        for job, port, count in (
            ("node", 9100, hosts),
            ("fluent-bit", 2020, hosts),
            ("vault", 8200, 3),
            ("grafana", 3000, 1),
        ):
            address = stack.enter_context(Exporter(simulate)).address
            labels = [
                {"instance": f"host-{n}:{port}", "cluster": "prod", "__metrics_path__": f"/{job}/{n}"}
                for n in range(count)
            ]
            jobs[job] = {"static_configs": [{"targets": [address], "labels": one} for one in labels]}
        for server in servers:
            groups = build_our_rules(server.name) + ([NOISE] if is_troubled else [])
            rules = write_rules(directory / f"{server.name}.yml", groups)
            server.configure(jobs, [rules], addresses, scrape_timeout="5s")
        for server in (*alertmanagers, *servers):
            stack.callback(server.kill)
            server.start()
        wait_for("the first rates", lambda: servers[-1].query("up offset 30s"), 120)
        yield servers[0].url


def assess(hosts, is_troubled=False):
    with tempfile.TemporaryDirectory() as directory, start_estate(Path(directory), hosts, is_troubled) as url:
        variables = {
            "monitoring_prometheus": url,
            "monitoring_rules_promtool": find_promtool(),
            "monitoring_assess_directory": directory,
        }
        command = [str(Path(sys.executable).with_name("ansible-playbook")), "-e", json.dumps(variables)]
        result = run(
            [*command, "custodes.security_dr.assess_monitoring"], {"ANSIBLE_CONFIG": str(ROOT / "ansible.cfg")}
        )
        rows = json.loads(Path(directory, "monitoring-assessment.json").read_text())["rows"]
    cases = [case for row in rows for case in row["cases"]]
    if is_troubled:
        others = [case for case in cases if not case["fix"].startswith("Add a route")]
    else:
        others = [case for case in cases if case["verdict"] != "paged"]
    if others:
        raise LabError(f"The assessment has unexpected verdicts: {others}")
    return result


def measure():
    many, few = assess(MANY), assess(FEW)
    yield Row(f"assess_monitoring, {MANY} simulated hosts", many.seconds, "s", 30, ours=Cost.of([many]))
    yield ratio(f"the same vs {FEW} hosts", [(many, few)], 2)
    troubled = assess(MANY, is_troubled=True)
    yield Row("with a gap in each row and 1,000 firing alerts", troubled.seconds, "s", 300, ours=Cost.of([troubled]))


if __name__ == "__main__":
    sys.exit(main(measure))
