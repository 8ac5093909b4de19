# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare the controller's CPU time for a rollout and for a plain playbook that deploys the same files.

    python -m benchmarks.rollout [--hosts 10 20 40] [--only ours|plain]

The hosts are containers on this machine, so the wall time includes their work. The CPU time is that of the controller
only: ansible-playbook, its forks, and the ssh clients, which stay open for the next task.
"""

from __future__ import annotations

import argparse
import contextlib
import ctypes
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.module_utils.agent import zipapp
from benchmarks._measure import BenchmarkError, Cost, Row, failure, main
from lab.hosts import Host, Hosts
from lab.processes import LabError

ROOT = Path(__file__).resolve().parents[2]
FLEETS = (10, 20, 40)
FORKS = 10
RATIO_GOAL = 0.5
GROWTH_GOAL = 1.2
"""Maximum ratio of the per-host cost in the largest fleet to the per-host cost in the smallest fleet."""
SPARE_MIB = 1024
TIMEOUT = 1800.0
"""Seconds for one run of a playbook."""
INOTIFY_PER_HOST = 8
"""Number of inotify instances that systemd and the services of a host need; 7 were measured."""
_INOTIFY = Path("/proc/sys/fs/inotify/max_user_instances")
_PR_SET_CHILD_SUBREAPER = 36
_CLEAN = """
systemctl disable --now custodes-detection.timer || true
systemctl stop custodes-detection.service || true
rm -rf /etc/custodes /usr/local/bin/custodes /var/lib/custodes /var/log/security
rm -f /etc/systemd/system/custodes-detection.*
systemctl daemon-reload
"""
_TOKEN = "for-measuring-only"
_CONFIG = {
    "delivery": {
        "destinations": [{"name": "unreachable", "url": "https://localhost:9/", "token_credential": "webhook"}],
    },
}
_UNITS = {
    "custodes-detection.service": """\
[Unit]
Description=Scan this host for signs of an intruder
[Service]
Type=oneshot
ExecStart=/usr/local/bin/custodes detect --run
LoadCredential=webhook:/etc/custodes/credentials/webhook
TimeoutStartSec=4min
MemoryMax=256M
ProtectSystem=strict
ReadWritePaths=/var/lib/custodes /var/log/security
NoNewPrivileges=yes
""",
    "custodes-detection.timer": """\
