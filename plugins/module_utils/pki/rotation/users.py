# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""List the users of the old root, each with the part that handles it."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from enum import Enum

from ...report.model import Fix
from ...vault_api.cli import format_command
from ..users.found import File, Gaps
from . import clients, intermediates
from .ca_files import CaFiles, Keeper
from .family import Family, is_ca, is_expired, is_root
from .issued import Issued
from .state import ISSUED, ISSUER, LOGIN, ROLE, Host, Rotation, is_matched
from .vault_cas import Ca


class Kind(Enum):
    """The way in which something uses the old root."""

    SYSTEM = "system roots"
    CA_FILE = "CA file"
    CRL_FILE = "CRL file"
    SERVICE = "service"
    CLIENT = "client"
    PIN = "pinned key"
    CERTIFICATE = "certificate"
    LISTENER = "listener"
    VERIFIER = "asks for client certificates"
    INTERMEDIATE = "intermediate"
    ROLE = "role"
    LOGIN = "login"
    ISSUED = "issued by Vault"
    GAP = "not searched:"


class Handling(Enum):
    """The decision about a user, in the order of the list."""

    OPEN = "open"
    HANDLED = "handled"
    LEFT_OUT = "left out"


class Remedy(Enum):
    """The way to handle an open user."""

    FILES = "ca_rotation_files"
    INTERMEDIATES = "ca_rotation_replace_intermediates"
    RESTART = "ca_rotation_restart"
    RENEWAL = "ca_rotation_reissue_tasks"
    OPERATOR = "ca_rotation_leave_out"
    OWN_RESTART = "a restart by the operator, after the host has the new root"


@dataclass(frozen=True)
class User:
    """Something that depends on the old root.

    Attributes:
        place: a host, or the kind of an object in Vault. A setting selects a user as ``PLACE:SUBJECT``.
        note: what the run does, or what the user lacks.
        services: those that serve or read it.
        fix: a next step that is not a setting.
        lacks_new_root: whether it is known to reject the new certificates.
    """

    kind: Kind
    place: str
    subject: str
    handling: Handling
    note: str
    remedy: Remedy = Remedy.OPERATOR
    services: Sequence[str] = ()
    fix: Fix = field(default_factory=Fix)
    lacks_new_root: bool = False


def list_users(rotation: Rotation, hosts: Sequence[Host], cas: Sequence[Ca], issued: Issued) -> list[User]:
    """Return the users on the hosts and in Vault."""
    users = [user for host in hosts for user in list_host_users(rotation, host)]
    in_vault = [*_iter_signers(rotation, cas), *_iter_issued(issued)]
    users += [*list_clients(rotation, hosts), *_iter_pins(rotation, hosts)]
    return users + [_apply_leave_out(user, rotation.settings.leave_out) for user in in_vault]


def list_clients(rotation: Rotation, hosts: Sequence[Host]) -> list[User]:
    """Return the services that connect to a server of the CA, and that may not have loaded the new root."""
    targets, users = clients.list_targets(rotation, hosts), []
    for host in hosts:
        files, patterns = CaFiles(rotation, host), [*rotation.settings.leave_out, *host.settings.leave_out]
        for service in (service for service in host.found.services if not service.is_ours and not service.is_agent):
            server = next(clients.iter_servers(service, host, targets), None)
            if server is None or not clients.is_older_than_roots(service, files, host):
                continue
            user = User(Kind.CLIENT, host.name, service.name, Handling.HANDLED, "restarted")
            if not (service.is_unit and files.is_restarted(service)):
                remedy = Remedy.RESTART if service.is_unit and not is_vault(service.name) else Remedy.OWN_RESTART
                note = f"connects to {server.host}:{server.port}, and is older than its roots"
                user = replace(user, handling=Handling.OPEN, note=note, remedy=remedy)
            users.append(_apply_leave_out(user, patterns))
    return users


