# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decode the content of a file that was saved on Windows."""

from __future__ import annotations

DOCUMENTATION = r"""
name: file_text
short_description: Decode a file that has a byte order mark or is in UTF-16
version_added: 1.1.0
description:
  - The lookup C(ansible.builtin.file) reads every file as plain UTF-8. Such a file stays unchanged.
author: the custodes.security_dr authors (@custodes)
options:
  _input:
    description: Result of the lookup.
    type: str
    required: true
"""

EXAMPLES = r"""
- name: Show a certificate
  ansible.builtin.debug:
    msg: "{{ lookup('ansible.builtin.file', 'ca.pem') | custodes.security_dr.file_text }}"
"""

RETURN = r"""
_value:
  description: Text of the file.
  type: str
"""

from collections.abc import Callable
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.text_files import repair_text


class FilterModule:
    """Register the filter."""

    def filters(self) -> dict[str, Callable[..., Any]]:
        """Return the filter by its name."""
        return {"file_text": repair_text}
