# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The format versions of the files that a drill stores."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from ...base.errors import FileError

SCHEMA_VERSION = 1
"""Version of the records, the journal, the state of a fault and the state of the DR cluster."""


def check_version(content: Mapping[str, Any], file: Path) -> None:
    """Raise FileError if a file has an unknown version. A file without a version has version 1."""
    version = content.get("schema_version", 1)
    if version != SCHEMA_VERSION:
        raise FileError(
            f"Cannot read {file}: it has schema_version {version!r:.40}, and this release reads only version "
            f"{SCHEMA_VERSION}. The file was not changed. Use the release of the collection that wrote the file."
        )
