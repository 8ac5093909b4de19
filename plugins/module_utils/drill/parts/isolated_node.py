# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The Vault part without a DR cluster: turn the result of prove_vault's core into the result of the part."""

from __future__ import annotations

from ...base.errors import DrillError
from ...report.model import OpenPoint
from ...vault.catalog.trials.proven import ESCROW, LOGIN, RESTORE, SECRET, SHARES
from ...vault.proof.checks import FAILED, NOT_TESTED, PROVEN
from ..history.fields import ISOLATED_NODE, RESTORED_ON
from ..procedure import Step
from ..running_part import RunningPart
from ..settings import Json
from . import vault_steps


def record_proof(part: RunningPart, _step: Step, outcome: Json) -> None:
    """Record the result of drill.parts.prove. Raises DrillError unless the data is back."""
    checks, source = {check["id"]: check for check in outcome["proof"]["checks"]}, outcome["source"]
    lines = {name: "{title}: {result}. {detail}".format(**check) for name, check in checks.items()}
    results = {name: check["result"] for name, check in checks.items()}
    snapshot = "snapshot {name} (snapshot taken at {taken_at}, SHA-256 {sha256})".format(**source)
    evidence = [snapshot, *lines.values(), *outcome["proof"]["notes"]]
    part.record({"measurements": {RESTORED_ON: ISOLATED_NODE}, "evidence": evidence})
    for rejection in source["rejected"]:
        part.add_finding(OpenPoint("Snapshot {name} cannot be used: {problem}".format(**rejection)))
    for text in filter(None, [*source.get("skipped_logs", ()), outcome["proof"].get("tampering")]):
        part.add_finding(OpenPoint(text))
    if part.progress.has_leftovers:
        file = vault_steps.state_file(part)
        part.add_finding(OpenPoint(f"A killed drill may have left data on the hosts in {file}. Run a drill with them."))
    lacks_shares = source["needs_key_shares"] and results[SHARES] == NOT_TESTED
    if lacks_shares and part.progress.dry_run:
        # A scheduled rehearsal has no key holders.
        part.record({"deviations": ["The snapshot was verified, but not restored. The drill needs the key shares."]})
        return
    if lacks_shares:
        raise DrillError(
            "The snapshot was not restored: it needs the key shares. Enter them in a terminal, or set vault_key_shares."
        )
    failed = [name for name, result in results.items() if result == FAILED]
    if PROVEN not in (results[RESTORE], results.get(ESCROW)):
        raise DrillError(" ".join(lines[name] for name in dict.fromkeys([RESTORE, *failed])))
    if {RESTORE, LOGIN, SECRET}.intersection(failed):
        raise DrillError(" ".join(lines[name] for name in failed))
    # One wrong share or a missing escrow snapshot has not prevented this restore.
    for name in failed:
        part.add_finding(OpenPoint(lines[name]))
    if not part.progress.dry_run:
        part.record({"measured": source["seconds"], "measurements": {"rpo_seconds": source["age_seconds"]}})
