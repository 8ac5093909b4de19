# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Measure the restore test, the comparison of secrets, the return of one secret, and the diff of two snapshots.

python -m benchmarks.restored [SECRETS [MIB]]

The comparison parses and checks each JSON response, which the bare client skips. With the playbook's defaults, the
limit of 500 requests per second decides its time instead.
"""

from __future__ import annotations

import json
import os
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from http.client import HTTPSConnection
from pathlib import Path
from ssl import create_default_context
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.agent import zipapp
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.secrets_compare import THREADS
from benchmarks._measure import BenchmarkError, Row, Run, main, note, ratio, run
from lab import Lab
from lab.disasters import store_escrow
from lab.functions import build_command
from lab.pki import write_private
from lab.playbook import Playbook, make_origin, take_snapshot
from lab.processes import free_port
from lab.restored import create_login, node_options
from lab.seed import fill
from lab.stores import locate_escrow
from lab.vault import VaultCluster

RUNS = 3
SCRIPT = """
cp "$SNAPSHOT" copy.snap; mkdir data; "$SERVER" server -config=config.json &> log & trap 'kill -9 $!; rm -r data' EXIT
until "$SERVER" operator init -format=json > init.json 2> /dev/null; do sleep 0.1; done
export VAULT_TOKEN=$(sed -n 's/.*"root_token": "\\(.*\\)".*/\\1/p' init.json)
until curl -sf "$VAULT_ADDR/v1/sys/health" > /dev/null; do sleep 0.1; done
"$SERVER" operator raft snapshot restore -force copy.snap
until curl -sf -H @token "$VAULT_ADDR/v1/secret/data/dr/canary" > /dev/null; do sleep 0.1; done
"""
"""What an operator would write: fetch, start, restore, unseal, read. It neither verifies nor isolates."""
PRINT_PEAK = """
import resource, subprocess, sys
code = subprocess.call(sys.argv[1:])
print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss)
sys.exit(code)
"""


def send(cluster: VaultCluster, method: str, paths: list[str], threads: int = THREADS) -> None:
    """Send the requests with a bare HTTP client."""
    address, context = cluster.addresses[0].removeprefix("https://"), create_default_context(cafile=cluster.ca_file)

    def work(part: list[str]) -> None:
        with closing(HTTPSConnection(address, context=context)) as connection:
            for path in part:
                body = json.dumps({"data": {"value": os.urandom(20).hex()}}) if method == "POST" else None
                connection.request(method, f"/v1/{path}", body, {"X-Vault-Token": cluster.root_token})
                if (response := connection.getresponse()).read() and response.status != 200:
                    raise BenchmarkError(f"{method} {path} returned {response.status}")

    with ThreadPoolExecutor(threads) as pool:
        list(pool.map(work, [paths[number::threads] for number in range(threads)]))


def run_module(directory: Path, name: str, options: dict[str, Any]) -> Run:
    """Run a function behind the door without Ansible."""
    file = directory / f"{time.time_ns()}.json"
    write_private(file, json.dumps({"ANSIBLE_MODULE_ARGS": options}).encode())
    return run(build_command(name, file), name=name, timeout=3600)


def rescue(directory: Path, variables: dict[str, Any]) -> Run:
    """Run the playbook with vault_secrets_to."""
    return run_playbook(directory, "playbooks/recover_vault_secrets.yml", variables, 0)


def run_playbook(directory: Path, name: str, variables: dict[str, Any], code: int) -> Run:
    """Run a playbook that must end with an exit code."""
    prefix = [sys.executable, "-c", PRINT_PEAK]
    playbook = Playbook(variables, directory / str(time.time_ns()), None, name, prefix=prefix)
    before = os.times()
    if (result := playbook.run()).rc != code:
        raise BenchmarkError(result.output)
    after = os.times()
    cpu = after.children_user + after.children_system - before.children_user - before.children_system
    return Run(after.elapsed - before.elapsed, cpu, int(result.output.split()[-1]) / 1024, result.output)


def measure_secrets(lab: Lab, count: int) -> Iterator[Row]:
    """Restore one secret of a small cluster. Then compare `count` secrets."""
    cluster, directory = make_origin(lab, "many", nodes=1, database=False).cluster, lab.directory / "many"
    node = {**node_options(lab, cluster, directory / "work"), **create_login(cluster)}
    live = {"url": cluster.addresses[0], "ca_cert": str(cluster.ca_file), "token": cluster.root_token}
    store = {"type": "filesystem", "path": str(take_snapshot(cluster, directory / "store").parent)}
    cluster.client().delete("secret/metadata/app/api")
    variables = {"vault": live, "node": node, "paths": "secret/app/api", "confirm": "1 many"}
    variables = {f"vault_secrets_{name}": value for name, value in variables.items()}
    variables["vault_store"] = store
    started = time.monotonic()
    if (result := Playbook(variables, directory / "run", None, "playbooks/recover_vault_secrets.yml").run()).rc:
        raise BenchmarkError(result.output)
    yield Row("one secret back, from the command", time.monotonic() - started, "s", 60)

    note(f"writing {count} secrets")
    names = [f"many/{number % 100}/{number}" for number in range(count)]
    send(cluster, "POST", [f"secret/data/{name}" for name in names], 32)
    take_snapshot(cluster, directory / "store")
    options = {**live, **node, "stores": [store], "directory": str(directory / "out"), "max_requests_per_second": 0}
    ours = run_module(directory, "vault.sandbox_operations.compare_with_cluster", {**options, "paths": ["secret/"]})
    restore = run_module(
        directory, "vault.sandbox_operations.compare_with_cluster", {**options, "paths": ["secret/dr/canary"]}
    )
    # The first pass stands for the restored node, which has the same data and an empty cache.
    cluster.restart()
    started = time.monotonic()
    send(cluster, "GET", [f"secret/metadata/{name}" for name in names] * 2)
    bare = time.monotonic() - started
    note(f"{ours.seconds:.1f} s, of which {restore.seconds:.1f} s for the restore; bare client: {bare:.1f} s")
    yield Row(f"comparison of {count} secrets vs a bare HTTP client", (ours.seconds - restore.seconds) / bare, "x", 1.5)
    yield Row("the same, peak memory without the server", ours.peak_mib, "MiB", 150)
    cluster.destroy()


def measure_restore(lab: Lab, mib: int) -> Iterator[Row]:
    """Compare the restore test with a script, and measure the diff."""
    origin, directory = make_origin(lab, "large", nodes=1, database=False), lab.directory / "large"
    cluster, port = origin.cluster, free_port()
    node = {**node_options(lab, cluster, directory / "work"), **create_login(cluster, "custodes-restore-test")}
    elsewhere = {"type": "filesystem", "path": str(directory / "elsewhere")}
    (directory / "elsewhere").mkdir()
    store_escrow(lab, cluster, origin.keys, elsewhere, directory)
    fill(cluster, mib)
    take_snapshot(cluster, directory / "store")
    cluster.client().write("kv1/later", value="x")
    snapshot = take_snapshot(cluster, directory / "store")
    cluster.stop()
    stores = [{"type": "filesystem", "path": str(snapshot.parent)}]
    config = {"stores": stores, "node": node, "canaries": [origin.seed.canary], "state_directory": str(directory)}
    server = {
        "api_addr": f"http://127.0.0.1:{port}",
        "cluster_addr": f"https://127.0.0.1:{(cluster_port := free_port())}",
        "disable_mlock": True,
        "storage": {"raft": {"path": "data", "performance_multiplier": "1"}},
        "listener": {"tcp": {"address": f"127.0.0.1:{port}", "cluster_address": f"127.0.0.1:{cluster_port}"}},
        "seal": cluster.seal,
    }
    server["listener"]["tcp"].update(tls_disable=True, http_read_timeout="10m")  # type: ignore[index]
    files = {
        "agent.json": json.dumps(config),
        "config.json": json.dumps(server),
        "token": f"X-Vault-Token: {origin.root_token}",
    }
    for name, text in files.items():
        write_private(directory / name, text.encode())
    write_private(directory / "custodes", zipapp.build(sys.executable))
    agent = [sys.executable, str(directory / "custodes"), "restore-test", "--run", f"--config={directory}/agent.json"]
    environment = {"SNAPSHOT": str(snapshot), "SERVER": str(cluster.server.path), "VAULT_ADDR": str(server["api_addr"])}
    environment |= {**lab.moto.environment, "VAULT_CLIENT_TIMEOUT": "600"}
    pairs = [(run(agent), run(["bash", "-ec", f"cd {directory}{SCRIPT}"], environment)) for _number in range(RUNS)]
    yield ratio(f"restore test of {mib} MiB vs a shell script", pairs, 1.3)
    own = {"paths": origin.seed.canary, "to": "rescued.json", "directory": "records"}
    own["node"] = {**node_options(lab, cluster, directory / "work"), "key_shares": origin.keys}
    variables = {f"vault_secrets_{name}": value for name, value in own.items()}
    variables["vault_store"] = stores
    for way, escrows, limit in (("the KMS", [], 1.2), ("the escrow", [locate_escrow(elsewhere)], 0.5)):
        pairs = [(rescue(directory, {**variables, "vault_escrow_stores": escrows}), run(agent)) for _ in range(RUNS)]
        yield ratio(f"one secret into a file with {way} vs that restore test", pairs, limit)
    yield Row("the same, peak memory of the largest process", max(ours.peak_mib for ours, _test in pairs), "MiB", 100)
    result = run_module(
        directory, "vault.sandbox_operations.diff_snapshots", {"stores": stores, "work_directory": str(directory / "w")}
    )
    yield Row(f"diff of two snapshots of {mib} MiB, with their download and verification", result.seconds, "s")
    yield Row("the same, peak memory", result.peak_mib, "MiB")


def measure() -> Iterator[Row]:
    count, mib = (*map(int, sys.argv[1:]), *(100_000, 512)[len(sys.argv) - 1 :])
    with Lab() as lab:
        yield from measure_secrets(lab, count)
        yield from measure_restore(lab, mib)


if __name__ == "__main__":
    sys.exit(main(measure))
