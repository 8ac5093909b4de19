# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Say whether this code can read an archived Raft log, versions, lifecycle rules and PKI mounts, and write a kit.

agent/zipapp.py replaces this file in the agent for pods.
"""

from __future__ import annotations

READS_LIFECYCLE = True
READS_LOG = True
READS_PKI = True
READS_VERSIONS = True
WRITES_KIT = True
