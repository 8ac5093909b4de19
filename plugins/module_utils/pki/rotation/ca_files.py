# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide what a file with CAs or CRLs of the old root needs, who changes it, and which services must reload it."""

from __future__ import annotations

import os
import re
from dataclasses import asdict, replace
from enum import Enum, auto
from typing import Any

from ..users.follow import Edit
from ..users.found import File, Service
from .family import Family, is_ca, is_crl_of, is_root, list_shown
from .state import Host, Rotation, is_matched

_OF_THE_TRUST_ROLE = ("/etc/ssl/custodes/", "/custodes.crt")
"""The start of the path of a service's bundle, and the end of that of a registry's bundle."""


class Keeper(Enum):
    """The part that gives a file the new root."""

    LEFT_OUT = auto()
    TRUST_ROLE = auto()
    THIS_RUN = auto()
    ALREADY_DONE = auto()
    NOBODY = auto()


class CaFiles:
    """The files of a host that trust the old root or list its revocations."""

    def __init__(self, rotation: Rotation, host: Host) -> None:
        self._rotation, self._host = rotation, host
        self.family = Family(rotation, list_shown(host.found))
        self.files = [file for file in host.found.files if self.list_old(file) and not self.is_identity(file)]

    def list_old(self, file: File) -> list[str]:
        """Return the CAs and the CRLs of the old root in a file."""
        return [*self._list_old_cas(file), *filter(self.family.is_old_crl, file.crls)]

    def find_keeper(self, file: File) -> Keeper:
        """Return who changes a file."""
        settings = self._host.settings
        if self._is_listed(file, [*self._rotation.settings.leave_out, *settings.leave_out]):
            return Keeper.LEFT_OUT
        if self._is_of_trust_role(file):
            return Keeper.TRUST_ROLE
        if (file.is_ours or file.is_hashed_copy or self.is_selected(file)) and self.can_follow(file):
            return Keeper.THIS_RUN
        return Keeper.ALREADY_DONE if self._is_ready(file) else Keeper.NOBODY

    def select(self, *keepers: Keeper) -> list[File]:
        """Return the files of these keepers."""
        return [file for file in self.files if self.find_keeper(file) in keepers]

    def is_selected(self, file: File) -> bool:
        """Return whether ca_rotation_files names a file."""
        return self._is_listed(file, [*self._rotation.settings.files, *self._host.settings.files])

    def can_follow(self, file: File) -> bool:
        """Return whether the run can give a file what it lacks."""
        if not file.is_appendable or file.is_system:
            return False
        # Only Vault gives the run new CRLs and intermediates.
        has_old_root = not self.family.old_roots.isdisjoint(file.certificates)
        is_root_enough = has_old_root and not any(map(self.family.is_old_crl, file.crls))
        return is_root_enough or self._rotation.settings.is_vault

    def list_lacking(self) -> list[File]:
        """Return the files of this run for which it knows no successor of their intermediate."""
        followed = self.select(Keeper.THIS_RUN)
        return [file for file in followed if self._list_old_cas(file) and not self._list_new_cas(file)]

    def build_request(self, *, removes_old: bool) -> dict[str, Any]:
        """Return the fields of `follow.Changes`."""
        edits, directories = [], []
        for file in self.select(Keeper.THIS_RUN):
            edit = self.build_edit(file, removes_old=removes_old)
            if file.is_hashed_copy:
                directories.append(replace(edit, path=os.path.dirname(file.path)))
                continue
            edits.append(edit)
            # A later rehash would skip the file with several entries, so each of them needs a copy.
            entries = [pem for pem in (*file.certificates, *file.crls, *edit.present) if pem not in edit.absent]
            directories += [replace(edit, path=path, present=entries) for path in file.hashed_in]
        services = [service for service in self._host.found.services if service.is_unit]
        files_by_unit = {}
        for service in services:
            paths = self.list_changing(service)
            if paths and (service.can_reload or self.is_restarted(service)):
                files_by_unit[service.name] = paths
        restarted = [service.name for service in services if self.is_restarted(service)]
        changes = {"edits": list(map(asdict, edits)), "directories": list(map(asdict, directories))}
        return {**changes, "files_by_unit": files_by_unit, "restarted": restarted}

    def list_changing(self, service: Service) -> list[str]:
        """Return the files that a service must read again."""
        return [file.path for file in self.files if self._needs_reload(file, service)]

    def is_restarted(self, service: Service) -> bool:
        """Return whether the run may restart a service, which can drop connections or seal a Vault."""
        patterns = [*self._rotation.settings.restart, *self._host.settings.restart]
        names = (service.name, service.name.removesuffix(".service"))
        return service.is_ours or any(is_matched(self._host.name, name, patterns) for name in names)

    def build_edit(self, file: File, *, removes_old: bool) -> Edit:
        """Return the change to a file. Until the retirement, it also gets back the CAs that a renewal has dropped."""
        new = [*self._list_new_cas(file), *self._list_new_crls(file)]
        if removes_old:
            return Edit(file.path, new, self.list_old(file))
        return Edit(file.path, list(dict.fromkeys([*file.certificates, *new])))

    def _needs_reload(self, file: File, service: Service) -> bool:
        unit = service.name
        if self.is_restarted(service):
            # A service uses the system's roots without naming them.
            return file.is_system or unit in file.services
        # The trust role restarts a service that has a bundle of its own.
        if unit not in file.services or service.is_agent or file.path == f"{_OF_THE_TRUST_ROLE[0]}{unit}.pem":
            return False
        keeper = self.find_keeper(file)
        if keeper is not Keeper.TRUST_ROLE:
            return keeper is Keeper.THIS_RUN
        is_left_to_role = bool({unit, unit.removesuffix(".service")} & set(self._host.settings.reload_services))
        return self.is_selected(file) or not is_left_to_role

    def _is_listed(self, file: File, patterns: list[str]) -> bool:
        links = [link for link, target in self._host.found.real_paths.items() if target == file.path]
        return any(is_matched(self._host.name, path, patterns) for path in (file.path, *links))

    def _is_of_trust_role(self, file: File) -> bool:
        settings, real_paths = self._host.settings, self._host.found.real_paths
        if file.is_system:
            return settings.manages_system
        start, end = _OF_THE_TRUST_ROLE
        is_listed = file.path in map(real_paths.get, settings.managed_paths)
        return is_listed or file.path.startswith(start) or file.path.endswith(end)

    def is_identity(self, file: File) -> bool:
        """Return whether a file has a key or a certificate of its owner, so that a renewal replaces it."""
        if file.is_encoded:
            return False  # Its CAs verify a server, whoever has issued its own certificate.
        leaves = (pem for pem in file.certificates if not is_ca(pem) and not is_root(pem))
        return file.has_key or any(self.family.is_old(pem) or self.family.is_new(pem) for pem in leaves)

    def _list_old_cas(self, file: File) -> list[str]:
        return [pem for pem in file.certificates if pem in self.family.old_cas]

    def _list_new_cas(self, file: File) -> list[str]:
        """A file with only an intermediate does not get the root, which would let it trust more than before."""
        successors = {**self._rotation.successors, **dict.fromkeys(self.family.old_roots, self.family.new_root)}
        wanted = [successors.get(pem, "") for pem in self._list_old_cas(file)]
        existing = [pem for pem in file.certificates if pem in self.family.new_cas]
        return list(filter(None, dict.fromkeys([*existing, *wanted])))

    def _list_uncovered(self, file: File) -> list[str]:
        """A server with a CRL file rejects every client of a CA whose CRL is not in it."""
        if not any(map(self.family.is_old_crl, file.crls)):
            return []
        cas = self._rotation.crls or [self.family.new_root]
        return [ca for ca in cas if not any(is_crl_of(crl, ca) for crl in file.crls)]

    def _list_new_crls(self, file: File) -> list[str]:
        return list(filter(None, map(self._rotation.crls.get, self._list_uncovered(file))))

    def _is_ready(self, file: File) -> bool:
        if file.hashed_in:
            file = self._merge_neighbors(file)
        if not self.family.old_roots.isdisjoint(file.certificates):
            has_cas = self.family.new_root in file.certificates
        else:
            has_cas = not self._list_old_cas(file) or not self.family.new_cas.isdisjoint(file.certificates)
        return has_cas and not self._list_uncovered(file)

    def _merge_neighbors(self, file: File) -> File:
        """Return a file with the entries that have a hash link in the same directories. A link is for the first one."""
        neighbors = [one for one in self._host.found.files if set(file.hashed_in) <= set(one.hashed_in)]
        certificates = [pem for one in neighbors for pem in one.certificates[:1]] if file.certificates else []
        crls = [pem for one in neighbors for pem in one.crls[:1]] if file.crls else []
        return File(file.path, [*self._list_old_cas(file), *certificates], crls)


def name_old_root(rotation: Rotation, host: Host) -> str:
    """Return the name of the old root for a host's trust role, which can only remove a root under its own name."""
    root = rotation.old_roots[0]
    if root in host.settings.root_names:
        return host.settings.root_names[root]
    names = [os.path.basename(file.path) for file in list_anchors(rotation, host) if file.certificates == [root]]
    is_adoptable = len(names) == 1 and re.fullmatch(r"(?a)[^\W_][\w.-]{0,99}\.crt", names[0])
    return names[0].removesuffix(".crt") if is_adoptable else rotation.old_name


def list_anchors(rotation: Rotation, host: Host) -> list[File]:
    """Return the files from which the system trust store of a host takes the old root."""
    sources = (f"{host.found.anchors}/", "/usr/share/ca-certificates/")
    files = [file for file in host.found.files if file.is_system and file.path.startswith(sources)]
    return [file for file in files if set(rotation.old_roots).intersection(file.certificates)]
