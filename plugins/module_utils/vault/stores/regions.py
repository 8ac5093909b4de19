# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide whether the region of an S3 store names a place."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

_PLACEHOLDERS = ("us-east-1", "auto", "default", "garage")
"""Other services use these regions wherever they run, because a signature needs one."""


def is_aws(options: Mapping[str, Any]) -> bool:
    """Return whether a store is in Amazon's own S3."""
    endpoint = options.get("endpoint_url") or "https://s3.amazonaws.com"
    return options["type"] == "s3" and bool(re.search(r"\.amazonaws\.(com|com\.cn|eu)(:\d+)?/?$", endpoint))


def get_place(options: Mapping[str, Any], region: str) -> str:
    """Return the region, or "" if it does not show where this store is."""
    return "" if region in _PLACEHOLDERS and not is_aws(options) else region
