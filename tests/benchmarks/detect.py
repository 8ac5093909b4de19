# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare the agent's scan with detect.sh, a typical operator script, on a host that runs 400 processes.

    python -m benchmarks.detect

Both query the same two servers on loopback. A second measurement is the CPU time of a scan of 5,000 processes and 2,000
listeners in a simulated /proc. If they do not run as root, both see fewer processes.

As root, the benchmark runs in its own PID namespace. Unlike the script, the scan also inspects the networks of
containers and reads more about suspicious processes, so other processes of the machine would distort the comparison.
"""

from __future__ import annotations

import json
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.module_utils.agent import zipapp
from benchmarks._measure import BenchmarkError, Row, cpu_ratio, main, note, ratio, run
from lab.pki import Authority
from lab.processes import spawn
from lab.receiver import Receiver

RATIO_GOAL = 1.0
RSS_GOAL = 30  # MiB
CPU_GOAL = 1.0  # seconds
RUNS = 31
PROCESSES = 400
MANY_PROCESSES, MANY_LISTENERS = 5000, 2000
SCRIPT = Path(__file__).with_name("detect.sh")
ISOLATION_FLAGS = ["-I", "-S"]
NAMESPACE = ["unshare", "--pid", "--fork", "--mount-proc", "--kill-child"]
IN_NAMESPACE_VARIABLE = "BENCHMARK_IN_NAMESPACE"
"""Environment variable that marks the process inside the PID namespace."""

# Prints the peak memory of the scan and of each of its child processes when they end. ru_maxrss is unsuitable: it
# includes the memory of the parent at the fork.
_PEAK_MEMORY_SCRIPT = """
import os, runpy, sys
end = os._exit
def exit_with_peak(code):
    status = open("/proc/self/status", "rb").read()
    os.write(1, b"PEAK %s\\n" % status.partition(b"VmHWM:")[2].split()[0])
    end(code)
os._exit = exit_with_peak
sys.argv = sys.argv[1:]
runpy.run_path(sys.argv[0], run_name="__main__")
"""
_LARGE_SCAN_SCRIPT = """
import datetime, resource, sys
sys.path.insert(0, sys.argv[1])
from custodes.detection import procfs
from custodes.detection.scanners import listeners, processes
today = datetime.date.today().isoformat()
proc = procfs.Proc(sys.argv[2])
found = [
    processes.scan(proc, processes.Options.from_config({})),
    listeners.scan(proc, listeners.Options.from_config({}, today)),
]
used = resource.getrusage(resource.RUSAGE_SELF)
cpu_seconds = used.ru_utime + used.ru_stime
print(cpu_seconds, *(len(scan.findings) for scan in found), *(len(scan.blind_spots) for scan in found))
"""


def host_python() -> str:
    """Return the system's Python, which runs the service on a host, not the one of .venv."""
    path = os.pathsep.join(
        directory
        for directory in os.environ["PATH"].split(os.pathsep)
        if Path(directory) != Path(sys.executable).parent
    )
    return "/usr/bin/python3" if os.access("/usr/bin/python3", os.X_OK) else shutil.which("python3", path=path) or ""


@contextmanager
def busy_host(directory: Path) -> Iterator[None]:
    """Start sleeping processes until the host has PROCESSES processes, and stop them at the end."""
    sleep = shutil.which("sleep") or "sleep"
    existing = sum(entry.name.isdigit() for entry in Path("/proc").iterdir())
    with (directory / "sleepers.log").open("wb") as log:
        sleepers = [
            spawn([sleep, "3600"], log, env={"PATH": os.defpath}, cwd=directory)
            for _unused in range(existing, PROCESSES)
        ]
    try:
        yield
    finally:
        for sleeper in sleepers:
            sleeper.kill()
        for sleeper in sleepers:
            sleeper.wait()


