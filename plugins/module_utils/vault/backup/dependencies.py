# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read a cluster's dependencies for the manifest. They come from the API, because the snapshot stores them encrypted.

Source: Vault's API documentation. docs/reference/snapshot-manifest.md describes the fields.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from functools import cache
from typing import Any

from ...base.errors import VaultError
from ...base.times import parse_time
from ...base.untrusted import MAX_ITEMS, MAX_NUMBER, sanitize
from ...vault_api.mounts.audit import MARKER, read_options
from ...vault_api.survey import Survey
from ..snapshot.archive import SnapshotInfo
from ..snapshot.lease_tokens import LEASE_SAMPLE
from ..snapshot.manifest import DEPENDENCIES
from ..snapshot.passport import is_root_lease_path, secret_leases

_NEVER = MAX_NUMBER - 1
"""The latest time that a manifest can have."""
_MAX_SECTION_BYTES = 48 * 1024
"""Size limit for one section, which keeps the manifest below its maximum size."""


def read_dependencies(survey: Survey, info: SnapshotInfo, recovery_role: str | None = None) -> dict[str, Any]:
    """Return the fields of `manifest.DEPENDENCIES`. Errors are not raised, but recorded in ``unreadable``.

    Args:
        survey: access to the leader.
        info: the snapshot, which names its plugins, quotas and lease paths.
        recovery_role: path of the AppRole used to log in during a recovery, such as ``auth/approle/role/recovery``.
    """
    passport = info.passport
    lease_paths = list(filter(is_root_lease_path, secret_leases(passport)))
    readers: dict[str, Callable[[], object]] = {
        "audit_devices": lambda: [_describe_device(survey, *item) for item in survey.read("sys/audit").items()],
        "plugins": lambda: _read_plugins(survey) if passport["plugins"] else [],
        "mounts": survey.mounts,
        "quotas": lambda: [survey.read(f"sys/quotas/rate-limit/{name}") for name in passport["quotas"]],
        "recovery_login": lambda: read_login(survey, recovery_role) if recovery_role else {},
        "lease_expiry": lambda: {path: _read_expiry(survey, path) for path in lease_paths},
        "token_expiry": lambda: _read_token_expiry(survey, info, lease_paths),
    }
    sections: dict[str, Any] = {"unreadable": {}}
    for name, read in readers.items():
        try:
            section = sanitize(read(), DEPENDENCIES[name])
        # An unexpected response must not fail the backup.
        except (VaultError, LookupError, TypeError, AttributeError, ValueError) as error:
            sections["unreadable"][name] = str(error)
            continue
        too_large = len(json.dumps(section)) > _MAX_SECTION_BYTES
        if too_large or len(section) >= MAX_ITEMS:
            sections["unreadable"][name] = "There are too many entries to record all of them."
        sections[name] = None if too_large else section
    return dict(sanitize(sections, DEPENDENCIES))


def _describe_device(survey: Survey, path: str, device: Mapping[str, Any]) -> dict[str, Any]:
    options = read_options(device)
    # The policy of an older installation does not allow this request.
    with suppress(VaultError):
        options["marker_hash"] = survey.write(f"sys/audit-hash/{path.rstrip('/')}", input=MARKER).get("hash")
    return {**options, "path": path, "type": device["type"]}


def _read_plugins(survey: Survey) -> list[dict[str, Any]]:
    return [
        {**survey.read(f"sys/plugins/catalog/{plugin['type']}/{plugin['name']}", version=plugin["version"]), **plugin}
        for plugin in survey.read("sys/plugins/catalog")["detailed"]
        if not plugin["builtin"]
    ]


def _read_expiry(survey: Survey, path: str) -> list[int]:
    # Lease IDs are random, so the first ones are a random sample.
    leases = map(survey.lease, survey.lease_ids(path)[:LEASE_SAMPLE])
    return sorted(parse_time(lease["expire_time"]) for lease in leases if lease)


def _read_token_expiry(survey: Survey, info: SnapshotInfo, paths: Sequence[str]) -> dict[str, list[int]]:
    """Return for some leases of each path when their token or one of its ancestors expires."""

    @cache
    def read(lease_id: str) -> int:
        # A token that no longer exists has taken its leases with it, so a restore can do them no harm.
        return parse_time((survey.lease(lease_id) or {}).get("expire_time")) or _NEVER

    samples = {path: info.lease_tokens[path] for path in paths if path in info.lease_tokens}
    return {path: sorted(min(map(read, ids), default=_NEVER) for ids in leases) for path, leases in samples.items()}


def read_login(survey: Survey, role: str) -> dict[str, Any]:
    """Return the field ``recovery_login`` for the path of an AppRole. Raises VaultError."""
    secret_ids = [
        survey.write(f"{role}/secret-id-accessor/lookup", secret_id_accessor=accessor)
        for accessor in survey.keys(f"{role}/secret-id")
    ]
    expiry_times = [parse_time(secret_id["expiration_time"]) for secret_id in secret_ids]
    return {
        "role": role,
        "secret_ids": len(secret_ids),
        "newest_created": max((parse_time(secret_id["creation_time"]) for secret_id in secret_ids), default=0),
        "last_expiry": max(expiry_times, default=0) if all(expiry_times) else 0,
    }
