# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find out which snapshot a recovery would choose in each store. Every request only reads."""

from __future__ import annotations

import os
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import datetime, timezone
from functools import partial
from typing import NamedTuple

from ...base.errors import CustodesError, FileError, MixedClustersError, S3Error, SnapshotError
from ..backup.bucket_check import forecast_by_manifest
from ..backup.servers.server_files import is_intact
from ..catalog.choice import CANDIDATES
from ..catalog.clusters import read_keys
from ..catalog.copies import sort_newest_first
from ..catalog.escrows import Escrow, copy_marks, find_best, list_escrows, locate_escrow
from ..catalog.fetch import FetchResult, preview
from ..catalog.inventory import take_inventory
from ..catalog.kit_content import Revision, is_stored
from ..catalog.kit_record import KitRecord, read_kit_record
from ..catalog.request import NEWEST, Request
from ..catalog.retrieval import choose_in_stores
from ..catalog.trials.evidence import read_trials, summarize_cluster
from ..catalog.trials.proven import Trial, find_escrow_proofs
from ..snapshot.passport import get_passport
from ..state.escrow_choice import find_newest_opened, find_obstacle, find_source, predict_by_marks
from ..stores import open_store
from ..stores.base import Store
from ..stores.credentials import is_refusal
from ..stores.encrypted import FIELD
from ..stores.s3_client import Bucket
from ..stores.spec import StoreSpec
from .facts import Backups, Cluster, Log, NoSnapshot, Snapshot, Unknown
from .growth import observe_growth
from .locks import observe_lock
from .log_status import find_opened_time, observe_log

MAX_DOWNLOAD = 256 * 2**20
"""Size in bytes of the largest snapshot to verify. The limit keeps an assessment within seconds."""


_SHOWN_OPTIONS = (
    *("type", "path", "bucket", "container", "prefix", "endpoint_url", "region", "vault_region", "addressing_style"),
    *("ca_cert", "profile", "server_side_encryption", "kms_key_id", "object_lock_mode", "object_lock_days"),
)


class _Observed(NamedTuple):
    """The facts of a store, and the recovery's choice in it."""

    backups: Backups
    found: FetchResult | None = None

    @property
    def is_escrow(self) -> bool:
        return isinstance(self.backups.snapshot, Snapshot) and self.backups.snapshot.is_escrow


def observe_stores(stores: Sequence[StoreSpec], cluster: Cluster, now: float) -> list[Backups]:
    """Return the facts of each store, and of its folder for escrow snapshots. Raises StoreError for invalid options."""
    observed = [one for store in stores for one in _observe_with_escrow(store.without_unset(), cluster, now)]
    ordinary = [one.found for one in observed if one.found and not one.is_escrow]
    trials = [trial for one in observed for trial in one.backups.trials]
    found = [_add_opened(one, ordinary, trials, now) for one in observed]
    return list({one.label: one for one in found}.values())


def _observe_with_escrow(options: StoreSpec, cluster: Cluster, now: float) -> list[_Observed]:
    own, folder = _observe(options, cluster, now), locate_escrow(options)
    if cluster.seal == "shamir" or isinstance(own.backups.snapshot, Unknown):
        return [own]
    escrows: list[Escrow] = []
    with suppress(FileError):
        escrows = list_escrows(open_store(folder), datetime.fromtimestamp(now, timezone.utc))
    escrow = _observe(folder, cluster, now, _choose_escrow(escrows, cluster, own.backups.trials, now))
    if escrows and isinstance(unusable := escrow.backups.snapshot, NoSnapshot):
        return [own._replace(backups=replace(own.backups, rejected=[*own.backups.rejected, unusable.reason]))]
    if not _may_have_escrow(escrow.backups):
        return [own]
    escrow = _apply_trust(escrow, escrows)
    backups = replace(_inherit_probe(escrow.backups, own.backups), is_escrow_folder=True)
    return [own, escrow._replace(backups=backups)]


def _inherit_probe(folder: Backups, store: Backups) -> Backups:
    """The agents test their key once, in the store. The same key writes its folder."""
    if isinstance(folder.lock, Unknown) or isinstance(store.lock, Unknown):
        return folder
    return replace(folder, lock=folder.lock._replace(probe=store.lock.probe))


