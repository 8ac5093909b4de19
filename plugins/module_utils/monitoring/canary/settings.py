# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Configuration of the canary, validated before the first request."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, fields, replace
from typing import Any, Optional
from urllib.parse import urlsplit

from ...base.errors import ConfigError
from ...notify import heartbeat
from ...vault.lost_window.sources import Source, build_sources
from ...vault_api.connection import Connection
from ...vault_api.login import auth
from ...vault_api.mounts.audit import CANARY

LATE_RESPONSE_SECONDS = 20.0
"""Read timeout. It is longer than a step, so that the canary can still revoke a lease that arrives late."""

_PATH = re.compile(r"\w[\w.-]*(/\w[\w.-]*)+", re.ASCII)


@dataclass(frozen=True)
class Settings:
    """Configuration of a run. An empty path disables its step.

    Attributes:
        vault: connection and login options, with the same names as in the modules.
        name: name of the Vault cluster, for the label ``vault``.
        read_path, write_path: KV secrets, as for ``vault kv get``.
        certificate_path: ``MOUNT/issue/ROLE`` of a PKI secrets engine.
        credential_path: path that returns a dynamic credential, as for ``vault read``.
        audit_backends: the log backends that must receive the audit log.
    """

    connection: Connection
    vault: Mapping[str, Any] = field(repr=False)
    heartbeat: Optional[Mapping[str, Any]] = field(repr=False)
    name: str
    state_directory: str
    metrics_file: str
    read_path: str
    write_path: str
    certificate_path: str
    common_name: str
    credential_path: str
    audit_backends: Sequence[Source] = ()

    @classmethod
    def from_config(cls, config: Mapping[str, Any]) -> Settings:
        """Validate a configuration. Raises ConfigError, LogsError or VaultConfigError."""
        known = [option.name for option in fields(cls) if option.name != "connection"]
        if unknown := sorted(set(config) - set(known)):
            raise ConfigError(f"Unknown configuration option '{unknown[0]}'. Valid options: {', '.join(known)}.")
        texts = {name: config.get(name) or "" for name in known if name not in ("vault", "heartbeat", "audit_backends")}
        _check_texts(texts)
        heartbeat.validate(config.get("heartbeat"))
        vault = config.get("vault")
        if not isinstance(vault, Mapping) or vault.get("auth_method") not in ("token", *auth.METHODS):
            raise ConfigError(
                f"Configuration option 'vault' needs url and auth_method: token, {', '.join(auth.METHODS)}."
            )
        auth.validate(vault, {})
        # The canary retries by itself. The client would repeat a GET that has already created a lease.
        connection = replace(Connection.from_options(vault), retries=0, timeout=LATE_RESPONSE_SECONDS)
        texts["name"] = texts["name"] or urlsplit(connection.url).netloc
        backends = _read_audit_backends(config.get("audit_backends") or [])
        return cls(connection, vault, config.get("heartbeat"), **texts, audit_backends=backends)


def _read_audit_backends(items: Any) -> list[Source]:
    if isinstance(items, list) and all(isinstance(item, Mapping) for item in items):
        backends = build_sources(items)
        if not any(backend.is_file for backend in backends):
            return backends
    raise ConfigError("Configuration option 'audit_backends' must be a list of backends, without files.")


def _check_texts(texts: Mapping[str, Any]) -> None:
    for name, value in texts.items():
        if not isinstance(value, str):
            raise ConfigError(f"Configuration option '{name}' must be a string.")
        if not value and name in ("state_directory", "read_path"):
            raise ConfigError(f"The configuration needs the option '{name}'.")
        if value and name.endswith("_path") and not _PATH.fullmatch(value):
            raise ConfigError(f"Configuration option '{name}' is not a valid Vault path. Use the form MOUNT/NAME.")
        if value and name in ("read_path", "write_path") and CANARY not in value.split("/"):
            raise ConfigError(
                f"Configuration option '{name}' is {value}, but one segment of the path must be '{CANARY}'. That "
                "segment identifies the canary in the audit log, and keeps it away from other secrets."
            )
    if texts["certificate_path"] and not (
        re.fullmatch(r".+/issue/[^/]+", texts["certificate_path"]) and texts["common_name"]
    ):
        raise ConfigError("Configuration option 'certificate_path' must be MOUNT/issue/ROLE, and needs common_name.")
