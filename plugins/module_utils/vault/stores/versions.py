# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the versions that a deletion or an overwrite has hidden in a versioned bucket or container.

On S3, Google Cloud Storage and Azure, a lock protects one version. It does not keep that version current.
"""

from __future__ import annotations

from abc import abstractmethod
from collections import defaultdict
from collections.abc import Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager
from datetime import datetime
from typing import NamedTuple

from ...base.errors import StoreError
from ..snapshot.names import UNKNOWN_TIME, cluster_in_name, is_snapshot_name
from .base import MANIFEST_SUFFIX, StoredSnapshot, Writer
from .objects import ObjectStore

LIST_ACTION = "list the earlier versions"


class _NoVersionError(StoreError):
    """A layer does not have an object."""


class Version(NamedTuple):
    """A version of an object. It `is_current` unless a delete marker or a newer version hides it."""

    id: str
    size: int
    stored_at: datetime
    is_current: bool


Layer = dict[str, Version]
"""One version for each key."""
FOLDER = Version("", 0, UNKNOWN_TIME, False)
"""The placeholder for a folder in a listing."""


def select_layers(versions: Mapping[str, list[Version]], prefix: str, since: datetime) -> list[Layer]:
    """Return the hidden snapshots and their manifests, from the versions of each key, newest first."""
    layers: defaultdict[int, Layer] = defaultdict(dict)
    for key, snapshots in versions.items():
        name = key.removeprefix(prefix)
        manifests = versions.get(key + MANIFEST_SUFFIX)
        if cluster_in_name(name) and manifests:
            # A backup writes each name once, so the first versions are its own.
            snapshot, manifest = snapshots[-1], manifests[-1]
            is_untouched = snapshot.is_current and manifest.is_current
            if manifest.stored_at >= since and not is_untouched:
                layers[0].update({key: snapshot, key + MANIFEST_SUFFIX: manifest})
        elif is_snapshot_name(name):
            hidden = [one for one in snapshots if one.stored_at >= since and not one.is_current]
            # Another tool may overwrite its own file, so any version can be the last good one.
            for number, snapshot in enumerate(hidden):
                layers[number][key] = snapshot
    return list(layers.values())


class VersionedStore(ObjectStore):
    """An object store whose service can keep earlier versions."""

    @abstractmethod
    def list_originals(self, prefix: str, after: str) -> Layer:
        """Return the first version of each object, and `FOLDER` for each folder. See `list_sizes`."""

    @abstractmethod
    def download_version(self, key: str, version: Version) -> AbstractContextManager[Iterator[bytes]]:
        """Stream the content of a version."""

    def open_originals(self, folder: str, after: str = "") -> EarlierVersions:
        """Return a store with the first versions of the objects in a folder, even deleted ones. See `list_folder`."""
        prefix = self.prefix + folder
        layer = self.list_originals(prefix, prefix + after if after else "")
        return EarlierVersions(self, {key: version for key, version in layer.items() if key > prefix + after})


class EarlierVersions(ObjectStore):
    """A read-only store with the objects of one layer."""

    def __init__(self, store: VersionedStore, layer: Layer) -> None:
        super().__init__(store.options, "")
        self.label = store.label
        self.open_originals = store.open_originals
        self._store = store
        self._layer = layer

    def list_sizes(self, prefix: str, action: str, *, recursive: bool = False, after: str = "") -> dict[str, int]:  # noqa: ARG002
        return {key: version.size for key, version in self._layer.items() if key.startswith(prefix)}

    def look_up(self, name: str) -> StoredSnapshot:
        raise StoreError(f"{self.label} has no earlier version of {name}.")

    @contextmanager
    def explain(self, action: str) -> Iterator[None]:
        with self._store.explain(f"{action} (an earlier version)"):
            yield

    def download(self, key: str) -> AbstractContextManager[Iterator[bytes]]:
        if key not in self._layer:
            raise _NoVersionError(f"{self.label} has no earlier version of {self._name(key)}.")
        return self._store.download_version(key, self._layer[key])

    def is_missing(self, error: StoreError) -> bool:
        return isinstance(error, _NoVersionError) or self._store.is_missing(error)

    def upload(self, key: str, *, is_manifest: bool) -> AbstractContextManager[Writer]:  # noqa: ARG002
        raise StoreError(f"Cannot write {key}: the earlier versions in {self.label} are read-only.")

    def remove(self, key: str) -> None:
        raise StoreError(f"Cannot delete {key}: the earlier versions in {self.label} are read-only.")
