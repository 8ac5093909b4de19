# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Account for the stored entries of a mount: each one returns, is bookkeeping, or is named as not coming back."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any

from ....base.text import join_names
from ..secrets_objects import Collection
from .sides import OpenStorage

_MAX_NAMED, _MAX_DEPTH = 10, 8
_RESTORED_WITH_KEYS = {
    "transit": r"policy/|archive/",
    "pki": r"config/(issuers?|keys?)(/|$)|revoked/",
    "ssh": r"config/(issuers?|ca_p\w+_key)(/|$)",
}
_BOOKKEEPING = {
    "approle": r"salt$|accessor(_local)?/|role_id/",
    "pki": r"(unified-)?(crls?|delta-wal)(/|$)|config/(legacyMigrationBundleLog|ca_bundle|auto-tidy-last-run)|ca$",
    "ssh": r"salt$|config/migrationLog$",
    "database": r"wal/",
}
_CONSEQUENCES = {
    "approle": {"secret_id": "Its secret IDs do not return, so issue new ones to the clients."},
    "cert": {"crls/": "Its CRLs do not return, so REVOKED CERTIFICATES CAN LOG IN until you write them to crls/."},
    "pki": {
        "certs/": "Its stored certificates do not return, so revoke an earlier one by its PEM.",
        "acme/": "Its ACME accounts and bindings do not return, so the clients must register again.",
    },
    "ssh": {"otp/": "Its unused one-time passwords do not return, so request new ones."},
}


def _list_names(path: str) -> list[str]:
    """Return the names under which the engines store a setting or a directory of their API."""
    if path.endswith("/"):
        names = [path, re.sub(r"s/$", "/", path)]
        return list(dict.fromkeys([*names, *(name.replace("-", "_") for name in names)]))
    return [path, path.removeprefix("config/"), f"config/{path.removesuffix('-config')}"]


def read_object(snapshot: OpenStorage, collection: Collection, name: str) -> dict[str, Any] | None:
    """Return the entry of a setting or a role, or None. It may hold a secret. Raises CustodesError."""
    # Some engines store a name in lower case.
    paths = [prefix + one for prefix in _list_names(collection.directory) for one in (name, name.lower())]
    return next(filter(None, (snapshot.find_entry(collection, path) for path in dict.fromkeys(paths))), None)


def describe_losses(snapshot: OpenStorage, mount: Collection) -> list[str]:
    """Return a sentence for each kind of entry that no restore brings back. Raises VaultError."""
    consequences = _CONSEQUENCES.get(mount.type, {})
    sentences, unknown = [], []
    for entry in _iter_leftovers(snapshot, mount, ""):
        known = [sentence for prefix, sentence in consequences.items() if entry.startswith(prefix)]
        sentences += known
        if not known:
            unknown.append(entry)
    if unknown:
        sentences.append(
            f"Its stored entries {join_names(unknown, _MAX_NAMED)} do not return, because its API cannot both "
            "read and write them. What depends on them fails until you set it up again, or recover the whole cluster."
        )
    return list(dict.fromkeys(sentences))


def _iter_leftovers(snapshot: OpenStorage, mount: Collection, directory: str) -> Iterator[str]:
    """Yield entries, and directories of which nothing returns."""
    description = snapshot.read_description(mount)
    described = [name for path in (*description.settings, *description.directories) for name in _list_names(path)]
    patterns = [table[mount.type] for table in (_RESTORED_WITH_KEYS, _BOOKKEEPING) if mount.type in table]
    for name in snapshot.list_entries(mount, directory):
        entry = directory + name
        if entry in described or any(re.match(pattern, entry) for pattern in patterns):
            continue
        is_mixed = entry == "config/" or any(path.startswith(entry) for path in described)
        if entry.endswith("/") and is_mixed and entry.count("/") < _MAX_DEPTH:
            yield from _iter_leftovers(snapshot, mount, entry)
        else:
            yield entry
