# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Manage a recovery run: acquire the lock, keep the journal and write the record."""

from __future__ import annotations

import re
import secrets
from collections.abc import Mapping, Sequence
from dataclasses import asdict, replace
from datetime import datetime
from pathlib import Path
from typing import Any

from ..base import playbook_lock as lock
from ..base import textfile
from ..base.errors import FileError, RecoveryError
from ..base.files import new_file, write_json
from ..base.service_paths import make_work_directory
from .engine.journal import Journal
from .report.builder import RunResult, build_record
from .report.diagnosis import explain_failure
from .report.html_page import html
from .report.record import RECOVERED, RecoveryRecord
from .report.summary import markdown, render_metrics, summary_lines

CANARY_STEP = "Read the canaries on every node"
"""The step that `require_canaries` looks for. steps/verify.py records it."""


def write_metrics(path: str | None, result: dict[str, Any], now: datetime) -> dict[str, Any]:
    """Write the metrics of the record in a result of `Recovery.end`. Return the result, with any warning."""
    try:
        if path:
            textfile.write(path, render_metrics(result["record"], now.timestamp()))
    except FileError as error:
        # The record is already written, and a missing annotation must not fail a recovery.
        return {**result, "warnings": [*result.get("warnings", []), str(error)]}
    return result


class Recovery:
    """A recovery and its working directory.

    Args:
        writes: False for check mode, which changes no file.
    """

    def __init__(self, directory: Path, writes: bool) -> None:
        self.directory = directory
        self.writes = writes

    def start(self, nodes: Sequence[str], now: datetime, lock_id: str = "") -> dict[str, Any]:
        """Acquire the lock, then start a recovery or resume the previous one.

        A run may have fewer nodes than the previous run, because a node that has failed since then can join later. If
        the nodes differ and the previous run changed nothing, its journal is renamed and the recovery starts over.

        Args:
            nodes: addresses of the nodes.
            now: the time, UTC.
            lock_id: ID of the node locks. Set it if each run uses a new directory. Defaults to the ID in the journal.

        Raises:
            RecoveryError: another recovery is running, or the directory belongs to an unfinished recovery of another
                cluster.
            FileError: the directory cannot be used.
        """
        make_work_directory(self.directory, check_mode=not self.writes)
        if self.writes:
            lock.acquire(self.directory, lock.current_holder(), "recovery")
        previous = Journal.load(self.directory)
        # Reuse the previous lock ID, even if the journal is renamed below. The locks of a killed run still exist, and
        # they would block a run with a new ID.
        lock_id = lock_id or (previous.data.get("lock_id", "") if previous is not None else "")
        # Root uses the ID as a file name on every node.
        if not re.fullmatch(r"[\w-]{0,64}", str(lock_id)):
            raise RecoveryError(
                f"Cannot start: {lock_id!r:.80} is not a valid lock ID. Nothing was changed. Find out who changed the "
                f"files in {self.directory}, and use another directory."
            )
        if previous is not None and previous.is_abandoned(now):
            if self.writes:
                previous.archive()
            previous = None
        previous_nodes = previous.data.get("nodes", []) if previous is not None else list(nodes)
        if previous is not None and previous_nodes != list(nodes) and not previous.may_have_changed_nodes():
            if self.writes:
                previous.archive()
            previous = None
        elif previous is not None and previous_nodes != list(nodes):
            if not nodes or not set(nodes) < set(previous_nodes) or previous.data.get("quorum"):
                advice = (
                    "use the same hosts and vault_api_addr in the inventory group 'vault'. To recover another cluster, "
                    "use another vault_quorum_directory."
                    if previous.data.get("quorum")
                    else (
                        "list its nodes in vault_recovery_nodes. You may leave out nodes that have failed since then: "
                        "they can join later. To recover another cluster, use another vault_recovery_directory."
                    )
                )
                if failover := previous.data.get("failover"):
                    playbook = "fail_over_vault" if failover["to"] == "b" else "fail_back_vault"
                    advice = f"run {playbook} with the same hosts. To undo it, see the runbook vault-site-lost.md."
                raise RecoveryError(
                    f"{self.directory} has an unfinished recovery of {', '.join(previous_nodes)}, but this recovery is "
                    f"for {', '.join(nodes)}. Nothing was changed. To finish the previous recovery, {advice}"
                )
            if self.writes:
                previous.record_facts(nodes=list(nodes))
        journal = previous or Journal.new(self.directory, nodes, now)
        journal.data["lock_id"] = lock_id or secrets.token_hex(4)
        if self.writes:
            journal.begin_run(now)
        holder = asdict(lock.current_holder())
        result = {"changed": self.writes, "resumed": previous is not None, "journal": journal.data}
        result["keeps_lock"] = journal.may_have_changed_nodes()
        result["holder"] = {
            "id": journal.data["lock_id"],
            "user": holder["user"],
            "host": holder["host"],
            "since": now.isoformat(timespec="seconds"),
            "directory": str(self.directory),
        }
        if self.writes:
            result["lock"] = {"path": str(lock.lock_file(self.directory, "recovery")), "holder": holder}
        return result

    def step(self, name: str, detail: Mapping[str, Any], facts: Mapping[str, Any], now: datetime) -> dict[str, Any]:
        """Record a step that ends now. Raises FileError."""
        journal = self._journal(now)
        if self.writes:
            journal.add(name, detail, now, facts)
        return {"changed": self.writes, "journal": journal.data}

    def end(
        self,
        run_result: RunResult,
        now: datetime,
        logs: Sequence[Mapping[str, Any]] = (),
        require_canaries: bool = False,
    ) -> dict[str, Any]:
        """Write the record and its page, and release the lock. The journal is kept if the recovery failed.

        If the page cannot be written, the result has a warning, and the recovery does not fail. For `logs`, see
        `explain_failure`.

        Raises:
            RecoveryError: `require_canaries` is set, and this run has not read the canaries.
            FileError: the record cannot be written.
        """
        journal = self._journal(now)
        if require_canaries and run_result.status == RECOVERED and self.writes:
            self._require_canary_step(journal)
        if run_result.problem:
            run_result = replace(
                run_result, problem=explain_failure(run_result.problem, journal.data.get("snapshot"), logs)
            )
        record = build_record(journal, run_result, now)
        result = {"changed": self.writes, "journal": journal.data, "record": record, "summary": summary_lines(record)}
        # Keep the cluster locked if a failed run may have changed nodes. Only a run that uses this directory can resume
        # the recovery.
        result["keeps_lock"] = run_result.status != RECOVERED and journal.may_have_changed_nodes()
        if not self.writes:
            return result
        stem = self.directory / f"recovery-{now:%Y%m%dT%H%M%SZ}"
        files = [stem.with_suffix(".json"), stem.with_suffix(".md")]
        write_json(files[0], record)
        with new_file(files[1]) as file:
            file.write(markdown(record).encode(errors="backslashreplace"))
        page, problem = stem.with_suffix(".html"), self._write_page(stem.with_suffix(".html"), record)
        if run_result.status == RECOVERED:
            journal.close()
        lock.release(self.directory, lock.current_holder(), "recovery")
        if problem is None:
            return {**result, "record_files": [str(file) for file in (*files, page)]}
        return {**result, "record_files": [str(file) for file in files], "warnings": [problem]}

    def discard(self, now: datetime) -> dict[str, Any]:
        """End a run that had nothing to do, without a record. Raises FileError."""
        journal = self._journal(now)
        if self.writes and not journal.may_have_changed_nodes():
            journal.close()
        return {"changed": False, "journal": journal.data}

    def _require_canary_step(self, journal: Journal) -> None:
        """Raise RecoveryError unless this run read the canaries and holds the lock.

        Tags and --start-at-task can skip any step. Such a run could report success without recovering anything.
        """
        step_names = [step["name"] for step in journal.data["steps"] if step["run"] == journal.data["runs"]]
        if CANARY_STEP in step_names and lock.is_held(self.directory, lock.current_holder(), "recovery"):
            return
        raise RecoveryError(
            "Cannot finish the recovery: this run did not read the canaries, because steps were skipped (--tags, "
            "--skip-tags, --start-at-task). The record and the journal are unchanged. Run the playbook again without "
            "these options: it continues from the last step in the journal."
        )

    def _write_page(self, page: Path, record: RecoveryRecord) -> str | None:
        """Write the record as an HTML page. Returns the reason if it fails, otherwise None."""
        try:
            text = html(record, str(self.directory))
            with new_file(page) as file:
                file.write(text.encode())
        except Exception as error:  # noqa: BLE001  Even a full disk must not fail a successful recovery.
            return (
                f"Cannot write the HTML recovery report {page}: {type(error).__name__}: {error} The recovery and its "
                "record, the JSON file with the same name, are not affected."
            )
        return None

    def _journal(self, now: datetime) -> Journal:
        journal = Journal.load(self.directory)
        if journal is None and not self.writes:
            return Journal.new(self.directory, [], now)
        if journal is None:
            raise RecoveryError(
                f"Cannot find a recovery in {self.directory}: run the module with state 'started' first."
            )
        return journal
