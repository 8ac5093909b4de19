# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reduce an audit entry to an event. The fields of `Event` are the allow-list: nothing else leaves the entry."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from itertools import islice
from typing import Any, NamedTuple, Optional

from ...vault_api.mounts.audit import CANARY
from . import kinds
from .cluster import RestoredCluster
from .entries import HMAC, Entry, clean_text, digest, get_digest, get_object, get_text

BY_VALUE, ORPHANING, RENAMED, BY_NAME, LIKE_CANARY = "by value", "orphaning", "renamed", "by name", "like canary"
"""Values of `Event.mode`."""

_MAY_CHANGE = re.compile(r"creds/|snapshot$|callback$")
_MAX_FIELDS, _MAX_ITEMS = 100, 1000


class Event(NamedTuple):
    """A request that changes the cluster, or its response.

    Attributes:
        no_change: the request has failed, or had no lasting effect.
        namespace: the path of the namespace, with a final slash. Empty for the root namespace.
        mount, path: the path of the mount including the namespace, and the path below the mount.
        actor, entity, role, address: the client's display name, entity ID, role or user name, and IP address.
        subject: the digest of the accessor, serial number or entity that the request concerns, or a lease ID.
        mode: BY_VALUE if the subject is the digest of a token or a secret ID instead of its accessor.
            BY_NAME if it is the digest of an existing entity's name, which the client can spell in any case.
            LIKE_CANARY if a write has the path and the fields of the canary's. The subject is then the client's token.
        version: the version of a KV secret or a transit key, or 0.
        values: if the request can withdraw access, a JSON object with the digests of the items of each sent field.
    """

    id: str
    time: float
    is_response: bool
    no_change: bool
    kind: str
    operation: str
    namespace: str
    mount: str
    path: str
    mount_accessor: str
    actor: str
    entity: str
    role: str
    address: str
    subject: str
    mode: str
    version: int
    values: str = ""


def to_event(entry: Entry, cluster: RestoredCluster) -> Optional[Event]:
    """Return the event, or None if the request changes nothing."""
    request, response = entry.request, entry.response
    lease = get_text(get_object(response, "secret"), "lease_id") if "secret" in response else ""
    # Most entries are plain reads.
    if request.get("operation") in ("list", "read") and not (lease or _MAY_CHANGE.search(str(request.get("path")))):
        return None
    operation, accessor = get_text(request, "operation"), get_text(request, "mount_accessor")
    namespace, mount, path = _split_path(request, cluster)
    known = cluster.mounts.get(mount)
    is_same = known and accessor in ("", known.accessor)
    mount_type = (known.type if known and is_same else get_text(request, "mount_type")).removeprefix("ns_")
    is_auth = mount.startswith(f"{namespace}auth/")
    kind = kinds.classify(mount_type, operation, path, is_auth=is_auth)
    if lease and kind in (None, "other write") and mount_type not in ("kv", "kv1", "system"):
        kind = kinds.LEASE_CREATED
    if kind is None:
        return None
    sent, data, issued = get_object(request, "data"), get_object(response, "data"), get_object(response, "auth")
    if kind == kinds.ENTITY_WRITTEN and "disabled" in sent:
        states = {True: kinds.ENTITY_DISABLED, False: kinds.ENTITY_ENABLED, None: kinds.ENTITY_SWITCHED}
        kind = states[cluster.read_flag(sent, "disabled")]
    subject, mode = (lease, "") if kind == kinds.LEASE_CREATED else _read_subject(kind, path, entry)
    if CANARY in (mount + path).split("/") and _has_canary_fields(kind, sent):
        subject, mode = get_digest(request, "client_token"), LIKE_CANARY
    version = _read_version(data) if mount_type in ("kv", "transit") else 0
    no_change = entry.has_failed or (entry.is_response and _had_no_effect(kind, response))
    # Only a new entity or group returns its ID. It withdraws nothing.
    is_new = path in ("entity", "group", "entity-alias", "group-alias") and "id" in data and "id" not in sent
    values = _digest_values(sent) if kinds.can_withdraw(kind, path, is_auth=is_auth) and not is_new else ""
    auth = issued if kind == kinds.LOGIN and issued else entry.auth
    metadata = get_object(auth, "metadata")
    role = get_text(metadata, "role_name") or get_text(metadata, "role") or get_text(metadata, "username")
    return Event(
        entry.id, entry.time, entry.is_response, no_change, kind, operation, namespace, mount, path, accessor,
        get_text(auth, "display_name"), get_text(auth, "entity_id"), role, get_text(request, "remote_address"),
        subject, mode, version, values,
    )  # fmt: skip


def to_canary_read(entry: Entry, cluster: RestoredCluster) -> Event:
    """Return the event for a response to the canary's read. Its subject is the client's token."""
    namespace, mount, path = _split_path(entry.request, cluster)
    return Event(
        id=entry.id, time=entry.time, is_response=True, no_change=False, kind=kinds.CANARY_READ, operation="read",
        namespace=namespace, mount=mount, path=path, mount_accessor="", actor="", entity="", role="", address="",
        subject=get_digest(entry.request, "client_token"), mode="", version=0,
    )  # fmt: skip


