# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Judge the data that a drill's restore lacks against the recovery point objective."""

from __future__ import annotations

from typing import NamedTuple

from ...vault.assessment.log_status import MAX_SILENCE
from ..history.fields import DrillRecord

MET, MISSED, UNKNOWN = "met", "missed", "not known"


class DataLoss(NamedTuple):
    """The lost time and its objective, in seconds. `basis` says how the time was found, or why it is not known."""

    seconds: float | None
    objective: float
    basis: str

    @property
    def verdict(self) -> str:
        """MET, MISSED or UNKNOWN."""
        if self.seconds is None:
            return UNKNOWN
        return MET if self.seconds <= self.objective else MISSED


def judge_loss(drill: DrillRecord) -> DataLoss | None:
    """Return the loss. A rehearsal, a drill without the Vault part and a record without an objective have none."""
    part = next((part for part in drill["parts"] if part["name"] == "vault"), None)
    if part is None or "backups" not in drill or drill["mode"] != "drill":
        return None
    backups, age = drill["backups"], part["measurements"].get("rpo_seconds")
    objective, at_risk = backups["rpo_objective_seconds"], backups["log_seconds_at_risk"]
    if age is None:
        return DataLoss(None, objective, "The drill has restored no data of a known age.")
    by_age = DataLoss(age, objective, "Age of the restored data.")
    # Even an idle cluster extends its archive. Older data means that the archive has stopped, or was not replayed.
    if at_risk is None or age > MAX_SILENCE:
        return by_age
    if backups["log_doubt"]:
        return by_age if by_age.verdict == MET else DataLoss(None, objective, backups["log_doubt"])
    return DataLoss(min(age, at_risk), objective, "Writes that the archived Raft log lacks. Idle time does not count.")
