# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the PKI mounts of all namespaces, and name the permissions that read their issuers, roles and CRLs."""

from __future__ import annotations

import re
from dataclasses import dataclass, field

from ...base.errors import VaultApiError, VaultError
from ..survey import Survey

MAX_NAMESPACES = MAX_MOUNTS = 500
"""These limits keep the policy far below the size limit of a Raft entry."""


@dataclass
class PkiMounts:
    """The result of a search. Every path includes its namespace, and ends with a slash.

    Attributes:
        paths: the PKI mounts.
        namespaces: the child namespaces.
        errors: the reason why mounts may be missing, by namespace. The root namespace is "".
    """

    paths: list[str] = field(default_factory=list)
    namespaces: list[str] = field(default_factory=list)
    errors: dict[str, VaultError] = field(default_factory=dict)


def find_mounts(survey: Survey, *, has_namespaces: bool = True, start: str = "") -> PkiMounts:
    """Return the PKI mounts that the token sees in and below `start`. Errors are not raised, but recorded."""
    found, pending = PkiMounts(), [start]
    while pending:
        namespace = pending.pop(0)
        try:
            table = survey.read(f"{namespace}sys/mounts")
            paths = [namespace + path for path in sorted(table) if _is_pki(table[path])]
            _check_limit(len(found.paths) + len(paths), MAX_MOUNTS, "PKI mounts")
            found.paths += paths
            children = _list_children(survey, namespace) if has_namespaces else []
            _check_limit(len(found.namespaces) + len(children), MAX_NAMESPACES, "namespaces")
        except VaultError as error:
            found.errors[namespace] = error
        else:
            found.namespaces += children
            pending += children
    return found


def _is_pki(mount: object) -> bool:
    return isinstance(mount, dict) and mount.get("type") == "pki"


def _check_limit(count: int, limit: int, noun: str) -> None:
    if count > limit:
        raise VaultError(f"The cluster has more than {limit} {noun}, which is the limit of this check.")


def _list_children(survey: Survey, namespace: str) -> list[str]:
    try:
        return [namespace + name for name in sorted(survey.keys(f"{namespace}sys/namespaces"))]
    except VaultApiError as error:
        # Vault's community edition has no namespaces.
        if error.status == 404:
            return []
        raise


def list_permissions(mounts: PkiMounts) -> dict[str, str]:
    """Return the capability for each path. None of them reveals a key.

    The paths name each mount, because a wildcard would also match the secrets of KV version 1.
    """
    permissions = {}
    for namespace in filter(_is_literal, mounts.namespaces):
        permissions[f"{namespace}sys/mounts"] = "read"
        permissions[f"{namespace}sys/namespaces/"] = "list"
    for path in filter(_is_literal, mounts.paths):
        permissions[f"{path}roles/"] = "list"
        permissions[f"{path}certs/"] = "list"
        for readable in (f"{path}roles/+", f"{path}issuer/+", f"{path}config/crl", get_tune_path(mounts, path)):
            permissions[readable] = "read"
    return permissions


def get_tune_path(mounts: PkiMounts, path: str) -> str:
    """Return the path that has the effective TTLs of a mount. ``sys/mounts`` has 0 for the server's default."""
    namespace = max((name for name in mounts.namespaces if path.startswith(name)), key=len, default="")
    return f"{namespace}sys/mounts/{path.removeprefix(namespace)}tune"


def _is_literal(path: str) -> bool:
    """Return whether a policy can name this path. It cannot escape a wildcard or a template."""
    return path.isprintable() and not re.search(r"[*+{]", path)
