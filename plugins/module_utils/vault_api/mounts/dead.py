# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the mounts whose plugin does not run. They are still listed, and the server reports good health."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from ...base.errors import VaultApiError
from ..failures import NO_BACKEND
from ..products import OPENBAO, parse_version
from ..survey import Survey

Mount = Mapping[str, Any]
"""Has ``path``, which begins with ``auth/`` for an auth method, and ``type``."""

_CORE_TYPES = frozenset({"system", "cubbyhole", "identity", "token"})
_NOT_IN_OPENBAO = {
    (2, 0): {
        *(f"auth/{name}" for name in ("alicloud", "aws", "azure", "cf", "gcp", "github", "oci", "okta", "pcf")),
        *("ad", "agent_registry", "alicloud", "aws", "azure", "consul", "gcp", "gcpkms", "mongodbatlas", "nomad"),
        "terraform",
    },
    (2, 7): {"auth/kerberos", "auth/ldap", "auth/radius", "ldap", "openldap"},
}
"""Vault's built-in plugins, by the first version of OpenBao that lacks them. `make test-all` checks this table."""


def is_dead(survey: Survey, mount: Mount) -> bool:
    """Send a help request, which needs no permission and has no effect. Raises VaultError for any other problem."""
    # A server reports running_sha256 even for a missing plugin.
    try:
        if mount["type"].removeprefix("ns_") not in _CORE_TYPES:
            survey.read(mount["path"], help="1")
    except VaultApiError as error:
        if NO_BACKEND in str(error):
            return True
        if error.status >= 500:
            raise
    return False


def is_external(mount: Mount) -> bool:
    """Return whether the mount's plugin is a program of its own."""
    return bool(mount.get("running_sha256"))


def predict_dead(mounts: Iterable[Mount], product: str | None, version: str | None) -> list[Mount]:
    """Return the mounts whose built-in plugin this server lacks."""
    lacking = list_lacking(product, version)
    return [mount for mount in mounts if _get_plugin(mount) in lacking and not is_external(mount)]


def list_lacking(product: str | None, version: str | None) -> set[str]:
    """Return the built-in plugins of other servers that this one lacks."""
    tables = _NOT_IN_OPENBAO.items() if product == OPENBAO else ()
    return {name for since, names in tables if parse_version(version) >= since for name in names}


def _get_plugin(mount: Mount) -> str:
    return f"auth/{mount['type']}" if mount["path"].startswith("auth/") else str(mount["type"])


def format_mounts(mounts: Iterable[Mount]) -> str:
    """Return the mounts for a message."""
    return ", ".join(f"{mount['path']} ({mount['type']})" for mount in mounts)
