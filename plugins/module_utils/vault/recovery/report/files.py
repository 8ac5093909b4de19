# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""End a run: write its record as JSON, as Markdown and as a page, and its metrics."""

from __future__ import annotations

from datetime import datetime
from pathlib import Path
from typing import Any

from ....base.disk.files import new_file, write_json
from ....base.errors import FileError, RecoveryError
from ....base.host import textfile
from ....base.playbooks import playbook_lock
from ....report.markdown import render_markdown
from ....report.model import Report
from ....report.page import render_page
from ..engine.journal import Journal
from .builder import RunResult, build_record
from .record import CANARY_STEP, RECOVERED, RecoveryRecord
from .result import build_report
from .summary import render_metrics


def write_record(journal: Journal, run_result: RunResult, now: datetime) -> dict[str, Any]:
    """Write the record and its page, and unlock the directory. The journal is kept if the recovery has failed.

    If the page cannot be written, ``unwritten`` in the result has the reason.

    Raises:
        FileError: the record cannot be written.
    """
    record = build_record(journal, run_result, now)
    if not journal.writes:
        return {"record": record}
    result = save_record(record, journal.directory / f"recovery-{now:%Y%m%dT%H%M%SZ}")
    if run_result.status == RECOVERED:
        journal.close()
    playbook_lock.release(journal.directory, playbook_lock.current_holder(), "recovery")
    return result


def save_record(record: RecoveryRecord, stem: Path) -> dict[str, Any]:
    """Write the three forms of a record, and return the result of `write_record`. Raises FileError."""
    report = build_report(record)
    result: dict[str, Any] = {"record": record}
    files = [stem.with_suffix(".json"), stem.with_suffix(".md")]
    write_json(files[0], record)
    with new_file(files[1]) as file:
        file.write(render_markdown(report).encode(errors="backslashreplace"))
    page = stem.with_suffix(".html")
    if reason := _write_page(page, report):
        result["unwritten"] = [reason]
    else:
        files.append(page)
    return {**result, "record_files": [str(path) for path in files]}


def require_canary_step(journal: Journal) -> None:
    """Raise RecoveryError unless this run read the canaries and holds the lock.

    Tags and --start-at-task can skip any step. Such a run could report success without recovering anything.
    """
    step_names = [step["name"] for step in journal.data["steps"] if step["run"] == journal.data["runs"]]
    if CANARY_STEP in step_names and playbook_lock.is_held(
        journal.directory, playbook_lock.current_holder(), "recovery"
    ):
        return
    raise RecoveryError(
        "Cannot finish the recovery: this run did not read the canaries, because steps were skipped (--tags, "
        "--skip-tags, --start-at-task). The record and the journal are unchanged. Run the playbook again without "
        "these options: it continues from the last step in the journal."
    )


def _write_page(page: Path, report: Report) -> str | None:
    """Write the report as an HTML page. Returns the reason if it fails, otherwise None."""
    try:
        text = render_page(report)
        with new_file(page) as file:
            file.write(text.encode())
    except Exception as error:  # noqa: BLE001  Even a full disk must not fail a successful recovery.
        return (
            f"Cannot write the HTML recovery report {page}: {type(error).__name__}: {error} The recovery and its "
            "record, the JSON file with the same name, are not affected."
        )
    return None


def write_metrics(path: str | None, result: dict[str, Any], now: datetime) -> dict[str, Any]:
    """Write the metrics of the record in a result of `write_record`. Return the result, with any problem."""
    try:
        if path:
            textfile.write(path, render_metrics(result["record"], now.timestamp()))
    except FileError as error:
        # The record is already written, and a missing annotation must not fail a recovery.
        return {**result, "unwritten": [*result.get("unwritten", []), str(error)]}
    return result
