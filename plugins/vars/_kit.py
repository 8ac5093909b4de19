# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Load the variables of a recovery kit that Ansible would miss. Stored kits name this plugin in ansible.cfg."""

from __future__ import annotations

DOCUMENTATION = r"""
name: _kit
short_description: (Internal) Load the variables of a recovery kit under ansible-runner, or after a fetch
author: the custodes.security_dr authors (@custodes)
description:
  - Ansible reads the variables of a kit only for an inventory in the kit, but AWX writes its own inventory elsewhere.
  - Ansible reads each file only once, but the first play of a run can fetch a newer content of the kit.
  - The file C(ansible.cfg) of the kit enables this plugin.
"""

from pathlib import Path
from typing import Any

from ansible.parsing.dataloader import DataLoader
from ansible.plugins.vars import BaseVarsPlugin, host_group_vars
from ansible_collections.custodes.security_dr.plugins.module_utils.base.playbooks import runner
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.location import MARKER, find_kit
from ansible_collections.custodes.security_dr.plugins.plugin_utils.kit.this_run import FETCHED


class VarsModule(BaseVarsPlugin):  # type: ignore[misc]
    """See DOCUMENTATION."""

    is_stateless = True

    def get_vars(self, loader: DataLoader, path: str, entities: list[Any]) -> dict[str, Any]:
        """Return the variables that these groups or hosts would get from an inventory file in the kit."""
        super().get_vars(loader, path, entities)
        kit = find_kit() if runner.is_job() else None
        variables = host_group_vars.VarsModule().get_vars(loader, str(kit), entities) if kit else {}
        if FETCHED.exists() and (kit or Path(path, MARKER).exists()):
            return {**variables, **host_group_vars.VarsModule().get_vars(loader, str(FETCHED), entities)}
        return dict(variables)
