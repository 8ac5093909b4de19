# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The mark of the modules that exist for the roles. The reference lists them apart."""

from __future__ import annotations


class ModuleDocFragment:
    """A note for the reader of such a module."""

    DOCUMENTATION = r"""
options: {}
notes:
  - This module was written for the collection's roles and playbooks. You rarely need it in your own tasks.
"""
