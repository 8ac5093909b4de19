# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write the journal and the record of a recovery without a procedure and without nodes."""

from dataclasses import dataclass
from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.journal import Journal
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.opening import open_journal
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.files import write_record


@dataclass
class Recorder:
    """Each call reads the journal from `directory` again, as each task of a playbook does."""

    directory: Path
    writes: bool

    def start(self, nodes, now):
        opened = open_journal(self.directory, nodes, now, "", writes=self.writes)
        return {**opened._asdict(), "journal": opened.journal.data}

    def step(self, name, detail, facts, now):
        journal = self.load(now)
        journal.add(name, detail, now, facts)
        return {"journal": journal.data}

    def end(self, run_result, now):
        return write_record(self.load(now), run_result, now)

    def load(self, now):
        journal = Journal.load(self.directory) or Journal.new(self.directory, [], now)
        journal.writes = self.writes
        return journal
