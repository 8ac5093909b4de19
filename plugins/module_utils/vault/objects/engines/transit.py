# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Transit keys. Source: Vault's sdk/helper/keysutil/policy.go, whose backup is two entries of the storage."""

from __future__ import annotations

import base64
import hmac
import json
import os
from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from ....base.errors import SecretsError, VaultApiError, VaultPermissionError
from ....base.times import parse_time
from ....report.model import Fix
from ....vault_api.cli import format_command
from ....vault_api.products import OPENBAO
from ..secrets_compare import CHANGED, MISSING, NEWER, SAME, UNREADABLE, Difference, Selection
from ..secrets_write_back import RESTORED, UNCHANGED, Outcome
from .sides import Mounts, iter_names

KEY = "transit_key"
LIMITS = "Key versions from rotations after that moment do not return, so their ciphertexts stay unreadable."
_COMPARED = ("type", "keys", "exportable", "allow_plaintext_backup", "deletion_allowed", "derived")
_STRING_TOO_LONG = "JSON string value exceeds allowed length"
"""The answer of Vault since 1.20.3. Source: sdk/helper/jsonutil/json.go."""


class _NotComparableError(SecretsError):
    """The live cluster does not show whether one of its keys is that of the snapshot."""


class _Place(NamedTuple):
    """The name under which the live mount has a key, or can get it. `key` is empty in the second case."""

    name: str
    key: Mapping[str, Any]


def compare(mounts: Mounts, selection: Selection) -> Iterator[Difference]:
    """Yield a result for each selected key of the snapshot. Raises VaultError."""
    for name in mounts.list_old("keys"):
        path = f"keys/{name}"
        # OpenBao lists the directory of its wrapping key.
        if name.endswith("/") or not selection.matches(mounts.target.path + path):
            continue
        yield _compare_key(mounts, name)


def _compare_key(mounts: Mounts, name: str) -> Difference:
    path = f"keys/{name}"
    old = mounts.read_old(path)
    try:
        place = _find_place(mounts, name, old)
    except _NotComparableError as error:
        return mounts.report(KEY, path, UNREADABLE, str(error))
    if place.key.get("soft_deleted") and not old.get("soft_deleted"):
        return mounts.report(KEY, path, CHANGED, _describe_soft_deletion(mounts, place.name))
    if place.key.get("soft_deleted") and old["type"] == "hmac":
        return mounts.report(KEY, path, UNREADABLE, "soft-deleted on both sides, so no HMAC can compare them")
    if place.key and place.key["latest_version"] > old["latest_version"]:
        return mounts.report(KEY, path, NEWER, f"rotated to version {place.key['latest_version']}")
    if place.key:
        return mounts.report(KEY, path, SAME)
    subject = f"transit key with {_describe_versions(old)}"
    if place.name == name:
        return mounts.offer(KEY, path, f"{subject}; deleted", is_key=True, status=MISSING)
    detail = f"{subject}; the live key lacks or has disabled some, and stays, so this one returns as {place.name}"
    return mounts.offer(KEY, path, detail, is_key=True, status=CHANGED)


def _describe_soft_deletion(mounts: Mounts, live_name: str) -> str:
    command = format_command("write -f", f"{mounts.target.path}keys/{live_name}/soft-delete-restore", product=OPENBAO)
    step = f"run `{command}`" if command else "undo that through the API"
    return f"soft-deleted, so the server refuses every use; {step}, and compare again"


def restore(mounts: Mounts, path: str) -> Outcome:
    """Restore a key, and prove it. Without ``force``, the server refuses to replace a key. Raises CustodesError."""
    name = path.removeprefix("keys/")
    old = mounts.read_old(path)
    place = _find_place(mounts, name, old)
    if not place.key:
        _write_backup(mounts, name, place.name)
        after = mounts.read_live(f"keys/{place.name}")
        if differing := [field for field in _COMPARED if after.get(field) != old.get(field)]:
            raise SecretsError(f"It was written as {place.name}, but differs in {', '.join(differing)}.")
    is_soft_deleted = old.get("soft_deleted") or place.key.get("soft_deleted")
    if not is_soft_deleted and _has_private_part(mounts, name, old):
        _prove(mounts, name, place.name, old)
    todo = []
    if place.name != name:
        todo.append(
            f"It is now {mounts.target.path}keys/{place.name}. Use that name for the old ciphertexts and signatures, "
            "and allow it in the policies."
        )
    if (place.key or old).get("soft_deleted"):
        todo.append(f"It is {_describe_soft_deletion(mounts, place.name)}")
    return Outcome(UNCHANGED if place.key else RESTORED, old["latest_version"], Fix(" ".join(todo)))


