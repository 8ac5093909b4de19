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

import json
from collections.abc import Callable
from typing import Any

from ansible.errors import AnsibleFilterError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.text_files import decode_text


def file_text(text: str) -> str:
    """Decode the bytes that the lookup has read."""
    data = text.encode(errors="surrogateescape")
    if json.detect_encoding(data) == "utf-8" and "\0" not in text and "\ufeff" not in text:
        return text
    # The lookup strips a final line break, which is half of a character in big-endian UTF-16.
    if len(data) % 2 and data.endswith(b"\0"):
        data = data[:-1]
    try:
        return decode_text(data)
    except ValueError as error:
        raise AnsibleFilterError(f"Cannot decode the file of this lookup: {error}. Save it as UTF-8.") from None


class FilterModule:
    """Register the filter."""

    def filters(self) -> dict[str, Callable[..., Any]]:
        """Return the filter by its name."""
        return {"file_text": file_text}
