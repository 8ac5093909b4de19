# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Fail a part for what the assessments know about it. What they could not find out is only recorded.

The part ``vault`` fails if the cluster would not survive its own loss, that of its logins or a restart of all nodes,
and for the findings about a node's next start, the agents, the archived log, the kit, a tampered store and a bucket's
lifecycle rules. ``alerting`` and ``monitoring`` fail for the verdict ``nobody``, and for a page that can be more than
an hour late. ``host_detection`` fails for a blind scanner or a failing webhook.
"""

from __future__ import annotations

from ...monitoring.assessment.outcomes import NOBODY, PAGED
from ...vault.assessment.estate import FAILS, SURVIVES
from ...vault.proof.checks import FAILED
from ..procedure import Step
from ..running_part import RunningPart
from ..settings import Json

_DISASTERS = ("cluster_lost", "no_login", "all_restart")
"""The rows of assess_vault that the part vault drills."""
_FINDINGS = (
    *("timer_disabled", "agent_missing", "agent_failing", "pods_refused", "start_failing"),
    *("log_archiver_missing", "log_lagging", "log_untrusted"),
    *("backups_moved", "store_tampered", "kit_outdated", "server_file_lost", "bucket_at_risk", "key_refused"),
)
"""Its findings that end the backups, or keep a recovery from them. The others are about further disasters."""
_MAX_LATENESS = 3600
"""The time of a page is an upper bound, so only a long delay fails a part, such as that of a muted route."""


def judge_vault(part: RunningPart, _step: Step, outcome: Json) -> None:
    """Give a verdict to the kit, and to the rows and the findings of assess_vault."""
    if kit := outcome.get("kit"):
        judge = part.fail if kit["result"] == FAILED else part.note
        judge("kit", kit["detail"])
    if not (assessment := outcome["assessment"]):
        part.record({"deviations": [f"The backups were not assessed. {outcome['problem']}"]})
        return
    for row in assessment["disasters"]:
        if row["id"] not in _DISASTERS:
            continue
        if row["verdict"] == FAILS:
            part.fail(row["id"], _add_fix(row["why"], row["fix"]))
        elif row["verdict"] == SURVIVES:
            part.note(row["id"], f"assess_vault covers {row['covers']}")
        else:
            part.record({"deviations": [f"assess_vault cannot judge {row['id']}. {row['why']}"]})
    failures: dict[str, list[str]] = {}
    for finding in assessment["findings"]:
        if finding["id"] in _FINDINGS and finding["checked"]:
            failures.setdefault(finding["id"], []).append(_add_fix(finding["message"], finding["fix"]))
        elif finding["id"] in _FINDINGS:
            part.record({"deviations": [finding["message"]]})
    for name, texts in failures.items():
        part.fail(name, " ".join(texts))


def judge_monitoring(part: RunningPart) -> None:
    """Give the part alerting or monitoring a verdict for each of its rows of assess_monitoring."""
    estate = part.settings.found
    if estate.monitoring_gap:
        part.record({"deviations": [f"The monitoring was not assessed. {estate.monitoring_gap}"]})
    for row in estate.monitoring_rows:
        if part.name not in row["parts"]:
            continue
        text = f"{row['title']}: {row['reason'].rstrip('.')}."
        if row["verdict"] == NOBODY:
            part.fail(row["id"], f"Nobody is paged. {text} {row['fix']}".strip())
        elif (row.get("seconds") or 0) > row["objective_seconds"] + _MAX_LATENESS:
            part.fail(row["id"], f"The page can be hours late. {text} {row['fix']}".strip())
        elif row["verdict"] != PAGED:
            part.record({"deviations": [f"assess_monitoring has the verdict {row['verdict']}. {text}"]})


def _add_fix(text: str, command: str) -> str:
    return f"{text} Run: {command}" if command else text