def _iter_pins(rotation: Rotation, hosts: Sequence[Host]) -> Iterator[User]:
    old = clients.list_old_pins(rotation, hosts) if any(host.found.pins for host in hosts) else set()
    for host in hosts:
        for path in (path for path, pins in host.found.pins.items() if old.intersection(pins)):
            advice = (
                f"Remove the pin from {path} on {host.name}, because a new key breaks it. "
                f"If the key stays, or nothing uses the pin, add the file to {Remedy.OPERATOR.value}."
            )
            user = User(Kind.PIN, host.name, path, Handling.OPEN, "fails with a new key", fix=Fix(advice))
            if path in host.found.unused_pins:
                user = User(Kind.PIN, host.name, path, Handling.HANDLED, "kept; no service or searched file names it")
            yield _apply_leave_out(user, [*rotation.settings.leave_out, *host.settings.leave_out])


def is_vault(service: str) -> bool:
    """Return whether a service has the name of a Vault server. A restart of all nodes could seal a cluster."""
    return bool(re.search("vault|bao", service)) and not re.search("agent|proxy", service)


def list_host_users(rotation: Rotation, host: Host) -> list[User]:
    """Return the users on one host."""
    files = CaFiles(rotation, host)
    # The system trust store has the root in several files.
    shown = [file for file in files.files if file.path == host.found.system_bundle or not file.is_system]
    users = [_describe_ca_file(rotation, files, file, host) for file in shown]
    certificates = list(_iter_certificates(files.family, host))
    if host.name == LOGIN:
        users = [replace(user, kind=Kind.LOGIN) for user in users]
        note = "trusts a single certificate, which the renewal replaces"
        certificates = [User(Kind.LOGIN, LOGIN, user.subject, Handling.OPEN, note) for user in certificates]
    owners = [
        *_iter_services(files, host),
        *certificates,
        *_iter_listeners(files.family, host),
    ]
    patterns = [*rotation.settings.leave_out, *host.settings.leave_out]
    # The gaps of the logins are a risk of their own.
    gaps = list_gaps(host.name, host.found.gaps, patterns) if host.name != LOGIN else []
    return [*users, *(_apply_leave_out(user, patterns) for user in owners), *gaps]


def list_gaps(place: str, gaps: Gaps, left_out: Sequence[str]) -> list[User]:
    """Return a user for each part that the search could not read, because it may depend on the old root."""
    return [_apply_leave_out(User(Kind.GAP, place, part, Handling.OPEN, why), left_out) for part, why in gaps.items()]


def _apply_leave_out(user: User, patterns: Sequence[str]) -> User:
    if is_matched(user.place, user.subject, patterns):
        return replace(user, handling=Handling.LEFT_OUT, note="")
    return user


def _describe_ca_file(rotation: Rotation, files: CaFiles, file: File, host: Host) -> User:
    has_only_crls = not set(files.list_old(file)).intersection(file.certificates)
    kind = Kind.SYSTEM if file.is_system else Kind.CRL_FILE if has_only_crls else Kind.CA_FILE
    user = User(kind, host.name, file.path, Handling.HANDLED, "", services=file.services)
    keeper = files.find_keeper(file)
    if keeper is Keeper.LEFT_OUT:
        return replace(user, handling=Handling.LEFT_OUT)
    if keeper is Keeper.NOBODY:
        user = replace(user, handling=Handling.OPEN, lacks_new_root=True)
        if files.can_follow(file):
            return replace(user, note="lacks the new root", remedy=Remedy.FILES)
        return replace(user, note="lacks the new root, and the run cannot add it")
    if keeper is Keeper.ALREADY_DONE and rotation.retires and files.can_follow(file):
        return replace(user, handling=Handling.OPEN, note="would keep the old root", remedy=Remedy.FILES)
    notes = {Keeper.TRUST_ROLE: "trust store", Keeper.THIS_RUN: "updated", Keeper.ALREADY_DONE: "has the new root"}
    return replace(user, note=notes[keeper])


