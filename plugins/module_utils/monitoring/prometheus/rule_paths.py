# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Choose the directory of the rule files, and add it to ``rule_files`` in a prometheus.yml that we did not write."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Collection, Sequence
from contextlib import suppress
from fnmatch import fnmatchcase
from glob import glob
from pathlib import Path
from typing import Any

from ...base.errors import AlertingError
from .coverage import TEXT_FILES

# Only the controller edits the file, and it always has PyYAML.
with suppress(ImportError):
    import yaml

DEFAULT_DIRECTORY = "/etc/prometheus/rules"
MAIN_FILE = "monitoring-health.yml"
FILES = {"prometheus": MAIN_FILE, **{name: f"{name.replace('_', '-')}.yml" for name in TEXT_FILES}}
"""The rule files, by the component that needs them."""
_BOM = "\ufeff"
_OWNER = re.compile(
    r"(?im)^\s*#.*?\b(ansible[ _]managed|(?:managed|generated) (?:by|with|via)|auto-?generated|"
    r"do not (?:edit|modify)|will be overwritten)"
)


def read_patterns(config: str, working_directory: str) -> list[str]:
    """Return the loaded rule_files as absolute patterns. `config` is YAML as Prometheus formats it."""
    section = "".join(re.findall(r"(?m)^rule_files:\n((?:- .*\n)*)", config))
    return [os.path.join(working_directory, line[2:].strip("'\"")) for line in section.splitlines()]


def choose_directory(patterns: Sequence[str], config_file: str) -> str:
    """Return the directory with our rules, or else one that Prometheus reads, or else one beside its configuration.

    `config_file` is empty if Prometheus may see other paths than this host.
    """
    if not config_file:
        return DEFAULT_DIRECTORY
    beside = os.path.join(os.path.dirname(config_file), "rules")
    read = [os.path.dirname(pattern) for pattern in patterns]
    for directory in (DEFAULT_DIRECTORY, beside, *read):
        main_file = Path(directory, MAIN_FILE)
        if os.path.exists(main_file) and _is_covered(main_file, patterns):
            return directory
    for directory in (DEFAULT_DIRECTORY, *read):
        paths = [Path(directory, name) for name in FILES.values()]
        # An existing file with one of our names belongs to the operator.
        if all(_is_covered(path, patterns) and not os.path.exists(path) for path in paths):
            return directory
    return beside


def list_missing_entries(
    paths: Sequence[Path], patterns: Sequence[str], loaded: Collection[str], is_local: bool
) -> list[str]:
    """Return the entries that rule_files lacks for files of one directory.

    Args:
        loaded: the rule files that Prometheus has loaded.
        is_local: whether Prometheus is known to see the paths of this host.

    Raises:
        AlertingError: Prometheus would load the rules twice.
    """
    namesakes = {os.path.basename(file): file for file in loaded}
    missing = []
    for path in paths:
        is_loaded = path.name in namesakes and os.path.exists(path)
        # The directory of a pattern can be a mount of ours. The role verifies that after the reload.
        may_be_mounted = not is_local and any(fnmatchcase(path.name, os.path.basename(one)) for one in patterns)
        if not (is_loaded or may_be_mounted or _is_covered(path, patterns)):
            missing.append(path)
    if not missing:
        return []
    directory = missing[0].parent
    if directory / MAIN_FILE in missing and MAIN_FILE in namesakes:
        raise AlertingError(
            f"Cannot install the rules in {directory}: Prometheus already loads {namesakes[MAIN_FILE]}. Nothing was "
            "changed. Set monitoring_rules_directory to the directory of that file, or remove the file and reload."
        )
    has_other_files = any(file.name not in FILES.values() for file in directory.glob("*.yml"))
    if has_other_files or len(missing) < len(paths):
        # *.yml would load a file twice, or enable one. Without a wildcard, promtool would fail after a removal.
        return [f"{directory}/{path.stem}*.yml" for path in missing]
    return [f"{directory}/*.yml"]


def _is_covered(path: Path, patterns: Sequence[str]) -> bool:
    real = Path(os.path.realpath(path))
    # A pattern can also match a link to the file.
    matches = [file for pattern in patterns for file in glob(pattern)]
    return any(real.match(os.path.realpath(pattern)) for pattern in (*patterns, *matches))


def describe_manual_step(config_file: str, entries: Sequence[str], reason: str) -> str:
    """Return the message for a configuration that the role does not edit."""
    return (
        f"Cannot add the rules to {config_file}: {reason}. Add {', '.join(map(json.dumps, entries))} to rule_files "
        "in the source of that file, reload Prometheus, and run the playbook again."
    )


def add_entries(text: str, entries: Sequence[str], config_file: str) -> str:
    """Return a configuration that has the entries. Every other character stays. Raises AlertingError."""
    if text.startswith(_BOM):
        return _BOM + add_entries(text.lstrip(_BOM), entries, config_file)
    # An error of the parser can quote a secret.
    with suppress(yaml.YAMLError, AttributeError, TypeError, ValueError):
        before = yaml.safe_load(text)
        existing = before.get("rule_files") or []
        known = [os.path.normpath(os.path.join(os.path.dirname(config_file), entry)) for entry in existing]
        added = [entry for entry in entries if entry not in known]
        if not added:
            return text
        root: Any = yaml.compose(text, yaml.SafeLoader)
        if owner := _OWNER.search(text[: root.start_mark.index]):
            reason = f'its header says "{owner[1]}", so another tool would undo the change'
            raise AlertingError(describe_manual_step(config_file, added, reason))
        edited = _insert(text, root, [json.dumps(entry) for entry in added])
        if yaml.safe_load(edited) == {**before, "rule_files": [*added, *existing]}:
            return edited
    raise AlertingError(describe_manual_step(config_file, entries, "the role cannot edit its YAML safely"))


def _insert(text: str, root: Any, items: Sequence[str]) -> str:
    """Insert the items at the start of rule_files. `root` is the YAML node of the text."""
    newline = "\r\n" if "\r\n" in text else "\n"
    if not root.flow_style and not text.endswith("\n"):
        text += newline
    margin = " " * root.start_mark.column
    inline = ", ".join(items)
    key, value = next((pair for pair in root.value if pair[0].value == "rule_files"), (root, None))
    if value is None and root.flow_style:
        position = root.start_mark.index + 1
        addition = f'"rule_files": [{inline}],'
    elif value is None:
        position = len(text)
        addition = f"{margin}rule_files: [{inline}]{newline}"
    elif value.id == "sequence" and value.flow_style:
        position = value.start_mark.index + 1
        addition = f"{inline}, " if value.value else inline
    else:
        position = text.index("\n", key.end_mark.index) + 1
        indent = " " * value.start_mark.column if value.id == "sequence" else f"{margin}  "
        addition = "".join(f"{indent}- {item}{newline}" for item in items)
    return text[:position] + addition + text[position:]
