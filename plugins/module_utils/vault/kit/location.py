# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the recovery kit that a run of Ansible is inside of."""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path

from ...base.disk.files import read_json
from ...base.errors import FileError

MARKER = "kit.json"
"""Has ``format``, ``cluster_id``, ``cluster_name``, and in ``files`` the SHA-256 of each file as it was written.

``revisions`` names the last contents of the kit, oldest first, and ``generation`` is that of the kit key.
``is_partial`` marks a kit that lacks the large files of its content.
"""


def find_kit(inventory_sources: Iterable[str] = ()) -> Path | None:
    """Return the working directory if it is a kit, or else the kit that has an inventory of the run, or None.

    Args:
        inventory_sources: the variable ``ansible_inventory_sources``. Its paths are absolute.
    """
    inventories = [Path(str(source)) for source in inventory_sources]
    beside_inventories = [path.parent for path in inventories if path.is_absolute()]
    return next(filter(_is_kit, [Path.cwd(), *beside_inventories]), None)


def read_cluster_name(kit: Path) -> str:
    """Return the name of the kit's cluster. Raises FileError."""
    return str(read_json(kit / MARKER).get("cluster_name") or "")


def _is_kit(directory: Path) -> bool:
    try:
        return "cluster_id" in read_json(directory / MARKER)
    except (OSError, FileError):
        return False
