# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare a recovery onto three blank hosts with a shell script that works on all hosts in parallel.

    python -m benchmarks.rebuild --repeats 1 [--script-only]

The lost cluster is OpenBao with a Shamir seal, its own PKI and the default timings. Each side gets new hosts and the
same store. The time ends when an unchanged client reads a secret through a TCP load balancer, which already lists the
new hosts. That client has its old token, and verifies the balancer's name with the old CA. Each side must then go on
until three nodes vote, and a new snapshot is stored.

The script gets its configuration files ready for the new hosts, has the root token, and makes the keys on the
controller. Its backup is `snapshot save` and `curl`. It checks nothing beforehand, cannot resume, and updates no kit.
As in the README, protect_vault has got the key shares. Its restore test lets the playbook write the data directory.
As in recover.py, the ratio counts the mean wait for the script's first election. The playbook has no such wait.
"""

import argparse
import hashlib
import http.client
import os
import socket
import ssl
import statistics
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from pathlib import Path
from types import SimpleNamespace

from benchmarks._measure import BenchmarkError, Cost, Row, main, note, run
from benchmarks.recover import MEAN_ELECTION_SECONDS, TIMEOUT, parse_election_seconds, print_steps
from lab import handmade
from lab.balancer import balance_connections
from lab.binaries import server
from lab.sites import BUCKET, check
from lab.total_loss import DOMAIN, RECOVER, start_world

GOAL = 0.75
BALANCER = f"active.{DOMAIN}"
SIZE = 3
SCRIPT = Path(__file__).with_name("rebuild.sh")


def run_playbook(world):
    started = time.time()
    finished = check(world.start(*RECOVER, **world.takeover).finish(TIMEOUT))
    print_steps(finished.record["steps"], started)


def run_script(world):
    directory = Path(tempfile.mkdtemp(prefix="run-", dir=world.lab.directory))
    for host in world.hosts:
        files = {**world.list_server_files(host), handmade.CA: world.ca_file.read_text()}
        for name, text in files.items():
            file = directory / f"{host.name}{name}"
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_text(text)
    (directory / "vault").symlink_to(server().path)
    environment = {
        "PATH": f"{directory}{os.pathsep}{os.environ['PATH']}",
        "HOME": str(directory),
        "no_proxy": "*",
        "NO_PROXY": "*",
        "NAMES": " ".join(host.name for host in world.hosts),
        "ADDRESSES": " ".join(host.address for host in world.hosts),
        "SSH_CONFIG": str(world.ssh_config),
        "SET_UP": handmade.SET_UP,
        "BUCKET": f"{world.s3.endpoint}/{BUCKET}",
        "BUCKET_KEY": f"{world.s3.access_key}:{world.s3.secret_key}",
        "SNAPSHOT": max(world.list_snapshots()),
        "CHECKSUM": hashlib.sha256(server().path.read_bytes()).hexdigest(),
        "SHARES": " ".join(world.shares),
        "TOKEN": world.token,
        "BALANCER": BALANCER,
    }
    run(["bash", str(SCRIPT)], environment, name="the shell script rebuild.sh", timeout=TIMEOUT)


def add_balancer_name(world):
    """Put the name that the clients verify into the certificate of the old node."""
    (host,) = world.hosts
    issued = world.write("pki/issue/servers", common_name=host.name, alt_names=BALANCER, ip_sans=host.address)
    script = f'printf %s "$1" > {handmade.CERTIFICATE}; printf %s "$2" > {handmade.KEY}'
    world.run(host, f"{script}; systemctl reload {handmade.SERVICE}", issued["certificate"], issued["private_key"])


def await_read(world, port, has_ended):
    """Return the moment of the client's first read, or None. Its retries take the place of health checks."""
    context = ssl.create_default_context(cafile=world.ca_file)
    while not has_ended.wait(0.1):
        with suppress(OSError, http.client.HTTPException), closing(http.client.HTTPSConnection(BALANCER)) as client:
            plain = socket.create_connection(("127.0.0.1", port), 2)
            client.sock = context.wrap_socket(plain, server_hostname=BALANCER)
            client.request("GET", "/v1/apps/first", headers={"X-Vault-Token": world.token})
            if client.getresponse().status == 200:
                return time.monotonic()
    return None


def time_client(world, side):
    """Run one side, and return the seconds until the client's first read."""
    nodes = [SimpleNamespace(address=f"https://{host.address}:8200") for host in world.hosts]
    has_ended = threading.Event()
    with balance_connections(nodes) as port, ThreadPoolExecutor(1) as pool:
        started, read = time.monotonic(), pool.submit(await_read, world, port, has_ended)
        try:
            side(world)
        finally:
            has_ended.set()
    if read.result() is None:
        raise BenchmarkError(f"The client has read nothing during {side.__name__}.")
    seconds = read.result() - started
    note(f"rebuild: {side.__name__}: first read after {seconds:.1f} s, end after {time.monotonic() - started:.1f} s")
    return seconds


def measure_side(world, side):
    """Return the seconds of one side, after the same verification for both."""
    world.reset()
    world.blank(SIZE)
    snapshots = world.list_snapshots()
    seconds = time_client(world, side)
    outcome = {
        "voters": len(world.list_voters()) == SIZE,
        "secret": all(world.ask(host, "apps/first").get("value") for host in world.hosts),
        "snapshot": world.list_snapshots() > snapshots,
    }
    if not all(outcome.values()):
        raise BenchmarkError(f"{side.__name__} has not completed the recovery: {outcome}")
    if side is run_playbook:
        return seconds
    election = parse_election_seconds(
        world.run(host, f"journalctl -o cat -u {handmade.SERVICE}") for host in world.hosts
    )
    note(f"rebuild: {side.__name__} has waited {election:.1f} s for the first election")
    return seconds - election + MEAN_ELECTION_SECONDS


def measure(arguments):
    ours, theirs = [], []
    with start_world("openbao", 1, quick=False) as world:
        add_balancer_name(world)
        world.protect(vault_key_shares=world.shares)
        world.s3.s3().upload_file(str(server().path), BUCKET, "script/program")
        world.lose()
        for _repeat in range(arguments.repeats):
            theirs.append(measure_side(world, run_script))
            if not arguments.script_only:
                ours.append(measure_side(world, run_playbook))
    case = f"{server()} from three blank hosts to a client's first read"
    if arguments.script_only:
        yield Row(f"{case}, with a shell script", statistics.median(theirs), "s")
        return
    ratio = statistics.median(one / other for one, other in zip(ours, theirs, strict=True))
    costs = {"ours": Cost(statistics.median(ours)), "theirs": Cost(statistics.median(theirs))}
    yield Row(f"{case}, vs a shell script", ratio, "x", GOAL, **costs)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--repeats", type=int, default=3)
    parser.add_argument("--script-only", action="store_true")
    parsed = parser.parse_args()
    sys.exit(main(lambda: measure(parsed)))
