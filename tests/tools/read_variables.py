# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the names with which the code of the collection may read a public variable."""

import ast
import re

import jinja2
import yaml
from jinja2 import nodes
from tools.checkout import ROOT

PREFIXES = (
    *("alert_delivery_", "alertmanager_routes_", "ca_rotation_", "configuration_", "dr_drill_", "fluent_bit_"),
    *("host_detection_", "log_pipeline_", "monitoring_", "trust_store_", "vault_", "watchdog_", "custodes_"),
)
_CONDITIONS = ("when", "changed_when", "failed_when", "until", "that")


def is_public(name):
    return isinstance(name, str) and name.startswith(PREFIXES) and bool(re.fullmatch(r"[a-z0-9_]*[a-z0-9]", name))


def _iter_templates(value, key=""):
    if isinstance(value, dict):
        for name, item in value.items():
            yield from _iter_templates(item, name)
    elif isinstance(value, list):
        for item in value:
            yield from _iter_templates(item, key)
    elif isinstance(value, str):
        yield f"{{{{ {value} }}}}" if key in _CONDITIONS and "{{" not in value else value


def read_template(text):
    """Return the variables of a template, and the attributes that may be variables of another host."""
    if not ("{" in text and any(prefix in text for prefix in PREFIXES)):
        return set()
    # Unlike Jinja, Ansible keeps the backslashes in a string.
    tree = jinja2.Environment(autoescape=True).parse(text.replace("\\", "/"))
    names = {node.name for node in tree.find_all(nodes.Name)}
    if "hostvars" in names:
        names |= {node.attr for node in tree.find_all(nodes.Getattr)}
        names |= {node.value for node in tree.find_all(nodes.Const)}
    return set(filter(is_public, names))


def read_python(text):
    """Return every string that looks like a public variable."""
    return {
        node.value for node in ast.walk(ast.parse(text)) if isinstance(node, ast.Constant) and is_public(node.value)
    }


def list_names():
    """Return the names by file."""
    found = {}
    for pattern in (
        "playbooks/**/*.yml",
        *(f"roles/*/{part}/**/*.yml" for part in ("tasks", "vars", "defaults", "handlers")),
    ):
        for file in ROOT.glob(pattern):
            templates = _iter_templates(yaml.load(file.read_text(), yaml.CBaseLoader))  # noqa: S506 - it builds only text
            found[file] = set().union(*map(read_template, templates))
    for file in ROOT.glob("roles/*/templates/*"):
        found[file] = read_template(file.read_text())
    for file in ROOT.glob("plugins/**/*.py"):
        found[file] = read_python(file.read_text())
    return found