def _apply_trust(observed: _Observed, escrows: Sequence[Escrow]) -> _Observed:
    """An escrow snapshot from before the key is no sign of tampering. The listing knows which marks to believe."""
    backups, snapshot = observed.backups, observed.backups.snapshot
    if not (observed.found and isinstance(snapshot, Snapshot)):
        return observed
    trusted = {escrow.copy.entry.name: escrow.manifest for escrow in escrows if not escrow.is_doubted}
    manifest = copy_marks(trusted.get(snapshot.name, {}), snapshot.manifest)
    tampering = observed.found.tampering if snapshot.name in trusted else snapshot.tampering
    snapshot = replace(snapshot, manifest=manifest, tampering=tampering)
    return observed._replace(backups=replace(backups, snapshot=snapshot))


def _choose_escrow(escrows: Sequence[Escrow], cluster: Cluster, trials: Sequence[Trial], now: float) -> Request:
    """Return the request for an older escrow snapshot if it fits today's keys better than the newest one, or NEWEST."""
    if isinstance(cluster.keys, Unknown):
        return NEWEST
    today = summarize_cluster(cluster.id, cluster.name, cluster.keys, now)
    best = find_best(escrows, cluster.id, cluster.keys, find_escrow_proofs(trials, today, now))
    return Request.named(best[0].copy.entry.name) if best and best[0] is not escrows[0] else NEWEST


def _add_opened(observed: _Observed, ordinary: Sequence[FetchResult], trials: Sequence[Trial], now: float) -> Backups:
    """Add to an escrow snapshot the newest snapshot that a recovery would open with it."""
    backups, escrow = observed
    snapshot = backups.snapshot
    if not (escrow and isinstance(snapshot, Snapshot) and snapshot.is_escrow):
        return backups
    combinable = [
        found
        for found in ordinary
        if not find_obstacle(found.manifest or {}, get_passport(found.to_dict()), snapshot.passport)
    ]
    alternatives = [copy for found in combinable for copy in found.alternatives]
    copies = sort_newest_first(alternatives, datetime.fromtimestamp(now, timezone.utc), verified_only=False)
    opens = predict_by_marks(Escrow(escrow.copy, snapshot.manifest), trials, now)
    with suppress(FileError):
        if copy := find_newest_opened(escrow.copy, copies, opens) or find_source(escrow.copy, copies, opens):
            until = find_opened_time(copy, opens, now)
            if until > snapshot.taken_at:
                return replace(backups, snapshot=replace(snapshot, opened=(copy.entry.name, until)))
    return backups


def _may_have_escrow(folder: Backups) -> bool:
    snapshot = folder.snapshot
    if isinstance(snapshot, Unknown):
        return folder.options["type"] != "filesystem" or os.path.isdir(folder.options["path"])
    return isinstance(snapshot, Snapshot) and snapshot.is_escrow


def _observe(options: StoreSpec, cluster: Cluster, now: float, request: Request = NEWEST) -> _Observed:
    store = open_store(options)
    shown = {name: options[name] for name in _SHOWN_OPTIONS if name in options}

    def without(reason: NoSnapshot | Unknown) -> _Observed:
        return _Observed(Backups(store.label, shown, reason))

    if options.is_directory and not os.path.isdir(options["path"]):
        return without(Unknown(f"{store.label} is not a directory on this machine."))
    moment = datetime.fromtimestamp(now, timezone.utc)
    candidates = CANDIDATES
    fetch_from = partial(preview, candidates=candidates, now=moment, max_bytes=MAX_DOWNLOAD, request=request)
    try:
        found = choose_in_stores([store], candidates, fetch_from)
    except MixedClustersError as error:
        return without(NoSnapshot(str(error), is_mixed=True))
    except SnapshotError as error:
        return without(_find_unread(store, moment) or NoSnapshot(str(error)))
    except FileError as error:
        # The inventory reports all failures of a listing as one error, so ask the store for the cause.
        refusal = _find_refusal(options) if options["type"] == "s3" else ""
        permission = "s3:ListBucket" if refusal == "AccessDenied" else ""
        return without(Unknown(str(error), permission, is_key_refused=bool(refusal) and options.has_credentials))
    snapshot = _describe(found)
    if isinstance(snapshot, Unknown):
        return without(snapshot)
    backups = Backups(store.label, shown, snapshot, found.describe_skipped())
    if not snapshot.is_escrow:
        log = _read_log(store, found, snapshot, cluster)
        kit = _read_kit(store)
        backups = replace(backups, trials=read_trials(store), kit=kit, log=log, files=_read_files(store, options, kit))
        backups = replace(backups, forecast=forecast_by_manifest(store, snapshot.manifest))
    return _Observed(observe_lock(backups, store, options), found)


