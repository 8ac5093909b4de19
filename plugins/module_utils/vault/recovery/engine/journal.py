# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The journal: the finished steps, the facts that a later run needs to resume, and the progress of this run.

A call of a procedure has one `Journal`, and only that object reads and writes the file.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any, TypeVar, cast

from ....base.disk.files import explain, write_json
from ....base.disk.paths import remove_file, rename
from ....base.errors import FileError
from ....base.playbooks.playbook_lock import is_alive
from ....base.times import parse_datetime
from .facts import State
from .journal_formats import JOURNAL_FORMAT, read_journal
from .run import Run
from .stored import Stored

_Part = TypeVar("_Part", bound=Stored)

JOURNAL_FILE = "journal.json"
INIT_FILE = "init.json"
"""Keys and root token of the temporary cluster.

The restore invalidates these credentials, and the file is removed when the recovery ends.
"""

IS_TEMPORARY = "is_temporary_cluster"
"""The field that marks such a file as a recovery's own, also after a later attempt has renamed it."""

DOWNLOADS = "downloads"
"""The directory for the snapshots and the programs from a store."""

MARKER_FILE = "marker.json"
"""Marker of the last restore. See restore/marker.py."""

ABANDONED_AFTER = timedelta(hours=24)
"""A journal that is idle for longer is not resumed, unless its recovery may have changed a node."""


def may_have_changed_nodes(data: Mapping[str, Any]) -> bool:
    """Return whether any run of the recovery with this journal may have changed a node."""
    facts = ("written", "initializing", "temporary_cluster_id", "restore", "safety_snapshot", "quorum", "failover")
    return any(data.get(fact) for fact in facts)