[Unit]
Description=Scan this host for signs of an intruder every five minutes
[Timer]
OnBootSec=1min
OnCalendar=*:0/5
RandomizedDelaySec=30
AccuracySec=1
[Install]
WantedBy=timers.target
""",
}


@dataclass(frozen=True)
class Side:
    """A playbook, the variables of the group `fleet`, and the extra variables."""

    name: str
    playbook: Path
    variables: dict[str, object]
    extra: dict[str, object]


@dataclass(frozen=True)
class Rollout:
    """One run over a fleet.

    Attributes:
        cpu: CPU seconds of the controller.
        seconds: wall time.
        changed: number of changed tasks on all hosts.
        tasks: highest number of tasks that ran for a host.
        modules: number of modules that ran as root on the first host.
    """

    cpu: float
    seconds: float
    changed: int
    tasks: int
    modules: int


class Controller:
    """Run playbooks, and measure their CPU time, including ssh masters that outlive ansible-playbook."""

    def __init__(self, directory: Path, hosts: Hosts) -> None:
        self._directory = directory
        self._hosts = hosts
        ctypes.CDLL(None, use_errno=True).prctl(_PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)

    def run(self, side: Side, fleet: Sequence[Host]) -> Rollout:
        """Run a playbook once. Raise BenchmarkError with the end of its output if it fails."""
        inventory = self._directory / "inventory.json"
        hosts = {host.name: self._hosts.connection(host) for host in fleet}
        inventory.write_text(json.dumps({"fleet": {"hosts": hosts, "vars": side.variables}}))
        environment = {
            **os.environ,
            "ANSIBLE_HOME": str(self._directory / "ansible"),
            "ANSIBLE_CONFIG": str(ROOT / "ansible.cfg"),
            "ANSIBLE_COLLECTIONS_PATH": str(ROOT / ".venv" / "collections"),
            "ANSIBLE_FORKS": str(FORKS),
            "ANSIBLE_PIPELINING": "true",
            "ANSIBLE_SSH_ARGS": "-o ControlMaster=auto -o ControlPersist=60s",
            "ANSIBLE_SSH_CONTROL_PATH_DIR": str(self._directory / "cp"),
            "ANSIBLE_NOCOLOR": "true",
        }
        program = Path(sys.executable).with_name("ansible-playbook")
        modules = self._modules(fleet[0])
        before, start_time = os.times(), time.perf_counter()
        finished = subprocess.run(
            [str(program), "--inventory", str(inventory), "--extra-vars", json.dumps(side.extra), str(side.playbook)],
            env=environment,
            cwd=self._directory,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            check=False,
            timeout=TIMEOUT,
        )
        seconds = time.perf_counter() - start_time
        _reap_ssh_clients()
        after = os.times()
        if finished.returncode != 0:
            reason = f"ended with exit status {finished.returncode}"
            raise BenchmarkError(failure(side.name, reason, seconds, finished.stdout))
        recap = re.findall(r"^(\S+)\s+: ok=(\d+)\s+changed=(\d+)", finished.stdout, re.MULTILINE)
        rows = [(int(ok), int(changed)) for name, ok, changed in recap if name in hosts]
        return Rollout(
            after.children_user + after.children_system - before.children_user - before.children_system,
            seconds,
            sum(changed for _ok, changed in rows),
            max(ok for ok, _changed in rows),
            self._modules(fleet[0]) - modules,
        )

    def clean(self, fleet: Sequence[Host]) -> None:
        """Remove the deployed files from the hosts."""
        for host in fleet:
            self._hosts.run(host.name, "sh", "-c", _CLEAN)

    def _modules(self, host: Host) -> int:
        """Return how often Ansible became root on a host, according to the log of sudo."""
        log = self._hosts.run(host.name, "sh", "-c", "journalctl --quiet --no-pager _COMM=sudo || true")
        return log.count("BECOME-SUCCESS")


def _reap_ssh_clients() -> None:
    """Stop the remaining ssh clients, because the kernel counts their CPU time only after they exit."""
    children = Path(f"/proc/self/task/{os.getpid()}/children")
    for pid in map(int, children.read_text().split()):
        with contextlib.suppress(OSError):
            cmdline = Path(f"/proc/{pid}/cmdline").read_bytes()
            if cmdline.startswith(b"ssh"):
                os.kill(pid, signal.SIGTERM)
            # A process that has ended has an empty command line.
            if cmdline.startswith(b"ssh") or not cmdline:
                os.waitpid(pid, 0)


def make_collection_side(directory: Path) -> Side:
    # One batch, like the plain playbook.
    extra: dict[str, object] = {
        "host_detection_hosts": "fleet",
        "host_detection_batches": ["100%"],
        "host_detection_rollout_directory": str(directory / "rollout"),
    }
    variables: dict[str, object] = {
        "host_detection_delivery": _CONFIG["delivery"],
        "host_detection_credentials": {"webhook": _TOKEN},
    }
    return Side("deploy_host_detection.yml", ROOT / "playbooks" / "deploy_host_detection.yml", variables, extra)


def make_plain_side(directory: Path) -> Side:
    files = directory / "files"
    files.mkdir()
    (files / "custodes").write_bytes(zipapp.build("/usr/bin/python3"))
    (files / "detect.json").write_text(json.dumps(_CONFIG))
    for name, content in _UNITS.items():
        (files / name).write_text(content)
    variables: dict[str, object] = {"plain_files": str(files), "plain_token": _TOKEN}
    return Side("the plain playbook", Path(__file__).with_name("rollout_plain.yml"), variables, {})


def available_mib() -> int:
    """Return the available memory of this machine in MiB."""
    (line,) = (line for line in Path("/proc/meminfo").read_text().splitlines() if line.startswith("MemAvailable"))
    return int(line.split()[1]) // 1024


@contextlib.contextmanager
def raise_inotify_limit(hosts: int) -> Iterator[None]:
    """Raise the inotify limit of this machine temporarily. The default is enough for about 20 hosts with systemd.

    Raises LabError if this user may not change it.
    """
    before, needed = int(_INOTIFY.read_text()), 128 + INOTIFY_PER_HOST * hosts
    if before >= needed:
        yield
        return
    line = f"sysctl fs.inotify.max_user_instances={needed}"
    try:
        _INOTIFY.write_text(str(needed))
    except OSError as error:
        raise LabError(
            f"Cannot start {hosts} hosts: the inotify limit of this machine is too low. Run: sudo {line}"
        ) from error
    print(f"set until the end of the benchmark: {line} (before: {before})", flush=True)
    try:
        yield
    finally:
        _INOTIFY.write_text(str(before))


def run_rollouts(
    hosts: Hosts, directory: Path, sides: Sequence[Side], fleets: Sequence[int]
) -> dict[tuple[str, int], Rollout]:
    """Run each side on each fleet twice: on clean hosts, and again without changes. Print a line for each run.

    Returns the first runs. Raises LabError if there is not enough memory.
    """
    if available_mib() < SPARE_MIB:
        raise LabError(f"Less than {SPARE_MIB} MiB of memory are available. Set --hosts to a lower number.")
    controller = Controller(directory, hosts)
    first_runs = {}
    for size in fleets:
        for side in sides:
            fleet = hosts.hosts[:size]
            controller.clean(fleet)
            for number in ("first", "second"):
                run = controller.run(side, fleet)
                print(
                    f"  {side.name}, {size} hosts, {number} run: {run.cpu / size:.2f} CPU seconds of the controller "
                    f"per host, {run.seconds / size:.2f} s of wall time per host ({run.seconds:.0f} s in total), "
                    f"{run.tasks} tasks and {run.modules} modules per host, changed={run.changed}",
                    flush=True,
                )
                if number == "first":
                    first_runs[side.name, size] = run
                elif run.changed:
                    raise BenchmarkError(f"{side.name}: the second run reports {run.changed} changes instead of 0")
    return first_runs


def build_rows(
    first_runs: dict[tuple[str, int], Rollout], sides: Sequence[Side], fleets: Sequence[int]
) -> Iterator[Row]:
    """Return the ratio of both sides, and the growth of the cost with the size of the fleet."""
    size = fleets[-1]
    costs = {side.name: Cost(first_runs[side.name, size].seconds, first_runs[side.name, size].cpu) for side in sides}
    if len(sides) == 2:
        collection_cpu, plain_cpu = (first_runs[side.name, size].cpu for side in sides)
        label = f"roll-out to {size} hosts, CPU of the controller vs a plain playbook"
        yield Row(
            label, collection_cpu / plain_cpu, "x", RATIO_GOAL, ours=costs[sides[0].name], theirs=costs[sides[1].name]
        )
    for side in sides:
        cpu_per_host = [first_runs[side.name, size].cpu / size for size in fleets]
        label = f"{side.name}, CPU for each of {size} hosts vs each of {fleets[0]}"
        # The plain playbook has no goal for its growth.
        yield Row(label, cpu_per_host[-1] / cpu_per_host[0], "x", GROWTH_GOAL if side is sides[0] else None)


def measure() -> Iterator[Row]:
    parser = argparse.ArgumentParser(description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("--hosts", nargs="+", type=int, default=FLEETS, help="sizes of the fleets, ascending")
    parser.add_argument("--only", choices=("ours", "plain"), help="one side only")
    options = parser.parse_args()
    fleets = sorted(options.hosts)
    # Keep the path short, because a socket path is limited to 107 bytes.
    directory = Path(tempfile.mkdtemp(prefix="custodes-"))
    directory.chmod(0o700)
    try:
        sides = [make_collection_side(directory)] if options.only != "plain" else []
        sides += [make_plain_side(directory)] if options.only != "ours" else []
        free_mib = available_mib()
        names = [f"host-{number}" for number in range(1, fleets[-1] + 1)]
        with raise_inotify_limit(fleets[-1]), Hosts(directory / "hosts", names) as hosts:
            used_mib = free_mib - available_mib()
            print(f"{fleets[-1]} hosts take {used_mib} MiB, {used_mib / fleets[-1]:.0f} MiB each", flush=True)
            first_runs = run_rollouts(hosts, directory, sides, fleets)
        yield from build_rows(first_runs, sides, fleets)
    finally:
        shutil.rmtree(directory, ignore_errors=True)


if __name__ == "__main__":
    sys.exit(main(measure))
