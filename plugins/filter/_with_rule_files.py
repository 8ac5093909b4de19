# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Add entries to rule_files in a Prometheus configuration."""

from __future__ import annotations

DOCUMENTATION = r"""
name: _with_rule_files
short_description: (Internal) Add entries to rule_files in a Prometheus configuration
description:
  - Keeps the comments and the form of the file.
author: the custodes.security_dr authors (@custodes)
positional: entries, path
options:
  _input:
    description: Content of the file, in Base64.
    type: str
    required: true
  entries:
    description: Patterns to add.
    type: list
    elements: str
    required: true
  path:
    description: Path of the file on its host.
    type: str
    required: true
"""

EXAMPLES = r"""
- name: Show the result
  ansible.builtin.debug:
    msg: "{{ 'rule_files: []' | b64encode | custodes.security_dr._with_rule_files(['/a/*.yml'], '/prometheus.yml') }}"
"""

RETURN = r"""
_value:
  description: Either the new C(content) in Base64, or the C(problem) that the operator must solve.
  type: dict
"""

import base64
from collections.abc import Callable, Sequence
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import AlertingError


def with_rule_files(content: str, entries: Sequence[str], path: str) -> dict[str, str]:
    """Return the new content or the problem; see DOCUMENTATION."""
    from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus.rule_paths import (
        add_entries,
    )

    try:
        text = add_entries(base64.b64decode(content).decode(errors="surrogateescape"), entries, path)
    except AlertingError as error:
        return {"problem": str(error)}
    return {"content": base64.b64encode(text.encode()).decode()}


class FilterModule:
    """Register the filter."""

    def filters(self) -> dict[str, Callable[..., Any]]:
        """Return the filter by its name."""
        return {"_with_rule_files": with_rule_files}
