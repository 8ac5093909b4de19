# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare assess_hosts and an unchanged rollout with `ansible -b -m ping`, and assess large simulated fleets.

Also compare the search for the users of a root with assess_hosts.

    python -m benchmarks.fleet [--hosts 20] [--repeats 3] [--only real|simulated]

The real hosts are containers on this machine, so the time includes their work. Each run opens new SSH connections.
"""

from __future__ import annotations

import argparse
import json
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from benchmarks._measure import Cost, Row, Run, main, ratio, run
from benchmarks.rollout import FORKS, ROOT, raise_inotify_limit
from lab.fleet import simulate_fleet
from lab.hosts import Hosts
from lab.pki import Authority

BIN = Path(sys.executable).parent
SMALL, LARGE = 500, 2000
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


def measure_real(directory: Path, count: int, repeats: int) -> Iterator[Row]:
    def run_with_new_connections(command: list[str]) -> Run:
        return run(command, {**ENVIRONMENT, "ANSIBLE_SSH_CONTROL_PATH_DIR": tempfile.mkdtemp(dir=directory)})

    names = [f"host-{number}" for number in range(count)]
    with raise_inotify_limit(count), Hosts(directory / "hosts", names) as hosts:
        inventory = directory / "inventory.json"
        inventory.write_text(
            json.dumps({"all": {"hosts": {host.name: hosts.connection(host) for host in hosts.hosts}}})
        )
        ping = [str(BIN / "ansible"), "all", f"--inventory={inventory}", "-b", "-m", "ping"]
        rollout = build_command("deploy_host_detection", directory)
        view = [*build_command("assess_hosts", directory), "-e", "host_detection_fail_on=blind"]
        run_with_new_connections(rollout)
        for what, command, goal in (("assess_hosts", view, 1.5), ("a rollout that changes nothing", rollout, 2.5)):
            pairs = [(run_with_new_connections(command), run_with_new_connections(ping)) for _ in range(repeats)]
            yield ratio(f"{what}, {count} hosts, vs ansible -b -m ping", pairs, goal)
        search = prepare_search(directory, hosts)
        pairs = [(run_with_new_connections(search), run_with_new_connections(view)) for _ in range(repeats)]
        yield ratio(f"the users of a root, {count} hosts, vs assess_hosts", pairs, 2.0)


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
    parser.add_argument("--hosts", type=int, default=20)
    parser.add_argument("--repeats", type=int, default=3)
    parser.add_argument("--only", choices=("real", "simulated"))
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="custodes-") as directory:
        if options.only != "simulated":
            yield from measure_real(Path(directory), options.hosts, options.repeats)
        if options.only != "real":
            yield from measure_simulated(Path(directory))


if __name__ == "__main__":
    sys.exit(main(measure))
