# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Restore a setting or a role that a mount's description names, with the secrets that no read returns."""

from __future__ import annotations

import base64
import os
import re
import shlex
from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from ....base.errors import SecretsError
from ....report.model import Fix
from ..secrets_compare import SAME, Difference, compare_object
from ..secrets_objects import PKI_ROLE, SETTINGS, Cluster, Collection, State, describe
from ..secrets_write_back import KeepCopy, Outcome, replace_object
from . import entries
from .sides import OpenStorage

_TESTED_AUTH = ("approle", "cert", "jwt", "kubernetes", "ldap", "oidc", "token", "ns_token", "userpass")
_TESTED_ENGINES = ("database", "generic", "kv", "pki", "ssh", "totp", "transit")
_SECRET = re.compile(r"pass(word)?$|secret$|_jwt$|_key$|^key$|^token$|^credentials$")
_DETAILS = "connection_details"
_WRITTEN_AS = {"root_credentials_rotate_statements": "root_rotation_statements"}


class Content(NamedTuple):
    """An object's `state` after a successful write of `body`. The body may hold a secret."""

    state: State
    body: dict[str, Any]
    todo: Fix


def describe_effect(difference: Difference) -> str:
    """Return what a write may do that no copy can undo, or ""."""
    collection = difference.source
    if collection is None or not collection.directory:
        return ""
    if collection.type == "totp" and difference.seen != "absent":
        return "WRITING IT REPLACES THE LIVE KEY, which no read returns"
    if collection.type == "database" and collection.directory.startswith("static"):
        return "WRITING IT ROTATES THE PASSWORD in the database"
    if collection.type not in (_TESTED_AUTH if collection.is_auth else _TESTED_ENGINES):
        return f"{collection.type} is not tested, so WRITING IT MAY CHANGE AN OUTSIDE SYSTEM"
    return ""


def compare_role_id(
    snapshot: Cluster, live: Cluster, source: Collection, target: Collection, name: str
) -> Iterator[Difference]:
    """Yield a result if an AppRole has another role ID."""
    result = compare_object(snapshot, live, source, target, f"{name}/role-id")
    if result is None or result.status == SAME:
        return
    if result.action:
        result = result._replace(detail="has another role ID")
    yield result._replace(is_described=True)


def describe_lost_secret_ids(snapshot: Cluster, old_path: str, live: Cluster, live_path: str) -> str:
    """Return a sentence if an AppRole has none of its old secret IDs, or "". Raises VaultError."""
    old = snapshot.list_keys(f"{old_path}/secret-id")
    if not old or any(accessor in old for accessor in live.list_keys(f"{live_path}/secret-id")):
        return ""
    return (
        "None of its secret IDs in the snapshot is valid now, and they do not return. If a client still has one, issue "
        f"a new one at {live_path}/secret-id."
    )


def describe_uncompared(snapshot: Cluster, source: Collection, name: str) -> str:
    """Return what ``same`` leaves out for an object with a secret that no read returns, or "". Raises CustodesError."""
    data = snapshot.read(source.get_api_path(name)) or {}
    unread = snapshot.read_description(source).get_fields(source.directory) - data.keys()
    secrets = _list_secrets(unread, has_details=_DETAILS in data)
    if not secrets:
        return ""
    step = "change another field of this setting" if source.kind in SETTINGS else "delete the object"
    return (
        f"NOT COMPARED: {', '.join(secrets)}, because no read returns a secret. If one was overwritten, {step}, and "
        "run this again with a vault_secrets_snapshot from before that."
    )


def _list_secrets(unread: frozenset[str], *, has_details: bool) -> list[str]:
    return sorted({*filter(_SECRET.search, unread), *(["password"] if has_details else [])})


def restore(
    snapshot: Cluster, live: Cluster, source: Collection, name: str, difference: Difference, keep_copy: KeepCopy
) -> Outcome:
    """Restore one result of a comparison. Raises CustodesError."""
    content = read_content(snapshot, source, name, difference.path, is_new=difference.seen == "absent")
    return replace_object(live, difference, content.state, content.body, keep_copy)._replace(todo=content.todo)


def read_content(snapshot: Cluster, source: Collection, name: str, live_path: str, *, is_new: bool) -> Content:
    """Return an object of the snapshot. Raises CustodesError."""
    data = snapshot.read(source.get_api_path(name))
    if data is None:
        raise SecretsError("The snapshot has no readable value for it.")
    state = describe(source.kind, data)
    fields = snapshot.read_description(source).get_fields(source.directory)
    body = {_WRITTEN_AS.get(field, field): value for field, value in state.items() if field != _DETAILS}
    body.update(state.get(_DETAILS, {}))
    if source.kind == PKI_ROLE:
        # A missing list gets a default.
        body.update({field: [] for field, value in data.items() if value == []})
    if "verify_connection" in fields:
        body["verify_connection"] = False
    # An update of a role keeps its secrets, which may be newer.
    replaces_all_fields = is_new or source.kind in SETTINGS or source.type == "totp"
    if source.type == "approle" and name.endswith("/role-id"):
        command = f"vault write -f {shlex.quote(live_path.removesuffix('/role-id'))}/secret-id"
        return Content(state, body, Fix("If the role was created again, issue new secret IDs too:", command))
    if not replaces_all_fields:
        return Content(state, body, Fix())
    entry = entries.read_object(snapshot, source, name) if isinstance(snapshot, OpenStorage) else None
    quoted = shlex.quote(live_path)
    if source.type == "approle":
        body["role_id"] = (snapshot.read(f"{source.get_api_path(name)}/role-id") or {}).get("role_id")
        todo = Fix("It has its old role ID, but no secret ID. Issue new ones:", f"vault write -f {quoted}/secret-id")
    elif source.type == "userpass":
        todo = _add_password(body, entry or {}, fields, quoted)
    else:
        todo = _add_secrets(body, entry, fields - data.keys(), has_details=_DETAILS in data)
    return Content(state, body, todo)


def _add_password(body: dict[str, Any], entry: Mapping[str, Any], fields: frozenset[str], quoted: str) -> Fix:
    if entry.get("PasswordHash") and "password_hash" in fields:
        body["password_hash"] = base64.b64decode(entry["PasswordHash"]).decode()
        return Fix()
    # Vault creates no user without a password. This one is never stored or shown.
    body["password"] = base64.b64encode(os.urandom(33)).decode()
    return Fix("The user has a random password. Set a new one:", f"vault write {quoted}/password password=-")


def _add_secrets(
    body: dict[str, Any], entry: Mapping[str, Any] | None, unread: frozenset[str], *, has_details: bool
) -> Fix:
    if entry is None:
        secrets = _list_secrets(unread, has_details=has_details)
        advice = f"Its secrets return only with the key shares. If it had any of these, set them: {', '.join(secrets)}."
        return Fix(advice) if secrets else Fix()
    # A stored number can have another unit than the API. The skew of a TOTP key has none.
    stored = {field: entry[field] for field in unread if isinstance(entry.get(field), str) and entry[field]}
    if "skew" in unread and "skew" in entry:
        stored["skew"] = entry["skew"]
    details = entry.get(_DETAILS) or {}
    body.update({**stored, **details})
    if any(map(_SECRET.search, (*stored, *details))) and "key" not in stored:
        return Fix("It has the secrets of the snapshot. If one was rotated since then, set the current one.")
    return Fix()
