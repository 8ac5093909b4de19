# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the stores in the configuration of an agent. A person may have written the file."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from .spec import StoreSpec, read_stores


def read_destinations(config: Mapping[str, Any]) -> list[StoreSpec]:
    """Return the stores in snapshot.json. Raises StoreError."""
    return read_stores(config.get("destinations"), "destinations")


def read_tested_stores(config: Mapping[str, Any]) -> list[StoreSpec]:
    """Return the stores in restore-test.json. Raises StoreError."""
    return read_stores(config["stores"], "stores")
