# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Build the command that replaces a recovered cluster with the newer state that its recovery has left behind."""

from __future__ import annotations

import json
import re
import shlex
from contextlib import suppress
from typing import Any

from ....base.errors import VaultError
from ....report.commands import format_playbook
from ....vault_api.nodes.cluster import read_cluster
from ....vault_api.nodes.cluster_name import choose_name
from ...catalog.passed_over import list_left_behind
from ...catalog.roll_forward import ACCEPT_VARIABLE
from ...snapshot.chosen import PassedOver
from ..engine.context import Context
from ..engine.settings import Settings


def build_command(context: Context) -> str:
    """Return the command, or "" if no request restores a newer state."""
    settings = context.settings
    newer = next((one for one in list_left_behind(context.state.get("snapshot") or {}) if one["request"]), None)
    if newer is None or settings.is_drill:
        return ""
    variables = {"vault_recovery_snapshot": spell_request(settings, newer), **_name_cluster(context)}
    if settings.accept_unauthenticated_log:
        variables[ACCEPT_VARIABLE] = True
    command = format_playbook("recover_vault", settings.inventories, is_in_kit=settings.is_in_kit)
    words = []
    for name, value in variables.items():
        is_word = isinstance(value, str) and re.fullmatch(r"[\w./:+-]+", value)
        words += ["-e", f"{name}={value}" if is_word else json.dumps({name: value})]
    return f"{command} {shlex.join(words)}"


def spell_request(settings: Settings, newer: PassedOver) -> str:
    """Return the value of vault_recovery_snapshot. No value means a time in a directory, so that run asks again."""
    if not settings.request.is_path:
        return newer["request"]
    return settings.snapshot if newer["is_log"] else f"{newer['store']}/{newer['request']}"


def _name_cluster(context: Context) -> dict[str, Any]:
    """A rehearsal has the name of production, so the command must not fall back to production's nodes."""
    variables: dict[str, Any] = {}
    with suppress(VaultError):
        nodes = read_cluster(context.pollers(context.running)).nodes
        variables["vault_recovery_confirm"] = choose_name(node.cluster_name for node in nodes) or "vault"
    if context.run.kubernetes:
        variables["vault_recovery_kubernetes"] = {
            name: value for name, value in context.run.kubernetes.items() if value
        }
    elif context.settings.nodes:
        variables["vault_recovery_nodes"] = context.nodes
    if context.takes_over is False:
        variables["vault_recovery_takeover"] = False
    if context.state.get("rebuild", {}).get("ca_file"):
        variables["vault_recovery_ca_cert"] = context.settings.ca_cert
    return variables
