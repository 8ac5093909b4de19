# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Start, write and verify drill records. The lock belongs to ansible-playbook, and ends with that process."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, field
from datetime import datetime, timezone
from pathlib import Path
from typing import Annotated, Any, Literal

from ...module_utils.agent.version import VERSION
from ...module_utils.base.door.marks import FilePath, Flat, on_controller
from ...module_utils.base.durations import WHOLE_DAYS
from ...module_utils.base.errors import DrillError, FileError
from ...module_utils.base.host import textfile
from ...module_utils.base.text import escape_line
from ...module_utils.drill.history import chain, earlier
from ...module_utils.drill.history.coverage import History
from ...module_utils.drill.history.findings import Assignment
from ...module_utils.drill.history.record import Drill, render_metrics
from ..ansible_core import Result
from ..door.task import Task

WholeDays = Annotated[int, {"type": WHOLE_DAYS}]


@dataclass(frozen=True)
class Details:
    """The fields of a record that are known at its start. docs/reference/drill-record.md describes them."""

    mode: Literal["drill", "rehearsal"]
    scope: Sequence[str]
    operator: str
    approver: str = ""
    participants: Sequence[str] = ()
    not_drilled: Mapping[str, Any] = field(default_factory=dict)
    reason: str = ""
    versions: Mapping[str, Any] = field(default_factory=dict)
    environment: str = ""
    window: str = ""


@dataclass(frozen=True)
class Closure:
    """An item of dr_drill_closed_findings."""

    id: str
    by: str
    text: str


@on_controller
def start(task: Task, directory: FilePath, details: Flat[Details], closed_findings: Sequence[Closure] = ()) -> Result:
    """Take the lock, and return the result of `Drill.start`."""
    fields = {**asdict(details), "versions": {"collection": VERSION, **details.versions}}
    closures = list(map(asdict, closed_findings))
    return Drill(Path(directory).absolute(), task.check_mode).start(fields, closures, datetime.now(timezone.utc))


@on_controller
def finish(
    task: Task,
    directory: FilePath,
    abort_reason: str | None = None,
    metrics_file: FilePath | None = None,
    finding_owner: str | None = None,
    finding_days: WholeDays | None = None,
) -> Result:
    """Return the result of `Drill.finish`, and a ``metrics_problem`` if the metrics cannot be written."""
    drill = Drill(Path(directory).absolute(), task.check_mode)
    if drill.is_canceled():
        drill.discard()
        return {"record": {"outcome": "canceled", "verdict": "no record"}, "record_file": "", "is_canceled": True}
    result = drill.finish(abort_reason, datetime.now(timezone.utc), Assignment(finding_owner, finding_days))
    if metrics_file and not task.check_mode:
        try:
            textfile.write(metrics_file, render_metrics(chain.read_records(drill.directory)))
        except (DrillError, FileError) as error:
            result["metrics_problem"] = str(error)
        except Exception as error:  # noqa: BLE001 - the record is written, and the next task must still sign it
            result["metrics_problem"] = f"Cannot compute the metrics from the records in {drill.directory}: {error!r}."
    return result


@on_controller
def verify(directory: FilePath, known_sha256: str | None = None) -> Result:
    """Verify the hashes of all records, but not their signatures. Only `known_sha256` reveals a cut chain."""
    path = Path(directory).absolute()
    records = chain.read_records(path)
    if problems := chain.find_problems(records, known_sha256):
        raise DrillError(f"The records in {path} were tampered with: {' '.join(problems)}")
    try:
        history = History([earlier.upgrade_record(record) for _name, record in records])
        quarters = history.list_quarters(datetime.now(timezone.utc).isoformat())
        coverage = [escape_line(f"{quarter.title}: {quarter.describe()}") for quarter in quarters]
    except (LookupError, TypeError, ValueError, AttributeError):
        # The signatures of a forged record must still be checked.
        coverage = ["The coverage of the quarters is not known, because a record has invalid fields."]
    return {
        "records": len(records),
        "newest_sha256": records[-1][1].get("sha256") if records else None,
        "not_checked": chain.list_unchecked(records, known_sha256),
        "coverage": coverage,
    }
