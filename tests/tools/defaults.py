# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Copy each default from its one source to the defaults and the argument spec of its role.

The source is the declaration in Python if there is one, or else the role's defaults. A copy that has the right value
keeps its spelling, and a template stays.
"""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import jinja2
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.drill import settings as drill
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment import settings as monitoring
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.rotation import settings as rotation
from ansible_collections.custodes.security_dr.plugins.module_utils.settings.declaration import Basis
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.lock import RECOVERY_LOCK
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection import settings as protection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine import settings as recovery
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.procedure_options import (
    QuorumOptions,
    RestoreOptions,
)
from tools.checkout import ROOT, role_defaults

Defaults = dict[str, Any]

_GROUPS = (
    protection.HostSettings,
    protection.PodSettings,
    protection.RestoreTestSettings,
    monitoring.AssessmentSettings,
    recovery.Settings,
    RestoreOptions,
    QuorumOptions,
    drill.Settings,
    rotation.Settings,
    rotation.PreflightSettings,
    rotation.HostSettings,
)
_FILES = ("defaults/main.yml", "vars/main.yml", "meta/argument_specs.yml")


def list_defaults() -> Defaults:
    """Return each default from its source."""
    defaults: Defaults = {}
    for role in sorted(ROOT.glob("roles/*")):
        defaults |= _read_role(role)
    for group in _GROUPS:
        defaults |= {one.variable: one.get_default(Basis({})) for one in group.list_settings()}
    return defaults | {"vault_recovery_lock_path": RECOVERY_LOCK}


def _read_role(role: Path) -> Defaults:
    defaults: Defaults = role_defaults(role.name)
    for name, value in defaults.items():
        if value == f"{{{{ __{name}_default }}}}":
            hidden = yaml.safe_load((role / "vars" / "main.yml").read_text())[f"__{name}_default"]
            defaults[name] = jinja2.Template(hidden).render() if isinstance(hidden, str) else hidden
    return defaults


def _format(value: Any) -> str:
    is_whole = isinstance(value, float) and value.is_integer()
    return json.dumps(int(value) if is_whole else value)


def _is_template(value: Any) -> bool:
    return "{{" in str(value)


def _get_members(node: yaml.Node) -> dict[str, yaml.Node]:
    return {key.value: value for key, value in node.value}


def _find_values(path: Path, text: str) -> dict[str, yaml.Node]:
    """Return the nodes that hold a default in a role's file, by the name of their variable."""
    members = _get_members(yaml.compose(text))
    if path.parent.name == "defaults":
        return members
    if path.parent.name == "vars":
        hidden = [name for name in members if name.endswith("_default")]
        return {name.removeprefix("__").removesuffix("_default"): members[name] for name in hidden}
    values = {}
    for entry_point in _get_members(members["argument_specs"]).values():
        for name, option in _get_members(_get_members(entry_point)["options"]).items():
            if node := _get_members(option).get("default"):
                values[name] = node
    return values


def _find_end(node: yaml.Node) -> int:
    """The end mark of a block is after the comments that follow it."""
    if isinstance(node, yaml.ScalarNode) or node.flow_style:
        return node.end_mark.index
    last = node.value[-1]
    return _find_end(last[1] if isinstance(node, yaml.MappingNode) else last)


def _update_values(path: Path, text: str, defaults: Defaults) -> str:
    nodes = sorted(_find_values(path, text).items(), key=lambda item: item[1].start_mark.index, reverse=True)
    for name, node in nodes:
        written, value = yaml.safe_load(yaml.serialize(node)), defaults[name]
        if written != value and not _is_template(written) and not _is_template(value):
            text = text[: node.start_mark.index] + _format(value) + text[_find_end(node) :]
    return text


def generate() -> dict[Path, str]:
    """Return the new text of each file that has an outdated default."""
    defaults, texts = list_defaults(), {}
    for path in sorted(path for name in _FILES for path in ROOT.glob(f"roles/*/{name}")):
        old = path.read_text()
        if (text := _update_values(path, old, defaults)) != old:
            texts[path] = text
    return texts
