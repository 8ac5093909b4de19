# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The defaults that the agents, their modules and protect_vault share. `make format` copies them into the roles."""

from __future__ import annotations

STATE_DIRECTORY = "/var/lib/custodes/vault-snapshot"
FIRST_BYTE_TIMEOUT = 600
READ_BACK_EVERY = 7
LOG_KEEP_DAYS = 2
MAX_KEY_LOSS_PERCENT = 50
RESTORE_TEST_MAX_KEY_LOSS_PERCENT = 50
