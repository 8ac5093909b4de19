# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A recovery kit for Kubernetes names this filter in its variables. Ansible resolves it before our code runs."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.paths import controller_kubeconfig

DOCUMENTATION = r"""
name: controller_kubeconfig
short_description: (Internal) Make the kubeconfig of a recovery kit absolute
author: the custodes.security_dr authors (@custodes)
description:
  - Only the variables of a recovery kit use this filter.
options:
  _input:
    description: Options that select the pods.
    type: dict
    required: true
"""


class FilterModule:
    """Register the filter."""

    def filters(self) -> dict[str, Callable[..., Any]]:
        """Return the filter by its name."""
        return {"controller_kubeconfig": controller_kubeconfig}
