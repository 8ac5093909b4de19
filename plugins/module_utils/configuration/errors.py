# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Errors of configuration snapshots."""

from __future__ import annotations

from ..errors import CustodesError


class ConfigurationError(CustodesError):
    """A configuration snapshot cannot be taken or used. The message says why, and what to do next."""
