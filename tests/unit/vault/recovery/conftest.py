# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Start the procedure of a recovery for the tests of single steps."""

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.playbooks import playbook_lock
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine import journal, opening
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.context import Terminal
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.settings import Settings
from lab.recovery_settings import change_settings
from unit.vault_api.fake import URL


@pytest.fixture
def start(vault, tmp_path, monkeypatch):
    """Return a function that starts a run in `tmp_path` with these settings, and returns its context."""
    monkeypatch.setattr(playbook_lock, "_start_keeper", lambda *_arguments: None)
    monkeypatch.setattr(journal, "is_alive", lambda *_arguments: True)

    def start_run(**options):
        settings = change_settings(Settings(str(tmp_path), "/backups", nodes=[URL]), **options)
        return opening.start(settings, Terminal(print, print))

    return start_run