def _iter_services(files: CaFiles, host: Host) -> Iterator[User]:
    for service in host.found.services:
        # The decision about an open file must not bring up a further question.
        will_change = any(service.name in file.services for file in files.select(Keeper.NOBODY))
        is_own = service.is_ours or service.is_agent
        if is_own or not service.is_unit or not (will_change or files.list_changing(service)):
            continue
        user = User(Kind.SERVICE, host.name, service.name, Handling.OPEN, "cannot reload its CA files")
        if files.is_restarted(service):
            yield replace(user, handling=Handling.HANDLED, note="restarted")
        elif not service.can_reload:
            yield user if is_vault(service.name) else replace(user, remedy=Remedy.RESTART)


def _iter_certificates(family: Family, host: Host) -> Iterator[User]:
    for file in host.found.files:
        # With its key, an intermediate is a certificate of this host.
        owned = [pem for pem in file.certificates if not is_ca(pem) or (file.has_key and pem == file.certificates[0])]
        chains = ([pem, *file.certificates] for pem in owned if not is_root(pem))
        if any(family.needs_old_root(chain) and not is_expired(chain[0]) for chain in chains):
            yield _describe_renewed(Kind.CERTIFICATE, file.path, file.services, host)


def _iter_listeners(family: Family, host: Host) -> Iterator[User]:
    for listener in host.found.listeners:
        services = [listener.service] if listener.service else []
        if family.needs_old_root(listener.chain):
            yield _describe_renewed(Kind.LISTENER, str(listener.port), services, host)
        if listener.asks_clients:
            yield User(Kind.VERIFIER, host.name, str(listener.port), Handling.HANDLED, "tested", services=services)


def _describe_renewed(kind: Kind, subject: str, services: Sequence[str], host: Host) -> User:
    if host.settings.has_renewal:
        return User(kind, host.name, subject, Handling.HANDLED, "renewed", services=services)
    return User(kind, host.name, subject, Handling.OPEN, "the host has no renewal", Remedy.RENEWAL, services)


def _iter_signers(rotation: Rotation, cas: Sequence[Ca]) -> Iterator[User]:
    by_tasks = rotation.has_activate_tasks
    for ca in intermediates.list_old(rotation, cas):
        user = User(Kind.INTERMEDIATE, ISSUER, ca.label, Handling.HANDLED, "replaced, with a new key")
        if rotation.settings.replace_intermediates:
            yield user
        elif by_tasks:
            yield replace(user, note="your activation tasks")
        else:
            yield replace(user, handling=Handling.OPEN, note="would go on signing", remedy=Remedy.INTERMEDIATES)
    for root in (ca for ca in cas if ca.certificate in rotation.old_roots):
        for role in root.pinned_roles:
            user = User(Kind.ROLE, ROLE, f"{root.mount}/{role}", Handling.HANDLED, "your activation tasks")
            command = format_command("patch", f"{root.mount}/roles/{role}", fields={"issuer_ref": "default"})
            fix = Fix(f"Let the role {user.subject} follow the default issuer:", command)
            yield user if by_tasks else replace(user, handling=Handling.OPEN, note="names the old root", fix=fix)


def _iter_issued(issued: Issued) -> Iterator[User]:
    for name, expiry in issued.expiry_by_name.items():
        yield User(Kind.ISSUED, ISSUED, name, Handling.OPEN, f"no host has it; valid until {expiry:%Y-%m-%d}")


def list_retirement_blockers(rotation: Rotation, users: Sequence[User]) -> list[User]:
    """Return the users with a certificate that would become invalid.

    ca_rotation_leave_out does not count here: that a user has the new root does not mean that it can lose the old one.
    """
    holders = [user for user in users if user.kind in (Kind.CERTIFICATE, Kind.LISTENER, Kind.ISSUED)]
    blockers = [user for user in holders if not is_matched(user.place, user.subject, rotation.settings.retire_without)]
    return [replace(user, handling=Handling.OPEN, note="") for user in blockers]
