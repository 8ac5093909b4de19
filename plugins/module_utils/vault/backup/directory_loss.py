# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Flag a single snapshot after a mass deletion, because ``latest`` also chooses among such files."""

from __future__ import annotations

from collections.abc import Callable
from datetime import datetime, timezone
from pathlib import Path

from ...base.errors import FileError
from ...report.model import Fix, OpenPoint, Remark
from ..catalog.copies import iter_valid_copies, list_store
from ..snapshot.archive import SnapshotInfo
from ..snapshot.manifest import Origin
from ..snapshot.names import is_snapshot_name
from ..stores import open_store
from ..stores.spec import StoreSpec
from .defaults import MAX_KEY_LOSS_PERCENT
from .key_loss import KeyComparison


def describe_loss(path: Path, info: SnapshotInfo, origin: Origin, report: Callable[[Remark], None]) -> str | None:
    """Compare a new snapshot with its cluster's last valid one in the directory. Return the reason to flag it.

    Args:
        report: receives the open point if the comparison is not possible.
    """
    if not is_snapshot_name(path.name):
        return None
    try:
        copies = list_store(open_store(StoreSpec.of_directory(path.parent.absolute())))
        manifests = (manifest for _copy, manifest in iter_valid_copies(copies, datetime.now(timezone.utc)))
        earlier = next((one for one in manifests if one.get("cluster_id") == origin.cluster_id), None)
    except FileError as error:
        # A directory may accept files, and still refuse a listing. The download must not be lost for that.
        text = f"{path} was not checked for a mass deletion, because its directory cannot be listed. {error}"
        report(OpenPoint(text, Fix("Allow this user to list the directory, and take another snapshot.")))
        return None
    if earlier is None:
        return None
    loss = KeyComparison([], MAX_KEY_LOSS_PERCENT).describe_loss(info, earlier)
    return f"compared with {earlier.get('name')}, it has {loss}" if loss else None
