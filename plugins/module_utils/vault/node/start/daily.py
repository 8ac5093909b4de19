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
from ..check_results import FAILED, NOT_CHECKED, PASSED
from ..raft_data import PEERS
from .check import UNREADABLE, Membership, Outcome, check_start, read_membership
from .left_out import is_newer_than_server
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
    membership, state = read_membership(run, service), {}
    with suppress(FileNotFoundError, FileError):
        state = read_own_json(state_file)
    if if_due:
        is_written = not metrics_file or os.path.exists(metrics_file)
        is_recent = 0 <= time.time() - state.get("time", 0) < _MAX_AGE
        if is_written and is_recent and state.get("fingerprint") == _take_fingerprint(run, service, membership):
            return None
        time.sleep(max(_find_turn(membership) - time.time() % _PERIOD, 0))
    fingerprint, unit = _take_fingerprint(run, service, membership), Systemd(run).find(service)
    outcome = check_start(run, service)
    # 0 has passed, 1 is open, and 2 has a failure, which may be uncertain. Some nodes never do better than 1 or 2.
    rank = (outcome.result != PASSED) + outcome.has_failed
    best_rank = min(rank, state.get("best_rank", {}).get(unit.invocation, rank))
    is_open = outcome.result == NOT_CHECKED and bool(unit.main_pid)
    is_in_doubt = is_open and (rank > best_rank or is_newer_than_server(unit, _list_settings(service)))
    if metrics_file:
        textfile.write(metrics_file, render_metrics(outcome, membership, labels, time.time(), is_in_doubt=is_in_doubt))
    if outcome.result == FAILED or is_in_doubt:
        fingerprint = ""
    write_json(state_file, {"fingerprint": fingerprint, "time": time.time(), "best_rank": {unit.invocation: best_rank}})
    return outcome


def render_metrics(
    outcome: Outcome, membership: Membership, labels: Mapping[str, str], now: float, *, is_in_doubt: bool = False
) -> str:
    """Return the content of the metrics file."""
    # Broken files hide the node's ID, and must not keep it from counting against the quorum.
    may_vote = outcome.result == FAILED and bool(membership.voters) and membership.node_id not in membership.members
    gauges = [
        ("passed", "Whether the check has shown that the server would start again.", outcome.result == PASSED),
        ("failed", "Whether the check has shown that the server would not start again.", outcome.result == FAILED),
        ("in_doubt", "Whether the check cannot judge a change since the server's start.", is_in_doubt),
        ("is_voter", "Whether this node votes.", may_vote or membership.node_id in membership.voters),
        ("voters", "Number of voters in this node's data.", len(membership.voters)),
        ("timestamp_seconds", "Time of the last check.", now),
    ]
    return textfile.render_gauges("vault_start_check_", [(name, text, [(labels, one)]) for name, text, one in gauges])


def _find_turn(membership: Membership) -> int:
    """All nodes have the same list of members, so they take turns without talking to each other."""
    position = sum(member < membership.node_id for member in membership.members)
    return position * _TURN % _PERIOD


def _list_settings(service: str) -> list[str]:
    """Return the files of a start that no routine replaces, unlike a certificate, as far as they can be found."""
    paths: list[str] = []
    with suppress(*UNREADABLE):
        start = read_start(service)
        paths += [*start.unit_files, *start.environment_files]
        paths += [file.name for file in start.config.files]
        paths.append(os.path.join(start.identity.data_path, PEERS))
    return paths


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
