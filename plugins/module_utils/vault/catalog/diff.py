# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare the storage entries of two snapshots, without a key and without a server.

The names of the entries are not encrypted, and an entry that was not written keeps its ciphertext.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from contextlib import closing
from datetime import datetime, timezone
from pathlib import Path
from typing import Any

from ...base.text import escape_line
from ..snapshot.manifest import known_dependencies
from ..snapshot.reader.changes import OpenState, compare_states
from ..snapshot.reader.storage import Storage
from ..stores.base import Store
from .fetch import fetch
from .request import Request
from .retrieval import describe_compared
from .roll_forward import Goal, roll_forward

MAX_DIFFERENCES = 10_000
"""Further differences are only counted."""
_UUID = "[0-9a-f-]{36}"
_KINDS = (
    ("policy", r"sys/policy/(?P<name>.+)"),
    ("mount table", r"(?P<name>core/(?:local-)?(?:mounts|auth|audit|namespaces)(?:/.*)?)"),
    ("key", r"(?P<name>core/(?:shamir-kek|seal-config|recovery-.*|hsm/.*))"),
    ("plugin", r"core/plugin-catalog/(?P<name>.+)"),
    ("audit device", rf"audit/(?P<name>{_UUID})/.*"),
    ("lease", r"sys/expire/id/(?P<name>.+)/[^/]*"),
    ("token role", r"sys/token/roles/(?P<name>.+)"),
    ("token", r"sys/token/(?:id|accessor|parent)/.*"),
    ("secret ID", rf"auth/(?P<mount>{_UUID})/(?:secret_id|accessor)(?:_local)?/.*"),
    ("role", rf"auth/(?P<mount>{_UUID})/(?P<name>(?:role|cert|group)/.+)"),
    ("user", rf"auth/(?P<mount>{_UUID})/user/(?P<name>.+)"),
    ("auth method", rf"auth/(?P<mount>{_UUID})/(?P<name>[^/]+).*"),
    ("identity", rf"logical/{_UUID}/(?:packer|oidc_\w+)/.*"),
    ("kv2", rf"logical/(?P<mount>{_UUID})/{_UUID}/(?P<name>metadata|versions)/.*"),
    ("secret", rf"logical/(?P<mount>{_UUID})/(?P<name>.+)"),
    ("other", r"(?P<name>[^/]*(?:/[^/]*)?).*"),
)
"""The kind of an entry by its name. Entries with the same mount and name are counted together."""


def diff_entries(old: Path, new: Path) -> Iterator[tuple[str, str]]:
    """Yield the name of each entry that differs, and ``added``, ``removed`` or ``rewritten``. Raises SnapshotError."""
    with closing(Storage(old)) as before, closing(Storage(new)) as after:
        for change in compare_states(OpenState(before, "", []), OpenState(after, "", [])):
            if change.old:
                yield change.old.name, "rewritten" if change.new else "removed"
            elif change.new:
                yield change.new.name, "added"


def classify(key: str, mounts: Mapping[str, str]) -> tuple[str, str]:
    """Return the kind and the path of an entry. `mounts` has the path of each known mount by its UUID."""
    namespace = re.match(r"(?:namespaces/[^/]+/)*", key)[0]  # type: ignore[index]
    rest = key[len(namespace) :]
    kind, parts = next((kind, match.groupdict()) for kind, text in _KINDS if (match := re.fullmatch(text, rest, re.S)))
    mount = mounts.get(parts["mount"], f"({parts['mount']})/") if "mount" in parts else ""
    return kind, f"{namespace}{mount}{'users/' * (kind == 'user')}{parts.get('name', '')}"


def compare(sources: Sequence[tuple[Sequence[Store], Request]], directory: Path) -> dict[str, Any]:
    """Download two snapshots, each by its stores and request, and return their differences.

    Raises SnapshotError and FileError.
    """
    now = datetime.now(timezone.utc)
    old, new = (
        roll_forward(fetch(stores, request, directory / f"{number}.snap", 1, now), stores, Goal())
        for number, (stores, request) in enumerate(sources)
    )
    mounts = {
        mount["uuid"]: mount["path"]
        for snapshot in (old, new)
        for mount in known_dependencies(snapshot.manifest or {})["mounts"] or ()
    }
    counts = dict.fromkeys(("added", "removed", "rewritten", "omitted"), 0)
    groups: Counter[tuple[str, str, str]] = Counter()
    per_kind: Counter[str] = Counter()
    for key, status in diff_entries(old.path, new.path):
        counts[status] += 1
        kind, path = classify(key, mounts)
        group = (kind, path[:1024], status)
        # Each kind has its own limit, so that many secrets cannot hide one policy.
        per_kind[kind] += group not in groups
        if group in groups or per_kind[kind] <= MAX_DIFFERENCES:
            groups[group] += 1
        else:
            counts["omitted"] += 1
    order = [kind for kind, _pattern in _KINDS]
    rows = sorted(groups.items(), key=lambda item: (order.index(item[0][0]), item[0][1:]))
    shown: Counter[str] = Counter()
    table = list(dict.fromkeys([*describe_compared(old, new), *old.ignored, *new.ignored]))
    for (kind, path, status), count in rows:
        shown[kind] += 1
        if shown[kind] <= 50:
            table.append(escape_line(f"{status:<10} {kind:<13} {path} {f'({count} entries)' * (count > 1)}".rstrip()))
    table += [f"{count - 50} more of the kind '{kind}' are not shown." for kind, count in shown.items() if count > 50]
    return {
        "snapshots": [snapshot.copy.entry.name for snapshot in (old, new)],
        "counts": counts,
        "differences": [{"kind": k, "path": path, "status": s, "entries": count} for (k, path, s), count in rows],
        "table": [*table, f"Storage entries: {', '.join(f'{count} {name}' for name, count in counts.items())}."],
    }
