# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""List the public API, and compare it with the last release. See docs/reference/versioning.md.

python -m tools.public_api     # at a release: record the current API in tests/public_api.json
"""

from __future__ import annotations

import argparse
import ast
import json
import re
import runpy
import sys
from collections.abc import Iterator, Mapping
from functools import cache
from pathlib import Path
from typing import Any

import yaml
from ansible.utils.vars import merge_hash
from ansible_collections.custodes.security_dr.plugins.module_utils.agent.cli import COMMANDS
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.rules import RULES
from lab.situations import read_rules
from tools.checkout import ROOT, read_galaxy, role_defaults

RELEASED = ROOT / "tests" / "public_api.json"
SECTIONS = {
    "added": ("minor_changes", "major_changes", "breaking_changes"),
    "added as required": ("breaking_changes",),
    "changed": ("breaking_changes",),
    "removed": ("removed_features", "breaking_changes"),
}
"""Changelog sections that can announce each kind of change."""

Api = dict[str, str]
"""Properties by path, such as ``module/vault_unseal/option/url``: ``type=str``."""
Entries = Iterator[tuple[str, str]]


def _describe(item: Mapping[str, Any], *keys: str) -> str:
    return " ".join(f"{key}={item[key]}" for key in keys if item.get(key) is not None)


def _list_fields(prefix: str, fields: Mapping[str, Any] | None) -> Entries:
    for name, field in (fields or {}).items():
        path, field = f"{prefix}/{name}", {**field, "required": field.get("required") or None}  # noqa: PLW2901
        yield path, _describe(field, "type", "elements", "default", "required")
        yield from ((f"{path}/{kind}/{value}", "") for kind in ("choices", "aliases") for value in field.get(kind, ()))
        yield from _list_fields(path, field.get("suboptions") or field.get("options") or field.get("contains"))


@cache
def _load_fragment(name: str) -> Any:
    file, _dot, part = name.removeprefix("custodes.security_dr.").partition(".")
    fragments = runpy.run_path(str(ROOT / "plugins" / "doc_fragments" / f"{file}.py"))["ModuleDocFragment"]
    return yaml.safe_load(getattr(fragments, part.upper() or "DOCUMENTATION"))


def _list_plugin(path: str, file: Path) -> Entries:
    constants = {
        name: yaml.safe_load(ast.literal_eval(node.value))
        for node in ast.parse(file.read_text()).body
        if isinstance(node, ast.Assign) and (name := getattr(node.targets[0], "id", "")) in ("DOCUMENTATION", "RETURN")
    }
    documentation = constants["DOCUMENTATION"]
    for fragment in documentation.get("extends_documentation_fragment", ()):
        documentation = merge_hash(_load_fragment(fragment), documentation)
    yield path, ""
    yield from _list_fields(f"{path}/option", documentation.get("options"))
    yield from _list_fields(f"{path}/return", constants["RETURN"])


def _list_roles_and_playbooks() -> Entries:
    for file in ROOT.glob("roles/*/meta/argument_specs.yml"):
        yield (path := f"role/{file.parts[-3]}"), ""
        defaults = role_defaults(file.parts[-3])
        # A default with a template can change its wording and keep its meaning.
        plain = {name: {"default": value} for name, value in defaults.items() if "{{" not in str(value)}
        for spec in yaml.safe_load(file.read_text())["argument_specs"].values():
            options = {name: option | plain.get(name, {}) for name, option in spec["options"].items()}
            yield from _list_fields(f"{path}/variable", options)
    for file in ROOT.glob("playbooks/*.yml"):
        yield (path := f"playbook/{file.stem}"), ""
        header, _start, plays = file.read_text().partition("\n- name:")
        for name in re.findall(r"(?<![.\w/])[a-z]+(?:_[a-z0-9]+)+\b(?![./]\w)", header):
            if re.search(rf"(?<![.\w]){name}\b", plays):
                yield f"{path}/variable/{name}", ""


def _list_schema(path: str, schema: Mapping[str, Any]) -> Entries:
    yield path, _describe(schema, "type", "const", "pattern", "$ref")
    yield from ((f"{path}/enum/{value}", "") for value in schema.get("enum", ()))
    yield from ((f"{path}/required/{name}", "required=True") for name in schema.get("required", ()))
    children = {**schema.get("properties", {}), **schema.get("$defs", {})}
    children |= dict(enumerate([*schema.get("oneOf", ()), *schema.get("anyOf", ())]))
    children |= {key: schema[key] for key in ("items", "additionalProperties") if isinstance(schema.get(key), dict)}
    for name, child in children.items():
        yield from _list_schema(f"{path}/{name}", child)


def _list_formats() -> Entries:
    reference = ROOT / "docs" / "reference"
    for file in reference.glob("schemas/*.json"):
        yield from _list_schema(f"schema/{file.name.partition('.')[0]}", json.loads(file.read_text()))
    # Other tests compare these two pages with the code.
    for name, labels in re.findall(r"(?m)^\| `(\w+)` \|(.*?)\|", (reference / "metrics.md").read_text()):
        yield f"metric/{name}", ""
        yield from ((f"metric/{name}/{label}", "") for label in re.findall(r"`(\w+)`", labels))
    for cell in re.findall(r"(?m)^\| (`.*?) \|", (reference / "recovery-record.md").read_text()):
        yield from ((f"recovery-record/{name}", "") for name in re.findall(r"`(\w+)`", cell))


def _list_command(path: str, parser: argparse.ArgumentParser) -> Entries:
    yield path, ""
    for action in parser._actions:
        properties = _describe({**vars(action), "required": action.required or None}, "nargs", "default", "required")
        yield from ((f"{path}/{name}", properties) for name in action.option_strings)
        yield from ((f"{path}/{name}", "") for name in action.choices or ())
        if isinstance(action, argparse._SubParsersAction):
            for name, subparser in action.choices.items():
                yield from _list_command(f"{path}/{name}", subparser)


def read_api() -> Api:
    """Return the public API of the checkout."""
    api = dict([*_list_roles_and_playbooks(), *_list_formats()])
    api["requires_ansible"] = yaml.safe_load((ROOT / "meta" / "runtime.yml").read_text())["requires_ansible"]
    for kind, directory in (("module", "modules"), ("filter", "filter")):
        for file in ROOT.glob(f"plugins/{directory}/[!_]*.py"):
            api |= _list_plugin(f"{kind}/{file.stem}", file)
    api |= {f"alert/{rule['alert']}": _describe(rule["labels"], "severity") for rule in read_rules() if "alert" in rule}
    api |= {f"detection-rule/{name}": f"severity={rule.severity}" for name, rule in RULES.items()}
    for command in COMMANDS:
        command.add_arguments(parser := argparse.ArgumentParser(add_help=False))
        api |= _list_command(f"command/{command.name}", parser)
    return dict(sorted(api.items()))


def read_fragments() -> list[dict[str, list[str]]]:
    """Return the changelog fragments of the next release."""
    return [yaml.safe_load(file.read_text()) for file in ROOT.glob("changelogs/fragments/*.y*ml")]


def compare(old: Api, new: Api) -> dict[str, str]:
    """Return the kind of change, a key of SECTIONS, by path. Omit the children of an added or a removed item."""
    changes = dict.fromkeys(old.keys() - new.keys(), "removed")
    changes |= {path: "added as required" if "required=" in new[path] else "added" for path in new.keys() - old.keys()}
    parents = tuple(f"{path}/" for path in changes)
    changes |= {path: "changed" for path in old.keys() & new.keys() if old[path] != new[path]}
    return {path: kind for path, kind in sorted(changes.items()) if not path.startswith(parents)}


def list_unannounced(old: Api, new: Api, fragments: list[dict[str, list[str]]]) -> list[str]:
    """Return a message for each change that no changelog fragment names in a suitable section."""
    messages = []
    for path, kind in compare(old, new).items():
        name = f"``{path.rpartition('/')[2]}``"
        if not any(name in str(fragment.get(section)) for fragment in fragments for section in SECTIONS[kind]):
            detail = f" from '{old[path]}' to '{new[path]}'" if kind == "changed" else ""
            messages.append(
                f"{path} was {kind}{detail}. If you intend this, write {name} under {SECTIONS[kind][0]} in a "
                "changelog fragment. See docs/reference/versioning.md."
            )
    return messages


def find_lowest_version(released: str, changes: Mapping[str, str]) -> tuple[int, ...]:
    """Return the lowest version that semantic versioning allows for these changes."""
    major, minor, patch = map(int, released.split("."))
    if set(changes.values()) - {"added"}:
        return major + 1, 0, 0
    return (major, minor + 1, 0) if changes else (major, minor, patch)


def main() -> None:
    """Record the API, unless a change is not in the changelog, or the version in galaxy.yml is too low."""
    version, api = read_galaxy()["version"], read_api()
    if not re.fullmatch(r"\d+\.\d+\.\d+", version):
        sys.exit(f"Cannot release {version}: the version must be MAJOR.MINOR.PATCH.")
    if RELEASED.exists():
        released = json.loads(RELEASED.read_text())
        changes, fragments = compare(released["api"], api), read_fragments()
        if messages := list_unannounced(released["api"], api, fragments):
            sys.exit("\n".join(messages))
        changes |= {name: "in a fragment" for fragment in fragments for name in SECTIONS["removed"] if name in fragment}
        lowest = find_lowest_version(released["version"], changes)
        if tuple(map(int, version.split("."))) < lowest:
            needed = ".".join(map(str, lowest))
            sys.exit(f"Cannot release {version}: these changes need {needed}.\n{yaml.safe_dump(changes)}")
    RELEASED.write_text(json.dumps({"version": version, "api": api}, indent=0) + "\n")
    print(f"recorded {len(api)} public names of {version} in {RELEASED.relative_to(ROOT)}")


if __name__ == "__main__":
    main()
