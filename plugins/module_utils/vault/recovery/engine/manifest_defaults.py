# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Take the canary and the mount of the login from the manifest, unless the operator has set them."""

from __future__ import annotations

import re
from dataclasses import replace

from ....vault_api.own_objects import AUTH_MOUNT, CANARY, KV_MOUNT
from ...snapshot.manifest import Manifest, known_dependencies
from .settings import Settings

_ROLE = re.compile(r"auth/(?P<mount>[\w.-]+(?:/[\w.-]+)*?)/role/[^/]+")


def apply(settings: Settings, manifest: Manifest) -> Settings:
    """Return the settings with the defaults that the manifest shows."""
    dependencies = known_dependencies(manifest)
    role = _ROLE.fullmatch(dependencies["recovery_login"]["role"])
    if role is None:
        return settings
    mounts = {mount["path"] for mount in dependencies["mounts"]}
    auth = settings.auth
    lacks_mount = bool(auth.get("role_id")) and not auth.get("mount_point")
    # An AppRole without a mount has always meant auth/approle.
    if lacks_mount and mounts and "auth/approle/" not in mounts:
        auth = {**auth, "mount_point": role["mount"]}
    is_protected = role["mount"] == AUTH_MOUNT and f"{KV_MOUNT}/" in mounts
    # Another login of the operator may lack the permission, and a namespace has no such canary.
    can_read_canary = not settings.namespace and (not settings.has_auth or auth.get("mount_point") == AUTH_MOUNT)
    default_canaries = [CANARY] if is_protected and can_read_canary else []
    return replace(settings, auth=auth, canaries=settings.canaries or default_canaries)
