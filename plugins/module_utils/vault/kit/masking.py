# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Recognize a kit from before 1.5.0, whose runs are partly unreadable with ansible-core 2.22 or newer."""

from __future__ import annotations

import shlex
from pathlib import Path

from .location import MARKER

_META = "collections/ansible_collections/custodes/security_dr/meta"
_EXCLUDES_MASKING = b"ansible-core>=2.19,<2.22"


def describe_masking(kit: Path) -> list[str]:
    """Return how to get a readable kit, if `kit` is one whose release did not support Ansible's masking."""
    if not (kit / MARKER).is_file() or _supports_masking(kit):
        return []
    renew = shlex.join(["ansible-playbook", "custodes.security_dr.protect_vault", "-e", f"vault_kit_directory={kit}"])
    notice = (
        f"The recovery kit {kit} is from before 1.5.0. It still recovers, but this ansible-core hides some of its "
        "names and paths. If the cluster is lost, use the older ansible-core that the kit's page installs. Otherwise, "
        f"get a readable kit with this command and your inventory, outside of the kit: {renew}"
    )
    return [notice]


def _supports_masking(kit: Path) -> bool:
    try:
        return _EXCLUDES_MASKING not in (kit / _META / "controller-requirements.txt").read_bytes()
    except OSError:
        # The first releases had no such file.
        return False