def _read_log(store: Store, found: FetchResult, snapshot: Snapshot, cluster: Cluster) -> Log | Unknown | None:
    try:
        log = observe_log(store, found, cluster.applied_index)
    except FileError as error:
        return _describe_failure(error)
    # Without the private age key, the entries are as unreadable as the snapshot.
    return replace(log, doubt=snapshot.doubt) if log and snapshot.doubt else log


def _read_kit(store: Store) -> KitRecord | Unknown | None:
    try:
        return read_kit_record(store)
    except FileError as error:
        return _describe_failure(error)


def _read_files(store: Store, options: StoreSpec, kit: KitRecord | Unknown | None) -> Sequence[str] | Unknown:
    if not isinstance(kit, KitRecord):
        return ()
    try:
        content = [kit.revision] if Revision.parse(kit.revision) and is_stored(store, kit.revision) else []
        return [*(sha256 for sha256 in kit.files if is_intact(options, sha256)), *content]
    except FileError as error:
        return _describe_failure(error)


def _find_unread(store: Store, now: datetime) -> Unknown | None:
    """Return what keeps the assessment from being sure that a store has no snapshot."""
    try:
        inventory = take_inventory([store], limit=0)
        for copy in sort_newest_first(inventory.copies, now, verified_only=False)[:1]:
            if copy.entry.has_manifest:
                copy.manifest()
            with suppress(SnapshotError):
                read_keys(copy)
    except FileError as error:
        return _describe_failure(error)
    if inventory.notes:
        return Unknown(" ".join([f"No usable snapshot was found in {store.label}.", *inventory.notes]))
    return None


def _describe_failure(error: CustodesError) -> Unknown:
    is_refused = isinstance(error, S3Error) and error.code == "AccessDenied"
    permission = "kms:Decrypt" if "kms:Decrypt" in str(error) else "s3:GetObject"
    return Unknown(str(error), permission if is_refused else "")


def _find_refusal(options: StoreSpec) -> str:
    """Return the code with which an S3 bucket refuses a listing, or ""."""
    try:
        Bucket(options).without_retries().send("list_objects_v2", "list", Prefix=options.get("prefix", ""), MaxKeys=1)
    except FileError as error:
        if isinstance(error, S3Error) and is_refusal(error):
            return error.code
    return ""


def _describe(found: FetchResult) -> Snapshot | Unknown:
    entry, manifest = found.copy.entry, found.manifest or {}
    snapshot = Snapshot(
        entry.name,
        entry.taken_at.timestamp(),
        get_passport(found.to_dict()),
        manifest,
        was_read=found.info is not None,
        newer=found.newer_foreign[0]["name"] if found.newer_foreign else "",
        tampering=found.tampering or found.unauthentic,
        growth=observe_growth(found),
    )
    if FIELD in manifest:
        doubt = Unknown("It is encrypted with age, so its keys were not checked. Add age_identity to the store.")
        return replace(snapshot, doubt=doubt)
    if not snapshot.was_read:
        try:
            # This shows that the snapshot can be read, and older manifests lack parts of the passport.
            passport = read_keys(found.copy).passport
        except (FileError, SnapshotError) as error:
            return _describe_failure(error)
        # These come after the part that was read.
        passport["newer_key_id"] = snapshot.passport["newer_key_id"]
        passport["sealed_namespaces"] = snapshot.passport["sealed_namespaces"]
        snapshot = replace(snapshot, passport=passport)
    if not snapshot.was_read and not manifest:
        doubt = Unknown(f"No verification is recorded, and the assessment verifies at most {MAX_DOWNLOAD >> 20} MiB.")
        return replace(snapshot, doubt=doubt)
    if snapshot.is_escrow and found.info:
        # An escrow snapshot is restored without the KMS right after it is written, and is stored only then.
        return replace(snapshot, made_at=found.info.written_at)
    return snapshot
