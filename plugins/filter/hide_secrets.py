# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Hide secrets in a message."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.hiding.command_output import hide_in_output
from ansible_collections.custodes.security_dr.plugins.module_utils.base.text import escape_message

DOCUMENTATION = r"""
name: hide_secrets
short_description: (Internal) Hide the recognized secrets in a message
version_added: 1.0.0
description:
  - Roles use this filter to report why a task with C(no_log) failed.
  - In the trace of a shell (C(set -x)), the filter hides all arguments.
  - The filter also escapes control characters, so that the message cannot control a terminal.
author: the custodes.security_dr authors (@custodes)
options:
  _input:
    description: Message.
    type: str
    required: true
  options:
    description: Options of the failed task, such as C(url) or C(command). The filter hides the secrets inside them.
    type: dict
"""

EXAMPLES = r"""
- name: Report why the download failed
  ansible.builtin.fail:
    msg: "{{ download.msg | custodes.security_dr.hide_secrets(options={'url': archive_url}) }}"
"""

RETURN = r"""
_value:
  description: Message with a placeholder in place of each recognized secret.
  type: str
"""


def hide_secrets(message: str, options: Any = None) -> str:
    """Return the message without recognized secrets, and without the secrets that are inside `options`."""
    return escape_message(hide_in_output(str(message), options))


class FilterModule:
    """Register the filter."""

    def filters(self) -> dict[str, Callable[..., str]]:
        """Return the filter by its name."""
        return {"hide_secrets": hide_secrets}
