# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Continue a chosen snapshot with its archived Raft log. If that fails for any reason, the snapshot stays chosen."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from datetime import datetime, timezone
from itertools import takewhile
from pathlib import Path

from ...base.disk.files import write_json
from ...base.disk.paths import discard_tree, make_directory, make_temporary_directory, remove_file, rename
from ...base.errors import CustodesError, SnapshotError
from ...base.text import escape_line
from ...base.times import format_exact_time, parse_time
from ..raft_log.entries import Entry
from ..snapshot.archive import SnapshotInfo
from ..snapshot.authentication import NO_KEYS, Voucher
from ..snapshot.chosen import Replay, describe_uncertainty
from ..snapshot.keys import Keys
from ..snapshot.manifest import Manifest, known_dependencies, manifest_path, read_manifest, verify
from ..snapshot.names import SUFFIX, get_local_name
from ..snapshot.passport import get_passport, secret_leases
from ..stores.base import Store
from . import log_remainders
from .choice import Reason, State, add_replay
from .fetch import FetchResult, fetch
from .log_offers import Findings, Offer, describe_chosen, list_flagged, list_offers
from .request import Request
from .timeline import Reach, find_unreached, find_upgrade, is_enough
from .trials.restore_tests import describe_damage
from .wrong_dates import find_earlier_upload

ACCEPT_VARIABLE = "vault_recovery_accept_unauthenticated_log"
MAX_KEY_LOSS_PERCENT = 50.0
"""The default of the rule that flags a snapshot, for a manifest that has no limit."""
_NEW_ROOT_KEY = "The root key changes there, and no escrow snapshot is known to open the new one."
_NO_LOG_KEY = (
    "This run has no log_key to authenticate the log. Only a kit that was written after the archive was turned on has "
    f"that key. To let a recovery trust everyone who can write to the store instead, set {ACCEPT_VARIABLE} to true."
)
_TABLES = {
    "audit_devices": (b"core/audit", b"core/local-audit"),
    "mounts": (b"core/mounts", b"core/local-mounts", b"core/auth", b"core/local-auth"),
}
"""The dependencies in a manifest, and the storage entries whose change outdates them."""


@dataclass(frozen=True)
class Goal:
    """How to replay. The request of the chosen snapshot says how far: only ``latest`` and a time use the log.

    Attributes:
        directory: the place for the result and its base. Without it, the result replaces the downloaded file.
        check: keep no file.
        repeats: an earlier replay of the same snapshot, whose result is wanted again.
        opens: whether the operator can open a state. The replay stops before the first one that they cannot.
    """

    directory: Path | None = None
    check: bool = False
    accepts_unauthenticated: bool = False
    repeats: Replay | None = None
    opens: Callable[[Keys], bool] | None = None


def roll_forward(found: FetchResult, stores: Sequence[Store], goal: Goal) -> FetchResult:
    """Return the snapshot with as much of its log as the goal wants and the archives have.

    Raises:
        SnapshotError: the cluster had another history at the requested time.
    """
    request, findings, now = found.request, Findings(), time.time()
    result = found
    if request.wants_newest or request.time or goal.repeats:
        unread = State(found.title, found.copy.store.label, is_log=True)
        with _note_failure("Cannot read the archived log", unread, findings):
            reused = _reuse(found, goal)
            result = reused or _use_best(
                found, list_offers(found, stores, request.until, now, findings), goal, findings
            )
    if request.time and result.replay and request.until - result.moment.timestamp() >= 1:
        note = f"The usable log ends at {result.replay['recovered_to']}, before the requested time."
        if request.until > now:
            note += " That time is in the future, so the replay includes every mistake. Check the time zone."
        findings.notes.append(note)
    result.log_notes = [escape_line(note[:2000]) for note in dict.fromkeys(findings.notes)]
    result.doubts = [*result.doubts, *result.log_notes]
    _extend_timeline(result, findings.obstacles)
    if request.time:
        _refuse_other_history(found, result)
    _add_remainders(result, stores, goal, now)
    return result


def _extend_timeline(result: FetchResult, obstacles: Sequence[State]) -> None:
    reached = result.state
    if result.replay:
        doubted = {state.name for state in result.timeline if state.reason is Reason.MAY_BE_LATER}
        result.timeline = add_replay(result.timeline, reached, result.copy.entry.taken_at.timestamp())
        # The log has every write of such a snapshot that the request wants, so nothing is wrong.
        doubted -= {state.name for state in result.choice.passed_over if state.reason is Reason.MAY_BE_LATER}
        result.rejected = [one for one in result.rejected if one["name"] not in doubted]
    for state in obstacles:
        has_more = state.raft_index != reached.raft_index and state.time >= reached.time
        if has_more or not state.time:
            result.pass_over(state)


