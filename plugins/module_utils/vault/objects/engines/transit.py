# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Transit keys. Source: Vault's sdk/helper/keysutil/policy.go, whose backup is two entries of the storage."""

from __future__ import annotations

import base64
import json
import os
from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from ....base.errors import SecretsError
from ....base.times import parse_time
from ....report.model import Fix
from ..secrets_compare import CHANGED, MISSING, NEWER, SAME, Difference, Selection
from ..secrets_write_back import RESTORED, UNCHANGED, Outcome
from .sides import Mounts, iter_names

KEY = "transit_key"
LIMITS = "Key versions from rotations after that moment do not return, so their ciphertexts stay unreadable."
_COMPARED = ("type", "keys", "exportable", "allow_plaintext_backup", "deletion_allowed", "derived")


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
        old = mounts.read_old(path)
        place = _find_place(mounts, name, old)
        subject = f"transit key with {_describe_versions(old)}"
        if place.key and place.key["latest_version"] > old["latest_version"]:
            yield mounts.report(KEY, path, NEWER, f"rotated to version {place.key['latest_version']}")
        elif place.key:
            yield mounts.report(KEY, path, SAME)
        elif place.name == name:
            yield mounts.offer(KEY, path, f"{subject}; deleted", is_key=True, status=MISSING)
        else:
            detail = (
                f"{subject}; the live key lacks or has disabled some, and stays, so this one returns as {place.name}"
            )
            yield mounts.offer(KEY, path, detail, is_key=True, status=CHANGED)


def restore(mounts: Mounts, path: str) -> Outcome:
    """Restore a key, and prove it. Without ``force``, the server refuses to replace a key. Raises CustodesError."""
    name = path.removeprefix("keys/")
    old = mounts.read_old(path)
    place = _find_place(mounts, name, old)
    if not place.key:
        backup = {
            "policy": mounts.snapshot.read_entry(mounts.source, f"policy/{name}"),
            "archived_keys": mounts.snapshot.read_entry(mounts.source, f"archive/{name}"),
        }
        mounts.write(f"restore/{place.name}", backup=_encode(json.dumps(backup).encode()))
        after = mounts.read_live(f"keys/{place.name}")
        if differing := [field for field in _COMPARED if after.get(field) != old.get(field)]:
            raise SecretsError(f"It was written as {place.name}, but differs in {', '.join(differing)}.")
    if _has_private_part(mounts, name, old):
        _prove(mounts, name, place.name, old)
    todo = Fix()
    if place.name != name:
        todo = Fix(
            f"It is now {mounts.target.path}keys/{place.name}. Use that name for the old ciphertexts and signatures, "
            "and allow it in the policies."
        )
    return Outcome(UNCHANGED if place.key else RESTORED, old["latest_version"], todo)


def _find_place(mounts: Mounts, name: str, old: Mapping[str, Any]) -> _Place:
    # The restored node may itself have rotated a key with auto_rotate_period.
    limit = mounts.snapshot.taken_at + 1 if mounts.snapshot.taken_at else float("inf")
    wanted = {version for version in _list_versions(old) if version[1] <= limit} or _list_versions(old)
    # Another key of the snapshot needs its own name, and may be from the same second.
    names = (one for one in iter_names(name) if one == name or not mounts.read_old(f"keys/{one}"))
    places = (_Place(one, mounts.read_live(f"keys/{one}")) for one in names)
    return next(place for place in places if not place.key or wanted <= _list_versions(place.key))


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
