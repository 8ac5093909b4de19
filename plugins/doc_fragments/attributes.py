# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Shared module attributes. Each module sets its own `support` value for them."""

from __future__ import annotations


class ModuleDocFragment:
    """Attributes as Ansible defines them."""

    DOCUMENTATION = r"""
options: {}
attributes:
  check_mode:
    description: Can run in check mode and return the changed status without changing anything.
  diff_mode:
    description: Returns the changes in diff mode.
  idempotent:
    description: A second run with the same options changes nothing.
"""
    INFO = r"""
options: {}
attributes:
  check_mode:
    support: full
    description: Can run in check mode and return the changed status without changing anything.
    details:
      - This module changes nothing.
  diff_mode:
    support: N/A
    description: Returns the changes in diff mode.
  idempotent:
    support: full
    description: A second run with the same options changes nothing.
"""
