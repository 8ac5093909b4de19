# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""List the versions that a deletion or an overwrite has hidden in a versioned S3 bucket.

An object lock protects one version. It prevents neither a delete marker nor a newer version.
Source: the Amazon S3 User Guide, "Object Lock considerations".
"""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime
from typing import Any

from ..snapshot.names import LOG_FOLDER
from .s3_client import Bucket
from .versions import FOLDER, LIST_ACTION, Layer, Version, select_layers

_AFTER_LOG = f"{LOG_FOLDER}/~"


def list_layers(bucket: Bucket, prefix: str, since: datetime, start: str) -> list[Layer]:
    """Return the hidden versions of the snapshots and their manifests. See `Store.open_earlier`. Raises StoreError."""
    return select_layers(_list_versions(bucket, prefix, start), prefix, since)


def list_originals(bucket: Bucket, prefix: str, after: str) -> Layer:
    """Return the first version of each object in a folder, and a placeholder for each folder. Raises StoreError."""
    layer = {}
    position = {"KeyMarker": after} if after else {}
    for page in bucket.list_pages("list_object_versions", LIST_ACTION, Prefix=prefix, Delimiter="/", **position):
        layer.update({one["Key"]: _parse_version(one) for one in page.get("Versions", ())})
        layer.update({one["Prefix"]: FOLDER for one in page.get("CommonPrefixes", ())})
    return layer


def _list_versions(bucket: Bucket, prefix: str, start: str) -> dict[str, list[Version]]:
    """Return the versions of each key, newest first, as the service lists them."""
    position = {"KeyMarker": prefix + start} if start else {}
    versions: dict[str, list[Version]] = {}
    for page in bucket.list_pages("list_object_versions", LIST_ACTION, Prefix=prefix, **position):
        for one in page.get("Versions", ()):
            versions.setdefault(one["Key"], []).append(_parse_version(one))
        # The archived log can have millions of versions.
        if start != _AFTER_LOG and page.get("NextKeyMarker", "").startswith(f"{prefix}{LOG_FOLDER}/"):
            return {**versions, **_list_versions(bucket, prefix, _AFTER_LOG)}
    return versions


def _parse_version(one: Mapping[str, Any]) -> Version:
    return Version(one["VersionId"], one["Size"], one["LastModified"], one["IsLatest"])
