# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Manage audit devices. Source: Vault's API documentation for sys/audit."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Optional
from urllib.parse import urlsplit

from ...base.errors import VaultApiError, VaultConfigError
from ..client import VaultClient

SERVER_CONFIG = "sys/config/state/sanitized"
"""Path of a node's configuration, without secrets."""

CANARY = "custodes-canary"
"""Path segment that identifies the canary in the audit log."""
MARKER, MARKER_FIELD = "custodes-audit-marker", "audit_marker"
"""A known value, and the parameter in which the canary sends it. Its HMAC identifies the salt of an audit device."""


def file_device(client: VaultClient, path: str) -> Optional[str]:
    """Return the file that the audit device at this path writes to, or None if there is no such device.

    Raises:
        VaultConfigError: an audit device of another type uses the path.
        VaultError: the request failed, for example because the token has no permission.
    """
    response = client.request("GET", "sys/audit")
    device = (response.get("data") or response).get(f"{path.strip('/')}/")
    if not isinstance(device, dict):
        return None
    if device.get("type") != "file":
        raise VaultConfigError(
            f"The audit device {path} at {client.connection.url} has the type {device.get('type')}, not file. Nothing "
            "was changed. Choose another path for the file audit device."
        )
    return str((device.get("options") or {}).get("file_path"))


def list_audit_logs(client: VaultClient) -> list[str]:
    """Return the files of the audit devices. Raises VaultError."""
    devices = client.request("GET", "sys/audit").get("data") or {}
    paths = [str((device.get("options") or {}).get("file_path")) for device in devices.values()]
    return sorted(path for path in paths if path.startswith("/"))


def enable_file(client: VaultClient, path: str, file_path: str) -> None:
    """Enable a file audit device. Every node needs write access to the file. Raises VaultError."""
    body = {"type": "file", "options": {"file_path": file_path}}
    try:
        client.request("PUT", f"sys/audit/{path.strip('/')}", json=body)
    except VaultApiError as error:
        if "via API" not in str(error):
            raise
        raise VaultConfigError(
            f"Cannot enable the audit device: {error} Nothing was changed. OpenBao needs an audit stanza in the "
            "configuration of every node. The vault_server role writes it if vault_server_audit_file is set."
        ) from None


def read_declared_devices(client: VaultClient) -> Optional[list[str]]:
    """Return the headers of a node's audit stanzas, such as ``audit "file" "main"``. None if they cannot be read."""
    response = client.get_optional(SERVER_CONFIG)
    if response is None:
        return None
    try:
        devices = (response.get("data") or {}).get("audits") or []
        return sorted(f'audit "{device["type"]}" "{device["path"].strip("/")}"' for device in devices)
    except (AttributeError, LookupError, TypeError):
        return None


def read_options(device: Mapping[str, Any]) -> dict[str, Any]:
    """Return the options of an entry of sys/audit, with its target in ``file_path`` or ``address``."""
    options = dict(device.get("options") or {})
    if options.get("uri"):
        # The rest of an HTTP device's URI may contain a secret.
        uri = urlsplit(options["uri"])
        options["address"] = f"{uri.hostname}:{uri.port or (443 if uri.scheme == 'https' else 80)}"
    # `path` is the old name of the option file_path.
    return {"file_path": options.get("path"), **options}
