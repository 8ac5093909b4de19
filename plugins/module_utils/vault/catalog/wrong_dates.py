# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Notice the date of a node whose clock was ahead. Once that date has passed, only the store's clock contradicts it."""

from __future__ import annotations

from contextlib import suppress

from ...base.errors import FileError
from ...base.times import CLOCK_TOLERANCE, format_utc
from ..stores.base import Store
from .copies import isolate_store


def find_earlier_upload(store: Store, name: str, date: float) -> str:
    """Return the time at which the store got an object, if that was before the object's own date. Otherwise "".

    An object has no write from after its upload. A copy of the store only makes that time later, which proves nothing.
    """
    with suppress(FileError), isolate_store(store):
        if stored_at := store.look_up(name).stored_at:
            # A store whose own clock is behind would contradict every date.
            latest = stored_at.timestamp() - min(getattr(store, "clock_offset", None) or 0, 0)
            if 0 < latest < date - CLOCK_TOLERANCE:
                return format_utc(latest)
    return ""
