# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests with real PKI servers and clients. Run them with `make test-all JOB=pki`."""

from __future__ import annotations

from integration.conftest import ansible, lab

__all__ = ["ansible", "lab"]
