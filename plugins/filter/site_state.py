# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Interpret the site record of a host."""

from __future__ import annotations

DOCUMENTATION = r"""
name: site_state
short_description: (Internal) Interpret the site record of a host
version_added: 1.1.0
description:
  - The filter is for the roles of this collection. Its result can change in any release.
author: the custodes.security_dr authors (@custodes)
positional: host, groups
options:
  _input:
    description: Content of C(/etc/custodes/site.json), or an empty string if the host has no record.
    type: str
    required: true
  host:
    description: Inventory name of the host.
    type: str
    required: true
  groups:
    description: Hosts by inventory group.
    type: dict
    required: true
"""

EXAMPLES = r"""
- name: Show the state of a host without a record
  ansible.builtin.debug:
    msg: "{{ '' | custodes.security_dr.site_state(inventory_hostname, groups) }}"
"""

RETURN = r"""
_value:
  description: C(stopped) is whether the server must stay stopped. C(active_hosts) lists the members of the active site.
  type: dict
"""

from collections.abc import Callable, Mapping, Sequence
from typing import Any

from ansible.errors import AnsibleFilterError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import FileError


def site_state(content: str, host: str, groups: Mapping[str, Sequence[str]]) -> dict[str, Any]:
    """Return the fields ``stopped`` and ``active_hosts``."""
    from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.files import parse_json
    from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.sites import record as sites

    source = f"{sites.RECORD_FILE} on {host}"
    try:
        record = sites.check_record(parse_json(content.encode(), source), source) if content else sites.INITIAL
    except FileError as error:
        raise AnsibleFilterError(str(error)) from error
    members = groups.get(sites.GROUPS[record["active"]], ())
    return {
        "stopped": sites.must_stay_stopped(record, record.get("site", "a"), host),
        "active_hosts": [name for name in members if name not in record["outdated"]],
    }


class FilterModule:
    """Register the filter."""

    def filters(self) -> dict[str, Callable[..., Any]]:
        """Return the filter by its name."""
        return {"site_state": site_state}
