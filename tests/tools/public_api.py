# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""List the public API, and compare it with every release. See docs/reference/versioning.md.

python -m tools.public_api     # at a release: add a record of the current API to tests/public_api/
"""

from __future__ import annotations

import argparse
import ast
import json
import re
import runpy
import sys
from collections.abc import Iterable, Iterator, Mapping
from functools import cache
from pathlib import Path
from typing import Any

import yaml
from ansible.utils.vars import merge_hash
from ansible_collections.custodes.security_dr.plugins.module_utils.agent.cli import COMMANDS
from ansible_collections.custodes.security_dr.plugins.module_utils.base import renamed
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.rules import RULES
from lab.situations import read_rules
from tools.checkout import ROOT, read_galaxy, role_defaults

RECORDS = ROOT / "tests" / "public_api"
PLUGINS = {"module": "modules", "filter": "filter", "lookup": "lookup"}
WIDER_TYPES = {("int", "float"), ("str", "path"), ("path", "str")}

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


def _list_roles_and_playbooks() -> Entries:
    for file in ROOT.glob("roles/*/meta/argument_specs.yml"):
        yield (path := f"role/{file.parts[-3]}"), {}
        defaults = role_defaults(file.parts[-3])
        # A default with a template can change its wording and keep its meaning.
        plain = {name: {"default": value} for name, value in defaults.items() if "{{" not in str(value)}
        for spec in yaml.safe_load(file.read_text())["argument_specs"].values():
            options = {name: option | plain.get(name, {}) for name, option in spec["options"].items()}
            yield from _list_fields(f"{path}/variable", options)
            yield from ((f"variable/{name}", {}) for name in options)
    for file in ROOT.glob("playbooks/*.yml"):
        yield (path := f"playbook/{file.stem}"), {}
        header, _start, plays = file.read_text().partition("\n- name:")
        for name in re.findall(r"(?<![.\w/])[a-z]+(?:_[a-z0-9]+)+\b(?![./]\w)", header):
            if re.search(rf"(?<![.\w]){name}\b", plays):
                yield f"variable/{name}", {}
        for tags in re.findall(r"(?m)^ +tags: (.+)", plays):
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
    # Other tests compare these two pages with the code.
    for name, labels in re.findall(r"(?m)^\| `(\w+)` \|(.*?)\|", (reference / "metrics.md").read_text()):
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
    for kind, directory in PLUGINS.items():
        for file in ROOT.glob(f"plugins/{directory}/[!_]*.py"):
            api |= _list_plugin(f"{kind}/{file.stem}", file)
    api |= {f"alert/{rule['alert']}": _describe(rule["labels"], "severity") for rule in read_rules() if "alert" in rule}
    api |= {f"detection-rule/{name}": {"severity": rule.severity} for name, rule in RULES.items()}
    for command in COMMANDS:
        command.add_arguments(parser := argparse.ArgumentParser(add_help=False))
        api |= _list_command(f"command/{command.name}", parser)
    return dict(sorted(api.items()))


def _list_tree(api: Api, path: str) -> Api:
    """Return an item and its children, by the rest of their paths."""
    return {key[len(path) :]: value for key, value in api.items() if key == path or key.startswith(f"{path}/")}


def list_earlier_names(api: Api) -> Iterator[tuple[str, str]]:
    """Yield each earlier path that meta/runtime.yml or renamed.py provides, and today's path."""
    tables = {
        "alert": renamed.ALERTS,
        "metric": renamed.METRICS,
        "detection-rule": renamed.DETECTION_RULES,
        "variable": renamed.VARIABLES,
    }
    tables |= {f"{path}/variable": renamed.VARIABLES for path in api if re.fullmatch(r"role/\w+", path)}
    for parent, table in tables.items():
        yield from ((f"{parent}/{earlier}", f"{parent}/{today}") for earlier, today in table.items())
    source = "".join(file.read_text() for file in ROOT.glob("plugins/*/*.py"))
    for module, table in renamed.RESULTS.items():
        if f'RESULTS["{module}"]' in source:
            for earlier, today in table.items():
                path = f"module/{module}/return/{earlier.replace('.', '/')}"
                yield path, f"{path.rpartition('/')[0]}/{today}"
    # Redirects come last, so that an earlier module has the earlier results of its successor.
    routing = yaml.safe_load((ROOT / "meta" / "runtime.yml").read_text()).get("plugin_routing", {})
    for kind, directory in PLUGINS.items():
        for name, route in routing.get(directory, {}).items():
            if "redirect" in route:
                yield f"{kind}/{name}", f"{kind}/{route['redirect'].rpartition('.')[2]}"


