# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide what remains for the operator after a recovery. The record keeps these steps, and every form shows them."""

from __future__ import annotations

import shlex
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from ....report.commands import format_playbook, format_variable
from ....report.model import Fix
from ....vault_api.products import name_product
from ...snapshot.manifest import known_dependencies
from .record import CERTIFICATE_STEP, HANDOVER, RECOVERED, REPAIR, RESUME, ROUTINE, NextStep, RecoveryRecord
from .summary import get_detail, has_earlier_shares, has_replaced_other_keys, is_lossless

_VALID_AGAIN = "Access that was withdrawn after the recovered state is valid again."
_FINISH_TAKEOVER = Fix("Finish the takeover, as the line about the backups describes.")


@dataclass(frozen=True)
class Situation:
    """What only the run knows. The defaults suit the record of an earlier release.

    Attributes:
        inventories: those that a command needs to address the recovered nodes.
        is_copy: the operator has said that the nodes do not replace production.
        new_machines: ``hosts`` or ``pods`` if these are new and replace production, or else "".
        moves_clients: vault_failover_command has moved the clients.
        directory: that of the record, if review_lost_window would not find it.
        resume_directory: the only directory in which a failed recovery can continue, or "" if it starts again.
        lock_id: the ID of the locks that a failed recovery leaves on the nodes, or "".
        is_quorum: the run recovers a quorum, and so has no temporary cluster.
        watchers: the steps with which new hosts are watched again.
        needs_backups: the run is a takeover. Without a kit, rebuild_vault starts the backups after this record.
    """

    is_in_kit: bool = False
    inventories: Sequence[str] = ()
    is_copy: bool = False
    new_machines: str = ""
    moves_clients: bool = False
    directory: str = ""
    resume_directory: str = ""
    lock_id: str = ""
    is_quorum: bool = False
    watchers: Sequence[Fix] = ()
    needs_backups: bool = False


def plan_steps(
    record: RecoveryRecord, situation: Situation, repairs: Sequence[Fix], duties: Sequence[Fix] = ()
) -> list[NextStep]:
    """Return each step once, for the record."""
    is_recovered = record["status"] == RECOVERED
    kinds = {} if is_recovered else dict.fromkeys(iter_resumption(situation), RESUME)
    kinds |= dict.fromkeys([*_iter_failing_clients(record), *repairs], REPAIR)
    has_backups = "backups" in record and record["backups"]["running"]
    if is_recovered and situation.needs_backups and not has_backups:
        kinds[_FINISH_TAKEOVER] = REPAIR
    kinds |= dict.fromkeys(duties, HANDOVER)
    if has_earlier_shares(record):
        kinds[_advise_on_shares(record)] = HANDOVER
    if is_recovered:
        kinds |= dict.fromkeys(_iter_handover(record, situation), HANDOVER)
        kinds |= dict.fromkeys(_iter_routine(record, situation), ROUTINE)
    product = record["product"]
    return [
        NextStep(kind=kind, advice=name_product(fix.advice, product), command=name_product(fix.command, product))
        for fix, kind in kinds.items()
    ]


def read_steps(record: RecoveryRecord, *kinds: str) -> list[Fix]:
    """Return the steps of these kinds. A record from before 1.5.0 has only the sentences of its repairs."""
    steps = record.get("next_steps")
    if steps is None:
        steps = plan_steps(record, Situation(), list(map(Fix, record.get("required_actions", ()))))
    return [Fix(step["advice"], step["command"]) for step in steps if step["kind"] in kinds]


def iter_repairs(journal: Mapping[str, Any]) -> Iterator[Fix]:
    """Yield a step for each part of the recovered cluster that does not work, or is not safe. Each is an open point."""
    postcheck, rebuild = (journal.get(name) or {} for name in ("postcheck", "rebuild"))
    yield from map(Fix, postcheck.get("problems", ()))
    yield from (Fix(f"Found before the restore: {message}") for message in journal.get("node_problems") or ())
    if rebuild.get("has_certificate_problem"):
        yield from _iter_certificate_steps(rebuild)
    if tampering := (journal.get("chosen") or {}).get("tampering"):
        yield Fix(tampering)
    if journal.get("has_incomplete_takeover"):
        yield _FINISH_TAKEOVER


def _iter_failing_clients(record: RecoveryRecord) -> Iterator[Fix]:
    clients = record.get("clients")
    if not (clients and clients["problem"]):
        return
    advice = advise_on_clients(clients["url"] or "their address", record["nodes"], clients["problem"])
    otherwise = "For another address, add" if clients["url"] else "Add"
    yield Fix(
        f"The clients were not shown to work. {clients['problem'].rstrip('.')}. {advice} Then run the same command "
        f"again within a week. It restores nothing, and completes this record. {otherwise} -e vault_client_addr=URL, "
        "and for another CA -e vault_client_ca_cert=FILE."
    )


def advise_on_clients(address: str, nodes: Sequence[str], problem: str = "") -> str:
    """Return the repair for a failed read. A server that has shown its certificate may well be the right one."""
    if "the server's certificate" in problem:
        return f"Give the server at {address} a certificate for that name, from the clients' CA."
    return f"Point {address} to {', '.join(nodes)}."


