# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The scheduled check of a node, and its metrics. A timer calls it every ten minutes on all nodes."""

from __future__ import annotations

import hashlib
import os
import time
from collections.abc import Mapping
from contextlib import suppress

from ....base.disk.files import read_own_json, write_json
from ....base.errors import FileError
from ....base.host import textfile
from ....base.host.commands import Runner
from ....base.host.systemd import Systemd
from ..check_results import FAILED, PASSED
from ..raft_data import PEERS
from .check import UNREADABLE, Membership, Outcome, check_start, read_membership
from .on_disk import read_start

_PERIOD, _TURN = 600, 60
"""Seconds between two calls of the timer, and between the checks of two nodes."""
_MAX_AGE = 86400


def run_check(
    run: Runner, service: str, metrics_file: str, labels: Mapping[str, str], *, if_due: bool
) -> Outcome | None:
    """Check the node, and write the metrics unless their file is "". Raises FileError.

    With `if_due`, wait for this node's turn. Return None if a check of the last day is still valid and has not failed.
    """
    # A reboot deletes this file, and may have changed anything.
    state_file = f"/run/custodes-start-check-{service}.json"
    membership = read_membership(run, service)
    if if_due:
        is_written = not metrics_file or os.path.exists(metrics_file)
        if is_written and _is_current(state_file, _take_fingerprint(run, service, membership)):
            return None
        time.sleep(max(_find_turn(membership) - time.time() % _PERIOD, 0))
    fingerprint = _take_fingerprint(run, service, membership)
    outcome = check_start(run, service)
    if metrics_file:
        textfile.write(metrics_file, render_metrics(outcome, membership, labels, time.time()))
    write_json(state_file, {"fingerprint": "" if outcome.result == FAILED else fingerprint, "time": time.time()})
    return outcome


def render_metrics(outcome: Outcome, membership: Membership, labels: Mapping[str, str], now: float) -> str:
    """Return the content of the metrics file."""
    # Broken files hide the node's ID, and must not keep it from counting against the quorum.
    may_vote = outcome.result == FAILED and bool(membership.voters) and membership.node_id not in membership.members
    gauges = [
        ("passed", "Whether the check has shown that the server would start again.", outcome.result == PASSED),
        ("failed", "Whether the check has shown that the server would not start again.", outcome.result == FAILED),
        ("is_voter", "Whether this node votes.", may_vote or membership.node_id in membership.voters),
        ("voters", "Number of voters in this node's data.", len(membership.voters)),
        ("timestamp_seconds", "Time of the last check.", now),
    ]
    return textfile.render_gauges("vault_start_check_", [(name, text, [(labels, one)]) for name, text, one in gauges])


def _find_turn(membership: Membership) -> int:
    """All nodes have the same list of members, so they take turns without talking to each other."""
    position = sum(member < membership.node_id for member in membership.members)
    return position * _TURN % _PERIOD


def _is_current(state_file: str, fingerprint: str) -> bool:
    with suppress(FileNotFoundError, FileError):
        state = read_own_json(state_file)
        return bool(state["fingerprint"] == fingerprint and 0 <= time.time() - state["time"] < _MAX_AGE)
    return False


def _take_fingerprint(run: Runner, service: str, membership: Membership) -> str:
    """Return a text that changes with a restart, and with the content, owner or mode of each file that it reads."""
    facts: list[object] = [membership, Systemd(run).attempt("is-enabled", service).stdout]
    facts.append(Systemd(run).find(service).invocation)
    paths = ["/etc/fstab"]
    try:
        start = read_start(service)
        paths += start.unit_files
        paths += start.list_needed_files()
        paths.append(os.path.join(start.identity.data_path, PEERS))
    except UNREADABLE as error:
        facts.append(str(error))
    for path in paths:
        with suppress(OSError):
            facts += [path, os.stat(path).st_ino, os.stat(path).st_ctime_ns]
    return hashlib.sha256(repr(facts).encode()).hexdigest()
