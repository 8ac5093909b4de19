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

from ...base.errors import SecretsError, VaultApiError
from ...report.model import Fix, OpenPoint
from . import secrets_objects
from .secrets_compare import Difference
from .secrets_objects import KV1, PLANNED, POLICY, SETTINGS, Cluster, State

RESTORED, UNCHANGED, FAILED = "restored", "already restored", "failed"
NOT_RESTORED = "not restored"
CHANGED_MEANWHILE = "It has changed since the comparison, so it was not written. Run this again to compare it again."

KeepCopy = Callable[[str, Mapping[str, Any]], str]
"""Function that takes a path and its live content, stores them encrypted, and returns the name of the file.

That takes much longer than a request, so a caller reads the object again before it writes.
"""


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
    """Restore a policy, or a secret of KV version 1. Raises SecretsError and VaultError."""
    source, target = difference.source, difference.target
    if source is None or target is None:
        raise SecretsError("The comparison found no way to restore it.")
    name = difference.path[len(target.path) :]
    data = snapshot.read(source.get_api_path(name))
    if data is None:
        raise SecretsError("The snapshot has no readable value for it.")
    wanted = secrets_objects.describe(difference.kind, data)
    body = dict(data if difference.kind == KV1 else wanted)
    has_versions = difference.kind == POLICY and "version" in data  # Only OpenBao has versions of policies.
    return replace_object(live, difference, wanted, body, keep_copy, has_versions=has_versions)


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
