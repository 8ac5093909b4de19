# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Provide a private directory in which a program validates a file before the file is installed."""

from __future__ import annotations

import tempfile

from .errors import CustodesError
from .files import explain
from .paths import make_temporary_directory


def make_validation_directory(
    prefix: str, error_type: type[CustodesError], outcome: str = "Nothing was changed"
) -> str:
    """Create a directory with mode 0700 in TMPDIR, and return its path. The caller removes it.

    Raises `error_type` with a message that includes `outcome`.
    """
    parent = tempfile.gettempdir()
    try:
        return make_temporary_directory(parent, prefix)
    except OSError as error:
        raise error_type(
            f"Cannot create a temporary directory in {parent}: {explain(error)}. {outcome}. Set TMPDIR to another "
            "directory."
        ) from error
