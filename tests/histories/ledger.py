# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the servers have acknowledged, and the rules for a recovery. This file imports no product code.

All times are seconds since 1970 on the true clock. Each rule yields its violations as ``RULE: evidence``.
"""

import math
import re
from dataclasses import dataclass, field
from datetime import datetime
from enum import Enum, auto

STORED_WRITE = "a stored write is recovered, or named as passed over"
_SUSPICIONS = ("flagged", "mass_deletion")
_TOO_LATE = ("not_requested", "may_be_later")


@dataclass(frozen=True)
class Marker:
    """An acknowledged write. `keys` are the key shares of that time."""

    name: str
    sent: float
    acknowledged: float
    keys: tuple
    is_upgraded: bool


@dataclass(eq=False)
class Branch:
    """Production's data between two restores."""

    began_at: float
    markers: list
    is_by_hand: bool = False


class Kind(Enum):
    """A BACKUP has its manifest, and is no escrow snapshot. A NOTE states that a chain continues a snapshot."""

    BACKUP = auto()
    OTHER_SNAPSHOT = auto()
    SEGMENT = auto()
    NOTE = auto()


@dataclass(frozen=True)
class Stored:
    """An object that a store had by `seen_at`. `markers` are from before any damage. A note has its snapshot's name."""

    key: str
    kind: Kind
    name: str
    chain: str
    markers: frozenset
    branch: Branch
    seen_at: float
    is_damaged: bool = False

    @property
    def date(self):
        """The time in a snapshot's name, which can be from a wrong clock."""
        return datetime.fromisoformat(re.search(r"\d{8}T\d{6}Z", self.name)[0]).timestamp()


@dataclass(frozen=True)
class PassedOver:
    """A state that the choice names. For a log, `name` is the snapshot that it continues."""

    name: str
    reason: str
    until: float | None
    request: str


@dataclass
class Trial:
    """One recovery.

    Attributes:
        until: the requested time.
        offer, offered: the request that another recovery has offered, and the markers that it must bring back.
        stored, next_store: the objects in the store, and the bucket to which the backups have moved from there.
        promises: for each other source, the time until which it has called the data recoverable.
        planned, chosen, stated: the data's time in --check, in the run's choice, and by the run's stated loss.
        announced, passed_over: the states that --check and the record name.
        rejected, moved_to: the names of the snapshots and the labels of the stores in these fields of the record.
        found: the markers after the run, or None if it has failed.
    """

    until: float = math.inf
    is_seal_lost: bool = False
    has_old_version: bool = False
    has_old_kit: bool = False
    offer: str = ""
    offered: list = field(default_factory=list)
    stored: list = field(default_factory=list, repr=False)
    next_store: str = ""
    promises: dict = field(default_factory=dict)
    is_called_lost: bool = False
    planned: float | None = None
    chosen: float | None = None
    stated: float | None = None
    announced: list = field(default_factory=list)
    passed_over: list = field(default_factory=list)
    rejected: set = field(default_factory=set)
    moved_to: list = field(default_factory=list)
    found: list | None = None
    changes: list = field(default_factory=list)

    def list_damaged(self, kind):
        return [one for one in self.stored if one.kind is kind and one.is_damaged]

    def list_backups(self, branch):
        """Return the names of a branch's backups from before the requested time."""
        backups = [one for one in self.stored if one.kind is Kind.BACKUP and one.branch is branch]
        return {one.name for one in backups if one.seen_at <= self.until}

    def list_chains(self, state):
        return {one.chain for one in self.stored if one.kind is Kind.NOTE and one.name == state.name}

    def is_damaged(self, state):
        """Return whether a state is passed over for damage that it really has."""
        if state.reason == "log_unusable":
            return any(one.chain in self.list_chains(state) for one in self.list_damaged(Kind.SEGMENT))
        return state.reason == "damaged" and any(one.name == state.name for one in self.list_damaged(Kind.BACKUP))