def list_texts(value: object) -> list[str]:
    """Return the items of a field as texts, in the same way for a request and for a live object."""
    items = value.values() if isinstance(value, dict) else value if isinstance(value, list) else [value]
    return [one if isinstance(one, str) else json.dumps(one) for one in items if one is not None]


def _digest_values(sent: Mapping[str, Any]) -> str:
    values = {
        clean_text(name): [text if HMAC.fullmatch(text) else digest(text) for text in list_texts(value)[:_MAX_ITEMS]]
        for name, value in islice(sent.items(), _MAX_FIELDS)
    }
    return json.dumps(values, sort_keys=True)


def _split_path(request: Mapping[str, Any], cluster: RestoredCluster) -> tuple[str, str, str]:
    """Return the namespace, the mount, and the path below the mount."""
    path, mount = get_text(request, "path"), get_text(request, "mount_point")
    namespace = get_text(get_object(request, "namespace"), "path")
    if not path.startswith(mount or "/"):
        path = namespace + path
    # Old versions log no mount.
    mount = mount if mount and path.startswith(mount) else cluster.find_mount(path)
    return namespace, mount, path[len(mount) :]


def _has_canary_fields(kind: str, sent: Mapping[str, Any]) -> bool:
    """Return whether a request has exactly the fields that the canary writes. The log has their names in clear text."""
    if kind == kinds.METADATA_WRITTEN:
        is_marked = set(get_object(sent, "custom_metadata")) == {"owner"}
        return is_marked and set(sent) == {"max_versions", "custom_metadata"}
    values = get_object(sent, "data") if set(sent) == {"data", "options"} else sent
    return kind == kinds.SECRET_WRITTEN and set(values) == {CANARY}


def _had_no_effect(kind: str, response: Mapping[str, Any]) -> bool:
    """Return whether a successful response has changed nothing. Other warnings can quote the client."""
    issued, warnings = get_object(response, "auth"), response.get("warnings")
    if kind in (kinds.LOGIN, kinds.TOKEN_CREATED):
        # A batch token survives a restore. The first step of a login with MFA issues no token.
        return issued.get("token_type") == "batch" or not (issued.get("accessor") or response.get("wrap_info"))
    if kind == kinds.CERTIFICATE_REVOKED:
        return bool(warnings) and not response.get("data") and not response.get("wrap_info")
    return kind == kinds.TOKEN_REVOKED and warnings == ["No token found with this accessor"]


def _read_version(data: Mapping[str, Any]) -> int:
    batch = data.get("batch_results")
    data = batch[0] if isinstance(batch, list) and batch and isinstance(batch[0], dict) else data
    version = data.get("version") or data.get("latest_version") or data.get("key_version")
    return version if isinstance(version, int) and 0 < version < 2**31 else 0


def _read_subject(kind: str, path: str, entry: Entry) -> tuple[str, str]:
    request, response = entry.request, entry.response
    sent, data = get_object(request, "data"), get_object(response, "data")
    if kind.startswith("entity "):
        name = path.partition("/")[2].lower()
        if name.startswith("id/"):
            return name, RENAMED if "name" in sent else ""
        if sent.get("id"):
            return get_digest(sent, "id"), RENAMED if "name" in sent or name else ""
        return (name, "") if "/" in name else (get_digest(sent, "name"), "" if "id" in data else BY_NAME)
    if kind in (kinds.TOKEN_REVOKED, kinds.TOKEN_UNWRAPPED):
        if path == "revoke-accessor":
            return get_digest(sent, "accessor"), ""
        if path == "revoke-self" or (kind == kinds.TOKEN_UNWRAPPED and "token" not in sent):
            return get_digest(request, "client_token_accessor"), ""
        return get_digest(sent, "token"), ORPHANING if path == "revoke-orphan" else BY_VALUE
    if kind == kinds.SECRET_ID_DESTROYED and "/secret-id/destroy" in path:
        return get_digest(sent, "secret_id"), BY_VALUE
    subjects = {
        kinds.SECRET_ID_DESTROYED: (sent, "secret_id_accessor"),
        kinds.SECRET_ID_CREATED: (data, "secret_id_accessor"),
        kinds.CERTIFICATE_REVOKED: (sent, "serial_number" if sent.get("serial_number") else "certificate"),
        kinds.CERTIFICATE_ISSUED: (data, "serial_number"),
        kinds.SNAPSHOT: (request, "client_token_accessor"),
        kinds.LOGIN: (get_object(response, "auth"), "accessor"),
        kinds.TOKEN_CREATED: (get_object(response, "auth"), "accessor"),
    }
    return get_digest(*subjects[kind]) if kind in subjects else "", ""