def _add_remainders(result: FetchResult, stores: Sequence[Store], goal: Goal, now: float) -> None:
    with_log = [store for store in stores if store.label in result.stores_with_log]
    for store in with_log:
        failures = Findings()
        unread = State(result.copy.entry.name, store.label, is_log=True)
        with _note_failure("Cannot find the end of the archived log", unread, failures):
            trusts_any = goal.accepts_unauthenticated
            if end := log_remainders.find_after_flagged(result, store, now, trusts_any=trusts_any):
                result.pass_over(end)
            for state in log_remainders.list_unreached(result, store, now):
                result.pass_over(state)
        is_reported = any(state.is_log and state.store == store.label for state in result.choice.passed_over)
        if failures.obstacles and result.request.wants_newest and not is_reported:
            result.pass_over(failures.obstacles[0])


def _get_reach(found: FetchResult) -> Reach:
    return Reach(describe_chosen(found).raft_index, found.moment.timestamp())


def _refuse_other_history(found: FetchResult, result: FetchResult) -> None:
    request = found.request
    if other := find_unreached(list_flagged(found), _get_reach(result), request.until, has_log=bool(result.replay)):
        problem = (
            f"Cannot choose the state at {request.text}: the flagged snapshot {other.name} is from before that time, "
            f"and {result.title} does not lead to it. The cluster was not changed. Request the flagged snapshot by "
            f"name, or the time {format_exact_time(result.moment.timestamp())} for the earlier history."
        )
        raise result.refuse(SnapshotError(" ".join([problem, *result.log_notes])))


@contextmanager
def _note_failure(attempt: str, state: State, findings: Findings) -> Iterator[None]:
    try:
        yield
    except Exception as error:  # noqa: BLE001 - not even a defect of the replay may prevent a recovery
        reason = str(error) if isinstance(error, CustodesError) else f"{error!r:.200}."
        findings.reject(state, Reason.LOG_UNUSABLE, reason, lead=f"{attempt}, so its writes may be lost:")


def _reuse(found: FetchResult, goal: Goal) -> FetchResult | None:
    """Return the earlier result if its file still exists. The archive may have lost segments since then."""
    if goal.repeats:
        is_idle = goal.repeats["sha256"] == goal.repeats["base_sha256"]
        path = found.path if is_idle else _locate(found, goal, "replayed")
        with suppress(CustodesError, OSError):
            info = verify(path)
            if info.sha256 == goal.repeats["sha256"]:
                return _describe(found, path, info, read_manifest(path), goal.repeats)
    return None


def _use_best(found: FetchResult, offers: Sequence[Offer], goal: Goal, findings: Findings) -> FetchResult:
    for offer in offers:
        end = log_remainders.describe_end(offer)
        if not (offer.archive.is_authenticated or goal.accepts_unauthenticated):
            lead = f"{offer.store} has a log until {format_exact_time(end.time)}, which is not used."
            findings.reject(end, Reason.LOG_UNAUTHENTICATED, _NO_LOG_KEY, lead=lead)
            continue
        with _note_failure(f"Cannot replay the log in {offer.store}", end, findings):
            return _predict(found, offer, goal, findings) if goal.check else _use(found, offer, goal, findings)
    return found


def _predict(found: FetchResult, offer: Offer, goal: Goal, findings: Findings) -> FetchResult:
    """Only a replay finds a mass deletion or a rekey, so check mode makes one too."""
    # /tmp is often too small for a snapshot.
    directory = Path(make_temporary_directory("/var/tmp", "custodes-"))  # noqa: S108 - the new directory is private
    try:
        result = _use(found, offer, replace(goal, directory=directory), findings)
        if result.replay:
            result.keys = Keys.read_file(result.path)
    finally:
        discard_tree(directory)
    if result.base and result.path != result.base.path and goal.directory:
        result.path = goal.directory / result.path.name
    else:
        result.path = found.path
    with suppress(CustodesError, OSError):
        result.changed = verify(result.path) != result.info
    return result


