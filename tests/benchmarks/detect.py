# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare the agent's scan with detect.sh, a typical operator script, on hosts with 400 and with 5,000 processes.

    python -m benchmarks.detect

Both query the same two servers on loopback. The scan is measured as the role installs it, with the resident process,
whose CPU time is included, and also without it. One process in five runs between two scans; the others are idle.

The benchmark needs root. It runs in its own PID and network namespaces, with empty temporary directories, because the
processes and files of this machine would distort the comparison.
"""

from __future__ import annotations

import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.module_utils.agent import zipapp
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.scanners import idle
from benchmarks._measure import BenchmarkError, Row, Run, main, note, ratio, run
from lab.pki import Authority
from lab.processes import wait_for
from lab.receiver import Receiver

WALL_GOAL = 1.0
CPU_GOALS = {400: 1.0, 5000: 0.4}
"""Ratio of the CPU times by number of processes."""
RSS_GOAL = 30  # MiB
RUNS = 2 * idle.MAX_SKIPPED_SCANS
"""The resident process checks idle processes too in one of MAX_SKIPPED_SCANS scans. The mean includes these scans."""
SCRIPT = Path(__file__).with_name("detect.sh")
NAMESPACE = ["unshare", "--pid", "--net", "--fork", "--mount-proc", "--kill-child"]
IN_NAMESPACE_VARIABLE = "BENCHMARK_IN_NAMESPACE"
"""Environment variable that marks the process inside the namespaces."""


def host_python() -> str:
    """Return the system's Python, which runs the service on a host, not the one of .venv."""
    path = os.pathsep.join(
        directory
        for directory in os.environ["PATH"].split(os.pathsep)
        if Path(directory) != Path(sys.executable).parent
    )
    return "/usr/bin/python3" if os.access("/usr/bin/python3", os.X_OK) else shutil.which("python3", path=path) or ""


@contextmanager
def busy_host(count: int) -> Iterator[list[int]]:
    """Start sleeping processes, and yield their IDs."""
    sleep = shutil.which("sleep") or "sleep"
    environment = {"PATH": os.defpath, "HOME": "/", "LANG": "C.UTF-8"}
    pids = [os.posix_spawn(sleep, ["sleep", f"3600.{number}"], environment) for number in range(count)]
    try:
        yield pids
    finally:
        for pid in pids:
            os.kill(pid, signal.SIGKILL)
            os.waitpid(pid, 0)


def wake(pids: list[int]) -> None:
    """Make each process run for a moment."""
    for number, state in ((signal.SIGSTOP, os.WUNTRACED), (signal.SIGCONT, os.WCONTINUED)):
        for pid in pids:
            os.kill(pid, number)
            os.waitpid(pid, state)


def write_config(directory: Path, server: str, ca_file: Path) -> Path:
    """Write the configuration file of the agent, and return its path."""
    file = directory / "detect.json"
    content = {
        "state_directory": str(directory / "state"),
        "log_directory": str(directory / "log"),
        "infrastructure": {
            "log_store": {"type": "loki", "url": server, "ca_cert": str(ca_file)},
            "vault": [{"name": "vault", "url": server, "ca_cert": str(ca_file)}],
        },
    }
    file.write_text(json.dumps(content))
    file.chmod(0o600)
    for name in ("state", "log"):
        (directory / name).mkdir(mode=0o700)
    return file


def compare(directory: Path, agent: Path, count: int) -> Iterator[Row]:
    """Run the scan with and without the resident process, and the script, in turns."""
    authority = Authority(directory / "pki")
    with Receiver(certificate=authority.issue("server")) as server, busy_host(count) as pids:
        server.answer("v1/sys/health", body={"initialized": True, "sealed": False, "standby": False})
        server.answer("ready")
        config = ["--config", str(write_config(directory, server.https, authority.ca_file))]
        (directory / "baseline").touch()
        script = {"BASELINE": str(directory / "baseline"), "ALERTS": str(directory / "alerts")}
        script |= {"VAULT": server.https, "LOKI": server.https, "CACERT": str(authority.ca_file)}
        service = {"CUSTODES_SOCKET": str(directory / "socket"), "CUSTODES_CONFIG_COPY": str(directory / "copy.json")}
        with subprocess.Popen(
            [agent, "detect", "--serve", *config], env=service | {"MALLOC_ARENA_MAX": "1"}
        ) as resident:
            try:
                wait_for("the resident process listens", (directory / "socket").exists, 30)

                def scan(environment: dict[str, str]) -> Run:
                    before = idle.read_cpu_time(str(resident.pid))
                    result = run([str(agent), "detect", "--run", *config], environment)
                    time.sleep(0.05)  # The resident process collects its garbage after it has answered.
                    if any(word in result.output for word in ("MEDIUM", "HIGH", "CRITICAL")):
                        raise BenchmarkError(f"the host is not clean: {result.output}")
                    return replace(result, cpu=result.cpu + (idle.read_cpu_time(str(resident.pid)) - before) / 1e9)

                rounds = []
                for _number in range(RUNS + 1):
                    wake(pids[::5])
                    rounds.append((scan(service), run(["sh", str(SCRIPT)], script), scan({})))
                status = Path(f"/proc/{resident.pid}/status").read_text()
            finally:
                resident.kill()
    # The first round does not count: it writes the baseline, and the caches of Python and of the kernel are cold.
    with_resident, theirs, alone = zip(*rounds[1:], strict=True)
    yield ratio(f"scan of {count} processes vs a shell script", zip(with_resident, theirs, strict=True), WALL_GOAL)
    script_cpu = sum(one.cpu for one in theirs)
    yield Row("the same in CPU", sum(one.cpu for one in with_resident) / script_cpu, "x", CPU_GOALS[count])
    yield Row("the same in CPU, without the resident process", sum(one.cpu for one in alone) / script_cpu, "x")
    yield Row(
        "peak memory of the resident process", int(status.partition("VmHWM:")[2].split()[0]) / 1024, "MiB", RSS_GOAL
    )


def enter_namespace() -> None:
    """Run this program again inside new namespaces, and then exit."""
    if IN_NAMESPACE_VARIABLE not in os.environ:
        if os.geteuid() != 0 or subprocess.run([*NAMESPACE, "true"], check=False).returncode != 0:
            note("detect: not measured, because only root can scan a host")
            sys.exit(0)
        command = [*NAMESPACE, sys.executable, "-m", "benchmarks.detect"]
        sys.exit(subprocess.run(command, env={**os.environ, IN_NAMESPACE_VARIABLE: "1"}, check=False).returncode)
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)


def measure() -> Iterator[Row]:
    content = zipapp.build(host_python())
    for path in ("/tmp", "/var/tmp", "/dev/shm", "/usr/local/sbin"):
        if not Path(__file__).is_relative_to(path):
            subprocess.run(["mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", path], check=True)
    agent = Path("/usr/local/sbin/custodes")
    agent.write_bytes(content)
    agent.chmod(0o755)
    for count in CPU_GOALS:
        with tempfile.TemporaryDirectory(prefix="custodes-detect-", dir="/var/tmp") as name:
            yield from compare(Path(name), agent, count)


if __name__ == "__main__":
    enter_namespace()
    sys.exit(main(measure))
