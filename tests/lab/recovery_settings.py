# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Change the settings of a recovery, wherever an option lives."""

from dataclasses import replace

from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import Consent
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.context import Terminal


def change_settings(settings, **options):
    """Return new settings. An option that `Settings` does not have belongs to its procedure."""
    shared = {name: value for name, value in options.items() if name in vars(settings)}
    own = {name: value for name, value in options.items() if name not in shared}
    settings = replace(settings, **shared)
    return replace(settings, procedure=replace(settings.procedure, **own))


def make_terminal(say, ask=lambda _question: None, confirm=lambda _question: None) -> Terminal:
    """Return a terminal that keeps the remarks until the end of the job, as the action's does."""
    remarks = []

    def end_job():
        taken = remarks.copy()
        remarks.clear()
        return taken

    return Terminal(say, remarks.append, end_job, Consent(ask=confirm), ask=ask)
