# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare rule files with the rules that Prometheus has loaded.

Prometheus reports the path that it opened. That path can be relative, contain links, or exist only in a container.
So a file counts as loaded if Prometheus has the same rules from any path.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any, Optional

from ...base.disk import service_paths
from ...base.errors import AlertingError, FileError
from ...base.untrusted import MAX_BYTES
from .api import Rule, parse_duration

try:
    import yaml
except ImportError:
    HAS_YAML = False
else:
    HAS_YAML = True

_ALERT = re.compile(r"^[ \t]*(?:-[ \t]+)?[\"']?alert[\"']?:\s*[\"']?(\w+)", re.MULTILINE)

RulesByPath = Mapping[str, Sequence[Rule]]


def read_rules(path: str, groups: Optional[Sequence[Mapping[str, Any]]] = None) -> list[Rule]:
    """Return the rules of a file, or [] if the file does not exist. Raises AlertingError.

    Args:
        groups: the file's rule groups. Without this argument and without PyYAML, the rules have only a name.
    """
    text = read_text(path)
    if not text:
        return []
    # Prometheus reports the error of an invalid file. The role must still be able to replace that file.
    with suppress(AttributeError, KeyError, TypeError, ValueError, RecursionError):
        if groups is None and HAS_YAML:
            groups = _parse_groups(text)
        if groups is not None:
            return [_to_rule(group, rule) for group in groups for rule in group["rules"] or []]
    return [Rule(name) for name in _ALERT.findall(text)]


def _parse_groups(text: str) -> Any:
    # Like Prometheus, read `yes` and `1.0` as text. Only the merge key keeps its meaning.
    resolvers = {"<": yaml.SafeLoader.yaml_implicit_resolvers["<"]}
    loader = type("Loader", (yaml.SafeLoader,), {"yaml_implicit_resolvers": resolvers})
    try:
        return yaml.load(text, loader)["groups"] or []  # noqa: S506 - the loader is a SafeLoader
    except yaml.YAMLError:
        return None


def read_text(path: str) -> str:
    """Return the text of a rule file, or "" if the file does not exist. Raises AlertingError."""
    try:
        file = service_paths.read(path, MAX_BYTES)
        return file.data.decode() if file else ""
    except FileError as error:
        raise AlertingError(str(error)) from error
    except ValueError as error:
        raise AlertingError(f"Cannot read {path}: {error}.") from error


def _to_rule(group: Mapping[str, Any], rule: Mapping[str, Any]) -> Rule:
    def to_texts(values: Mapping[str, Any]) -> dict[str, str]:
        return {_to_text(name): _to_text(value) for name, value in values.items() if value not in (None, "")}

    def to_seconds(name: str) -> float:
        text = _to_text(rule.get(name) or "0")
        try:
            return 0 if text == "0" else round(parse_duration(text), 3)
        except AlertingError:
            raise TypeError(name) from None

    return Rule(
        _to_text(rule.get("alert") or rule["record"]),
        "alert" in rule,
        _to_text(rule["expr"]),
        to_seconds("for"),
        to_seconds("keep_firing_for"),
        to_texts({**(group.get("labels") or {}), **(rule.get("labels") or {})}),
        to_texts(rule.get("annotations") or {}),
    )


def _to_text(value: object) -> str:
    if not isinstance(value, (str, int, float)):
        raise TypeError(type(value))
    return str(value).lower() if isinstance(value, bool) else str(value)


class Comparison:
    """The differences between the expected and the loaded rules.

    Args:
        expected: the rules by file. The list is empty for a removed file.
        loaded: the loaded rules, by the path that Prometheus reports.
        format_query: returns an expression in the spelling of Prometheus.
    """

    def __init__(self, expected: RulesByPath, loaded: RulesByPath, format_query: Callable[[str], str]) -> None:
        self._expected = expected
        self._loaded = {file: rules for file, rules in loaded.items() if rules}
        self._format_query = format_query
        self._sources = {
            path: [file for file in self._loaded if not self._find_difference(path, file)]
            for path, rules in expected.items()
            if rules
        }
        self._claimed = {file for files in self._sources.values() for file in files}

    def find_problem(self) -> str:
        """Return the first difference as a message, or an empty string."""
        for path, rules in self._expected.items():
            if rules and not self._sources[path]:
                return self._describe_missing(path)
            if not rules and any(self._is_same_file(path, file) for file in self._loaded):
                return (
                    f"Prometheus has loaded its configuration, but still has the rules from {path}, which was removed."
                )
        return ""

    def find_namesakes(self) -> dict[str, str]:
        """Return the removed files by loaded file, if both have the same name and this host has no such loaded file."""
        return {
            file: path
            for path, rules in self._expected.items()
            for file in self._list_unclaimed()
            if not rules and os.path.basename(file) == os.path.basename(path)
            if not (os.path.isabs(file) and os.path.exists(file))
        }

    def _list_unclaimed(self) -> list[str]:
        return [file for file in self._loaded if file not in self._claimed]

    def _is_same_file(self, path: str, file: str) -> bool:
        if file in self._claimed or "\0" in file:
            return False
        if os.path.isabs(file) and os.path.realpath(file) == os.path.realpath(path):
            return True
        # The other files of the directory show the path that Prometheus has for the directory.
        return os.path.basename(file) == os.path.basename(path) and any(
            os.path.dirname(other) == os.path.dirname(path)
            and list(map(os.path.dirname, files)) == [os.path.dirname(file)]
            for other, files in self._sources.items()
        )

    def _describe_missing(self, path: str) -> str:
        for file in self._list_unclaimed():
            if os.path.basename(file) == os.path.basename(path):
                return (
                    f"Prometheus has loaded its configuration, but its rules from {file} differ from {path}: "
                    f"{self._find_difference(path, file)}. Check that Prometheus reads this file and not a copy. A "
                    "container that mounts a single file keeps the previous version, so mount the directory."
                )
        return (
            f"Prometheus has loaded its configuration, but not the rules from {path}. Add this to its rule_files: "
            f"{os.path.dirname(path)}/*{os.path.splitext(path)[1]}. In a container, use the path of the mount."
        )

    def _find_difference(self, path: str, file: str) -> str:
        expected, loaded = self._expected[path], self._loaded[file]
        if expected[0].expr is None:
            loaded = [Rule(rule.name) for rule in loaded if rule.is_alert]
        if sorted(rule.name for rule in expected) != sorted(rule.name for rule in loaded):
            return "the names of the rules differ"
        # Prometheus sorts the groups, and several rules can have the same name.
        remaining = list(loaded)
        for rule in expected:
            match = next((other for other in remaining if self._is_same_rule(rule, other)), None)
            if match is None:
                return f"{rule.name:.100} differs"
            remaining.remove(match)
        return ""

    def _is_same_rule(self, first: Rule, second: Rule) -> bool:
        if replace(first, expr=second.expr) != second:
            return False
        return first.expr == second.expr or self._format_query(first.expr or "") == self._format_query(
            second.expr or ""
        )