def update_steps(earlier: RecoveryRecord, record: RecoveryRecord) -> list[NextStep]:
    """Return the steps of `earlier` after a later test of its clients, whose result is in `record`."""
    outdated = [name_product(fix.advice, earlier["product"]) for fix in _iter_failing_clients(earlier)]
    steps = [step for step in earlier["next_steps"] if step["advice"] not in outdated]
    if record["clients"]["url"]:
        steps = [step for step in steps if not step["advice"].startswith("Point your clients")]
    if not record.get("has_temporary_certificates"):
        steps = [step for step in steps if "install-vault-certificates.yml" not in step["command"]]
    current = [name_product(fix.advice, record["product"]) for fix in _iter_failing_clients(record)]
    return [*(NextStep(kind=REPAIR, advice=advice, command="") for advice in current), *steps]


def _iter_certificate_steps(rebuild: Mapping[str, Any]) -> Iterator[Fix]:
    return (Fix(advice, rebuild.get("command", "")) for advice in rebuild.get("actions", ()))


def iter_duties(journal: Mapping[str, Any]) -> Iterator[Fix]:
    """Yield the steps that only the operator can take."""
    postcheck, snapshot, rebuild = (journal.get(name) or {} for name in ("postcheck", "snapshot", "rebuild"))
    if not rebuild.get("has_certificate_problem"):
        yield from _iter_certificate_steps(rebuild)
    yield from (Fix(**fields) for fields in postcheck.get("fixes", ()))
    if journal.get("generate_root_enabled"):
        yield Fix("Remove the setting that allows unauthenticated root token generation, and restart Vault.")
    if snapshot.get("escrow"):
        yield Fix(
            "The cluster has a Shamir seal now, and needs the recovery key shares at every restart. To return to a "
            "KMS, follow the runbook vault-kms-lost.md."
        )
    dropped = snapshot.get("dropped_leases") or {}
    if roles := ", ".join(path for path in dropped.get("leases", ()) if not path.startswith("auth/")):
        yield Fix(
            f"Give the applications of {roles} new credentials, and then delete the old accounts yourself. They have "
            "no lease, so Vault neither renews nor revokes them."
        )
    if dropped.get("tokens"):
        yield Fix(
            "When the clients have logged in again, remove the accessors of the tokens that were left out. This also "
            "revokes their dynamic secrets:",
            "vault write -f auth/token/tidy",
        )
    yield from map(Fix, rebuild.get("todo", ()))
    yield from map(Fix, (journal.get("failover") or {}).get("actions", ()))


def iter_resumption(situation: Situation) -> Iterator[Fix]:
    """Yield the steps after a failure."""
    advice = "Fix the cause, then run the same command again."
    if situation.resume_directory:
        keys = "is" if situation.is_quorum else "and the keys of the temporary cluster, if one was initialized, are"
        advice += f" The recovery continues from this step. The journal {keys} in {situation.resume_directory}."
    yield Fix(advice)
    if situation.lock_id:
        yield Fix(
            "The nodes stay locked until a run with that directory finishes. To use another directory, set "
            f"vault_recovery_force_unlock to {situation.lock_id}."
        )


def _advise_on_shares(record: RecoveryRecord) -> Fix:
    advice = "If a rekey had withdrawn the key shares from the time of the snapshot, rekey again."
    if has_replaced_other_keys(record):
        advice += " Keep the replaced cluster's shares for its safety snapshot."
    return Fix(advice)


def _iter_handover(record: RecoveryRecord, situation: Situation) -> Iterator[Fix]:
    if record.get("failover", {}).get("moves") and not situation.moves_clients:
        yield Fix(f"Point your clients to site {record['failover']['to'].upper()}, unless they follow the leader.")
    elif situation.new_machines and not any(record.get("clients", {}).values()):
        yield Fix(f"Point your clients to the new {situation.new_machines}.")
    yield from situation.watchers
    if expires_at := get_detail(record, CERTIFICATE_STEP, "expires_at"):
        yield Fix(f"Renew the nodes' certificates before {expires_at}. Nothing renews them.")


def _iter_routine(record: RecoveryRecord, situation: Situation) -> Iterator[Fix]:
    backups = record.get("backups")
    if backups and backups["detail"]:
        protect = format_playbook("protect_vault", situation.inventories, is_in_kit=situation.is_in_kit)
        yield Fix(f"Backups: {backups['detail']}", protect if backups.get("needs_protect") else "")
    if record["snapshot"]["path"] and not is_lossless(record):
        yield _advise_on_access(record, situation)


def _advise_on_access(record: RecoveryRecord, situation: Situation) -> Fix:
    if situation.is_copy:
        # The kit's command would address production.
        return Fix(f"Protect or delete this copy. {_VALID_AGAIN}")
    dependencies = known_dependencies(record["snapshot"]["manifest"] or {})
    may_have_audit_log = dependencies["audit_devices"] or "audit_devices" in dependencies["unreadable"]
    if not may_have_audit_log:
        return Fix(
            f"{_VALID_AGAIN} No audit device has logged it. Notify the security team, and withdraw it from your "
            "own records (runbook lost-window.md)."
        )
    command = format_playbook("review_lost_window", is_in_kit=situation.is_in_kit)
    advice = "Review the withdrawn access that is valid again (runbook lost-window.md):"
    if not situation.is_in_kit:
        advice = "Review the access that is valid again. Add your inventory with -i (runbook lost-window.md):"
    if situation.directory:
        command += f" -e {shlex.quote(format_variable('vault_lost_window_recovery', situation.directory))}"
    return Fix(advice, command)
