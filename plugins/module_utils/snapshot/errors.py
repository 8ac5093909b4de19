# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Snapshot errors."""

from __future__ import annotations

from ..errors import CustodesError
from ..host.files import FileError
from ..host.formats import NewerFormatError


class SnapshotError(CustodesError):
    """A snapshot cannot be used. The message includes its name, the reason and the next step."""


class SnapshotCorruptError(SnapshotError):
    """The data is not a complete and valid Vault Raft snapshot."""


class SnapshotMismatchError(SnapshotError):
    """The snapshot is valid, but it is not the expected one."""


class ManifestError(FileError):
    """One manifest cannot be used. The other snapshots in its store are not affected."""


class NewerManifestError(ManifestError, NewerFormatError):
    """A later release wrote the manifest."""


class StoreError(FileError):
    """A store (a directory or a bucket) cannot be used, or does not have the snapshot."""


class InvalidResponseError(StoreError):
    """A response is invalid or exceeds a limit. If it is a listing, a snapshot can still be requested by name."""


class RefusedError(StoreError):
    """A store denies access, or has archived the object. The same request would be refused again."""
