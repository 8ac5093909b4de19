# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Build the journal of a run in memory, for the tests of the order of the steps."""

from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.facts import State
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.journal import Journal
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.run import Run
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.settings import Settings
from lab.recovery_settings import change_settings


def make_journal(nodes, parts, changes):
    """Return a journal and the settings. Each change goes to the part, the fact or the setting with its name."""
    journal = Journal(Path("/nowhere"), {"nodes": list(nodes)}, writes=False)
    journal.put(run := Run(list(nodes), {name: name for name in nodes}, holder={}))
    options = {}
    for name, value in changes.items():
        if owner := next((part for part in (run, *parts) if name in vars(part)), None):
            setattr(owner, name, value)
        elif name not in State.__annotations__:
            options[name] = value
        else:
            journal.data[name] = value
    journal.put(parts[0])
    return journal, change_settings(Settings(""), **options)


def finish(journal, step):
    journal.run.step = step.code
    journal.run.done.append(step.code)
