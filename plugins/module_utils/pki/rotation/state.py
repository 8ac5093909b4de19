# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The values that the steps of a rotation pass on. They have no secret, and a registered variable carries them."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import asdict, dataclass, field
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Any

from ..endpoints import Endpoint
from ..users.found import Found
from .settings import HostSettings, Settings

CONTROLLER, ISSUER, ROLE, ISSUED, LOGIN, UNREAD = "controller", "issuer", "role", "certificate", "login", "unread"
"""The places in the list of users that are not hosts."""


@dataclass
class Rotation:
    """A rotation or a recovery. Certificates and CRLs are in PEM, as `found.to_pem` writes it.

    Attributes:
        old_roots: one root. A recovery may know none until it has searched the hosts.
        new_root: empty until it exists.
        cas: the intermediates that Vault or a host has shown.
        successors: the new intermediate that takes the place of an old one.
        crls: the CRL of each new CA in Vault, or "" if no file needs it.
        accepted: the entries of ``settings.leave_out`` that come from an accepted risk.
        is_old_lost: whether the run retires a root that a rebuilt Vault does not have.
        is_retiring: whether the retirement is confirmed, and no server still needs the old root.
        has_old_endpoints: whether a listed endpoint did not verify with the new root.
    """

    is_recovery: bool
    settings: Settings
    hosts: list[str]
    old_name: str = ""
    old_roots: list[str] = field(default_factory=list)
    new_root: str = ""
    cas: list[str] = field(default_factory=list)
    successors: dict[str, str] = field(default_factory=dict)
    crls: dict[str, str] = field(default_factory=dict)
    accepted: list[str] = field(default_factory=list)
    is_old_retired: bool = False
    is_old_lost: bool = False
    is_retiring: bool = False
    has_old_endpoints: bool = False

    @property
    def has_activate_tasks(self) -> bool:
        """Whether the operator's tasks run. After the loss of a CA, they might re-sign a stolen key."""
        return bool(self.settings.activate_tasks) and not (self.is_recovery or self.is_old_lost)

    @property
    def changes_issuers(self) -> bool:
        """Whether the activation changes intermediates or roles."""
        return self.has_activate_tasks or self.settings.replace_intermediates

    @property
    def retires(self) -> bool:
        """Whether the run ends with the retirement of the old root."""
        return bool(self.settings.retire) and not self.is_recovery

    @property
    def endpoints(self) -> list[Endpoint]:
        """The listed endpoints."""
        return [Endpoint(**entry) for entry in self.settings.endpoints]

    def locate(self, name: str) -> Path:
        """Return a file in the directory of the rotation."""
        return Path(self.settings.directory, name)

    def to_dict(self) -> dict[str, Any]:
        """Return the values for a task's result."""
        return asdict(self)

    @classmethod
    def from_dict(cls, values: Mapping[str, Any]) -> Rotation:
        """Return the rotation of `to_dict`."""
        return cls(**{**values, "settings": Settings(**values["settings"])})


@dataclass
class Host:
    """A host of the inventory, or the controller, with the result of its search."""

    name: str
    settings: HostSettings
    found: Found

    @property
    def bundle(self) -> str:
        """The file with all roots that the host trusts."""
        return self.found.real_paths.get(self.settings.bundle) or self.found.system_bundle


def is_matched(place: str, subject: str, patterns: Iterable[str]) -> bool:
    """Return whether a pattern of a setting selects a user. A pattern without a place selects it everywhere."""
    return any(fnmatchcase(f"{place}:{subject}", pattern) or fnmatchcase(subject, pattern) for pattern in patterns)


def select_port_patterns(host: str, patterns: Iterable[str]) -> list[str]:
    """Return the part of each pattern that a port of this host would have to match."""
    parts = (pattern.rpartition(":") for pattern in patterns)
    return [subject for place, _colon, subject in parts if fnmatchcase(host, place or "*")]
