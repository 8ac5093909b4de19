# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write one object from a restored node back to the live cluster, and read it back.

A write that was interrupted can be repeated: an object that already equals the snapshot is left alone.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from typing import Any, NamedTuple, Optional

from ...base.errors import Code, SecretsError, VaultApiError
from ...base.untrusted import dump_exact_json
from ...report.model import Fix, OpenPoint
from ...vault_api.cli import format_command
from . import secrets_objects
from .secrets_compare import UNDELETE, Difference
from .secrets_objects import KV1, KV2, PLANNED, POLICY, SETTINGS, Cluster, Collection, State

RESTORED, UNCHANGED, FAILED = "restored", "already restored", "failed"
NOT_RESTORED = "not restored"
DEFAULT_MAX_VERSIONS = 10
_SETTINGS = ("max_versions", "cas_required", "delete_version_after", "custom_metadata", "metadata_cas_required")
CHANGED_MEANWHILE = "It has changed since the comparison, so it was not written. Run this again to compare it again."

KeepCopy = Callable[[str, Mapping[str, Any]], str]
"""Function that takes a path and its live content, stores them encrypted, and returns the name of the file."""


class Outcome(NamedTuple):
    """The result for one object.

    Attributes:
        todo: what the operator should still do.
        copy: the file with the replaced content.
        problem: why the write has failed.
        open_point: why the object, or what depends on it, may not work yet.
    """

    result: str
    version_after: Optional[int] = None
    todo: Fix = Fix()
    copy: str = ""
    problem: str = ""
    open_point: Optional[OpenPoint] = None


def write_back(snapshot: Cluster, live: Cluster, difference: Difference, keep_copy: KeepCopy) -> Outcome:
    """Restore a KV secret or a policy. Raises SecretsError and VaultError."""
    source, target = difference.source, difference.target
    if source is None or target is None:
        raise SecretsError("The comparison found no way to restore it.")
    name = difference.path[len(target.path) :]
    if difference.action == UNDELETE:
        return _undelete(live, target, name, difference)
    if difference.kind == KV2:
        value = _read_version(snapshot, source, name, difference.snapshot_version)
        settings = snapshot.read(source.get_api_path(name))
        if value is None or settings is None:
            raise SecretsError("The snapshot has no readable value for it.")
        return _write_version(live, target, name, difference, value, settings)
    data = snapshot.read(source.get_api_path(name))
    if data is None:
        raise SecretsError("The snapshot has no readable value for it.")
    wanted = secrets_objects.describe(difference.kind, data)
    body = dict(data if difference.kind == KV1 else wanted)
    has_versions = difference.kind == POLICY and "version" in data  # Only OpenBao has versions of policies.
    return replace_object(live, difference, wanted, body, keep_copy, has_versions=has_versions)


def _read_version(cluster: Cluster, collection: Collection, name: str, version: Optional[int]) -> Optional[Any]:
    return (cluster.read(f"{collection.path}data/{name}", f"?version={version}") or {}).get("data")


def _is_equal(one: object, other: object) -> bool:
    """Compare as JSON, because Python takes true for 1."""
    return dump_exact_json(one) == dump_exact_json(other)


def _undelete(live: Cluster, target: Collection, name: str, difference: Difference) -> Outcome:
    state, version = live.describe(target, name), difference.live_version
    if state and (state["version"], state["state"]) == (version, "live"):
        return Outcome(UNCHANGED, version)
    if secrets_objects.fingerprint(KV2, state) != difference.seen:
        raise SecretsError(CHANGED_MEANWHILE)
    live.write(f"{target.path}undelete/{name}", {"versions": [version]})
    metadata = live.read(target.get_api_path(name)) or {}
    if not secrets_objects.is_live((metadata.get("versions") or {}).get(str(version)) or {}):
        raise SecretsError(f"Vault accepted the request to undelete version {version}, but it is still deleted.")
    return Outcome(RESTORED, version)


