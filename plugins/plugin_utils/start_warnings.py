# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Repeat the warnings of a playbook's first task below a result that is not a report."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ansible.utils.display import Display
from ansible_collections.custodes.security_dr.plugins.plugin_utils.variables import get_start_warnings


def repeat_warnings(task_vars: Mapping[str, Any]) -> None:
    """Print plain lines, because Ansible omits a warning that it has shown before."""
    for warning in get_start_warnings(task_vars):
        Display().display(f"Warning: {warning}", color="yellow")
