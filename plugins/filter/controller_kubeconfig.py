# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Resolve the kubeconfig of the option `kubernetes`."""

from __future__ import annotations

import os
from collections.abc import Callable, Mapping
from typing import Any

from ansible_collections.custodes.security_dr.plugins.filter.controller_path import controller_path

DOCUMENTATION = r"""
name: controller_kubeconfig
short_description: (Internal) Make the kubeconfig in the options of a StatefulSet absolute
version_added: 1.1.0
author: the custodes.security_dr authors (@custodes)
description:
  - Resolves C(kubeconfig), by default E(KUBECONFIG), against the directory in which the operator started Ansible.
    C(kubectl) would resolve it against the directory of the playbook.
options:
  _input:
    description: Value for the option C(kubernetes) of the Vault modules.
    type: dict
    required: true
"""

EXAMPLES = r"""
- name: Show the options with an absolute path
  ansible.builtin.debug:
    msg: "{{ {'namespace': 'vault', 'kubeconfig': 'admin.conf'} | custodes.security_dr.controller_kubeconfig }}"
"""

RETURN = r"""
_value:
  description: The options. An empty dictionary stays empty.
  type: dict
"""


def controller_kubeconfig(options: Mapping[str, Any]) -> dict[str, Any]:
    """Return the options with an absolute kubeconfig. Raises ValueError if it is a URL."""
    # KUBECONFIG may also be a list of files, which only kubectl can merge.
    default = "" if ":" in os.environ.get("KUBECONFIG", "") else os.environ.get("KUBECONFIG", "")
    return {**options, "kubeconfig": controller_path(options.get("kubeconfig") or default) or None} if options else {}


class FilterModule:
    """Register the filter."""

    def filters(self) -> dict[str, Callable[[Mapping[str, Any]], dict[str, Any]]]:
        """Return the filter by its name."""
        return {"controller_kubeconfig": controller_kubeconfig}
