# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare recover-vault.yml on three nodes with the fastest script for the server's API, which restores on one node.

    python -m benchmarks.recover --server openbao-2.7 --core 2.19 --mebibytes 0 --repeats 1

Both start with running, empty servers that have the default timings, and use the same stop and start commands. A client
polls every node, and counts from the start of the process. The playbook does more than the script: it locks the nodes,
keeps a journal, verifies the snapshot, and checks the nodes.

During the script's initialization, the server waits for a random time of 5 to 10 s before its first election. The
ratios count the mean of 7.5 s, because that wait alone can change the ratio of one pair by a quarter.

Dynamic canaries are disabled, because a Vault built with `-tags minimal` has no database engine.
"""

from __future__ import annotations

import argparse
import json
import os
import re
import statistics
import sys
import tempfile
import time
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from datetime import datetime
from functools import partial
from pathlib import Path
from typing import Any

import yaml
from benchmarks._controller import find_controller
from benchmarks._filler import with_large_snapshot
from benchmarks._measure import BenchmarkError, Cost, Row, failure, main, note, run
from benchmarks._observer import Moments, observe
from lab import Lab
from lab.binaries import OPENBAO, OPENBAO_2_7, VAULT, VAULT_1_19, VAULT_2_0, binary
from lab.pki import write_private
from lab.playbook import ROOT, Origin, Run, make_origin
from lab.processes import spawn
from lab.vault import VaultCluster

SERVERS = {
    "vault-1.19": VAULT_1_19,
    "vault-1.21": VAULT,
    "vault-2.0": VAULT_2_0,
    "openbao-2.6": OPENBAO,
    "openbao-2.7": OPENBAO_2_7,
}
SMALL_GOALS = {"first_secret": 0.5, "all_nodes": 0.6}
LARGE_GOALS = {"voters": 0.6}
RSS_GOAL = 150.0
LABELS = {
    "first_secret": "{case}, until the first secret, vs a shell script",
    "all_nodes": "the same until every node returns it",
    "voters": "the same until every node votes",
}
MEAN_ELECTION_SECONDS = 7.5
TIMEOUT = 900.0
CANARY_STEP = "Read the canaries on every node"
SCRIPT = Path(__file__).with_name("recover.sh")
CONTROLLER = Path(sys.executable).with_name("ansible-playbook")
WITH_PEAK_MEMORY = """
import ctypes, resource, subprocess, sys
die_with_parent = lambda: ctypes.CDLL(None).prctl(1, 9)
code = subprocess.call(sys.argv[1:], preexec_fn=die_with_parent)
print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss)
sys.exit(code)
"""
"""Run a command, and print the KiB of its largest process. That counts the parent at the fork, so it must be small."""


@dataclass(frozen=True)
class Timing:
    """Seconds until the playbook has read the canaries and until it has ended, and the peak of its largest process."""

    canaries: float
    total: float
    peak_mib: float


def read_election_seconds(cluster: VaultCluster) -> float:
    """Return how long the initialized node waited for its first election, from its log."""
    return parse_election_seconds(node.log_file.read_text(errors="replace") for node in cluster.nodes)


def parse_election_seconds(logs: Iterable[str]) -> float:
    """Return the same from the text of each node's log."""
    for text in logs:
        log, initialized, _rest = text.partition("security barrier initialized")
        times = [
            datetime.fromisoformat(line.split()[0])
            for line in log.splitlines()
            if "entering follower state" in line or "entering candidate state" in line
        ]
        if initialized and len(times) == 2:
            return (times[1] - times[0]).total_seconds()
    raise BenchmarkError("No server has logged exactly one election before its initialization.")


def allow_long_uploads(cluster: VaultCluster) -> None:
    """Give the nodes the http_read_timeout of the role vault_server, for their next start."""
    defaults = yaml.safe_load((ROOT / "roles/vault_server/defaults/main.yml").read_text())
    for node in cluster.nodes:
        config = json.loads(node.config_file.read_text())
        config["listener"]["tcp"]["http_read_timeout"] = defaults["vault_server_http_read_timeout"]
        node.config_file.write_text(json.dumps(config))


def reset_cluster(lab: Lab, origin: Origin) -> Path:
    """Start empty nodes with empty logs, and return a new private directory."""
    origin.cluster.destroy()
    for node in origin.cluster.nodes:
        node.log_file.unlink(missing_ok=True)
    origin.cluster.wipe_and_start_with_defaults()
    return Path(tempfile.mkdtemp(prefix="run-", dir=lab.directory))


def print_steps(steps: list[dict[str, Any]], start_time: float) -> None:
    """Print the profile of a recovery from its record."""
    print(f"  {datetime.fromisoformat(steps[0]['started_at']).timestamp() - start_time:6.1f} s  Start Ansible")
    print(*(f"  {step['seconds']:6.1f} s  {step['name']}" for step in steps), sep="\n")


def run_playbook(
    origin: Origin, directory: Path, controller: Path = CONTROLLER, timeout: float = TIMEOUT, **overrides: Any
) -> Timing:
    """Recover with the ansible-playbook at `controller`. The record has the time at which it read the canaries."""
    playbook = origin.playbook(directory, login=origin.seed.recovery, **overrides)
    variables, log_file = directory / "variables.json", directory / "output"
    write_private(variables, json.dumps(playbook.variables).encode())
    command = [sys.executable, "-c", WITH_PEAK_MEMORY, str(controller)]
    command += ["-e", f"@{variables}", "-i", str(origin.inventory), playbook.name]
    start_time = time.time()
    with log_file.open("wb") as log:
        finished = Run(spawn(command, log, env=playbook.environment, cwd=ROOT), log_file, playbook.directory).finish(
            timeout
        )
    total = time.time() - start_time
    if finished.rc != 0:
        reason = f"ended with exit status {finished.rc}"
        raise BenchmarkError(failure("recover-vault.yml", reason, total, finished.output))
    steps = finished.record["steps"]
    print_steps(steps, start_time)
    canary_step = {step["name"]: step for step in steps}[CANARY_STEP]
    end_time = datetime.fromisoformat(canary_step["started_at"]).timestamp() + canary_step["seconds"]
    peak_mib = int(finished.output.split()[-1]) / 1024
    return Timing(end_time - start_time, total, peak_mib)