def _use(found: FetchResult, offer: Offer, goal: Goal, findings: Findings) -> FetchResult:
    if goal.directory:
        make_directory(goal.directory)
    base = _get_base(found, offer, goal)
    dest = _locate(base, goal, "replayed")
    keeps_dest = False
    try:
        result = _replay(base, offer, dest, goal, findings)
        if not is_enough(offer.start, _get_reach(result), describe_chosen(found), found.request.until):
            findings.notes.append(
                f"The snapshot {found.title} is newer than the end of that replay, and is used instead."
            )
            return found
        if not goal.directory and result.path != found.path:
            rename(result.path, found.path.name)
            rename(manifest_path(result.path), manifest_path(found.path).name)
            result.path = found.path
        keeps_dest = bool(goal.directory)
        return result
    finally:
        if not keeps_dest:
            _remove(dest)
        if not goal.directory:
            _remove(_locate(found, goal, "base"))


def _locate(found: FetchResult, goal: Goal, role: str) -> Path:
    if goal.directory:
        return goal.directory / f"{get_local_name(found.copy.entry.name).removesuffix(SUFFIX)}_{role}{SUFFIX}"
    return found.path.with_name(f".{found.path.name}.{role}")


def _remove(path: Path) -> None:
    with suppress(OSError):
        remove_file(manifest_path(path))
        remove_file(path)


def _get_base(found: FetchResult, offer: Offer, goal: Goal) -> FetchResult:
    """Return the verified file that the offer continues."""
    if offer.base == found.copy and not goal.check:
        return found
    name = offer.base.entry.name
    base = fetch(
        [offer.base.store],
        Request.named(name),
        goal.directory or _locate(found, goal, "base"),
        1,
        datetime.now(timezone.utc),
    )
    if damage := describe_damage(base.restore_test):
        raise SnapshotError(f"It continues {name}, but {damage}.")
    return replace(
        found,
        **{field: getattr(base, field) for field in ("copy", "path", "manifest", "info", "restore_test")},
        vouched_by=Voucher.KEY if found.keyring.authenticates(base.manifest) else Voucher.STORE,
        rejected=[one for one in found.rejected if one["name"] != name],
        doubts=list(dict.fromkeys([*found.doubts, *base.doubts])),
    )


def _replay(base: FetchResult, offer: Offer, dest: Path, goal: Goal, findings: Findings) -> FetchResult:
    from ..raft_log.replay import Stop, replay  # noqa: PLC0415 - a Python without sqlite3 must still recover

    info = base.info
    if info is None or info.sha256 != offer.start.snapshot.sha256:
        raise SnapshotError(f"{base.title} is not the snapshot that the log continues.")
    reach = offer.limit(Keys.read_file(base.path), goal.opens) if goal.opens else offer.reach
    last_index = goal.repeats["index"] if goal.repeats else reach.raft_index
    end, problem, deletion = reach.time, offer.reading.problem, ""
    outdated: dict[str, int] = {}
    path, earlier, uncertain_at = base.path, None, None
    if last_index > info.index:
        with suppress(CustodesError, OSError):
            earlier = verify(dest)
        entries = _watch_tables(takewhile(lambda entry: entry.index <= last_index, offer.reading), outdated)
        max_loss = _get_max_key_loss(base) if base.request.wants_newest else None
        replayed = replay(base.path, info.sha256, entries, dest, max_loss)
        if replayed.stop is Stop.MASS_DELETION:
            mounts = log_remainders.describe_deleted(offer.reading, replayed.index, base.manifest or {})
            deletion = f"{replayed.reason} {mounts}".strip()
        else:
            problem = replayed.reason or offer.reading.problem or problem
        if (deletion or problem) and replayed.index < last_index:
            end = replayed.time
        path, info, uncertain_at = dest, replayed.info, replayed.uncertain_at
    moment = _date_result(base, offer, end)
    facts = _make_facts(base, info, offer, moment)
    if stored_at := find_earlier_upload(offer.archive.segments.store, offer.reading.newest.name, parse_time(moment)):
        facts["stored_at"] = stored_at
    if uncertain_at is not None:
        facts["uncertain_at"] = format_exact_time(uncertain_at)
        findings.notes.append(describe_uncertainty(facts))
    manifest = base.manifest
    if path == dest:
        manifest = _update_manifest(base, info, facts, [name for name in outdated if outdated[name] <= info.index])
        write_json(manifest_path(dest), manifest)
    if goal.repeats and goal.repeats["sha256"] == info.sha256:
        facts["recovered_to"] = goal.repeats["recovered_to"]
    else:
        lead = f"The replay stops at {moment}, and later writes are lost."
        rest = log_remainders.describe_end(offer)
        if reach != offer.reach:
            findings.reject(rest, Reason.NEW_ROOT_KEY, _NEW_ROOT_KEY, lead=lead)
        if deletion:
            opened = rest._replace(time=reach.time, raft_index=reach.raft_index)
            findings.reject(opened, Reason.MASS_DELETION, deletion, log_remainders.spell_request(opened), lead=lead)
        if problem:
            archived_until = offer.reading.archived_until
            is_dated = archived_until > max(end, base.moment.timestamp())
            unusable = State(rest.name, rest.store, archived_until if is_dated else 0, is_log=True)
            findings.reject(unusable, Reason.LOG_UNUSABLE, problem, lead=lead)
    if not facts["authenticated"]:
        findings.notes.append(f"The log in {offer.store} was not authenticated.")
    result = _describe(base, path, info, manifest, facts)
    result.changed = base.changed or (path == dest and earlier != info)
    return result


