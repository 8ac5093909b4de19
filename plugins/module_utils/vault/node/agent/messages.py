# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The texts that the agent prints, and that its installation looks for."""

from __future__ import annotations

LOGIN_FAILED = "Cannot log in to Vault from this host"
SKIPPED = "Restore test skipped"
SNAPSHOT_DONE = r"(?m)^Snapshot[^:]*: (success|skipped),"
OTHER_JOB = "The backup has succeeded, but its heartbeat also answers for another job."
