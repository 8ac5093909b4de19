# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The options of a restored node, which the modules and the agent share."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, fields
from pathlib import Path
from typing import Any

from ...base.durations import SECONDS
from ...base.errors import ConfigError
from ...base.hiding.redaction import PRIVATE
from ...base.hiding.secret_values import clean_secrets
from ...vault_api.seal import Seal, select_sdk_variables
from ..snapshot.passport import Passport
from .aws_profile import resolve_profile
from .network import Address, parse_address
from .workspace import get_default_directory

SEAL_TYPES = ("awskms", "azurekeyvault", "gcpckms", "static", "transit")

NODE_SPEC: dict[str, dict[str, Any]] = {
    "key_shares": {"type": "list", "elements": "str", "default": [], "no_log": True},
    "seal_options": {"type": "dict", "default": {}},
    "seal_credentials": {"type": "dict", "default": {}, **PRIVATE},
    "restored_role_id": {"type": "str"},
    "restored_secret_id": {"type": "str", "no_log": True},
    "restored_mount_point": {"type": "str", "default": "approle"},
    "allowed_hosts": {"type": "list", "elements": "str", "default": []},
    "read_only_paths": {"type": "list", "elements": "path", "default": []},
    "vault_binary": {"type": "str"},
    "extra_config": {"type": "str", "default": ""},
    "work_directory": {"type": "path"},
    "restore_timeout": {"type": SECONDS, "default": 600.0},
}
"""Documented in docs/reference/backup-rules.md."""


@dataclass(frozen=True)
class NodeOptions:
    """The options of NODE_SPEC. `restore_timeout` is the limit for each step in seconds.

    `environment` is that of the server whose seal the node uses, or None for the environment of this process.
    With `opens_storage`, a root token can read the node's decrypted storage.
    `audit_config` has that server's audit stanzas, without which OpenBao removes the devices from an escrow snapshot.
    `server_mark` identifies that server's program and seal.
    `method` is ``write`` or ``api``, as in a recovery. With ``auto``, the node tries both in this order.
    """

    key_shares: Sequence[str] = field(default=(), repr=False)
    seal_options: Mapping[str, Any] = field(default_factory=dict, repr=False)
    seal_credentials: Mapping[str, Any] = field(default_factory=dict, repr=False)
    restored_role_id: str = ""
    restored_secret_id: str = field(default="", repr=False)
    restored_mount_point: str = "approle"
    allowed_hosts: Sequence[str] = ()
    read_only_paths: Sequence[str] = ()
    vault_binary: str = ""
    extra_config: str = field(default="", repr=False)
    work_directory: str = ""
    restore_timeout: float = 600.0
    namespace: str = ""
    opens_storage: bool = False
    audit_config: str = ""
    server_mark: str = ""
    method: str = "auto"
    environment: Mapping[str, str] | None = field(default=None, repr=False)

    @classmethod
    def from_options(cls, options: Mapping[str, Any]) -> NodeOptions:
        """Take the known options that are set. Raises ConfigError."""
        options = clean_secrets(options)
        result = cls(**{one.name: options[one.name] for one in fields(cls) if options.get(one.name)})
        if invalid := [text for text in result.allowed_hosts if not parse_address(str(text))]:
            raise ConfigError(f"{invalid[0]!r:.100} in allowed_hosts is not NAME:PORT or IPV4:PORT. Fix that entry.")
        if not (result.restored_role_id or result.key_shares):
            raise ConfigError(
                "Cannot log in to the restored node: neither restored_role_id nor key_shares is set. Nothing was "
                "started. Set an AppRole that the snapshot contains, or the unseal or recovery key shares."
            )
        return result

    @property
    def directory(self) -> Path:
        """The work directory."""
        return Path(self.work_directory) if self.work_directory else get_default_directory()

    def get_seal(self, passport: Passport, environ: Mapping[str, str]) -> Seal:
        """Return the seal of a node for the snapshot with this passport. Raises NodeStartError."""
        stanza = {**self.seal_options, **clean_secrets(self.seal_credentials)}
        environment = self.environment
        if environment is None:
            proxies = {name: value for name, value in environ.items() if name.lower() in ("https_proxy", "no_proxy")}
            environment = {**select_sdk_variables(resolve_profile(passport["seal_type"], stanza, environ)), **proxies}
        return Seal.resolve(passport["seal_type"], stanza, environment, passport["key_id"])

    def list_allowed(self, seal: Seal) -> set[Address]:
        """Return the addresses that the node may reach: `allowed_hosts`, and the services of its seal."""
        return set(filter(None, map(parse_address, (*self.allowed_hosts, *seal.list_hosts()))))
