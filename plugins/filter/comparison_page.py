# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Render a comparison of secrets as an HTML page."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

DOCUMENTATION = r"""
name: comparison_page
short_description: (Internal) Render the result of vault_secrets_compare as an HTML page
version_added: 1.0.0
description:
  - The page loads no other file, and contains no secret value.
author: the custodes.security_dr authors (@custodes)
options:
  _input:
    description:
      - Result of M(custodes.security_dr.vault_secrets_compare).
      - If its key C(restore) has the result of M(custodes.security_dr.vault_secrets_restore), that comes first.
    type: dict
    required: true
"""

EXAMPLES = r"""
- name: Write the page
  ansible.builtin.copy:
    content: "{{ comparison | custodes.security_dr.comparison_page }}"
    dest: comparison.html
    mode: "0600"
"""

RETURN = r"""
_value:
  description: The page.
  type: str
"""


def comparison_page(result: Mapping[str, Any]) -> str:
    """Return the page."""
    from ansible_collections.custodes.security_dr.plugins.module_utils.report.page import render_page
    from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.report import build_page

    return render_page(build_page(result))


class FilterModule:
    """Register the filter."""

    def filters(self) -> dict[str, Callable[[Mapping[str, Any]], str]]:
        """Return the filter by its name."""
        return {"comparison_page": comparison_page}
