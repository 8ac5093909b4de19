# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The faults of the estate. Its seed selects their order, their hosts and the number of lines."""

from __future__ import annotations

import time
from contextlib import contextmanager
from functools import partial

from lab.hosts import USER
from lab.processes import wait_for

from . import judge
from .estate import BACKENDS, HOSTS, LOCAL_FILE_BYTES, SMALL_QUEUE_BYTES

BACKLOG_LINES = 300

_PADDING = b"x" * 2000
_IN_TRANSIT_SECONDS = 10
"""The plain proof does not count younger lines as waiting."""
_KILL_SESSIONS = f"""
for session in $(ps -o pid= -u {USER}); do
    pending=$session
    while [ -n "$pending" ]; do
        found="$found $pending"
        pending=$(ps -o pid= --ppid "$(echo $pending)")
    done
done
kill -KILL $found || true
"""


def cause_all(estate):
    """Cause each fault once. Afterward, each backend lacks lines, and no line waits."""
    faults = [
        partial(_wipe, backend="secondary"),
        _overflow,
        *(partial(_interrupt, backends=backends) for backends in (BACKENDS[:1], BACKENDS[1:], BACKENDS)),
        *(partial(_rotate, pattern=pattern) for pattern in ("app.{}.log", "app.log.{}")),
    ]
    estate.random.shuffle(faults)
    for fault in faults:
        _write_some(estate)
        fault(estate)
    _write_some(estate)
    estate.wait_for_empty_queues()


@contextmanager
def backlog(estate):
    """Let lines wait for one backend, which accepts the marker lines and answers searches."""
    gate = estate.gates[estate.random.choice(BACKENDS)]
    gate.allowance = 0
    try:
        for host in HOSTS:
            estate.write(host, BACKLOG_LINES)
        old_at = time.time() + _IN_TRANSIT_SECONDS
        wait_for("the lines count as a backlog", lambda: time.time() > old_at)
        yield
    finally:
        gate.allowance = None


def kill_sessions(estate, host):
    """Kill the ssh sessions of a host with their modules and programs."""
    estate.hosts.run(host, "sh", "-c", _KILL_SESSIONS)


def fill_local_copy(estate, host, size):
    """Write lines that compress badly, until the archives are larger than `size`."""
    local = estate.directory / host / "local"
    while sum(file.stat().st_size for file in local.glob("*.gz")) <= size:
        # Each line is longer than the window of gzip.
        padding = estate.random.randbytes(LOCAL_FILE_BYTES // 20).hex().encode()
        estate.write(host, 40, padding)
    # Fluent Bit rotates a full file before it writes the next line.
    estate.write(host, 1)


def _write_some(estate):
    for host in HOSTS:
        estate.write(host, estate.random.randint(50, 400))


def _wipe(estate, backend):
    estate.wait_for_empty_queues()
    estate.wipe(backend)


def _overflow(estate):
    """Write more than the primary's queue holds."""
    host = estate.random.choice(HOSTS)
    with _outage(estate, ["primary"]):
        for _ in range(3):
            estate.write(host, SMALL_QUEUE_BYTES // len(_PADDING) // 2, _PADDING)
    estate.wait_for_empty_queues()
    arrived = judge.count_texts(estate.read_backend(host, "primary"))
    assert arrived.total() < estate.writers[host].ledger.total()


def _interrupt(estate, backends):
    """Restart a Fluent Bit in an outage, so that it sends its queue to all outputs again."""
    host = estate.random.choice(HOSTS)
    with _outage(estate, backends):
        _write_some(estate)
        if estate.random.random() < 0.5:
            estate.hosts.run(host, "systemctl", "kill", "--signal=KILL", "fluent-bit")
        estate.hosts.run(host, "systemctl", "restart", "fluent-bit")
        _write_some(estate)


def _rotate(estate, pattern):
    for writer in estate.writers.values():
        writer.write(20)
        writer.rotate(pattern)


@contextmanager
def _outage(estate, backends):
    for backend in backends:
        estate.gates[backend].is_down = True
    try:
        yield
    finally:
        for backend in backends:
            estate.gates[backend].is_down = False
