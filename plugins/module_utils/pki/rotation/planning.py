# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The first steps of a rotation or a recovery: read the roots, list the users, decide, and prepare the new CAs."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from ...base.disk.service_paths import make_work_directory
from ...base.errors import CaError
from ...base.text import count, join_names
from ...report.model import Fix
from ...report.risks import Risk, confirm
from . import addresses, baseline, detector, finishing, intermediates, roots, servers
from .ca_files import CaFiles, Keeper
from .family import parse, split_pems
from .forecast import Forecast
from .run import Run
from .settings import Settings
from .state import Rotation
from .user_report import build_plan, describe_users, name_users, to_pattern
from .users import Handling, Kind, Remedy, User
from .vault_cas import Ca, VaultCas

_OFFERS = {
    Remedy.FILES: ("update", "open file"),
    Remedy.RESTART: ("restart", "service"),
    Remedy.INTERMEDIATES: ("replace", "intermediate"),
}


def check_settings(rotation: Rotation, *, check_mode: bool) -> None:
    """Raise CaError unless the variables describe a rotation. A list of the users needs no new root."""
    settings = rotation.settings
    if not settings.new and not check_mode:
        raise CaError("ca_rotation_new is missing. Nothing was changed. Set it to the name of the new root.")
    if not settings.is_vault and (missing := _list_missing_for_files(rotation, settings)):
        raise CaError(f"Options are missing. Nothing was changed. With the provider 'files', set {missing}.")
    if rotation.is_recovery:
        return
    if settings.new and settings.new in (settings.old, settings.retire) and settings.old in ("", settings.new):
        raise CaError("Both roots have the same name. Nothing was changed. Give the new root another name.")
    if settings.old and settings.retire not in ("", settings.old):
        raise CaError(
            f"ca_rotation_retire is '{settings.retire}', but the old root is '{settings.old}'. Nothing was changed. "
            "Correct the name."
        )


def _list_missing_for_files(rotation: Rotation, settings: Settings) -> str:
    needed = {"new_file": settings.new_file} if settings.new or not settings.old_file else {}
    if not rotation.is_recovery:
        needed |= {"old": settings.old or settings.retire, "old_file": settings.old_file}
    return " and ".join(f"ca_rotation_{name}" for name, value in needed.items() if not value)


def begin(rotation: Rotation, vault: VaultCas | None) -> None:
    """Read the roots that exist. Raises CustodesError."""
    make_work_directory(Path(rotation.settings.directory))
    if vault:
        roots.read_from_vault(rotation, vault)
    else:
        roots.read_from_files(rotation)
    if rotation.is_recovery and not rotation.old_roots:
        rotation.old_roots = roots.recall_old(rotation)
    if rotation.new_root:
        roots.check_roots(rotation)


def plan(run: Run) -> bool:
    """Show the users, and prepare the new CAs, which do not sign yet. Return whether anything changes.

    Raises CustodesError, also if a user is neither handled nor left out.
    """
    rotation = run.rotation
    listed_chains = servers.fetch_listed_chains(rotation)
    chains = [*listed_chains, *(listener.chain for host in run.hosts for listener in host.found.listeners)]
    if rotation.is_recovery:
        _identify_lost_root(run, listed_chains or chains)
    cas = run.read_cas()
    # The run fails at its end unless each listed endpoint has a new certificate.
    users, issued = run.find_users(cas, (pem for chain in listed_chains for pem in chain))
    watch = detector.write_inventory(rotation, run.hosts, run.inventories)
    run.terminal.show(build_plan(run, users, issued, [watch] if run.check_mode else []))
    if not rotation.settings.new:
        return False
    _forecast(run, cas)
    is_changed = False
    if run.vault and not (rotation.is_recovery or rotation.is_old_lost):
        # The new CAs inherit the addresses, so the operator must be able to change them first.
        certificates = run.shown.union(issued.certificates, *chains)
        run.consent.require(*addresses.iter_risks(rotation, run.vault, cas, certificates))
        is_changed = roots.create_new(rotation, run.vault, check_mode=run.check_mode)
    if rotation.new_root:
        roots.check_roots(rotation)
        roots.check_lifetime(rotation, chains)
        roots.keep_roots(rotation)
        _note_progress(run, users)
    state = f"It has only prepared {rotation.settings.new} in Vault, which does not sign yet." if is_changed else ""
    # The operator can restart a client only after its host has the new root.
    pending = [user for user in users if user.handling is Handling.OPEN and user.remedy is not Remedy.OWN_RESTART]
    _decide(run, pending, state)
    if gaps := run.logins.found.gaps:
        text = f"A login that trusts the old root would refuse the new certificates. {' '.join(gaps.values())}"
        run.require([Risk("unseen_logins", text)], state)
    if run.check_mode:
        if rotation.is_retiring:
            finishing.require_unneeded(run, users)
        return is_changed
    if run.vault:
        is_changed |= intermediates.prepare(run.vault, rotation)
    run.checks = baseline.observe(run)
    # The operator's tasks may still create the successors.
    return prepare_files(run, is_final=not rotation.has_activate_tasks) or is_changed


