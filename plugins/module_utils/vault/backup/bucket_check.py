# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Make the forecast for a store that is in use, from the settings that its newest manifest records."""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress
from datetime import datetime, timezone
from functools import partial

from ...base.errors import ConfigError
from ...base.untrusted import sanitize
from ...net.deadline import run_within
from ..catalog.copies import iter_valid_copies, list_store
from ..snapshot.manifest import Manifest
from ..snapshot.names import cluster_in_name
from ..stores.base import Store
from .defaults import LOG_KEEP_DAYS
from .forecast import Forecast, Usage, forecast_store
from .holdings import get_entry
from .schedule import MIN_RPO

_LEAST_RETENTION = {"max_age_days": 0, "min_count": 1}
"""Stands for an unknown retention. It deletes snapshots, and needs none but the newest."""


def forecast_by_manifest(store: Store, manifest: Manifest) -> Forecast:
    """Return the forecast for a store whose backups go on with the settings that this manifest records."""
    entry = get_entry(manifest, store.label)
    facts = sanitize(manifest, {"rpo_seconds": int, "name": str, "size": int})
    rpo = max(facts["rpo_seconds"], MIN_RPO) if facts["rpo_seconds"] else None
    default_log_days = LOG_KEEP_DAYS if manifest.get("archives_log") else 0
    given = {**getattr(store, "options", {}), "retention": _LEAST_RETENTION}
    usage = Usage.of(given, rpo, default_log_days, cluster_in_name(facts["name"]) or "", facts["size"])
    # A manifest is untrusted, and that of an earlier release has no entry.
    with suppress(ConfigError, LookupError, TypeError, ValueError, AttributeError, OverflowError):
        recorded = {**entry["options"], "prefix": usage.prefix}
        recorded_usage = Usage.of(recorded, rpo, float(entry["log_days"]), usage.cluster, usage.snapshot_bytes)
        return forecast_store(store, recorded_usage)
    return forecast_store(store, usage)


def list_bucket_warnings(store: Store) -> list[str]:
    """Return the problems of the forecast for a store's newest snapshot. Raises FileError."""
    valid = iter_valid_copies(list_store(store), datetime.now(timezone.utc))
    manifest = next((manifest for _copy, manifest in valid), Manifest())
    return forecast_by_manifest(store, manifest).warnings


def check_stores(stores: Iterable[Store], newest: Manifest, seconds: float) -> list[str]:
    """Return the problems of the stores' forecasts. A store that takes longer than `seconds` has one too."""
    warnings: list[str] = []

    def check(store: Store) -> None:
        warnings.extend(forecast_by_manifest(store, newest).warnings)

    for store in stores:
        if reason := run_within(partial(check, store), seconds):
            text = f"Cannot check the lifecycle rules of {store.label}: {reason}."
            warnings.append(text)
    return warnings
