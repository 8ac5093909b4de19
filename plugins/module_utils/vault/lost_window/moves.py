# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Follow the mounts that were moved in the window. The restored cluster has them at their old paths."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from ...base.untrusted import load_json
from . import kinds
from .cluster import RestoredCluster
from .spool import Change


class Moves:
    """Takes the changes in the order of their times. The log has only the HMACs of both paths. Raises VaultError."""

    def __init__(self, cluster: RestoredCluster) -> None:
        self._cluster = cluster
        self._origins: dict[str, str] = {}
        self._restored: dict[str, dict[str, str]] = {}

    def add(self, move: Change) -> None:
        """Remember the restored mount that the new path stands for, or "" if the cluster lacks it."""
        namespace = move.event.namespace
        if namespace not in self._restored:
            self._restored[namespace] = self._hash_paths(self._cluster.mounts, [namespace])
        known = {**self._restored[namespace], **self._origins}
        bodies = [load_json(event.values) for event, _witnesses in move.copies]
        origin = next((known[one] for body in bodies for one in body.get("from", ()) if one in known), "")
        self._origins.update({one: origin for body in bodies for one in body.get("to", ())})

    def trace_back(self, change: Change) -> Iterator[Change]:
        """If a change disables a moved mount, yield the same change for its path in the restored cluster."""
        event = change.event
        if event.kind != kinds.MOUNT_DISABLED or not self._origins:
            return
        path = f"{event.namespace}{event.path.removeprefix('mounts/').rstrip('/')}/"
        for origin in filter(None, {self._origins.get(one) for one in self._hash_paths([path], self._restored)}):
            namespace = max((one for one in self._cluster.namespaces if origin.startswith(one)), key=len)
            name = origin.removeprefix(namespace)
            name = name if name.startswith("auth/") else f"mounts/{name}"
            moved = event._replace(namespace=namespace, mount=f"{namespace}sys/", mount_accessor="", path=name)
            yield change._replace(copies=[(moved, witnesses) for _event, witnesses in change.copies])

    def _hash_paths(self, paths: Iterable[str], namespaces: Iterable[str]) -> dict[str, str]:
        """Return each path by its digests. A request names it below its own namespace, with or without the slash."""
        names = [(path.removeprefix(one), path) for path in paths for one in namespaces if path.startswith(one)]
        return dict(self._cluster.hash_values((one, path) for name, path in names for one in (name, name[:-1])))