def _identify_lost_root(run: Run, chains: Sequence[Sequence[str]]) -> None:
    rotation = run.rotation
    if not rotation.old_roots:
        listed = [pem for host in run.places for pem in host.settings.root_names]
        in_vault = run.vault.list_issuers(rotation.settings.mount) if run.vault else []
        known = {*run.shown, *listed, *(pem for issuer in in_vault for pem in split_pems("\n".join(issuer.chain)))}
        rotation.old_roots = roots.find_lost(rotation, known, chains)
        if len(rotation.old_roots) != 1:
            found = join_names([parse(root).subject.rfc4514_string() for root in rotation.old_roots]) or "none"
            raise CaError(
                f"Cannot tell the lost root. The listeners lead to these other roots: {found}. {roots.UNCHANGED} Set "
                "ca_rotation_old_file to the lost root, which any host's trust store has."
            )
        roots.check_roots(rotation)
    rotation.old_name = parse(rotation.old_roots[0]).subject.rfc4514_string()


def _forecast(run: Run, cas: Sequence[Ca]) -> None:
    """Raise CaError if a later step would fail. A real recovery distributes its root first, because that is urgent."""
    rotation = run.rotation
    if run.vault and (run.check_mode or not rotation.is_recovery):
        done = [old for old, _new in intermediates.list_replaced(rotation, cas)]
        replaced = [ca.issuer.id for ca in (*intermediates.list_selected(rotation, cas), *done)]
        Forecast(run.vault.client, rotation, replaced, run.consent).check(run.check_mode)
    if not run.check_mode:
        return
    scan = [] if rotation.is_recovery else servers.scan_listed(rotation, roots.bundle_both(rotation))
    if unread := [entry for entry in scan if "serial" not in entry]:
        raise CaError(
            f"Cannot read the certificates of {', '.join(entry['name'] for entry in unread)}: "
            f"{' '.join(entry['reason'] for entry in unread)} Nothing was changed. Fix these servers, or correct "
            "ca_rotation_endpoints."
        )


def _note_progress(run: Run, users: Sequence[User]) -> None:
    """Find out how far an earlier run has come."""
    rotation = run.rotation
    scan = servers.scan_listed(rotation, servers.bundle_new(rotation))
    rotation.has_old_endpoints = not all(entry["valid"] for entry in scan)
    # An unreachable server does not count as a user, so that the old root is not added again.
    is_served = any("serial" in entry and not entry["valid"] for entry in scan)
    is_served |= any(user.kind is Kind.LISTENER for user in users)
    rotation.is_retiring = rotation.retires and (rotation.is_old_retired or not is_served)


def _decide(run: Run, pending: list[User], state: str) -> None:
    """Ask about the open users, and add the answers to the settings. Raises CustodesError if some stay open."""
    settings = run.rotation.settings
    offered = [user for user in pending if user.remedy in _OFFERS]
    if offered and not run.check_mode and confirm(run.consent.ask, f"This run can {_describe_offer(offered)}."):
        files = [to_pattern(user.subject) for user in offered if user.remedy is Remedy.FILES]
        restart = name_users(user for user in offered if user.remedy is Remedy.RESTART)
        has_intermediates = any(user.remedy is Remedy.INTERMEDIATES for user in offered)
        settings = run.rotation.settings = replace(
            settings,
            files=settings.files + files,
            restart=settings.restart + restart,
            replace_intermediates=settings.replace_intermediates or has_intermediates,
        )
        pending = [user for user in pending if user not in offered]
    if not pending:
        return
    if run.rotation.retires and (failing := [user for user in pending if user.lacks_new_root]):
        raise CaError(
            f"Cannot retire {run.rotation.old_name}: these users lack the new root, and would reject every "
            f"certificate: {describe_users(failing)}. {roots.UNCHANGED} No accepted risk covers that. Follow the next "
            "steps above, and run the playbook again."
        )
    text = f"The run does not handle these open users of the old root, which may then fail: {describe_users(pending)}."
    advice = "Follow the next steps above, with the settings in group_vars/all, and run the playbook again."
    if run.rotation.is_recovery:
        advice += " The rebuilt CA already signs, so pause automatic renewals."
    run.require((Risk(f"open_users:{user.place}:{user.subject}", text, Fix(advice)) for user in pending), state)
    run.rotation.accepted = name_users(pending)
    run.rotation.settings = replace(settings, leave_out=settings.leave_out + run.rotation.accepted)


def _describe_offer(offered: Sequence[User]) -> str:
    numbers = Counter(_OFFERS[user.remedy] for user in offered)
    return " and ".join(f"{verb} {count(number, noun)}" for (verb, noun), number in numbers.items())


def prepare_files(run: Run, *, is_final: bool) -> bool:
    """Read the CRLs that files need, and update the controller's files and the logins. Return whether one changed.

    Raises CaError if all new CAs exist, but the run has nothing to add to a file.
    """
    rotation, cas = run.rotation, run.read_cas()
    needs_crls, lacking = False, []
    for host in run.places:
        files = CaFiles(rotation, host)
        needs_crls |= any(file.crls for file in files.select(Keeper.THIS_RUN))
        lacking += [f"{host.name}:{file.path}" for file in files.list_lacking()]
    if run.vault and needs_crls:
        rotation.crls = {ca.certificate: run.vault.read_crl(ca) for ca in cas if ca.certificate in rotation.crls}
    if lacking and is_final:
        raise CaError(
            f"These files trust an old intermediate whose successor is not known: {join_names(lacking)}. Add the new "
            "intermediate or the new root to them yourself, or name them in ca_rotation_leave_out. No certificate was "
            "reissued."
        )
    return run.update_controller(removes_old=False)
