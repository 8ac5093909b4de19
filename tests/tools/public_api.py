# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""List the public API, and compare it with the last release. See docs/reference/versioning.md.

python -m tools.public_api     # at a release: write the current API to tests/public_api.json

To break a name on purpose, write its upgrade step into the changelog, and change or delete its line in that file.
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
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.variables import load_registry
from lab.situations import read_rules
from tools.checkout import ROOT, read_galaxy, role_defaults

RECORD = ROOT / "tests" / "public_api.json"
PLUGINS = {"module": "modules", "filter": "filter", "lookup": "lookup"}
WIDER_TYPES = (("int", "float"), ("str", "path"), ("path", "str"))

Api = dict[str, dict[str, Any]]
"""Properties by path, such as ``module/vault_unseal/option/url``: ``{"type": "str"}``."""
Entries = Iterator[tuple[str, dict[str, Any]]]


def _describe(item: Mapping[str, Any], *keys: str) -> dict[str, Any]:
    return {key: item[key] for key in keys if item.get(key) is not None}


def _list_fields(prefix: str, fields: Mapping[str, Any] | None) -> Entries:
    for name, field in (fields or {}).items():
        path = f"{prefix}/{name}"
        plain = {"required": field.get("required") or None, "choices": list(field.get("choices", ())) or None}
        yield path, _describe({**field, **plain}, "type", "elements", "default", "required", "choices")
        yield from ((f"{path}/aliases/{alias}", {}) for alias in field.get("aliases", ()))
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
    yield path, {}
    yield from _list_fields(f"{path}/option", documentation.get("options"))
    yield from _list_fields(f"{path}/return", constants.get("RETURN"))


def list_plugins() -> Entries:
    """Yield the public plugins with their options and results. A name that begins with an underscore is private."""
    for kind, directory in PLUGINS.items():
        for file in ROOT.glob(f"plugins/{directory}/[!_]*.py"):
            yield from _list_plugin(f"{kind}/{file.stem}", file)


def _list_roles_and_playbooks() -> Entries:
    for file in ROOT.glob("roles/*/meta/argument_specs.yml"):
        yield (path := f"role/{file.parts[-3]}"), {}
        defaults = role_defaults(file.parts[-3])
        # A default with a template can change its wording and keep its meaning.
        plain = {name: {"default": value} for name, value in defaults.items() if "{{" not in str(value)}
        for spec in yaml.safe_load(file.read_text())["argument_specs"].values():
            options = {name: option | plain.get(name, {}) for name, option in spec["options"].items()}
            yield from _list_fields(f"{path}/variable", options)
    yield from ((f"variable/{name}", {}) for name in load_registry().list_settings())
    for file in ROOT.glob("playbooks/*.yml"):
        yield (path := f"playbook/{file.stem}"), {}
        for tags in re.findall(r"(?m)^ +tags: (.+)", file.read_text()):
            yield from ((f"{path}/tag/{tag}", {}) for tag in re.findall(r"\w+", tags))


def _list_schema(path: str, schema: Mapping[str, Any]) -> Entries:
    yield path, _describe(schema, "type", "const", "pattern", "$ref")
    yield from ((f"{path}/enum/{value}", {}) for value in schema.get("enum", ()))
    yield from ((f"{path}/required/{name}", {"required": True}) for name in schema.get("required", ()))
    for layout in schema.get("oneOf", ()):
        yield from ((f"{path}/required/{name}", {}) for name in layout.get("required", ()))
    children = {**schema.get("properties", {}), **schema.get("$defs", {})}
    children |= dict(enumerate([*schema.get("oneOf", ()), *schema.get("anyOf", ())]))
    children |= {key: schema[key] for key in ("items", "additionalProperties") if isinstance(schema.get(key), dict)}
    for name, child in children.items():
        yield from _list_schema(f"{path}/{name}", child)


def _list_formats() -> Entries:
    reference = ROOT / "docs" / "reference"
    for file in reference.glob("schemas/*.json"):
        yield from _list_schema(f"schema/{file.name.partition('.')[0]}", json.loads(file.read_text()))
    # `make format` generates the tables of these two pages from the code.
    for name, labels in re.findall(r"(?m)^- `(\w+)`( by .*)?$", (reference / "metrics.md").read_text()):
        yield f"metric/{name}", {}
        yield from ((f"metric/{name}/{label}", {}) for label in re.findall(r"`(\w+)`", labels))
    for cell in re.findall(r"(?m)^\| (`.*?) \|", (reference / "recovery-record.md").read_text()):
        yield from ((f"recovery-record/{name}", {}) for name in re.findall(r"`(\w+)`", cell))


