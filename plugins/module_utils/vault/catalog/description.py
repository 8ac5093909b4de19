# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Describe a snapshot file for a module result."""

from __future__ import annotations

from pathlib import Path

from ...base.disk.files import explain
from ...base.errors import FileError, SnapshotError
from ..snapshot.chosen import ChosenSnapshot, describe_content
from ..snapshot.manifest import read_manifest, verify
from ..snapshot.names import format_taken_at
from .copies import get_time


def describe(path: Path) -> ChosenSnapshot:
    """Verify a file. Raises FileError if it does not exist or cannot be read."""
    try:
        info = verify(path)
    except SnapshotError as error:
        return {"path": str(path), "verified": False, "problem": str(error)}
    except OSError as error:
        raise FileError(f"Cannot read the snapshot {path}: {explain(error)}. Check the path and its owner.") from error
    manifest = read_manifest(path)
    return {
        "path": str(path),
        "verified": True,
        "problem": None,
        "taken_at": format_taken_at(get_time(manifest, info.written_at)),
        "manifest": manifest,
        **describe_content(info),
    }
