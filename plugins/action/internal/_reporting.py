# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run a module that reports risks, open points or notes. meta/runtime.yml names these modules."""

from __future__ import annotations

from ansible.plugins.action import normal
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action


class ActionModule(Action, normal.ActionModule):  # type: ignore[misc]
    """Ansible's action for ordinary modules, with our way to run a module."""
