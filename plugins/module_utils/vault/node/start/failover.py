# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check that a host of the standby site would start, and would unseal the snapshot that it has staged."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import suppress
from itertools import takewhile
from pathlib import Path
from typing import Any

from ....base.disk.paths import open_for_reading
from ....base.host.commands import Runner
from ....vault_api.sites.record import STAGE_DIRECTORY
from ...snapshot.rewrite import open_snapshot
from ..check_results import FAILED, NOT_CHECKED, PASSED
from ..server.config import has_key, summarize
from .check import SEAL_KEYS, UNREADABLE, Scope, check_start
from .on_disk import read_start

_SECONDS = 15
"""A KMS that was lost with the other site must not delay the plan for long."""


def check_standby(run: Runner, service: str, staged: Mapping[str, Any] | None) -> dict[str, str]:
    """Return the `result` and the `detail` of an `Outcome`. `staged` is from `export.find_staged`."""
    entries = None
    if staged and not staged["encrypted"]:
        with suppress(*UNREADABLE):
            first = takewhile(lambda entry: entry[0] <= max(SEAL_KEYS), _iter_entries(staged["name"]))
            entries = {key: value for key, value, _size in first if key in SEAL_KEYS}
    result, detail, *_rest = check_start(run, service, Scope(reboots=False, entries=entries, seconds=_SECONDS))
    if result == PASSED and not entries and staged and staged["key_id"]:
        result, difference = _compare_keys(service, staged["key_id"])
        detail = f"{detail} {difference}"
    return {"result": result, "detail": detail.rstrip(". ")}


def _iter_entries(name: str) -> Iterator[tuple[bytes, bytes, int]]:
    """The entries are sorted, so those of the seal come before the secrets."""
    path = f"{STAGE_DIRECTORY}/{name}"
    with open_for_reading(path) as file, open_snapshot(Path(f"/proc/self/fd/{file.fileno()}")) as snapshot:
        yield from snapshot.iter_entries()


def _compare_keys(service: str, key_id: str) -> tuple[str, str]:
    """The host cannot read a snapshot that is encrypted with age, but its manifest names the seal's key."""
    start, sealed_with = read_start(service), f"The snapshot was sealed with the key {key_id}"
    seals = start.config.list_seals(start.process.environment)
    if not seals:
        return FAILED, f"{sealed_with}, but the server has a Shamir seal"
    keys = summarize(start.config, start.process.environment, seals[0].type).key_ids
    match = has_key(keys, key_id, seals[0].type)
    if match is not False:
        return PASSED, "" if match else "Its key ID cannot be compared with the snapshot's"
    # A KMS may also decrypt with the snapshot's key.
    return FAILED if seals[0].type == "static" else NOT_CHECKED, f"{sealed_with}, but the server has {', '.join(keys)}"
