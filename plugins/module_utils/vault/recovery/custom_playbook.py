# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keep the journal and write the record for a playbook that performs a recovery with its own tasks.

This is the core of the module vault_recovery_record. The collection's own playbooks use procedures.py instead.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import datetime
from pathlib import Path
from typing import Any

from ...base.errors import RecoveryError
from .engine.journal import Journal
from .engine.opening import open_journal
from .report.builder import RunResult
from .report.files import require_canary_step, write_record
from .report.next_steps import Situation
from .report.record import RECOVERED


class Recovery:
    """A recovery and its working directory. Each method returns a result of the module, and raises CustodesError.

    Args:
        writes: False for check mode, which changes no file.
    """

    def __init__(self, directory: Path, writes: bool) -> None:
        self.directory = directory
        self.writes = writes

    def start(self, nodes: Sequence[str], now: datetime, lock_id: str = "") -> dict[str, Any]:
        """Lock the directory, then start a recovery or resume the previous one."""
        opened = open_journal(self.directory, nodes, now, lock_id, writes=self.writes)
        result = {
            "changed": self.writes,
            "resumed": opened.resumed,
            "journal": opened.journal.data,
            "keeps_lock": opened.journal.may_have_changed_nodes(),
            "holder": opened.holder,
        }
        return {**result, "lock": opened.lock} if opened.lock else result

    def step(self, name: str, detail: Mapping[str, Any], facts: Mapping[str, Any], now: datetime) -> dict[str, Any]:
        """Record a step that ends now."""
        journal = self._load_journal(now)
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
        """Write the record, and unlock the directory."""
        journal = self._load_journal(now)
        is_recovered = run_result.status == RECOVERED
        if require_canaries and is_recovered and self.writes:
            require_canary_step(journal)
        keeps_lock = not is_recovered and journal.may_have_changed_nodes()
        if keeps_lock:
            run_result = replace(run_result, situation=Situation(resume_directory=str(self.directory)))
        written = write_record(journal, run_result, now, logs)
        return {"changed": self.writes, "journal": journal.data, "keeps_lock": keeps_lock, **written}

    def discard(self, now: datetime) -> dict[str, Any]:
        """End a run that had nothing to do, without a record."""
        journal = self._load_journal(now)
        journal.discard()
        return {"changed": False, "journal": journal.data}

    def _load_journal(self, now: datetime) -> Journal:
        journal = Journal.load(self.directory)
        if journal is None and self.writes:
            raise RecoveryError(
                f"Cannot find a recovery in {self.directory}: run the module with state 'started' first."
            )
        journal = journal or Journal.new(self.directory, [], now)
        journal.writes = self.writes
        return journal
