# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare the controller's CPU time for the rollouts and for assess_hosts with that for `ansible -b -m ping`.

Also compare the search for the users of a root with assess_hosts, and measure large simulated fleets.

    python -m benchmarks.fleet [--hosts 7] [--repeats 3] [--names 5000] [--only ratios|real|simulated]

The real hosts are containers on this machine. Each run opens new SSH connections.
"""

from __future__ import annotations

import argparse
import json
import statistics
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from benchmarks._measure import Cost, Row, Run, main, ratio, run
from benchmarks.rollout import FORKS, ROOT, raise_inotify_limit
from lab.fleet import simulate_connections, simulate_fleet
from lab.hosts import Hosts
from lab.pki import Authority

BIN = Path(sys.executable).parent
SMALL, LARGE = 500, 2000
FEW_NAMES = 100
GROWTH_GOAL = 1.2
ENVIRONMENT = {"ANSIBLE_CONFIG": str(ROOT / "ansible.cfg"), "ANSIBLE_FORKS": str(FORKS)}
SERVE = """
echo "$1" | tee /etc/clients.pem > /usr/local/share/ca-certificates/root.crt
echo "$2" > /etc/server.pem
update-ca-certificates
systemd-run --unit=web openssl s_server -www -accept 8443 -cert /etc/server.pem -Verify 1 -CAfile /etc/clients.pem
"""


def build_command(playbook: str, directory: Path) -> list[str]:
    variables = {
        "host_detection_assess_directory": str(directory),
        "host_detection_rollout_directory": str(directory),
    }
    inventory = f"--inventory={directory / 'inventory.json'}"
    return [str(BIN / "ansible-playbook"), inventory, "-e", json.dumps(variables), f"custodes.security_dr.{playbook}"]


def prepare_search(directory: Path, hosts: Hosts) -> list[str]:
    """Give each host the root and a server with mutual TLS, and return the command that lists them."""
    authority = Authority(directory / "ca")
    certificate, key = authority.issue("server")
    for host in hosts.hosts:
        texts = [authority.ca_file.read_text(), certificate.read_text() + key.read_text()]
        hosts.run(host.name, "sh", "-ec", SERVE, "sh", *texts)
    variables = {
        "ca_rotation_provider": "files",
        "ca_rotation_old": "root",
        "ca_rotation_old_file": str(authority.ca_file),
        "ca_rotation_directory": str(directory / "ca-rotation"),
    }
    return [*build_command("rotate_root_ca", directory), "--check", "-e", json.dumps(variables)]


def build_ping(directory: Path) -> list[str]:
    return [str(BIN / "ansible"), "all", f"--inventory={directory / 'inventory.json'}", "-b", "-m", "ping"]


def compare_cpu(what: str, pairs: list[tuple[Run, Run]], goal: float) -> Row:
    value = statistics.median(ours.cpu / theirs.cpu for ours, theirs in pairs)
    ours, theirs = map(Cost.of, zip(*pairs, strict=True))
    return Row(f"{what}, controller's CPU time vs ansible -b -m ping", value, "x", goal, ours=ours, theirs=theirs)


def measure_real(directory: Path, count: int, repeats: int, *, with_search: bool) -> Iterator[Row]:
    def run_with_new_connections(command: list[str]) -> Run:
        return run(command, {**ENVIRONMENT, "ANSIBLE_SSH_CONTROL_PATH_DIR": tempfile.mkdtemp(dir=directory)})

    names = [f"host-{number}" for number in range(count)]
    with raise_inotify_limit(count), Hosts(directory / "hosts", names) as hosts:
        inventory = directory / "inventory.json"
        inventory.write_text(
            json.dumps({"all": {"hosts": {host.name: hosts.connection(host) for host in hosts.hosts}}})
        )
        ping = build_ping(directory)
        rollout = build_command("deploy_host_detection", directory)
        view = [*build_command("assess_hosts", directory), "-e", "host_detection_fail_on=blind"]
        jobs = (
            ("the first rollout", rollout, 1, 3.0),
            ("a rollout that changes nothing", rollout, repeats, 1.25),
            ("assess_hosts", view, repeats, 1.1),
        )
        for what, command, runs, goal in jobs:
            pairs = [(run_with_new_connections(command), run_with_new_connections(ping)) for _ in range(runs)]
            yield compare_cpu(f"{what}, {count} hosts", pairs, goal)
        if not with_search:
            return
        search = prepare_search(directory, hosts)
        pairs = [(run_with_new_connections(search), run_with_new_connections(view)) for _ in range(repeats)]
        yield ratio(f"the users of a root, {count} hosts, vs assess_hosts", pairs, 2.0)


def measure_each_host(directory: Path, names: int) -> Iterator[Row]:
    """Leave out the start of a run, which is the cost with one host. It would hide a growth."""

    def measure_cpu(command: list[str], count: int) -> float:
        environment = {**ENVIRONMENT, **simulate_connections(directory, count)}
        return run(command, environment, timeout=3600).cpu

    def find_cost(command: list[str], count: int) -> float:
        return (measure_cpu(command, count) - measure_cpu(command, 1)) / (count - 1)

    rollout = build_command("deploy_host_detection", directory)
    ping, few = find_cost(build_ping(directory), FEW_NAMES), find_cost(rollout, FEW_NAMES)
    what = "a rollout that changes nothing, CPU time for each"
    yield Row(f"{what} of {FEW_NAMES} simulated hosts vs ansible -b -m ping", few / ping, "x", 1.25)
    growth = find_cost(rollout, names) / few
    yield Row(f"{what} of {names} simulated hosts vs each of {FEW_NAMES}", growth, "x", GROWTH_GOAL)


def measure_simulated(directory: Path) -> Iterator[Row]:
    costs = {}
    for count in (SMALL, LARGE):
        environment = simulate_fleet(directory / str(count), count)
        command = [*build_command("assess_hosts", directory / str(count)), "-e", "host_detection_since=4h"]
        costs[count] = Cost.of([run(command, {**ENVIRONMENT, **environment})])
    for what, name in (("CPU time", "cpu"), ("memory", "mib")):
        growth = getattr(costs[LARGE], name) / getattr(costs[SMALL], name) * SMALL / LARGE
        label = f"assess_hosts, {what} for each of {LARGE} simulated hosts vs each of {SMALL}"
        yield Row(label, growth, "x", GROWTH_GOAL, ours=costs[LARGE], theirs=costs[SMALL])
    page = directory / str(LARGE) / "host-assessment.html"
    yield Row(f"its page, with {LARGE} simulated hosts", page.stat().st_size / 2**20, "MiB")


def measure() -> Iterator[Row]:
    parser = argparse.ArgumentParser(description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("--hosts", type=int, default=7)
    parser.add_argument("--repeats", type=int, default=3)
    parser.add_argument("--names", type=int, default=5000)
    parser.add_argument("--only", choices=("ratios", "real", "simulated"))
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="custodes-") as directory:
        if options.only != "simulated":
            yield from measure_real(
                Path(directory), options.hosts, options.repeats, with_search=options.only != "ratios"
            )
        if options.only in (None, "simulated"):
            yield from measure_each_host(Path(directory), options.names)
            yield from measure_simulated(Path(directory))


if __name__ == "__main__":
    sys.exit(main(measure))
