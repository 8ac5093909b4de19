# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Judge whether a file of unknown age, such as an empty one or a saved error, can be the state that a job needs."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress

from ...base.errors import CustodesError
from ..catalog.copies import isolate_store
from ..catalog.fetch import FetchResult
from ..snapshot.names import estimate_time
from ..stores.base import Store


def estimate_times(snapshot: FetchResult, stores: Sequence[Store]) -> dict[str, float]:
    """Return each such file that the choice of a snapshot has seen, with its likely Unix time, or else with 0."""
    if snapshot.request.is_exact:
        return {}
    files = [state for state in snapshot.timeline if state.name and not state.is_log]
    known = {snapshot.copy.entry.name, *(state.name for state in files if state.time)}
    by_label = {store.label: store for store in stores}
    return {
        f"{one.name} in {one.store}": estimate_time(one.name).timestamp() or _read_mtime(by_label, one.store, one.name)
        for one in files
        if one.name not in known
    }


def list_between(times: Mapping[str, float], start: float, end: float) -> list[str]:
    """Return the files that can be from a period. The time in a name has whole seconds."""
    return [name for name, time in times.items() if not time or int(start) <= time <= end]


def list_newer(snapshot: FetchResult, stores: Sequence[Store]) -> list[str]:
    """Return the files that the request may have meant instead of a snapshot."""
    return list_between(estimate_times(snapshot, stores), snapshot.moment.timestamp(), snapshot.request.until)


def _read_mtime(stores: Mapping[str, Store], label: str, name: str) -> float:
    if store := stores.get(label):
        with suppress(CustodesError), isolate_store(store):
            if stored_at := store.look_up(name).stored_at:
                return stored_at.timestamp()
    return 0
