# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""State that a host keeps between two runs."""

from __future__ import annotations

from dataclasses import asdict, dataclass, field
from datetime import datetime
from pathlib import Path

from ...base.disk.files import read_own_json, write_json
from ...base.disk.job_state import JobState
from ...base.errors import FileError
from ...base.formats import check_format
from ...base.untrusted import DataError, check_types
from ..snapshot.manifest import Manifest, check_fields
from ..snapshot.names import time_in_name
from ..snapshot.passport import get_passport

FORMAT = 1
MAX_OWN_SNAPSHOTS = 10_000
"""Limits the size of the state if no destination has retention rules."""


@dataclass
class State:
    """State of the previous runs.

    Attributes:
        last_success: time of the last successful run, seconds since the Unix epoch.
        last_run: end time of the last run, seconds since the Unix epoch.
        runs_since_read_back: number of successful runs since the last complete download of all copies.
        last_good: manifest of the last snapshot that was valid, or was flagged only because of a manifest in a store.
        last_snapshot: manifest of the last complete snapshot.
        own_snapshots: names of the valid snapshots that this host stored, oldest first, by destination label.
        own_generations: name of the newest of these snapshots, by destination label and key generation.
    """

    last_success: float | None = None
    last_run: float | None = None
    runs_since_read_back: int = 0
    last_good: Manifest | None = None
    last_snapshot: Manifest | None = None
    own_snapshots: dict[str, list[str]] = field(default_factory=dict)
    own_generations: dict[str, dict[str, str]] = field(default_factory=dict)

    def remember(self, label: str, manifest: Manifest) -> None:
        """Add a snapshot that this host stored. Keep names that are not listed, because a listing may be incomplete."""
        added = str(manifest["name"])
        self.own_snapshots[label] = [*self.own_snapshots.get(label, ()), added][-MAX_OWN_SNAPSHOTS:]
        own_names = set(self.own_snapshots[label])
        newest = {**self.own_generations.get(label, {}), get_passport(manifest)["key_generation"]: added}
        self.own_generations[label] = {key: name for key, name in newest.items() if key and name in own_names}

    def is_due(self, label: str, interval: float, now: datetime) -> bool:
        """Return whether this host's last copy in a destination is about `interval` seconds old, or older."""
        last = time_in_name("".join(self.own_snapshots.get(label, ())[-1:]))
        # A timer does not start at exactly the same second every time.
        return last is None or not 0 <= (now - last).total_seconds() < interval - min(3600, interval / 10)

    def is_first_of_day(self, label: str) -> bool:
        """Return whether this host's last copy in a destination is its first one of that day."""
        times = map(time_in_name, self.own_snapshots.get(label, ())[-2:])
        days = [time.date() for time in times if time]
        return len(days) < 2 or days[0] != days[1]

    def read_back_is_due(self, every: int) -> bool:
        """Return whether this run downloads all copies for verification. Always False if `every` is 0."""
        return every > 0 and self.runs_since_read_back + 1 >= every


def load(directory: Path) -> State:
    """Read the state, which is empty before the first run. Raises FileError if it is damaged or newer."""
    path = JobState(directory).path
    try:
        fields = read_own_json(path)
        check_format(fields, path, FORMAT)
        fields.pop("format", None)
        check_types(fields, {"last_success": float, "last_run": float, "last_good": dict, "last_snapshot": dict})
        state = State(**fields)
        check_types(state.runs_since_read_back, int, "runs_since_read_back")
        check_types(state.own_snapshots, {str: [str]}, "own_snapshots")
        check_types(state.own_generations, {str: {str: str}}, "own_generations")
        for manifest in (state.last_good, state.last_snapshot):
            check_fields(manifest or {}, path)
        return state
    except FileNotFoundError:
        return State()
    except (TypeError, DataError) as error:
        raise FileError(f"{path} is damaged: {error}.") from error


def save(disk: JobState, state: State) -> None:
    """Write the state. A failure is in `disk.problem`."""
    disk.save(lambda path: write_json(path, {"format": FORMAT, **asdict(state)}))
