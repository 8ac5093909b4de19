# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The collaborators of a step on the controller."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import Protocol

from ...report.model import Report
from ...report.risks import Consent, Risk, RiskError
from ..users.follow import apply_edit
from ..users.found import Found, Listener
from ..users.handshake import Connect
from . import intermediates, logins
from .ca_files import CaFiles, Keeper
from .family import Family, is_root, list_shown
from .issued import Issued, find_issued
from .settings import HostSettings
from .state import LOGIN, UNREAD, Host, Rotation
from .users import User, list_gaps, list_users
from .vault_cas import Ca, VaultCas


class Terminal(Protocol):
    """The operator's screen."""

    def show(self, report: Report) -> None:
        """Print a report with its sections."""

    def show_result(self, report: Report) -> None:
        """Print the end of a run that stops."""


@dataclass
class Run:
    """One step's view of the estate.

    Attributes:
        hosts: those that have answered the last search.
        controller: its own CA files, and those of the kit.
        vault: None for another CA.
        route: returns the way from the controller to a listener of a host.
        checks: the result of `baseline.observe` before the first change to a user.
    """

    rotation: Rotation
    hosts: Sequence[Host]
    controller: Host
    vault: VaultCas | None
    terminal: Terminal
    consent: Consent
    route: Callable[[str, Listener], Connect]
    inventories: Sequence[str] = ()
    check_mode: bool = False
    checks: dict[str, str] = field(default_factory=dict)

    @cached_property
    def logins(self) -> Host:
        """The roles of Vault's auth method ``cert``."""
        return logins.read_roles(self.vault) if self.vault else Host(LOGIN, HostSettings(), Found())

    @property
    def places(self) -> list[Host]:
        """The hosts, the controller and the logins."""
        return [*self.hosts, self.controller, self.logins]

    @property
    def shown(self) -> set[str]:
        """The certificates in all of these places."""
        return {pem for host in self.places for pem in list_shown(host.found)}

    def require(self, risks: Iterable[Risk], state: str) -> None:
        """Raise RiskError unless the operator accepts the risks. `state` says what the run has changed so far."""
        try:
            self.consent.require(*risks)
        except RiskError as error:
            raise RiskError(f"{error} {state}".rstrip(), error.risks) from None

    def read_cas(self) -> list[Ca]:
        """Return the CAs in Vault, and bring the intermediates in `rotation` up to date."""
        rotation = self.rotation
        family = Family(rotation, self.shown)
        rotation.cas = sorted(pem for pem in family.old_cas | family.new_cas if not is_root(pem))
        if self.vault is None:
            return []
        cas = self.vault.read(rotation)
        rotation.successors = intermediates.map_successors(rotation, cas)
        signers = {rotation.new_root, *rotation.successors.values(), *(ca.certificate for ca in cas if ca.is_in_use)}
        rotation.crls = {pem: rotation.crls.get(pem, "") for pem in sorted(signers & Family(rotation).new_cas)}
        return cas

    def find_users(self, cas: Sequence[Ca], served: Iterable[str] = ()) -> tuple[list[User], Issued]:
        """Return the users of the old root, and the certificates that no host has, and that are not `served`."""
        shown = self.shown.union(served)
        issued = find_issued(self.vault, cas, Family(self.rotation), shown) if self.vault else Issued({}, 0)
        gaps = list_gaps(UNREAD, self.vault.gaps if self.vault else {}, self.rotation.settings.leave_out)
        crls = logins.iter_unknown_crls(self.vault, self.rotation, self.logins) if self.vault else ()
        return [*list_users(self.rotation, self.places, cas, issued), *crls, *gaps], issued

    def update_controller(self, *, removes_old: bool) -> bool:
        """Let the controller's files and the logins follow. Return whether one changes. Raises CustodesError."""
        files = CaFiles(self.rotation, self.controller)
        edits = [files.build_edit(file, removes_old=removes_old) for file in files.select(Keeper.THIS_RUN)]
        changes = [apply_edit(edit, check_mode=self.check_mode) for edit in edits]
        if self.vault and not self.check_mode:
            changes.append(logins.follow_crls(self.vault, self.rotation, self.logins))
            changes.append(logins.follow(self.vault, self.rotation, self.logins, removes_old=removes_old))
        return any(changes)
