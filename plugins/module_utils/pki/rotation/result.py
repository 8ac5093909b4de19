# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The result of a rotation or a recovery."""

from __future__ import annotations

import json
import shlex
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from ...base.text import count, join_names
from ...report.commands import format_playbooks
from ...report.model import Fact, Fix, Level, Note, OpenPoint, Remark, Report, Verdict
from . import addresses, verifiers
from .ca_files import CaFiles, Keeper
from .family import Family, list_shown
from .run import Run
from .settings import HostSettings, Settings
from .signing import TEST_YOURSELF, describe
from .state import is_matched
from .user_report import describe_users
from .users import Handling, Kind, User, is_vault

_HOLDERS = (Kind.CERTIFICATE, Kind.LISTENER, Kind.ISSUED)


class Evidence(NamedTuple):
    """The observations at the end of a run.

    Attributes:
        users: those that the last search has found.
        has_unpublished_cas: whether the kit on the controller has CA files that its copies lack.
    """

    users: Sequence[User]
    findings: Sequence[verifiers.Finding]
    has_unpublished_cas: bool = False


def build_result(run: Run, evidence: Evidence) -> Report:
    """Return the result of a run that has reached its end."""
    rotation = run.rotation
    word = "RECOVERED" if rotation.is_recovery else "ROTATED"
    fate = "is retired" if rotation.retires else "stays trusted"
    return Report(
        "The new root",
        Verdict(f"{word}.", Level.GOOD),
        f"The CA signs with {rotation.settings.new}, and {rotation.old_name or 'the lost root'} {fate}.",
        remarks=[*_iter_open_points(run, evidence), *_iter_notes(run, evidence)],
        facts=list(_iter_facts(run, evidence)),
    )


def _iter_open_points(run: Run, evidence: Evidence) -> Iterator[Remark]:
    rotation = run.rotation
    if rotation.is_recovery and rotation.settings.retire:
        yield OpenPoint("The lost root was NOT retired: only rotate_root_ca reads ca_rotation_retire.")
    yield from (OpenPoint(text, TEST_YOURSELF) for text in _describe_unproven(evidence, is_open=True))
    # Before a retirement, the operator has given up each certificate that remains.
    if not rotation.retires and (holders := _list_holders(evidence)):
        renew = Fix("Renew or delete them, or add them to ca_rotation_leave_out.")
        yield OpenPoint(f"These certificates are still from the old root: {describe_users(holders)}.", renew)
    if others := [user for user in evidence.users if user.kind not in _HOLDERS and user.handling is Handling.OPEN]:
        check = Fix("A run with --check prints their settings.")
        yield OpenPoint(f"The run has not handled these users: {describe_users(others)}.", check)
    if unused := _list_unused_entries(run):
        correct = Fix("Correct or remove them. A unit must be running, and a file must have a certificate or a CRL.")
        yield OpenPoint(f"The run has skipped these entries, which match nothing: {join_names(unused, 10)}.", correct)
    if rotation.retires and (kept := _list_files(run, (Keeper.ALREADY_DONE, Keeper.NOBODY))):
        remove = Fix("Remove those entries, or add the files to ca_rotation_leave_out.")
        yield OpenPoint(f"These files still have the old root or its CRLs: {join_names(kept, 10)}.", remove)
    if _is_kit_outdated(run, evidence):
        text = "The copies of the recovery kit have the previous CAs, which a recovery would put on the servers."
        yield OpenPoint(text, Fix("Run protect_vault now."))


def _is_kit_outdated(run: Run, evidence: Evidence) -> bool:
    """The kit also saves a server's own files, such as its client CAs. An agent shows that a kit exists elsewhere."""
    for host in run.hosts if run.rotation.retires else ():
        changed = CaFiles(run.rotation, host).select(Keeper.THIS_RUN, Keeper.TRUST_ROLE)
        has_kit = any(file.is_ours for file in (*run.controller.found.files, *host.found.files))
        if has_kit and any(is_vault(service) for file in changed for service in file.services):
            return True
    return evidence.has_unpublished_cas


def _list_unused_entries(run: Run) -> list[str]:
    paths = [(host.name, file.path) for host in run.places for file in host.found.files]
    for host in run.places:
        paths += [(host.name, link) for link, real in host.found.real_paths.items() if (host.name, real) in paths]
    units = [(host.name, service.name) for host in run.hosts for service in host.found.services if service.is_unit]
    units += [(host, unit.removesuffix(".service")) for host, unit in units]
    settings: list[Settings | HostSettings] = [run.rotation.settings, *(host.settings for host in run.hosts)]
    files = dict.fromkeys(entry for one in settings for entry in one.files)
    restarts = dict.fromkeys(entry for one in settings for entry in one.restart)

    def select(entries: Iterable[str], subjects: Sequence[tuple[str, str]]) -> list[str]:
        return [entry for entry in entries if not any(is_matched(*subject, [entry]) for subject in subjects)]

    return [*select(files, paths), *select(restarts, units)]


def _iter_notes(run: Run, evidence: Evidence) -> Iterator[Remark]:
    yield from map(Note, _describe_unproven(evidence, is_open=False))
    if run.rotation.retires and (holders := _list_holders(evidence)):
        yield Note(f"These certificates are from the retired root: {describe_users(holders)}.")
    if run.rotation.retires and (kept := _list_files(run, [Keeper.LEFT_OUT])):
        yield Note(f"These files are left out, and still have the old root or its CRLs: {join_names(kept, 10)}.")
    yield from map(Note.from_step, _iter_next_steps(run, evidence))


