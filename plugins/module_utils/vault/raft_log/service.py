# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The service that archives the log. Each store, the snapshots and the proofs have their own threads."""

from __future__ import annotations

import math
import threading
import time
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple, Protocol

from ...base.errors import BusyError, CustodesError
from ...base.host import textfile
from ...base.times import CLOCK_TOLERANCE
from ...base.waiting import poll
from ...net.deadline import start_in_thread
from ..snapshot.archive import SnapshotInfo
from ..stores.base import Store
from ..stores.clock import find_clock_doubt
from . import metrics
from .archive import Archive, open_archive
from .entries import RaftLogError, UnknownOperationError
from .files import NodeLog
from .proof import STORE_SECONDS, DifferenceError, Outcome, Prover
from .segments import HOUR
from .shipper import Leadership, OwnSnapshot, Shipper
from .status import GRACE_SECONDS, JOURNAL_ADVICE, Mailbox

PROOF_INTERVAL = 20 * HOUR
"""This leaves time to repeat a proof within the day."""
_FIRST_SAMPLE_SECONDS, _DAILY_SAMPLE_SECONDS = 60, 900
_STOP_SECONDS, _PRUNE_SECONDS = 20, 900
MAX_BACKLOG = 2000
"""More new entries are shipped before their turn, because a server that compacts its log keeps only 10,000."""


class Leader(NamedTuple):
    """The facts about a node that leads. `history` changes with the cluster's ID and with each recovery."""

    version: str
    site: str
    history: object
    owner: str


class Node(Protocol):
    """The server and the backup job of this host. Each method raises CustodesError."""

    def open_log(self) -> NodeLog:
        """Return a new reader of the log."""

    def observe(self) -> Leader | None:
        """Return None unless this node leads the active site. This writes nothing to the server."""

    def read_server_index(self) -> int:
        """Return the Raft index that the running server has applied, or 0 if it does not report it."""

    def prune(self, archive: Archive, since: float, now: float) -> None:
        """Delete the part of this cluster's log that no recovery to `since` or later needs."""

    def read_snapshot(self) -> OwnSnapshot | None:
        """Return the last valid snapshot of this host."""

    def back_up(self, labels: Collection[str]) -> None:
        """Run the backup job, also for these stores if it is not their turn. BusyError means that it did not run."""

    def download(self, path: Path) -> SnapshotInfo:
        """Write a verified snapshot to a file."""


@dataclass(frozen=True)
class Options:
    """The configuration. Only the `required` labels count for the heartbeat and for the result of a proof."""

    stores: Sequence[Store]
    required: Collection[str]
    rpo: float
    keep_days: float
    metrics_file: Path | None
    name: str


class Backoff:
    """A pause that doubles while attempts follow each other."""

    def __init__(self, shortest: float, longest: float) -> None:
        self._shortest, self._longest = shortest, longest
        self._pause = 0.0
        self._until = float("-inf")

    def reset(self) -> None:
        self._until = float("-inf")

    def is_over(self) -> bool:
        return time.monotonic() >= self._until

    def start(self) -> None:
        now = time.monotonic()
        was_quiet = now > self._until + self._longest
        self._pause = self._shortest if was_quiet else min(2 * self._pause, self._longest)
        self._until = now + self._pause


