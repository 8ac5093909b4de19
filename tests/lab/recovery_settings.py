# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read and change the settings of a recovery, wherever an option lives."""

from dataclasses import replace

from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import Consent
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.context import Terminal
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.settings import Settings
from ansible_collections.custodes.security_dr.plugins.plugin_utils.recovery.options import read_settings
from unit.door.controller import build_task

from .stores import spec, specs

_OTHER_NAMES = {
    "key_shares": "vault_key_shares",
    "previous_auth": "vault_protect_previous_auth",
    "quorum": "__vault_quorum_is_selected",
    "replaces_node": "__vault_recovery_replaces_node",
}


def name_variables(options):
    """Return the options as variables. A name that does not begin with vault_ gets the prefix of the role."""
    return {
        name if name.startswith("vault_") else _OTHER_NAMES.get(name, f"vault_recovery_{name}"): value
        for name, value in options.items()
    }


def read_recovery(inventory=None, **options):
    """Return the settings as a step of the playbook reads them."""
    return read_settings(build_task({"groups": {}, **(inventory or {}), **name_variables(options)}))


def make_settings(*arguments, **options):
    """Return the settings without a procedure's step. A store may have any form."""
    return Settings(*arguments, **_convert_stores(options))


def _convert_stores(options):
    lists = {name: specs(value) for name, value in options.items() if name.endswith("_stores")}
    return options | lists | ({"store": spec(options["store"])} if "store" in options else {})


def change_settings(settings, **options):
    """Return new settings. An option that `Settings` does not have belongs to its procedure."""
    shared = {name: value for name, value in options.items() if name in vars(settings)}
    own = {name: value for name, value in options.items() if name not in shared}
    settings = replace(settings, **_convert_stores(shared))
    return replace(settings, procedure=replace(settings.procedure, **own))


def make_terminal(say, ask=lambda _question: None, confirm=lambda _question: None) -> Terminal:
    """Return a terminal that keeps the remarks until the end of the job, as the action's does."""
    remarks = []

    def end_job():
        taken = remarks.copy()
        remarks.clear()
        return taken

    return Terminal(say, remarks.append, end_job, Consent(ask=confirm), ask=ask)