class Journal:
    """The completed steps of a recovery, stored in ``journal.json``. Each method writes its change before it returns.

    Attributes:
        directory: directory of the recovery.
        data: content of the file. `facts.State` describes its facts.
        writes: False for check mode, which keeps the journal in memory.
    """

    def __init__(self, directory: Path, data: dict[str, Any], writes: bool = True) -> None:
        self.directory = directory
        self.data = data
        self.writes = writes
        self._parts: dict[type[Stored], Stored] = {}

    @classmethod
    def load(cls, directory: Path) -> Journal | None:
        """Return the journal of a previous run, or None if there is none. Raises FileError if it is unusable."""
        try:
            return cls(directory, read_journal(directory / JOURNAL_FILE))
        except FileNotFoundError:
            return None

    @classmethod
    def new(cls, directory: Path, nodes: Sequence[str], now: datetime) -> Journal:
        """Return an empty journal without writing it."""
        started = now.isoformat(timespec="milliseconds")
        times = {"started_at": started, "last_at": started}
        return cls(directory, {"format": JOURNAL_FORMAT, **times, "nodes": list(nodes), "runs": 0, "steps": []})

    @property
    def state(self) -> State:
        """The facts that outlive this run."""
        return cast("State", self.data)

    @property
    def run(self) -> Run:
        """The progress of this run that all procedures have."""
        return self.get(Run)

    def get(self, kind: type[_Part]) -> _Part:
        """Return a part of the progress of this run. A part that no step has put there has its defaults."""
        if kind not in self._parts:
            self.put(kind())
        return cast("_Part", self._parts[kind])

    def put(self, part: Stored) -> None:
        """Add a part to the progress of this run, or replace it. The next write saves it."""
        self._parts[type(part)] = part

    def continue_run(self) -> bool:
        """Take over the progress that an earlier call in this run has saved. Return False if there is none."""
        saved = self.data.get("run") or {}
        if "parts" not in saved:
            return False
        for content in (saved, *saved["parts"]):
            self.put(Stored.load(content))
        return True

    def dump(self) -> dict[str, Any]:
        """Return the content of the file."""
        if Run in self._parts:
            parts = [part.dump() for part in self._parts.values() if part is not self.run]
            self.data["run"] = {**self.run.dump(), "parts": parts}
        return self.data

    def is_old(self, now: datetime) -> bool:
        """Return whether the journal was idle for so long that it may belong to another incident."""
        return now - parse_datetime(self.data["last_at"]) > ABANDONED_AFTER

    def is_abandoned(self, now: datetime) -> bool:
        """Return whether the journal can go. Only the journal can finish a change of the nodes, however old it is."""
        return self.is_old(now) and not self.may_have_changed_nodes()

    def may_have_changed_nodes(self) -> bool:
        """Return whether any run of this recovery may have changed a node."""
        return may_have_changed_nodes(self.data)

    def archive(self) -> None:
        """Rename the journal, to keep it for the incident records. Raises FileError."""
        path = self.directory / JOURNAL_FILE
        start_time = parse_datetime(self.data["started_at"])
        try:
            rename(path, f"journal-{start_time:%Y%m%dT%H%M%SZ}.json")
        except OSError as error:
            raise FileError(
                f"Cannot rename {path}: {explain(error)}. Move the file to another directory yourself."
            ) from error

    @property
    def restore(self) -> str | None:
        """State of the restore: ``begun``, ``done``, or None if it has not started."""
        value = self.data.get("restore")
        return str(value) if value else None

    def begin_run(self, now: datetime) -> None:
        """Record the start of a run. Raises FileError."""
        self.data["runs"] += 1
        if self.is_old(now):
            self.data["woken_at"] = now.isoformat(timespec="milliseconds")
        self.data["last_at"] = now.isoformat(timespec="milliseconds")
        self._write()

    def add(self, name: str, detail: Mapping[str, Any], now: datetime, facts: Mapping[str, Any] | None = None) -> None:
        """Record a step that ends now. It started when the previous step ended. Raises FileError."""
        self.data.update(facts or {})
        if "secrets" in (facts or {}):
            self.data["readable_at"] = self._find_readable_time(name, now)
        start_time = parse_datetime(self.data["last_at"])
        step = {
            "name": name,
            "run": self.data["runs"],
            "started_at": self.data["last_at"],
            "seconds": round((now - start_time).total_seconds(), 3),
            "detail": dict(detail),
        }
        self.data["steps"] = [*self.data["steps"], step]
        self.data["last_at"] = now.isoformat(timespec="milliseconds")
        self._write()

    def _find_readable_time(self, name: str, now: datetime) -> str | None:
        """Return since when the canaries are readable. A resumed run that only repeats a read keeps the time."""
        canaries = self.data["secrets"] or []
        if not canaries or not all(canary.get("readable") for canary in canaries):
            return None
        earlier = self.data.get("readable_at")
        this_run = [step for step in self.data["steps"] if step["run"] == self.data["runs"]]
        is_from_earlier_run = bool(earlier) and all(step["started_at"] >= earlier for step in this_run)
        is_repeated = any(step["name"] == name for step in self.data["steps"])
        if is_from_earlier_run and is_repeated:
            return str(earlier)
        return now.isoformat(timespec="milliseconds")

    def record_facts(self, **facts: Any) -> None:
        """Record facts that a later run needs, such as snapshot, safety_snapshot and restore. Raises FileError."""
        self.data.update(facts)
        self._write()

    def close(self) -> None:
        """Remove the journal, the marker and the temporary cluster's keys. Raises FileError."""
        # Delete the key file only if this recovery created it. The journal goes last, so that a killed run resumes.
        for name in (MARKER_FILE, *([INIT_FILE] if self.data.get("initializing") else []), JOURNAL_FILE):
            path = self.directory / name
            try:
                remove_file(path)
            except OSError as error:
                raise FileError(f"Cannot remove {path}: {explain(error)}. Remove the file yourself.") from error

    def discard(self) -> None:
        """Remove the journal, unless a later run needs it to finish a change. Raises FileError."""
        if self.writes and not self.may_have_changed_nodes():
            self.close()

    def _write(self) -> None:
        if self.writes:
            # Each step writes the file, and an indent would turn off the fast encoder of the module json.
            write_json(self.directory / JOURNAL_FILE, self.dump(), indent=None)


def check_lock(lock: dict[str, Any] | None) -> None:
    """Raise FileError if the ansible-playbook process holding the lock has exited. Its modules may still be running."""
    if lock and not is_alive(Path(lock["path"]), lock["holder"]):
        raise FileError("Cannot continue: the ansible-playbook process that started this recovery has ended.")