def add_earlier_names(api: Api, names: Iterable[tuple[str, str]]) -> Api:
    """Return the API with each item also under its aliases and its earlier paths."""
    aliases = [path.split("/aliases/") for path in api if "/aliases/" in path]
    # Children come first, so that the copy of their parent has their aliases too.
    aliases.sort(key=lambda alias: -alias[0].count("/"))
    provided = dict(api)
    for earlier, today in [*((f"{path.rpartition('/')[0]}/{name}", path) for path, name in aliases), *names]:
        provided = {earlier + rest: value for rest, value in _list_tree(provided, today).items()} | provided
    return provided


def _is_compatible(path: str, key: str, before: Mapping[str, Any], after: Mapping[str, Any]) -> bool:
    old, new = before.get(key), after.get(key)
    if key == "default":
        # The default of a role variable is unknown if it is a template.
        return old == new or bool(before.get("required")) or (path.startswith("role/") and None in (old, new))
    if key == "required":
        return not new
    if key == "choices":
        return not new or (bool(old) and all(value in new for value in old))
    if key in ("type", "elements") and old and "/return/" not in path:
        return new in (old, "raw", None) or (old, new) in WIDER_TYPES
    return old in (None, new) or (new is None and "/return/" in path)


def list_breaks(old: Api, provided: Api, releases: Iterable[Api] = ()) -> list[str]:
    """Return a message for each change that breaks a program.

    Args:
        old: the API of one release.
        provided: today's API with its earlier names. All names of an item have the same object as their value.
        releases: the APIs of all releases. If their defaults differ, today's default is one of them, or computed.
    """
    defaults: dict[int, list[Any]] = {}
    for api in releases:
        for path in api.keys() & provided.keys():
            defaults.setdefault(id(provided[path]), []).append(api[path].get("default"))
    missing = old.keys() - provided.keys()
    breaks = [f"{path} is missing" for path in missing if not any(path.startswith(f"{other}/") for other in missing)]
    for path in old.keys() & provided.keys():
        for key in old[path].keys() | provided[path].keys():
            before, after = old[path].get(key), provided[path].get(key)
            released = defaults.get(id(provided[path]), []) if key == "default" else []
            if before == after or (any(value != before for value in released) and after in (*released, None)):
                continue
            if not _is_compatible(path, key, old[path], provided[path]):
                breaks.append(f"{path}: {key} changed from {before!r} to {after!r}")
    known = {id(provided[path]) for path in old.keys() & provided.keys()}
    for path, item in provided.items():
        owner = re.sub(r"(/option|/variable|/required)?/[^/]+$", "", path)
        if item.get("required") and id(item) not in known and owner in old:
            breaks.append(f"{path} is new and required")
    return sorted(breaks)


def read_releases() -> dict[str, Any]:
    """Return the version and the API of each release, by the name of its record."""
    return {file.stem: json.loads(file.read_text()) for file in sorted(RECORDS.glob("*.json"))}


def compare_with_releases(api: Api) -> dict[str, list[str]]:
    """Return the breaking changes by the name of the release."""
    kept: Api = {f"module/{module}/return/{key}": {} for module, key in renamed.KEPT_RESULTS}
    provided = add_earlier_names(api | kept, list_earlier_names(api))
    apis = {name: release["api"] for name, release in read_releases().items()}
    return {name: list_breaks(old, provided, apis.values()) for name, old in apis.items()}


def write_record(name: str, version: str, api: Api) -> None:
    """Write the record of a release, with one line for each item."""
    lines = ",\n".join(f"{json.dumps(path)}: {json.dumps(item)}" for path, item in api.items())
    (RECORDS / f"{name}.json").write_text(f'{{"version": "{version}", "api": {{\n{lines}\n}}}}\n')


def _parse_version(version: str) -> tuple[int, ...]:
    return tuple(map(int, version.split(".")))


def find_lowest_version(released: str, old: Api, api: Api) -> tuple[int, ...]:
    """Return the lowest version that semantic versioning allows for the release after `released`."""
    major, minor, patch = _parse_version(released)
    return (major, minor + 1, 0) if api.keys() - old.keys() else (major, minor, patch + 1)


def main() -> None:
    """Add a record, unless the API breaks that of a release, or the version in galaxy.yml is too low."""
    version, api, releases = read_galaxy()["version"], read_api(), read_releases()
    if not re.fullmatch(r"\d+\.\d+\.\d+", version):
        sys.exit(f"Cannot release {version}: the version must be MAJOR.MINOR.PATCH.")
    for name, breaks in compare_with_releases(api).items():
        if breaks:
            sys.exit(
                "\n".join([f"Cannot release {version}: it breaks programs that were written for {name}.", *breaks])
            )
    if releases.get(version, {}).get("api") == api:
        return
    last = max(releases.values(), key=lambda release: _parse_version(release["version"]))
    if _parse_version(version) < (lowest := find_lowest_version(last["version"], last["api"], api)):
        sys.exit(f"Cannot release {version}: the version must be at least {'.'.join(map(str, lowest))}.")
    write_record(version, version, api)
    print(f"recorded {len(api)} public names of {version} in {RECORDS}")


if __name__ == "__main__":
    main()
