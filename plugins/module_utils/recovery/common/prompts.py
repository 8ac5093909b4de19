# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The questions to the operator that several procedures have."""

from __future__ import annotations

from ..engine.run import Run
from ..engine.settings import Settings
from ..engine.step import Prompt

AGE_KEY = Prompt(lambda settings: settings.typed_age_identity)
LEASES = Prompt(lambda settings: settings.typed_lease_answer)
KEY_SHARES = Prompt(lambda settings: settings.typed_key_shares)


def lacks_key_shares(run: Run, settings: Settings) -> bool:
    """Return whether the plan needs key shares that no variable has."""
    return bool(run.key_threshold) and not settings.key_shares and not run.check_mode
