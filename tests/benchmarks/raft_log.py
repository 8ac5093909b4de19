# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Measure the log archive with `vault_rpo=10s` and SeaweedFS: the loss, the cost, and the replay.

    python -m benchmarks.raft_log [--runs 10] [--seconds 15] [--mebibytes 512] [--entries 100000] [--no-idle]

Loss: each run has its own cluster of one node. All run simultaneously, are killed one after another, and are recovered.
Cost: three nodes. The side without an archive has its services paused. The figures for a day are extrapolated,
and exclude snapshots, proofs and deletions.
Replay: simulated entries of 600 bytes onto a simulated snapshot. Ten times the entries write each key ten times.

The replay rewrites the snapshot, as its alternative does, and must also read and apply the log's entries.
"""

import argparse
import os
import re
import statistics
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.module_utils.net.deadline import start_in_thread
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.shipper import IDLE_SECONDS
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.archive import verify_file
from benchmarks._measure import Cost, Row, main, note, ratio, run, vault_version
from benchmarks.escrow import COMBINE, WithKeys
from lab import Lab, archives, sealed
from lab.faulty import FaultyS3
from lab.playbook import make_origin
from lab.raft_log import Agents, create_store, create_writer, list_lost, list_segments, prepare, recover
from lab.writer import Writer

RPO, RATE, CLIENTS, PAIRS, DAY = 10, 200, 8, 11, 86400
REPLAY = r"""
import os, sys
from pathlib import Path
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.entries import Entry
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.replay import replay
sha256, source, dest = sys.argv[1:4]
index, term, keys, count = map(int, sys.argv[4:])
# One operation of 641 bytes, which puts a value of 600 bytes under a key of 34 bytes.
PUT = b"\x0a\x81\x05\x08\x02\x1a\x22logical/3f0a8c1e-77c9/%012d\x22\xd8\x04%b"
entries = (
    Entry(index + n, term, 0, PUT % (n * 7919 % keys, os.urandom(600)), b"", 1.8e9 + n / 200)
    for n in range(1, count + 1)
)
result = replay(Path(source), sha256, entries, Path(dest), 50)
assert result.index == index + count, result.reason
"""


def measure_loss(lab, runs):
    create = partial(make_origin, lab, nodes=1, awskms=False, database=False)
    with ThreadPoolExecutor(runs) as pool:
        origins = list(pool.map(create, [f"lost-{number}" for number in range(runs)]))
    stores = [create_store(lab.seaweedfs) for _origin in origins]
    with ExitStack() as stack:
        services = [
            stack.enter_context(Agents(origin.cluster, prepare(origin.cluster), store, RPO))
            for origin, store in zip(origins, stores, strict=True)
        ]
        for agents in services:
            agents.wait_archived()
        writers = [stack.enter_context(create_writer(origin)) for origin in origins]
        time.sleep(RPO)
        killed_at = []
        for origin, agents in zip(origins, services, strict=True):
            # The kills fall on different moments between two uploads.
            time.sleep(1.1)
            agents.kill()
            origin.cluster.destroy()
            killed_at.append(time.monotonic())
    with ThreadPoolExecutor(runs) as pool:
        list(pool.map(recover, origins, stores))
    ages = []
    for origin, writer, end in zip(origins, writers, killed_at, strict=True):
        ages += [end - write.acknowledged for write in list_lost(origin, writer)]
        origin.cluster.destroy()
    yield Row(f"all nodes are killed: age of the oldest lost write in {runs} runs", max(ages, default=0), "s", RPO)


def write(origin, seconds, interval=0):
    """Write to the leader, and return the acknowledged writes per second."""
    addresses = dict.fromkeys(map(str, range(CLIENTS)), f"127.0.0.1:{origin.cluster.leader().port}")
    with Writer(addresses, str(origin.cluster.ca_file), origin.root_token, interval) as writer:
        time.sleep(seconds)
    return len(writer.writes) / seconds


def read_cpu_seconds(pid):
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return sum(map(int, fields[11:15])) / os.sysconf("SC_CLK_TCK")


def measure_service(origin, agents, seconds):
    pid = agents.leader.pid
    before = read_cpu_seconds(pid)
    rate = write(origin, seconds, CLIENTS / RATE)
    percent = 100 * (read_cpu_seconds(pid) - before) / seconds
    peak = re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{pid}/status").read_text())[1]
    yield Row(f"the service at {rate:.0f} writes per second", percent, "% of a core", 3)
    yield Row("the same, peak memory", int(peak) / 1024, "MiB", 100)


def measure_writes(origin, agents, seconds):
    def write_with_archive():
        agents.wait_archived()
        return write(origin, seconds)

    def write_without_archive():
        for agent in agents.by_node.values():
            agent.pause()
        rate = write(origin, seconds)
        for agent in agents.by_node.values():
            agent.resume()
        return rate

    ratios = [write_with_archive() / write_without_archive() for _pair in range(PAIRS)]
    note(f"raft_log: the ratios of the writes per second were {', '.join(f'{one:.2f}' for one in ratios)}")
    yield Row("the server's writes per second vs no archive", statistics.median(ratios), "x", 0.95, least=True)


def measure_replay(mebibytes, count):
    with tempfile.TemporaryDirectory(prefix="custodes-replay-benchmark-") as directory:
        source, escrow, dest = (str(Path(directory, name)) for name in ("source", "escrow", "dest"))
        # A server writes its keys in order.
        entries = sorted(WithKeys(sealed.list_kms_entries(), archives.Entries(mebibytes * 2**20, 900, 1150)))
        archives.write_archive(source, entries, level=1)
        del entries
        archives.write_archive(escrow, sealed.list_escrow_entries())
        info = verify_file(source)
        combination = run([sys.executable, "-c", COMBINE, info.sha256, source, escrow, dest])
        replay = [sys.executable, "-c", REPLAY, info.sha256, source, dest, str(info.index), str(info.term), str(count)]
        pair = (run([*replay, str(count)]), combination)
        yield ratio(f"replay of {count:,} entries onto {mebibytes} MiB vs the escrow's combination", [pair], 1.5)
        tenfold = run([*replay, str(10 * count)])
        yield Row("the same with ten times the entries", tenfold.seconds, "s", ours=Cost.of([tenfold]))


class Traffic:
    """The requests and the stored bytes of an archive, from now on."""

    def __init__(self, s3, store, proxy):
        self._s3, self._store, self._proxy = s3, store, proxy
        self._requests, self._segments = len(proxy.seen), list_segments(s3, store)

    def extrapolate(self, what, seconds):
        requests = len(self._proxy.seen) - self._requests
        stored = sum(size for key, size in list_segments(self._s3, self._store).items() if key not in self._segments)
        return [
            Row(f"a day {what}, from {seconds} s", requests * DAY / seconds, "requests"),
            Row("the same, stored", stored * DAY / seconds / 2**20, "MiB"),
        ]


@contextmanager
def start_archived(lab, name, nodes):
    """Yield a cluster, its agents and their traffic after the first snapshot and the first proof."""
    origin = make_origin(lab, name, nodes=nodes, awskms=False, database=False, wait_voters=True)
    with FaultyS3(lab.seaweedfs.endpoint) as proxy:
        store = create_store(lab.seaweedfs, proxy.endpoint)
        with Agents(origin.cluster, prepare(origin.cluster), store, RPO) as agents:
            agents.leader.run("raft-log", "--prove")
            agents.wait_archived()
            yield origin, agents, Traffic(lab.seaweedfs, store, proxy)
    origin.cluster.destroy()


def measure_idle(lab):
    with start_archived(lab, "idle", 1) as (_origin, _agents, traffic):
        # An idle service stores one segment in each period, and may be late by a part of its objective.
        time.sleep(IDLE_SECONDS + RPO)
        return traffic.extrapolate("without writes", IDLE_SECONDS)


def measure():
    parser = argparse.ArgumentParser(description=__doc__)
    for name, default in {"runs": 10, "seconds": 15, "mebibytes": 512, "entries": 100_000}.items():
        parser.add_argument(f"--{name}", type=int, default=default)
    parser.add_argument("--no-idle", action="store_true", help="omit the idle cluster, which takes five minutes")
    options = parser.parse_args()
    note(f"raft_log: {vault_version()}")
    with Lab() as lab:
        # The threads must not both create these.
        _shared = lab.seaweedfs, lab.authority
        idle = None if options.no_idle else start_in_thread(measure_idle, lab)
        yield from measure_loss(lab, options.runs)
        with start_archived(lab, "busy", 3) as (origin, agents, traffic):
            yield from measure_service(origin, agents, options.seconds)
            yield from traffic.extrapolate("at that rate", options.seconds)
            yield from measure_writes(origin, agents, RPO / 2)
        yield from measure_replay(options.mebibytes, options.entries)
        if idle:
            yield from idle.result()


if __name__ == "__main__":
    sys.exit(main(measure))
