# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check the tasks against the installed ansible-core, including those that run only on other distributions."""

from __future__ import annotations

from collections.abc import Iterator
from functools import cache
from typing import Any

import ansible.modules
import yaml
from ansible.module_utils.basic import FILE_COMMON_ARGUMENTS
from ansible.module_utils.urls import url_argument_spec
from ansible.parsing.plugin_docs import read_docstring
from tools.checkout import ROOT

FREE_FORM = ("add_host", "set_fact")
FRAGMENT_OPTIONS = ("src", "dest", "validate", "backup", "follow_redirects", "checksum_algorithm", "get_checksum")
"""Options that several modules document in a shared fragment."""


def find_calls(node: Any) -> Iterator[tuple[str, Any]]:
    """Yield the module and the arguments of each task."""
    for entry in node if isinstance(node, list) else ():
        for key, value in entry.items() if isinstance(entry, dict) else ():
            if key.count(".") == 2:
                yield key, value
            yield from find_calls(value)


@cache
def list_options(module: str) -> set[str]:
    options = read_docstring(f"{ansible.modules.__path__[0]}/{module}.py")["doc"]["options"]
    aliases = [alias for option in options.values() for alias in option.get("aliases", ())]
    return {*options, *aliases, *FILE_COMMON_ARGUMENTS, *url_argument_spec(), *FRAGMENT_OPTIONS}


@cache
def list_calls() -> list[tuple[str, Any]]:
    files = [
        *ROOT.glob("roles/*/tasks/**/*.yml"),
        *ROOT.glob("roles/*/handlers/*.yml"),
        *ROOT.glob("playbooks/**/*.yml"),
    ]
    return [call for file in files for call in find_calls(yaml.safe_load(file.read_text()))]


def test_no_task_takes_all_arguments_from_a_template() -> None:
    """Ansible would warn the operator that this is unsafe. Use module_defaults."""
    assert [call for call in list_calls() if call[0].startswith("custodes.") and isinstance(call[1], str)] == []


def test_builtin_modules_have_the_options_that_tasks_use() -> None:
    calls = {
        (module.rpartition(".")[2], option)
        for module, options in list_calls()
        if module.startswith("ansible.builtin.") and isinstance(options, dict)
        for option in options
    }
    assert ("yum_repository", "gpgkey") in calls
    assert sorted(call for call in calls if call[0] not in FREE_FORM and call[1] not in list_options(call[0])) == []
