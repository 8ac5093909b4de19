# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""List what an intrusion has left open, from three states of the backups. This contacts no cluster."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from itertools import chain
from pathlib import Path

from ...base.disk.paths import make_directory
from ...base.errors import SecretsError
from ...base.text import join_names
from ...base.times import format_now, format_utc
from ...report.commands import format_playbooks
from ...report.model import Fix, OpenPoint, Remark, Report
from ...vault_api.cli import is_exact_name
from ..catalog import passed_over
from ..catalog.fetch import FetchResult
from ..catalog.inventory import take_inventory
from ..catalog.request import Request
from ..lost_window.sources import Source
from ..objects import undated
from ..snapshot.manifest import known_product
from ..snapshot.reader.places import AUDIT
from ..state.download import download
from ..state.opening import KeyHolders
from ..stores.base import Store
from . import invisible, report
from .access import Access
from .history import History, States
from .issued import Credentials
from .power import Power
from .reads import Reads
from .record import Decisions, Record
from .rows import Part, Period, Row, group_rows

_NOT_LITERAL = re.compile(r"[*,{]")
"""In vault_secrets_paths, these are a wildcard, a separator, and the start of a template that Ansible would run."""


@dataclass(frozen=True, repr=False)
class Review:
    """The options of a run.

    Attributes:
        newest: the state that stands for now.
        has_keys: the intruder had key shares, or root on a node.
        close, reason: patterns for the rows that the operator closes, and the reason.
        directory: the place of the record and of the lists.
    """

    stores: Sequence[Store]
    period: Period
    newest: Request
    directory: Path
    has_keys: bool = False
    close: Sequence[str] = ()
    reason: str = ""
    audit_sources: Sequence[Source] = ()


def run(review: Review, holders: KeyHolders, work: Path, *, check_mode: bool) -> Report:
    """Write the record and the lists, unless in check mode. Raises CustodesError and OSError."""
    record = Record.load(review.directory)
    decisions = Decisions(record, review.close, review.reason)
    snapshots = _download_states(review, work)
    before, _end, now = snapshots
    with ExitStack() as stack:
        states = States(*(holders.open(stack, one) for one in snapshots))
        history = History(states, holders.namespace, has_keys=review.has_keys)
    rows = _list_rows(review, history, before, now, record, decisions)
    reads = Reads(review.audit_sources, review.period, now.moment.timestamp())
    rows = [
        row._replace(readers=tuple(sorted(reads.readers[row.path]))) if row.path in reads.readers else row
        for row in rows
    ]
    rows.sort(key=_rank)
    product = known_product(now.manifest or {}) or (now.info.passport["product"] if now.info else "")
    changed, rotated = history.values.count_changed(), sorted(history.rotated)
    result = report.Result(review.period, snapshots, rows, changed, rotated, reads, product, holders.namespace)
    remarks: list[Remark] = [remark for one in snapshots for remark in one.list_remarks()]
    remarks += [*decisions.record(), *_list_unreviewed(now, review.stores)]
    if not check_mode:
        record.runs.append({"time": format_now(), "states": [one.title for one in snapshots], **result.count_rows()})
        make_directory(review.directory)
        report.write_lists(result, review.directory)
        record.save(review.directory)
    return report.build(result, None if check_mode else review.directory, remarks, _list_stopped_devices(history))


def _list_unreviewed(now: FetchResult, stores: Sequence[Store]) -> list[OpenPoint]:
    """The intruder can damage the snapshot that shows a new token."""
    states = passed_over.list_left_behind(now.to_dict())
    names = [passed_over.name_state(one) for one in states if not one["is_log"] and (one["until"] or not one["name"])]
    names += undated.list_newer(now, stores)
    text = f"The rows may be incomplete, because a newer state was skipped: {join_names(names)}."
    return [OpenPoint(text, Fix("Take a snapshot, move an unreadable file away, and repeat this."))] if names else []


def _list_rows(
    review: Review, history: History, before: FetchResult, now: FetchResult, record: Record, decisions: Decisions
) -> list[Row]:
    def put_back(path: str, with_secret: bool) -> str:
        if not is_exact_name(path) or _NOT_LITERAL.search(path):
            return ""
        variables = {"vault_secrets_paths": path, **({"vault_secrets_old_secrets": path} if with_secret else {})}
        state = format_utc(review.period.start) if before.replay else before.copy.entry.name
        return format_playbooks("recover_vault_secrets", **variables, vault_secrets_snapshot=state)

    power = Power(history)
    _before, end, newest = history.states
    access = Access(history.states, history.changed.values(), power, put_back)
    later = Access(States(end, newest, newest), history.later_changed.values(), power, put_back)
    credentials = Credentials(history, power, review.period, access.changed_paths)
    rows = _keep_open(decisions, chain(access.iter_rows(), credentials.list_rows(), history.values.iter_rows()))
    if any(row.part is not Part.AGENTS for row in rows):
        record.access_ended_at = 0
    elif not record.access_ended_at:
        # Without this bound, each new login of an ordinary client would open the list again.
        record.access_ended_at = int(now.moment.timestamp())
    tokens = credentials.list_later_tokens(record.access_ended_at or float("inf"))
    unseen = invisible.iter_rows(
        history, access.list_rewritten(), [*later.iter_rows(), *credentials.list_later_others()]
    )
    return rows + _keep_open(decisions, [*tokens, *unseen])


def _rank(row: Row) -> tuple[bool, int, int, str]:
    """A single powerful token comes before the many logins of a client. The invisible rows keep their order."""
    return not row.readers, -row.power, len(row.commands), "" if row.part is Part.INVISIBLE else row.path


def _keep_open(decisions: Decisions, rows: Iterable[Row]) -> list[Row]:
    return group_rows(filter(None, map(decisions.apply, rows)))


def _list_stopped_devices(history: History) -> list[str]:
    """Return the audit devices that were disabled in the period, also those that were enabled again."""
    devices = (one for one in history.changed.values() if one.path.startswith(f"{AUDIT}/"))
    return [one.path.removeprefix(f"{AUDIT}/") for one in devices if one.before]


def _download_states(review: Review, work: Path) -> tuple[FetchResult, FetchResult, FetchResult]:
    """Return the last state before the period, the first one after it, and the newest one."""
    directories = (work / str(number) for number in range(2**16))

    def fetch(request: Request) -> FetchResult:
        make_directory(directory := next(directories))
        return download(review.stores, request, directory)

    now, end = fetch(review.newest), review.period.end
    if now.moment.timestamp() < end:
        raise SecretsError(
            f"Cannot review {review.period}: the newest state is {now.title}, from before its end. "
            "Nothing was changed. Take a snapshot, and run this again."
        )
    before = fetch(_at(review.period.start))
    candidates = (fetch(_at(time)) for time in _iter_times(review, now.moment.timestamp()))
    return before, next((one for one in candidates if one.moment.timestamp() >= end), now), now


def _iter_times(review: Review, newest: float) -> Iterator[float]:
    """Yield the times at which a state may exist. A request by time skips a snapshot that is flagged or forged."""
    inventory, end = take_inventory(review.stores), review.period.end
    times = {copy.entry.taken_at.timestamp() for copy in inventory.copies}
    return iter(sorted(time for time in ({*times, end} if inventory.with_log else times) if end <= time < int(newest)))


def _at(time: float) -> Request:
    return Request.parse(format_utc(time))