def _list_command(path: str, parser: argparse.ArgumentParser) -> Entries:
    yield path, {}
    for action in parser._actions:
        properties = _describe({**vars(action), "required": action.required or None}, "nargs", "default", "required")
        yield from ((f"{path}/{name}", properties) for name in action.option_strings)
        yield from ((f"{path}/{name}", {}) for name in action.choices or ())
        if isinstance(action, argparse._SubParsersAction):
            for name, subparser in action.choices.items():
                yield from _list_command(f"{path}/{name}", subparser)


def read_api() -> Api:
    """Return the public API of the checkout."""
    api = dict([*_list_roles_and_playbooks(), *_list_formats()])
    api["runtime"] = _describe(yaml.safe_load((ROOT / "meta" / "runtime.yml").read_text()), "requires_ansible")
    api |= list_plugins()
    api |= {f"alert/{rule['alert']}": _describe(rule["labels"], "severity") for rule in read_rules() if "alert" in rule}
    api |= {f"detection-rule/{name}": {"severity": rule.severity} for name, rule in RULES.items()}
    for command in (one for one in COMMANDS if one.name not in ("kit-record", "server-files")):
        command.add_arguments(parser := argparse.ArgumentParser(add_help=False))
        api |= _list_command(f"command/{command.name}", parser)
    return dict(sorted(api.items()))


def _is_compatible(path: str, key: str, before: Mapping[str, Any], after: Mapping[str, Any]) -> bool:
    old, new = before.get(key), after.get(key)
    if key == "default":
        # The default of a role variable is unknown if it is a template.
        return old == new or bool(before.get("required")) or (path.startswith("role/") and None in (old, new))
    if key == "requires_ansible":
        return _parse_version(new.removeprefix(">=")) <= _parse_version(old.removeprefix(">="))
    if key == "required":
        return not new
    if key == "choices":
        return not new or (bool(old) and all(value in new for value in old))
    if key in ("type", "elements") and old and "/return/" not in path:
        return new in (old, "raw", None) or (old, new) in WIDER_TYPES
    return old in (None, new) or (new is None and "/return/" in path)


def list_breaks(released: Api, api: Api) -> list[str]:
    """Return a message for each change that breaks a program."""
    missing = released.keys() - api.keys()
    breaks = {f"{path} is missing" for path in missing if not any(path.startswith(f"{other}/") for other in missing)}
    for path, new in api.items():
        owner = re.sub(r"(/option|/variable|/required)?/[^/]+$", "", path)
        if path not in released:
            if new.get("required") and owner in released:
                breaks.add(f"{path} is new and required")
            continue
        old = released[path]
        for key in old.keys() | new.keys():
            if old.get(key) != new.get(key) and not _is_compatible(path, key, old, new):
                breaks.add(f"{path}: {key} changed from {old.get(key)!r} to {new.get(key)!r}")
    return sorted(breaks)


def read_record() -> tuple[str, Api]:
    """Return the version and the API of the last release."""
    record = json.loads(RECORD.read_text())
    return record["version"], record["api"]


def write_record(version: str, api: Api) -> None:
    """Write the record, with one line for each path."""
    lines = ",\n".join(f"{json.dumps(path)}: {json.dumps(api[path])}" for path in sorted(api))
    RECORD.write_text(f'{{"version": "{version}", "api": {{\n{lines}\n}}}}\n')


def _parse_version(version: str) -> tuple[int, ...]:
    return tuple(map(int, version.split(".")))


def find_lowest_version(released: str, *, has_new_names: bool) -> tuple[int, ...]:
    """Return the lowest version that semantic versioning allows after the released one."""
    major, minor, patch = _parse_version(released)
    return (major, minor + 1, 0) if has_new_names else (major, minor, patch + 1)


def main() -> None:
    """Record the API, unless it breaks that of the last release, or the version in galaxy.yml is too low."""
    version, api = read_galaxy()["version"], read_api()
    last, released = read_record()
    if not re.fullmatch(r"\d+\.\d+\.\d+", version):
        sys.exit(f"Cannot release {version}: the version must be MAJOR.MINOR.PATCH.")
    if breaks := list_breaks(released, api):
        sys.exit("\n".join([f"Cannot release {version}: it breaks programs for an earlier release.", *breaks]))
    if (version, api) == (last, released):
        return
    new_names = api.keys() - released.keys()
    lowest = find_lowest_version(last, has_new_names=bool(new_names))
    if _parse_version(version) < lowest:
        sys.exit(f"Cannot release {version}: the version must be at least {'.'.join(map(str, lowest))}.")
    write_record(version, api)
    print(f"recorded {version} with {len(new_names)} new public names in {RECORD}")


if __name__ == "__main__":
    main()
