# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keep a deployment from breaking mounts unnoticed."""

from __future__ import annotations

from collections.abc import Sequence

from ...report.model import Fix, Note, OpenPoint, Remark
from ...report.risk_kinds import KINDS
from ...report.risks import Risk
from ..client import VaultClient
from ..nodes.health import NodeHealth
from ..products import parse_version
from ..survey import Survey
from .dead import format_mounts, is_dead, list_lacking, predict_dead


def removes_plugins(nodes: Sequence[NodeHealth], product: str, version: str) -> bool:
    """Return whether the new version lacks a plugin that a running node has."""
    return any(list_lacking(product, version) - list_lacking(node.product, node.version) for node in nodes)


def list_risks(client: VaultClient, product: str, version: str) -> list[Risk]:
    """Return the risk that the new version lacks the plugin of a working mount, or nothing. Raises VaultError."""
    survey = Survey(client)
    dying = [mount for mount in predict_dead(survey.mounts(), product, version) if not is_dead(survey, mount)]
    if not dying:
        return []
    text = (
        f"{_name_release(product, version)} lacks the plugins of {format_mounts(dying)}. These mounts would stop "
        "working, and the present version may not run on the data afterward."
    )
    return [Risk(f"dead_mounts:{_name_version(version)}", text)]


def describe_unknown_risk(product: str, version: str, reason: str) -> Risk:
    """Return the risk of a new version whose effect on the mounts cannot be checked."""
    text = f"{_name_release(product, version)} removes built-in plugins, and the mounts cannot be listed. {reason}"
    return Risk(f"unchecked_mounts:{_name_version(version)}", text)


def list_open_points(client: VaultClient) -> list[OpenPoint]:
    """Return an open point if a mount is dead after a restart. Raises VaultError."""
    survey = Survey(client)
    dead = [mount for mount in survey.mounts() if is_dead(survey, mount)]
    if not dead:
        return []
    text = f"The nodes were restarted and serve requests, but the plugins of {format_mounts(dead)} do not run."
    return [OpenPoint(text, Fix("Install these plugins. Do not disable a mount: that deletes its data."))]


def describe_unchecked(reason: str, *, is_upgrade: bool) -> Remark:
    """Return the remark for mounts that cannot be listed after a restart. The same version has the same plugins."""
    if is_upgrade:
        text = f"The nodes run another version, and it is not known whether every mount works. {reason}"
        return OpenPoint(text, Fix("Read from each mount. Before the next upgrade, log in or set vault_server_auth."))
    return Note(f"The mounts were not tested after the restart. {reason}", Fix(KINDS["unchecked_mounts"].remedy))


def _name_release(product: str, version: str) -> str:
    return f"{product} {_name_version(version)}"


def _name_version(version: str) -> str:
    return ".".join(map(str, parse_version(version)))
