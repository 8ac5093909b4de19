# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Sort the findings in the record of a recovery into open points and notes.

An open point is a part that does not work, or was not shown to work. A fact that no repair can change, such as a
revoked lease or a missed objective, is a note.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from ....base.text import count
from ....report.model import Fix, Note, OpenPoint, Remark, load_remark
from ....vault_api.cli import format_command
from ...catalog import passed_over
from ...snapshot.chosen import PassedOver, describe_uncertainty
from .next_steps import read_steps
from .record import COMMAND_STEP, RECOVERED, REDUNDANCY_STEP, REPAIR, RecoveryRecord
from .summary import BEGIN_RESTORE, get_detail, has_earlier_shares, is_lossless

_NEWER_DATA = (
    "This command restores it, and discards the writes since this recovery. Put other options before its -e. With "
    "OpenBao and Vault 2, it asks for a token that may force a restore (vault_recovery_target_token). Without such a "
    "token, recover onto blank hosts with the same vault_recovery_snapshot."
)


def read_remarks(record: RecoveryRecord) -> list[Remark]:
    """Return the open points and the notes. A record from before 2.0.0 has only the findings."""
    if "remarks" in record:
        return list(map(load_remark, record["remarks"]))
    sentences = [*record.get("kit_warnings", ()), *record.get("variable_warnings", ())]
    return [*derive_remarks(record), *map(Note, sentences)]


def derive_remarks(record: RecoveryRecord) -> list[Remark]:
    """Return the remarks that follow from the other fields."""
    return [*_iter_newer_data(record), *_iter_checks(record), *_iter_steps(record), *_iter_snapshot(record)]


def list_left_behind(record: RecoveryRecord) -> list[PassedOver]:
    """Return the newer states that a successful recovery has not restored."""
    return passed_over.list_left_behind(record["snapshot"]) if record["status"] == RECOVERED else []


def _iter_newer_data(record: RecoveryRecord) -> Iterator[Note]:
    if states := list_left_behind(record):
        newer = next((one for one in states if one["request"]), states[0])
        certainty = "WAS" if newer["until"] else "MAY HAVE BEEN"
        state, reason = passed_over.name_state(newer), newer["detail"].rstrip(".")
        fix = Fix(_NEWER_DATA, record["newer_command"]) if record.get("newer_command") else Fix()
        yield Note(f"NEWER DATA {certainty} LEFT BEHIND: {state}. Reason: {reason}.", fix)
        yield from map(Note, passed_over.describe([one for one in states if one["reason"] != newer["reason"]]))


def _iter_checks(record: RecoveryRecord) -> Iterator[Remark]:
    for repair in read_steps(record, REPAIR):
        yield OpenPoint(repair.advice, Fix(command=repair.command))
    for subject in record["postcheck"]["unchecked"]:
        kind = Note if subject in record["postcheck"].get("limits", ()) else OpenPoint
        yield kind(f"Not checked: {subject}")
    if (rotations := record["postcheck"].get("static_roles")) and not is_lossless(record):
        yield _describe_static_roles(rotations, record["product"])
    for read in record["secrets"]:
        if read.get("lease_revoked") is False:
            yield OpenPoint(f"The lease of the credentials issued by {read['path']} was not revoked. Revoke it.")
    if record["status"] == RECOVERED and not record["secrets"]:
        yield Note("Canaries read: NONE: list canary secrets in vault_recovery_canaries")


def _describe_static_roles(rotations: Sequence[str], product: str) -> OpenPoint:
    """Only the database knows whether it still has the password, and a rotation cuts off those who use that one."""
    text = (
        f"Not shown to work: {count(len(rotations), 'static role')}. A role that was rotated after the snapshot "
        "returns a password that no longer works."
    )
    command = "; ".join(filter(None, (format_command("write -force", path, product=product) for path in rotations)))
    return OpenPoint(text, Fix("Rotate them, and let their applications read the new passwords:", command))


def _iter_steps(record: RecoveryRecord) -> Iterator[Remark]:
    # A step that a later run has repeated counts only with its last result.
    last_details = {step["name"]: step["detail"] for step in record["steps"]}
    problems = {name: detail["problem"] for name, detail in last_details.items() if detail.get("problem")}
    if record["status"] == RECOVERED and record["redundant"] is None:
        yield Note("Tolerates the loss of a node: not known")
    if record["redundant"] is False:
        cause = next((name for name in reversed(problems) if name != COMMAND_STEP), None)
        kind = OpenPoint if get_detail(record, REDUNDANCY_STEP, "is_open") else Note
        yield kind("Tolerates the loss of a node: NO" + (f": {problems.pop(cause)}" if cause else ""))
    yield from (Note(f"Step '{name}': {problem}") for name, problem in problems.items())
    forced = [step["name"] for step in record["steps"] if step["detail"].get("forced")]
    # With a Shamir seal, a restore is forced from its beginning, and that is normal.
    if forced and BEGIN_RESTORE not in forced:
        yield Note("Forced restore: yes, so the server has not checked the snapshot with its seal")


def _iter_snapshot(record: RecoveryRecord) -> Iterator[Remark]:
    snapshot = record["snapshot"]
    uncertainty = describe_uncertainty(snapshot["replay"]) if "replay" in snapshot else ""
    if uncertainty:
        advice = "Find the request of that time in the audit log, and compare its result with the recovered data."
        yield OpenPoint(uncertainty, Fix(advice))
    for text in passed_over.omit_described(snapshot.get("log_notes", ()), snapshot):
        if text != uncertainty:
            yield Note(f"Archived log: {text}")
    if has_earlier_shares(record):
        yield Note("Key shares: those from the time of the snapshot apply again, even if a rekey has withdrawn them")
    if flagged := (snapshot["manifest"] or {}).get("flagged"):
        yield Note(f"The snapshot was flagged when it was taken: {flagged}")
    left_behind = {f"{one['store']}/{one['name']}" for one in list_left_behind(record) if not one["is_log"]}
    for rejection in record["rejected_snapshots"]:
        if rejection["path"] not in left_behind:
            yield Note(f"Rejected snapshot {rejection['path']}: {rejection['problem']}")
