# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Report the snapshots that a listing left out because of their names."""

from __future__ import annotations

import re
from collections.abc import Iterable
from datetime import datetime, timezone

from ..snapshot.names import time_in_name
from ..stores.base import MAX_NAME_BYTES, Store

_NO_TIME = datetime.min.replace(tzinfo=timezone.utc)


def list_ignored(stores: Iterable[Store], after: datetime = _NO_TIME) -> list[dict[str, str]]:
    """Return one rejection (``name``, ``store``, ``problem``) for each store whose last listing ignored a snapshot.

    Args:
        after: leave out the names that contain this time or an earlier one.
    """
    rejected = []
    for store in stores:
        times = {name: time_in_name(name) for name in getattr(store, "ignored_names", ())}
        names = [name for name, time in times.items() if time is None or time > after]
        if names:
            newest = max(names, key=lambda name: (times[name] or _NO_TIME, name))
            # The name is invalid because it is not safe in a shell or in a variable, so do not show it unchanged.
            shown = re.sub(r"[^A-Za-z0-9._:+-]", "?", newest)[:MAX_NAME_BYTES]
            problem = (
                f"it is ignored because its name is not valid (such files: {len(names)}; ? replaces special "
                "characters). To use it, rename it and its manifest as described in docs/guides/snapshot-stores.md"
            )
            rejected.append({"name": shown, "store": store.label, "problem": problem})
    return rejected


def describe_ignored(stores: Iterable[Store]) -> list[str]:
    """Return one warning for each store whose last listing ignored a snapshot."""
    return [f"{entry['name']} in {entry['store']}: {entry['problem']}." for entry in list_ignored(stores)]
