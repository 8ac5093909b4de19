# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Judge with a kit's key whether a bucket still has all that a recovery reads. This imports no product code."""

from __future__ import annotations

import hashlib
from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Any

from botocore.exceptions import ClientError


def list_unreadable(s3: Any, bucket: str, ledger: Mapping[str, str]) -> list[str]:
    """Return the keys of which no version is readable. `ledger` has the SHA-256 of each key when it was written."""
    return [key for key, sha256 in ledger.items() if sha256 not in _iter_checksums(s3, bucket, key)]


def read_checksum(s3: Any, bucket: str, key: str, **version: str) -> str:
    """Return the SHA-256 of an object. Raises ClientError."""
    return hashlib.sha256(s3.get_object(Bucket=bucket, Key=key, **version)["Body"].read()).hexdigest()


def _iter_checksums(s3: Any, bucket: str, key: str) -> Iterator[str]:
    with suppress(ClientError):
        # A recovery finds its objects in a listing.
        s3.list_objects_v2(Bucket=bucket, Prefix=key, MaxKeys=1)
        with suppress(ClientError):
            yield read_checksum(s3, bucket, key)
        for version in s3.list_object_versions(Bucket=bucket, Prefix=key).get("Versions", ()):
            with suppress(ClientError):
                yield read_checksum(s3, bucket, version["Key"], VersionId=version["VersionId"])