class Ledger:
    """Production's branches, the operator's keys, and the harm that the history has done.

    `is_suspect` is true after a reason to distrust a backup: a mass deletion, a restore by hand, another cluster in the
    store, or a wrong clock.
    """

    def __init__(self):
        self.branches = [Branch(0, [])]
        self.escrow_keys = ()
        self.retired_at = self.keys_changed_at = 0
        self.is_suspect = False

    def get_branch(self, moment=math.inf):
        return [branch for branch in self.branches if branch.began_at <= moment][-1]

    def list_markers(self, moment=math.inf):
        """Return the markers that production had at that time."""
        return [marker for marker in self.get_branch(moment).markers if marker.acknowledged <= moment]

    def get_keys(self, moment=math.inf):
        markers = [marker for marker in self.get_branch(moment).markers if marker.sent <= moment]
        return (markers or self.branches[0].markers[:1])[-1].keys

    def choose_keys(self, trial):
        """The operator keeps earlier key shares, but the assessment's promise has to hold with today's."""
        if "the assessment" in trial.promises:
            return list(self.get_keys())
        return list(self.escrow_keys if trial.is_seal_lost else self.get_keys(trial.planned or trial.until))

    def look_up(self, names):
        known = {marker.name: marker for branch in self.branches for marker in branch.markers}
        return [known[name] for name in names if name in known]

    def fork(self, moment, names, *, is_by_hand=False):
        self.branches.append(Branch(moment, self.look_up(names), is_by_hand))

    def follow_offer(self, trial):
        """Return the trial of the newest offered state with a missing marker, or None. It must have them all."""
        offers = [state for state in trial.passed_over if state.request and state.reason in _SUSPICIONS]
        missing = self._list_missing(trial)
        pairs = [(state, marker) for state in offers for marker in missing if self._has(trial, state, marker)]
        if not pairs:
            return None
        newest, _marker = pairs[0]
        return Trial(offer=newest.request, offered=sorted({marker.name for _state, marker in pairs}))

    def judge(self, trial):
        if trial.found is None:
            yield from self._judge_failure(trial)
        else:
            yield from self._judge_data(trial)
            yield from self._judge_stored(trial)
            yield from self._judge_reasons(trial)
        if trial.planned is None and trial.changes:
            yield f"a refusal changes nothing: {trial.changes}"
        yield from self._judge_agreement(trial)

    def _judge_failure(self, trial):
        is_damaged = any(one.is_damaged for one in trial.stored)
        if trial.offer and not self._lacks_key(trial):
            yield f"an offered state can be restored: the request {trial.offer} fails"
        has_obstacle = self.is_suspect or is_damaged or trial.has_old_version or self._lacks_key(trial)
        backups = trial.list_backups(self.get_branch(trial.until))
        if backups and not has_obstacle:
            yield f"{STORED_WRITE}: the run fails, but the store has {sorted(backups)}"

    def _judge_data(self, trial):
        right = [[marker.name for marker in branch.markers] for branch in self._list_right_branches(trial)]
        if not any(trial.found == names[: len(trial.found)] for names in right):
            yield f"a prefix of the right branch: found {trial.found}, but production had {right[0]}"
        markers = self.look_up(trial.found)
        if late := [marker.name for marker in markers if marker.sent > trial.until]:
            yield f"nothing after the requested time: found {late}"
        if lost := self._list_lost(trial, trial.stated):
            yield f"the stated loss is at least the true loss: it states {trial.stated:.3f}, but lacks {lost}"
        if trial.has_old_version and any(marker.is_upgraded for marker in markers):
            yield f"no data of a newer server: found {trial.found}"

    def _list_right_branches(self, trial):
        """An abandoned branch is right only while the store has nothing usable of a later one.

        A restore by hand looks like a loss of data. So ``latest`` may skip its flagged snapshots, if it names them.
        """
        flagged = {state.name for state in trial.passed_over if state.reason == "flagged"}
        for branch in reversed(self.branches):
            if branch.began_at <= trial.until:
                yield branch
                backups = trial.list_backups(branch)
                is_skipped = trial.until == math.inf and branch.is_by_hand and backups & flagged
                if backups and not (trial.is_seal_lost or is_skipped):
                    return

    def _judge_stored(self, trial):
        for marker in self._list_missing(trial):
            intact = [one for one in self._list_holders(trial, marker) if not one.is_damaged]
            if not self._is_named(trial, marker, intact):
                yield f"{STORED_WRITE}: {marker.name} is in {[one.key for one in intact]}"
        if trial.next_store and not any(trial.next_store in label for label in trial.moved_to):
            yield f"{STORED_WRITE}: the later writes are in {trial.next_store}, but the record names {trial.moved_to}"
        if lost := [name for name in trial.offered if name not in trial.found]:
            yield f"an offered state has its writes: {trial.offer} lacks {lost}"

    def _list_missing(self, trial):
        """For an offer, the recovery that has made it has already answered for the other markers."""
        wanted = [] if trial.offer else self.list_markers(trial.until)
        return [marker for marker in wanted if marker.name not in trial.found]

    def _list_holders(self, trial, marker):
        """An object with an unknown marker is from a clone."""
        holders = [one for one in trial.stored if marker.name in one.markers]
        return [one for one in holders if len(self.look_up(one.markers)) == len(one.markers)]

    def _is_named(self, trial, marker, intact):
        """A snapshot from after the requested time has all earlier writes, so it excuses no object from before."""
        unusable = [state for state in trial.passed_over if state.reason not in _TOO_LATE]
        if any(self._has(trial, state, marker) for state in unusable):
            return True
        if any(one.kind is Kind.SEGMENT or max(one.seen_at, one.date) <= trial.until for one in intact):
            return False
        has_later_backup = any(one.kind is Kind.BACKUP for one in intact)
        return not has_later_backup or any(state.reason in _TOO_LATE for state in trial.passed_over)

    def _has(self, trial, state, marker):
        """Return whether a state that is passed over includes a marker. A log is lost with its damaged snapshot."""
        holders = self._list_holders(trial, marker)
        if any(one.name == state.name for one in holders):
            return True
        is_in_log = any(one.chain in trial.list_chains(state) for one in holders)
        return is_in_log and (state.until is None or state.until >= marker.sent or trial.is_damaged(state))

    def _judge_reasons(self, trial):
        is_log_damaged = bool(trial.list_damaged(Kind.SEGMENT))
        for state in trial.passed_over:
            has_cause = {
                **dict.fromkeys(_SUSPICIONS, self.is_suspect),
                "damaged": trial.is_damaged(state),
                "log_unusable": is_log_damaged or trial.list_damaged(Kind.BACKUP) or self.is_suspect,
                # Only the other cluster of the event `foreign` stores a snapshot without the key.
                "unauthentic": not state.name.startswith("prod-"),
                "new_root_key": trial.is_seal_lost and self.keys_changed_at,
                "no_manifest": not any(one.kind is Kind.BACKUP and one.name == state.name for one in trial.stored),
                **dict.fromkeys(_TOO_LATE, trial.until < math.inf or trial.offer),
                "other_seal": any(one.kind is Kind.OTHER_SNAPSHOT for one in trial.stored),
            }
            if not has_cause.get(state.reason):
                yield f"nothing is passed over without a cause: {state}"

    def _judge_agreement(self, trial):
        promises = dict(trial.promises)
        if trial.planned is not None:
            promises["--check"] = trial.planned
        elif trial.found is not None:
            yield "--check agrees with the run: only --check refuses"
        if self._has_met_damage(trial):
            # These two verify no content.
            promises.pop("the listing", None)
            promises.pop("--check", None)
        elif trial.found is not None and not set(trial.passed_over) <= set(trial.announced):
            yield f"--check agrees with the run: it names {trial.announced}, but the run {trial.passed_over}"
        if trial.is_called_lost and trial.found is not None:
            yield "the assessment agrees with the run: it calls all data lost"
        for source, moment in promises.items():
            if trial.found is None:
                if source == "the assessment" or not self._lacks_key(trial):
                    yield f"{source} agrees with the run: it promises {moment:.3f}, but the run fails"
                continue
            lost = self._list_lost(trial, moment)
            if source == "the listing" and (offer := self.follow_offer(trial)):
                # The listing says what can be requested, and not what ``latest`` chooses.
                lost = [name for name in lost if name not in offer.offered]
            if lost:
                yield f"{source} agrees with the run: it promises {moment:.3f}, but the run lacks {lost}"

    def _has_met_damage(self, trial):
        """Damage explains a failure only if the record names the damaged object, and no other one would do."""
        damaged = list(filter(trial.is_damaged, trial.passed_over))
        if trial.found is not None:
            return bool(damaged)
        # Only the log leads a request for a time past a flagged snapshot.
        needs_log = trial.until < math.inf and any(state.reason == "flagged" for state in trial.passed_over)
        if needs_log and any(state.reason == "log_unusable" for state in damaged):
            return True
        if not any(one.name in trial.rejected for one in trial.list_damaged(Kind.BACKUP)):
            return False
        needs_earlier_keys = trial.chosen is not None and trial.chosen < self.keys_changed_at
        return needs_earlier_keys or trial.list_backups(self.get_branch(trial.until)) <= trial.rejected

    def _lacks_key(self, trial):
        """Only the assessment sees today's keys. The others cannot know that the KMS has retired one."""
        return trial.chosen is not None and trial.chosen < self.retired_at and not trial.is_seal_lost

    def _list_lost(self, trial, moment):
        """A marker that a later restore has abandoned is not lost."""
        markers = self.get_branch(max(moment, trial.stated)).markers
        return [one.name for one in markers if one.acknowledged <= moment and one.name not in trial.found]

    def judge_metric(self, complete_until, now, absent_since):
        unstored = [marker.name for marker in self.list_markers(complete_until) if marker.sent > absent_since]
        if complete_until > now or unstored:
            yield f"the metric shows the lag: it states {complete_until:.3f} at {now:.3f}; not stored: {unstored}"
