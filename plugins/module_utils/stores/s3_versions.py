# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the versions of snapshots that a deletion or an overwrite has hidden in a versioned bucket.

An object lock protects one version. It prevents neither a delete marker nor a newer version.
Source: the Amazon S3 User Guide, "Object Lock considerations".
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping
from contextlib import AbstractContextManager, closing, contextmanager
from datetime import datetime
from typing import Any, NamedTuple

from ..base.errors import S3Error, StoreError
from ..snapshot.names import LOG_FOLDER, UNKNOWN_TIME, cluster_in_name, is_snapshot_name
from .base import MANIFEST_SUFFIX, StoredSnapshot, Writer
from .objects import ObjectStore
from .s3_client import Bucket

_CHUNK = 2**20
_ACTION = "list the earlier versions"
_AFTER_LOG = f"{LOG_FOLDER}/~"


class Version(NamedTuple):
    """A version of an object. It `is_current` unless a delete marker or a newer version hides it."""

    id: str
    size: int
    stored_at: datetime
    is_current: bool


Layer = dict[str, Version]
"""One version for each key."""


def list_layers(bucket: Bucket, prefix: str, since: datetime, start: str) -> list[Layer]:
    """Return the hidden versions of the snapshots and their manifests. See `Store.open_earlier`. Raises StoreError."""
    versions = _list_versions(bucket, prefix, start)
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


def list_originals(bucket: Bucket, prefix: str) -> Layer:
    """Return the first version of each object in a folder, and a placeholder for each folder. Raises StoreError."""
    layer = {}
    for page in bucket.list_pages("list_object_versions", _ACTION, Prefix=prefix, Delimiter="/"):
        layer.update({one["Key"]: _parse_version(one) for one in page.get("Versions", ())})
        layer.update({one["Prefix"]: Version("", 0, UNKNOWN_TIME, False) for one in page.get("CommonPrefixes", ())})
    return layer


def _list_versions(bucket: Bucket, prefix: str, start: str) -> dict[str, list[Version]]:
    """Return the versions of each key, newest first, as the service lists them."""
    position = {"KeyMarker": prefix + start} if start else {}
    versions: dict[str, list[Version]] = {}
    for page in bucket.list_pages("list_object_versions", _ACTION, Prefix=prefix, **position):
        for one in page.get("Versions", ()):
            versions.setdefault(one["Key"], []).append(_parse_version(one))
        # The archived log can have millions of versions.
        if start != _AFTER_LOG and page.get("NextKeyMarker", "").startswith(f"{prefix}{LOG_FOLDER}/"):
            return {**versions, **_list_versions(bucket, prefix, _AFTER_LOG)}
    return versions


def _parse_version(one: Mapping[str, Any]) -> Version:
    return Version(one["VersionId"], one["Size"], one["LastModified"], one["IsLatest"])


class EarlierVersions(ObjectStore):
    """A read-only store with the objects of one layer."""

    def __init__(self, options: Mapping[str, Any], bucket: Bucket, layer: Layer) -> None:
        super().__init__(options, f"s3://{options['bucket']}")
        self._bucket = bucket
        self._layer = layer

    def list_sizes(self, prefix: str, action: str, *, recursive: bool = False) -> dict[str, int]:  # noqa: ARG002
        return {key: version.size for key, version in self._layer.items() if key.startswith(prefix)}

    def open_originals(self, folder: str) -> EarlierVersions:
        """Return a store with the first versions of the objects in a folder, including the deleted ones."""
        return EarlierVersions(self.options, self._bucket, list_originals(self._bucket, self.prefix + folder))

    def look_up(self, name: str) -> StoredSnapshot:
        raise StoreError(f"{self.label} has no earlier version of {name}.")

    @contextmanager
    def download(self, key: str) -> Iterator[Iterator[bytes]]:
        action = f"read an earlier version of {self._name(key)}"
        if key not in self._layer:
            raise S3Error(f"Cannot {action} in {self.label}: there is none.", "NoSuchKey", 404)
        version = self._layer[key].id
        with closing(self._bucket.send("get_object", action, Key=key, VersionId=version)["Body"]) as body:
            yield self._bucket.chunks(body, key, action, _CHUNK, VersionId=version)

    def is_missing(self, error: StoreError) -> bool:
        return isinstance(error, S3Error) and error.code == "NoSuchKey"

    def upload(self, key: str, *, is_manifest: bool) -> AbstractContextManager[Writer]:  # noqa: ARG002
        raise StoreError(f"Cannot write {key}: the earlier versions in {self.label} are read-only.")

    def remove(self, key: str) -> None:
        raise StoreError(f"Cannot delete {key}: the earlier versions in {self.label} are read-only.")
