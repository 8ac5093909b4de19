# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Guard one step on this host: record what works before it, compare afterward, and undo it at the first difference.

The comparison and the undo run on the host in one call, so that clients meet a broken server only for a moment.
"""

from __future__ import annotations

import hashlib
import json
import os
import time
from collections.abc import Mapping, Sequence
from dataclasses import asdict
from typing import NamedTuple, Optional

from ...base.disk.owned_files import Content
from ...base.disk.paths import discard_tree
from ...base.disk.service_paths import Permissions, ensure_directory, put, read
from ...base.host.commands import Runner
from ...base.host.staging import get_runtime_directory
from ...base.host.systemd import Systemd
from ...base.host.units import Unit
from ...base.text import join_names
from ...base.untrusted import load_json
from ...base.waiting import attempts
from ..system_store import SystemStore
from .follow import forget_reload
from .health import SILENT, Health, Observer, Scope, find_problem, is_renewal_pending, read_units
from .saved_files import SavedFiles

SETTLE_SECONDS = 0.7
"""A reload only sends a signal. A server gets this long to react, and to get over a half-written pair of files."""

_PAUSE = 0.2
_MAX_RECORD_BYTES = 256 * 2**20


class Record(NamedTuple):
    """The host before the step. `units` has the invocation of each running unit."""

    health: Health
    units: dict[str, str]
    files: SavedFiles


class Guard:
    """The record has private keys, so root keeps it in /run, which is in memory. The methods raise FileError.

    Attributes:
        started: the units that had ended, and that `compare` has started again.
    """

    def __init__(self, scope: Scope, run: Runner, store: Optional[SystemStore]) -> None:
        self._scope, self._run, self._store = scope, run, store
        self._systemd = Systemd(run)
        self._observer = Observer(scope, run)
        parent = get_runtime_directory()
        self._directory = f"{parent}/custodes-undo-{hashlib.sha256(scope.name.encode()).hexdigest()[:16]}"
        self.started: list[str] = []

    def record(self) -> None:
        """Record what works, and save the files."""
        saved = SavedFiles()
        saved.add(self._scope.saved)
        for directory in self._scope.directories:
            saved.add_directory(directory)
        units = read_units(list(self._scope.files_by_unit), self._run)
        running = {
            name: [unit.active_state, unit.sub_state, unit.invocation, unit.can_reload]
            for name, unit in units.items()
            if not find_problem(unit)
        }
        record = {"health": asdict(self._observer.observe()), "units": running, "files": asdict(saved)}
        ensure_directory(self._directory, Permissions(0o700, os.geteuid()))
        put(f"{self._directory}/record.json", Content(json.dumps(record).encode(), 0o600))

    def load(self) -> Optional[Record]:
        """Return the record, or None if there is none, as after an undo or a reboot."""
        if not os.path.isdir(self._directory):
            return None
        ensure_directory(self._directory, Permissions(0o700, os.geteuid()))
        content = read(f"{self._directory}/record.json", _MAX_RECORD_BYTES)
        if content is None:
            return None
        values = load_json(content.data, max_bytes=_MAX_RECORD_BYTES, surrogates=True)
        units = {name: invocation for name, (_state, _substate, invocation, _can_reload) in values["units"].items()}
        return Record(Health(**values["health"]), units, SavedFiles(**values["files"]))

    def discard(self) -> None:
        """Delete the record."""
        discard_tree(self._directory)

    def compare(self, record: Record, wait: float, *, awaits_renewal: bool = True) -> dict[str, str]:
        """Return the problem of each check that has passed before. A starting server gets `wait` seconds."""
        settled_at = time.monotonic() + SETTLE_SECONDS
        failing_since: Optional[float] = None
        lost: dict[str, str] = {}
        for _attempt in attempts(max(wait, SETTLE_SECONDS), _PAUSE):
            self._start_ended(record)
            now, after = time.monotonic(), self._observer.observe()
            lost = record.health.list_lost(after)
            # Silence is no failure yet, because a restarted server may need a while.
            if any(problem != SILENT for problem in lost.values()):
                failing_since = failing_since or now
                if time.monotonic() - failing_since >= SETTLE_SECONDS:
                    break
                continue
            failing_since = None
            is_pending = awaits_renewal and is_renewal_pending(self._scope, record.health, after)
            if not lost and not is_pending and now >= settled_at:
                break
        return lost

    def _start_ended(self, record: Record) -> None:
        for name, unit in read_units(list(record.units), self._run).items():
            if unit.has_ended and name not in self.started:
                self.started.append(name)
                self._systemd.attempt("start --no-block", name)

    def undo(self, record: Record, wait: float) -> str:
        """Put the files back, reload their readers, and check the host again. Return sentences about the outcome."""
        problems = list(record.files.gaps)
        restored = record.files.restore(problems)
        changed = [*restored, *self._update_system_roots(restored, problems)]
        units = read_units(list(record.units), self._run)
        for name, unit in units.items():
            if verb := self._choose_verb(name, record.units[name], unit, changed):
                self._control(verb, name, problems)
        # The reload may end a unit again.
        self.started = []
        lost = self.compare(record, wait, awaits_renewal=False)
        # Some servers have a reload, but read their certificates only at their start.
        restarted = [name for name, unit in units.items() if unit.invocation != record.units[name]]
        if lost and restarted:
            for name in restarted:
                self._control("restart", name, problems)
            lost = self.compare(record, wait, awaits_renewal=False)
        self.discard()
        work = f"The run has put back {join_names(restored, 10)}." if restored else "No saved file has changed."
        # A server whose files the search has not found can still be broken, and only the controller checks it.
        state = "The checks on the host pass as before. Those from the controller were not repeated."
        if lost:
            state = f"The host does NOT work as before. {describe(lost)} Check its services, and restart them."
        return " ".join([work, *problems, state])

    def _update_system_roots(self, restored: Sequence[str], problems: list[str]) -> list[str]:
        store = self._store
        if store is None or not any(path.startswith(f"{os.path.realpath(store.anchors)}/") for path in restored):
            return []
        # Debian's command keeps the links of a deleted root, unless it starts afresh.
        result = self._run([*store.update, "--fresh"] if store.links else store.update)
        if result.status:
            problems.append(f"{store.update[0]} exited with {result.status}: {result.reason}")
        return [os.path.realpath(store.bundle)]

    def _choose_verb(self, name: str, invocation: str, now: Unit, changed: Sequence[str]) -> str:
        """A unit is restarted only if it is down, if the step has restarted it, or if the operator allows that."""
        if find_problem(now) and now.sub_state != "reload":
            return "restart"
        read_paths = self._scope.files_by_unit.get(name, ())
        reads_changed = any(path == one or path.startswith(f"{one}/") for path in read_paths for one in changed)
        was_restarted = now.invocation != invocation
        if not changed or not (reads_changed or was_restarted):
            return ""
        if now.can_reload and not (was_restarted and name in self._scope.restarted):
            return "reload"
        return "restart" if was_restarted or name in self._scope.restarted else ""

    def _control(self, verb: str, name: str, problems: list[str]) -> None:
        forget_reload(name)
        self._systemd.lift_start_limit(name)
        result = self._systemd.attempt(verb, name)
        if result.status:
            problems.append(f"systemctl {verb} {name} exited with {result.status}: {result.reason}")


def describe(lost: Mapping[str, str]) -> str:
    """Return a sentence about the checks that no longer pass."""
    checks = [f"{check} ({problem})" for check, problem in lost.items()]
    return f"These checks passed before, and fail now: {join_names(checks, 5)}."
