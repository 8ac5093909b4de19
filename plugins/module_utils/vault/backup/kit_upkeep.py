# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Store the published content of the recovery kit, and keep it locked for as long as any snapshot."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from datetime import datetime, timezone
from typing import Any

from ...base.errors import FileError
from ..catalog import kit_content
from ..stores.spec import StoreSpec
from .lock_times import get_longest_days, outlast_snapshots


def put_everywhere(stores: Iterable[StoreSpec], request: Mapping[str, Any]) -> tuple[bool, list[str]]:
    """Return whether a store has lacked the content, and the errors. See `kit_content.put`."""
    has_lacked, problems = False, []
    for options in stores:
        try:
            if kit_content.put(options, request):
                has_lacked = True
                if request.get("token"):
                    extend_lock(options, request["name"])
        except FileError as error:
            problems.append(str(error))
    return has_lacked, problems


def extend_lock(options: StoreSpec, name: str) -> None:
    """Lock the newest content. An earlier one already outlasts the snapshots of its time. Raises FileError."""
    outlast_snapshots(kit_content.open_folder(options), name, get_longest_days(options), datetime.now(timezone.utc))
