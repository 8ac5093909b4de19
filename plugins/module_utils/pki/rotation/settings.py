# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The settings of a rotation. The argument specs of the roles ca_rotation and trust_store describe them."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any

from ...base.durations import WHOLE_SECONDS
from ...settings import declaration
from ...settings.declaration import declare
from ...settings.parsers import to_dicts, to_list, to_strict_bool, to_text

TRUST_ROLE = "custodes.security_dr.trust_store"
_DIRECTORIES = [
    *("/etc", "/usr/local/etc", "/usr/local/bin", "/usr/local/sbin", "/usr/local/share/ca-certificates"),
    *("/usr/share/ca-certificates", "/var/spool/cron", "/opt", "/srv"),
]


def _to_names(value: object) -> list[str]:
    """An empty item is almost always an empty variable, whose file or service the rotation would miss."""
    if isinstance(value, list) and not all(to_text(item).strip() for item in value):
        raise ValueError("it has an empty item")
    return to_list(value)


@dataclass(frozen=True)
class Settings(declaration.Settings):
    """The variables of the controller that the steps pass on. Paths are absolute, and `wait` is in seconds."""

    PREFIX = "ca_rotation_"

    provider: str = declare("vault_pki", to_text)
    mount: str = declare("pki", to_text, may_be_empty=True)
    old: str = declare("", to_text)
    new: str = declare("", to_text)
    common_name: str = declare("", to_text)
    ttl: str = declare("87600h", to_text, may_be_empty=True)
    key_type: str = declare("rsa", to_text)
    old_file: str = declare("", to_text)
    new_file: str = declare("", to_text)
    endpoints: list[dict[str, Any]] = declare([], to_dicts)
    wait: int = declare(60, WHOLE_SECONDS)
    probes: list[dict[str, Any]] = declare([], to_dicts)
    activate_tasks: str = declare("", to_text)
    replace_intermediates: bool = declare(False, to_strict_bool)
    files: list[str] = declare([], _to_names)
    restart: list[str] = declare([], _to_names)
    leave_out: list[str] = declare([], _to_names)
    retire: str = declare("", to_text)
    retire_without: list[str] = declare([], _to_names)
    directory: str = declare("", to_text)

    @property
    def is_vault(self) -> bool:
        """Whether Vault is the CA."""
        return self.provider == "vault_pki"


@dataclass(frozen=True)
class PreflightSettings(declaration.Settings):
    """The variables of the controller that only the first step reads. It checks those that later tasks need."""

    PREFIX = "ca_rotation_"

    hosts: str = declare("all", to_text, may_be_empty=True)
    reload_pods_tasks: str = declare("", to_text)
    configmap_delay: int = declare(120, WHOLE_SECONDS)


@dataclass(frozen=True)
class HostSettings(declaration.Settings):
    """The variables of a host.

    Attributes:
        has_renewal: whether it has reissue tasks or services.
        has_own_role: whether the operator's role changes its trust store.
        managed_paths: the files that its trust role writes.
        root_names: the name of each root in trust_store_roots.
        sources: files on the controller from which a role copies CAs to it.
    """

    PREFIX = "ca_rotation_"

    trust_role: str = declare(TRUST_ROLE, to_text, may_be_empty=True)
    bundle: str = declare("", to_text)
    reissue_tasks: str = declare("", to_text)
    reissue_services: list[str] = declare([], _to_names)
    directories: list[str] = declare(_DIRECTORIES, _to_names, may_be_empty=True)
    files: list[str] = declare([], _to_names)
    restart: list[str] = declare([], _to_names)
    leave_out: list[str] = declare([], _to_names)
    reload_services: list[str] = declare([], to_list, variable="trust_store_reload_services")
    has_renewal: bool = False
    has_own_role: bool = False
    manages_system: bool = False
    managed_paths: list[str] = field(default_factory=list)
    root_names: dict[str, str] = field(default_factory=dict)
    sources: list[str] = field(default_factory=list)
