# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check that the canary's own audit entries reach the log backends, so that a later review can read the window."""

from __future__ import annotations

import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import Any

from ...net.deadline import run_within
from ...vault.lost_window.entries import CutLineError, is_raw, parse_entry
from ...vault.lost_window.sources import Source

SECONDS = 10.0
"""Time limit for all backends."""
SEARCH_SECONDS = 600.0


def check_delivery(sources: Sequence[Source], request_ids: Sequence[str]) -> dict[str, dict[str, Any]]:
    """Search each backend for one of these requests. Return ``found``, ``log_raw`` and ``problem`` by backend."""

    def check(source: Source) -> dict[str, Any]:
        result: dict[str, Any] = {"found": False, "log_raw": False, "problem": ""}

        def search() -> None:
            # A search server splits an ID at its hyphens.
            words, now = [one[-12:] for one in request_ids], time.time()
            for record in source.read(now - SEARCH_SECONDS, now + 60, lambda text: result.update(problem=text), words):
                with suppress(CutLineError):
                    if (entry := parse_entry(record)) and entry.id in request_ids and source.accepts(entry):
                        result.update(found=True, log_raw=result["log_raw"] or is_raw(entry))

        if run_within(search, SECONDS) is not None:
            result["problem"] = f"{source.backend.name} did not finish the search in {SECONDS:g} s."
        return dict(result)

    with ThreadPoolExecutor(len(sources)) as pool:
        return {source.backend.name: result for source, result in zip(sources, pool.map(check, sources))}