def _get_max_key_loss(base: FetchResult) -> float:
    percent = (base.manifest or {}).get("max_key_loss_percent")
    return percent if isinstance(percent, (int, float)) and percent >= 0 else MAX_KEY_LOSS_PERCENT


def _date_result(base: FetchResult, offer: Offer, end: float) -> str:
    """The date of the base counts only if the log has got that far, or has no time of its own."""
    taken_at = base.moment.timestamp()
    is_misdated = 0 < offer.reach.time < taken_at
    moment = end if is_misdated else max(end, taken_at)
    return datetime.fromtimestamp(moment, timezone.utc).isoformat(timespec="milliseconds")


def _watch_tables(entries: Iterable[Entry], outdated: dict[str, int]) -> Iterator[Entry]:
    """Yield the entries, and keep the index at which each of _TABLES first occurs."""
    for entry in entries:
        if b"core/" in entry.data:
            for name, keys in _TABLES.items():
                if any(key in entry.data for key in keys):
                    outdated.setdefault(name, entry.index)
        yield entry


def _make_facts(base: FetchResult, info: SnapshotInfo, offer: Offer, moment: str) -> Replay:
    before, after = get_passport(base.to_dict()), info.passport
    return {
        "recovered_to": moment,
        "index": info.index,
        "sha256": info.sha256,
        "store": offer.store,
        "authenticated": offer.archive.is_authenticated,
        "changes_seal": (before["seal_type"], before["key_id"]) != (after["seal_type"], after["key_id"]),
        "base_path": str(base.path),
        "base_sha256": offer.start.snapshot.sha256,
    }


def _update_manifest(base: FetchResult, info: SnapshotInfo, facts: Replay, outdated: Sequence[str]) -> Manifest:
    manifest: Manifest = {**(base.manifest or {}), "replayed_to": facts["recovered_to"]}
    manifest.update({"index": info.index, "term": info.term, "size": info.size, "sha256": info.sha256})
    manifest.update({"key_counts": info.key_counts, "passport": info.passport})
    if facts["changes_seal"]:
        manifest.update({"seal_type": info.passport["seal_type"], "seal_key_id": None})
    if version := find_upgrade(get_passport(base.to_dict())["versions"], info.passport["versions"]):
        manifest["vault_version"] = version + "".join((manifest.get("vault_version") or "").partition("+")[1:])
    sampled = secret_leases(get_passport(base.to_dict()))
    grown = [path for path, count in secret_leases(info.passport).items() if count > sampled.get(path, 0)]
    if outdated or grown:
        dependencies = known_dependencies(manifest)
        for path in grown:
            # The tokens of the new leases may expire earlier than any that the backup has seen.
            dependencies["token_expiry"].pop(path, None)
        dependencies["unreadable"].update(dict.fromkeys(outdated, "They have changed in the replayed log."))
        manifest["dependencies"] = dependencies
    is_authentic = base.vouched_by is Voucher.KEY and facts["authenticated"]
    keyring = base.keyring if is_authentic else NO_KEYS
    return keyring.authenticate(manifest)


def _describe(
    base: FetchResult, path: Path, info: SnapshotInfo, manifest: Manifest | None, facts: Replay
) -> FetchResult:
    result = replace(base, path=path, info=info, manifest=manifest, replay=facts, base=base)
    if not facts["authenticated"]:
        result.vouched_by = Voucher.STORE
    if facts["changes_seal"]:
        # This field comes from the sealed checksums, which are those of the base.
        info.passport["newer_key_id"] = ""
    if info.passport["key_generation"] != get_passport(base.to_dict())["key_generation"]:
        result.rekey = (
            "The replayed log has a rekey or a seal key change. Use the key shares and the seal key that were valid at "
            f"{facts['recovered_to']}. For the earlier ones, request {base.title} by name."
        )
    return result