def _write_version(
    live: Cluster, target: Collection, name: str, difference: Difference, value: Any, settings: Mapping[str, Any]
) -> Outcome:
    metadata = live.read(target.get_api_path(name))
    state = metadata and secrets_objects.describe(KV2, metadata)
    current = state["version"] if state else 0
    is_done = bool(state and state["state"] == "live" and _is_equal(_read_version(live, target, name, current), value))
    if not is_done:
        if secrets_objects.fingerprint(KV2, state) != difference.seen:
            raise SecretsError(CHANGED_MEANWHILE)
        if refusal := _check_history(live, target, difference.path, metadata or {}, current):
            return refusal
        try:
            response = live.write(f"{target.path}data/{name}", {"data": value, "options": {"cas": current}})
        except VaultApiError as error:
            if error.cause is Code.WRITE_CONFLICT:
                raise SecretsError(CHANGED_MEANWHILE) from error
            raise
        current = response.get("version")
        if not _is_equal(_read_version(live, target, name, current), value):
            raise SecretsError(f"Version {current} was written, but reading it back returns another value.")
    todo = Fix()
    if difference.live_version is None:
        wanted = {key: settings[key] for key in _SETTINGS if settings.get(key) not in (None, 0, "0s", {})}
        if any((metadata or {}).get(key) != setting for key, setting in wanted.items()):
            # Only OpenBao counts the versions of metadata, and a mount can demand that number.
            version = (live.read(target.get_api_path(name)) or {}).get("current_metadata_version")
            live.write(target.get_api_path(name), wanted if version is None else {**wanted, "metadata_cas": version})
        if current != difference.snapshot_version:
            todo = Fix(
                f"It was version {difference.snapshot_version}, and is now version {current}. Update pinned versions."
            )
    return Outcome(UNCHANGED if is_done else RESTORED, current, todo)


def _check_history(
    live: Cluster, target: Collection, path: str, metadata: Mapping[str, Any], current: int
) -> Optional[Outcome]:
    """Refuse a write that makes Vault remove a version that is not destroyed, because that cannot be undone."""
    if not current:
        return None
    mount = live.read(f"{target.path}config", schema={"max_versions": int}) or {}
    limit = max(metadata.get("max_versions") or 0, mount.get("max_versions") or 0) or DEFAULT_MAX_VERSIONS
    versions = metadata["versions"].items()
    if lost := [number for number, one in versions if int(number) <= current + 1 - limit and not one.get("destroyed")]:
        problem = f"A new version would remove version {', '.join(lost)}, because max_versions is {limit}."
        command = format_command(f"kv metadata put -max-versions={len(versions) + 1}", path)
        todo = Fix("Raise the limit, then run this again:", command)
        return Outcome(FAILED, todo=todo, problem=f"{problem} It was not written.")
    return None


def replace_object(
    live: Cluster,
    difference: Difference,
    wanted: State,
    body: Mapping[str, Any],
    keep_copy: KeepCopy,
    *,
    has_versions: bool = False,
    is_due: bool = False,
) -> Outcome:
    """Write an object that may have no check-and-set. The last read therefore comes right before the write.

    With `is_due`, the object differs in something that no read returns.
    """
    kind, path = difference.kind, difference.path
    before = live.read(path)
    state = None if before is None else secrets_objects.describe(kind, before)
    if state == wanted and not is_due:
        return Outcome(UNCHANGED)
    has_defaults = kind in SETTINGS and difference.target is not None and difference.target.uuid == PLANNED
    if secrets_objects.fingerprint(kind, state) != difference.seen and not has_defaults:
        raise SecretsError(CHANGED_MEANWHILE)
    request = dict(body)
    if has_versions:
        request["cas"] = before["version"] if before else -1
    is_described = kind not in (KV1, POLICY)
    if state is not None and is_described:
        request = add_resets(request, state, wanted)
    copy = "" if before is None or has_defaults else keep_copy(path, before)
    # Encrypting and storing the copy takes much longer than a request.
    if copy and secrets_objects.describe(kind, live.read(path) or {}) != state:
        raise SecretsError(CHANGED_MEANWHILE)
    if is_described:
        request = _write_without_refused(live, path, request)
    else:
        live.write(path, request)
    after = secrets_objects.describe(kind, live.read(path) or {})
    if is_described and after.keys() - wanted.keys():
        # The server has given a default to a field that was empty.
        live.write(path, add_resets(request, after, wanted))
        after = secrets_objects.describe(kind, live.read(path) or {})
    if after != wanted:
        fields = ", ".join(sorted(name for name in {*after, *wanted} if after.get(name) != wanted.get(name)))
        previous = f" The previous content is in {copy}." if copy else ""
        raise SecretsError(f"It was written, but reading it back shows a difference in {fields}.{previous}")
    return Outcome(RESTORED, copy=copy)


def _write_without_refused(live: Cluster, path: str, request: dict[str, Any]) -> dict[str, Any]:
    """Return the accepted request. A read can return an empty field that this kind of role must not be given."""
    try:
        live.write(path, request)
    except VaultApiError as error:
        named = set(re.findall(r"\w+", " ".join(error.errors)))
        rest = {name: value for name, value in request.items() if value or name not in named}
        if error.status != 400 or rest == request:
            raise
        return _write_without_refused(live, path, rest)
    return request


def add_resets(body: Mapping[str, Any], live: State, wanted: State) -> dict[str, Any]:
    """Return the body of an update, which keeps the parameters that it does not name."""
    request = {**{name: type(value)() for name, value in live.items() if name not in wanted}, **body}
    # This one can only be set when a role is created.
    request.pop("local_secret_ids", None)
    return request
