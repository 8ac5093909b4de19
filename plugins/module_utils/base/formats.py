# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check the version of a stored JSON object, which is in its field ``format``."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from .disk.files import damaged_file_error
from .errors import NewerFormatError


def check_format(content: Mapping[str, Any], source: object, newest: int) -> None:
    """Raise FileError unless this release reads the version. An object without the field has version 1."""
    version = content.get("format")
    if version is None:
        return
    if not isinstance(version, int) or isinstance(version, bool):
        raise damaged_file_error(str(source), f"its format is {version!a:.40}, not an integer")
    if version > newest:
        raise NewerFormatError(
            f"Cannot read {source}: it has format {version}, but the newest format that this release reads is "
            f"{newest}. The file was not changed. Upgrade custodes.security_dr."
        )
