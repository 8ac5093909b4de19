# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Errors of a restored node."""

from __future__ import annotations

from ..errors import CustodesError


class RestoredNodeError(CustodesError):
    """The restored node cannot be started, unsealed or used."""


class ContentError(RestoredNodeError):
    """The content of the snapshot is the cause, so a recovery from this snapshot would fail too."""
