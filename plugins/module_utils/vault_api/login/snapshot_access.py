# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Grant a snapshot agent its access: the policy, the AppRole, and a secret ID for its host."""

from __future__ import annotations

import time
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import NamedTuple

from ...base.errors import VaultPermissionError
from ...base.times import format_time, parse_time
from ..client import VaultClient
from . import approle


@dataclass(frozen=True)
class Access:
    """The objects that an agent needs. Without a `role`, that is only the policy.

    For `holder` and `is_on_node`, see `approle.new_secret_id`. A secret ID from before `not_before` is replaced.
    """

    policy: str
    recovery_role: str | None
    role: str | None
    approle_mount: str
    bound_cidrs: Sequence[str]
    secret_id_cidrs: Sequence[str]
    secret_id_ttl: int
    new_secret_id: bool
    current_secret_id: str | None = field(repr=False)
    holder: str = ""
    is_on_node: bool = False
    not_before: int = 0


class Grant(NamedTuple):
    """The result of `grant`. `secret_id` is set only if it is new."""

    changed: bool
    role_id: str | None = None
    secret_id: str | None = None
    secret_id_expires_at: str | None = None


def grant(client: VaultClient, access: Access, *, write: bool) -> Grant:
    """Bring the objects to their desired state. Raises VaultError."""
    role, mount, ttl = access.role, access.approle_mount, access.secret_id_ttl
    desired_role = approle.snapshot_role(access.policy, access.bound_cidrs, ttl)
    networks = [approle.parse_network(text, "secret_id_cidrs") for text in access.secret_id_cidrs]
    if role:
        approle.check_secret_id_ttl(client, mount, ttl)
    policy = approle.plan_snapshot_policy(client, access.recovery_role)
    changed = approle.set_policy(client, access.policy, policy, write)
    if not role:
        return Grant(changed)
    changed |= approle.enable(client, mount, write)
    changed |= approle.set_role(client, mount, role, desired_role, write)
    role_id, current = approle.role_id(client, mount, role), access.current_secret_id
    metadata = approle.look_up_secret_id(client, mount, role, current) if role_id and current else None
    changed |= approle.destroy_replaced(client, mount, role, metadata or {}, write)
    is_outdated = parse_time((metadata or {}).get("creation_time")) < access.not_before
    creates = access.new_secret_id and (is_outdated or approle.needs_replacement(metadata, ttl, time.time(), networks))
    secret_id = None
    if creates and write:
        secret_id = approle.new_secret_id(
            client, mount, role, networks, metadata, access.holder, is_on_node=access.is_on_node
        )
        metadata = approle.look_up_secret_id(client, mount, role, secret_id) if ttl else None
    expiry = parse_time((metadata or {}).get("expiration_time"))
    return Grant(changed or creates, role_id, secret_id, format_time(expiry) if expiry else None)


def retire_others(client: VaultClient, access: Access, secret_id: str) -> None:
    """Destroy the earlier secret IDs of a host that now has this one. Raises VaultError."""
    mount, role = access.approle_mount, str(access.role)
    metadata = approle.look_up_secret_id(client, mount, role, secret_id) or {}
    approle.destroy_replaced(client, mount, role, metadata, True)
    # The smallest policy for an administrator cannot list secret IDs.
    with suppress(VaultPermissionError):
        approle.destroy_abandoned(client, mount, role, metadata)
