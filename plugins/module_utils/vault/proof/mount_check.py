# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the dead mounts of a restored node, and tell whether the node or the snapshot is the cause."""

from __future__ import annotations

from typing import NamedTuple

from ...base.errors import VaultPermissionError
from ...report.model import Note
from ...vault_api.mounts.dead import format_mounts, is_dead, is_external
from ...vault_api.nodes.health import read_health
from ...vault_api.survey import Survey
from ..sandbox.node import Restored
from ..snapshot.manifest import known_dependencies

_SECONDS = 300


class MountCheck(NamedTuple):
    """A problem means that a recovery with the node's program would lose mounts."""

    problems: list[str]
    notes: list[Note]


def check_mounts(node: Restored) -> MountCheck:
    """Test each mount of the root namespace. Raises VaultError."""
    survey, manifest = Survey(node.client, _SECONDS), node.snapshot.manifest or {}
    try:
        mounts = survey.mounts()
    except VaultPermissionError:
        mounts = known_dependencies(manifest)["mounts"]
    dead = [mount for mount in mounts if is_dead(survey, mount)]
    external, built_in = ([mount for mount in dead if is_external(mount) is wanted] for wanted in (True, False))
    check, health = MountCheck([], []), read_health(node.client, use_token=False)
    if external:
        check.notes.append(Note(f"The external plugins of {format_mounts(external)} do not run on the restored node."))
    if built_in and health.version == manifest.get("vault_version"):
        check.notes.append(Note(f"The cluster's own version lacks the plugins of {format_mounts(built_in)}."))
    elif built_in:
        check.problems.append(f"{health.product} {health.version} lacks the plugins of {format_mounts(built_in)}.")
    return check
