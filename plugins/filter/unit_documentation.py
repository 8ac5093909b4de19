# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Link a systemd unit to its guide."""

from __future__ import annotations

import re
from collections.abc import Callable

DOCUMENTATION = r"""
name: unit_documentation
short_description: (Internal) Return the address of a guide for a systemd unit
version_added: 1.1.0
description:
  - The roles of this collection use this filter to apply the inventory variable C(custodes_docs_url) to their units.
author: the custodes.security_dr authors (@custodes)
positional: guide
options:
  _input:
    description: URL of a copy of the directory C(docs). If empty, the filter uses the default address.
    type: str
    required: true
  guide:
    description: Name of the guide, without the suffix.
    type: str
    required: true
"""

EXAMPLES = r"""
- name: Show the address of the backup guide
  ansible.builtin.debug:
    msg: "{{ 'https://docs.example.com/docs' | custodes.security_dr.unit_documentation('backups') }}"
"""

RETURN = r"""
_value:
  description: URL of the guide, with percent signs escaped for systemd.
  type: str
"""

_DEFAULT_URL = "https://github.com/custodes/security_dr/blob/main/docs"


def unit_documentation(docs_url: str, guide: str) -> str:
    """Return the URL of the guide. Raise ValueError, without the value, if it is not a plain URL of a directory."""
    url = str(docs_url or _DEFAULT_URL)
    # Every user of a host can read its units, so the URL must not contain a login or a token.
    if not re.fullmatch(r"https?://[^\s@/?#]+(/[^\s?#]*)?", url):
        raise ValueError(
            "Cannot use custodes_docs_url. Set it to an http:// or https:// URL without a login, a query or spaces."
        )
    return f"{url.rstrip('/')}/guides/{guide}.md".replace("%", "%%")


class FilterModule:
    """Register the filter."""

    def filters(self) -> dict[str, Callable[[str, str], str]]:
        """Return the filter by its name."""
        return {"unit_documentation": unit_documentation}