def _describe_unproven(evidence: Evidence, *, is_open: bool) -> list[str]:
    unproven = [finding for finding in evidence.findings if finding.verdict is verifiers.Verdict.NOT_PROVEN]
    selected = [finding for finding in unproven if finding.is_open == is_open]
    return [f"Not proven for {sentence}" for sentence in describe(selected)]


def _list_holders(evidence: Evidence) -> list[User]:
    return [user for user in evidence.users if user.kind in _HOLDERS and user.handling is not Handling.LEFT_OUT]


def _list_files(run: Run, keepers: Sequence[Keeper], *, needs_crls: bool = False) -> list[str]:
    names = []
    for host in run.places:
        selected = CaFiles(run.rotation, host).select(*keepers)
        names += [f"{host.name}:{file.path}" for file in selected if file.crls or not needs_crls]
    return names


def _iter_facts(run: Run, evidence: Evidence) -> Iterator[Fact]:
    rotation, findings = run.rotation, evidence.findings
    logins = len(CaFiles(rotation, run.logins).select(Keeper.THIS_RUN))
    followed = len(_list_files(run, [Keeper.THIS_RUN])) - logins
    stores = f"the trust stores of {count(len(rotation.hosts), 'host')}" if rotation.hosts else "the ConfigMaps"
    yield Fact("Trust", f"Given to {stores}, and to {count(followed, 'more file')}.")
    if logins:
        yield Fact("Logins", f"Given to {count(logins, 'role')} of the auth method cert.")
    moved = 0
    for host in run.hosts:
        family = Family(rotation, list_shown(host.found))
        moved += sum(bool(one.chain) and family.is_new(one.chain[0]) for one in host.found.listeners)
    listed = f", and {count(len(rotation.endpoints), 'listed endpoint')}" if rotation.endpoints else ""
    yield Fact("Servers", f"Seen with a certificate of the new root: {count(moved, 'listener')}{listed}.")
    proven = sum(finding.verdict is verifiers.Verdict.PROVEN for finding in findings)
    if findings:
        yield Fact(
            "Clients", f"{proven} of {len(findings)} servers that ask for a certificate are proven to accept them."
        )
    else:
        yield Fact("Clients", "No server asked for a client certificate of this CA.")
    others = [user for user in evidence.users if user.handling is Handling.LEFT_OUT]
    # An accepted risk has a note of its own.
    if left_out := [user for user in others if not is_matched(user.place, user.subject, rotation.accepted)]:
        yield Fact("Others", f"You have left out {describe_users(left_out)}.")


def _iter_next_steps(run: Run, evidence: Evidence) -> Iterator[Fix]:
    rotation = run.rotation
    if crl_files := _list_files(run, [Keeper.THIS_RUN], needs_crls=True):
        cas = "the new CAs" if rotation.retires else "both the old and the new CAs"
        yield Fix(f"Let the job that refreshes {join_names(crl_files, 2)} fetch the CRLs of {cas}, before they expire.")
    # The agents' files count too, because the kit may be on another machine.
    has_agents = any(file.is_ours for host in run.hosts for file in CaFiles(rotation, host).files)
    has_local_kit = any(file.is_ours for file in run.controller.found.files)
    if has_agents and not has_local_kit and not _is_kit_outdated(run, evidence):
        yield Fix("If Vault has a recovery kit, run protect_vault now. Until then, its copies keep their previous CAs.")
    if run.vault and (urls := addresses.list_unserved(rotation, run.vault, run.read_cas())):
        yield Fix(f"The new certificates name {join_names(urls, 4)}. Serve the new CAs' CRLs and certificates there.")
    if rotation.retires:
        yield Fix("Replace the old root by the new root in trust_store_roots, if the inventory lists it.")
    elif rotation.is_recovery:
        yield Fix("If the lost key may be stolen, remove the lost root now, as the runbook ca-lost.md describes.")
    else:
        advice = "When nothing needs the old root any more, add your other options to this command, which retires it:"
        yield Fix(advice, _format_retirement(run))


def _format_retirement(run: Run) -> str:
    """The command repeats the decisions, because the operator may have typed them."""
    settings = run.rotation.settings
    names = {"ca_rotation_new": settings.new, "ca_rotation_retire": run.rotation.old_name}
    command = format_playbooks("rotate_root_ca", inventory=run.inventories, **names)
    # The acceptance of a risk does not extend to the retirement.
    left_out = [entry for entry in settings.leave_out if entry not in run.rotation.accepted]
    lists = {"files": settings.files, "restart": settings.restart, "leave_out": left_out}
    values = {**_find_shared_renewal(run), **lists}
    decisions = {f"ca_rotation_{name}": value for name, value in values.items() if value}
    return f"{command} -e {shlex.quote(json.dumps(decisions))}" if decisions else command


def _find_shared_renewal(run: Run) -> dict[str, object]:
    """A value that differs between hosts is from the inventory, and -e would replace it on all of them."""
    shared: dict[str, object] = {}
    for name in ("reissue_tasks", "reissue_services"):
        values = [getattr(host.settings, name) for host in run.hosts]
        if values and all(value == values[0] for value in values):
            shared[name] = values[0]
    return shared
