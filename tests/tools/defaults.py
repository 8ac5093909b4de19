# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Copy each default from its one source to the places that must repeat it.

The source is the declaration in Python if there is one, or else the role's defaults. For a variable without a role, it
is the first ``VARIABLE | default(VALUE)`` in the playbooks. A copy that has the right value keeps its spelling.
"""

from __future__ import annotations

import json
import re
from dataclasses import asdict
from pathlib import Path
from typing import Any

import jinja2
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment import settings as monitoring
from ansible_collections.custodes.security_dr.plugins.module_utils.settings.declaration import Basis
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.lock import RECOVERY_LOCK
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection import settings as protection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.procedure_options import (
    QuorumOptions,
    RestoreOptions,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.settings import Settings
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.variables import load_registry
from tools.checkout import ROOT, role_defaults

Defaults = dict[str, Any]

_GROUPS = (
    protection.HostSettings,
    protection.PodSettings,
    protection.RestoreTestSettings,
    monitoring.AssessmentSettings,
)
_VALUE = r"(?P<value>\d+(?:\.\d+)?\b|(?<=['`])/[^'`\n]+(?=['`][).,]))"
"""A number, or an absolute path in quotation marks. Another text may differ on purpose, such as a pattern of hosts."""
_FALLBACK = re.compile(rf"\b(?P<name>\w+) \| default\('?{_VALUE}")
_COPIES = (
    _FALLBACK,
    re.compile(rf"(?m)^(?P<name>vault_recovery_rpo): .*\| default\({_VALUE}"),
    re.compile(r'(?m)^ +(?P<name>\w+): .* Default: (?!the |\./)(?P<value>.+)(?=\."$)'),
    re.compile(rf"`(?P<name>\w+)`(?:, by default | \(by default | \(default:? )`?{_VALUE}"),
)
_FILES = ("meta/variables.yml", "playbooks/**/*.yml", "roles/*/*/*.yml", "roles/*/README.md", "docs/**/*.md")


def list_declared() -> Defaults:
    """Return the defaults that Python declares, by the name of their variable."""
    declared = {"vault_recovery_lock_path": RECOVERY_LOCK}
    of_recovery = {**asdict(Settings("")), **asdict(RestoreOptions())}
    # The role finds the first two on the controller, and the key shares have no variable of the role.
    for name in ("directory", "ca_cert", "key_shares"):
        del of_recovery[name]
    declared |= {f"vault_recovery_{name}": value for name, value in of_recovery.items()}
    declared |= {f"vault_quorum_{name}": value for name, value in asdict(QuorumOptions()).items()}
    for group in _GROUPS:
        declared |= {one.variable: one.get_default(Basis({})) for one in group.list_settings()}
    return declared


def list_defaults() -> Defaults:
    """Return each default from its source."""
    defaults: Defaults = {}
    variables = load_registry().list_settings()
    for file in sorted(ROOT.glob("playbooks/*.yml")):
        for match in _FALLBACK.finditer(file.read_text()):
            if match["name"] in variables:
                defaults.setdefault(match["name"], match["value"])
    for role in sorted(ROOT.glob("roles/*")):
        defaults |= _read_role(role)
    return defaults | list_declared()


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
        return {match[1]: node for name, node in members.items() if (match := re.fullmatch(r"__(\w+)_default", name))}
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


def _update_copies(text: str, defaults: Defaults) -> str:
    def update(match: re.Match[str]) -> str:
        value = defaults.get(match["name"])
        if not value or isinstance(value, (list, dict)) or _is_template(value):
            return match[0]
        return match[0].removesuffix(match["value"]) + _format(value).strip('"')

    for pattern in _COPIES:
        text = pattern.sub(update, text)
    return text


def generate() -> dict[Path, str]:
    """Return the new text of each file that has an outdated default."""
    defaults, texts = list_defaults(), {}
    for path in sorted({path.resolve() for pattern in _FILES for path in ROOT.glob(pattern)}):
        old = path.read_text()
        text = _update_copies(old, defaults)
        if any(map(path.match, ("defaults/main.yml", "vars/main.yml", "meta/argument_specs.yml"))):
            text = _update_values(path, text, defaults)
        if text != old:
            texts[path] = text
    return texts
