# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the servers have acknowledged, and the rules for a recovery. This file imports no product code.

All times are seconds since 1970 on the true clock. Each rule yields its violations as ``RULE: evidence``.
"""

import math
from dataclasses import dataclass, field


@dataclass(frozen=True)
class Marker:
    """An acknowledged write. `keys` are the key shares of that time."""

    name: str
    sent: float
    acknowledged: float
    keys: tuple
    is_upgraded: bool


@dataclass
class Branch:
    """Production's data between two restores. `snapshots` has the time by which each remaining one was stored."""

    began_at: float
    markers: list
    is_by_hand: bool = False
    snapshots: dict = field(default_factory=dict)


@dataclass
class Trial:
    """One recovery. `until` is the requested time. `planned` and `stated` are the data's time in --check and the run.

    `promises` has, for each other source, the time until which it has called the data recoverable.
    """

    until: float = math.inf
    is_seal_lost: bool = False
    has_old_version: bool = False
    promises: dict = field(default_factory=dict)
    is_called_lost: bool = False
    planned: float | None = None
    stated: float | None = None
    found: list | None = None
    changes: list = field(default_factory=list)
    output: str = ""


class Ledger:
    """Production's branches, the operator's keys, and the harm that the history has done."""

    def __init__(self):
        self.branches = [Branch(0, [])]
        self.escrow_keys = ()
        self.retired_at = self.keys_changed_at = 0
        self.damaged = []

    def get_branch(self, moment=math.inf):
        return [branch for branch in self.branches if branch.began_at <= moment][-1]

    def list_markers(self, moment=math.inf):
        """Return the markers that production had at that time."""
        return [marker for marker in self.get_branch(moment).markers if marker.acknowledged <= moment]

    def get_keys(self, moment=math.inf):
        return (self.list_markers(moment) or self.branches[0].markers[:1])[-1].keys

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

    def note_snapshots(self, names, now):
        """A new snapshot is of the present branch. Retention can delete the last trace of a branch."""
        new = set(names)
        for branch in self.branches:
            branch.snapshots = {name: at for name, at in branch.snapshots.items() if name in names}
            new.difference_update(branch.snapshots)
        self.get_branch().snapshots.update(dict.fromkeys(new, now))

    def judge(self, trial):
        if trial.found is not None:
            yield from self._judge_data(trial)
        if trial.planned is None and trial.changes:
            yield f"a refusal changes nothing: {trial.changes}"
        yield from self._judge_agreement(trial)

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
        skips_flagged = trial.until == math.inf and ".snap: it is flagged" in trial.output
        for branch in reversed(self.branches):
            if branch.began_at <= trial.until:
                yield branch
                may_be_unusable = trial.is_seal_lost or (branch.is_by_hand and skips_flagged)
                is_stored = any(stored_at < trial.until for stored_at in branch.snapshots.values())
                if is_stored and not may_be_unusable:
                    return

    def _judge_agreement(self, trial):
        promises = dict(trial.promises)
        if trial.planned is not None:
            promises["--check"] = trial.planned
        elif trial.found is not None:
            yield "--check agrees with the run: only --check refuses"
        if any(name in trial.output for name in self.damaged):
            # These two verify no content. The run then has to name the damaged object.
            promises.pop("the listing", None)
            promises.pop("--check", None)
        if trial.is_called_lost and trial.found is not None:
            yield "the assessment agrees with the run: it calls all data lost"
        # Only the assessment sees today's keys. The others cannot know that the KMS has retired one.
        lacks_key = trial.planned is not None and trial.planned < self.retired_at and not trial.is_seal_lost
        for source, moment in promises.items():
            if trial.found is None:
                if source == "the assessment" or not lacks_key:
                    yield f"{source} agrees with the run: it promises {moment:.3f}, but the run fails"
            elif lost := self._list_lost(trial, moment):
                yield f"{source} agrees with the run: it promises {moment:.3f}, but the run lacks {lost}"

    def _list_lost(self, trial, moment):
        """A marker that a later restore has abandoned is not lost."""
        markers = self.get_branch(max(moment, trial.stated)).markers
        return [one.name for one in markers if one.acknowledged <= moment and one.name not in trial.found]

    def judge_metric(self, complete_until, now, absent_since):
        unstored = [marker.name for marker in self.list_markers(complete_until) if marker.sent > absent_since]
        if complete_until > now or unstored:
            yield f"the metric shows the lag: it states {complete_until:.3f} at {now:.3f}; not stored: {unstored}"