class Service:
    """`run` repeats the other public methods."""

    def __init__(self, options: Options, node: Node, mailbox: Mailbox, report: Callable[[str], None]) -> None:
        self._options, self._node, self._mailbox, self._report = options, node, mailbox, report
        self.shippers = [Shipper(open_archive(store), node.open_log, options.rpo, report) for store in options.stores]
        self._prover = Prover(
            node.open_log, node.download, mailbox.directory / "proof", lambda: bool(mailbox.get_open_request())
        )
        self._leader: Leader | None = None
        self._last_leader: Leader | None = None
        self._leadership = Leadership(0, False, "")
        self._file_index = 0
        self._readable_at = 0.0
        self._pruned_at = {shipper.label: time.time() for shipper in self.shippers}
        self._leads_since = 0.0
        self._is_follower = False
        self._snapshot: OwnSnapshot | None = None
        self._snapshot_pause, self._proof_pause = Backoff(5, 900), Backoff(60, HOUR)
        self._is_backing_up = False
        self._errors: dict[str, str] = {}
        self._stopped = threading.Event()

    def run(self, must_stop: Callable[[], bool]) -> None:
        """Work until `must_stop` returns True, and then ship the remaining entries."""
        self.observe()
        shipping = [start_in_thread(self._keep_shipping, shipper) for shipper in self.shippers]
        start_in_thread(self._repeat, 1, self.back_up)
        start_in_thread(self._repeat, 1, self.prove)
        for shipper in self.shippers:
            start_in_thread(self._repeat, _PRUNE_SECONDS, self.prune, shipper)
        while not must_stop():
            self.publish(time.time())
            time.sleep(min(1, self._options.rpo / 4))
            self.observe()
        self._stopped.set()
        self._wake()
        if not poll(lambda: all(thread.done() for thread in shipping), _STOP_SECONDS, 0.05):
            self._report(f"A store has not accepted the last entries within {_STOP_SECONDS} s.")
        self.publish(time.time())

    def observe(self) -> None:
        previous = self._leader, self._snapshot
        with self._attempt("read the state of the backups"):
            self._snapshot = self._node.read_snapshot()
        now, leader, is_follower = time.time(), None, False
        # A standby must be able to archive before it becomes the leader.
        with self._attempt("read the Raft log of this node"):
            self._node.open_log().check()
            self._readable_at = now
        with self._attempt("find the leader"):
            leader = self._node.observe()
            is_follower = leader is None
        if leader:
            self._leadership = Leadership(now, self._confirm_files(), leader.owner, leader.site)
            if leader != self._leader or self._leads_since > now:
                self._leads_since = now
        self._leader, self._is_follower = leader, is_follower
        if leader and leader != self._last_leader:
            self._last_leader = leader
            self._snapshot_pause.reset()
            self._proof_pause.reset()
        if (leader, self._snapshot) != previous:
            self._wake()
        for shipper in self._list_working():
            if (chain := shipper.chain) and self._file_index - chain.index > MAX_BACKLOG:
                shipper.wake.set()

    def _confirm_files(self) -> bool:
        """Return whether the files have the server's index. A directory that it no longer uses looks idle."""
        task = "confirm that the log is complete"
        with self._attempt(task):
            log = self._node.open_log()
            # The files are a moment ahead of the server's answer, so the previous reading is the lower limit.
            earlier = min(self._file_index or math.inf, log.read_applied_index())
            applied = self._node.read_server_index()
            self._file_index = log.read_applied_index()
            if not 0 < earlier <= applied <= self._file_index:
                raise RaftLogError(
                    "the Raft index in raft_log.data_directory is not the one that the server reports in sys/leader. "
                    "If this lasts, run protect_vault again."
                )
        return task not in self._errors

    def ship(self, shipper: Shipper) -> None:
        """Applied entries are committed, so ship them also after the server has died or has just stepped down."""
        is_follower = self._is_follower
        if self._leader or shipper.chain:
            with self._attempt(f"ship to {shipper.label}"):
                shipper.ship(self._leadership, self._snapshot)
        if is_follower or not (self._leader or shipper.chain):
            shipper.release()

    def back_up(self) -> None:
        waiting = [shipper.label for shipper in self.shippers if shipper.is_waiting]
        if not (self._leader and waiting and self._snapshot_pause.is_over()):
            return
        self._is_backing_up = True
        has_run = True
        with self._attempt("take a snapshot for a new chain"):
            try:
                self._node.back_up(waiting)
            except BusyError:
                has_run = False
                raise
        if has_run:
            self._snapshot_pause.start()
        self._is_backing_up = False

    def prune(self, shipper: Shipper) -> None:
        readings = (time.time(), self._pruned_at[shipper.label])
        self._pruned_at[shipper.label] = readings[0]
        # The store's last listing may be older than a jump of the clock, so the pause counts too.
        stores = (shipper.archive.segments.store, None)
        now = readings[0] - max(find_clock_doubt(store, readings, math.inf, _PRUNE_SECONDS) for store in stores)
        if self._leader and shipper.chain:
            with self._attempt(f"delete old segments from {shipper.label}"):
                self._node.prune(shipper.archive, now - self._options.keep_days * 24 * HOUR, now)

    def prove(self) -> None:
        if request := self._mailbox.get_open_request():
            with self._attempt("answer the request for a proof"):
                self._mailbox.write("answer", id=request, **self._prove_on_request()._asdict())
            return
        if not (leader := self._leader) or not self._proof_pause.is_over():
            return
        proofs = [chain.proof for one in self._list_working() if (chain := one.chain) and not one.distrust]
        times = [proof.at if proof and proof.version == leader.version else 0 for proof in proofs]
        if times and abs(time.time() - min(times)) >= PROOF_INTERVAL:
            self._run_proof(leader, _DAILY_SAMPLE_SECONDS if min(times) else _FIRST_SAMPLE_SECONDS)
            self._proof_pause.start()

    def publish(self, now: float) -> None:
        """Write the metrics, and the status for the heartbeat."""
        options = self._options
        with self._attempt("write the status"):
            self._mailbox.write("status", at=now, problems=list(self._iter_problems(now)))
        if options.metrics_file:
            node = {"shipping": bool(self._leader), "rpo_seconds": options.rpo}
            node["readable_timestamp_seconds"] = self._readable_at
            destinations = {shipper.label: self._measure(shipper, now) for shipper in self.shippers if self._leader}
            with self._attempt("write the metrics"):
                textfile.write(metrics.locate(options.metrics_file), metrics.render(node, destinations, options.name))

    def _measure(self, shipper: Shipper, now: float) -> dict[str, float]:
        proven_at = self._leads_since
        if chain := shipper.chain:
            proven_at = chain.proof.at if chain.proof else chain.details.get("began_at", 0)
        return {
            "complete_until_timestamp_seconds": _unless_future(shipper.complete_until, now),
            "trusted": not shipper.distrust,
            "last_proof_timestamp_seconds": max(proven_at, self._prover.idle_at),
        }

    def _iter_problems(self, now: float) -> Iterator[str]:
        if self._is_follower:
            return
        for shipper in self.shippers:
            current_at = max(_unless_future(one, now) for one in (shipper.complete_until, self._leads_since))
            is_late = now - current_at > self._options.rpo + GRACE_SECONDS
            if shipper.distrust:
                yield f"The log archive in {shipper.label} is not trusted. {shipper.distrust}"
            elif is_late and shipper.label in self._options.required:
                yield f"The log archive in {shipper.label} lags behind its objective. {JOURNAL_ADVICE}"

    def _list_working(self) -> list[Shipper]:
        return [
            shipper for shipper in self.shippers if shipper.chain and f"ship to {shipper.label}" not in self._errors
        ]

    def _prove_on_request(self) -> Outcome:
        had_distrust = any(shipper.distrust for shipper in self.shippers)
        self._snapshot_pause.reset()
        if not poll(lambda: not self._leader or self._list_working() == self.shippers, STORE_SECONDS, 0.05):
            poll(lambda: not self._is_backing_up, HOUR, 0.05)
            poll(lambda: self._list_working() == self.shippers, 5, 0.05)
        if self._is_follower:
            return Outcome("skipped")
        working = {shipper.label for shipper in self._list_working()}
        if not (leader := self._leader) or not working or not working.issuperset(self._options.required):
            return Outcome("failed", " ".join(["The log is not being archived.", *self._errors.values()]))
        outcome = self._run_proof(leader, 0)
        if distrust := max(shipper.distrust for shipper in self.shippers):
            return Outcome("failed", f"The archive is not trusted. {distrust}")
        # The trust returns with a new chain, which needs its own proof.
        return self._prove_on_request() if had_distrust else outcome

    def _run_proof(self, leader: Leader, seconds: float) -> Outcome:
        task = "prove the archive"
        with self._attempt(task):
            try:
                outcome = self._prover.prove(self._list_working(), leader.version, seconds)
            except (DifferenceError, UnknownOperationError) as error:
                for shipper in self.shippers:
                    shipper.end_trust(str(error))
                raise
            self._report(f"Proof over {outcome.entries} entries: {outcome.result}. {outcome.problem}".strip())
        return Outcome("failed", self._errors[task]) if task in self._errors else outcome

    def _keep_shipping(self, shipper: Shipper) -> None:
        # The other half of the objective is for the upload.
        interval = self._options.rpo / 2
        while not self._stopped.is_set():
            started = time.monotonic()
            self.ship(shipper)
            pause = interval if shipper in self._list_working() else interval / 4
            if shipper.wake.wait(started + pause - time.monotonic()):
                shipper.wake.clear()
        self.ship(shipper)

    def _repeat(self, seconds: float, step: Callable[..., None], *arguments: object) -> None:
        while not self._stopped.wait(seconds):
            step(*arguments)

    def _wake(self) -> None:
        for shipper in self.shippers:
            shipper.wake.set()

    @contextmanager
    def _attempt(self, task: str) -> Iterator[None]:
        """Report the failure of a task, unless it repeats the last one, and continue."""
        try:
            yield
        except Exception as error:  # noqa: BLE001 - one task must not end the others
            cause = str(error) if isinstance(error, CustodesError) else f"{type(error).__name__}: {error}"
            message = f"Cannot {task}: {cause}"
            if self._errors.get(task) != message:
                self._report(message)
            self._errors[task] = message
        else:
            self._errors.pop(task, None)


def _unless_future(moment: float, now: float) -> float:
    """Return 0 for a time from a clock that was ahead. It would hide a lag until the clock reaches it again."""
    return moment if moment <= now + CLOCK_TOLERANCE else 0
