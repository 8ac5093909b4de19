# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Apply the forecast of each bucket to a plan: the size to expect, and the rules that put the backups at risk."""

from __future__ import annotations

import math
from collections.abc import Collection, Sequence
from contextlib import suppress
from dataclasses import dataclass, field

from ....base.errors import CustodesError, StoreError
from ....report.model import Fix
from ....report.risks import Risk
from ....vault_api.client import VaultClient
from ...backup.download import SNAPSHOT_API
from ...backup.forecast import Usage, forecast_recommended, forecast_store
from ...snapshot.names import ESCROW_FOLDER, KIT_FOLDER, SERVER_FILES_FOLDER
from ...stores import open_store
from ...stores.s3_encryption import open_for_tests
from ...stores.s3_lock import BucketRule, read_lock_settings
from ...stores.spec import StoreSpec
from ..observation import Reader
from ..plan import Plan, takes_snapshot
from ..settings import HostSettings, PodSettings
from .bucket_setup import HOW_TO_GET

BUCKET_AT_RISK = "bucket_at_risk"
_EXAMPLE_BYTES = 100 * 2**20
_FIRST_BYTE_SECONDS = 120.0


@dataclass
class Outlook:
    """The lines for the plan, with the size of each bucket after a year, and the risk of their rules."""

    sizes: list[str] = field(default_factory=list)
    risks: list[Risk] = field(default_factory=list)


def look_ahead(plan: Plan, agents: Sequence[HostSettings | PodSettings], reader: Reader) -> Outlook:
    """Return the outlook for the buckets to which these agents will write. Raises ConfigError."""
    run, outlook, problems = plan.run, Outlook(), list[str]()
    destinations = [destination for agent in agents for destination in agent.destinations]
    pairs = [(store, store.find_in(destinations)) for store in plan.answers.readers if not store.is_directory]
    buckets = [(store, destination) for store, destination in pairs if destination]
    if not buckets:
        return outlook
    snapshot_bytes = _measure_snapshot(plan, buckets[0][0], reader)
    # The store has each program once.
    programs = {host.facts["server"].get("program_bytes", 0) for host in run.nodes if run.settings.save_program}
    log_days = max(getattr(agent, "log_keep_days", 0) for agent in agents) if run.objective.log else 0
    cluster = str(plan.cluster.health.cluster_name)
    for store, destination in buckets:
        size = snapshot_bytes or _EXAMPLE_BYTES
        lasting_bytes = _count_lasting(plan, store, programs)
        usage = Usage.of(destination, run.objective.snapshots, log_days, cluster, size, lasting_bytes)
        forecast = forecast_store(open_store(store.for_record()), usage)
        # The agents read the rules with their own role each day, and alert.
        problems += forecast.warnings if store.has_credentials else forecast.problems
        problems += _describe_event_hold(store)
        # The risk names the size without the rules.
        expected = forecast_recommended(usage) if forecast.problems else forecast
        outlook.sizes.append(_describe_size(store, expected.stored_bytes, snapshot_bytes, has_log=bool(log_days)))
    if problems:
        fix = Fix(f"{HOW_TO_GET} the lifecycle rules and the policies, and shows the commands that apply them.")
        outlook.risks.append(Risk(BUCKET_AT_RISK, " ".join(problems), fix))
    return outlook


def _count_lasting(plan: Plan, store: StoreSpec, programs: Collection[int]) -> int:
    """Return the bytes of the programs, the kit and the escrow snapshots. The forecast adds the current escrow."""
    saved, escrows = (_list_sizes(store, folder) for folder in (SERVER_FILES_FOLDER, ESCROW_FOLDER))
    # age adds a little to the size.
    new = [size for size in programs if not any(math.isclose(size, one, rel_tol=0.001) for one in saved)]
    return (
        sum(saved) + sum(new) + sum(_list_sizes(store, KIT_FOLDER)) + sum(escrows if plan.needs_escrow else escrows[1:])
    )


def _list_sizes(store: StoreSpec, folder: str) -> list[int]:
    with suppress(StoreError):
        return [entry.size for entry in open_store(store.for_record().in_folder(folder)).list_snapshots()]
    return []


def _measure_snapshot(plan: Plan, store: StoreSpec, reader: Reader) -> int:
    """Return the size of the newest snapshot, or else that of a new one, or 0 if no login may take one yet."""

    def download(client: VaultClient) -> int:
        with client.download(SNAPSHOT_API, _FIRST_BYTE_SECONDS) as chunks:
            return sum(map(len, chunks))

    with suppress(CustodesError):
        if plan.protection.history and plan.protection.history["newest"]:
            return max((stored.size for stored in open_store(store.for_record()).list_snapshots()[:1]), default=0)
        if takes_snapshot(plan.run, plan.cluster):
            return reader.read(download) or 0
    return 0


def _describe_size(store: StoreSpec, stored_bytes: int, snapshot_bytes: int, *, has_log: bool) -> str:
    size = f"{_format_size(stored_bytes)} ({stored_bytes} bytes)"
    basis = f"with snapshots of {_format_size(snapshot_bytes)}" if snapshot_bytes else "if a snapshot has 100 MiB"
    log = ", plus the archived log" if has_log else ""
    return f"Expected size of {store.label} after a year: {size}, {basis}{log}"


def _format_size(size: int) -> str:
    for unit, factor in (("GiB", 2**30), ("MiB", 2**20)):
        if size >= factor:
            return f"{size / factor:.1f} {unit}"
    return f"{size / 2**10:.1f} KiB"


def _describe_event_hold(store: StoreSpec) -> list[str]:
    if store["type"] != "s3" or store.get("object_lock_mode"):
        return []
    if not BucketRule.from_settings(read_lock_settings(open_for_tests(store)) or {}).has_event_hold:
        return []
    text = (
        f"{store.label} grows without limit, because its default retention puts an event hold on each object, and "
        "the agents release none. Remove DefaultEventHold, or replace the hold with object_lock_mode and "
        "object_lock_days in vault_store."
    )
    return [text]