def write_config(directory: Path, server: str, ca_file: Path) -> Path:
    """Write the configuration file of the agent, and return its path."""
    file = directory / "detect.json"
    content = {
        "state_directory": str(directory / "state"),
        "log_directory": str(directory / "log"),
        # Simulates a host without findings. The script reads the owner of every listener, even of allowed ones.
        "listeners": {"allowed": [{"port": "1-65535", "reason": "listeners of this machine"}]},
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


def compare_with_script(directory: Path, agent: Path) -> Iterator[Row]:
    """Run the scan and the script alternately."""
    authority = Authority(directory / "pki")
    with Receiver(certificate=authority.issue("server")) as server, busy_host(directory):
        server.answer("v1/sys/health", body={"initialized": True, "sealed": False, "standby": False})
        server.answer("ready")
        file = write_config(directory, server.https, authority.ca_file)
        arguments = [str(agent), "detect", "--run", "--config", str(file)]
        baseline = directory / "baseline"
        baseline.touch()
        environment = {
            "BASELINE": str(baseline),
            "ALERTS": str(directory / "alerts"),
            "VAULT": server.https,
            "LOKI": server.https,
            "CACERT": str(authority.ca_file),
        }
        pairs = []
        for number in range(RUNS + 1):
            # The order is ours, theirs, theirs, ours, because a run is slower after a run of the other side.
            script = run(["sh", str(SCRIPT)], environment) if number % 2 else None
            pairs.append((run(arguments), script or run(["sh", str(SCRIPT)], environment)))
        # The first pair does not count: it writes the baseline, and the caches of Python and of the kernel are cold.
        del pairs[0]
        lines = run([host_python(), *ISOLATION_FLAGS, "-c", _PEAK_MEMORY_SCRIPT, *arguments]).output.splitlines()
        peaks = [int(line.split()[1]) / 1024 for line in lines if line.startswith("PEAK ")]
    row = ratio(f"scan of a host with {PROCESSES} processes vs a shell script", pairs, RATIO_GOAL)
    yield row
    yield cpu_ratio(row)
    yield Row(f"scan, peak memory of the largest of its {len(peaks)} processes", max(peaks), "MiB", RSS_GOAL)


def measure_large_host(directory: Path, agent: Path) -> Iterator[Row]:
    """Run the scanners on a simulated /proc."""
    proc = directory / "proc"
    make_proc(proc)
    results = [
        run([host_python(), *ISOLATION_FLAGS, "-c", _LARGE_SCAN_SCRIPT, str(agent), str(proc)]).output.split()
        for _unused in range(3)
    ]
    seconds = statistics.median(float(row[0]) for row in results)
    findings, blind_spots = tuple(map(int, results[0][1:3])), tuple(map(int, results[0][3:5]))
    if findings != (0, MANY_LISTENERS) or any(blind_spots):
        raise BenchmarkError(f"processes and listeners have {findings} findings and {blind_spots} blind spots")
    yield Row(f"scan of {MANY_PROCESSES} processes and {MANY_LISTENERS} listeners", seconds, "s of CPU", CPU_GOAL)


def make_proc(proc: Path) -> None:
    """Create a simulated /proc of a large host. Every process has some open files, and 2,000 processes listen."""
    net = proc / "net"
    net.mkdir(parents=True)
    head = "  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode\n"
    tail = "00000000:0000 {state} 00000000:00000000 00:00000000 00000000     0        0 {inode} 1 0000 100 0 0 10 0\n"
    listening = [
        f"{number:4}: 00000000:{10000 + number:04X} " + tail.format(state="0A", inode=500000 + number)
        for number in range(MANY_LISTENERS)
    ]
    (net / "tcp").write_text(head + "".join(listening))
    for name in ("tcp6", "udp", "udp6"):
        (net / name).write_text(head)
    (proc / "stat").write_text("btime 1700000000\n")
    (proc / "uptime").write_text("100000.00 200000.00\n")
    ports = proc / "sys" / "net" / "ipv4"
    ports.mkdir(parents=True)
    (ports / "ip_local_port_range").write_text("32768\t60999\n")
    (proc / "self").symlink_to("1")
    for number in range(MANY_PROCESSES):
        pid = 1 + number
        directory = proc / str(pid)
        (directory / "fd").mkdir(parents=True)
        (directory / "ns").mkdir()
        name = f"worker-{number % 50}"
        # Fields 9 to 21 and 23 to 52 are constant. Field 22 is the start time.
        stat = f"{pid} ({name}) S 1 {pid} {pid} 0 -1 {'0 ' * 13}{1000 + number}{' 0' * 30}\n"
        (directory / "stat").write_text(stat)
        (directory / "comm").write_text(f"{name}\n")
        (directory / "cmdline").write_bytes(f"/usr/sbin/{name}\0--number\0{number}\0".encode())
        (directory / "status").write_text(f"Name:\t{name}\nState:\tS\nPid:\t{pid}\nPPid:\t1\nUid:\t0\t0\t0\t0\n")
        (directory / "mountinfo").write_text("22 1 0:20 / /proc rw,nosuid - proc proc rw\n")
        (directory / "cgroup").write_text(f"0::/system.slice/{name}.service\n")
        for link, target in (("exe", f"/usr/sbin/{name}"), ("cwd", "/"), ("root", "/")):
            (directory / link).symlink_to(target)
        for kind in ("mnt", "net", "pid"):
            (directory / "ns" / kind).symlink_to(f"{kind}:[4026531840]")
        for descriptor in range(6):
            (directory / "fd" / str(descriptor)).symlink_to(f"/var/log/{name}")
        if number < MANY_LISTENERS:
            (directory / "fd" / "6").symlink_to(f"socket:[{500000 + number}]")


def enter_namespace() -> None:
    """If the user may create a PID namespace, run this program again inside a new one, and then exit."""
    if IN_NAMESPACE_VARIABLE in os.environ:
        return
    if os.geteuid() == 0 and subprocess.run([*NAMESPACE, "true"], check=False).returncode == 0:
        command = [*NAMESPACE, sys.executable, "-m", "benchmarks.detect"]
        sys.exit(subprocess.run(command, env={**os.environ, IN_NAMESPACE_VARIABLE: "1"}, check=False).returncode)
    note("detect: the results include other processes of this machine, because only root can create a PID namespace")


def measure() -> Iterator[Row]:
    with tempfile.TemporaryDirectory(prefix="custodes-detect-") as name:
        directory = Path(name)
        agent = directory / "custodes"
        agent.write_bytes(zipapp.build(host_python()))
        agent.chmod(0o755)
        yield from compare_with_script(directory, agent)
        yield from measure_large_host(directory, agent)


if __name__ == "__main__":
    enter_namespace()
    sys.exit(main(measure))
