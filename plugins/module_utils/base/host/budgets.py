# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Limit the time and memory that the files of one user can cost a scan."""

from __future__ import annotations

from collections import Counter

ROOT_UID = 0
UNKNOWN_UID = -1
"""Pays if the user cannot be determined, because any user can make a process exit while it is scanned."""
MAX_FULL_BUDGETS = 4
"""Combined limit for all non-root users, as a multiple of the per-user limit. This limits the duration of a scan."""
MAX_TEXT_BYTES = 2 * 2**20
"""Maximum bytes of paths, link targets and parsed content per run for each user other than root."""
ENTRY_BYTES = 256
"""The cost of a directory entry in addition to its path. A user can have about 5,000 entries."""


class LimitExceededError(OSError):
    """A per-run limit was reached. `message` describes the limit."""

    def __init__(self, message: str) -> None:
        super().__init__(message)
        self.message = message


class Budget:
    """A separate per-run limit for each user, so that one user's files cannot use up the limit of other users."""

    def __init__(self, user_limit: int, root_limit: int) -> None:
        self._user_limit, self._root_limit = user_limit, root_limit
        self._used: Counter[int] = Counter()
        self._shared_rest = MAX_FULL_BUDGETS * user_limit

    def get_rest(self, uid: int) -> int:
        """Return the amount that a user can still use. It is negative if the limit was exceeded."""
        if uid == ROOT_UID:
            return self._root_limit - self._used[uid]
        return min(self._user_limit - self._used[uid], self._shared_rest)

    def charge(self, uid: int, amount: int) -> None:
        """Subtract an amount from the budget of a user."""
        self._used[uid] += amount
        if uid != ROOT_UID:
            self._shared_rest -= amount

    def take(self, uid: int, amount: int) -> bool:
        """Charge the amount only if the user can afford it, and return whether it was charged."""
        if amount > self.get_rest(uid):
            return False
        self.charge(uid, amount)
        return True


class TextBudget:
    """Limits all text that users choose and that the scan walks, parses or keeps. Root has no limit."""

    def __init__(self) -> None:
        self._budget = Budget(MAX_TEXT_BYTES, 0)

    def spend(self, uid: int, text: str = "", extra: int = 0) -> None:
        """Charge the size of the text, escaped or in memory, plus `extra` bytes. Raises LimitExceededError."""
        # One wide character makes Python store each character of the text in up to four bytes.
        if uid and not self._budget.take(uid, max(len(ascii(text)), 0 if text.isascii() else 4 * len(text)) + extra):
            raise LimitExceededError("A user has too many or too long paths and links; the rest were not scanned.")
