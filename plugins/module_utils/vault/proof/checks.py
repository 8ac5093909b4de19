# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The checks of a proof, and their results."""

from __future__ import annotations

from typing import NamedTuple

from ..catalog.trials.proven import ESCROW, LOGIN, RESTORE, SECRET, SHARES

PROVEN, FAILED, NOT_TESTED = "proven", "failed", "not tested"
TITLES = {
    SHARES: "Each key share is right",
    RESTORE: "The newest snapshot restores",
    LOGIN: "The recovery's login works",
    SECRET: "A secret can be read back",
    ESCROW: "The escrow replaces a lost KMS",
}


class Check(NamedTuple):
    """A result, and one or two sentences for people. `fixed_by` is the playbook that fixes a failure."""

    result: str
    detail: str
    fixed_by: str = ""