def _write_backup(mounts: Mounts, name: str, live_name: str) -> None:
    entries = {
        "policy": mounts.snapshot.read_entry(mounts.source, f"policy/{name}"),
        "archived_keys": mounts.snapshot.read_entry(mounts.source, f"archive/{name}"),
    }
    backup = _encode(json.dumps(entries, separators=(",", ":")).encode())
    try:
        mounts.write(f"restore/{live_name}", backup=backup)
    except VaultApiError as error:
        if not any(_STRING_TOO_LONG in message for message in error.errors):
            raise
        raise SecretsError(
            f"Cannot write its backup of {len(backup)} bytes to {mounts.target.path}restore/{live_name}: the server "
            f"answered '{_STRING_TOO_LONG}'. The key was not written. Set max_json_string_value_length above "
            f"{len(backup)} in the listener of each node, restart the nodes one at a time, and run this again."
        ) from error


def _find_place(mounts: Mounts, name: str, old: Mapping[str, Any]) -> _Place:
    # Another key of the snapshot needs its own name, and may be from the same second.
    names = (one for one in iter_names(name) if one == name or not mounts.read_old(f"keys/{one}"))
    places = (_Place(one, mounts.read_live(f"keys/{one}")) for one in names)
    return next(place for place in places if not place.key or _has_old_versions(mounts, name, old, place))


def _has_old_versions(mounts: Mounts, name: str, old: Mapping[str, Any], place: _Place) -> bool:
    """Return whether a live key has every usable version of the snapshot's key."""
    if place.key["type"] != old["type"]:
        return False
    # The restored node may itself have rotated a key with auto_rotate_period.
    limit = mounts.snapshot.taken_at + 1 if mounts.snapshot.taken_at else float("inf")
    if old["type"] == "hmac":
        return _accepts_old_hmac(mounts, name, old, place, limit)
    wanted = {version for version in _list_versions(old) if version[1] <= limit} or _list_versions(old)
    return wanted <= _list_versions(place.key)


def _accepts_old_hmac(mounts: Mounts, name: str, old: Mapping[str, Any], place: _Place, limit: float) -> bool:
    """The API lists no versions for the type hmac, so the live key must verify an HMAC of the snapshot's key.

    Args:
        limit: the Unix time after which a version does not count.
    """
    versions = mounts.snapshot.read_entry(mounts.source, f"policy/{name}")["keys"]
    numbers = (int(number) for number, version in versions.items() if version["creation_time"] <= limit)
    latest = max(numbers, default=old["latest_version"])
    if place.key["latest_version"] < latest or place.key["min_decryption_version"] > old["min_decryption_version"]:
        return False
    if place.key.get("soft_deleted"):
        # Such a key verifies nothing. A result for it says so, and the next run compares it.
        return True
    # The restored node would refuse this for a soft-deleted key.
    text = os.urandom(16)
    digest = hmac.digest(base64.b64decode(versions[str(latest)]["key"]), text, "sha256")
    try:
        answer = mounts.write(f"verify/{place.name}", input=_encode(text), hmac=f"vault:v{latest}:{_encode(digest)}")
    except VaultPermissionError as error:
        raise _NotComparableError(
            f"Cannot compare this HMAC key: the server denied {mounts.target.path}verify/{place.name}. "
            "Give the token the capability update on that path, which changes nothing."
        ) from error
    return bool(answer.get("valid"))


def _list_versions(key: Mapping[str, Any]) -> set[tuple[str, float, str]]:
    """Return the number, the time and the public key of each usable version. They identify it without its secret."""
    return {
        (number, parse_time(version["creation_time"]), version.get("public_key") or "")
        if isinstance(version, dict)
        else (number, version, "")
        for number, version in (key.get("keys") or {}).items()
    }


def _describe_versions(key: Mapping[str, Any]) -> str:
    first, last = key["min_decryption_version"], key["latest_version"]
    return f"version {last}" if first >= last else f"the versions {first} to {last}"


def _has_private_part(mounts: Mounts, name: str, old: Mapping[str, Any]) -> bool:
    """An imported key may be only a public key, which can make nothing."""
    latest = mounts.snapshot.read_entry(mounts.source, f"policy/{name}")["keys"][str(old["latest_version"])]
    return any(latest.get(field) for field in ("key", "ec_d", "rsa_key"))


def _prove(mounts: Mounts, name: str, live_name: str, old: Mapping[str, Any]) -> None:
    """Let the live cluster accept what the snapshot's key has made."""
    text = _encode(os.urandom(16))
    context = {"context": text} if old.get("derived") else {}

    def make(operation: str, **body: str) -> dict[str, Any]:
        return mounts.snapshot.write(f"{mounts.source.path}{operation}/{name}", {**body, **context})

    if old.get("supports_decryption"):
        ciphertext = make("encrypt", plaintext=text)["ciphertext"]
        is_proven = mounts.write(f"decrypt/{live_name}", ciphertext=ciphertext, **context).get("plaintext") == text
    else:
        operation, field = ("sign", "signature") if old.get("supports_signing") else ("hmac", "hmac")
        proof = {field: make(operation, input=text)[field], **context}
        is_proven = bool(mounts.write(f"verify/{live_name}", input=text, **proof).get("valid"))
    if not is_proven:
        raise SecretsError(f"The live key {live_name} does not accept what the snapshot's key has made.")


def _encode(data: bytes) -> str:
    return base64.b64encode(data).decode()
