# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The last steps: check that the servers have moved, and retire the old root if nothing needs it."""

from __future__ import annotations

from collections.abc import Sequence

from ...base.errors import CaError
from ...base.text import count, join_names
from ...report.model import Fix, Level, Report, Section, Verdict
from ..dependents import Dependents
from ..vault_pki import VaultPki
from . import intermediates
from .ca_files import list_anchors, name_old_root
from .run import Run
from .servers import list_broken
from .state import Host
from .user_report import format_setting, name_users, tabulate
from .users import Handling, Kind, User, list_retirement_blockers
from .vault_cas import Ca


def require_unbroken(run: Run, first_search: Sequence[Host]) -> None:
    """Raise CaError if clients would reject a listener that has a new certificate."""
    listeners = {host.name: host.found.listeners for host in run.hosts}
    problems = [problem for host in first_search for problem in list_broken(run.rotation, host, listeners[host.name])]
    if problems:
        raise CaError(
            f"Clients reject these servers: {' '.join(problems)} The CA signs with the new root. Let the renewal "
            "install the whole chain, or add a server that needs none to ca_rotation_leave_out. Then run the playbook "
            "again."
        )


def require_moved(users: Sequence[User]) -> None:
    """Raise CaError if a listener that the run should have renewed still serves a certificate of the old root."""
    old = [user for user in users if user.kind is Kind.LISTENER and user.handling is not Handling.LEFT_OUT]
    if old:
        names = [f"{user.place}:{user.subject} ({', '.join(user.services) or 'unknown service'})" for user in old]
        raise CaError(
            f"These listeners still serve a certificate of the old root: {join_names(names, 10)}. The CA signs with "
            "the new root, and the hosts trust both roots. Let ca_rotation_reissue_tasks renew these certificates and "
            "reload their services, and run the playbook again."
        )


def require_unneeded(run: Run, users: Sequence[User]) -> None:
    """Raise CaError if something needs the old root, or if a host could not remove it. Raises RiskError."""
    rotation = run.rotation
    blockers = list_retirement_blockers(rotation, users)
    if blockers:
        setting = format_setting("ca_rotation_retire_without", rotation.settings.retire_without, name_users(blockers))
        steps = [
            Fix("Renew these certificates. Delete the files, or revoke the certificates, that nothing uses any more."),
            Fix("To retire the old root although they become invalid, set:", setting),
        ]
        headline = Verdict(f"{rotation.old_name} still has {count(len(blockers), 'user')}", Level.DOUBTFUL)
        sections = [Section("Certificates of the old root", table=tabulate(blockers))]
        run.terminal.show(Report(headline.text, headline, sections=sections, next_steps=steps))
        raise CaError(
            f"{rotation.old_name} was not retired, because certificates still need it. The hosts trust both roots. "
            "Follow the next steps above, and run the playbook again."
        )
    if copies := _list_other_anchors(run):
        raise CaError(
            f"{rotation.old_name} was not retired, because the system trust store would keep it from these files: "
            f"{join_names(copies, 10)}. Remove it from them, and run the playbook again."
        )


def _list_other_anchors(run: Run) -> list[str]:
    copies = []
    for host in (host for host in run.hosts if host.settings.manages_system and not host.settings.has_own_role):
        own = f"{host.found.anchors}/{name_old_root(run.rotation, host)}.crt"
        copies += [f"{host.name}:{file.path}" for file in list_anchors(run.rotation, host) if file.path != own]
    return copies


def retire(run: Run, cas: Sequence[Ca]) -> bool:
    """Revoke the old root in Vault, and stop the intermediates that a run has replaced. Return whether that changed."""
    rotation, vault = run.rotation, run.vault
    if vault is None:
        return False
    replaced = [old for old, _new in intermediates.list_replaced(rotation, cas) if not old.is_in_use]
    mount = rotation.settings.mount
    dependents = Dependents(vault.client, mount, run.consent, [ca.issuer.id for ca in replaced])
    pki = VaultPki(vault.client.request, mount, dependents.require_none)
    is_changed = not rotation.is_old_lost and pki.retire(rotation.old_name)
    for ca in (ca for ca in replaced if ca.issuer.can_issue):
        vault.open_mount(ca.mount).stop_issuing(ca.issuer)
        is_changed = True
    return is_changed