def run_script(origin: Origin, directory: Path) -> float:
    """Recover with the script, and with the commands of the inventory. Return its wait for the first election."""
    secret_id = directory / "secret-id"
    write_private(secret_id, origin.seed.recovery.secret_id.encode())
    (directory / "vault").symlink_to(origin.cluster.server.path)
    hosts = json.loads(origin.inventory.read_text())["vault"]["hosts"].values()
    environment = {
        "PATH": f"{directory}{os.pathsep}{os.environ['PATH']}",
        "HOME": str(directory),
        "VAULT_CACERT": str(origin.cluster.ca_file),
        "NODES": " ".join(host["vault_api_addr"] for host in hosts),
        "STOP": "\n".join(host["vault_recovery_stop_command"] for host in hosts),
        "START": "\n".join(host["vault_recovery_start_command"] for host in hosts),
        "SNAPSHOT": str(origin.snapshot),
        "ROLE_ID": origin.seed.recovery.role_id,
        "SECRET_ID_FILE": str(secret_id),
        "CANARIES": f"{origin.seed.canary} {origin.seed.canary_v1}",
    }
    run(["bash", str(SCRIPT)], environment, name="the shell script recover.sh", timeout=TIMEOUT)
    return read_election_seconds(origin.cluster)


def summarize(case: str, pairs: list[tuple[Moments, Moments]], goals: dict[str, float]) -> Iterator[Row]:
    """Yield the ratio for each moment."""
    for name, label in LABELS.items():
        seconds = [(getattr(ours, name), getattr(theirs, name)) for ours, theirs in pairs]
        costs = [Cost(statistics.median(side)) for side in zip(*seconds, strict=True)]
        value = statistics.median(ours / theirs for ours, theirs in seconds)
        yield Row(label.format(case=case), value, "x", goals.get(name), ours=costs[0], theirs=costs[1])


def measure_snapshot(mebibytes: int, entry_bytes: int, controllers: dict[str, Path], repeats: int) -> Iterator[Row]:
    """Recover one snapshot. In each repeat, all controllers are compared with the same run of the script."""
    pairs: dict[str, list[tuple[Moments, Moments]]] = {series: [] for series in controllers}
    peak_mib = 0.0
    with Lab() as lab:
        origin = make_origin(lab, database=False, stabilization="10s")
        size = "a small snapshot"
        if mebibytes:
            allow_long_uploads(origin.cluster)
            origin = with_large_snapshot(origin, mebibytes, entry_bytes)
            size = f"{mebibytes} MiB in entries of {entry_bytes} bytes"
        case = f"recovery of {size} on {origin.cluster.server}"
        for _repeat in range(repeats):
            election, script = observe(origin, partial(run_script, origin, reset_cluster(lab, origin)), TIMEOUT)
            print(f"{case}, script: {script}, with an election of {election:.1f} s", flush=True)
            for series, controller in controllers.items():
                recover = partial(run_playbook, origin, reset_cluster(lab, origin), controller)
                timing, playbook = observe(origin, recover, TIMEOUT)
                print(f"{case}, ansible-core {series}: {playbook}, end {timing.total:.1f} s", flush=True)
                pairs[series].append((playbook, script.shift(MEAN_ELECTION_SECONDS - election)))
                peak_mib = max(peak_mib, timing.peak_mib)
    for series in controllers:
        yield from summarize(f"{case}, ansible-core {series}", pairs[series], LARGE_GOALS if mebibytes else SMALL_GOALS)
    yield Row("the same, peak memory of the largest process of Ansible", peak_mib, "MiB", RSS_GOAL)


def measure(arguments: argparse.Namespace) -> Iterator[Row]:
    controllers = {series: find_controller(series) for series in arguments.core}
    for controller in controllers.values():
        output = run([str(controller), "--version"], {"LC_ALL": "C.UTF-8"}).output
        note("recover: " + ", ".join(re.findall(r"(?:\bcore|python version =) [\d.]+", output)))
    os.environ.pop("LAB_SERVER", None)
    for path in [binary(SERVERS[name]) for name in arguments.server]:
        os.environ["VAULT_BIN"] = str(path)
        for mebibytes in arguments.mebibytes:
            repeats = arguments.repeats or (1 if mebibytes else 3)
            yield from measure_snapshot(mebibytes, arguments.entry_bytes, controllers, repeats)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--server", nargs="+", choices=SERVERS, default=["openbao-2.7", "vault-2.0"])
    parser.add_argument("--core", nargs="+", default=["2.19", "2.21"], help="series of ansible-core")
    parser.add_argument("--mebibytes", nargs="+", type=int, default=[0, 1024], help="data in addition to the canaries")
    parser.add_argument("--entry-bytes", type=int, default=100_000, help="the size of each entry of that data")
    parser.add_argument("--repeats", type=int, help="by default 3, and 1 with additional data")
    parsed = parser.parse_args()
    sys.exit(main(lambda: measure(parsed)))
